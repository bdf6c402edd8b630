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

use crate::catalogue;

/// Why an attempt produced no outcome. Only after [`Self::OutcomeUnknown`] may a log hold the
/// request.
///
/// It is sent as a number, so variants are only ever added at the end (A10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, thiserror::Error)]
pub enum Failure {
    /// Retry, here or at the leader.
    #[error("the shard has no leader, or the request did not reach it")]
    NoLeader,
    /// Retry with backoff.
    #[error("a queue is full")]
    Overloaded,
    /// An operator must give the shard's nodes more disk space.
    #[error("the shard's disks are nearly full")]
    DiskFull,
    /// Correct the clock of the client that generates the keys.
    #[error(
        "the key's time is more than 10 minutes ahead of the cluster's clock; if the cluster's clock is behind, an operator runs `paycore cluster accept-clock`"
    )]
    KeyFromFuture,
    /// An operator must compare the digests of the shard's replicas.
    #[error("the shard's replicas differ, and it has stopped writing")]
    Diverged,
    /// Retry over another connection.
    #[error("this server is being shut down")]
    Draining,
    /// Retry with a longer deadline.
    #[error("the deadline passed before the request was proposed")]
    DeadlinePassed,
    /// A log may hold the request. Resend it with the same key to learn the outcome.
    #[error("the outcome is not known yet")]
    OutcomeUnknown,
    /// The gateway's release is newer than the node's.
    #[error("the node cannot read the request's record")]
    InvalidRecord,
    /// Retry later.
    #[error("the channel to the payee's shard is full")]
    PeerBehind,
    /// Retry within the tenant's rate limit.
    #[error("the tenant's rate limit is exceeded")]
    RateLimited,
    /// The meta group has no leader, or its messages do not arrive.
    #[error("the shard has not heard from the meta group for an hour")]
    TablesStale,
    /// An operator must raise the feature level, once every node's release supports it.
    #[error(
        "the cluster's feature level is too low for the request; an operator raises it with `paycore cluster raise-level`"
    )]
    LevelTooLow,
    /// Retry later. The request needs an answer from the card's bank before it can be proposed.
    #[error("the card's bank does not answer")]
    BankSilent,
    /// Verify the payer, and resend the request with the proof.
    #[error("the risk engine requires proof of the payer's identity")]
    RiskChallenged,
    /// Retry later, after the manual review.
    #[error("the risk review is still pending")]
    RiskHeld,
    /// Retry later. The list would be incomplete.
    #[error("the data of feature level 1 is still being indexed")]
    ListsNotReady,
    /// Retry later. The request needs archived history.
    #[error("the request needs old history, and the archive cannot be read")]
    ArchiveUnavailable,
}

impl Failure {
    /// Every failure, in the order of their numbers.
    pub const ALL: [Self; 18] = [
        Self::NoLeader,
        Self::Overloaded,
        Self::DiskFull,
        Self::KeyFromFuture,
        Self::Diverged,
        Self::Draining,
        Self::DeadlinePassed,
        Self::OutcomeUnknown,
        Self::InvalidRecord,
        Self::PeerBehind,
        Self::RateLimited,
        Self::TablesStale,
        Self::LevelTooLow,
        Self::BankSilent,
        Self::RiskChallenged,
        Self::RiskHeld,
        Self::ListsNotReady,
        Self::ArchiveUnavailable,
    ];

    /// The public error code, which is stable for ever.
    #[must_use]
    pub const fn code(self) -> &'static str {
        match self {
            Self::NoLeader => "NO_LEADER",
            Self::Overloaded => "OVERLOADED",
            Self::DiskFull => "DISK_FULL",
            Self::KeyFromFuture => "KEY_FROM_FUTURE",
            Self::Diverged => "DIVERGED",
            Self::Draining => "DRAINING",
            Self::DeadlinePassed => "DEADLINE_PASSED",
            Self::OutcomeUnknown => "OUTCOME_UNKNOWN",
            Self::InvalidRecord => "INVALID_RECORD",
            Self::PeerBehind => "PEER_BEHIND",
            Self::RateLimited => "RATE_LIMITED",
            Self::TablesStale => "TABLES_STALE",
            Self::LevelTooLow => "LEVEL_TOO_LOW",
            Self::BankSilent => "BANK_SILENT",
            Self::RiskChallenged => "RISK_CHALLENGED",
            Self::RiskHeld => "RISK_HELD",
            Self::ListsNotReady => "LISTS_NOT_READY",
            Self::ArchiveUnavailable => "ARCHIVE_UNAVAILABLE",
        }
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
            | Self::RiskChallenged
            | Self::ListsNotReady
            | Self::ArchiveUnavailable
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
        match self {
            Self::NoLeader => 0,
            Self::Overloaded => 1,
            Self::DiskFull => 2,
            Self::KeyFromFuture => 3,
            Self::Diverged => 4,
            Self::Draining => 5,
            Self::DeadlinePassed => 6,
            Self::OutcomeUnknown => 7,
            Self::InvalidRecord => 8,
            Self::PeerBehind => 9,
            Self::RateLimited => 10,
            Self::TablesStale => 11,
            Self::LevelTooLow => 12,
            Self::BankSilent => 13,
            Self::RiskChallenged => 14,
            Self::RiskHeld => 15,
            Self::ListsNotReady => 16,
            Self::ArchiveUnavailable => 17,
        }
    }

    /// The inverse of [`Self::number`]. `None` if this release does not know the number.
    #[must_use]
    pub fn from_number(number: u8) -> Option<Self> {
        Self::ALL.get(usize::from(number)).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_number_names_its_failure() {
        for (number, failure) in (0..).zip(Failure::ALL) {
            assert_eq!(failure.number(), number);
            assert_eq!(Failure::from_number(number), Some(failure));
        }
        assert_eq!(Failure::from_number(18), None);
        assert_eq!(Failure::from_number(255), None);
    }

    #[test]
    fn the_catalogue_says_the_same_about_unknown_outcomes() {
        for failure in Failure::ALL {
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
