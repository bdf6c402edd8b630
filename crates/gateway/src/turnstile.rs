//! Shares a worker's thread under overload.
//!
//! A thread runs its tasks in turn, so a checkout would wait, at each of its steps, for every frame that is being read and every
//! signature that is being verified. That work therefore passes a turnstile first, which lets about two milliseconds of it through in
//! each round of the scheduler. Urgent calls never wait here, and rounds are shorter while they arrive. Refusing work is work too,
//! so refusals then take turns as well, in a queue of their own.
//!
//! Nothing is held after passing, so a slow caller delays no other. Each waiter belongs to a call in progress, which bounds them.

use std::collections::{BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use group_commit::{FairQueue, Lane, Priority};
use runtime::Instant;
use tokio::sync::oneshot;

use crate::priority::{SHED_AFTER, URGENT_FOR};

/// The work of one round. The unit is a plain request in a frame, about half a microsecond.
const ROUND: usize = 4_096;

/// The work of a round while urgent calls arrive. Each of their steps waits for one.
const SHORT_ROUND: usize = 512;

/// What other work costs in that unit.
pub(crate) const READ: usize = 4;
pub(crate) const SINGLE_CALL: usize = 32;
/// A session's frame, apart from its requests.
pub(crate) const FRAME: usize = 64;
pub(crate) const SIGNED_CALL: usize = 192;

/// Refusing work takes this many times less than doing it.
pub(crate) const CHEAPER_REFUSED: usize = 4;

/// How many turns payments get for each turn of sends.
const CLAIMS_WEIGHT: usize = 16;

/// How often the waiters are searched for those to shed.
const SWEEP_EVERY: Duration = Duration::from_millis(50);

/// A lane that is shed takes no new work, which makes refusals quick. What it has taken is refused too after this long.
const WAIT_MAX: Duration = Duration::from_secs(3);

/// The thread counts as crowded for this long after payments or sends were shed, which bridges the gap until they are again.
const CROWDED_FOR: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct Turnstile(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// The work that has passed in this round.
    passed: usize,
    waiting: FairQueue<Waiter>,
    /// The cost of this round's refusals.
    refused: usize,
    /// The refusals that wait, with their costs. Dropping a turn refuses its work.
    refusals: VecDeque<(usize, oneshot::Sender<()>)>,
    /// Whether a task begins new rounds.
    is_turning: bool,
    last_lane: Lane,
    /// Counts the times that one lane has passed after another.
    changes: u64,
    /// The lanes that take no new work.
    shed: BTreeSet<Lane>,
    urgent_until: Option<Instant>,
    crowded_until: Option<Instant>,
}

#[derive(Debug)]
struct Waiter {
    lane: Lane,
    cost: usize,
    since: Instant,
    /// [`State::changes`] when it began to wait.
    changes: u64,
    turn: oneshot::Sender<()>,
}

/// The work has waited too long beside other lanes, and is to be refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Shed;

impl Turnstile {
    /// Takes a place at once, and waits for its turn.
    pub(crate) fn pass(
        &self,
        lane: Lane,
        cost: usize,
    ) -> impl Future<Output = Result<(), Shed>> + use<> {
        wait(self.queue(lane, cost, cost))
    }

    /// Like [`Self::pass`] for a frame of claims, which gets no more of the thread than sends do. Most claims are late, and refused ones
    /// come again. If they could hold up the sends, they would keep the thread crowded, and so be refused for ever.
    pub(crate) async fn pass_claims(&self, lane: Lane, cost: usize) -> Result<(), Shed> {
        wait(self.queue(lane, cost, cost.saturating_mul(CLAIMS_WEIGHT))).await
    }

    /// Waits until the thread has time to refuse work that would have had this `cost`.
    pub(crate) async fn pass_refusal(&self, cost: usize) {
        let turn = self.queue_refusal(lock(&self.0), cost);
        let _refused = turn.await;
    }

    /// Whether payments or sends have lately been shed.
    pub(crate) fn is_crowded(&self) -> bool {
        lock(&self.0).crowded_until.is_some_and(|until| Instant::now() < until)
    }

    /// `None` if the work may go on at once. `cost` counts against the round, and `weight` against the lane's turns.
    fn queue(&self, lane: Lane, cost: usize, weight: usize) -> Option<oneshot::Receiver<()>> {
        let mut state = lock(&self.0);
        if lane.priority.is_urgent() {
            state.urgent_until = Instant::now().checked_add(URGENT_FOR);
            return None;
        }
        if state.passed < state.round() && state.waiting.is_empty() {
            state.count(lane, cost);
            return None;
        }
        if state.shed.contains(&lane) {
            return Some(self.queue_refusal(state, cost));
        }
        let (turn, waits) = oneshot::channel();
        let waiter = Waiter { lane, cost, since: Instant::now(), changes: state.changes, turn };
        state.waiting.push(lane, weight, waiter);
        self.keep_turning(state);
        Some(waits)
    }

    fn queue_refusal(
        &self,
        mut state: MutexGuard<'_, State>,
        cost: usize,
    ) -> oneshot::Receiver<()> {
        let ((turn, waits), cost) = (oneshot::channel(), cost.div_ceil(CHEAPER_REFUSED));
        if state.refusals.is_empty()
            && (state.urgent_until.is_none() || state.refused < state.round())
        {
            state.refused = state.refused.saturating_add(cost);
        } else {
            state.refusals.push_back((cost, turn));
            self.keep_turning(state);
        }
        waits
    }

    fn keep_turning(&self, mut state: MutexGuard<'_, State>) {
        if !std::mem::replace(&mut state.is_turning, true) {
            drop(state);
            let _goes_on = runtime::spawn(turn_rounds(Arc::clone(&self.0)));
        }
    }
}

async fn wait(turn: Option<oneshot::Receiver<()>>) -> Result<(), Shed> {
    match turn {
        Some(turn) => turn.await.map_err(|_dropped| Shed),
        None => Ok(()),
    }
}

/// Begins a new round each time that the thread's other tasks have run, until nothing waits.
async fn turn_rounds(state: Arc<Mutex<State>>) {
    let mut swept = Instant::now();
    loop {
        tokio::task::yield_now().await;
        let (mut state, now) = (lock(&state), Instant::now());
        state.urgent_until.take_if(|until| *until <= now);
        if now.saturating_duration_since(swept) >= SWEEP_EVERY {
            swept = now;
            state.shed(now);
        }
        state.begin_round();
        if state.waiting.is_empty() {
            state.shed.clear();
            if state.refusals.is_empty() {
                state.is_turning = false;
                return;
            }
        }
    }
}

impl State {
    fn round(&self) -> usize {
        if self.urgent_until.is_some() { SHORT_ROUND } else { ROUND }
    }

    fn count(&mut self, lane: Lane, cost: usize) {
        self.passed = self.passed.saturating_add(cost);
        if std::mem::replace(&mut self.last_lane, lane) != lane {
            self.changes = self.changes.wrapping_add(1);
        }
    }

    fn begin_round(&mut self) {
        (self.passed, self.refused) = (0, 0);
        while self.refused < self.round()
            && let Some((cost, _dropped)) = self.refusals.pop_front()
        {
            self.refused = self.refused.saturating_add(cost);
        }
        while self.passed < self.round()
            && let Some(Waiter { lane, cost, turn, .. }) = self.waiting.pop()
        {
            if turn.send(()).is_ok() {
                self.count(lane, cost);
            }
        }
    }

    /// A lane that has the thread to itself is never shed. Its first turn after another lane's is a change too.
    fn shed(&mut self, now: Instant) {
        let (changes, last_lane) = (self.changes, self.last_lane);
        let is_passed_for = |waiter: &Waiter, time| {
            now.saturating_duration_since(waiter.since) >= time
                && (waiter.lane != last_lane || changes.wrapping_sub(waiter.changes) > 1)
        };
        let late = self.waiting.iter().filter(|waiter| is_passed_for(waiter, SHED_AFTER));
        self.shed = late.map(|waiter| waiter.lane).collect();
        if self.shed.iter().any(|lane| lane.priority < Priority::View) {
            self.crowded_until = now.checked_add(CROWDED_FOR);
        }
        if !self.shed.is_empty() {
            self.waiting.remove_all(|waiter| is_passed_for(waiter, WAIT_MAX));
        }
    }
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;
    use futures::{FutureExt, StreamExt};

    use super::*;

    const SENDS: Lane = Lane::new(Priority::Bulk, 1);
    const TRANSFERS: Lane = Lane::new(Priority::Payment, 1);

    #[tokio::test(start_paused = true)]
    async fn a_backlog_is_passed_by_urgent_calls_higher_priorities_and_other_tenants() {
        let turnstile = Turnstile::default();
        let lanes = [SENDS, SENDS, SENDS, SENDS, Lane::new(Priority::Bulk, 2), TRANSFERS];
        let turns = lanes.into_iter().enumerate();
        let turns = turns.map(|(at, lane)| turnstile.pass(lane, ROUND).map(move |_| at));
        let turns = futures::stream::FuturesUnordered::from_iter(turns);
        let checkout = turnstile.pass(Lane::new(Priority::Merchant, 1), ROUND);
        assert_eq!(checkout.now_or_never(), Some(Ok(())));
        assert_eq!(turns.collect::<Vec<_>>().await, [0, 5, 1, 4, 2, 3]);
    }

    #[tokio::test(start_paused = true)]
    async fn frames_of_claims_take_turns_with_sends() {
        let turnstile = Turnstile::default();
        let turns = futures::stream::FuturesUnordered::new();
        for _ in 0..8 {
            turns.push(turnstile.pass_claims(TRANSFERS, ROUND).map(|_| "claims").boxed());
            turns.push(turnstile.pass(SENDS, ROUND).map(|_| "send").boxed());
        }
        let first: Vec<_> = turns.take(9).collect().await;
        assert!((4..=5).contains(&first.iter().filter(|it| **it == "send").count()), "{first:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn refusals_take_turns_only_beside_urgent_calls() {
        const FULL: usize = SHORT_ROUND * CHEAPER_REFUSED;
        let turnstile = Turnstile::default();
        assert!((0..4).all(|_| turnstile.pass_refusal(FULL).now_or_never().is_some()));
        turnstile.pass(Lane::new(Priority::Merchant, 1), 1).await.expect("it is urgent");
        let mut refusals = [(); 3].map(|()| Box::pin(turnstile.pass_refusal(FULL).fuse()));
        assert!(refusals.iter_mut().all(|it| it.as_mut().now_or_never().is_none()));
        let [first, _, last] = &mut refusals;
        first.await;
        assert!(last.as_mut().now_or_never().is_none(), "a round has room for one");
        last.await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_long_wait_is_shed_only_if_another_lane_was_served_meanwhile() {
        for (others, is_shed) in [(0, false), (50, true)] {
            let turnstile = Turnstile::default();
            let sends = join_all([(); 40].map(|()| turnstile.pass(SENDS, ROUND)));
            let _transfers = Vec::from_iter((0..others).map(|_| turnstile.pass(TRANSFERS, ROUND)));
            for _ in 0..4 {
                tokio::task::yield_now().await;
            }
            tokio::time::advance(SHED_AFTER).await;
            for _ in 0..4 {
                tokio::task::yield_now().await;
            }
            assert_eq!(turnstile.pass(SENDS, 1).now_or_never(), is_shed.then_some(Err(Shed)));
            assert_eq!(turnstile.is_crowded(), is_shed);
            tokio::time::advance(WAIT_MAX).await;
            assert_eq!(sends.await.last() == Some(&Err(Shed)), is_shed);
        }
    }
}
