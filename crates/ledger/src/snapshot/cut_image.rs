//! What a whole cut keeps of a shard in addition to the totals: every account and every active
//! hold.
//!
//! The image shares its pages with the ledger, so taking it blocks nothing. It costs the page
//! handles and the rows that are written while it is kept. Records are read in id order, which is
//! the same on every replica, so a reader can continue on another replica. The first reader sorts
//! them on its own thread, outside apply.
//!
//! Invariants:
//! - An image is not replicated state. Apply never reads it, and it is in no digest or checkpoint.
//!   A replica has it only if it applied the cut's marker itself.
//! - A shard keeps only the latest cut's image, for at most [`CUT_IMAGE_MS_MAX`].

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use crate::accounts::account::Account;
use crate::accounts::hold::Hold;
use crate::collections::table::{Page, in_row, rows};
use crate::ledger::StoredAccount;
use crate::model::account_kind::AccountKind;
use crate::model::amount::Currency;
use crate::model::id::{AccountId, HoldId, Time};
use crate::snapshot::cuts::{Cut, Discrepancy};
use crate::treasury::overdraft::{LimitedAccount, Limits};

/// How long an image is kept, in log time: the longest that a call may take to read it. The cut
/// itself may expire earlier, since the reader already has its totals.
pub const CUT_IMAGE_MS_MAX: u64 = 60_000;

/// One shard's accounts and active holds at a whole cut.
#[derive(Debug)]
pub struct CutImage {
    number: u64,
    at: Time,
    accounts: Vec<Arc<Page<StoredAccount>>>,
    holds: Vec<Arc<Page<Hold>>>,
    limits: Limits,
    /// The amounts that transactions hold, by account.
    prepared: BTreeMap<AccountId, u64>,
    order: OnceLock<Order>,
}

/// The image's row numbers in id order: four bytes per row, and about thirty during the sort.
#[derive(Debug)]
struct Order {
    accounts: Vec<u32>,
    holds: Vec<u32>,
    /// The remainders of holds that were overdue at the cut. They no longer count as held.
    expired: BTreeMap<AccountId, Vec<u64>>,
}

impl CutImage {
    pub(crate) const fn new(
        number: u64,
        at: Time,
        accounts: Vec<Arc<Page<StoredAccount>>>,
        holds: Vec<Arc<Page<Hold>>>,
        limits: Limits,
        prepared: BTreeMap<AccountId, u64>,
    ) -> Self {
        Self { number, at, accounts, holds, limits, prepared, order: OnceLock::new() }
    }

    #[must_use]
    pub const fn number(&self) -> u64 {
        self.number
    }

    pub(crate) fn is_over(&self, now: Time) -> bool {
        self.at.plus_ms(CUT_IMAGE_MS_MAX) <= now
    }

    /// The accounts after an id in id order, including system accounts. Fewer than `limit` means
    /// the end. Holds that were overdue at the cut count as released. `held` leaves out
    /// [`Self::prepared`], so that it can be compared with the holds.
    ///
    /// The first call of this or of [`Self::holds_after`] sorts all records.
    #[must_use]
    pub fn accounts_after(&self, after: Option<AccountId>, limit: usize) -> Vec<Account> {
        let Order { accounts, expired, .. } = self.order();
        let read = |row: &u32| in_row(&self.accounts, *row).map(|stored| stored.account);
        let begin = accounts.partition_point(|row| read(row).map(|account| account.id) <= after);
        let page = accounts.iter().skip(begin).take(limit).filter_map(read);
        page.map(|account| {
            let held = account.held.saturating_sub(self.prepared(&account.id));
            let account = Account { held, ..account };
            let released = expired.get(&account.id).map_or(&[][..], Vec::as_slice);
            released.iter().fold(account, |account, minor| account.after_release(*minor, true))
        })
        .collect()
    }

    /// What transactions held of an account at the cut, in minor units.
    #[must_use]
    pub fn prepared(&self, account: &AccountId) -> u64 {
        self.prepared.get(account).copied().unwrap_or(0)
    }

