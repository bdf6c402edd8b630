//! The operations on a credit line.

use bincode::{Decode, Encode};

use super::refusal::require;
use super::{Account, Financed, Line, LineRefusal, Outcome, PlanRequest, Prepayment, Receipt};
use crate::model::calendar::BusinessDate;

/// A request. A `u64` is an amount, a `u32` a plan's number and a `u128` a hold's id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Operation {
    SetLimit(Grant),
    SetFrozen(bool),
    SetAutopay(Autopay),
    /// Buys, or draws cash.
    Spend(Spending, u64),
    /// Reserves part of the limit.
    Hold(u128, u64),
    /// Spends up to the held amount, and releases the rest.
    Capture(u128, Spending, u64),
    Release(u128),
    /// Returns cash that was drawn today, from the wallet.
    CancelDraw(u64),
    /// Returns a loan that was made today, from the wallet.
    CancelLoan(u32),
    /// Takes a merchant's refund, with the purchase's plan if it had one.
    Refund(u64, Option<u32>),
    /// Repays bills, the open cycle and written-off debt.
    Repay(Funds, u64, Allocation),
    /// Undoes a repayment that the bank took back.
    Bounce(Receipt),
    /// Starts an instalment plan, or restructures arrears into one.
    StartPlan(PlanRequest),
    /// Pays off a plan.
    Settle(u32, Funds),
    /// Pays part of a plan's unbilled principal, plus the charges for doing so.
    Prepay(u32, Funds, u64, Prepayment),
    /// Makes the unbilled principal of every plan overdue.
    Accelerate,
    /// Writes off all debt, and closes the line.
    WriteOff,
    Close,
    /// Repays everything, plans included.
    PayOff(Funds),
}

/// A lender's decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Grant {
    pub limit: u64,
    /// The sum of [`Line::exposure`] over the person's other lines.
    pub exposure_elsewhere: u64,
}

/// Where a borrower's money comes from or goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Funds {
    Wallet,
    /// A bound card, once the bank has confirmed.
    Card,
}

impl Funds {
    pub(crate) const fn source(self) -> Account {
        match self {
            Self::Wallet => Account::Wallet,
            Self::Card => Account::BankInbound,
        }
    }
}

/// What credit is used for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Spending {
    /// A payment to a merchant, free of interest until its bill is due.
    Purchase,
    /// Cash, which bears interest from the next day.
    Draw(Funds),
}

/// Which debt a repayment pays first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Allocation {
    /// The oldest bill; within it penalties, fees, interest, instalments and other principal.
    OldestFirst,
    /// The highest daily rate. This can leave a bill unpaid in favour of unbilled cash.
    DearestFirst,
}

/// What to collect on a due date, together with anything past due.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Autopay {
    Off,
    /// The unpaid minimum.
    Minimum,
    /// The unpaid bill.
    Full,
}

impl Line {
    /// Performs an operation on a date.
    ///
    /// # Errors
    /// When the rules forbid it, or when a timer up to that date has not run.
    pub fn apply(&self, date: BusinessDate, operation: Operation) -> Result<Outcome, LineRefusal> {
        require(date >= self.today, LineRefusal::Backdated(self.today))?;
        if let Some(timer) = self.next_timer().filter(|timer| *timer <= date) {
            return Err(LineRefusal::Behind(timer));
        }
        let mut next = self.advance(date);
        match operation {
            Operation::SetLimit(grant) => next.set_limit(grant)?,
            Operation::SetFrozen(is_frozen) => {
                self.check_open()?;
                next.line.is_frozen = is_frozen;
                next.line.facts.restructured_on.take_if(|_| !is_frozen);
            }
            Operation::SetAutopay(autopay) => next.line.autopay = autopay,
            Operation::Spend(spending, amount) => next.spend(spending, amount, None)?,
            Operation::Hold(id, amount) => next.line.hold(id, amount)?,
            Operation::Capture(id, spending, amount) => {
                next.capture(id, |next| next.spend(spending, amount, Some(id)))?;
            }
            Operation::Release(id) => _ = next.line.release(id)?,
            Operation::CancelDraw(amount) => next.cancel_draw(amount)?,
            Operation::CancelLoan(plan) => next.cancel_loan(plan)?,
            Operation::Refund(amount, plan) => next.refund(amount, plan)?,
            Operation::Repay(funds, amount, order) => next.repay(funds, amount, order)?,
            Operation::Bounce(receipt) => next.bounce(receipt)?,
            Operation::StartPlan(
                request @ PlanRequest { financed: Financed::New(.., Some(id)), .. },
            ) => {
                next.capture(id, |next| next.start_plan(request))?;
            }
            Operation::StartPlan(request) => next.start_plan(request)?,
            Operation::Settle(plan, funds) => next.settle(plan, funds)?,
            Operation::Prepay(plan, funds, amount, how) => next.prepay(plan, funds, amount, how)?,
            Operation::Accelerate => next.accelerate()?,
            Operation::WriteOff => next.write_off()?,
            Operation::Close => next.close(),
            Operation::PayOff(funds) => next.pay_off(funds)?,
        }
        Ok(next.finish(self))
    }
}
