//! Undoing a repayment that the bank took back, from feature level 3.
//!
//! The caller has kept the line as it was just before and just after the repayment. Both are
//! advanced to today, and the line takes on their difference. Bills and plans reopen with their
//! dates, and their charges are those that they would have borne. If nothing else has happened
//! since, the result is exactly the line without the repayment. Later payments stay where they went.
//!
//! History is not rewritten: the entries mirror the repayment, and adjust the income.

use std::collections::BTreeMap;

use ledger::Feature;

use super::arrears::BUREAU_DAY;
use super::billing::Bill;
use super::clock::day_after;
use super::debts::{FUTURE, Item, Kind};
use super::refusal::{require, within};
use super::repaying::PAYMENT_MAX;
use super::{
    Account, Accrual, CaseKind, Funds, Line, LineRefusal, Mark, Missing, Outcome, PLANS_MAX,
    Receipt, share, sum,
};
use crate::model::calendar::BusinessDate;
use crate::model::rate::PPM;

/// A card repayment to undo.
#[derive(Clone, Copy, Debug)]
pub struct Bounced<'a> {
    /// The repayment's receipt. Its excess is only the part that the wallet returns.
    pub receipt: Receipt,
    /// The rest of the excess, which becomes debt.
    pub spent: u64,
    /// The line just before the repayment.
    pub before: &'a Line,
    /// The line just after the repayment.
    pub after: &'a Line,
}

/// Locates a debt across two projections of a line. They can number their bills differently, but
/// due dates match.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    Bill(BusinessDate),
    OpenCycle,
    /// A reserved number that is not a bill, such as [`FUTURE`].
    Apart(u32),
}

type Placed = BTreeMap<(Place, Kind, Option<u32>), u64>;

/// A line's two courses, with and without the repayment, projected to today.
struct Courses<'a> {
    before: &'a Line,
    unpaid: Line,
    paid: Line,
}

impl Line {
    /// Leaves the line as if a repayment had not been made.
    ///
    /// # Errors
    /// When it was not made by card, or the debt would be out of range.
    pub fn bounce(&self, bounced: Bounced<'_>) -> Result<Outcome, LineRefusal> {
        let Bounced { receipt, spent, before, after } = bounced;
        let Receipt { date, funds, paid, recovered, excess, .. } = receipt;
        let can_bounce = funds == Funds::Card && date <= self.today;
        require(can_bounce, LineRefusal::Missing(Missing::CardRepayment))?;
        let amount = sum([paid.total(), recovered, excess, spent]);
        let owed = self.receivables().total().saturating_add(self.written_off);
        within("amount", amount, 1, PAYMENT_MAX.saturating_sub(owed))?;

        let mut next = Outcome::of(self);
        next.line.later.has_older_debt |=
            self.later.is_kept && (!before.later.is_kept || before.later.has_older_debt);
        next.mark(Mark::Bounced(amount));
        let rest =
            [(Account::Expense, recovered), (Account::Wallet, excess), (Account::Principal, spent)];
        for (account, part) in paid.by_account().into_iter().chain(rest) {
            next.post(account, Account::BankInbound, part);
        }
        let [unpaid, paid] = [before, after].map(|line| {
            let mut course = line.left_until(self.today);
            course.keep_rate_apart_from(self.options.interest_ppm());
            course
        });
        next.line.keep_plan_rates_of(&unpaid);
        if self.has(Feature::CreditFacts) {
            next.line.facts.timeline.shift(&paid.facts.timeline, &unpaid.facts.timeline);
            next.line.restore_facts(bounced);
            if self.facts.are_complete() {
                next.line.keep_bill_day_of(&unpaid);
            }
        }
        next.restore(&Courses { before, unpaid, paid });
        next.adjust_income(self, bounced);
        let line = &mut next.line;
        line.written_off = line.written_off.saturating_add(recovered);
        line.debts.add(Kind::Revolving.on(line.cycle), spent);
        line.accrue_on(spent.saturating_mul(line.today.days_since(date).into()), 0);
        if self.has(Feature::CreditFacts) {
            next.reconcile_restored_debt();
        }
        Ok(next.finish(self))
    }

    /// Whether the line's debt was written off as fraud after `earlier`, which is this line at another time.
    #[must_use]
    pub const fn has_had_fraud_since(&self, earlier: &Self) -> bool {
        self.has(Feature::FraudBounces)
            && (self.later.frauds > earlier.later.frauds
                || (self.servicing.is_fraud && !earlier.servicing.is_fraud))
    }

