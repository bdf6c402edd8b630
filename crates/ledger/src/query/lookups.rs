//! Reads of one account, hold, outcome or statement from memory.

use crate::accounts::account::Account;
use crate::accounts::hold::{Hold, HoldState};
use crate::collections::index::Place;
use crate::history::journal::{LinePlace, Posting};
use crate::ledger::Ledger;
use crate::model::id::{AccountId, HoldId, Time, TransferId};
use crate::model::key::ScopedKey;
use crate::model::posting::PostingKey;
use crate::plant::Plant;
use crate::protocol::outcome::Outcome;

impl Ledger {
    /// An account as of log time. Overdue holds count as released.
    #[must_use]
    pub fn account(&self, id: &AccountId) -> Option<Account> {
        let mut account = self.accounts.get(id)?.account;
        if account.holds > 0 {
            for hold in self.holds.due_of(*id, self.now) {
                account = account.after_release(hold.remaining, true);
            }
        }
        Some(account)
    }

    /// A hold as of log time, if it is in memory. An ended hold is in memory until it is evicted.
    #[must_use]
    pub fn hold(&self, id: &HoldId) -> Option<Hold> {
        let hold = *self.holds.get(id).or_else(|| self.recent.hold(id))?;
        let expired =
            hold.is_reserving() && hold.expires_at <= self.now && !Plant::DeadlineByTimer.is_on();
        Some(if expired { hold.released(HoldState::Expired, hold.expires_at) } else { hold })
    }

    /// The outcome of a key, if memory has it.
    #[must_use]
    pub fn outcome(&self, scoped: &ScopedKey) -> Option<Outcome> {
        let under_alias = || self.recent.outcome(&self.key_alias(scoped)?);
        self.recent.outcome(scoped).or_else(under_alias).map(|kept| kept.outcome)
    }

    /// Whether memory has a key's outcome, or a volume may have it under an [alias](Self::key_alias). If not, the key is new unless
    /// a volume has it under its own name.
    #[inline]
    #[must_use]
    pub fn may_remember(&self, scoped: &ScopedKey) -> bool {
        self.recent.outcome(scoped).is_some() || self.key_alias(scoped).is_some()
    }

    /// Starts loading what [`Self::may_remember`] will read for these keys.
    pub fn prefetch_keys(&self, keys: &[ScopedKey]) {
        for key in keys {
            self.recent.prefetch(&[Place::of(key)], false);
        }
    }

    /// The pending transfer of a key whose outcome waits for other shards.
    #[must_use]
    pub fn pending(&self, scoped: &ScopedKey) -> Option<TransferId> {
        self.channels.by_key(scoped).map(|(transfer, _)| transfer)
    }

    /// An account's postings in memory that are older than `before`, newest first. Those in volumes
    /// are all older.
    #[must_use]
    pub fn postings(
        &self,
        account: &AccountId,
        before: Option<PostingKey>,
        limit: usize,
    ) -> Vec<Posting> {
        let place = before.and_then(|before| self.recent.line_before(&before));
        let lines = self.lines_from(place.unwrap_or_else(|| self.last_line(account)));
        let older = lines.filter(|posting| before.is_none_or(|before| posting.key < before));
        older.take(limit).collect()
    }

    pub(crate) fn last_line(&self, account: &AccountId) -> LinePlace {
        self.accounts.get(account).map_or(LinePlace::NOWHERE, |stored| stored.last_line)
    }

    /// A line, and then its account's earlier lines in memory.
    pub(crate) fn lines_from(&self, mut place: LinePlace) -> impl Iterator<Item = Posting> {
        std::iter::from_fn(move || {
            let (number, is_credit) = place.row()?;
            let (row, links) = self.recent.row(number)?;
            place = row.line_before(is_credit);
            Some(if is_credit { row.credit_posting(links) } else { row.debit_posting(links) })
        })
    }

    /// The log index and position of the first journal in memory at or after a log time, and
    /// whether memory has an earlier one. `None` if all are older.
    #[must_use]
    pub fn place_at(&self, at: Time) -> Option<((u64, u16), bool)> {
        self.recent.place_at(at)
    }
}
