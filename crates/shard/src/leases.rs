//! The shard's side of the leases under which gateways cache sessions and merchant keys (`gateway/src/leases.rs`).
//!
//! A lease is a linearizable read of the shard's revocations, and runs from when the gateway asked. So every lease that misses a
//! revocation began before that was committed, and has ended one lease after any replica applied it. The leader need not know who
//! has a lease: until then it withholds the outcome of every request that may have caused the revocation.
//!
//! That covers a replay, a second request that finds the session gone, a new leader, and a gateway that knows nothing of leases.

use std::collections::BTreeMap;
use std::time::Duration;

use consensus::Replica;
use ledger::{Operation, Revocation, ScopedKey};
use runtime::Instant;
use wire::Reply;
use wire::limits::CREDENTIAL_LEASE_MS;

use crate::frames::Waiter;

/// A lease, and a tenth more for clocks that run at different rates.
const WAIT: Duration = Duration::from_millis(CREDENTIAL_LEASE_MS + CREDENTIAL_LEASE_MS / 10);

/// How long a lease may still run that has missed a revocation applied at this time.
pub(crate) fn time_left(applied: Instant) -> Duration {
    WAIT.saturating_sub(Instant::now().saturating_duration_since(applied))
}

/// Waits until a key's outcome may be told.
pub(crate) async fn outlast(replica: &Replica, key: &ScopedKey) {
    if Revocation::may_follow(key)
        && let Some(left) = replica.revocations().last_by(key.subject).map(time_left)
        && !left.is_zero()
    {
        runtime::sleep(left).await;
    }
}

/// The replies that wait for leases to end. Each is for a record of a frame, and waits at most [`WAIT`]. Times are the node's uptime.
#[derive(Debug, Default)]
pub(crate) struct Withheld {
    /// By the requests' subject. `None` stands for all, after revocations that are not known.
    until_ms: BTreeMap<Option<u128>, u64>,
    replies: Vec<(u64, Waiter, Operation, Reply)>,
}

impl Withheld {
    pub(crate) fn note(&mut self, revocation: Option<&Revocation>, until_ms: u64) {
        for subject in revocation.map_or([None; 3], |it| it.subjects().map(Some)) {
            let known = self.until_ms.entry(subject).or_default();
            *known = until_ms.max(*known);
        }
    }

    /// Returns whether the reply must wait, and is kept.
    #[inline]
    pub(crate) fn keep(&mut self, key: &ScopedKey, waiter: Waiter, reply: &Reply) -> bool {
        if self.until_ms.is_empty() || !Revocation::may_follow(key) {
            return false;
        }
        let until_ms = self.until_ms.get(&Some(key.subject)).max(self.until_ms.get(&None));
        self.replies.extend(until_ms.map(|until_ms| (*until_ms, waiter, key.operation, *reply)));
        until_ms.is_some()
    }

    pub(crate) fn release(&mut self, now_ms: u64) -> Vec<(Waiter, Operation, Reply)> {
        self.until_ms.retain(|_, until_ms| *until_ms >= now_ms);
        let due = self.replies.extract_if(.., |(until_ms, ..)| *until_ms < now_ms);
        due.map(|(_, waiter, operation, reply)| (waiter, operation, reply)).collect()
    }
}
