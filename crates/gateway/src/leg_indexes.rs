//! Keeps a post or a reversal from taking one leg for another, after a transaction's legs were renumbered.
//!
//! | What came to nothing | Where that is kept |
//! | --- | --- |
//! | An `up_to` leg | [`ledger::Parent::renumbering`], which the coordinator writes when it sizes the legs |
//! | A share of a split | The same record. The ledger never sees the share, so the gateway attaches its index. |
//! | A leg that a post in part left out | The transaction's `held_legs` |
//!
//! The gateway refuses, because the shard that reverses a single leg may have none of these records. That also leaves the key
//! unused, so the corrected request can have it.

use futures::future::try_join;
use ledger::{Command, Feature, Setting, Slot, TransactionAction};
use runtime::Instant;
use tonic::Status;
use wire::convert::{self, BareIndexes, Intent, Refusal, TenantContext};
use wire::proto::v1;

use crate::reads::Reads;

impl Reads {
    /// Tells the ledger if a new transaction's split has lost a share. That is no part of the fingerprint.
    pub(crate) async fn note_empty_share(
        &self,
        request: &v1::CreateTransactionRequest,
        mut intent: Intent,
        deadline: Instant,
    ) -> Result<Intent, Status> {
        let slot = Slot::of(intent.request.command.subject());
        if let Some(first) = convert::first_empty_share(request)
            && Box::pin(self.has(Feature::RenumberedLegs, &[slot], deadline)).await?
        {
            intent.request.attach(|it| it.renumbered_from = Some(first));
        }
        Ok(intent)
    }

    /// Refuses a post or a reversal that names a renumbered leg by its index alone.
    pub(crate) async fn check_indexes(
        &self,
        context: TenantContext<'_>,
        indexes: BareIndexes,
        Intent { request, .. }: &Intent,
        deadline: Instant,
    ) -> Result<Result<(), Refusal>, Status> {
        let Command::Transaction { action, subject } = request.command.bare() else {
            return Ok(Ok(()));
        };
        let Some(id) = action.target().filter(|_| !indexes.is_empty()) else { return Ok(Ok(())) };
        let (reader, ids) = (self.transfers(request.tenant, deadline), [id]);
        let reads = try_join(reader.renumbered_from(id), reader.transaction_records(&ids));
        let (renumbered_from, records) = Box::pin(reads).await?;
        // A post counts the legs as they were held, even if it comes after another.
        let is_post = matches!(**action, TransactionAction::PostPart(..));
        let checked = indexes.check(renumbered_from, records.get(&id).filter(|_| !is_post));
        // Below the level, a tenant could not switch the refusal off. A key keeps the outcome that it has (A4).
        let is_refused = checked.is_err()
            && self.has(Feature::RenumberedLegs, &[Slot::of(*subject)], deadline).await?
            && !self.known(context)?.is_on(Setting::RenumberedLegs, request.tenant)
            && !self.is_known(&request.scoped_key(), deadline).await?;
        Ok(if is_refused { checked } else { Ok(()) })
    }
}
