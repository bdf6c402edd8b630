//! The index of holds and orders whose state can still change.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use bincode::{Decode, Encode};

use super::listing::{ListKind, Listing, Scope};
use super::window::{Slice, Window};
use crate::collections::table::{Page, Record, Table};
use crate::hash;
use crate::model::id::TenantId;
use crate::protocol::child::{Parent, Sequence};

/// An object's position and listing.
#[derive(Clone, Copy, Debug, Hash, Encode, Decode)]
pub(crate) struct LiveEntry {
    pub(super) id: u128,
    pub(super) tenant: TenantId,
    pub(super) position: Sequence,
    pub(super) listing: Listing,
    /// A bitmask of the live states under which the order is indexed on disk, because it was
    /// dormant in them. `None` if its accounts have changed since. The entry then stays in memory,
    /// because no child may be written twice.
    pub(super) stored_states: Option<u32>,
}

impl LiveEntry {
    fn keys(self) -> impl Iterator<Item = (u64, Sequence)> {
        self.listing.scopes(self.tenant).map(move |scope| (hash::word(&scope), self.position))
    }
}

impl Record for LiveEntry {
    type Id = (ListKind, u128);

    fn id(&self) -> Self::Id {
        (self.listing.kind, self.id)
    }
}

/// The entries are replicated state, and their order by scope is derived from them.
#[derive(Debug)]
pub(crate) struct LiveIndex {
    entries: Table<LiveEntry>,
    /// Keyed by the scope's hash to save memory. Readers check each object, so a collision is harmless.
    by_scope: BTreeMap<(u64, Sequence), u128>,
    /// A new object that is not in `by_scope` yet, because it often changes its state within the
    /// request that creates it. `None` between steps.
    newest: Option<LiveEntry>,
    digest: u128,
    /// The last scope of a whole tenant that was named. A name costs a SHA-256.
    named: Option<(Scope, Parent)>,
}

impl LiveIndex {
    pub(crate) fn new() -> Self {
        Self {
            entries: Table::new(),
            by_scope: BTreeMap::new(),
            newest: None,
            digest: 0,
            named: None,
        }
    }

    /// [`Scope::parent`], from the cache if possible.
    pub(super) fn parent_of(&mut self, scope: Scope) -> Parent {
        match self.named {
            Some((known, parent)) if known == scope => parent,
            _ if scope.account.is_some() => scope.parent(),
            _ => self.named.insert((scope, scope.parent())).1,
        }
    }

    pub(crate) fn get(&self, kind: ListKind, id: u128) -> Option<LiveEntry> {
        self.entries.get(&(kind, id)).copied()
    }

    /// Adds an object that has no entry.
    pub(crate) fn insert(&mut self, entry: LiveEntry) {
        self.insert_in_step(entry);
        self.flush();
    }

    /// Like [`Self::insert`], but scans miss the entry until the next [`Self::flush`].
    pub(super) fn insert_in_step(&mut self, entry: LiveEntry) {
        self.flush();
        self.newest = Some(entry);
        self.digest = self.digest.wrapping_add(hash::part(&entry));
        self.entries.put(entry);
    }

    pub(crate) fn flush(&mut self) {
        if let Some(entry) = self.newest.take() {
            self.by_scope.extend(entry.keys().map(|key| (key, entry.id)));
        }
    }

    pub(super) fn remove(&mut self, entry: &LiveEntry) {
        if self.newest.take_if(|newest| newest.id() == entry.id()).is_none() {
            for key in entry.keys() {
                self.by_scope.remove(&key);
            }
        }
        self.digest = self.digest.wrapping_sub(hash::part(entry));
        self.entries.remove(&entry.id());
    }

    pub(super) fn scan(&self, scope: Scope, window: Window) -> Slice<u128> {
        if window.after >= window.before {
            return Slice::EMPTY;
        }
        let bound = |position| Bound::Excluded((hash::word(&scope), position));
        let range = self.by_scope.range((bound(window.after), bound(window.before)));
        window.take(range.map(|(&(_, position), &id)| (position, id)))
    }

    pub(crate) fn image(&mut self) -> Vec<Arc<Page<LiveEntry>>> {
        self.entries.image()
    }

    pub(crate) const fn digest(&self) -> u128 {
        self.digest
    }
}
