//! Proposes the entries of the backfill: one at a time and at most one for each tick, so that
//! requests keep most of the log.

use std::sync::Arc;

use consensus::{Applied, Replica};
use ledger::{Batch, Ledger};

use super::{End, ShardRuntime};
use crate::account::AccountActor;

impl<A: AccountActor> ShardRuntime<A> {
    pub(super) fn continue_backfill(&mut self) {
        if self.backfilling || self.draining || !self.replica.with_ledger(Ledger::is_backfilling) {
            return;
        }
        self.backfilling = true;
        let (replica, leader_term) = (Arc::clone(&self.replica), self.leader_terms);
        self.work(async move { End::Backfilled { leader_term, applied: propose(&replica).await } });
    }

    pub(super) fn backfilled(&mut self, leader_term: u64, applied: Option<&Applied>) {
        self.backfilling = false;
        let Some(applied) = applied else { return };
        self.follow_timers(leader_term, &applied.decided);
        if !self.replica.with_ledger(Ledger::is_backfilling) {
            tracing::info!(shard = self.place.1, "history from before level 2 is indexed");
        }
    }
}

/// After a failure, the next tick starts again from the replicated cursor.
async fn propose(replica: &Replica) -> Option<Applied> {
    let requests = replica.next_backfill().await.ok()?;
    let batch = Batch::new(replica.clock().now(), requests).and_then(|batch| batch.encode());
    let batch = batch.inspect_err(|error| tracing::error!(%error, "the backfill cannot continue"));
    replica.group().propose(batch.ok()?.into()).await.ok()
}
