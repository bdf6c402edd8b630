//! When the groups of a thread seal their batches.
//!
//! An entry costs far more than a request in it. If each of many groups sealed whatever had just arrived, entries would carry a
//! request or two. So once a thread has several entries in flight, its groups wait, and then seal together in one *round*. Their
//! entries share a sync and a message to each peer.
//!
//! The next round begins when this one has landed, so the pace follows the load, and an idle node waits for nothing. If several
//! groups wait, it begins a little later: the landed entries have just sent cross-shard messages, which would otherwise miss it.
//! While groups wait, those messages too are held until the round has landed, so that one message carries all that go to a node.
//!
//! A group that cannot commit delays the others for [`WAIT_MAX`]; then its entries belong to an old round, and do not count.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use runtime::Instant;
use tokio::sync::oneshot;

use crate::proposer::ENTRIES_IN_FLIGHT_MAX;

/// The longest wait for a round. It must outlast a round on a saturated node, or entries shrink just when they cost most.
const WAIT_MAX: Duration = Duration::from_millis(40);

/// The gap between two rounds is half the duration of the first round, up to this maximum. Timers
/// are too coarse for a gap below the minimum.
const GAP_MAX: Duration = Duration::from_millis(8);
const GAP_MIN: Duration = Duration::from_millis(1);

/// With fewer waiting groups there is little to share, and no gap.
const GAP_GROUPS_MIN: usize = 3;

/// Caps a gap at the maximum. `None` if it is below the minimum.
pub(crate) fn bounded_gap(wanted: Duration) -> Option<Duration> {
    Some(wanted.min(GAP_MAX)).filter(|gap| *gap >= GAP_MIN)
}

/// The rounds of one thread, which its groups share.
#[derive(Clone, Debug, Default)]
pub struct Rounds(Arc<Mutex<Round>>);

#[derive(Debug, Default)]
struct Round {
    number: u64,
    in_flight: usize,
    /// When its first entry was sealed.
    began: Option<Instant>,
    /// At most one per group. The group that is sent a gap waits it out, and then begins the round
    /// for all of them.
    waiting: Vec<oneshot::Sender<Option<Duration>>>,
    /// The relays that wait for it to land, at most one per group. Dropping a sender wakes its relay.
    relays: Vec<oneshot::Sender<()>>,
}

/// Counts an entry as in flight until it is dropped.
#[derive(Debug)]
pub(crate) struct InFlight {
    rounds: Rounds,
    round: u64,
    since: Instant,
}

impl InFlight {
    /// Measured by the runtime's clock, which a simulation controls.
    pub(crate) fn elapsed(&self) -> Duration {
        self.since.elapsed()
    }
}

impl Rounds {
    /// Whether a group may seal at once. A single busy group always may.
    pub(crate) fn has_room(&self) -> bool {
        self.lock().has_room()
    }

    /// Counts a new entry.
    pub(crate) fn enter(&self) -> InFlight {
        let mut round = self.lock();
        round.in_flight = round.in_flight.saturating_add(1);
        round.began.get_or_insert_with(Instant::now);
        InFlight { rounds: self.clone(), round: round.number, since: Instant::now() }
    }

    /// Waits for the next round. Call it only when there is no room.
    pub(crate) fn next(&self) -> impl Future<Output = ()> + Send + use<> {
        let (begin, begun) = oneshot::channel();
        let mut round = self.lock();
        round.waiting.push(begin);
        let (rounds, number) = (self.clone(), round.number);
        async move {
            if let Ok(Ok(Some(gap))) = runtime::timeout(WAIT_MAX, begun).await {
                runtime::sleep(gap).await;
            }
            rounds.end(number);
        }
    }

    /// Waits until this round has landed or is given up. `None` unless it is in flight and a group waits for the next.
    pub(crate) fn landing(&self) -> Option<impl Future<Output = ()> + Send + use<>> {
        let mut round = self.lock();
        if round.in_flight == 0 || round.waiting.is_empty() {
            return None;
        }
        let (relay, landed) = oneshot::channel();
        round.relays.push(relay);
        let (rounds, number) = (self.clone(), round.number);
        Some(async move {
            if runtime::timeout(WAIT_MAX, landed).await.is_err() {
                rounds.end(number);
            }
        })
    }

    /// Begins the next round, unless another group has.
    fn end(&self, number: u64) {
        let mut round = self.lock();
        if round.number == number {
            round.advance();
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

    fn landed(&mut self) {
        self.relays.clear();
        let took = self.began.map(|began| Instant::now().saturating_duration_since(began));
        let gap = took
            .and_then(|took| bounded_gap(took.checked_div(2)?))
            .filter(|_| self.waiting.len() >= GAP_GROUPS_MIN);
        if gap.is_none() || self.waiting.remove(0).send(gap).is_err() {
            self.advance();
        }
    }

    fn advance(&mut self) {
        (self.number, self.in_flight, self.began) = (self.number.wrapping_add(1), 0, None);
        self.relays.clear();
        for group in self.waiting.drain(..) {
            let _stopped = group.send(None);
        }
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        let mut round = self.rounds.lock();
        if round.number == self.round {
            round.in_flight = round.in_flight.saturating_sub(1);
            if round.in_flight == 0 {
                round.landed();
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
    async fn waiting_groups_go_together_when_the_last_entry_has_landed() {
        let (rounds, mut entries) = busy();
        let (mut first, mut second) = (pin!(rounds.next()), pin!(rounds.next()));
        entries.truncate(1);
        assert!(poll!(&mut first).is_pending());
        assert!(!rounds.has_room(), "no group overtakes one that waits");
        entries.clear();
        assert!(poll!(&mut first).is_ready() && poll!(&mut second).is_ready());
    }

    #[tokio::test(start_paused = true)]
    async fn relays_wait_for_the_last_entry_only_while_groups_do() {
        let (rounds, mut entries) = busy();
        assert!(rounds.landing().is_none(), "a single busy group sends at once");
        let _waiting = [(); GAP_GROUPS_MIN].map(|()| rounds.next());
        let mut landing = pin!(rounds.landing().unwrap());
        tokio::time::advance(Duration::from_millis(6)).await;
        entries.truncate(1);
        assert!(poll!(&mut landing).is_pending());
        entries.clear();
        assert!(poll!(&mut landing).is_ready());
        assert!(!rounds.has_room() && rounds.landing().is_none(), "the gap is for messages");
    }

    #[tokio::test(start_paused = true)]
    async fn many_waiting_groups_leave_a_gap_for_messages() {
        let (rounds, entries) = busy();
        let waiting = futures::future::join_all([(); GAP_GROUPS_MIN].map(|()| rounds.next()));
        tokio::time::advance(Duration::from_millis(6)).await;
        drop(entries);
        assert!(!rounds.has_room(), "a group that gets work in the gap joins the round");
        let landed = tokio::time::Instant::now();
        waiting.await;
        assert_eq!(landed.elapsed(), Duration::from_millis(3));
        assert!(rounds.has_room());
    }

    #[tokio::test(start_paused = true)]
    async fn a_group_that_cannot_commit_delays_the_others_once() {
        let (rounds, _stuck) = busy();
        let began = tokio::time::Instant::now();
        let next = rounds.next();
        futures::future::join(next, rounds.landing().unwrap()).await;
        assert_eq!(began.elapsed(), WAIT_MAX);
        assert!(rounds.has_room());
        let _waiting = rounds.next();
        assert!(rounds.landing().is_none(), "the stuck entries hold no further message");
    }
}
