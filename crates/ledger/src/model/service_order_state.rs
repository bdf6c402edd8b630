//! The states of a service order. They are here because a rejection names them.

use bincode::{Decode, Encode};
use strum::{EnumIter, IntoStaticStr};

/// The state of a service order. The last three are final.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "snake_case", const_into_str)]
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
    /// Its public name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.into_str()
    }
}
