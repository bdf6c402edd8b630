//! The active holds, with two indexes for expiry in log time: by account for commands, and by
//! deadline for the timer.

use std::collections::BTreeSet;
use std::ops::Bound;

use crate::accounts::hold::{Hold, HoldState};
use crate::collections::table::{Page, Record, Table};
use crate::model::id::{AccountId, HoldId, Time};

impl Record for Hold {
    type Id = HoldId;

    fn id(&self) -> HoldId {
        self.id
    }
}

/// Both indexes are derived from the table. They omit holds with nothing left to expire.
#[derive(Debug)]
pub(crate) struct Holds {
    active: Table<Hold>,
    by_account: BTreeSet<(AccountId, Time, HoldId)>,
    by_deadline: BTreeSet<(Time, HoldId)>,
}

impl Holds {
    pub(crate) fn new() -> Self {
        Self { active: Table::new(), by_account: BTreeSet::new(), by_deadline: BTreeSet::new() }
    }

    pub(crate) fn get(&self, id: &HoldId) -> Option<&Hold> {
        self.active.get(id)
    }

    pub(crate) fn len(&self) -> usize {
        self.active.len()
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &Hold> {
        self.active.values()
    }

    pub(crate) fn image(&mut self) -> Vec<std::sync::Arc<Page<Hold>>> {
        self.active.image()
    }

    /// Inserts or updates a hold.
    ///
    /// # Panics
    /// If it is not active. Ended holds belong in history.
    pub(crate) fn put(&mut self, hold: Hold) {
        assert!(hold.state == HoldState::Active, "{} has ended", hold.id);
        if hold.is_reserving() {
            self.by_account.insert((hold.debit, hold.expires_at, hold.id));
            self.by_deadline.insert((hold.expires_at, hold.id));
        } else {
            self.unindex(&hold);
        }
        self.active.put(hold);
    }

    /// Removes a hold from both indexes.
    pub(crate) fn unindex(&mut self, hold: &Hold) {
        self.by_account.remove(&(hold.debit, hold.expires_at, hold.id));
        self.by_deadline.remove(&(hold.expires_at, hold.id));
    }

    pub(crate) fn remove(&mut self, hold: &Hold) {
        self.unindex(hold);
        self.active.remove(&hold.id);
    }

    /// The account's overdue holds.
    pub(crate) fn due_of(&self, account: AccountId, now: Time) -> impl Iterator<Item = &Hold> {
        let from = (account, Time(0), HoldId::from_u128(0));
        let to = (account, now, HoldId::from_u128(u128::MAX));
        self.by_account.range(from..=to).filter_map(|(_, _, id)| self.active.get(id))
    }

    /// The overdue hold with the earliest deadline.
    pub(crate) fn first_due(&self, now: Time) -> Option<&Hold> {
        let (deadline, id) = self.by_deadline.first()?;
        (*deadline <= now).then(|| self.active.get(id))?
    }

    /// The next hold by deadline and id.
    pub(crate) fn next_after(&self, last: (Time, HoldId)) -> Option<&Hold> {
        let (_, id) = self.by_deadline.range((Bound::Excluded(last), Bound::Unbounded)).next()?;
        self.active.get(id)
    }

    /// Whether both indexes have an entry for each hold that reserves money.
    pub(crate) fn is_in_order(&self) -> bool {
        let reserving = self.values().filter(|hold| hold.is_reserving()).count();
        [self.by_account.len(), self.by_deadline.len()] == [reserving; 2]
    }

    pub(crate) fn next_deadline(&self) -> Option<Time> {
        self.by_deadline.first().map(|(deadline, _)| *deadline)
    }
}
