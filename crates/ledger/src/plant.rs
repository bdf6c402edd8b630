//! Planted bugs, which check that the tests detect real faults.
//!
//! They exist only in a build with the feature `planted`, where a process enables at most one at
//! startup. In every other build [`Plant::is_on`] is a constant `false`, so their code is compiled
//! out. The list is in this crate because every crate with a planted bug depends on it.

use std::fmt;
use std::str::FromStr;
#[cfg(feature = "planted")]
use std::sync::OnceLock;

use strum::{EnumIter, IntoEnumIterator as _, IntoStaticStr};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum Plant {
    /// The log never syncs.
    SkipSync,
    /// The log reports entries as durable before it has written them.
    AcknowledgeUnwritten,
    /// A vote is granted without being persisted.
    VoteUnwritten,
    /// A log with corruption in the middle is truncated there.
    CutCorruptMiddle,
    /// A node whose disk has lost data is accepted by its peers.
    TrustAnyDisk,
    /// Outcomes that have left memory are ignored.
    DropOutcomes,
    /// Rejections are not stored.
    ForgetRejections,
    /// A key's lookup skips history before the key's timestamp, with no allowance for clock skew.
    SkewedKeys,
    /// A channel's cursor advances only when the next message arrives.
    CursorApart,
    /// A duplicate message is applied again.
    ApplyTwice,
    /// A relay skips unacknowledged messages, and the receiver accepts the gap.
    SkipGap,
    /// A refused payment is answered as credited.
    LoseRefusal,
    /// A new leader does not relay the messages that earlier leaders left undelivered.
    ForgetUnread,
    /// The leader serves reads without confirming its leadership.
    PlainRead,
    /// An abandoned frame's number is reused for the next frame.
    StaleWaiter,
    /// A hold reserves one minor unit too little.
    HoldOffByOne,
    /// A hold expires only by its timer, and not when a command names it.
    DeadlineByTimer,
    /// Apply reads the wall clock.
    WallClock,
    /// A gateway resends under a new key after its stream broke.
    RecallAfresh,
    /// A gateway reports requests in flight on a broken stream as not proposed.
    ForgetFlight,
    /// A gateway matches a stream's answers to its frames by order of arrival.
    AnswerInTurn,
    /// A gateway reports a request that is in flight at its deadline as not proposed.
    ExpireFlight,
    /// The SDK trusts a "not proposed" answer to a frame that it had already sent on a broken
    /// stream.
    TrustResent,
    /// An envelope does not check whether a receiver already has a share.
    SecondShare,
    /// A late claim is refused without a search of the volumes for its key.
    RefuseUsedKey,
    /// The leader's cache of ended envelopes forgets who has a share.
    ForgetReceivers,
    /// A bank call that is still in progress is treated as declined.
    SilenceIsNo,
    /// A charge does not count earlier refunds.
    EndlessRefunds,
    /// A service order that is paid can be collected again.
    CollectTwice,
    /// A service order's total is lowered during a collection attempt.
    ModifyInFlight,
    /// A service order is marked as paid elsewhere during a collection attempt.
    SyncInFlight,
    /// A freeze of a score's benefits takes effect during an appeal.
    FreezeDespiteAppeal,
    /// The leader confirms a read with the acknowledgement of a request that it sent before the read.
    LateAcknowledgement,
    /// A repayment counts on the date of its credit line's last step.
    StaleCreditDate,
    /// A purchase that its payee's shard returned becomes debt.
    BillReturnedPurchase,
    /// A closed credit line keeps its limit, and continues to lend.
    LendAfterClosing,
    /// A gateway tells a merchant that a payment code was rejected, and leaves the charge payable.
    LeaveChargeOpen,
    /// A gateway keeps the view of an open envelope as if the envelope had ended.
    StaleView,
    /// A gateway trusts its cached sessions after their lease has ended.
    EndlessLease,
    /// A new leader does not wait for the leases that its predecessor granted.
    ForgetLeases,
    /// A group keeps serving its shards after its seal.
    ServeSealed,
    /// A group restarts from each shard's newest checkpoint, although they are of different entries.
    MixCheckpoints,
    /// A group that starts does not look for messages that already wait between its shards.
    ForgetChannels,
    /// A sealed group's log is dropped before its successors have a checkpoint.
    RetireEarly,
    /// Only the leader of a sealed group delivers its seal, even if it cannot reach a replica.
    LeaveSealToLeader,
    /// A shard prepares a transaction's debit, and does not hold the funds.
    PrepareWithoutHold,
    /// An account can be closed while a prepared leg credits it.
    CloseWhilePrepared,
    /// A shard that has waited 200 ms for a transaction's decision releases its part.
    AbortAlone,
    /// An archive object is logged without being read back.
    TrustUpload,
    /// A block that the archive does not give counts as empty.
    SkipUnreadable,
    /// An original that the archive does not give counts as absent.
    MissOriginal,
    /// A device signature is accepted after its expiry.
    LateSignature,
    /// A signature also counts for the requests that follow its own.
    LastingSignature,
    /// A new password leaves the device keys.
    KeepDeviceKeys,
    /// The risk rules do not count a payment to another shard.
    UncountedPayments,
    /// A challenge is stored as its key's outcome.
    FinalChallenge,
}

impl Plant {
    /// Whether this build has the planted bugs.
    pub const ARE_BUILT_IN: bool = cfg!(feature = "planted");

    /// Its name in `PAYCORE_PLANT`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.into_str()
    }

    #[cfg(feature = "planted")]
    #[must_use]
    pub fn is_on(self) -> bool {
        CHOSEN.get() == Some(&self)
    }

    /// Always false without the feature `planted`.
    #[cfg(not(feature = "planted"))]
    #[inline]
    #[must_use]
    pub const fn is_on(self) -> bool {
        false
    }

    /// Enables the bug that `PAYCORE_PLANT` names, if that is set.
    ///
    /// # Panics
    /// If no bug has this name.
    #[cfg(feature = "planted")]
    #[expect(clippy::disallowed_methods, reason = "a planted bug breaks determinism on purpose")]
    pub fn choose() {
        if let Ok(name) = std::env::var("PAYCORE_PLANT") {
            let plant: Self = name.parse().expect("PAYCORE_PLANT names a bug");
            CHOSEN.get_or_init(|| plant);
        }
    }
}

#[cfg(feature = "planted")]
static CHOSEN: OnceLock<Plant> = OnceLock::new();

impl fmt::Display for Plant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("no bug is called {0:?}")]
pub struct NoSuchPlant(pub String);

impl FromStr for Plant {
    type Err = NoSuchPlant;

    fn from_str(name: &str) -> Result<Self, NoSuchPlant> {
        Self::iter().find(|plant| plant.name() == name).ok_or_else(|| NoSuchPlant(name.to_owned()))
    }
}

/// The wall-clock jitter for [`Plant::WallClock`].
#[cfg(feature = "planted")]
#[expect(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "a planted bug breaks determinism on purpose"
)]
pub(crate) fn wall_clock_ms() -> u64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    let nanos = since.map_or(0, |since| since.subsec_nanos());
    u64::from(nanos) % 3
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_bug_has_a_name_of_its_own_and_none_is_on() {
        for plant in Plant::iter() {
            assert_eq!(plant.name().parse(), Ok(plant));
            assert!(!plant.is_on());
        }
        assert_eq!("none".parse::<Plant>(), Err(NoSuchPlant("none".to_owned())));
    }
}
