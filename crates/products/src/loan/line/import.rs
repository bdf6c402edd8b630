//! Taking over a loan that was paid out elsewhere.
//!
//! The loan becomes a plan with its real start, so its remaining periods have their original dates and
//! amounts. Paid periods leave no trace. Unpaid ones that have ended go on bills: those that are overdue
//! share one, with the oldest due date. The days before the import cost no penalty, and their notices
//! and marks are not repeated. The debt exists already, so the limit does not apply to it.

use bincode::{Decode, Encode};
use ledger::Feature;

use super::accrual::{Cost, lent_days};
use super::billing::Bill;
use super::clock::day_after;
use super::debts::{FUTURE, Item, Kind};
use super::{
    Account, Financed, Funds, LIMIT_MAX, Line, LineRefusal, Outcome, PlanRequest, Pricing,
    Spending, sum,
};
use crate::loan::schedule::Period;
use crate::model::calendar::BusinessDate;

/// A loan as recorded in the lender's books. Amounts are minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RunningLoan {
    pub principal: u64,
    pub periods: u16,
    /// Its price, listed or agreed.
    pub pricing: Pricing,
    /// The day of the payout.
    pub start: BusinessDate,
    /// The day of the month on which its periods end.
    pub bill_day: u8,
    /// The periods that have been paid in full.
    pub paid_periods: u16,
    /// The unpaid amount of the periods that were due before today, if the lender states it.
    pub arrears: Option<u64>,
    /// Penalties that were charged and are unpaid.
    pub penalties: u64,
}

/// Where a loan stood when it was taken over.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ImportedLoan {
    pub plan: u32,
    /// The principal that was still owed.
    pub principal: u64,
    /// The unpaid amount of the periods due before the import, plus penalties.
    pub arrears: u64,
    /// The due date of its last period.
    pub last_due: BusinessDate,
}

/// Why a loan cannot be taken over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ImportError {
    /// The loan starts after the line's date, which this holds.
    Start(BusinessDate),
    /// The line has a different billing day, which this holds.
    BillDay(u8),
    /// At most this many periods can have been paid.
    PaidPeriods(u16),
    /// The paid periods leave arrears between these two amounts.
    Arrears(u64, u64),
    /// The loan has penalties although no period is late, or they are too high.
    Penalties,
    /// Its unpaid periods are older than the line's own bills or purchases.
    LaterDebt,
    /// The line would refuse it as a new plan.
    Refused(LineRefusal),
}

impl From<LineRefusal> for ImportError {
    fn from(refusal: LineRefusal) -> Self {
        Self::Refused(refusal)
    }
}

impl Line {
    /// Takes over a loan on the line's date. [`Account::BankOutbound`] stands for its earlier payout.
    ///
    /// # Errors
    /// When its figures contradict each other or the line.
    pub fn import(&self, loan: &RunningLoan) -> Result<(Outcome, ImportedLoan), ImportError> {
        self.check_open()?;
        if loan.start > self.today {
            return Err(ImportError::Start(self.today));
        }
        if loan.bill_day != self.bill_day {
            return Err(ImportError::BillDay(self.bill_day));
        }
        let mut next = self.start_earlier(loan)?;
        let number = next.line.last_plan;
        if self.has(Feature::CreditFacts) {
            self.check_penalties(loan)?;
            next.line.facts.imported.insert(number);
        }
        let schedule = next.line.schedule(number);
        let mut unpaid = next.line.pass_periods(number, &schedule, loan.paid_periods)?;
        let arrears = self.apply_arrears(&mut unpaid, loan)?;
        let future = next.line.debts.sum(|item| item.bill == FUTURE && item.plan == Some(number));
        let principal = sum(unpaid.iter().map(|period| period.principal).chain([future]));
        next.post(Account::Principal, Account::BankOutbound, principal);
        let is_overdue = |period: &Period| self.is_judged(period.due);
        let (overdue, current): (Vec<_>, Vec<_>) = unpaid.into_iter().partition(is_overdue);
        let mut penalties = loan.penalties;
        for periods in [overdue, current] {
            next.bill_imported(number, &periods, &mut penalties)?;
        }
        let last_due = schedule.last().map_or(self.today, |period| period.due);
        Ok((next.finish(self), ImportedLoan { plan: number, principal, arrears, last_due }))
    }

    /// The penalties alone must be within the cost cap on the whole principal since the payout.
    fn check_penalties(&self, loan: &RunningLoan) -> Result<(), ImportError> {
        let principal_days = lent_days(loan.principal, loan.start, self.today);
        let excess = Cost { principal_days, charged: loan.penalties }.excess(self.options.cost_cap);
        if excess == 0 { Ok(()) } else { Err(ImportError::Penalties) }
    }

    /// The line with the loan's plan as it began, and with the record of its whole schedule.
    fn start_earlier(&self, loan: &RunningLoan) -> Result<Outcome, LineRefusal> {
        /// No request has this id.
        const HOLD: u128 = u128::MAX;
        let RunningLoan { principal, periods, pricing, start, .. } = *loan;
        if !matches!(pricing, Pricing::Listed | Pricing::Agreed(_)) {
            return Err(LineRefusal::NotOffered("that price for an imported loan"));
        }
        let mut next = Outcome::of(self);
        (next.line.today, next.line.next_bill) = (start, day_after(start, self.bill_day));
        // Capturing a hold bypasses the checks of the limit and the status.
        next.line.holds.insert(HOLD, LIMIT_MAX.saturating_sub(self.receivables().principal));
        let financed = Financed::New(Spending::Draw(Funds::Card), principal, Some(HOLD));
        next.start_plan(PlanRequest { financed, periods, pricing })?;
        (next.line.today, next.line.next_bill) = (self.today, self.next_bill);
        next.entries.clear();
        Ok(next)
    }