    /// Books the bounce of a repayment from before a fraud as the lender's loss. If the lender has returned that repayment, the
    /// wallet gives it back, up to `spendable`. The victim gets neither debt nor mark. Also returns what the wallet lacked.
    pub fn bounce_after_fraud(
        &self,
        receipt: Receipt,
        amount: u64,
        spendable: u64,
    ) -> (Outcome, u64) {
        let mut next = Outcome::of(self);
        let used = sum([receipt.paid.total(), receipt.recovered]);
        let returned = next.line.facts.payments.bounce_returned(used);
        let due = sum([returned, amount.saturating_sub(used)]);
        let taken = due.min(spendable);
        next.post(Account::Expense, Account::BankInbound, amount);
        next.post(Account::Wallet, Account::Expense, taken);
        let lost = amount.saturating_sub(taken);
        next.line.servicing.forgiveness.forgive_more(lost, self.today);
        next.note_case(CaseKind::Fraud, lost, "");
        (next.finish(self), due.saturating_sub(taken))
    }

    fn restore_facts(&mut self, Bounced { receipt, spent, before, after }: Bounced<'_>) {
        let (facts, used) = (&mut self.facts, sum([receipt.paid.total(), receipt.recovered]));
        // All that is repaid after a fraud is money that was returned twice.
        let twice = if before.servicing.is_fraud {
            facts.payments.take(used);
            used
        } else {
            facts.payments.bounce(used, &before.facts.payments, &after.facts.payments)
        };
        facts.lent = sum([facts.lent, twice, facts.payments.returned_twice, spent]);
        if self.servicing.is_fraud && facts.gap_at(receipt.date).is_none() {
            facts.payments.returned_twice = sum([facts.payments.returned_twice, twice]);
        }
        facts.imported.extend(&before.facts.imported);
        facts.imposed.extend(&before.facts.imposed);
        if self.written_off == 0 {
            facts.settlement = before.facts.settlement.filter(|_| receipt.recovered > 0);
        }
    }

    /// The line on a later date, assuming no payments.
    fn left_until(&self, date: BusinessDate) -> Self {
        let mut line = self.clone();
        while line.today < date {
            line = line.advance(date).line;
        }
        line
    }

    fn bill_due(&self, due: BusinessDate) -> Option<Bill> {
        self.bills.iter().copied().find(|bill| bill.due == due)
    }

    fn placed(&self) -> Placed {
        let place = |number| match self.bills.iter().find(|bill| bill.number == number) {
            Some(bill) => Place::Bill(bill.due),
            None if number == self.cycle => Place::OpenCycle,
            None => Place::Apart(number),
        };
        self.debts.iter().map(|(it, amount)| ((place(it.bill), it.kind, it.plan), amount)).collect()
    }

    fn number_at(&self, place: Place) -> Option<u32> {
        match place {
            Place::Bill(due) => self.bill_due(due).map(|bill| bill.number),
            Place::OpenCycle => Some(self.cycle),
            Place::Apart(number) => Some(number),
        }
    }

    /// What this line owes in excess of `other`.
    fn beyond(&self, other: &Self) -> Placed {
        let (mut own, other) = (self.placed(), other.placed());
        own.retain(|key, amount| {
            *amount = amount.saturating_sub(other.get(key).copied().unwrap_or(0));
            *amount > 0
        });
        own
    }

    fn penalties(&self) -> u64 {
        self.debts.sum(|item| item.kind == Kind::Penalty)
    }

    /// Removes what only the paid course owes, and returns the debt to restore. If the line no
    /// longer owes it, a later payment has paid it, and less is restored.
    fn take_difference(&mut self, Courses { unpaid, paid, .. }: &Courses<'_>) -> Placed {
        let (mut principal, mut charges) = (0_u64, 0_u64);
        for ((place, kind, plan), mut amount) in paid.beyond(unpaid) {
            let bill = self.number_at(place);
            self.debts
                .take(&mut amount, |it| (Some(it.bill), it.kind, it.plan) == (bill, kind, plan));
            let over = if kind.is_principal() { &mut principal } else { &mut charges };
            *over = over.saturating_add(amount);
        }
        charges = sum([
            charges,
            self.interest.shift(paid.interest, unpaid.interest),
            self.penalty.shift(paid.penalty, unpaid.penalty),
        ]);
        for accrual in [&mut self.penalty, &mut self.interest] {
            let part = charges.min(accrual.whole());
            accrual.carry =
                accrual.carry.saturating_sub(u128::from(part).saturating_mul(PPM.into()));
            charges = charges.saturating_sub(part);
        }
        let mut back = unpaid.beyond(paid);
        let mut over = charges;
        for is_principal in [false, true] {
            for (_, amount) in
                back.iter_mut().filter(|(key, _)| key.1.is_principal() == is_principal)
            {
                let part = over.min(*amount);
                (*amount, over) = (amount.saturating_sub(part), over.saturating_sub(part));
            }
            over = over.saturating_add(principal);
        }
        back.retain(|_, amount| *amount > 0);
        back
    }

