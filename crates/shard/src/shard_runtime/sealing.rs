//! Runs the replica's [`Sealer`] beside apply: one bounded step a tick at the most.

use std::collections::VecDeque;
use std::sync::Arc;

use books::{Comparison, Sealer, Source, Step};
use consensus::{ReadError, Replica};
use ledger::{Child, ChildScan};
use products::BusinessDate;
use wire::proto::cluster::DayHash;

use super::{End, ShardRuntime};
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

impl<A: AccountActor> ShardRuntime<A> {
    /// The hashes that this replica has computed lately, oldest first.
    pub(crate) fn day_hashes(&self) -> Vec<DayHash> {
        self.sealing.days.iter().cloned().collect()
    }

    pub(super) fn continue_sealing(&mut self) {
        if let Some(left) = self.sealing.rest_ticks.checked_sub(1) {
            self.sealing.rest_ticks = left;
        } else if let Some(mut sealer) = self.sealing.sealer.take() {
            self.replica.with_ledger(|ledger| sealer.observe(ledger));
            let source = Local(Arc::clone(&self.replica));
            self.work(async move {
                let step = sealer.step(&source).await;
                End::Hashed { sealer, step }
            });
        }
    }

    pub(super) fn hashed(&mut self, sealer: Box<Sealer>, step: Stepped) {
        match step {
            Ok(Step::Propose(request)) if self.leader_state.is_some() && !self.draining => {
                let (effects, answer) = self.deliver(&cross_shard_batch::audit(&request));
                self.works.extend(effects);
                return self.work(async move {
                    // The next step sees in the ledger whether it was applied.
                    answer.await;
                    End::Hashed { sealer, step: Ok(Step::More) }
                });
            }
            Ok(Step::More) => {}
            Ok(Step::Idle | Step::Propose(_)) => self.sealing.rest_ticks = REST_TICKS,
            Ok(Step::Compared(comparison)) => self.compared(comparison),
            Err(error) => {
                tracing::warn!(shard = self.place.1, %error, "the books cannot be hashed");
                self.sealing.rest_ticks = RETRY_TICKS;
            }
        }
        self.sealing.sealer = Some(sealer);
    }

    fn compared(&mut self, Comparison { date, own, sealed }: Comparison) {
        let (shard, date) = (self.place.1, BusinessDate::at(date.start()));
        if own == sealed {
            tracing::info!(shard, %date, hash = %own, "the day's seal matches this replica's books");
        } else {
            tracing::error!(shard, %date, %own, %sealed, "the day's seal differs from this replica's books");
        }
        self.meter.compared_seal(own == sealed);
        if self.sealing.days.len() >= DAYS_KEPT {
            self.sealing.days.pop_front();
        }
        self.sealing.days.push_back(DayHash {
            shard: shard.into(),
            date: date.to_string(),
            own_hash: own.to_string(),
            sealed_hash: sealed.to_string(),
        });
    }
}
