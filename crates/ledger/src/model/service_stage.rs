//! The onboarding stage of a merchant's service. It is defined here because rejections name it.

use std::fmt;

use bincode::{Decode, Encode};
use strum::{EnumIter, IntoStaticStr, VariantArray};

/// A stage of onboarding. The stages up to [`Self::Live`] compare in the order in which they are passed.
/// The numbers are stored, and are those of the public API.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Encode,
    Decode,
    EnumIter,
    VariantArray,
    IntoStaticStr,
)]
#[strum(serialize_all = "snake_case", const_into_str)]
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
    /// Its public name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.into_str()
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
