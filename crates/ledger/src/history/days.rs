//! The ends of business days, and their seals.
//!
//! Apply hashes nothing. The first entry of a new day only writes a [`DayEnd`]: the place in the
//! log, and the trial balance there. Replicas hash the day in the background, and the leader
//! proposes the result as a [`Seal`].
//!
//! Days are numbered from 1. A date without a log entry gets no number, so a clock that jumps years
//! costs one seal. The end of day 0 has the balances with which feature level 2 began.

use bincode::{Decode, Encode};

pub use crate::model::date::Date;
pub use crate::protocol::audit::Seal;

use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::amount::Currency;
use crate::model::id::{AccountId, Time};
use crate::protocol::child::{Family, Parent, Sequence};
use crate::protocol::rejection::Rejection;
use crate::{codec, hash};

const DAY_ENDS: Family = Family(66);

/// The number of totals per child record, which keeps a record within 6 KiB.
const TOTALS_PER_CHILD: usize = 128;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Total {
    pub currency: Currency,
    pub kind: AccountKind,
    /// The system account of that kind. `None` for the sum of the customers' accounts.
    pub account: Option<AccountId>,
    /// In minor units, on the kind's normal side.
    pub balance: i128,
}

/// The end of a day. Everything before its [`Sequence`] belongs to that day or an earlier one.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DayEnd {
    /// The date that ended.
    pub date: Date,
    /// The date that began.
    pub next: Date,
    /// The trial balance. A long one continues in the parent's further children.
    pub totals: Vec<Total>,
}

impl DayEnd {
    #[must_use]
    pub const fn parent(number: u64) -> Parent {
        Parent { family: DAY_ENDS, owner: number as u128 }
    }
}

/// How far a group's books are closed and sealed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Chain {
    /// The open day's date. `None` before feature level 2.
    pub today: Option<Date>,
    /// The open day's number.
    pub open: u64,
    /// The number of the last sealed day.
    pub sealed: u64,
    /// The leader's hasher state for the first unsealed day, or empty. A restarted replica resumes
    /// from it instead of reading a busy day again.
    pub progress: Vec<u8>,
    /// The newest audit record.
    pub last_record: Option<Sequence>,
}

impl Chain {
    /// Whether there is nothing to store, as at feature level 1.
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(crate) fn digest(&self) -> u128 {
        if self.is_empty() { 0 } else { hash::part(self) }
    }
}

impl Ledger {
    #[must_use]
    pub const fn chain(&self) -> &Chain {
        &self.chain
    }

    /// Whether an entry of this time would begin a new day.
    #[must_use]
    pub fn is_new_day(&self, now: Time) -> bool {
        self.chain.today < Some(Date::at(now)) && self.has(Feature::HashChain)
    }

    /// Ends the open day if log time has left it. Runs before an entry writes anything else.
    pub(crate) fn roll_day(&mut self) {
        if self.is_new_day(self.now) {
            self.end_day(Date::at(self.now));
        }
    }

    #[cold]
    fn end_day(&mut self, next: Date) {
        let totals = self.totals.iter().map(|(&(currency, kind), &balance)| {
            let account = kind.is_system().then(|| self.system_account(kind, currency).id);
            Total { currency, kind, account, balance }
        });
        let totals: Vec<Total> = totals.collect();
        let date = self.chain.today.unwrap_or(next);
        let mut parts = totals.chunks(TOTALS_PER_CHILD);
        for part in std::iter::once(parts.next().unwrap_or_default()).chain(parts) {
            let mut bytes = Vec::new();
            codec::put_cold(&DayEnd { date, next, totals: part.to_vec() }, &mut bytes);
            self.add_child(DayEnd::parent(self.chain.open), &bytes);
        }
        self.chain.today = Some(next);
        self.chain.open = self.chain.open.saturating_add(1);
    }

    /// Days are sealed in order, once each, and only after they have ended.
    pub(crate) fn keep_seal(&mut self, seal: &Seal) -> Result<(), Rejection> {
        if seal.number != self.chain.sealed.saturating_add(1) || seal.number >= self.chain.open {
            return Err(Rejection::InvalidCommand);
        }
        let mut bytes = Vec::new();
        codec::put_cold(seal, &mut bytes);
        self.add_child_at(Seal::PARENT, seal.date.start(), &bytes);
        self.chain.sealed = seal.number;
        self.chain.progress.clear();
        Ok(())
    }

    pub(crate) fn keep_progress(&mut self, number: u64, state: Vec<u8>) -> Result<(), Rejection> {
        if number != self.chain.sealed.saturating_add(1) {
            return Err(Rejection::InvalidCommand);
        }
        self.chain.progress = state;
        Ok(())
    }
}
