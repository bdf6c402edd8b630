//! The latest revocations of credentials that a replica has applied. Gateways ask for them to keep their caches true, and the leader
//! delays its answers by them.
//!
//! They are not replicated state. Every replica lists them as it applies them, which is never before they were committed. So a new
//! leader knows which leases of its predecessor may have missed one.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use ledger::Revocation;

use crate::runtime::Instant;

/// Bounds a lease to 4 KiB. A gateway that falls further behind drops its cache of the shard.
const KEPT_MAX: usize = 256;

/// Revocations, numbered from 1. Those that a checkpoint or a snapshot covers are unknown, and count as one.
#[derive(Debug, Default)]
pub struct Revocations {
    name: OnceLock<u64>,
    /// Changes only under the lock.
    count: AtomicU64,
    kept: Mutex<Kept>,
}

#[derive(Debug, Default)]
struct Kept {
    newest: VecDeque<(Revocation, Instant)>,
    /// No other revocation was applied later than this.
    forgotten_at: Option<Instant>,
}

/// The revocations after some number.
#[derive(Debug)]
pub struct RevocationsAfter {
    /// The number of the newest.
    pub count: u64,
    /// Those that are kept, each with the time when it was applied.
    pub known: Vec<(Revocation, Instant)>,
    /// If some are not, the latest time at which they were applied.
    pub forgotten_at: Option<Instant>,
}

impl Revocations {
    /// Tells this list from that of any other replica or process, and so from that of a restored cluster.
    pub fn name(&self) -> u64 {
        let draw = || u64::try_from(::runtime::random_bits() >> 64).unwrap_or_default();
        *self.name.get_or_init(draw)
    }

    #[inline]
    pub fn count(&self) -> u64 {
        self.count.load(Ordering::Acquire)
    }

    pub fn after(&self, number: u64) -> RevocationsAfter {
        let kept = self.kept();
        let count = self.count();
        let wanted = usize::try_from(count.saturating_sub(number)).unwrap_or(usize::MAX);
        let known = kept.newest.range(kept.newest.len().saturating_sub(wanted)..).copied();
        let forgotten_at = kept.forgotten_at.filter(|_| wanted > kept.newest.len());
        RevocationsAfter { count, known: known.collect(), forgotten_at }
    }

    /// The latest time at which a request with this subject may have revoked anything.
    pub fn last_by(&self, subject: u128) -> Option<Instant> {
        let kept = self.kept();
        let found = kept.newest.iter().rfind(|(it, _)| it.subjects().contains(&subject));
        found.map(|(_, at)| *at).or(kept.forgotten_at)
    }

    pub(crate) fn add(&self, revocation: Revocation) {
        let mut kept = self.kept();
        if kept.newest.len() >= KEPT_MAX {
            kept.forgotten_at = kept.newest.pop_front().map(|(_, at)| at);
        }
        kept.newest.push_back((revocation, Instant::now()));
        self.count.fetch_add(1, Ordering::AcqRel);
    }

    /// Notes that the ledger has changed without applying entries.
    pub(crate) fn skip(&self) {
        let mut kept = self.kept();
        kept.newest.clear();
        kept.forgotten_at = Some(Instant::now());
        self.count.fetch_add(1, Ordering::AcqRel);
    }

    fn kept(&self) -> MutexGuard<'_, Kept> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use ledger::{AccountId, OrderId};

    use super::*;

    #[test]
    fn a_reader_learns_every_revocation_or_that_it_has_missed_some() {
        let list = Revocations::default();
        let add = |number| {
            let (account, order) = (AccountId::from_u128(number), OrderId::from_u128(0));
            list.add(Revocation { account, record: order, closure: order });
        };
        let after = |number| {
            let RevocationsAfter { count, known, forgotten_at } = list.after(number);
            (count, known.first().map(|(it, _)| it.account.to_u128()), forgotten_at.is_some())
        };
        (1..=256).for_each(add);
        assert_eq!((after(0), after(256)), ((256, Some(1), false), (256, None, false)));
        assert!(list.last_by(7).is_some() && list.last_by(999).is_none());
        add(257);
        assert_eq!((after(0), after(1)), ((257, Some(2), true), (257, Some(2), false)));
        list.skip();
        assert_eq!((after(257), after(258)), ((258, None, true), (258, None, false)));
        assert!(list.last_by(999).is_some());
    }
}
