//! Completes an erasure in a cluster that has been upgraded.
//!
//! Below level 6, the copy of a text on another shard named no parties. That matters where a line shows the text without the erased
//! wallet on it: in a payment with several legs, and at a charge's partners or its merchant with buckets. So the gateway finds those
//! payments, and has every shard told whom they are about.

use ledger::{AccountId, Annotated, AuditEntry, Feature};
use runtime::Instant;
use tonic::Status;
use wire::convert::{account_id, account_name, charge_id, transfer_id, untimed_key};
use wire::limits::PAGE_SIZE_MAX;
use wire::proto::v1;
use wire::{Failure, status};

use crate::api::Api;
use crate::auth::Grant;

/// They fit into one record of the log.
const OBJECTS_MAX: usize = 64;

impl Api {
    pub(super) async fn hide_older_copies(
        &self,
        grant: &Grant,
        wallet: AccountId,
        deadline: Instant,
    ) -> Result<(), Status> {
        let hide = async {
            if self.follower.known().has_its_first_level()
                || !self.reads.has(Feature::ErasedPayers, &[], deadline).await?
            {
                return Ok(());
            }
            let name = account_name(wallet);
            let mut objects = self.payments_with_legs(grant, &name, deadline).await?;
            objects.extend(self.copied_charges(grant, &name, deadline).await?);
            for objects in objects.chunks(OBJECTS_MAX) {
                let entry = AuditEntry::Subject(wallet, objects.to_vec());
                self.record(entry.request(untimed_key()), deadline).await?;
            }
            Ok(())
        };
        hide.await.map_err(|why: Status| {
            let cause = format!(
                "the wallet is erased, but other shards may still show older text, so repeat this: {}",
                why.message()
            );
            status::failure_because(Failure::OutcomeUnknown, &cause)
        })
    }

    async fn payments_with_legs(
        &self,
        grant: &Grant,
        wallet: &str,
        deadline: Instant,
    ) -> Result<Vec<Annotated>, Status> {
        let (mut found, mut next) = (Vec::new(), Some(String::new()));
        while let Some(token) = next {
            let account = Some(wallet.to_owned());
            let request = v1::ListTransfersRequest {
                query: Some(query(token)),
                account,
                ..Default::default()
            };
            let page = self
                .reads
                .transfers(grant.tenant, deadline)
                .list(grant.context(), &request)
                .await?;
            let with_legs = page.transfers.iter().filter(|it| it.legs.len() > 1);
            found.extend(
                with_legs.flat_map(|it| transfer_id("name", &it.name)).map(Annotated::Transfer),
            );
            next = Some(page.next_page_token).filter(|it| !it.is_empty());
        }
        Ok(found)
    }

    async fn copied_charges(
        &self,
        grant: &Grant,
        wallet: &str,
        deadline: Instant,
    ) -> Result<Vec<Annotated>, Status> {
        let (mut found, mut next) = (Vec::new(), Some(String::new()));
        while let Some(token) = next {
            let account = Some(wallet.to_owned());
            let request =
                v1::ListChargesRequest { query: Some(query(token)), account, ..Default::default() };
            let page = self.reads.list(grant.context(), &request, deadline).await?;
            // A share may have been returned since, but its transfers remain.
            let is_copied = |charge: &&v1::Charge| {
                let merchant = account_id("merchant_account", &charge.merchant_account);
                let has_buckets = merchant.is_ok_and(|it| it.all_buckets().count() > 1);
                let is_shared = charge.shared.as_ref().is_some_and(|it| it.units_minor > 0);
                charge.payer_account == wallet
                    && (has_buckets || is_shared || charge.transfers.len() > 2)
            };
            let ids = page.rows.iter().filter(is_copied).flat_map(|it| charge_id("name", &it.name));
            found.extend(ids.map(|id| Annotated::Order(id.order())));
            next = Some(page.next_page_token).filter(|it| !it.is_empty());
        }
        Ok(found)
    }
}

fn query(page_token: String) -> v1::ListQuery {
    let page_size = i32::try_from(PAGE_SIZE_MAX).unwrap_or(i32::MAX);
    v1::ListQuery { page_size, page_token, ..Default::default() }
}
