//! Runs each shard's [`Sealer`] beside apply: one bounded step a tick at the most.

use std::collections::VecDeque;
use std::sync::Arc;

use books::{Comparison, Sealer, Source, Step};
use consensus::{ReadError, Replica};
use ledger::{Child, ChildScan};
use products::BusinessDate;
use wire::proto::cluster::DayHash;

use super::{End, GroupRuntime};
use crate::account::AccountActor;
use crate::cross_shard_batch;

/// Ticks to skip once everything is hashed. Recent journals are still in memory after that.
const REST_TICKS: u16 = 4;

/// Ticks to skip after a failed read: a minute.
const RETRY_TICKS: u16 = 3_000;

/// Days for which the replica remembers its own hash.
const DAYS_KEPT: usize = 31;

pub(super) struct Sealing {
    /// `None` while a step or its proposal is under way.
    sealer: Option<Box<Sealer>>,
    rest_ticks: u16,
    days: VecDeque<DayHash>,
}

impl Default for Sealing {
    fn default() -> Self {
        Self { sealer: Some(Box::default()), rest_ticks: 0, days: VecDeque::new() }
    }
}

pub(super) type Stepped = Result<Step, books::ReadError<ReadError>>;

struct Local(Arc<Replica>);

impl Source for Local {
    type Error = ReadError;

    fn shard(&self) -> u16 {
        self.0.shard()
    }

    async fn children(&self, scans: &[ChildScan]) -> Result<Vec<Vec<Child>>, ReadError> {
        self.0.children(scans).await
    }
}

impl<A: AccountActor> GroupRuntime<A> {
    /// The hashes that this replica has computed lately, oldest first.
    pub(crate) fn day_hashes(&self, shard: u16) -> Vec<DayHash> {
        self.shards[shard].sealing.days.iter().cloned().collect()
    }

    pub(super) fn continue_sealing(&mut self, shard: u16) {
        if let Some(left) = self.shards[shard].sealing.rest_ticks.checked_sub(1) {
            self.shards[shard].sealing.rest_ticks = left;
        } else if let Some(mut sealer) = self.shards[shard].sealing.sealer.take() {
            self.shards.with_ledger(shard, |ledger| sealer.observe(ledger));
            let source = Local(Arc::clone(&self.shards[shard].replica));
            self.work(async move {
                let step = sealer.step(&source).await;
                End::Hashed { shard, sealer, step }
            });
        }
    }

    pub(super) fn hashed(&mut self, shard: u16, sealer: Box<Sealer>, step: Stepped) {
        // A successor may have changed the ledger from another thread during the step. It has its own sealer.
        if self.group.is_ending() {
            return;
        }
        match step {
            Ok(Step::Propose(request)) if self.leader_state.is_some() && !self.draining => {
                let batch = cross_shard_batch::audit(&self.shards[shard].replica, *request);
                let (effects, answer) = self.deliver(&batch);
                self.works.extend(effects);
                return self.work(async move {
                    // The next step sees in the ledger whether it was applied.
                    answer.await;
                    End::Hashed { shard, sealer, step: Ok(Step::More) }
                });
            }
            Ok(Step::More) => {}
            Ok(Step::Idle | Step::Propose(_)) => self.shards[shard].sealing.rest_ticks = REST_TICKS,
            Ok(Step::Compared(comparison)) => self.compared(shard, comparison),
            Err(error) => {
                tracing::warn!(shard, %error, "the books cannot be hashed");
                self.shards[shard].sealing.rest_ticks = RETRY_TICKS;
            }
        }
        self.shards[shard].sealing.sealer = Some(sealer);
    }

    fn compared(&mut self, shard: u16, Comparison { date, own, sealed }: Comparison) {
        let date = BusinessDate::at(date.start());
        if own == sealed {
            tracing::info!(shard, %date, hash = %own, "the day's seal matches this replica's books");
        } else {
            tracing::error!(shard, %date, %own, %sealed, "the day's seal differs from this replica's books");
        }
        self.meter.compared_seal(own == sealed);
        if self.shards[shard].sealing.days.len() >= DAYS_KEPT {
            self.shards[shard].sealing.days.pop_front();
        }
        self.shards[shard].sealing.days.push_back(DayHash {
            shard: shard.into(),
            date: date.to_string(),
            own_hash: own.to_string(),
            sealed_hash: sealed.to_string(),
        });
    }
}
