//! The events of a credit line. They go to its wallet.

use std::fmt;

use bincode::{Decode, Encode};
use ledger::TransferId;

use crate::loan::line::{Autopay, BillEnd, CaseKind, PlanEnd, Statement, Status};
use crate::model::calendar::BusinessDate;

/// A change to a credit line. Amounts are minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum CreditEvent {
    /// The line was opened with this limit.
    Opened(u64),
    /// The limit was set to this.
    LimitSet(u64),
    Status(Status),
    AutopaySet(Autopay),
    /// An activity is done, has failed or has bounced.
    Activity {
        id: ActivityId,
        kind: ActivityKind,
        state: ActivityState,
        amount: u64,
        /// The plan that it starts or changes.
        plan: Option<u32>,
    },
    Billed(Statement),
    /// A bill is due soon.
    Reminder {
        bill: u32,
        unpaid: u64,
        due: BusinessDate,
    },
    /// Autopay could not collect all that it should.
    AutopayMissed {
        bill: u32,
        missing: u64,
    },
    /// A bill has reached a step of the arrears ladder.
    Overdue {
        bill: u32,
        /// The step: day 1, 3, 7, 30 or 90.
        day: u8,
    },
    BillEnded(u32, BillEnd),
    PlanEnded(u32, PlanEnd),
    /// This much unbilled principal was made due at once.
    Accelerated(u64),
    /// This much was written off.
    WrittenOff(u64),
    /// An application for the line has an answer. From feature level 3.
    Application {
        id: ledger::OrderId,
        state: State,
        /// The limit that was granted or proposed, or zero.
        limit: u64,
    },
    /// A mark of the credit record was amended. From feature level 3.
    MarkAmended,
    /// A dispute, a request or a correction, with the debt concerned.
    Case(CaseKind, u64),
    /// Replaces [`Self::Overdue`] from level 3 on.
    PastDue {
        bill: u32,
        /// The step: day 1, 3, 7, 30 or 90.
        day: u8,
        /// What clears the line's arrears on that day.
        amount: u64,
    },
    /// A freeze keeps autopay from the wallet, and it has no card.
    AutopayBlocked,
}

/// Identifies an activity within its line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ActivityId {
    /// The request or message that began it.
    Request(TransferId),
    /// The autopay of the bill with this number.
    Autopay(u32),
    /// A retry of that autopay, numbered by the six-hour interval since the due date began.
    AutopayRetry(u32, u16),
}

impl ActivityId {
    /// Reads a transfer id, `autopay-BILL` or `autopay-BILL-TRY`.
    #[must_use]
    pub fn read(text: &str) -> Option<Self> {
        match text.strip_prefix("autopay-") {
            Some(rest) => match rest.split_once('-') {
                Some((bill, number)) => {
                    Some(Self::AutopayRetry(bill.parse().ok()?, number.parse().ok()?))
                }
                None => rest.parse().ok().map(Self::Autopay),
            },
            None => text.parse().ok().map(Self::Request),
        }
    }
}

impl fmt::Display for ActivityId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Request(transfer) => transfer.fmt(f),
            Self::Autopay(bill) => write!(f, "autopay-{bill}"),
            Self::AutopayRetry(bill, number) => write!(f, "autopay-{bill}-{number}"),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ActivityKind {
    /// Pays a merchant.
    Purchase,
    /// Draws cash, or pays out a loan.
    Draw,
    /// Returns a draw or loan on its first day.
    Cancellation,
    /// Takes a merchant's refund.
    Refund,
    /// Repays debt, or settles or prepays a plan.
    Repayment,
    /// Turns debt into a plan.
    Conversion,
    /// The lender gives up debt.
    Correction,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ActivityState {
    /// Waiting for a bank or another shard.
    Pending,
    /// It has changed the debt.
    Done,
    /// It was declined or returned, and has changed nothing.
    Failed,
    /// The bank took the repayment back.
    Bounced,
}

/// The state of an application.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum State {
    /// Waiting for a gateway to sum the wallet's history.
    Assessing,
    /// Waiting for the lender's decision.
    Referred,
    /// The line was opened. Final.
    Granted,
    /// Final.
    Refused,
}
