//! Keeps a post or a reversal from taking one leg for another.
//!
//! An index needs the leg's accounts if there are several legs, or if the only leg had others beside it:
//!
//! | Cause | Where that is kept |
//! | --- | --- |
//! | An `up_to` leg took nothing | [`ledger::Parent::renumbering`], which the coordinator writes when it sizes the legs |
//! | A share of a split came to nothing | The same record. The ledger never sees the share, so the gateway attaches its index. |
//! | A retry listed the legs in another order | The same record. The gateway attaches index 0 to the retry. |
//! | A post in part left out a leg | The transaction's `held_legs` |
//! | Any of the first three, below [`Feature::RenumberedLegs`] | Nowhere, so every leg of such a transaction needs its accounts. |
//!
//! The gateway refuses, because the shard that reverses a single leg may have none of these records. That also leaves the key
//! unused, so the corrected request can have it.

use futures::future::try_join;
use ledger::{Command, Feature, TenantId, TransferId};
use runtime::Instant;
use wire::convert::{BareIndexes, Intent, TenantContext};

use crate::reads::Reads;
use crate::write::WriteError;

/// Tells the ledger from which index on a new transaction's legs are not the caller's. That is no part of the fingerprint.
pub(super) fn note_renumbering(first: Option<u8>, mut intent: Intent) -> Intent {
    if first.is_some() {
        intent.request.attach(|it| it.renumbered_from = first);
    }
    intent
}

impl Reads {
    /// Refuses a post or a reversal that names a leg by its index alone, unless it is the only one. The original has `legs` legs.
    pub(super) async fn check_indexes(
        &self,
        context: TenantContext<'_>,
        indexes: BareIndexes,
        legs: usize,
        Intent { request, .. }: &Intent,
        deadline: Instant,
    ) -> Result<(), WriteError> {
        let Command::Transaction { action, .. } = request.command.bare() else {
            return Ok(());
        };
        let Some((id, refusal)) = action.target().zip(indexes.refusal()) else { return Ok(()) };
        let is_ambiguous = legs > 1
            || Box::pin(self.had_other_legs(context, request.tenant, id, deadline)).await?;
        // A key keeps the outcome that it has (A4).
        let is_refused = is_ambiguous && !self.is_known(&request.scoped_key(), deadline).await?;
        if is_refused { Err(refusal.into()) } else { Ok(()) }
    }

    /// Whether a transaction's only leg may have had another index in its request, or while it was held.
    async fn had_other_legs(
        &self,
        context: TenantContext<'_>,
        tenant: TenantId,
        id: TransferId,
        deadline: Instant,
    ) -> Result<bool, WriteError> {
        let (reader, ids) = (self.transfers(tenant, deadline), [id]);
        let (renumbered_from, records) =
            try_join(reader.renumbered_from(id), reader.transaction_records(&ids)).await?;
        let Some(record) = records.get(&id) else { return Ok(false) };
        if renumbered_from == Some(0) || record.held_legs.as_ref().is_some_and(|it| it.len() > 1) {
            return Ok(true);
        }
        Ok(self.known(context)?.predates(tenant, Feature::RenumberedLegs)
            && record.created_at < self.renumbering_recorded_from(deadline).await?)
    }
}
