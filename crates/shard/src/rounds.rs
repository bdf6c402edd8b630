//! When the shards of a node seal their batches.
//!
//! An entry costs far more than a request in it. If each of many shards sealed whatever had just arrived, entries would carry a
//! request or two. So once a node has several entries in flight, its shards wait, and then seal together in one *round*. Their
//! entries share a sync and a message to each peer.
//!
//! The next round begins when this one has landed, so the pace follows the load, and an idle node waits for nothing. A shard
//! that cannot commit delays the others for [`WAIT_MAX`]; then its entries belong to an old round, and do not count.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::oneshot;

use crate::proposer::ENTRIES_IN_FLIGHT_MAX;

/// The longest wait for a round.
const WAIT_MAX: Duration = Duration::from_millis(10);

/// The rounds of one node, which its shards share.
#[derive(Clone, Debug, Default)]
pub struct Rounds(Arc<Mutex<Round>>);

#[derive(Debug, Default)]
struct Round {
    number: u64,
    in_flight: usize,
    /// At most one for each shard.
    waiting: Vec<oneshot::Sender<()>>,
}

/// Counts an entry as in flight until it is dropped.
#[derive(Debug)]
pub(crate) struct InFlight {
    rounds: Rounds,
    round: u64,
}

impl Rounds {
    /// Whether a shard may seal at once. A single busy shard always may.
    pub(crate) fn has_room(&self) -> bool {
        self.lock().has_room()
    }

    /// Counts a new entry.
    pub(crate) fn enter(&self) -> InFlight {
        let mut round = self.lock();
        round.in_flight = round.in_flight.saturating_add(1);
        InFlight { rounds: self.clone(), round: round.number }
    }

    /// Waits for the next round. Call it only when there is no room.
    pub(crate) fn next(&self) -> impl Future<Output = ()> + Send + use<> {
        let (begin, begun) = oneshot::channel();
        self.lock().waiting.push(begin);
        let rounds = self.clone();
        async move {
            if runtime::timeout(WAIT_MAX, begun).await.is_err() {
                rounds.lock().advance();
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, Round> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Round {
    fn has_room(&self) -> bool {
        self.waiting.is_empty() && self.in_flight < ENTRIES_IN_FLIGHT_MAX
    }

    fn advance(&mut self) {
        (self.number, self.in_flight) = (self.number.wrapping_add(1), 0);
        for shard in self.waiting.drain(..) {
            let _stopped = shard.send(());
        }
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        let mut round = self.rounds.lock();
        if round.number == self.round {
            round.in_flight = round.in_flight.saturating_sub(1);
            if round.in_flight == 0 {
                round.advance();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures::poll;

    use super::*;

    fn busy() -> (Rounds, Vec<InFlight>) {
        let rounds = Rounds::default();
        let entries = std::iter::from_fn(|| rounds.has_room().then(|| rounds.enter())).collect();
        (rounds, entries)
    }

    #[tokio::test(start_paused = true)]
    async fn waiting_shards_go_together_when_the_last_entry_has_landed() {
        let (rounds, mut entries) = busy();
        let (mut first, mut second) = (pin!(rounds.next()), pin!(rounds.next()));
        entries.truncate(1);
        assert!(poll!(&mut first).is_pending());
        assert!(!rounds.has_room(), "nobody overtakes a shard that waits");
        entries.clear();
        assert!(poll!(&mut first).is_ready() && poll!(&mut second).is_ready());
    }

    #[tokio::test(start_paused = true)]
    async fn a_shard_that_cannot_commit_delays_the_others_once() {
        let (rounds, _stuck) = busy();
        let began = tokio::time::Instant::now();
        rounds.next().await;
        assert_eq!(began.elapsed(), WAIT_MAX);
        assert!(rounds.has_room());
    }
}