    /// Moves a plan past the periods that have ended or are paid, and returns the unpaid ones.
    /// The running period may be paid in advance.
    fn pass_periods(
        &mut self,
        number: u32,
        schedule: &[Period],
        paid: u16,
    ) -> Result<Vec<Period>, ImportError> {
        let Some(mut plan) = self.plans.get(&number).copied() else { return Ok(Vec::new()) };
        let (start, mut unpaid, mut lent) = (plan.terms.start, Vec::new(), 0);
        for period in schedule {
            let (end, is_paid) = (day_after(plan.since, self.bill_day), plan.billed < paid);
            if plan.since > self.today || end > self.today && !is_paid {
                break;
            }
            let balance = self.debts.of(plan.future);
            lent = sum([lent, lent_days(period.principal, start, period.due)]);
            plan.principal_months = plan.principal_months.saturating_add(balance);
            (plan.billed, plan.since) = (plan.billed.saturating_add(1), end);
            self.debts.reduce(plan.future, period.principal);
            if is_paid {
                plan.cost.charged = sum([plan.cost.charged, period.interest, period.fee]);
            } else {
                unpaid.push(*period);
            }
        }
        let but_one = u16::try_from(schedule.len().saturating_sub(1)).unwrap_or(u16::MAX);
        if paid > plan.billed.min(but_one) {
            return Err(ImportError::PaidPeriods(plan.billed.min(but_one)));
        }
        // The cost cap counts the loan's whole life.
        lent = sum([lent, lent_days(self.debts.of(plan.future), start, self.today)]);
        plan.cost.principal_days = lent;
        self.plan_details.entry(number).and_modify(|details| details.lent_days = lent);
        plan.drawn_on = None;
        self.plans.insert(number, plan);
        Ok(unpaid)
    }

    /// Applies a partial payment to the oldest period, charges first. Returns the arrears,
    /// including penalties.
    fn apply_arrears(&self, unpaid: &mut [Period], loan: &RunningLoan) -> Result<u64, ImportError> {
        let late = || unpaid.iter().filter(|period| period.due < self.today).map(Period::payment);
        let (most, least) = (sum(late()), sum(late().skip(1)).saturating_add(1));
        let arrears = loan.arrears.unwrap_or(most);
        if !(least.min(most)..=most).contains(&arrears) {
            return Err(ImportError::Arrears(least.min(most), most));
        }
        if loan.penalties > 0 && arrears == 0 || loan.penalties > LIMIT_MAX {
            return Err(ImportError::Penalties);
        }
        let mut paid = most.saturating_sub(arrears);
        if let Some(Period { fee, interest, principal, .. }) = unpaid.first_mut() {
            for part in [fee, interest, principal] {
                (*part, paid) = (part.saturating_sub(paid), paid.saturating_sub(*part));
            }
        }
        Ok(arrears.saturating_add(loan.penalties))
    }

    fn is_judged(&self, due: BusinessDate) -> bool {
        Bill { due, ..Bill::default() }.judged_on(&self.options) <= self.today
    }
}

impl Outcome {
    /// Puts periods on one bill: the line's own if it has such a bill, or else a new one.
    fn bill_imported(
        &mut self,
        plan: u32,
        periods: &[Period],
        penalties: &mut u64,
    ) -> Result<(), ImportError> {
        let Some(&Period { due, .. }) = periods.first() else { return Ok(()) };
        let line = &self.line;
        let is_overdue = line.is_judged(due);
        let fits = |bill: &&Bill| if is_overdue { bill.is_overdue() } else { bill.due == due };
        let own = line.bills.iter().rfind(|bill| fits(bill) && bill.due <= due);
        let (number, is_new) = own.map_or((line.cycle, true), |bill| (bill.number, false));
        let has_later = line.bills.iter().any(|bill| bill.due >= due || !bill.is_overdue())
            || line.debts.sum(|item| item.bill == line.cycle) > 0;
        if is_new && (has_later || line.bills.len() >= super::BILLS_MAX) {
            return Err(ImportError::LaterDebt);
        }
        let item = |kind| Item { bill: number, kind, plan: Some(plan) };
        for period in periods {
            self.line.debts.add(item(Kind::Instalment), period.principal);
            self.charge(item(Kind::Interest), period.interest);
            self.charge(item(Kind::Fee), period.fee);
        }
        self.charge(Kind::Penalty.on(number), std::mem::take(penalties));
        if is_new {
            self.issue_imported(due);
        }
        Ok(())
    }

    fn issue_imported(&mut self, due: BusinessDate) {
        let line = &mut self.line;
        let number = line.cycle;
        let late = u8::try_from(line.today.days_since(due)).unwrap_or(u8::MAX);
        let (reminder, ladder) = (line.reminder_date(due), line.is_judged(due).then_some(late));
        let bill = Bill { number, due, reminder, ladder, ..Bill::default() };
        line.bills.push(bill);
        line.cycle = number.saturating_add(1);
        self.record_bill(bill);
    }
}