    /// Reopens a bill, or creates it if the line never issued it. `None` if it fits nowhere in the
    /// order of bills.
    fn reopen_bill(&mut self, bill: Bill) -> Option<u32> {
        let fits = |number: &u32| {
            self.bills.iter().all(|open| {
                if open.due < bill.due {
                    open.number < *number && open.is_overdue()
                } else {
                    open.number > *number && bill.is_overdue()
                }
            })
        };
        let number = [bill.number.min(self.cycle), self.cycle].into_iter().find(fits)?;
        if number == self.cycle {
            self.cycle = number.saturating_add(1);
            self.debts.roll(number, self.cycle);
        }
        self.bills.push(Bill { number, ..bill });
        self.bills.sort_by_key(|bill| bill.number);
        Some(number)
    }
}

impl Accrual {
    /// Adds the difference between two accumulators. Returns the shortfall, in whole units, if the
    /// carry is too small.
    fn shift(&mut self, from: Self, to: Self) -> u64 {
        let carry = self.carry.saturating_add(to.carry);
        self.carry = carry.saturating_sub(from.carry);
        self.dropped = self.dropped.saturating_add(to.dropped).saturating_sub(from.dropped);
        share(from.carry.saturating_sub(carry), 1_u8, PPM)
    }
}

impl Outcome {
    fn restore(&mut self, courses: &Courses<'_>) {
        let Courses { unpaid, paid, .. } = courses;
        let line = &mut self.line;
        let back = line.take_difference(courses);
        line.cost.shift(paid.cost, unpaid.cost);
        line.has_earlier_debt |= unpaid.has_earlier_debt();
        if line.rest == paid.rest {
            line.rest = unpaid.rest;
        }
        let plans = line.restore_plans(courses, &back);
        let first_new = line.cycle;
        let mut reopened = Vec::new();
        for bill in &unpaid.bills {
            reopened.extend(line.restore_bill(*bill, courses, &back));
        }
        for ((place, kind, plan), amount) in back {
            line.put_back(place, Item { bill: FUTURE, kind, plan }, amount);
        }
        for bill in line.bills.clone().into_iter().filter(|bill| bill.number >= first_new) {
            self.record_bill(bill);
        }
        self.merge_oldest_bills();
        self.climb_ladder();
        // The credit record shows these as cured.
        for bill in
            reopened.into_iter().filter(|bill| self.line.bills.contains(bill)).collect::<Vec<_>>()
        {
            if let Some(day) = bill.ladder.filter(|day| *day >= BUREAU_DAY) {
                self.mark(Mark::Overdue(bill.number, day, bill.unpaid(&self.line.debts)));
            }
        }
        plans.into_iter().for_each(|number| self.record_schedule(number));
    }

    /// Fits the restored debt to what was decided since the repayment.
    fn reconcile_restored_debt(&mut self) {
        let line = &mut self.line;
        // The billing day may have moved while nothing was owed. A bill is judged before the next one.
        if line.current_bill().is_some_and(|it| it.judged_on(&line.options) > line.next_bill) {
            line.next_bill = day_after(line.next_bill, line.bill_day);
        }
        // An open dispute may withhold a reopened bill in this same step.
        line.track_missed_bills(|line, _| line.today);
        // What was returned twice may include charges that the restored debt does not have yet.
        let short = line.facts.payments.returned_twice.saturating_sub(line.claim());
        self.charge(Kind::Fee.on(self.line.cycle), short);
    }

