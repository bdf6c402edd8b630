//! The events and the history of a score. Events go out as webhooks, so only the history contains
//! the score itself.

use bincode::{Decode, Encode};
use ledger::{Family, OrderId, Parent, Time};

use super::formula::{Evidence, SubScores, Zone};
use super::incident::AppealState;
use super::message::Decision;
use super::stored::encoded;
use crate::calendar::BusinessDate;

const HISTORY: Family = Family(130);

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

/// A row of the score's history.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Change {
    pub reason: Reason,
    pub previous: u16,
    pub score: u16,
    pub zone: Zone,
    pub sub_scores: SubScores,
    /// What the sub-scores were computed from.
    pub evidence: Evidence,
    /// The id of the tenant's latest inputs.
    pub snapshot: String,
}

/// The reason for a row of the history. A `u32` is an incident's number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Reason {
    /// The first score.
    Opened,
    /// The payments from before the opening were counted.
    EarlierPayments,
    /// The update at 03:00 changed something.
    Daily,
    Default(u32),
    Complaint(u32),
    Blacklist(u32),
    AppealUpheld(u32),
    /// A service order requested a benefit. The score is unchanged.
    Checked(OrderId, Decision),
    /// The default with this number was withdrawn without an appeal.
    Withdrawn(u32),
}

encoded!(Change);

/// The parent of a record's [`Change`]s.
#[must_use]
pub const fn history(record: OrderId) -> Parent {
    Parent { family: HISTORY, owner: record.to_u128() }
}
