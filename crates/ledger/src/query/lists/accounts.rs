//! The list of accounts.
//!
//! Accounts never leave their table, and images keep its order. An account's row is therefore the same on
//! every replica, and rows are sorted by opening time. The index is derived, and needs no migration.

use std::collections::BTreeMap;
use std::ops::Range;

use super::listing::ListState;
use super::window::{Slice, Window};
use crate::accounts::account::Account;
use crate::history::children::Direction;
use crate::ledger::Ledger;
use crate::model::id::{AccountId, TenantId};
use crate::protocol::child::Sequence;
use crate::protocol::message::Annotated;

/// Rows in one bitmap.
const WORD_ROWS: u32 = u64::BITS;

/// In a metadata index, the bits of a position's `index` that distinguish one account's entries.
/// The remaining bits hold the account's row.
const ENTRY_BITS: u64 = 0xffff_ffff;

/// Bitmaps of rows, by tenant, by whether the account is closed, and by first row. None is empty.
#[derive(Debug, Default)]
pub(crate) struct AccountIndex(BTreeMap<(TenantId, bool, u32), u64>);

impl AccountIndex {
    /// Adds consecutive rows. Neighbours mostly share a bitmap, so a restart does few look-ups.
    pub(crate) fn extend<'a>(&mut self, first: u32, accounts: impl Iterator<Item = &'a Account>) {
        let rows = accounts.zip(first..).filter(|(account, _)| !account.kind.is_system());
        let mut bits =
            rows.map(|(it, row)| ((it.tenant, it.closed, word(row)), bit(row))).peekable();
        while let Some((key, mut bitmap)) = bits.next() {
            while let Some((_, bit)) = bits.next_if(|(next, _)| *next == key) {
                bitmap |= bit;
            }
            *self.0.entry(key).or_default() |= bitmap;
        }
    }

    fn rows(
        &self,
        tenant: TenantId,
        is_closed: bool,
        range: Range<u32>,
    ) -> impl DoubleEndedIterator<Item = u32> {
        let key = |row| (tenant, is_closed, word(row));
        let bitmaps = self.0.range(key(range.start)..=key(range.end));
        let rows = bitmaps.flat_map(|(&(.., start), &bitmap)| {
            (start..start.saturating_add(WORD_ROWS)).filter(move |row| bitmap & bit(*row) != 0)
        });
        rows.filter(move |row| range.contains(row))
    }

    fn remove_open(&mut self, tenant: TenantId, row: u32) {
        let key = (tenant, false, word(row));
        let rest = self.0.remove(&key).unwrap_or(0) & !bit(row);
        if rest != 0 {
            self.0.insert(key, rest);
        }
    }
}

const fn word(row: u32) -> u32 {
    row & !(WORD_ROWS - 1)
}

const fn bit(row: u32) -> u64 {
    1 << (row % WORD_ROWS)
}

impl Window {
    /// Deduplicates a scan of a metadata index, leaving one row per account, positioned past all of
    /// that account's entries.
    #[must_use]
    pub fn once_per_account(&self, ids: Slice<u128>) -> Slice<u128> {
        let past = |Sequence { at, index, .. }| match self.direction {
            Direction::OldestFirst => Sequence { at, index: index | ENTRY_BITS, number: u32::MAX },
            Direction::NewestFirst => Sequence { at, index: index & !ENTRY_BITS, number: 0 },
        };
        let mut rows: Vec<_> = ids.rows.into_iter().map(|(at, id)| (past(at), id)).collect();
        rows.dedup();
        Slice { rows, scanned_to: ids.scanned_to.map(past) }
    }
}

impl Ledger {
    /// The position of a new entry in a metadata index. An account gets an entry each time it gains
    /// the key-value pair. Positions keep one account's entries together, and sort accounts by when
    /// they were opened.
    pub(crate) fn next_metadata_position(&mut self, object: Annotated) -> Sequence {
        let unique = self.next_sequence(self.now);
        let Annotated::Account(id) = object else { return unique };
        self.accounts.find(&id).map_or(unique, |(row, stored)| Sequence {
            at: stored.account.opened_at,
            index: u64::from(row) << u32::BITS | unique.index & ENTRY_BITS,
            ..unique
        })
    }

    /// Lists an account that was just opened or closed.
    pub(crate) fn list_account(&mut self, id: &AccountId) {
        let Some((row, stored)) = self.accounts.find(id) else { return };
        if stored.account.closed {
            self.account_index.remove_open(stored.account.tenant, row);
        }
        self.account_index.extend(row, std::iter::once(&stored.account));
    }

    /// Up to `limit` of a tenant's accounts from a row on, open or closed, each with its row.
    #[must_use]
    pub fn tenant_accounts(
        &self,
        tenant: TenantId,
        first: u32,
        limit: usize,
    ) -> Vec<(u32, Account)> {
        let of_state =
            |is_closed| self.account_index.rows(tenant, is_closed, first..u32::MAX).take(limit);
        let mut rows: Vec<u32> = of_state(false).chain(of_state(true)).collect();
        rows.sort_unstable();
        rows.truncate(limit);
        rows.into_iter().filter_map(|row| Some((row, self.accounts.in_row(row)?.account))).collect()
    }

    pub(super) fn scan_accounts(
        &self,
        tenant: TenantId,
        state: ListState,
        window: Window,
    ) -> Slice<u128> {
        let first = self.rows_while(|position| position <= window.after);
        let end = self.rows_while(|position| position < window.before).max(first);
        let rows = self.account_index.rows(tenant, state.is_final(), first..end);
        window.take(rows.filter_map(|row| self.account_in(row)))
    }

    /// The position and id of the account in a row.
    fn account_in(&self, row: u32) -> Option<(Sequence, u128)> {
        let account = &self.accounts.in_row(row)?.account;
        Some((Sequence { at: account.opened_at, index: 1, number: row }, account.id.to_u128()))
    }

    /// The number of leading rows whose positions meet a condition, by binary search.
    fn rows_while(&self, is_early: impl Fn(Sequence) -> bool) -> u32 {
        let (mut low, mut high) = (0, u32::MAX);
        while low < high {
            let middle = u32::midpoint(low, high);
            if self.account_in(middle).is_some_and(|(position, _)| is_early(position)) {
                low = middle.saturating_add(1);
            } else {
                high = middle;
            }
        }
        low
    }
}
