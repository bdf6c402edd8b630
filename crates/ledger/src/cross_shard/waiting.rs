//! The requests that wait for other shards, in log order.
//!
//! Requests settle nearly in the order in which they were sent, so a queue keeps the next one in
//! the CPU cache. A request that waits long, for a shard that is down, leaves gaps behind it. The
//! queue is compacted when the gaps outnumber the requests.

use std::collections::VecDeque;

use crate::collections::index::{Index, Place};
use crate::cross_shard::channels::Pending;
use crate::model::id::TransferId;
use crate::model::key::ScopedKey;

/// Compaction does not pay off for fewer gaps.
const GAPS_MIN: usize = 1_024;

/// Pending requests, by transfer and by key.
#[derive(Debug, Default)]
pub(crate) struct Waiting {
    entries: VecDeque<(TransferId, Option<Pending>)>,
    len: usize,
    /// Maps keys to entry numbers, which stay valid when entries are popped from the front.
    keys: Index,
    /// The number of the first entry. Numbers wrap around.
    first: u32,
}

impl Waiting {
    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    /// The transfer of the last entry, which may be a gap.
    pub(crate) fn last(&self) -> Option<&TransferId> {
        self.entries.back().map(|(last, _)| last)
    }

    /// # Panics
    /// If the request is not later in the log than all others.
    pub(crate) fn push(&mut self, transfer: TransferId, pending: Pending) {
        let is_last = self.last().is_none_or(|last| *last < transfer);
        assert!(is_last, "{transfer}: requests begin to wait in the order of the log");
        self.keys.insert(Place::of(&pending.scoped), self.number(self.entries.len()));
        self.entries.push_back((transfer, Some(pending)));
        self.len = self.len.saturating_add(1);
    }

    pub(crate) fn by_key(&self, scoped: &ScopedKey) -> Option<(TransferId, &Pending)> {
        if self.len == 0 {
            return None;
        }
        let entry = |number: u32| {
            let place = usize::try_from(number.wrapping_sub(self.first)).ok()?;
            let (transfer, waiting) = self.entries.get(place)?;
            Some((*transfer, waiting.as_ref()?))
        };
        let is_it = |number| entry(number).is_some_and(|(_, pending)| pending.scoped == *scoped);
        entry(self.keys.find(Place::of(scoped), is_it)?)
    }

    pub(crate) fn prefetch(&self, keys: &[Place]) {
        if self.len > 0 {
            self.keys.prefetch(keys);
        }
    }

    /// The keys of the pending requests among the `count` entries that start at `transfer`.
    pub(crate) fn keys_from(&self, transfer: &TransferId, count: usize) -> Vec<Place> {
        let entries = self.entries.range(self.place(transfer).unwrap_or(self.entries.len())..);
        let waiting = entries.take(count).filter_map(|(_, waiting)| waiting.as_ref());
        let mut keys = Vec::with_capacity(count);
        keys.extend(waiting.map(|pending| Place::of(&pending.scoped)));
        keys
    }

    pub(crate) fn get(&self, transfer: &TransferId) -> Option<&Pending> {
        self.entries.get(self.place(transfer)?)?.1.as_ref()
    }

    pub(crate) fn get_mut(&mut self, transfer: &TransferId) -> Option<&mut Pending> {
        let place = self.place(transfer)?;
        self.entries.get_mut(place)?.1.as_mut()
    }

    pub(crate) fn remove(&mut self, transfer: &TransferId) -> Option<Pending> {
        let place = self.place(transfer)?;
        let pending = self.entries.get_mut(place)?.1.take()?;
        self.keys.remove(Place::of(&pending.scoped), self.number(place));
        self.len = self.len.saturating_sub(1);
        while self.entries.front().is_some_and(|(_, waiting)| waiting.is_none()) {
            self.entries.pop_front();
            self.first = self.first.wrapping_add(1);
        }
        let gaps = self.entries.len().saturating_sub(self.len);
        if gaps > self.len.max(GAPS_MIN) {
            self.close_gaps();
        }
        Some(pending)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&TransferId, &Pending)> {
        self.entries.iter().filter_map(|(transfer, waiting)| Some((transfer, waiting.as_ref()?)))
    }

    fn close_gaps(&mut self) {
        for (transfer, waiting) in std::mem::take(self).entries {
            if let Some(pending) = waiting {
                self.push(transfer, pending);
            }
        }
    }

    fn number(&self, place: usize) -> u32 {
        self.first.wrapping_add(u32::try_from(place).expect("channels hold far fewer than 2^32"))
    }

    fn place(&self, transfer: &TransferId) -> Option<usize> {
        if self.entries.front().is_some_and(|(first, _)| first == transfer) {
            return Some(0);
        }
        self.entries.binary_search_by_key(transfer, |(waiting, _)| *waiting).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::id::TenantId;
    use crate::model::key::{Key, Operation};

    const fn transfer(index: u64) -> TransferId {
        TransferId { shard: 0, index, position: 0 }
    }

    fn pending(number: u64) -> Pending {
        let key = Key::from_u128(number.into());
        let scoped =
            ScopedKey { key, subject: 0, tenant: TenantId(1), operation: Operation::Transfer };
        let (open, returned) = (1, 0);
        let (why, reverses, spent_by) = (None, None, None);
        Pending { scoped, fingerprint: 0, open, returned, why, reverses, spent_by }
    }

    #[test]
    fn keys_are_found_when_numbers_wrap_and_when_gaps_are_closed() {
        let mut waiting = Waiting { first: u32::MAX - 50, ..Waiting::default() };
        let stays = |number: u64| number % 500 == 499;
        for number in 0..5_000 {
            waiting.push(transfer(number), pending(number));
            if let Some(done) = number.checked_sub(10).filter(|done| !stays(*done)) {
                waiting.remove(&transfer(done)).unwrap();
                assert_eq!(waiting.by_key(&pending(done).scoped), None);
            }
            for (transfer, pending) in waiting.iter() {
                assert_eq!(waiting.by_key(&pending.scoped), Some((*transfer, pending)));
            }
        }
        assert_eq!(waiting.len(), 19);
    }

    #[test]
    fn a_stuck_request_keeps_only_its_own_entry() {
        let mut waiting = Waiting::default();
        waiting.push(transfer(0), pending(0));
        for number in 1..100_000 {
            waiting.push(transfer(number), pending(number));
            if number > 10 {
                let done = waiting.remove(&transfer(number - 10)).unwrap();
                assert_eq!(done.scoped.key.to_u128(), u128::from(number - 10));
                assert_eq!(waiting.remove(&transfer(number - 10)), None, "once");
            }
            assert!(waiting.entries.len() <= GAPS_MIN + 20);
        }
        assert_eq!(waiting.len(), 11);
        let left: Vec<u64> = waiting.iter().map(|(transfer, _)| transfer.index).collect();
        assert_eq!(left.first(), Some(&0));
        assert_eq!(left.len(), 11);
        waiting.get_mut(&transfer(0)).unwrap().open = 0;
        assert_eq!(waiting.by_key(&pending(0).scoped).unwrap().1.open, 0);
        assert_eq!(waiting.by_key(&pending(5).scoped), None);
        waiting.remove(&transfer(0)).unwrap();
        assert_eq!(waiting.entries.len(), 10, "settled entries are dropped with it");
    }
}
