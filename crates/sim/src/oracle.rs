//! The oracle records every request, its outcome, and what every read showed. It reports
//! contradictions as they occur.
//!
//! Requests are stored by key. Of several that share a key, only one may take effect, and the
//! others must get `KeyReused`.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ledger::{
    AccountId, AccountKind, Command, OrderId, Outcome, Rejection, Request, ScopedKey, Time,
};

use crate::accounts::is_spare;

/// The maximum number of violations kept. Only the first few are useful.
const BROKEN_MAX: usize = 64;

/// A request, and what is known of it.
#[derive(Clone, Debug)]
pub(crate) struct Promise {
    pub(crate) request: Request,
    /// Its outcome, once a client has received one.
    pub(crate) outcome: Option<Outcome>,
    /// Every attempt was reported as certainly not done, and the client abandoned the request.
    pub(crate) is_given_up: bool,
}

impl Promise {
    /// Whether its client still waits for an outcome.
    pub(crate) fn is_open(&self) -> bool {
        self.outcome.is_none() && !self.is_given_up
    }

    /// Whether the ledger may omit this outcome from its records, because a retry always gets the
    /// same rejection anyway. That applies to a late action on an envelope, offer, service order or
    /// charge, and to a release of money that is no longer in suspense or unclaimed.
    fn may_be_unwritten(&self) -> bool {
        let late = [Rejection::EnvelopeEmpty, Rejection::EnvelopeExpired, Rejection::OfferEnded];
        let is_repayment = |order: &OrderId| order.kind() == Some(AccountKind::Repayment);
        let is_released = self.outcome == Some(Err(Rejection::OrderNotPayable))
            && matches!(&self.request.command, Command::Act { order, .. } if is_repayment(order));
        let is_unclaimed = |order: &OrderId| order.kind() == Some(AccountKind::Unclaimed);
        let is_gone = self.outcome == Some(Err(Rejection::OrderNotFound))
            && matches!(&self.request.command, Command::Act { order, .. } if is_unclaimed(order));
        let is_over = matches!(
            self.outcome,
            Some(Err(Rejection::ServiceOrderState { .. } | Rejection::ChargeUnpaid))
        );
        is_over
            || is_released
            || is_gone
            || late.into_iter().any(|late| self.outcome == Some(Err(late)))
    }

    /// Whether it was rejected because its key belongs to another request.
    pub(crate) fn is_refused_its_key(&self) -> bool {
        self.outcome == Some(Err(Rejection::KeyReused))
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct AccountRead {
    pub(crate) account: AccountId,
    /// The last entry that the ledger had applied.
    pub(crate) index: u64,
    pub(crate) posted: i128,
}

/// A lower bound for all later reads of a shard.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Floor {
    /// The highest index that a client has seen.
    pub(crate) index: u64,
    /// The latest log time that a client has seen.
    pub(crate) time: Time,
}

/// The share that each envelope paid to each receiver.
pub(crate) type Shares = BTreeMap<(OrderId, AccountId), u32>;

/// A handle to the oracle. Clones share its state.
#[derive(Clone, Default)]
pub(crate) struct Oracle(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    promises: BTreeMap<ScopedKey, Vec<Promise>>,
    floors: BTreeMap<u16, Floor>,
    sights: Vec<AccountRead>,
    envelopes: Vec<OrderId>,
    shares: Shares,
    broken: Vec<String>,
    ends: BTreeMap<String, u64>,
    replayed: u64,
    in_sessions: u64,
    full: u64,
}

impl Oracle {
    /// Registers a request before it is sent.
    pub(crate) fn asks(&self, request: &Request) {
        let mut state = self.lock();
        let promises = state.promises.entry(request.scoped_key()).or_default();
        if promises.iter().all(|promise| promise.request != *request) {
            let (request, outcome) = (request.clone(), None);
            promises.push(Promise { request, outcome, is_given_up: false });
        }
    }

    /// Records an attempt's outcome, and compares it with earlier ones.
    pub(crate) fn heard(&self, request: &Request, outcome: Outcome, replayed: bool) {
        let mut state = self.lock();
        state.replayed = state.replayed.saturating_add(u64::from(replayed));
        if let Ok(posted) = outcome {
            let floor = state.floors.entry(posted.transfer.shard).or_default();
            floor.index = floor.index.max(posted.transfer.index);
            floor.time = floor.time.max(posted.at);
        }
        let key = request.scoped_key();
        let mut promises = state.promises.get_mut(&key).into_iter().flatten();
        let Some(promise) = promises.find(|promise| promise.request == *request) else { return };
        let first = *promise.outcome.get_or_insert(outcome);
        if promise.is_given_up {
            let what = format!("A4: {key:?} was reported as not done, and then got {outcome:?}");
            state.broken.push(what);
        }
        if first != outcome {
            state.broken.push(format!("A4: {key:?} was {first:?}, and then {outcome:?}"));
        }
    }

    /// Records an envelope that was created and paid.
    pub(crate) fn sent(&self, envelope: OrderId) {
        self.lock().envelopes.push(envelope);
    }

    pub(crate) fn envelopes(&self, most: usize) -> Vec<OrderId> {
        self.lock().envelopes.iter().rev().take(most).copied().collect()
    }

    /// Records a receiver's share of an envelope. It must be the same for every claim (I5).
    pub(crate) fn gave(&self, request: &Request, share: u32) {
        let Command::Act { order, action } = &request.command else { return };
        if order.kind() != Some(AccountKind::Envelope) {
            return;
        }
        let Some(receiver) = products::envelope::receiver(action) else { return };
        let mut state = self.lock();
        let first = *state.shares.entry((*order, receiver)).or_insert(share);
        if first != share || share == 0 {
            let what = format!("I5: {order} gave {receiver} {first}, and then {share}");
            state.broken.push(what);
        }
    }

