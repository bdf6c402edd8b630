//! How imports and payrolls find a row that was paid under another key.
//!
//! They compare their unpaid rows with a statement. A statement does not show what another run is about to pay, so the runs of one
//! payer take turns, from before that comparison until their last outcome.

use std::collections::BTreeSet;

use ledger::{AccountId, BATCH_KEY, Time, ValueDate};

use super::{read_time, untimed_key};
use crate::proto::v1;

/// Wages repeat, so only a recent payment is in doubt. A weekly payroll passes even if a holiday moves it.
pub const RECENT_MS: u64 = 5 * 24 * 60 * 60 * 1_000;

/// How long a turn outlasts its run's deadline, for requests that are still being committed.
const GRACE_MS: u64 = 2_000;

/// A payment between two accounts that was neither returned nor reversed.
#[derive(Clone, Debug)]
pub struct PastPayment {
    /// Its name: `transfers/…`.
    pub transfer: String,
    /// The account on the other side.
    pub counter: AccountId,
    pub minor: u64,
    pub at: Time,
    pub value_date: Option<ValueDate>,
    /// The name that an import or a payroll gave it, or empty.
    pub batch: String,
}

impl PastPayment {
    fn read(mut posting: v1::Posting, minor: u64) -> Option<Self> {
        Some(Self {
            counter: posting.counter_account.strip_prefix("accounts/")?.parse().ok()?,
            minor,
            at: read_time(posting.post_time.as_ref()?)?,
            value_date: posting.value_date.parse().ok(),
            batch: posting.metadata.remove(BATCH_KEY).unwrap_or_default(),
            transfer: posting.transfer,
        })
    }
}

/// Reads the payments in one statement, from its newest page on.
#[derive(Debug, Default)]
pub struct PaymentScan {
    /// The transfers and amounts that newer postings have taken back.
    undone: BTreeSet<(String, u64)>,
}

impl PaymentScan {
    /// The debits or the credits of the next page.
    pub fn payments(&mut self, page: Vec<v1::Posting>, side: v1::Side) -> Vec<PastPayment> {
        let mut payments = Vec::new();
        for posting in page {
            let minor = posting.amount.as_ref().map_or(0, |it| it.units_minor.unsigned_abs());
            if posting.side() == side {
                if !self.undone.remove(&(posting.transfer.clone(), minor)) {
                    payments.extend(PastPayment::read(posting, minor));
                }
            } else if !posting.reverses.is_empty() {
                self.undone.insert((posting.reverses, minor));
            } else if posting.kind() == v1::JournalKind::Return {
                // A return has the id of its transfer.
                self.undone.insert((posting.transfer, minor));
            }
        }
        payments
    }
}

/// One run's claim on its payers. Each payer has a log of turns, as bookmarks numbered from 1.
#[derive(Clone, Debug)]
pub struct Turn {
    /// The run sends nothing after this time, so a killed run's turn ends then.
    pub until: Time,
    run: String,
    /// Names the run in an error. Runs of one holder use the same keys, so they need not wait for each other.
    pub holder: String,
}

impl Turn {
    #[must_use]
    pub fn new(holder: String, now: Time, left: std::time::Duration) -> Self {
        let until = now.plus_ms(u64::try_from(left.as_millis()).unwrap_or(u64::MAX));
        let run = format!("{:032x}", untimed_key().to_u128());
        Self { until: until.plus_ms(GRACE_MS), run, holder }
    }

    /// What precedes the numbers in the names of a payer's turns.
    #[must_use]
    pub fn log(payer: AccountId) -> String {
        format!("turn/{payer}")
    }

    /// The bookmark that exists once the run has all its outcomes.
    #[must_use]
    pub fn end(&self) -> String {
        format!("turn/end/{}", self.run)
    }

    #[must_use]
    pub fn content(&self) -> String {
        format!("{} {} {}", self.until.0, self.run, self.holder)
    }

    /// The turn in a bookmark, if this one must wait for its [end](Self::end).
    #[must_use]
    pub fn rival(&self, content: &str, now: Time) -> Option<Self> {
        let (until, rest) = content.split_once(' ')?;
        let ((run, holder), until) = (rest.split_once(' ')?, Time(until.parse().ok()?));
        let other = Self { until, run: run.to_owned(), holder: holder.to_owned() };
        (other.holder != self.holder && until > now).then_some(other)
    }
}
