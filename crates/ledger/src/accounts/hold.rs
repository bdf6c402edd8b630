//! Holds: money that is reserved, and later posted, voided or expired.
//!
//! A hold is *active* until it ends, and it ends once. Any command that names the account or the
//! hold first expires it if it is overdue in log time, so a late timer never changes a decision.
//!
//! Invariant: `posted + released + remaining = amount` (I4), and only an active hold has anything
//! remaining.

use bincode::{Decode, Encode};

use crate::model::amount::{Amount, Currency};
use crate::model::extended::extended;
use crate::model::id::{AccountId, HoldId, TenantId, Time};

/// Bounds the work of expiring one account's holds before a command.
pub const HOLDS_PER_ACCOUNT_MAX: u32 = 1_024;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Hash)]
pub enum HoldState {
    Active,
    /// Posted in full, or in part with the rest released.
    Posted,
    /// Released by a void.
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
    /// The remainder was released by a void or after a post.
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
}

extended!(Hold { id, debit, credit, amount, posted, remaining, expires_at, tenant, currency, state; ended_at + agreed_at });

impl Hold {
    /// The hold in a final state, with nothing remaining.
    #[must_use]
    pub const fn ended(&self, state: HoldState, at: Time) -> Self {
        Self { remaining: 0, state, ended_at: Some(at), ..*self }
    }

    /// The hold after `minor` units are posted. It ends if nothing remains or `release_rest` is
    /// set.
    #[must_use]
    pub const fn after_post(&self, minor: u64, release_rest: bool, at: Time) -> Self {
        let posted = self.posted.saturating_add(minor);
        let remaining = self.remaining.saturating_sub(minor);
        let after = Self { posted, remaining, ..*self };
        if remaining == 0 || release_rest { after.ended(HoldState::Posted, at) } else { after }
    }
}
