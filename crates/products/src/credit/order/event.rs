//! The events of a credit line. They go to its wallet.

use bincode::{Decode, Encode};

use super::{ActivityId, ActivityKind, ActivityState};
use crate::BusinessDate;
use crate::credit::line::{Autopay, BillEnd, CaseKind, PlanEnd, Statement, Status};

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
        state: crate::credit::application::State,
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