    /// Books the difference between the restored debt and what the repayment had paid.
    fn adjust_income(&mut self, old: &Line, Bounced { receipt, before, after, .. }: Bounced<'_>) {
        let (old_all, new_all) = (old.receivables(), self.line.receivables());
        let paid_penalties =
            sum([before.penalties(), before.penalty.whole()]).saturating_sub(after.penalties());
        let (mirrored_penalties, penalties) =
            (sum([old.penalties(), paid_penalties.min(receipt.paid.fees)]), self.line.penalties());
        let mirrored_fees =
            sum([old_all.fees, receipt.paid.fees]).saturating_sub(mirrored_penalties);
        let mirrored_interest = sum([old_all.interest, receipt.paid.interest]);
        let mirrored_principal = sum([old_all.principal, receipt.paid.principal]);
        for (receivable, income, mirrored, owed) in [
            (Account::Fees, Account::PenaltyIncome, mirrored_penalties, penalties),
            (
                Account::Fees,
                Account::FeeIncome,
                mirrored_fees,
                new_all.fees.saturating_sub(penalties),
            ),
            (Account::Interest, Account::InterestIncome, mirrored_interest, new_all.interest),
            (Account::Principal, Account::FeeIncome, mirrored_principal, new_all.principal),
        ] {
            self.post(receivable, income, owed.saturating_sub(mirrored));
            self.post(income, receivable, mirrored.saturating_sub(owed));
        }
    }
}

impl Line {
    /// Returns the plans that have reopened or have a new schedule.
    fn restore_plans(
        &mut self,
        Courses { unpaid, paid, .. }: &Courses<'_>,
        back: &Placed,
    ) -> Vec<u32> {
        let mut changed = Vec::new();
        for (number, plan) in &unpaid.plans {
            let places = || back.keys().filter(|key| key.2 == Some(*number)).map(|key| key.0);
            let open = self.plans.get(number);
            let changes = match open {
                Some(_) => places().any(|place| place == Place::Apart(FUTURE)),
                None => places().next().is_some() && self.plans.len() < PLANS_MAX,
            };
            if changes || (open.is_some() && open == paid.plans.get(number)) {
                self.plans.insert(*number, *plan);
                let details = unpaid.plan_details.get(number);
                self.plan_details.extend(details.map(|details| (*number, *details)));
            }
            changed.extend(changes.then_some(*number));
        }
        changed
    }

    /// Prepares a bill to take the restored debt of a bill of the unpaid course. Returns the bill
    /// if it had to be reopened.
    fn restore_bill(&mut self, bill: Bill, courses: &Courses<'_>, back: &Placed) -> Option<Bill> {
        let as_paid = courses.paid.bill_due(bill.due);
        if let Some(open) = self.bills.iter_mut().find(|open| open.due == bill.due) {
            let from = as_paid.unwrap_or_default();
            let shift = |own: u64, from, to| own.saturating_add(to).saturating_sub(from);
            open.deferrable = shift(open.deferrable, from.deferrable, bill.deferrable);
            open.grace = shift(open.grace, from.grace, bill.grace);
            open.grace_penalised =
                shift(open.grace_penalised, from.grace_penalised, bill.grace_penalised);
            return None;
        }
        let owed = |wanted: fn(Kind) -> bool| {
            let own =
                back.iter().filter(|(key, _)| key.0 == Place::Bill(bill.due) && wanted(key.1));
            sum(own.map(|(_, amount)| *amount))
        };
        let announced = courses.before.bill_due(bill.due).and_then(|bill| bill.ladder);
        // Neither course has the later payments that ended this bill. They may have been enough.
        let principal = owed(Kind::is_principal);
        let was_met = (bill.is_overdue() || principal == 0)
            && as_paid.is_some()
            && announced.is_none()
            && (principal <= self.options.tolerance
                || principal <= bill.deferrable.min(owed(Kind::may_revolve)));
        if was_met || owed(|_| true) == 0 {
            return None;
        }
        let bill = Bill { ladder: bill.ladder.map(|_| announced.unwrap_or(0)), ..bill };
        self.reopen_bill(bill).map(|number| Bill { number, ..bill })
    }

    /// If its bill is gone, a charge joins the arrears and principal revolves. So does the
    /// principal of a plan that had no room to reopen.
    fn put_back(&mut self, place: Place, item: Item, amount: u64) {
        let plan = item.plan.filter(|number| self.plans.contains_key(number));
        let bill = self.number_at(place).filter(|bill| *bill != FUTURE || plan.is_some());
        let mark = item.rate_mark();
        let item = match bill {
            Some(bill) => Item { bill, plan: plan.or(mark), ..item },
            None if item.kind.is_principal() => {
                Item { plan: mark, ..Kind::Revolving.on(self.cycle) }
            }
            None => Item { bill: self.oldest_overdue().unwrap_or(self.cycle), plan, ..item },
        };
        self.debts.add(item, amount);
    }
}
