//! Failures: attempts that produced no outcome. Unlike a rejection, a failure is not the ledger's
//! answer.
//!
//! A failure is either *not proposed* (no log holds the request) or *outcome unknown* (a log may
//! hold it). [`Failure::is_unknown`] tells them apart, and so decides whether a caller may safely
//! abandon the request.

#![warn(
    clippy::wildcard_enum_match_arm,
    reason = "every match that affects money must handle a new variant"
)]

use ledger::Deferral;
use strum::{EnumIter, FromRepr, IntoStaticStr};

use crate::catalogue;

/// Why an attempt produced no outcome. Only after [`Self::OutcomeUnknown`] may a log hold the
/// request.
///
/// It is sent as a number, so variants are only ever added at the end (A10).
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    thiserror::Error,
    EnumIter,
    IntoStaticStr,
    FromRepr,
)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE", const_into_str)]
#[repr(u8)]
pub enum Failure {
    /// Retry, here or at the leader.
    #[error("the shard has no leader, or the request did not reach it")]
    NoLeader = 0,
    /// Retry with backoff.
    #[error("a queue is full")]
    Overloaded = 1,
    /// An operator must give the shard's nodes more disk space.
    #[error("the shard's disks are nearly full")]
    DiskFull = 2,
    /// An operator must accept the jump of the machines' clocks, or repair them.
    #[error(
        "the cluster's clock is behind its machines' clocks, so the request would be dated in the past; if those are right, an operator runs `paycore cluster accept-clock`"
    )]
    KeyFromFuture = 3,
    /// An operator must compare the digests of the shard's replicas.
    #[error("the shard's replicas differ, and it has stopped writing")]
    Diverged = 4,
    /// Retry over another connection.
    #[error("this server is being shut down")]
    Draining = 5,
    /// Retry with a longer deadline.
    #[error("the deadline passed before the request was proposed")]
    DeadlinePassed = 6,
    /// A log may hold the request. Resend it with the same key to learn the outcome.
    #[error("the outcome is not known yet")]
    OutcomeUnknown = 7,
    /// The gateway's release is newer than the node's.
    #[error("the node cannot read the request's record")]
    InvalidRecord = 8,
    /// Retry later.
    #[error("the channel to the payee's shard is full")]
    PeerBehind = 9,
    /// Retry within the tenant's rate limit.
    #[error("the tenant's rate limit is exceeded")]
    RateLimited = 10,
    /// The meta group has no leader, or its messages do not arrive.
    #[error("the shard has not heard from the meta group for an hour")]
    TablesStale = 11,
    /// An operator must raise the feature level, once every node's release supports it.
    #[error(
        "the cluster's feature level is too low for the request; an operator raises it with `paycore cluster raise-level`"
    )]
    LevelTooLow = 12,
    /// Retry later. The request needs an answer from the card's bank before it can be proposed.
    #[error("the card's bank does not answer")]
    BankSilent = 13,
    /// Verify the payer, and resend the request with the proof.
    #[error("the risk check asks the payer to confirm the payment")]
    RiskChallenged = 14,
    /// Retry later, after the manual review.
    #[error("the risk check holds the payment back for now")]
    RiskHeld = 15,
    /// Retry later. The list would be incomplete.
    #[error("the data of feature level 1 is still being indexed")]
    ListsNotReady = 16,
    /// Retry later. The request needs archived history.
    #[error("the request needs old history, and the archive cannot be read")]
    ArchiveUnavailable = 17,
    /// Retry later. The cluster serves once it has raised its old data.
    #[error("the cluster is raising the data of an older release, and does not serve yet")]
    Upgrading = 18,
    /// An operator must upgrade the gateways, before or after a raise.
    #[error(
        "a running gateway does not know the feature level; restart every gateway with the new release"
    )]
    GatewayTooOld = 19,
    /// Retry later. The lost cluster may have used a card for the request, and the bank's list is not booked yet.
    #[error(
        "the cluster was restored, and cards wait until an operator has run `paycore repayment recover`"
    )]
    CardsWaiting = 20,
}

impl From<Deferral> for Failure {
    fn from(deferral: Deferral) -> Self {
        match deferral {
            Deferral::Challenge => Self::RiskChallenged,
            Deferral::Review => Self::RiskHeld,
        }
    }
}

impl Failure {
    /// The public error code, which is stable for ever.
    #[must_use]
    pub const fn code(self) -> &'static str {
        self.into_str()
    }

    /// Whether a log may hold the request. If not, it will never be applied unless it is sent
    /// again.
    #[must_use]
    pub const fn is_unknown(self) -> bool {
        match self {
            Self::OutcomeUnknown => true,
            Self::NoLeader
            | Self::Overloaded
            | Self::DiskFull
            | Self::KeyFromFuture
            | Self::Diverged
            | Self::Draining
            | Self::DeadlinePassed
            | Self::InvalidRecord
            | Self::PeerBehind
            | Self::RateLimited
            | Self::TablesStale
            | Self::LevelTooLow
            | Self::BankSilent
            | Self::CardsWaiting
            | Self::RiskChallenged
            | Self::ListsNotReady
            | Self::ArchiveUnavailable
            | Self::Upgrading
            | Self::GatewayTooOld
            | Self::RiskHeld => false,
        }
    }

    /// The catalogue entry for this failure. A test checks that every failure has one.
    #[must_use]
    pub fn entry(self) -> &'static catalogue::Entry {
        catalogue::find(self.code()).expect("every failure is in the catalogue")
    }

    /// Its number in the cluster's replies.
    #[must_use]
    pub const fn number(self) -> u8 {
        self as u8
    }
}

#[cfg(test)]
mod tests {
    use strum::IntoEnumIterator as _;

    use super::*;

    #[test]
    fn every_number_names_its_failure() {
        for (number, failure) in (0..).zip(Failure::iter()) {
            assert_eq!(failure.number(), number);
            assert_eq!(Failure::from_repr(number), Some(failure));
        }
        assert_eq!(Failure::from_repr(21), None);
        assert_eq!(Failure::from_repr(255), None);
    }

    #[test]
    fn the_catalogue_says_the_same_about_unknown_outcomes() {
        for failure in Failure::iter() {
            let kind = failure.entry().kind;
            assert_eq!(
                failure.is_unknown(),
                kind == catalogue::Kind::Unknown,
                "{}",
                failure.code()
            );
        }
    }
}
