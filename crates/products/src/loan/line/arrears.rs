//! Arrears 逾期.
//!
//! Each overdue bill climbs a ladder: a notice on day 1, a call on day 3, a legal notice on day 7,
//! the bureau on day 30 and a write-off review on day 90. Days count from the due date, and steps
//! within the grace days are taken when those end. A paid bill leaves the line, and so takes no
//! more steps. Only the last two steps enter the credit record.
//!
//! Restructuring, acceleration and write-off are the lender's decisions, and need an overdue bill.
//! Restructuring finances principal only: charges that are not waived join the open cycle, so they
//! never bear interest. A write-off takes all debt and stops accrual, but the claim stays payable.

use ledger::Feature;

use super::billing::Bill;
use super::debts::{FUTURE, Item, Kind};
use super::facts::LaterFacts;
use super::standing::{MissedBill, paused_days};
use super::timeline::Charges;
use super::{
    Account, BillEnd, Event, LateCharge, Line, LineRefusal, Mark, Missing, Options, Outcome,
    PlanEnd, Receivables, Record, sum,
};
use crate::model::calendar::BusinessDate;
use crate::model::rate::Fee;

const LADDER: [u8; 5] = [1, 3, 7, BUREAU_DAY, 90];
pub(super) const BUREAU_DAY: u8 = 30;
const NOT_OVERDUE: LineRefusal = LineRefusal::Missing(Missing::OverdueBill);

impl Bill {
    fn next_day(&self) -> Option<u8> {
        let last = self.ladder?;
        LADDER.into_iter().find(|day| *day > last)
    }

    /// Marks the bill overdue without any notice or credit record entry.
    pub(super) fn skip_ladder(&mut self) {
        self.ladder = LADDER.last().copied();
    }

    pub(super) fn next_step(&self, missed: &[MissedBill]) -> Option<BusinessDate> {
        let since = self.due.plus_days(paused_days(missed, self.number));
        self.next_day().map(|day| since.plus_days(day.into()))
    }

    /// The part of this bill's principal that bears the daily penalty.
    pub(super) const fn penalised(&self, principal: u64, options: &Options) -> u64 {
        match options.late_charge {
            LateCharge::Daily(_) => principal,
            LateCharge::DailyOnMinimum(_) => principal.saturating_sub(self.deferrable),
            LateCharge::Once(..) => 0,
        }
    }
}

impl Line {
    /// The unpaid balance of overdue bills, excluding any penalty that is not posted yet.
    #[must_use]
    pub fn past_due(&self) -> u64 {
        self.debts.sum(|item| self.is_overdue(item.bill))
    }

    /// The amount that clears the arrears today: [`Self::past_due`], plus their penalties from
    /// level 3.
    #[must_use]
    pub fn arrears(&self) -> u64 {
        if !self.has(Feature::FullArrears) {
            return self.past_due();
        }
        let next = self.current_bill().map_or(self.cycle, |bill| bill.number);
        let billed = self.oldest_overdue().map_or(0, |_| self.debts.of(Kind::Penalty.on(next)));
        let settlement = self.settlement().filter(|it| it.is_overdue).map_or(0, |it| it.payable);
        sum([self.past_due(), self.unposted_penalty(), billed]).max(settlement)
    }

    /// The penalty that the next payment will post to the oldest overdue bill. Level 2 does not
    /// show it.
    pub(super) fn unposted_penalty(&self) -> u64 {
        self.oldest_overdue()
            .filter(|_| self.has(Feature::FullArrears))
            .map_or(0, |_| self.penalty.whole())
    }

    pub(super) fn oldest_overdue(&self) -> Option<u32> {
        self.bills.first().filter(|bill| bill.is_overdue()).map(|bill| bill.number)
    }

    pub(super) fn is_overdue(&self, number: u32) -> bool {
        self.bills.iter().any(|bill| bill.number == number && bill.is_overdue())
    }
}

impl Outcome {
    /// `carried` is the part of the bill that bears no late fee.
    pub(super) fn fall_overdue(&mut self, bill: Bill, carried: u64) {
        let line = &mut self.line;
        let grace = line.accrue_grace(bill, bill.grace_penalised);
        if let Some(current) = line.bills.last_mut() {
            current.ladder = Some(0);
        }
        // Level 3 merged such a bill into the arrears, which autopay may now have collected.
        let is_spared =
            line.facts.has_older_debt && bill.charges(&line.debts) == bill.unpaid(&line.debts);
        let fee = if let LateCharge::Once(rate, min) = line.options.late_charge
            && !is_spared
        {
            let room =
                line.cost.headroom(line.options.cost_cap).saturating_sub(line.interest.whole());
            let fee =
                Fee { rate, min }.on(bill.unpaid_minimum(&line.debts).saturating_sub(carried));
            fee.min(room)
        } else {
            0
        };
        line.note_unpaid_bill(bill, grace.plus(Charges::of(Kind::Penalty, fee)));
        self.charge(Kind::Penalty.on(bill.number), fee);
    }

