//! Keeps a post or a reversal from taking one leg for another, after a transaction's legs were renumbered.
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
use ledger::{Command, Feature, TransactionAction};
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
    /// Refuses a post or a reversal that names a renumbered leg by its index alone.
    pub(super) async fn check_indexes(
        &self,
        context: TenantContext<'_>,
        indexes: BareIndexes,
        Intent { request, .. }: &Intent,
        deadline: Instant,
    ) -> Result<(), WriteError> {
        let Command::Transaction { action, .. } = request.command.bare() else {
            return Ok(());
        };
        let Some(id) = action.target().filter(|_| !indexes.is_empty()) else { return Ok(()) };
        let (reader, ids) = (self.transfers(request.tenant, deadline), [id]);
        let reads = try_join(reader.renumbered_from(id), reader.transaction_records(&ids));
        let (renumbered_from, records) = Box::pin(reads).await?;
        // A post counts the legs as they were held, even if it comes after another.
        let is_post = matches!(**action, TransactionAction::PostPart(..));
        let record = records.get(&id);
        let mut checked = indexes.check(renumbered_from, record.filter(|_| !is_post));
        if let Some(record) = record
            && self.known(context)?.predates(request.tenant, Feature::RenumberedLegs)
            && record.created_at < Box::pin(self.renumbering_recorded_from(deadline)).await?
        {
            checked = checked.and_then(|()| indexes.check_unrecorded());
        }
        // A key keeps the outcome that it has (A4).
        let is_refused =
            checked.is_err() && !self.is_known(&request.scoped_key(), deadline).await?;
        if is_refused { Ok(checked?) } else { Ok(()) }
    }
}
