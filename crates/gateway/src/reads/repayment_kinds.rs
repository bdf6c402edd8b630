//! Distinguishes top-ups, withdrawals and repayments in a statement. A posting only names its
//! repayment, so the kind takes one read per repayment, always from the account's own shard.
//!
//! Every repayment between an account and a card is in the account's slot. The one exception is the
//! clearing of a payment in suspense, which is in the slot that booked the payment.

use std::collections::{BTreeMap, BTreeSet};

use crate::reads::ReadOptions;
use futures::future::try_join_all;
use ledger::AccountKind;
use products::repayment::Body;
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{RepaymentId, TenantContext, named_account, repayment_id, repayment_kind};
use wire::proto::v1;

use super::{Reads, refused};

/// The limit on concurrent repayment reads. It is low because ended repayments are read from disk.
pub(super) const LOOK_UPS: usize = 16;

impl Reads {
    /// A page of a statement, with its repayment kinds.
    pub(crate) async fn statement(
        &self,
        context: TenantContext<'_>,
        asked: &v1::ListPostingsRequest,
        deadline: Instant,
    ) -> Result<v1::ListPostingsResponse, Status> {
        let mut page = self.postings(context, asked, deadline).await?;
        let options = ReadOptions { stale_ok: asked.stale_ok, deadline };
        self.fill_repayment_kinds(context, &asked.parent, &mut page.postings, options).await?;
        if asked.repayment_kind() != v1::RepaymentKind::Unspecified {
            page.postings.retain(|posting| posting.repayment_kind == asked.repayment_kind);
        }
        let account = named_account("parent", &asked.parent, context).map_err(refused)?;
        self.name_counterparties(context.tenant, account, &mut page.postings, options).await?;
        Ok(page)
    }

    /// Fills in the repayment kind of an account's postings.
    pub(crate) async fn fill_repayment_kinds(
        &self,
        context: TenantContext<'_>,
        account: &str,
        postings: &mut [v1::Posting],
        options: ReadOptions,
    ) -> Result<(), Status> {
        let account = named_account("parent", account, context).map_err(refused)?;
        // Skip system accounts: they have every customer's repayments, and reconciliation reads all
        // their postings.
        if AccountKind::reserves(account) {
            return Ok(());
        }
        let ids: BTreeSet<RepaymentId> = postings.iter().filter_map(repayment_of).collect();
        let (beside, elsewhere): (Vec<RepaymentId>, Vec<RepaymentId>) =
            ids.into_iter().partition(|id| id.order().slot() == account.slot());
        let mut kinds: BTreeMap<RepaymentId, v1::RepaymentKind> =
            elsewhere.into_iter().map(|id| (id, v1::RepaymentKind::Clearing)).collect();
        for some in beside.chunks(LOOK_UPS) {
            let asking: Vec<_> =
                some.iter().map(|id| self.kind_of(context, *id, options)).collect();
            let found = try_join_all(asking).await?;
            kinds.extend(some.iter().copied().zip(found));
        }
        for posting in postings {
            if let Some(kind) = repayment_of(posting).and_then(|id| kinds.get(&id)) {
                posting.set_repayment_kind(*kind);
            }
        }
        Ok(())
    }

    async fn kind_of(
        &self,
        context: TenantContext<'_>,
        id: RepaymentId,
        ReadOptions { stale_ok, deadline }: ReadOptions,
    ) -> Result<v1::RepaymentKind, Status> {
        let mut read = self.order(context, id.order(), ReadOptions { stale_ok, deadline }).await;
        // A lagging replica may not have the repayment yet. Ask the leader, or a filter would drop
        // the posting.
        if stale_ok && read.as_ref().is_err_and(|status| status.code() == Code::NotFound) {
            read = self.order(context, id.order(), ReadOptions::fresh(deadline)).await;
        }
        match read {
            Ok((order, ..)) => Ok(repayment_kind(Body::of(&order).terms.kind)),
            Err(status) if status.code() == Code::NotFound => Ok(v1::RepaymentKind::Unspecified),
            Err(status) => Err(status),
        }
    }
}

fn repayment_of(posting: &v1::Posting) -> Option<RepaymentId> {
    if !matches!(posting.kind(), v1::JournalKind::Repayment | v1::JournalKind::Refund) {
        return None;
    }
    repayment_id("counter_account", &posting.counter_account).ok()
}
