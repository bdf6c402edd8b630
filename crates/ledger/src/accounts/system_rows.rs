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

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Hint {
    row: u32,
    /// Whether the row is known to be in `unhashed`.
    is_unhashed: bool,
}

#[derive(Debug, Default)]
pub(crate) struct SystemRows {
    /// The row that was written last for each [number](number_of). The reader checks what it finds there.
    hints: Vec<Hint>,
    /// The accounts whose changes the digest lacks, each with its row. Empty between steps.
    unhashed: Vec<(AccountKind, u32)>,
}

impl SystemRows {
    #[inline]
    pub(crate) fn get(&self, kind: AccountKind) -> u32 {
        self.hints.get(number_of(kind)).map_or(u32::MAX, |hint| hint.row)
    }

    pub(crate) fn set(&mut self, kind: AccountKind, row: u32) {
        *self.hint(kind) = Hint { row, is_unhashed: false };
    }

    /// Notes an account that was changed in place.
    #[inline(always)]
    pub(crate) fn leave_unhashed(&mut self, kind: AccountKind, row: u32) {
        let hint = Hint { row, is_unhashed: true };
        if std::mem::replace(self.hint(kind), hint) != hint {
            self.unhashed.push((kind, row));
        }
    }

    #[inline]
    pub(crate) fn take_unhashed(&mut self) -> Option<u32> {
        let (kind, row) = self.unhashed.pop()?;
        self.hint(kind).is_unhashed = false;
        Some(row)
    }

    #[inline(always)]
    fn hint(&mut self, kind: AccountKind) -> &mut Hint {
        let number = number_of(kind);
        if self.hints.len() <= number {
            self.hints.resize(number.saturating_add(1), Hint { row: u32::MAX, is_unhashed: false });
        }
        self.hints.get_mut(number).expect("room was made for it")
    }
}
