//! Remembers where the system accounts are in the table of accounts. A payment between shards
//! reads and writes two of them, and a group has too many for their index slots to stay cached.

use std::collections::BTreeSet;

use crate::model::account_kind::AccountKind;

/// A small number for a kind: one for customers' accounts, one for each due account, and one that
/// the other kinds share.
#[inline(always)]
pub(super) fn number_of(kind: AccountKind) -> usize {
    if let AccountKind::DueTo(peer) | AccountKind::DueFrom(peer) = kind {
        usize::from(peer).wrapping_add(1) << 1 | usize::from(matches!(kind, AccountKind::DueTo(_)))
    } else {
        kind.is_system().into()
    }
}

#[derive(Debug, Default)]
pub(crate) struct SystemRows {
    /// The row that was written last for each [number](number_of). The reader checks what it finds there.
    hints: Vec<u32>,
    /// The rows of all system accounts that plain legs have changed.
    changed_in_place: BTreeSet<u32>,
}

impl SystemRows {
    #[inline]
    pub(crate) fn get(&self, kind: AccountKind) -> u32 {
        self.hints.get(number_of(kind)).copied().unwrap_or(u32::MAX)
    }

    pub(crate) fn set(&mut self, kind: AccountKind, row: u32) {
        let number = number_of(kind);
        if self.hints.len() <= number {
            self.hints.resize(number.saturating_add(1), u32::MAX);
        }
        *self.hints.get_mut(number).expect("room was made for it") = row;
    }

    #[cold]
    pub(crate) fn note_changed_in_place(&mut self, row: u32) {
        self.changed_in_place.insert(row);
    }

    pub(crate) fn changed_in_place(&self) -> impl Iterator<Item = u32> {
        self.changed_in_place.iter().copied()
    }
}
