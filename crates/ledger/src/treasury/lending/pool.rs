//! The meta group's side: the caps, and who gets which part of them.

use super::state::Pool;
use crate::accounts::isolation::OPERATOR;
use crate::directory::Directory;
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::amount::Currency;
use crate::model::id::{TenantId, TransferId};
use crate::protocol::directory::{Name, Record};
use crate::protocol::treasury::{CapUsage, LendingMessage, LoanBook};

impl Directory {
    /// Whether a tenant's lines count what they lend. The operator's own need not.
    #[must_use]
    pub fn counts_lending(&self, tenant: TenantId) -> bool {
        tenant != OPERATOR && self.has(Feature::LendingCaps)
    }

    /// A tenant's lending cap in minor units, or `None` if it lends without one. A tenant from
    /// before the caps does so until it gets its first, in any currency, or until rules are uniform.
    #[must_use]
    pub fn lending_cap(&self, tenant: TenantId, currency: Currency) -> Option<u64> {
        self.number(&Name::LendingCap(tenant, currency)).or_else(|| {
            let is_exempt = !self.has(Feature::UniformRules)
                && self.predates(tenant, Feature::LendingCaps)
                && self.currencies(Name::LendingCap, tenant).next().is_none();
            (self.counts_lending(tenant) && !is_exempt).then_some(0)
        })
    }

    /// How much of a lending cap the shards have reported as used, in minor units.
    #[must_use]
    pub fn lending_used(&self, tenant: TenantId, currency: Currency) -> u64 {
        self.number(&Name::LendingUsed(tenant, currency)).unwrap_or(0)
    }

    /// The currencies in which a tenant has had a lending cap or has lent, in order.
    pub fn lending_currencies(&self, tenant: TenantId) -> impl Iterator<Item = Currency> {
        self.currencies(Name::LendingUsed, tenant)
    }

    fn currencies(
        &self,
        name: fn(TenantId, Currency) -> Name,
        tenant: TenantId,
    ) -> impl Iterator<Item = Currency> {
        self.names_from(name(tenant, Currency::MIN)).map_while(move |found| {
            let (Name::LendingCap(_, currency) | Name::LendingUsed(_, currency)) = *found else {
                return None;
            };
            (*found == name(tenant, currency)).then_some(currency)
        })
    }
}

impl Pool {
    /// `None` if the use and the allowances together exceed the cap.
    const fn free(&self, cap: u64) -> Option<u64> {
        cap.checked_sub(self.used.saturating_add(self.allotted))
    }
}

impl Ledger {
    /// Follows the record of a new cap, at which every shard gives up its allowance.
    pub(crate) fn share_new_cap(&mut self, book: LoanBook) {
        self.pool(book).holders.clear();
        self.review_pool(book);
        for shard in 0..self.books.shards.count() {
            self.top_up(book, shard, 0);
        }
    }

    pub(crate) fn take_usage(&mut self, book: LoanBook, shard: u16, usage: CapUsage, left: u64) {
        let pool = self.pool(book);
        pool.used = pool.used.saturating_add_signed(usage.change);
        pool.allotted = pool.allotted.saturating_sub(usage.released);
        self.review_pool(book);
        self.top_up(book, shard, left);
    }

    pub(crate) fn decide_waiter(&mut self, book: LoanBook, waiter: TransferId, minor: u64) {
        let cap = self.cap_of(book).unwrap_or(0);
        let pool = self.pool(book);
        let granted = if pool.free(cap) >= Some(minor) {
            minor
        } else if pool.used.saturating_add(minor) > cap {
            0
        } else {
            pool.undecided.push((waiter, minor));
            return self.recall(book);
        };
        pool.allotted = pool.allotted.saturating_add(granted);
        self.send_lending(waiter.shard, book, LendingMessage::Answer { waiter, granted });
    }

    pub(super) fn cap_of(&self, book: LoanBook) -> Option<u64> {
        self.directory.lending_cap(book.tenant, book.currency)
    }

    fn pool(&mut self, book: LoanBook) -> &mut Pool {
        self.lending.pools.entry(book).or_default()
    }

    /// Acts on a change of the cap or of its use.
    fn review_pool(&mut self, book: LoanBook) {
        let (name, used) = (Name::LendingUsed(book.tenant, book.currency), self.pool(book).used);
        if self.directory.number(&name) != Some(used) && self.directory.has_room(&name) {
            self.write_record(&name, &Record::Number(used));
        }
        if self.cap_of(book).is_some_and(|cap| self.pool(book).free(cap).is_none()) {
            self.recall(book);
        }
        for (waiter, minor) in std::mem::take(&mut self.pool(book).undecided) {
            self.decide_waiter(book, waiter, minor);
        }
    }

    fn recall(&mut self, book: LoanBook) {
        for shard in std::mem::take(&mut self.pool(book).holders) {
            self.send_lending(shard, book, LendingMessage::Recall);
        }
    }

    /// Refills an allowance that is half gone. The shards share half of what is free, so that most
    /// large loans need no recall.
    fn top_up(&mut self, book: LoanBook, shard: u16, left: u64) {
        let (cap, shards) = (self.cap_of(book), u64::from(self.books.shards.count()));
        let pool = self.pool(book);
        let share = cap.and_then(|cap| (pool.free(cap)? / 2).checked_div(shards)).unwrap_or(0);
        if left < share / 2 && pool.undecided.is_empty() {
            let minor = share.saturating_sub(left);
            pool.allotted = pool.allotted.saturating_add(minor);
            pool.holders.insert(shard);
            self.send_lending(shard, book, LendingMessage::Allot(minor));
        }
    }
}
