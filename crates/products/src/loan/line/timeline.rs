//! What each plan and each late debt has cost, in order of time.
//!
//! `clearing.rs` reads it to find the charges and defaults that one purchase caused. Cash that is
//! not late has no entries, because it cannot be disputed.

use bincode::{Decode, Encode};
use ledger::Feature;

use super::billing::Bill;
use super::debts::{Item, Kind};
use super::plan::Plan;
use super::{DISPUTE_DAYS, Line, share};
use crate::loan::schedule::Model;
use crate::model::calendar::BusinessDate;
use crate::model::rate::PPM;

/// Holds twelve plans and a repayment of late debt on every second day, for [`DISPUTE_DAYS`].
const ENTRIES_MAX: usize = 192;

#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Timeline(pub(super) Vec<Charged>);

/// The charges that some principal bore.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Charged {
    /// The first day.
    pub(super) date: BusinessDate,
    pub(super) cause: Cause,
    pub(super) principal: u64,
    pub(super) charges: Charges,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) enum Cause {
    /// Days on which the line had this much overdue and revolving principal.
    Late,
    /// A bill was not paid in full. The charges are for its grace days, and its late fee.
    Unpaid(UnpaidBill),
    /// A plan billed a period, or was repaid early.
    Plan { number: u32, start: BusinessDate, is_converted: bool },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct UnpaidBill {
    pub(super) due: BusinessDate,
    /// The principal on older bills, which any repayment would have paid first.
    pub(super) ahead: u64,
    pub(super) deferrable: u64,
    pub(super) has_unpaid_charges: bool,
}

/// Millionths of a minor unit, for each of [`Self::KINDS`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Charges([u128; 3]);

impl Charges {
    pub(super) const KINDS: [Kind; 3] = [Kind::Penalty, Kind::Fee, Kind::Interest];

    pub(super) fn of(kind: Kind, minor: u64) -> Self {
        Self(Self::KINDS.map(|it| if it == kind { product(minor, PPM) } else { 0 }))
    }

    fn zip(mut self, other: Self, combine: fn(u128, u128) -> u128) -> Self {
        self.0.iter_mut().zip(other.0).for_each(|(own, other)| *own = combine(*own, other));
        self
    }

    pub(super) fn plus(self, other: Self) -> Self {
        self.zip(other, u128::saturating_add)
    }

    pub(super) fn minus(self, other: Self) -> Self {
        self.zip(other, u128::saturating_sub)
    }

    /// Minor units by kind, rounded down as they were when posted.
    pub(super) fn whole(self) -> impl Iterator<Item = (Kind, u64)> {
        // Each entry's share may have lost a millionth.
        let minor = |it: u128| share(it.saturating_add(ENTRIES_MAX as u128), 1_u8, PPM);
        Self::KINDS.into_iter().zip(self.0.map(minor))
    }
}

fn product(one: u64, other: u64) -> u128 {
    u128::from(one).saturating_mul(other.into())
}

impl Charged {
    pub(super) const fn plan(&self) -> Option<u32> {
        if let Cause::Plan { number, .. } = self.cause { Some(number) } else { None }
    }

    /// Removes up to this much principal, and returns its share of the charges.
    pub(super) fn take(&mut self, principal: u64) -> Charges {
        let (part, whole) = (principal.min(self.principal), self.principal.into());
        let share = |it: u128| it.saturating_mul(part.into()).checked_div(whole).unwrap_or(0);
        let is_all = principal > self.principal;
        let taken = if is_all { self.charges } else { Charges(self.charges.0.map(share)) };
        self.principal = self.principal.saturating_sub(part);
        self.charges = self.charges.minus(taken);
        taken
    }
}

impl Timeline {
    /// Late days join the last run only if it is still kept on `until`. Otherwise they would expire
    /// with it, and how many did would depend on when the line was touched.
    fn push(&mut self, entry: Charged, until: BusinessDate) {
        let goes_on = |last: &&mut Charged| {
            [last.cause, entry.cause] == [Cause::Late; 2]
                && last.principal == entry.principal
                && until.days_since(last.date) <= DISPUTE_DAYS
        };
        match self.0.last_mut().filter(goes_on) {
            Some(last) => last.charges = last.charges.plus(entry.charges),
            None => self.0.push(entry),
        }
        if self.0.len() > ENTRIES_MAX {
            self.shorten();
        }
    }

    /// Joins two runs of late days at the lower principal, which favours the borrower.
    fn shorten(&mut self) {
        let pair = self.0.windows(2).position(|it| it.iter().all(|it| it.cause == Cause::Late));
        let first = self.0.remove(pair.unwrap_or(0));
        if let Some(second) = pair.and_then(|place| self.0.get_mut(place)) {
            let principal = first.principal.min(second.principal);
            *second = Charged { principal, charges: first.charges.plus(second.charges), ..first };
        }
    }

    /// Puts back the interest that its entries had in `earlier`. A dispute may yet undo it.
    pub(super) fn keep_interest_of(&mut self, earlier: &Self) {
        for (entry, old) in self.0.iter_mut().zip(&earlier.0) {
            let (Charges([.., interest]), Charges([.., kept])) = (&mut entry.charges, old.charges);
            *interest = kept;
        }
    }

    pub(super) fn forget_before(&mut self, date: BusinessDate) {
        self.0.retain(|it| it.date >= date);
    }

    pub(super) fn expire(&mut self, today: BusinessDate) {
        self.0.retain(|it| today.days_since(it.date) <= DISPUTE_DAYS);
    }

    /// Removes charges that were given back, newest first, so that no case returns them again.
    pub(super) fn discount(&mut self, mut charges: Charges, plan: Option<u32>) {
        for entry in self.0.iter_mut().rev().filter(|it| plan.is_none() || it.plan() == plan) {
            (entry.charges, charges) = (entry.charges.minus(charges), charges.minus(entry.charges));
        }
    }

    /// Takes on the difference between two courses of the line.
    pub(super) fn shift(&mut self, from: &Self, to: &Self) {
        let mut unmatched = Vec::new();
        for gone in from.0.iter().filter(|it| !to.0.contains(it)) {
            match self.0.iter().position(|it| it == gone) {
                Some(place) => _ = self.0.remove(place),
                None => unmatched.push(gone),
            }
        }
        to.0.iter().filter(|it| !from.0.contains(it)).for_each(|it| self.push(*it, it.date));
        // Later payments kept these from arising, so the new entries overstate by as much.
        unmatched.iter().for_each(|it| self.discount(it.charges, it.plan()));
        self.0.sort_by_key(|it| it.date);
    }
}

impl Line {
    fn note(&mut self, date: BusinessDate, cause: Cause, principal: u64, charges: Charges) {
        if self.has(Feature::CreditFacts) {
            self.facts.timeline.push(Charged { date, cause, principal, charges }, self.next_bill);
        }
    }

    /// Notes `days` from `first` on. `penalised` is the principal that bears the daily penalty.
    pub(super) fn note_late_days(&mut self, first: BusinessDate, days: u64, penalised: u64) {
        let is_late = |item: Item| {
            item.kind == Kind::Revolving || (item.kind.is_principal() && self.is_overdue(item.bill))
        };
        let principal = self.debts.sum(is_late);
        if principal == 0 || days == 0 {
            return;
        }
        let late = self.debts.iter().filter(|(item, _)| is_late(*item));
        let daily = late.map(|(item, amount)| product(amount, self.interest_ppm_of(item).into()));
        let bearing = principal.saturating_sub(penalised);
        let interest = share(daily.fold(0, u128::saturating_add), bearing, principal);
        let penalty = penalised.saturating_mul(self.options.penalty_ppm().into());
        let charges = Charges([penalty, 0, interest].map(|it| product(it, days)));
        self.note(first, Cause::Late, principal, charges);
    }

    /// Notes the interest that billed periods of daily plans bore after their due date, within the last `days`.
    pub(super) fn note_grace_days(&mut self, days: u64) {
        let Some(bill) = self.current_bill() else { return };
        let late = days.min(self.today.days_since(bill.due).into());
        for (item, amount) in self.debts.iter() {
            if item.bill == bill.number
                && item.kind.is_principal()
                && item.plan.is_some_and(|it| self.details(it).is_daily)
            {
                let interest =
                    product(amount.saturating_mul(late), self.interest_ppm_of(item).into());
                if let Some(period) =
                    self.facts.timeline.0.iter_mut().rfind(|it| it.plan() == item.plan)
                {
                    period.charges = period.charges.plus(Charges([0, 0, interest]));
                }
            }
        }
    }

    /// What has accrued and is not posted yet.
    pub(super) const fn accrued(&self) -> Charges {
        Charges([self.penalty.carry, 0, self.interest.carry])
    }

    pub(super) fn note_unpaid_bill(&mut self, bill: Bill, charges: Charges) {
        let principal = self.debts.sum(|it| it.bill == bill.number && it.kind.is_principal());
        let unpaid = UnpaidBill {
            due: bill.due,
            ahead: self.debts.sum(|it| it.bill < bill.number && it.kind.is_principal()),
            deferrable: bill.deferrable,
            has_unpaid_charges: bill.unpaid(&self.debts) > principal,
        };
        self.note(bill.judged_on(&self.options), Cause::Unpaid(unpaid), principal, charges);
    }

    /// Notes what a plan charges for principal that it bills or that is repaid early.
    pub(super) fn note_plan_charges(&mut self, number: u32, principal: u64, charges: Charges) {
        if let Some(plan) = self.plans.get(&number).filter(|it| self.may_be_purchase(it.future)) {
            let (start, is_converted) = (plan.terms.start, self.converted.contains(&number));
            self.note(self.today, Cause::Plan { number, start, is_converted }, principal, charges);
        }
    }

    /// Notes the periods that a plan billed before the line kept facts.
    pub(super) fn note_earlier_periods(&mut self, number: u32, plan: &Plan) {
        let billed = plan.terms.principal.minor().saturating_sub(self.debts.of(plan.future));
        let charges = Charges::of(plan.charge_kind(), self.net_charges(number, plan));
        self.note_plan_charges(number, billed, charges);
    }

    /// What a plan has charged, less what the lender gave up.
    pub(super) fn net_charges(&self, number: u32, plan: &Plan) -> u64 {
        plan.cost.charged.saturating_sub(self.servicing.waived.get(&number).copied().unwrap_or(0))
    }
}

impl Plan {
    pub(super) const fn charge_kind(&self) -> Kind {
        if matches!(self.terms.model, Model::FlatFee(_)) { Kind::Fee } else { Kind::Interest }
    }
}
