//! Holds: money that is reserved, and later posted, voided or expired.
//!
//! A hold is *active* until it ends, and it ends once. Any command that names the account or the
//! hold first expires it if it is overdue in log time, so a late timer never changes a decision.
//!
//! A post to another shard is *in transit* until that shard answers. Only then does it count as
//! posted. If it came back it is held again, or released if the hold was voided or has expired. The hold ends after the last answer.
//!
//! Invariant: `posted + in transit + released + remaining = amount` (I4), and only an active hold
//! has anything remaining or in transit.

use bincode::{Decode, Encode};

use crate::model::amount::{Amount, Currency};
use crate::model::extended::extended;
use crate::model::id::{AccountId, HoldId, TenantId, Time, TransferId};

/// Bounds the work of expiring one account's holds before a command.
pub const HOLDS_PER_ACCOUNT_MAX: u32 = 1_024;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Hash)]
pub enum HoldState {
    Active,
    /// Posted in full, or in part with the rest released.
    Posted,
    /// Released by a void, or because its posts came back.
    Voided,
    /// Released at its deadline.
    Expired,
}

/// A change to a hold. The enum is encoded, so new variants go at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum HoldChange {
    Placed,
    /// Part or all of the hold was posted.
    Posted,
    /// The remainder was released by a void or after a post, or a post came back.
    Released,
    /// The remainder was released at the deadline.
    Expired,
    Extended,
}

/// Money reserved in one account for a payee.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hold {
    pub id: HoldId,
    /// The payer.
    pub debit: AccountId,
    /// The payee.
    pub credit: AccountId,
    /// The original amount.
    pub amount: Amount,
    /// The amount posted so far, in minor units.
    pub posted: u64,
    /// The amount still held, in minor units.
    pub remaining: u64,
    /// The first millisecond at which the hold counts as expired.
    pub expires_at: Time,
    pub tenant: TenantId,
    pub currency: Currency,
    pub state: HoldState,
    /// The log time at which its end was recorded. For an expired hold, this can be later than the
    /// deadline.
    pub ended_at: Option<Time>,
    /// When it was placed, if the payee is on another shard, which has yet to check tenant isolation.
    pub agreed_at: Option<Time>,
    /// Never set below level 4.
    pub(crate) transit: Option<Transit>,
}

/// A hold's posts that the payee's shard has yet to answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Transit {
    /// The first of them. An earlier post may be unanswered too, if it was sent below level 4.
    pub(crate) since: TransferId,
    /// Their sum, in minor units.
    pub(crate) minor: u64,
    /// Set once nothing remains: the state to end in, and the remainder that was released.
    pub(crate) end: Option<(HoldState, u64)>,
}

extended!(Hold { id, debit, credit, amount, posted, remaining, expires_at, tenant, currency, state; ended_at + agreed_at + transit });

impl Hold {
    /// Whether it still reserves money. An active hold that does not only waits for its posts.
    pub(crate) const fn is_reserving(&self) -> bool {
        self.remaining > 0
    }

    /// The hold with its remainder released. It ends in `state`, unless a post is in transit.
    pub(crate) const fn released(&self, state: HoldState, at: Time) -> Self {
        match self.transit {
            None => Self { remaining: 0, state, ended_at: Some(at), ..*self },
            Some(transit) => {
                let transit = Some(Transit { end: Some((state, self.remaining)), ..transit });
                Self { remaining: 0, transit, ..*self }
            }
        }
    }

    /// The hold after `minor` units are posted.
    pub(crate) const fn after_post(&self, minor: u64) -> Self {
        let posted = self.posted.saturating_add(minor);
        Self { posted, remaining: self.remaining.saturating_sub(minor), ..*self }
    }

    /// The hold after `minor` units are sent to the payee's shard.
    pub(crate) fn after_send(&self, minor: u64, post: TransferId) -> Self {
        let earlier = self.transit.unwrap_or(Transit { since: post, minor: 0, end: None });
        let transit = Some(Transit { minor: earlier.minor.saturating_add(minor), ..earlier });
        Self { transit, remaining: self.remaining.saturating_sub(minor), ..*self }
    }
}
