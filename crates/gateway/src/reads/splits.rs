//! Adds the legs, their reasons and the transfer's name to `RETURNED` of a multi-leg transfer.
//!
//! The outcome is final by then. A write knows its legs, so a failed read only leaves out the name and the reasons. A look-up
//! fails instead, because it could not tell whether any leg is paid.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use ledger::{Answer, ChildScan, Direction, Operation, Parent, Rejection, ScopedKey, Slot, codec};
use runtime::Instant;
use tonic::Status;
use wire::Reply;
use wire::proto::v1;
use wire::split::SplitOutcome;

use super::Reads;
use crate::write::Finished;

/// How long the read may delay an outcome: enough to ask a second node after one that is silent.
const READ_MAX: Duration = Duration::from_secs(4);

/// A returned split, and its place in its call.
struct Returned {
    place: usize,
    key: ScopedKey,
    outcome: SplitOutcome,
}

impl Reads {
    /// Adds details to the rejections of a call's returned splits.
    pub(crate) async fn explain_splits(&self, finished: &mut Finished) {
        let mut by_shard: BTreeMap<u16, Vec<Returned>> = BTreeMap::new();
        let mut deadline = Instant::now();
        for (split, reply) in finished.splits() {
            let Some(outcome) = returned(reply, Some(split.legs)) else { continue };
            let (place, key) = (split.place, split.key);
            by_shard.entry(self.shard_of_key(&key)).or_default().push(Returned {
                place,
                key,
                outcome,
            });
            deadline = split.deadline;
        }
        let mut reads = Vec::new();
        let deadline = read_deadline(deadline);
        for (shard, mut splits) in by_shard {
            reads.push(async move {
                let _read_or_not = self.add_refusals(shard, &mut splits, deadline).await;
                splits
            });
        }
        for Returned { place, outcome, .. } in join_all(reads).await.into_iter().flatten() {
            finished.explain(place, outcome.rejected());
        }
    }

    /// The detailed rejection of a key that was looked up, if it is known to be that of a split.
    pub(super) async fn explain_stored(
        &self,
        key: ScopedKey,
        reply: Reply,
        deadline: Instant,
    ) -> Result<Option<v1::Rejected>, Status> {
        let outcome = returned(reply, None).filter(|_| key.operation == Operation::Transfer);
        let Some(outcome) = outcome else { return Ok(None) };
        let mut splits = [Returned { place: 0, key, outcome }];
        self.add_refusals(self.shard_of_key(&key), &mut splits, deadline).await?;
        let [Returned { mut outcome, .. }] = splits;
        let transfer = outcome.refused.first().map(|leg| leg.transfer);
        if let Some(transfer) = transfer {
            let record = self.transfers(key.tenant, deadline).record(transfer).await?;
            outcome.legs = record.map(|record| record.journal.legs.len());
        }
        Ok((transfer.is_some() || outcome.mask > 1).then(|| outcome.rejected()))
    }

    async fn add_refusals(
        &self,
        shard: u16,
        splits: &mut [Returned],
        deadline: Instant,
    ) -> Result<(), Status> {
        let scans: Vec<ChildScan> = splits.iter().map(Returned::scan).collect();
        let found = self.children(shard, &scans, deadline).await?;
        for (split, children) in splits.iter_mut().zip(found) {
            split.outcome.refused =
                children.iter().filter_map(|child| codec::get_cold(&child.value).ok()).collect();
        }
        Ok(())
    }

    fn shard_of_key(&self, key: &ScopedKey) -> u16 {
        self.router.shards().shard(Slot::of(key.subject))
    }
}

impl Returned {
    /// Newest first, because a key can be used again after its retention.
    fn scan(&self) -> ChildScan {
        let limit = u16::try_from(self.outcome.mask.count_ones()).unwrap_or(u16::MAX);
        ChildScan::new(Parent::refused_legs(&self.key), Direction::NewestFirst, limit)
    }
}

fn returned(reply: Reply, legs: Option<usize>) -> Option<SplitOutcome> {
    let Reply::Answer(Answer { outcome, replayed }) = reply else { return None };
    let Err(Rejection::Returned { why, legs: mask }) = outcome else { return None };
    Some(SplitOutcome { why, mask, replayed, legs, refused: Vec::new() })
}

/// Keeps half of the remaining time for the outcome to reach the caller.
fn read_deadline(deadline: Instant) -> Instant {
    let now = Instant::now();
    let half = deadline.saturating_duration_since(now).checked_div(2).unwrap_or_default();
    now.checked_add(half.min(READ_MAX)).unwrap_or(now)
}
