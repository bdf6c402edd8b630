//! Remembers other nodes' Raft promises, so that a node with a rolled-back disk is detected.
//!
//! A follower that acknowledges an entry or grants a vote promises to remember it. If its disk
//! loses the end of its log, the follower cannot notice, but the node that received the promise
//! can. So leaders record their followers' acknowledgements, and candidates record the votes they
//! were granted. Heartbeats spread these records, and a starting node checks its disk against them
//! before it takes part.
//!
//! The records are deliberately kept only in memory. They guard against a fault on a single
//! machine. After the whole cluster was down, no records remain, and each log is trusted unless it
//! is known to be a copy (`node/origin.rs`).

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::{Mutex, MutexGuard, PoisonError};

use ledger::GroupId;
use serde::{Deserialize, Serialize};

use crate::failpoint::Plant;
use crate::raft::{DiskId, LogId};

/// What a node has been seen to promise in one group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Promise {
    /// The disk id with which the promise was made.
    pub(crate) disk: DiskId,
    /// The highest term in which it voted or acknowledged.
    pub(crate) term: u64,
    /// The term of the last leader that it acknowledged, and the last entry that it acknowledged to
    /// that leader.
    pub(crate) acked: Option<(u64, LogId)>,
}

impl Promise {
    /// Merges two promises, keeping the later of each part.
    fn join(&mut self, other: &Self) {
        self.term = self.term.max(other.term);
        self.acked = self.acked.max(other.acked);
    }
}

/// What a node finds on its own disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Kept {
    pub(crate) vote_term: u64,
    pub(crate) last_log: Option<LogId>,
}

/// How a node's disk falls short of its promises.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Forgotten {
    /// The node voted or acknowledged in a later term than its disk records.
    #[error("promised itself in term {promised}, the disk knows term {kept}")]
    Vote { promised: u64, kept: u64 },
    /// The node acknowledged entries that its disk does not have.
    #[error("acknowledged entry {promised}, the disk ends with {kept}")]
    Entries {
        promised: u64,
        /// The last entry on its disk; 0 when there is none.
        kept: u64,
    },
}

impl Kept {
    /// Checks the disk against a promise.
    ///
    /// A follower may legitimately lose acknowledged entries when a later leader truncates them. It
    /// stores a vote of that leader's term first, so a later vote excuses a shorter log. The log is
    /// one stream, so a disk that has the vote also has everything written before it.
    pub(crate) fn judge(&self, promise: &Promise) -> Result<(), Forgotten> {
        if Plant::TrustAnyDisk.is_on() {
            return Ok(());
        }
        if self.vote_term < promise.term {
            return Err(Forgotten::Vote { promised: promise.term, kept: self.vote_term });
        }
        match promise.acked {
            Some((leader_term, acked))
                if self.vote_term <= leader_term && self.last_log < Some(acked) =>
            {
                let kept = self.last_log.map_or(0, |last| last.index);
                Err(Forgotten::Entries { promised: acked.index, kept })
            }
            Some(_) | None => Ok(()),
        }
    }
}

/// By group and node.
type Promises = BTreeMap<(GroupId, u64), Promise>;

/// One lock for each shard that a group can begin with, including the meta group.
const STRIPES: usize = 65;

/// The known promises of other nodes.
#[derive(Debug)]
pub(crate) struct Witness {
    /// Every log entry updates this, so each group has its own lock.
    stripes: Box<[Mutex<Promises>]>,
}

impl Default for Witness {
    fn default() -> Self {
        Self { stripes: std::iter::repeat_with(Mutex::default).take(STRIPES).collect() }
    }
}

impl Witness {
    /// Records a promise that this node saw or that a peer reported.
    pub(crate) fn note(&self, group: GroupId, node: u64, promise: &Promise) {
        let mut promises = self.stripe(group);
        let known = promises.entry((group, node)).or_insert(*promise);
        if known.disk == promise.disk {
            known.join(promise);
        } else {
            // The node's disk was replaced. The latest report wins.
            *known = *promise;
        }
    }

    /// A node's promises with this disk id, by group.
    pub(crate) fn of(&self, node: u64, disk: DiskId) -> BTreeMap<GroupId, Promise> {
        let all = self.all().into_iter();
        let its = all.filter(|(_, whose, promise)| *whose == node && promise.disk == disk);
        its.map(|(group, _, promise)| (group, promise)).collect()
    }

