//! Completes an erasure in a cluster that has been upgraded.
//!
//! Below level 6, the copy of a text on another shard named no parties. That matters where a line shows the text without the erased
//! wallet on it: in a payment with several legs, and at a charge's partners or its merchant with buckets. So the gateway finds those
//! payments, and has every shard told whom they are about. A bookmark follows each page, so a retry goes on where the time ran out.

use ledger::{AccountId, Annotated, AuditEntry, Feature};
use runtime::Instant;
use tonic::Status;
use wire::convert::{ToIntent, account_id, account_name, charge_id, transfer_id, untimed_key};
use wire::proto::v1;
use wire::{Failure, status};

use crate::api::{Api, refused};
use crate::auth::Grant;

/// A page takes a small part of a call's deadline.
const PAGE_SIZE: i32 = 500;

/// They fit into one record of the log.
const OBJECTS_MAX: usize = 64;

/// The texts of a page that need telling, and the next page's token.
type Found = (Vec<Annotated>, String);

#[derive(Clone, Copy, Debug)]
enum List {
    Transfers,
    Charges,
}

struct Search<'a> {
    api: &'a Api,
    grant: &'a Grant,
    wallet: AccountId,
    deadline: Instant,
}

impl Api {
    pub(super) async fn hide_older_copies(
        &self,
        grant: &Grant,
        wallet: AccountId,
        deadline: Instant,
    ) -> Result<(), Status> {
        let search = Search { api: self, grant, wallet, deadline };
        search.run().await.map_err(|why| {
            let cause = format!(
                "the wallet is erased, but other shards may still show older text, so repeat this: {}",
                why.message()
            );
            status::failure_because(Failure::OutcomeUnknown, &cause)
        })
    }
}

impl Search<'_> {
    async fn run(&self) -> Result<(), Status> {
        let Self { api, grant, wallet, deadline } = *self;
        if api.follower.known().has_its_first_level()
            || !api.reads.has(Feature::ErasedPayers, &[], deadline).await?
        {
            return Ok(());
        }
        for list in [List::Transfers, List::Charges] {
            let mut token = String::new();
            for page in 0_u32.. {
                let name = format!("erasure/{wallet}/{list:?}/{page}");
                token = match api.bookmark(grant.tenant, &name, deadline).await?.content {
                    Some(next) => next,
                    None => self.tell_page(list, token, name).await?,
                };
                if token.is_empty() {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Returns the next page's token, which it has written to the bookmark.
    async fn tell_page(
        &self,
        list: List,
        page_token: String,
        name: String,
    ) -> Result<String, Status> {
        let Self { api, grant, wallet, deadline } = *self;
        let query = v1::ListQuery { page_size: PAGE_SIZE, page_token, ..Default::default() };
        let (objects, next) = match list {
            List::Transfers => self.payments_with_legs(query).await?,
            List::Charges => self.copied_charges(query).await?,
        };
        for objects in objects.chunks(OBJECTS_MAX) {
            let entry = AuditEntry::Subject(wallet, objects.to_vec());
            api.record(entry.request(untimed_key()), deadline).await?;
        }
        if !next.is_empty() {
            let bookmark = v1::CreateBookmarkRequest { name, content: next.clone() };
            let intent = bookmark.to_intent(grant.context()).map_err(refused)?;
            api.writer.write_once(intent, deadline).await?;
        }
        Ok(next)
    }

    async fn payments_with_legs(&self, query: v1::ListQuery) -> Result<Found, Status> {
        let Self { api, grant, wallet, deadline } = *self;
        let (query, account) = (Some(query), Some(account_name(wallet)));
        let request = v1::ListTransfersRequest { query, account, ..Default::default() };
        let page =
            api.reads.transfers(grant.tenant, deadline).list(grant.context(), &request).await?;
        let with_legs = page.transfers.iter().filter(|it| it.legs.len() > 1);
        let ids = with_legs.flat_map(|it| transfer_id("name", &it.name));
        Ok((ids.map(Annotated::Transfer).collect(), page.next_page_token))
    }

    async fn copied_charges(&self, query: v1::ListQuery) -> Result<Found, Status> {
        let Self { api, grant, wallet, deadline } = *self;
        let (query, payer) = (Some(query), account_name(wallet));
        let request =
            v1::ListChargesRequest { query, account: Some(payer.clone()), ..Default::default() };
        let page = api.reads.list(grant.context(), &request, deadline).await?;
        let paid = page.rows.iter().filter(|it| it.payer_account == payer && is_copied(it));
        let ids = paid.flat_map(|it| charge_id("name", &it.name));
        Ok((ids.map(|id| Annotated::Order(id.order())).collect(), page.next_page_token))
    }
}

/// A share may have been returned since, but it has left more transfers than a payment and a settlement.
fn is_copied(charge: &v1::Charge) -> bool {
    let merchant = account_id("merchant_account", &charge.merchant_account);
    merchant.is_ok_and(|it| it.all_buckets().count() > 1)
        || charge.shared.as_ref().is_some_and(|it| it.units_minor > 0)
        || charge.transfers.len() > 2
}
