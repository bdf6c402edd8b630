//! The history of a score. Unlike an event, it contains the score itself.

use bincode::{Decode, Encode};
use ledger::{Family, OrderId, Parent};

use super::formula::{Evidence, SubScores};
use crate::event::score::Zone;
use crate::message::score::Decision;
use crate::stored::encoded;

const HISTORY: Family = Family(130);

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
