//! Proposes the entries of each shard's backfill: one at a time and at most one for each tick, so that
//! requests keep most of the log.

use std::sync::Arc;

use consensus::{Applied, Replica};
use ledger::{Batch, Ledger};

use crate::account::AccountActor;
use crate::group_runtime::{End, GroupRuntime};
use crate::proposer::addressed_to;

impl<A: AccountActor> GroupRuntime<A> {
    pub(in crate::group_runtime) fn continue_backfill(&mut self, shard: u16) {
        if self.shards[shard].is_backfilling
            || self.draining
            || !self.shards.with_ledger(shard, Ledger::is_backfilling)
        {
            return;
        }
        self.shards[shard].is_backfilling = true;
        let (replica, leader_term) = (Arc::clone(&self.shards[shard].replica), self.leader_terms);
        self.work(async move {
            End::Backfilled { shard, leader_term, applied: propose(&replica).await }
        });
    }

    pub(in crate::group_runtime) fn backfilled(
        &mut self,
        shard: u16,
        leader_term: u64,
        applied: Option<&Applied>,
    ) {
        self.shards[shard].is_backfilling = false;
        let Some(applied) = applied else { return };
        self.follow_timers(leader_term, applied);
        if !self.shards.with_ledger(shard, Ledger::is_backfilling) {
            tracing::info!(shard, "history from before level 2 is indexed");
        }
    }
}

/// After a failure, the next tick starts again from the replicated cursor.
async fn propose(replica: &Replica) -> Option<Applied> {
    let requests = replica.next_backfill().await.ok()?;
    let requests = requests.into_iter().map(|request| addressed_to(replica, request)).collect();
    let batch = Batch::new(replica.clock().now(), requests).and_then(|batch| batch.encode());
    let batch = batch.inspect_err(|error| tracing::error!(%error, "the backfill cannot continue"));
    replica.group().propose(batch.ok()?.into()).await.ok()
}
