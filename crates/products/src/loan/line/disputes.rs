//! Disputed purchases.
//!
//! An open dispute *withholds* up to its amount: that principal leaves its bill or the open cycle, with
//! its share of the charges there, and waits under a bill number of its own. It is not due and bears no
//! interest, so it causes no arrears. A plan keeps its schedule, and its periods are withheld as they
//! are billed. If the purchase was repaid already, later purchases are withheld in its place.
//!
//! Upholding acts as a refund at the lender's expense. `clearing.rs` undoes what the purchase
//! caused, and `pause.rs` puts the debt of a rejected dispute back.

use bincode::{Decode, Encode};
use ledger::{Feature, Rejection, TransferId};

use super::clock::day_after;
use super::debts::{FUTURE, Item, Kind};
use super::refusal::within;
use super::{Account, BillEnd, CaseKind, Line, Outcome, share};
use crate::model::calendar::BusinessDate;

pub const DISPUTES_MAX: u32 = 8;

/// Days after a purchase in which it can be disputed.
pub const DISPUTE_DAYS: u32 = 180;

/// Days in which the lender should decide. A late dispute stays open.
const DECISION_DAYS: u32 = 30;

/// The bill number under which the first dispute withholds debt.
const FIRST_PLACE: u32 = FUTURE - DISPUTES_MAX;

/// A completed purchase. The caller reads it from the line's history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Bought {
    /// The id of the purchase's activity.
    pub id: TransferId,
    /// The order that issues its refunds.
    pub refunder: u128,
    pub date: BusinessDate,
    pub price: u64,
    pub plan: Option<u32>,
}

/// A dispute that is waiting for the lender's decision.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Dispute {
    /// The purchase's activity.
    pub purchase: TransferId,
    /// The disputed amount, less refunds since.
    pub amount: u64,
    pub opened: BusinessDate,
    /// The lender's deadline.
    pub decide_by: BusinessDate,
    pub reason: String,
    pub(super) refunder: u128,
    pub(super) plan: Option<u32>,
    /// Bills that are due earlier were issued before the purchase.
    pub(super) first_due: BusinessDate,
    /// The bill number under which the withheld debt is kept.
    pub(super) place: u32,
}

impl Item {
    pub(super) const fn is_disputed(self) -> bool {
        self.bill >= FIRST_PLACE && self.bill != FUTURE
    }
}

impl Line {
    /// The open disputes, oldest first.
    #[must_use]
    pub fn disputes(&self) -> &[Dispute] {
        &self.servicing.disputes
    }

    /// The debt that open disputes withhold, with its charges.
    #[must_use]
    pub fn disputed(&self) -> u64 {
        self.debts.sum(Item::is_disputed)
    }

    /// Opens a dispute about an amount, or about all of the purchase that was not refunded. The caller
    /// checks that the purchase was not disputed before.
    ///
    /// # Errors
    /// When the purchase is too old or was refunded, or the line has too many disputes.
    pub fn dispute(
        &self,
        bought: Bought,
        amount: Option<u64>,
        reason: &str,
    ) -> Result<Outcome, Rejection> {
        let is_free = |place: &u32| self.disputes().iter().all(|open| open.place != *place);
        let place = (FIRST_PLACE..FUTURE).find(is_free).ok_or(Rejection::TooManyDisputes)?;
        // If the refund total is unknown, no more than what is still owed is given up.
        let left = self.servicing.forgiveness.returned(bought).map_or_else(
            || bought.price.min(self.purchase_principal()),
            |returned| bought.price.saturating_sub(returned),
        );
        if left == 0 || self.today.days_since(bought.date) > DISPUTE_DAYS {
            return Err(Rejection::NotDisputable);
        }
        let amount = amount.unwrap_or(left);
        within("amount", amount, 1, left)?;
        let dispute = Dispute {
            purchase: bought.id,
            amount,
            opened: self.today,
            decide_by: self.today.plus_days(DECISION_DAYS),
            reason: reason.to_owned(),
            refunder: bought.refunder,
            plan: bought.plan,
            first_due: self.first_due_after(bought.date),
            place,
        };
        self.service(reason, |next| {
            next.line.servicing.disputes.push(dispute);
            next.line.begin_pause(place, bought.date);
            next.withhold_disputed(true);
            Ok((CaseKind::Disputed(bought.id), amount))
        })
    }

