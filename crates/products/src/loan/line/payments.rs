//! What the borrower has paid and not got back. No correction returns more than that.

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use ledger::Feature;

use super::debts::{Item, Kind};
use super::{BillEnd, Line, Outcome, Record, sum};
use crate::model::calendar::BusinessDate;

#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Payments {
    total: u64,
    /// The part of `total` that paid each kind of charge.
    charges: BTreeMap<Kind, u64>,
    /// By open plan. `None` is all other debt, since a bill was last paid in full.
    stakes: BTreeMap<Option<u32>, Stake>,
    /// What a write-off for fraud has returned.
    returned: u64,
    /// What the bank has returned a second time after a fraud, and the borrower therefore owes.
    pub(super) returned_twice: u64,
}

/// What was paid towards a debt that is still open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
struct Stake {
    since: BusinessDate,
    paid: u64,
    /// The most that was owed at once, plus the paid charges. A balance that has revolved for years
    /// was repaid many times, but for earlier purchases.
    most: u64,
}

impl Item {
    fn stake(self) -> Option<u32> {
        self.plan.filter(|_| self.rate_mark().is_none())
    }
}

impl Stake {
    const fn new(since: BusinessDate) -> Self {
        Self { since, paid: 0, most: 0 }
    }

    fn join(&mut self, other: Self) {
        self.since = self.since.min(other.since);
        (self.paid, self.most) = (sum([self.paid, other.paid]), sum([self.most, other.most]));
    }
}

impl Payments {
    pub(super) const fn total(&self) -> u64 {
        self.total
    }

    pub(super) fn charges(&self, kind: Kind) -> u64 {
        self.charges.get(&kind).map_or(0, |paid| self.total.min(*paid))
    }

    /// When the oldest open debt began.
    pub(super) fn owing_since(&self) -> Option<BusinessDate> {
        self.stakes.values().map(|it| it.since).min()
    }

    /// Notes that up to this much goes back to the borrower, and returns how much can.
    pub(super) fn take(&mut self, amount: u64) -> u64 {
        let amount = amount.min(self.total);
        self.total = self.total.saturating_sub(amount);
        amount
    }

    /// As [`Self::take`], for charges.
    pub(super) fn take_charges(&mut self, kind: Kind, amount: u64) -> u64 {
        self.charges.entry(kind).and_modify(|paid| *paid = paid.saturating_sub(amount));
        self.take(amount)
    }

    /// As [`Self::take`], for all that was paid towards the open debts.
    pub(super) fn take_stakes(&mut self) -> u64 {
        let stakes = std::mem::take(&mut self.stakes).into_values();
        let amount = self.take(sum(stakes.map(|it| it.paid.min(it.most))));
        self.returned = self.returned.saturating_add(amount);
        self.charges.clear();
        amount
    }

    /// Undoes a repayment from before a fraud. Returns how much of it the write-off has returned.
    pub(super) fn bounce_returned(&mut self, amount: u64) -> u64 {
        let twice = amount.min(self.returned);
        self.returned = self.returned.saturating_sub(twice);
        self.take(amount.saturating_sub(twice));
        twice
    }

    /// Undoes a repayment of `amount`, given the payments just before and after it. Returns how
    /// much of it a refund or another correction has returned already.
    pub(super) fn bounce(&mut self, amount: u64, before: &Self, after: &Self) -> u64 {
        let twice = amount.min(self.returned);
        self.returned = self.returned.saturating_sub(twice);
        self.returned_twice = self.returned_twice.saturating_add(twice);
        let held = self.take(amount.saturating_sub(twice));
        for (kind, paid) in &mut self.charges {
            *paid = paid.saturating_sub(after.charges(*kind).saturating_sub(before.charges(*kind)));
        }
        for (key, old) in &before.stakes {
            let own = self.stakes.entry(*key).or_insert(Stake::new(old.since));
            let later = own.paid.saturating_sub(after.stakes.get(key).map_or(0, |it| it.paid));
            *own = Stake { paid: sum([old.paid, later]), most: old.most.max(own.most), ..*old };
        }
        amount.saturating_sub(sum([twice, held]))
    }
}

