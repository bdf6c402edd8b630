//! The onboarding stage of a merchant's service. It is defined here because rejections name it.

use std::fmt;

use bincode::{Decode, Encode};

/// A stage of onboarding. The stages up to [`Self::Live`] compare in the order in which they are passed.
/// The numbers are stored, and are those of the public API.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum ServiceStage {
    /// Waiting for a review.
    Applied = 1,
    /// Under review.
    Auditing,
    /// Approved, and waiting for the contract.
    ToBeSigned,
    /// Open to the merchant's testers.
    Sandbox,
    /// Open to a sample of the customers.
    Gray,
    /// Open to all customers.
    Live,
    /// Closed to new orders until it is resumed.
    Suspended,
    /// Rejected by the review.
    Rejected,
    /// Closed to new orders permanently.
    Offboarded,
}

impl ServiceStage {
    pub const ALL: [Self; 9] = [
        Self::Applied,
        Self::Auditing,
        Self::ToBeSigned,
        Self::Sandbox,
        Self::Gray,
        Self::Live,
        Self::Suspended,
        Self::Rejected,
        Self::Offboarded,
    ];

    /// Its public name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Applied => "applied",
            Self::Auditing => "auditing",
            Self::ToBeSigned => "to_be_signed",
            Self::Sandbox => "sandbox",
            Self::Gray => "gray",
            Self::Live => "live",
            Self::Suspended => "suspended",
            Self::Rejected => "rejected",
            Self::Offboarded => "offboarded",
        }
    }

    #[must_use]
    pub const fn is_final(self) -> bool {
        matches!(self, Self::Rejected | Self::Offboarded)
    }
}

impl fmt::Display for ServiceStage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
