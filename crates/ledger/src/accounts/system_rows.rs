//! Remembers where the system accounts are in the table of accounts. A payment between shards
//! reads and writes two of them, and a group has too many for their index slots to stay cached.

use crate::model::account_kind::AccountKind;

/// A small number for a kind: one for customers' accounts, one for each due account, and one that
/// the other kinds share.
#[inline]
pub(super) fn number_of(kind: AccountKind) -> usize {
    if let AccountKind::DueTo(peer) | AccountKind::DueFrom(peer) = kind {
        usize::from(peer).wrapping_add(1) << 1 | usize::from(kind == AccountKind::DueTo(peer))
    } else {
        kind.is_system().into()
    }
}

/// The row that was written last for each [number](number_of). It is a hint, which the table checks.
#[derive(Debug, Default)]
pub(crate) struct SystemRows(Vec<u32>);

impl SystemRows {
    #[inline]
    pub(crate) fn get(&self, kind: AccountKind) -> u32 {
        self.0.get(number_of(kind)).copied().unwrap_or(u32::MAX)
    }

    pub(crate) fn set(&mut self, kind: AccountKind, row: u32) {
        let number = number_of(kind);
        self.0.resize(self.0.len().max(number.saturating_add(1)), u32::MAX);
        *self.0.get_mut(number).expect("room was made for it") = row;
    }
}
