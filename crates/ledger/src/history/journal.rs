//! Journals: balanced sets of postings, and the only way to write accounts.
//!
//! A journal is a list of legs, each one debit and one credit of the same amount, so it cannot be
//! unbalanced (I1). A leg carries both accounts in their new state. All checks happen while a
//! journal is built, so writing it cannot fail.

mod backfilled;
mod blocks;
mod booked;
mod plain;
mod settlement;

use std::hash::{Hash, Hasher};
use std::num::NonZeroU32;

pub use self::blocks::JournalBlock;
pub(crate) use self::blocks::{BlockMode, BlockWriter};
pub use self::booked::{BookedJournal, BookedLeg, BookedSide};
pub(crate) use self::plain::PlainLeg;
pub use self::settlement::{RefusedLeg, ReturnedLeg};
use crate::accounts::account::Account;
use crate::model::account_kind::AccountKind;
use crate::model::amount::Amount;
use crate::model::id::{AccountId, Time, TransferId};
use crate::model::posting::{JournalKind, PostingKey};

/// One leg, with both accounts in their state after it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PostedLeg {
    pub(crate) debit: Account,
    pub(crate) credit: Account,
    pub(crate) amount: Amount,
    /// The remote account, if one side is a due account.
    pub(crate) remote: Option<Remote>,
}

/// The account on another shard that a due account stands in for.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Remote {
    pub(crate) account: AccountId,
    /// The transfer's id, if it differs from this journal's.
    pub(crate) transfer: Option<TransferId>,
}

impl PostedLeg {
    pub(crate) const fn new(debit: Account, credit: Account, amount: Amount) -> Self {
        Self { debit, credit, amount, remote: None }
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Links {
    pub(crate) reverses: Option<TransferId>,
    pub(crate) remote: Option<Remote>,
}

impl Links {
    /// The counterparty of a line. A due account is replaced by the remote account.
    fn counter(&self, side: AccountId) -> AccountId {
        let remote = self.remote.map(|remote| remote.account);
        remote.filter(|_| AccountKind::reserves(side)).unwrap_or(side)
    }

    fn part_of(&self) -> Option<TransferId> {
        self.remote.and_then(|remote| remote.transfer)
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Journal<'a> {
    pub(crate) kind: JournalKind,
    pub(crate) legs: &'a [PostedLeg],
    pub(crate) reverses: Option<TransferId>,
}

impl<'a> Journal<'a> {
    pub(crate) const fn new(kind: JournalKind, legs: &'a [PostedLeg]) -> Self {
        Self { kind, legs, reverses: None }
    }
}

/// A leg in memory, with both of its postings in one row.
///
/// `debit_before` and `credit_before` link to each account's previous line, so that a statement can
/// walk one account's lines without an index.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Row {
    pub(crate) debit: AccountId,
    pub(crate) credit: AccountId,
    pub(crate) debit_balance: i128,
    pub(crate) credit_balance: i128,
    pub(crate) amount: Amount,
    pub(crate) at: Time,
    pub(crate) index: u64,
    pub(crate) debit_before: LinePlace,
    pub(crate) credit_before: LinePlace,
    /// A 1-based index into the chunk's `remotes`, set when the chunk stores the row.
    pub(crate) remote: Option<NonZeroU32>,
    pub(crate) position: u16,
    pub(crate) leg: u8,
    pub(crate) kind: JournalKind,
}

impl Row {
    /// The same account's previous line.
    pub(crate) const fn line_before(&self, is_credit: bool) -> LinePlace {
        if is_credit { self.credit_before } else { self.debit_before }
    }

    pub(crate) const fn transfer(&self, shard: u16) -> TransferId {
        TransferId { shard, index: self.index, position: self.position }
    }

    #[inline]
    pub(crate) fn key(&self, is_credit: bool) -> PostingKey {
        PostingKey {
            account: if is_credit { self.credit } else { self.debit },
            index: self.index,
            position: self.position,
            line: self.leg.wrapping_mul(2) | u8::from(is_credit),
        }
    }

    #[inline]
    pub(crate) fn debit_posting(&self, links: Links) -> Posting {
        Posting {
            key: self.key(false),
            counter: links.counter(self.credit),
            amount: self.amount.minor(),
            balance: self.debit_balance,
            at: self.at,
            kind: self.kind,
            reverses: links.reverses,
            part_of: links.part_of(),
        }
    }

    #[inline]
    pub(crate) fn credit_posting(&self, links: Links) -> Posting {
        Posting {
            key: self.key(true),
            counter: links.counter(self.debit),
            amount: self.amount.minor(),
            balance: self.credit_balance,
            at: self.at,
            kind: self.kind,
            reverses: links.reverses,
            part_of: links.part_of(),
        }
    }
}

/// A line's location in memory: its row number and side. Zero means none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LinePlace(u64);

impl LinePlace {
    pub(crate) const NOWHERE: Self = Self(0);

    pub(crate) const fn debit(row: u64) -> Self {
        Self(row.wrapping_add(1).wrapping_mul(2))
    }

    pub(crate) const fn credit(row: u64) -> Self {
        Self(row.wrapping_add(1).wrapping_mul(2).wrapping_add(1))
    }

    /// The number of lines from the start of `row` to this one. `None` if it is before that row.
    pub(crate) fn number_from(self, row: u64) -> Option<usize> {
        self.0.checked_sub(Self::debit(row).0)?.try_into().ok()
    }

    /// The row's number, and whether it is the row's credit.
    pub(crate) const fn row(self) -> Option<(u64, bool)> {
        match (self.0 / 2).checked_sub(1) {
            Some(row) => Some((row, self.0 % 2 == 1)),
            None => None,
        }
    }
}

/// One debit or credit line on one account, with the balance after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Posting {
    pub key: PostingKey,
    pub counter: AccountId,
    /// In minor units.
    pub amount: u64,
    /// The account's balance after it, in minor units on its normal side.
    pub balance: i128,
    pub at: Time,
    pub kind: JournalKind,
    pub reverses: Option<TransferId>,
    /// The transfer's id, if it differs from this journal's: for money from another shard, or
    /// returned by one.
    pub part_of: Option<TransferId>,
}

impl Hash for Posting {
    /// `part_of` is hashed only if present, which keeps stored digests valid.
    #[inline(always)]
    fn hash<H: Hasher>(&self, state: &mut H) {
        let Self { key, counter, amount, balance, at, kind, reverses, part_of } = self;
        key.account.hash(state);
        key.index.hash(state);
        key.position.hash(state);
        key.line.hash(state);
        counter.hash(state);
        amount.hash(state);
        balance.hash(state);
        at.hash(state);
        kind.hash(state);
        reverses.hash(state);
        if let Some(part_of) = part_of {
            part_of.hash(state);
        }
    }
}

impl Posting {
    /// The id of the posting's transfer, which is the same on both sides. `shard` is the shard that
    /// holds the posting.
    #[must_use]
    pub fn transfer(&self, shard: u16) -> TransferId {
        let PostingKey { index, position, .. } = self.key;
        self.part_of.unwrap_or(TransferId { shard, index, position })
    }
}