    pub(super) fn climb_ladder(&mut self) {
        let oldest = self.line.oldest_overdue().filter(|_| self.line.has(Feature::SmallBills));
        for bill in &mut self.line.bills {
            let paused = paused_days(&self.line.facts.missed, bill.number);
            let late = self.line.today.days_since(bill.due.plus_days(paused));
            // Level 2 let the charges on one overdue bill turn into a second overdue bill.
            let is_lent = |item: Item| item.kind.is_principal() || item.plan.is_some();
            let is_silent = oldest.is_some_and(|oldest| oldest != bill.number)
                && self.line.debts.sum(|item| item.bill == bill.number && is_lent(item)) == 0;
            while let Some(day) = bill.next_day().filter(|day| u32::from(*day) <= late) {
                bill.ladder = Some(day);
                if is_silent {
                    continue;
                }
                self.events.push(Event::Overdue(bill.number, day));
                if day >= BUREAU_DAY {
                    let unpaid = bill.unpaid(&self.line.debts);
                    self.records.push(Record::Credit(Mark::Overdue(bill.number, day, unpaid)));
                }
            }
        }
    }

    /// Ends the overdue bills, and returns their principal for a plan.
    pub(super) fn restructure(&mut self, mut waiver: u64) -> Result<u64, LineRefusal> {
        if let Some(principal) = self.grant_request(waiver) {
            return Ok(principal);
        }
        self.line.oldest_overdue().ok_or(NOT_OVERDUE)?;
        self.post_accrued();
        let waived = self.line.debts.take(&mut waiver, |item| item.kind == Kind::Penalty);
        self.line.note_waived(&waived);
        self.post_paid(Account::PenaltyIncome, waived.into_iter().collect());
        let mut taken = Vec::new();
        while let Some(bill) = self.line.oldest_overdue() {
            let principal = |item: Item| item.bill == bill && item.kind.is_principal();
            taken.extend(self.line.debts.take_all(principal));
            self.end_bill(bill, BillEnd::Converted, self.line.cycle);
        }
        let principal = sum(taken.into_iter().map(|(_, amount)| amount));
        self.mark(Mark::Restructured(principal));
        Ok(principal)
    }

    /// The plans' future fees and interest lapse: the late charge takes their place.
    pub(super) fn accelerate(&mut self) -> Result<(), LineRefusal> {
        let bill = self.line.oldest_overdue().ok_or(NOT_OVERDUE)?;
        let principal = self.line.debts.sum(|item| item.bill == FUTURE);
        if principal == 0 {
            return Err(LineRefusal::Missing(Missing::Debt("unbilled instalment")));
        }
        self.line.debts.roll(FUTURE, bill);
        self.mark(Mark::Accelerated(principal));
        Ok(())
    }

    pub(super) fn write_off(&mut self) -> Result<(), LineRefusal> {
        if self.line.oldest_overdue().is_none() {
            return self.write_off_settlement().then_some(()).ok_or(NOT_OVERDUE);
        }
        self.end_settlement(BillEnd::WrittenOff);
        let lost = self.charge_off();
        self.mark(Mark::WrittenOff(lost));
        self.close();
        Ok(())
    }

    /// Books all debt as an expense, and keeps the claim. Returns the amount.
    pub(super) fn charge_off(&mut self) -> u64 {
        self.post_accrued();
        let lost: Receivables = self.line.debts.take_all(|_| true).into_iter().collect();
        self.post_paid(Account::Expense, lost);
        if self.line.has(Feature::CreditServicing) {
            self.line.servicing.charged_off = lost;
        }
        self.line.written_off = self.line.written_off.saturating_add(lost.total());
        self.line.later = LaterFacts { goods: 0, credited_goods: 0, spared: 0, ..self.line.later };
        for bill in self.line.bills.drain(..) {
            self.records.push(Record::BillEnded(bill.number, BillEnd::WrittenOff));
        }
        for plan in self.line.plans.values_mut() {
            plan.end = PlanEnd::WrittenOff;
        }
        lost.total()
    }
}