    pub(crate) fn shares(&self) -> Shares {
        self.lock().shares.clone()
    }

    /// Records that a request was abandoned, after every attempt was reported as certainly not
    /// done. It must never take effect.
    pub(crate) fn gives_up(&self, request: &Request) {
        let mut state = self.lock();
        let promises = state.promises.get_mut(&request.scoped_key()).into_iter().flatten();
        for promise in promises.filter(|promise| promise.request == *request) {
            promise.is_given_up = true;
        }
    }

    /// The current lower bound for reads of a shard.
    pub(crate) fn floor(&self, shard: u16) -> Floor {
        self.lock().floors.get(&shard).copied().unwrap_or_default()
    }

    /// Records a read that returned `after`, and checks it against the bound from when it began.
    pub(crate) fn saw(&self, shard: u16, before: Floor, after: Floor) {
        let mut state = self.lock();
        if after.index < before.index || after.time < before.time {
            state.broken.push(format!("read: shard {shard} showed {after:?} after {before:?}"));
        }
        let floor = state.floors.entry(shard).or_default();
        floor.index = floor.index.max(after.index);
        floor.time = floor.time.max(after.time);
    }

    pub(crate) fn saw_account(&self, sight: AccountRead) {
        self.lock().sights.push(sight);
    }

    /// All recorded reads of accounts.
    pub(crate) fn sights(&self) -> Vec<AccountRead> {
        self.lock().sights.clone()
    }

    /// Counts a `DISK_FULL` failure.
    pub(crate) fn heard_full(&self) {
        let mut state = self.lock();
        state.full = state.full.saturating_add(1);
    }

    /// The number of `DISK_FULL` failures.
    pub(crate) fn full(&self) -> u64 {
        self.lock().full
    }

    pub(crate) fn report_violation(&self, what: String) {
        let mut state = self.lock();
        if state.broken.len() < BROKEN_MAX {
            state.broken.push(what);
        }
    }

    /// Counts an ending of a workload that the model cannot derive.
    pub(crate) fn ended(&self, work: impl std::fmt::Display, how: &str) {
        let mut state = self.lock();
        let count = state.ends.entry(format!("{work}:{how}")).or_default();
        *count = count.saturating_add(1);
    }

    /// The count of each ending, under names like `password:locked`.
    pub(crate) fn ends(&self) -> BTreeMap<String, u64> {
        self.lock().ends.clone()
    }

    /// The spare accounts that clients have opened.
    pub(crate) fn spares(&self) -> Vec<AccountId> {
        let state = self.lock();
        let opened = state.promises.values().flatten().filter_map(|promise| {
            let Command::Open { account, .. } = promise.request.command else { return None };
            promise.outcome?.ok().map(|_| account)
        });
        opened.filter(|account| is_spare(*account)).collect()
    }

    pub(crate) fn broken(&self) -> Vec<String> {
        self.lock().broken.clone()
    }

    /// All requests, grouped by key.
    pub(crate) fn promises(&self) -> Vec<Vec<Promise>> {
        self.lock().promises.values().cloned().collect()
    }

    /// Up to `most` posted transfers that may be reversed. Those of spare accounts are excluded,
    /// because their clients will close them.
    pub(crate) fn posted(&self, most: usize) -> Vec<(Command, ledger::Posted)> {
        let state = self.lock();
        let promises = state.promises.values().rev().flatten();
        let posted = promises.filter_map(|promise| {
            let Promise { request: Request { command, .. }, outcome, .. } = promise;
            let is_transfer = if let Command::Transfer { debit, credit, .. } = command {
                !is_spare(*debit) && !is_spare(*credit)
            } else {
                matches!(command, Command::MultiTransfer { .. })
            };
            is_transfer.then_some((command.clone(), (*outcome)?.ok()?))
        });
        posted.take(most).collect()
    }

    /// A request with a stored outcome of its own, selected by the random number `draw`.
    pub(crate) fn known(&self, draw: u64) -> Option<(Request, Outcome)> {
        let state = self.lock();
        let promises = state.promises.values().flatten();
        let known: Vec<&Promise> = promises
            .filter(|promise| promise.outcome.is_some())
            .filter(|promise| !promise.is_refused_its_key() && !promise.may_be_unwritten())
            .collect();
        let count = u64::try_from(known.len()).unwrap_or(u64::MAX);
        let at = usize::try_from(draw.checked_rem(count)?).ok()?;
        let promise = known.get(at)?;
        Some((promise.request.clone(), promise.outcome?))
    }

    /// The number of requests with an outcome.
    pub(crate) fn acknowledged(&self) -> u64 {
        self.count(|promise| promise.outcome.is_some())
    }

    pub(crate) fn given_up(&self) -> u64 {
        self.count(|promise| promise.is_given_up)
    }

    pub(crate) fn replayed(&self) -> u64 {
        self.lock().replayed
    }

    pub(crate) fn heard_in_session(&self) {
        let mut state = self.lock();
        state.in_sessions = state.in_sessions.saturating_add(1);
    }

    pub(crate) fn in_sessions(&self) -> u64 {
        self.lock().in_sessions
    }

    fn count(&self, which: impl Fn(&Promise) -> bool) -> u64 {
        let state = self.lock();
        let found = state.promises.values().flatten().filter(|promise| which(promise));
        u64::try_from(found.count()).unwrap_or(u64::MAX)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