    /// What the nodes of a group have acknowledged to the leader of a term.
    pub(crate) fn acked_to(&self, group: GroupId, leader_term: u64) -> Vec<(u64, LogId)> {
        let promises = self.stripe(group);
        let of_group = promises.range((group, 0)..=(group, u64::MAX));
        let acked = of_group.filter_map(|((_, node), promise)| Some((*node, promise.acked?)));
        acked
            .filter(|(_, (term, _))| *term == leader_term)
            .map(|(node, (_, last))| (node, last))
            .collect()
    }

    /// Forgets the promises of groups that have ended.
    pub(crate) fn retain(&self, is_live: impl Fn(GroupId) -> bool) {
        for stripe in &self.stripes {
            lock(stripe).retain(|(group, _), _| is_live(*group));
        }
    }

    pub(crate) fn all(&self) -> Vec<(GroupId, u64, Promise)> {
        let mut all = Vec::new();
        for stripe in &self.stripes {
            all.extend(
                lock(stripe).iter().map(|((group, node), promise)| (*group, *node, *promise)),
            );
        }
        all
    }

    fn stripe(&self, group: GroupId) -> MutexGuard<'_, Promises> {
        let stripe = self.stripes.get(usize::from(group.first()) % STRIPES);
        lock(stripe.expect("a remainder is below its divisor"))
    }
}

fn lock(stripe: &Mutex<Promises>) -> MutexGuard<'_, Promises> {
    // Each promise is written whole, so a poisoned lock still guards a valid state.
    stripe.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::log_id;

    fn promise(term: u64, acked: Option<(u64, LogId)>) -> Promise {
        Promise { disk: [1; 16], term, acked }
    }

    #[test]
    fn a_shorter_log_is_forgetting_unless_a_later_leader_cut_it() {
        let acked = promise(2, Some((2, log_id(2, 100))));
        let kept = |vote_term, term, index| Kept { vote_term, last_log: Some(log_id(term, index)) };
        assert_eq!(kept(2, 2, 100).judge(&acked), Ok(()));
        assert_eq!(kept(2, 2, 140).judge(&acked), Ok(()));
        assert_eq!(
            kept(2, 2, 99).judge(&acked),
            Err(Forgotten::Entries { promised: 100, kept: 99 })
        );
        let empty = Kept { vote_term: 2, last_log: None };
        assert_eq!(empty.judge(&acked), Err(Forgotten::Entries { promised: 100, kept: 0 }));
        // A leader of term 3 truncated entries 91 to 100, and has or has not written its first
        // entry.
        assert_eq!(kept(3, 2, 90).judge(&acked), Ok(()));
        assert_eq!(kept(3, 3, 91).judge(&acked), Ok(()));
        assert_eq!(kept(1, 1, 140).judge(&acked), Err(Forgotten::Vote { promised: 2, kept: 1 }));
    }

    #[test]
    fn promises_add_up_and_a_new_directory_owes_nothing() {
        let witness = Witness::default();
        witness.note(ledger::GroupId::single(0), 2, &promise(3, Some((3, log_id(3, 50)))));
        witness.note(ledger::GroupId::single(0), 2, &promise(4, None));
        witness.note(ledger::GroupId::single(0), 2, &promise(2, Some((2, log_id(2, 80)))));
        let known = witness.of(2, [1; 16]);
        assert_eq!(
            known.get(&ledger::GroupId::single(0)),
            Some(&promise(4, Some((3, log_id(3, 50)))))
        );
        assert!(witness.of(2, [9; 16]).is_empty());
        assert!(witness.of(3, [1; 16]).is_empty());
        witness.note(
            ledger::GroupId::single(0),
            2,
            &Promise { disk: [9; 16], term: 1, acked: None },
        );
        assert!(witness.of(2, [1; 16]).is_empty());
    }

    #[test]
    fn a_leader_reports_only_the_acknowledgements_of_its_own_term() {
        let witness = Witness::default();
        witness.note(ledger::GroupId::single(0), 1, &promise(4, Some((4, log_id(4, 9)))));
        witness.note(ledger::GroupId::single(0), 2, &promise(4, Some((3, log_id(3, 8)))));
        witness.note(ledger::GroupId::single(0), 3, &promise(4, None));
        witness.note(ledger::GroupId::single(1), 2, &promise(4, Some((4, log_id(4, 7)))));
        assert_eq!(witness.acked_to(ledger::GroupId::single(0), 4), [(1, log_id(4, 9))]);
        assert_eq!(witness.acked_to(ledger::GroupId::single(0), 3), [(2, log_id(3, 8))]);
        assert_eq!(witness.acked_to(ledger::GroupId::single(2), 4), []);
    }
}
