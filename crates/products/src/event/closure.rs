//! The events of a closure.

use bincode::{Decode, Encode};
use ledger::{Amount, Blockers, Time};

use crate::model::closure::Cause;

/// A change to a closure. Payouts report the events of a withdrawal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ClosureEvent {
    /// The wallet is frozen, and will be closed at this time.
    Notified(Cause, Time),
    Objected,
    Dismissed,
    /// The notice was withdrawn, and its freeze lifted.
    Cancelled,
    /// The notice has expired, but these blockers keep the wallet open.
    Blocked(Blockers),
    /// This amount is waiting for the owner to claim it.
    Unclaimed(Amount),
}
