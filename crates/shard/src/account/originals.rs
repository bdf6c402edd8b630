//! The first open request under each of an account's keys, and the callers that have joined it.

use hashbrown::HashMap;
use ledger::{Key, Operation, ScopedKey, TenantId};
use smallvec::SmallVec;

use crate::frames::Waiter;

/// Most accounts have at most this many open requests. Those are stored inline, and need neither a
/// hash nor an allocation.
const FEW: usize = 4;

/// A key within one account.
type OwnKey = (Key, TenantId, Operation);

const fn own(key: ScopedKey) -> OwnKey {
    (key.key, key.tenant, key.operation)
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Original {
    pub(super) waiter: Waiter,
    /// The record's hash. The record itself would keep its whole frame in memory while the actor is pooled.
    pub(super) digest: u128,
}

#[derive(Debug, Default)]
pub(super) struct Originals {
    few: SmallVec<(OwnKey, Original), FEW>,
    /// Dropped when the burst ends, so that pooled actors stay small.
    rest: Option<Box<Rest>>,
}

#[derive(Debug, Default)]
struct Rest {
    originals: HashMap<OwnKey, Original>,
    copies: HashMap<OwnKey, Vec<Waiter>>,
}

impl Originals {
    pub(super) fn clear(&mut self) {
        self.few.clear();
        self.rest = None;
    }

    pub(super) fn get(&self, key: ScopedKey) -> Option<&Original> {
        let near = self.few.iter().find(|(known, _)| *known == own(key));
        near.map(|(_, original)| original).or_else(|| self.rest.as_ref()?.originals.get(&own(key)))
    }

    /// Adds the original of a key that has none.
    pub(super) fn insert(&mut self, key: ScopedKey, original: Original) {
        if self.few.len() < FEW {
            self.few.push((own(key), original));
        } else {
            self.rest.get_or_insert_default().originals.insert(own(key), original);
        }
    }

    pub(super) fn join(&mut self, key: ScopedKey, waiter: Waiter) {
        self.rest.get_or_insert_default().copies.entry(own(key)).or_default().push(waiter);
    }

    /// Removes a key if this caller's request is its original, and returns the callers of its copies.
    pub(super) fn remove(&mut self, key: ScopedKey, waiter: Waiter) -> Vec<Waiter> {
        if self.get(key).is_none_or(|original| original.waiter != waiter) {
            return Vec::new();
        }
        if let Some(place) = self.few.iter().position(|(known, _)| *known == own(key)) {
            self.few.swap_remove(place);
        }
        let Some(rest) = &mut self.rest else { return Vec::new() };
        rest.originals.remove(&own(key));
        let copies = rest.copies.remove(&own(key)).unwrap_or_default();
        if rest.copies.is_empty() && self.few.len().saturating_add(rest.originals.len()) <= 1 {
            self.few.extend(rest.originals.drain());
            self.rest = None;
        }
        copies
    }
}