    /// The earliest due date of any bill issued after `date`.
    fn first_due_after(&self, date: BusinessDate) -> BusinessDate {
        let has_moved = self.servicing.repricing.has_moved_bill_day_since(date);
        self.due_date(if has_moved { date } else { day_after(date, self.bill_day) })
    }

    /// Whether an item is principal that may have come from a purchase.
    pub(super) fn may_be_purchase(&self, item: Item) -> bool {
        let plan = item.plan.and_then(|number| self.plans.get(&number));
        // Level 3 took an imported loan for a purchase, which was cheaper.
        let is_imported =
            |number| self.facts.imported.contains(&number) && !self.facts.has_older_debt;
        item.kind.is_principal()
            && item.kind != Kind::Cash
            && plan.is_none_or(|plan| plan.drawn_on.is_none())
            && !item.plan.is_some_and(is_imported)
    }

    /// The purchase principal that any refund can cancel: all but the plans' unbilled periods.
    pub(super) fn payable_purchases(&self) -> u64 {
        self.debts.sum(|item| item.bill != FUTURE && self.may_be_purchase(item))
    }

    fn purchase_principal(&self) -> u64 {
        self.debts.sum(|item| self.may_be_purchase(item))
    }

    /// What a dispute may withhold: ordinary purchases first, and of those the oldest.
    fn candidates(&self, dispute: &Dispute, includes_cycle: bool) -> Vec<(Item, u64)> {
        let plan = dispute.plan.filter(|number| self.plans.contains_key(number));
        let is_later = |number| {
            let mut bills = self.bills.iter();
            bills.any(|bill| bill.number == number && bill.due >= dispute.first_due)
                || (includes_cycle && number == self.cycle)
        };
        let has_taken_over = |number| Some(number) > plan && self.facts.imposed.contains(&number);
        let is_candidate = |item: Item| {
            is_later(item.bill)
                && self.may_be_purchase(item)
                && (plan.is_none() || item.plan == plan || item.plan.is_some_and(has_taken_over))
        };
        let mut items: Vec<_> = self.debts.iter().filter(|(item, _)| is_candidate(*item)).collect();
        items.sort_by_key(|(item, _)| (!item.kind.may_revolve(), item.bill));
        items
    }

    /// Moves part of an item to a dispute's place, with its share of the charges on its bill.
    fn withhold(&mut self, item: Item, part: u64, place: u32) {
        let beside: Vec<_> = self.debts.iter().filter(|(it, _)| it.bill == item.bill).collect();
        let principal = |wanted: &dyn Fn(Item) -> bool| {
            self.debts.sum(|it| it.bill == item.bill && it.kind.is_principal() && wanted(it))
        };
        let (all, bearing) = (principal(&|_| true), principal(&|it| it.kind.bears_interest()));
        let own = self.debts.of(item);
        // A bill also carries the penalty on the arrears before it.
        let is_older =
            |it: Item| it.bill < item.bill && it.kind.is_principal() && self.is_overdue(it.bill);
        let older = if self.facts.are_complete() { self.debts.sum(is_older) } else { 0 };
        for (charge, amount) in beside.into_iter().filter(|(it, _)| !it.kind.is_principal()) {
            let whole = match (charge.kind, charge.plan) {
                (Kind::Penalty, _) => all.saturating_add(older),
                (_, Some(_)) if charge.plan == item.plan => own,
                (Kind::Interest, None) if item.kind.bears_interest() => bearing,
                _ => continue,
            };
            self.pause(charge, share(amount, part, whole), place);
        }
        self.pause(item, part, place);
    }

    /// A bounce can bring debt back to a dispute that has ended.
    pub(super) fn release_undisputed(&mut self) {
        for place in FIRST_PLACE..FUTURE {
            if self.disputes().iter().all(|open| open.place != place) {
                self.debts.roll(place, self.cycle);
            }
        }
    }

    /// Reduces a purchase's dispute by a refund, and ends it at zero. Returns the dispute as it was
    /// before.
    pub(super) fn lower_dispute(&mut self, refunder: u128, refund: u64) -> Option<Dispute> {
        let disputes = &mut self.servicing.disputes;
        let open = disputes.iter_mut().find(|open| open.refunder == refunder)?;
        let before = open.clone();
        open.amount = open.amount.saturating_sub(refund);
        disputes.retain(|open| open.amount > 0);
        Some(before)
    }

