//! The events of a score. They go out as webhooks, so none contains the score itself.

use bincode::{Decode, Encode};
use ledger::Time;

use crate::model::calendar::BusinessDate;

/// An event of the customer's account. A `u32` is an incident's number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ScoreEvent {
    Opened,
    Updated,
    InputsSet,
    ZoneChanged(Zone),
    /// A default was recorded, with its amount in minor units.
    Defaulted(u32, u64),
    Complained(u32),
    /// The customer is on the blacklist.
    Blacklisted(u32),
    /// An upheld appeal has struck out an incident.
    Reversed(u32),
    /// Large orders are refused before this day.
    Restricted(BusinessDate),
    Unrestricted,
    /// Benefits are frozen before this day.
    Frozen(BusinessDate),
    Unfrozen,
    Appeal {
        incident: u32,
        state: AppealState,
        /// When the answer is due.
        answer_by: Time,
    },
    /// An appeal has had no answer for 48 hours.
    AppealOverdue(u32),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum Zone {
    /// Paying later is suspended.
    Red,
    /// A warning. Credit limits are not lifted.
    Yellow,
    /// All benefits apply.
    Green,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum AppealState {
    /// It waits for a reviewer.
    Submitted,
    Reviewing,
    /// The incident is struck out. Final.
    Upheld,
    /// The incident stands. The customer may appeal again.
    Rejected,
    /// The last review rejected it. Final.
    FinallyRejected,
}
