//! The actions that a tenant can perform on an open score.

use bincode::{Decode, Encode};
use ledger::AMOUNT_MAX;

use super::activity::DailyCounts;
use crate::stored::encoded;
use crate::tables::score::SCORE_MAX;

/// Maximum bytes of an id from the tenant's systems: a snapshot, a consent, a case or a decision.
pub const ID_BYTES_MAX: usize = 64;

/// Chosen so that the body stays within its size limit even with a statement for every incident.
pub const STATEMENT_BYTES_MAX: usize = 256;

/// What the ledger cannot see, and the tenant supplies. An absent value keeps the previous one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Inputs {
    /// The social sub-score before its bonus.
    pub social: Option<u16>,
    /// The assets sub-score before its bonus.
    pub assets: Option<u16>,
    /// Friends in good standing.
    pub good_friends: Option<u16>,
    /// Holdings in a money fund, in minor units.
    pub money_fund: Option<u64>,
    /// The tenant's id for this set of inputs. May be empty.
    pub snapshot: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// Adds the payments made before the score was opened, once. A gateway counts them from the
    /// statement.
    CountEarlier(DailyCounts),
    /// Sets the inputs of the next update.
    SetInputs(Inputs),
    /// Records a complaint against the customer.
    Complain {
        /// The tenant's case id.
        case: String,
    },
    /// Puts the customer on the blacklist.
    Blacklist {
        /// The id of the human decision behind it.
        decision: String,
    },
    /// Appeals against an incident.
    Appeal { incident: u32, statement: String },
    /// Records that a reviewer has taken up an appeal.
    Review { incident: u32 },
    /// Ends a review.
    Decide {
        incident: u32,
        is_upheld: bool,
        /// The id of the human decision behind it.
        decision: String,
    },
}

encoded!(Action);

impl Inputs {
    pub(super) fn is_valid(&self) -> bool {
        self.social.max(self.assets) <= Some(SCORE_MAX)
            && self.money_fund <= Some(AMOUNT_MAX)
            && self.snapshot.len() <= ID_BYTES_MAX
    }

    pub(super) fn over(self, old: &Self) -> Self {
        Self {
            social: self.social.or(old.social),
            assets: self.assets.or(old.assets),
            good_friends: self.good_friends.or(old.good_friends),
            money_fund: self.money_fund.or(old.money_fund),
            snapshot: self.snapshot,
        }
    }
}

impl Action {
    pub(super) fn is_valid(&self) -> bool {
        match self {
            Self::CountEarlier(_) | Self::Review { .. } => true,
            Self::SetInputs(inputs) => inputs.is_valid(),
            Self::Complain { case: id }
            | Self::Blacklist { decision: id }
            | Self::Decide { decision: id, .. } => (1..=ID_BYTES_MAX).contains(&id.len()),
            Self::Appeal { statement, .. } => (1..=STATEMENT_BYTES_MAX).contains(&statement.len()),
        }
    }
}