    fn take_dispute(&mut self, purchase: TransferId) -> Result<Dispute, Rejection> {
        let disputes = &mut self.servicing.disputes;
        let found = disputes.iter().position(|open| open.purchase == purchase);
        Ok(disputes.remove(found.ok_or(Rejection::DisputeNotFound)?))
    }
}

impl Outcome {
    /// Withholds what each dispute still lacks, from the open bills and optionally from the open
    /// cycle.
    pub(super) fn withhold_disputed(&mut self, includes_cycle: bool) {
        for dispute in self.line.disputes().to_vec() {
            let is_withheld = |item: Item| item.bill == dispute.place && item.kind.is_principal();
            let mut lacking = dispute.amount.saturating_sub(self.line.debts.sum(is_withheld));
            for (item, owed) in self.line.candidates(&dispute, includes_cycle) {
                let part = owed.min(lacking);
                if part == 0 {
                    break;
                }
                lacking = lacking.saturating_sub(part);
                if self.line.is_overdue(item.bill) {
                    self.post_accrued();
                    self.withhold_billed_penalty(part, dispute.place);
                }
                self.line.withhold(item, part, dispute.place);
                self.end_if_withheld(item.bill);
            }
        }
    }

    /// The current bill has last month's penalty on the overdue principal, of which this is a part.
    fn withhold_billed_penalty(&mut self, part: u64, place: u32) {
        let line = &mut self.line;
        let Some(bill) = line.current_bill().filter(|_| line.facts.are_complete()) else { return };
        let overdue = line.debts.sum(|it| it.kind.is_principal() && line.is_overdue(it.bill));
        let penalty = Kind::Penalty.on(bill.number);
        if let amount @ 1.. = share(line.debts.of(penalty), part, overdue) {
            line.pause(penalty, amount, place);
            self.end_if_withheld(bill.number);
        }
    }

    fn end_if_withheld(&mut self, bill: u32) {
        let cycle = self.line.cycle;
        if bill != cycle && self.line.debts.sum(|it| it.bill == bill) == 0 {
            self.end_bill(bill, BillEnd::Disputed, cycle);
        }
    }

    pub(super) fn reject(&mut self, purchase: TransferId) -> Result<u64, Rejection> {
        let dispute = self.line.take_dispute(purchase)?;
        self.resume(&dispute);
        Ok(dispute.amount)
    }

    pub(super) fn uphold(&mut self, purchase: TransferId) -> Result<u64, Rejection> {
        let dispute = self.line.take_dispute(purchase)?;
        let Dispute { amount, refunder, plan, .. } = dispute;
        let written_off = self.line.written_off;
        self.return_purchase(refunder, amount, plan, Some(&dispute))?;
        let line = &mut self.line;
        if !line.has(Feature::CreditFacts) || line.facts.gap_at(line.bought_on(&dispute)).is_some()
        {
            line.drop_written_off_charges(written_off.saturating_sub(line.written_off));
        }
        // The lender stands in for the merchant.
        for entry in self.entries.iter_mut().filter(|entry| entry.debit == Account::Merchant) {
            entry.debit = Account::Expense;
        }
        self.entries.retain(|entry| entry.debit != entry.credit);
        let today = self.line.today;
        self.line.servicing.forgiveness.note_upheld(refunder, amount, today);
        Ok(amount)
    }

    pub(super) fn cancel_withheld(&mut self, dispute: &Dispute, money: &mut u64) {
        let is_withheld = |item: Item| item.bill == dispute.place && item.kind.is_principal();
        let taken = self.line.debts.take(money, is_withheld);
        self.post_paid(Account::Merchant, taken.into_iter().collect());
    }

    /// Waives the withheld charges, except those of plans that other purchases began with.
    pub(super) fn close_in_borrowers_favour(&mut self, dispute: &Dispute) {
        let converted = self.line.converted.clone();
        let is_own = |item: Item| {
            item.plan.is_none_or(|plan| Some(plan) == dispute.plan || converted.contains(&plan))
        };
        let mut most = self.returnable();
        let charges = self.line.debts.take(&mut most, |item| {
            item.bill == dispute.place && !item.kind.is_principal() && is_own(item)
        });
        self.post_waived(&charges);
        self.line.debts.roll(dispute.place, self.line.cycle);
    }
}
