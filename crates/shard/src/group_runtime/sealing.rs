//! Runs each shard's [`Sealer`] beside apply, at most one bounded step per tick.
//!
//! A full step takes the worker about 10 ms, and after a restart all shards are behind. So shards
//! that are behind take turns, and the worker serves payments while a step reads the disk.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use books::{Comparison, Sealer, Source, Step};
use consensus::{ReadError, Replica};
use ledger::days::Date;
use ledger::{Child, ChildScan, Feature};
use products::BusinessDate;
use wire::proto::cluster::DayHash;

use super::{End, GroupRuntime};
use crate::account::AccountActor;
use crate::cross_shard_batch;

/// Ticks to skip once everything is hashed. Recent journals are still in memory after that.
const REST_TICKS: u16 = 4;

/// Ticks to skip after a failed read: ten seconds. Archiving waits for the seal meanwhile.
const RETRY_TICKS: u16 = 500;

/// The longest turn: a second. A step that waits for the archive must not hold up other shards.
const TURN_TICKS: u16 = 50;

/// Days for which the replica remembers its own hash.
const DAYS_KEPT: usize = 31;

pub(super) struct Sealing {
    /// `None` while a step or its proposal is under way.
    sealer: Option<Box<Sealer>>,
    rest_ticks: u16,
    ticks_since_step: u16,
    /// Its next step may be a full one.
    is_behind: bool,
    days: VecDeque<DayHash>,
    /// The start of each hash that this replica has computed from its own records alone.
    own: BTreeMap<Date, u128>,
}

impl Default for Sealing {
    fn default() -> Self {
        Self {
            sealer: Some(Box::default()),
            rest_ticks: 0,
            ticks_since_step: 0,
            is_behind: true,
            days: VecDeque::new(),
            own: BTreeMap::new(),
        }
    }
}

impl Sealing {
    /// Hands out the sealer if its step is due.
    fn tick(&mut self, has_turn: bool) -> Option<Box<Sealer>> {
        self.ticks_since_step = self.ticks_since_step.saturating_add(1);
        if let Some(left) = self.rest_ticks.checked_sub(1) {
            self.rest_ticks = left;
            return None;
        }
        let sealer = self.sealer.take_if(|_| has_turn || !self.is_behind)?;
        self.ticks_since_step = 0;
        Some(sealer)
    }
}

/// The shard that has waited longest to catch up, unless another's turn is under way.
fn next_turn<'a>(shards: impl Iterator<Item = (u16, &'a Sealing)>) -> Option<u16> {
    let mut next = None;
    for (shard, sealing) in shards.filter(|(_, one)| one.is_behind && one.rest_ticks == 0) {
        if sealing.sealer.is_some() {
            next = next.max(Some((sealing.ticks_since_step, shard)));
        } else if sealing.ticks_since_step < TURN_TICKS {
            return None;
        }
    }
    next.map(|(_, shard)| shard)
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

    pub(super) fn continue_sealing(&mut self) {
        let shards = self.group.id().shards();
        let turn = next_turn(shards.map(|shard| (shard, &self.shards[shard].sealing)));
        for shard in self.group.id().shards() {
            let has_turn = turn == Some(shard);
            let Some(mut sealer) = self.shards[shard].sealing.tick(has_turn) else { continue };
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
        self.shards[shard].sealing.is_behind = matches!(step, Ok(Step::More) | Err(_));
        match step {
            Ok(Step::Propose(request)) if self.leader_state.is_some() && !self.draining => {
                let batch = cross_shard_batch::audit(&self.shards[shard].replica, *request);
                let (effects, answer) = self.deliver(&batch);
                self.works.extend(effects);
                return self.work(async move {
                    // The next step checks the ledger to see whether the proposal was applied.
                    answer.await;
                    End::Hashed { shard, sealer, step: Ok(Step::More) }
                });
            }
            Ok(Step::More) => {}
            Ok(Step::Idle | Step::Propose(_)) => self.shards[shard].sealing.rest_ticks = REST_TICKS,
            Ok(Step::Compared(comparison)) => {
                self.compared(shard, comparison);
                if sealer.has_hashed_alone() {
                    self.tell_peers(shard, comparison);
                }
            }
            Err(error) => {
                tracing::warn!(shard, %error, "the books cannot be hashed");
                self.shards[shard].sealing.rest_ticks = RETRY_TICKS;
            }
        }
        self.shards[shard].sealing.sealer = Some(sealer);
    }

    /// The seal is only the leader's word, so the replicas compare their own hashes, once all the group's shards have one.
    fn tell_peers(&mut self, shard: u16, Comparison { date, own, .. }: Comparison) {
        let hashes = &mut self.shards[shard].sealing.own;
        hashes.insert(date, own.0.first_chunk().copied().map_or(0, u128::from_be_bytes));
        if hashes.len() > DAYS_KEPT {
            hashes.pop_first();
        }
        let add = |sum: u128, it: u16| Some(sum ^ *self.shards[it].sealing.own.get(&date)?);
        if let Some(hash) = self.group.id().shards().try_fold(0, add)
            && self.shards.with_ledger(shard, |ledger| ledger.has(Feature::ComparedDays))
        {
            self.group.note_day(date, hash);
        }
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

#[cfg(test)]
mod tests {
    use super::*;

    fn sealings<const N: usize>(behind: [bool; N]) -> [Sealing; N] {
        behind.map(|is_behind| Sealing { is_behind, ..Sealing::default() })
    }

    /// The shards whose step begins in this tick.
    fn tick(shards: &mut [Sealing]) -> Vec<u16> {
        let turn = next_turn((0..).zip(shards.iter()));
        let steps = (0..).zip(shards);
        steps.filter_map(|(shard, one)| one.tick(turn == Some(shard)).map(|_| shard)).collect()
    }

    #[test]
    fn shards_that_are_behind_take_turns_and_delay_no_other() {
        let mut shards = sealings([true, false, true, true]);
        assert_eq!(tick(&mut shards), [1, 3]);
        assert_eq!(tick(&mut shards), [0; 0]);
        for (ended, next) in [(3, 2), (2, 0), (0, 3)] {
            shards[ended].sealer = Some(Box::default());
            assert_eq!(tick(&mut shards), [next]);
        }
    }

    #[test]
    fn a_step_that_hangs_loses_its_turn() {
        let mut shards = sealings([true, true]);
        assert_eq!(tick(&mut shards), [1]);
        assert!((0..TURN_TICKS).all(|_| tick(&mut shards).is_empty()));
        assert_eq!(tick(&mut shards), [0]);
    }
}
