//! Completes an erasure in a cluster that has been upgraded.
//!
//! Below level 6, the copy of a text on another shard named no parties. That matters where a line shows the text without the erased
//! wallet on it: in a payment with several legs, and at a charge's partners or its merchant with buckets. So the gateway finds those
//! payments, and has every shard told whom they are about. A bookmark follows each page, so a retry goes on where the time ran out.

use std::sync::Arc;
use std::time::Duration;

use ledger::{AccountId, Annotated, AuditEntry, Directory, Feature, TenantId};
use runtime::Instant;
use tokio::sync::watch;
use tonic::{Code, Status};
use wire::convert::{
    ClosureRequest, ToIntent, account_id, account_name, charge_id, transfer_id, untimed_key,
};
use wire::proto::v1;
use wire::{Failure, status};

use crate::api::{Api, refused};
use crate::deadline;
use crate::write::WriteResult;

const OPERATOR: TenantId = TenantId(0);

/// The deadline of one step in the background, and the pause after one has failed.
const STEP_MAX: Duration = Duration::from_secs(60);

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
    tenant: TenantId,
    wallet: AccountId,
    deadline: Instant,
}

impl Api {
    pub(super) async fn hide_older_copies(
        &self,
        tenant: TenantId,
        wallet: AccountId,
        deadline: Instant,
    ) -> Result<(), Status> {
        let search = Search { api: self, tenant, wallet, deadline };
        search.run().await.map_err(|why| {
            let cause = format!(
                "the wallet is erased, but other shards may still show older text, so repeat this: {}",
                why.message()
            );
            status::failure_because(Failure::OutcomeUnknown, &cause)
        })
    }

    /// Waits for the raise, and then completes the erasures from before it. Gateways that do so together only repeat some work.
    pub(crate) async fn complete_earlier_erasures(
        self: Arc<Self>,
        mut directory: watch::Receiver<Arc<Directory>>,
    ) {
        let raise = directory.wait_for(|it| it.has(Feature::ErasedPayers));
        let is_upgraded = raise.await.is_ok_and(|it| !it.has_its_first_level());
        if !is_upgraded {
            return;
        }
        while let Err(why) = self.search_erased_wallets().await {
            tracing::warn!(
                why = why.message(),
                "erasures from before level 6 are not complete yet"
            );
            runtime::sleep(STEP_MAX).await;
        }
    }

    async fn search_erased_wallets(&self) -> Result<(), Status> {
        let (mut token, step) = (String::new(), || deadline::within(STEP_MAX));
        for number in 0_u32.. {
            let name = format!("erasure/earlier/{number}");
            if let Some(next) = self.bookmark(OPERATOR, &name, step()).await?.content {
                token = next;
            } else {
                let page = self.erasures(query(token), step()).await?;
                for record in &page.rows {
                    let Ok(wallet) = record.subject.parse() else { continue };
                    let tenant = TenantId(record.tenant);
                    Search { api: self, tenant, wallet, deadline: step() }.run().await?;
                    self.erase_endpoint(tenant, wallet, step()).await?;
                }
                token = page.next_page_token;
                if !(page.rows.is_empty() && token.is_empty()) {
                    self.note_page(OPERATOR, name, &token, step()).await?;
                }
            }
            if token.is_empty() {
                break;
            }
        }
        Ok(())
    }

    /// An earlier erasure left the webhook's URL and header, which a repeated one deletes.
    async fn erase_endpoint(
        &self,
        tenant: TenantId,
        wallet: AccountId,
        deadline: Instant,
    ) -> Result<(), Status> {
        let account = account_name(wallet);
        match self.reads.endpoint(tenant.into(), &account, false, deadline).await {
            Err(why) if why.code() == Code::NotFound => return Ok(()),
            endpoint => drop(endpoint?),
        }
        let again = v1::EraseWalletRequest {
            idempotency_key: "erase again at level 6".to_owned(),
            account,
        };
        let erased =
            self.writer.send(again.read(tenant.into()).map_err(refused)?.act(), deadline).await;
        // A wallet that has money again is erased once more when that is gone.
        if erased.rejection().is_none() {
            erased?;
        }
        Ok(())
    }

    async fn note_page(
        &self,
        tenant: TenantId,
        name: String,
        next: &str,
        deadline: Instant,
    ) -> Result<(), Status> {
        let bookmark = v1::CreateBookmarkRequest { name, content: next.to_owned() };
        self.writer.write_once(bookmark.to_intent(tenant).map_err(refused)?, deadline).await?;
        Ok(())
    }
}

fn query(page_token: String) -> v1::ListQuery {
    v1::ListQuery { page_size: PAGE_SIZE, page_token, ..Default::default() }
}

impl Search<'_> {
    async fn run(&self) -> Result<(), Status> {
        let Self { api, tenant, wallet, deadline } = *self;
        if api.follower.known().has_its_first_level()
            || !api.reads.has(Feature::ErasedPayers, &[], deadline).await?
        {
            return Ok(());
        }
        for list in [List::Transfers, List::Charges] {
            let mut token = String::new();
            for number in 0_u32.. {
                let name = format!("erasure/{wallet}/{list:?}/{number}");
                if let Some(next) = api.bookmark(tenant, &name, deadline).await?.content {
                    token = next;
                } else {
                    token = self.tell_page(list, query(token)).await?;
                    api.note_page(tenant, name, &token, deadline).await?;
                }
                if token.is_empty() {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Returns the next page's token.
    async fn tell_page(&self, list: List, query: v1::ListQuery) -> Result<String, Status> {
        let (objects, next) = match list {
            List::Transfers => self.payments_with_legs(query).await?,
            List::Charges => self.copied_charges(query).await?,
        };
        for objects in objects.chunks(OBJECTS_MAX) {
            let entry = AuditEntry::Subject(self.wallet, objects.to_vec());
            self.api.record(entry.request(untimed_key()), self.deadline).await?;
        }
        Ok(next)
    }

    async fn payments_with_legs(&self, query: v1::ListQuery) -> Result<Found, Status> {
        let Self { api, tenant, wallet, deadline } = *self;
        let (query, account) = (Some(query), Some(account_name(wallet)));
        let request = v1::ListTransfersRequest { query, account, ..Default::default() };
        let page = api.reads.transfers(tenant, deadline).list(tenant.into(), &request).await?;
        let with_legs = page.transfers.iter().filter(|it| it.legs.len() > 1);
        let ids = with_legs.flat_map(|it| transfer_id("name", &it.name));
        Ok((ids.map(Annotated::Transfer).collect(), page.next_page_token))
    }

    async fn copied_charges(&self, query: v1::ListQuery) -> Result<Found, Status> {
        let Self { api, tenant, wallet, deadline } = *self;
        let (query, payer) = (Some(query), account_name(wallet));
        let request =
            v1::ListChargesRequest { query, account: Some(payer.clone()), ..Default::default() };
        let page = api.reads.list(tenant.into(), &request, deadline).await?;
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