impl Line {
    /// Of the earlier payments, only those of charges can be told from refunds.
    pub(super) fn start_payments(&mut self, charged: u64) {
        let total = charged.saturating_sub(self.debts.sum(|item| !item.kind.is_principal()));
        let mut stakes = BTreeMap::new();
        for (number, plan) in &self.plans {
            let unpaid = self.debts.sum(|it| it.plan == Some(*number) && !it.kind.is_principal());
            let paid = self.net_charges(*number, plan).saturating_sub(unpaid);
            stakes.insert(Some(*number), Stake { since: plan.terms.start, paid, most: paid });
        }
        if self.written_off > 0 {
            stakes.insert(None, Stake::new(BusinessDate::default()));
        } else if !self.debts.is_empty() {
            let due = self.bills.first().map_or(self.today, |bill| bill.due);
            stakes.insert(None, Stake::new(due.min(self.today)));
        }
        let charges = (total > 0).then_some((Kind::Fee, total)).into_iter().collect();
        self.facts.payments = Payments { total, charges, stakes, ..Payments::default() };
    }

    pub(super) fn note_payment(&mut self, taken: &[(Item, u64)], recovered: u64) {
        if !self.has(Feature::CreditFacts) {
            return;
        }
        let Payments { total, charges, stakes, .. } = &mut self.facts.payments;
        // Penalties and daily interest name no plan. They go with the principal that is paid next.
        let all = || taken.iter().copied().chain(self.debts.iter());
        let has_only_plans = all().all(|(it, _)| !it.kind.is_principal() || it.stake().is_some());
        let next = all().find(|(it, _)| it.kind.is_principal()).and_then(|(it, _)| it.stake());
        for &(item, paid) in taken {
            let is_charge = !item.kind.is_principal();
            let key =
                item.stake().or(next.filter(|_| item.kind == Kind::Penalty || has_only_plans));
            let stake = Stake { since: self.today, paid, most: if is_charge { paid } else { 0 } };
            stakes.entry(key).and_modify(|it| it.join(stake)).or_insert(stake);
            if is_charge {
                charges.entry(item.kind).and_modify(|it| *it = sum([*it, paid])).or_insert(paid);
            }
            *total = total.saturating_add(paid);
        }
        *total = total.saturating_add(recovered);
        let stake = Stake { since: self.today, paid: recovered, most: recovered };
        stakes.entry(None).and_modify(|it| it.join(stake));
    }
}

impl Outcome {
    /// Ends the stakes of repaid debts. Those of converted or written-off debts move with them.
    pub(super) fn track_stakes(&mut self, before: &Line) {
        // A restructuring leaves disputed debt out, so one purchase can be in both.
        let is_split = self.line.has(Feature::FraudBounces) && before.disputed() > 0;
        let Line { facts, debts, bills, written_off, last_plan, converted, today, .. } =
            &mut self.line;
        let is_paid =
            |it: &Record| matches!(it, Record::BillEnded(_, BillEnd::Paid | BillEnd::Settled));
        let stakes = &mut facts.payments.stakes;
        let is_converted = *last_plan > before.last_plan && converted.contains(last_plan);
        if *written_off == 0
            && !is_converted
            && bills.is_empty()
            && debts.sum(|it| it.is_disputed() || it.kind == Kind::Revolving) == 0
            && self.records.iter().any(is_paid)
        {
            stakes.remove(&None);
        }
        let lost = (*written_off > 0).then_some(None);
        let open: BTreeSet<_> = debts.iter().map(|(item, _)| item.stake()).chain(lost).collect();

        let heir = is_converted.then_some(Some(*last_plan)).or(lost).or_else(|| {
            converted.last().map(|it| Some(*it)).filter(|it| is_split && open.contains(it))
        });
        // Charges stay behind when their principal is converted.
        let has_moved = |key: &Option<u32>| {
            is_converted && debts.sum(|it| it.stake() == *key && it.kind.is_principal()) == 0
        };
        let ended: Vec<_> =
            stakes.extract_if(.., |key, _| !open.contains(key) || has_moved(key)).collect();
        for key in open {
            let stake = stakes.entry(key).or_insert(Stake::new(*today));
            if heir == Some(key) {
                ended.iter().for_each(|(_, ended)| stake.join(*ended));
            }
            stake.most = stake.most.max(debts.sum(|item| item.stake() == key));
        }
    }
}
