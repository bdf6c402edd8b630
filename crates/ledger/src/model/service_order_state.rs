//! The states of a service order. They are here because a rejection names them.

use bincode::{Decode, Encode};

/// The state of a service order. The last three are final.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum ServiceOrderState {
    /// Awaiting confirmation.
    Created,
    /// The service is in use.
    Confirmed,
    /// The total is set and unpaid.
    Completed,
    /// Nothing is owed.
    Done,
    /// Cancelled, refused or fully returned.
    Revoked,
    /// Not confirmed in time.
    Expired,
}

impl ServiceOrderState {
    pub const ALL: [Self; 6] =
        [Self::Created, Self::Confirmed, Self::Completed, Self::Done, Self::Revoked, Self::Expired];

    /// Its public name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Created => "created",
            Self::Confirmed => "confirmed",
            Self::Completed => "completed",
            Self::Done => "done",
            Self::Revoked => "revoked",
            Self::Expired => "expired",
        }
    }
}