    /// Pairs an account with its overdraft limit at the cut.
    #[must_use]
    pub fn with_limit(&self, account: Account) -> LimitedAccount {
        LimitedAccount { account, limit: self.limits.of(&account.id) }
    }

    /// The active holds after an id, in id order. Fewer than `limit` means the end.
    #[must_use]
    pub fn holds_after(&self, after: Option<HoldId>, limit: usize) -> Vec<Hold> {
        let Order { holds, .. } = self.order();
        let read = |row: &u32| in_row(&self.holds, *row).copied();
        let begin = holds.partition_point(|row| read(row).map(|hold| hold.id) <= after);
        holds.iter().skip(begin).take(limit).filter_map(read).collect()
    }

    fn order(&self) -> &Order {
        self.order.get_or_init(|| {
            let mut expired: BTreeMap<AccountId, Vec<u64>> = BTreeMap::new();
            let reserving = || rows(&self.holds).filter(|(_, hold)| hold.is_reserving());
            let is_active = |hold: &Hold| hold.expires_at > self.at;
            for (_, hold) in reserving().filter(|(_, hold)| !is_active(hold)) {
                expired.entry(hold.debit).or_default().push(hold.remaining);
            }
            let accounts = rows(&self.accounts).map(|(row, stored)| (stored.account.id, row));
            let holds = reserving().filter(|(_, hold)| is_active(hold));
            let holds = holds.map(|(row, hold)| (hold.id, row));
            Order { accounts: sorted(accounts), holds: sorted(holds), expired }
        })
    }
}

fn sorted<K: Ord>(rows: impl Iterator<Item = (K, u32)>) -> Vec<u32> {
    let mut named: Vec<(K, u32)> = rows.collect();
    named.sort_unstable();
    // Collecting in place would keep the larger allocation of the keys.
    let mut order = Vec::with_capacity(named.len());
    order.extend(named.iter().map(|(_, row)| *row));
    order
}

/// Sums the records of one shard's image, to compare them with the cut's totals.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recount {
    totals: BTreeMap<(Currency, AccountKind), i128>,
    held: BTreeMap<Currency, Held>,
}

/// The held amount in one currency, summed from the accounts and from the holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Held {
    accounts: i128,
    holds: i128,
}

impl Recount {
    pub fn account(&mut self, account: &Account) {
        let total = self.totals.entry((account.currency, account.kind)).or_default();
        *total = total.saturating_add(account.posted);
        account.reclassify(&mut self.totals);
        let held = self.held.entry(account.currency).or_default();
        held.accounts = held.accounts.saturating_add(account.held.into());
    }

    pub fn hold(&mut self, hold: &Hold) {
        let held = self.held.entry(hold.currency).or_default();
        held.holds = held.holds.saturating_add(hold.remaining.into());
    }

    /// The differences from the shard's part of the cut.
    #[must_use]
    pub fn compare(&self, shard: u16, part: &Cut) -> Vec<Discrepancy> {
        let mut keys: Vec<_> = self.totals.keys().chain(part.totals.keys()).copied().collect();
        keys.sort_unstable();
        keys.dedup();
        let sum = |of: &BTreeMap<_, i128>, key| of.get(&key).copied().unwrap_or(0);
        let totals = keys.into_iter().filter_map(|(currency, kind)| {
            let accounts = sum(&self.totals, (currency, kind));
            let total = sum(&part.totals, (currency, kind));
            let found = Discrepancy::Total { shard, currency, kind, accounts, total };
            (accounts != total).then_some(found)
        });
        let held = self.held.iter().filter_map(|(currency, Held { accounts, holds })| {
            let (accounts, holds) = (*accounts, *holds);
            let found = Discrepancy::Held { shard, currency: *currency, accounts, holds };
            (accounts != holds).then_some(found)
        });
        totals.chain(held).collect()
    }
}
