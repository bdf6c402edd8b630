//! The state of one API call: a slot (`Place`) for each of its requests, until all have replies.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use group_commit::Priority;
use ledger::{
    AccountId, Answer, CredentialKind, Key, OrderId, Rejection, Request, ScopedKey, Signature,
    TenantId,
};
use runtime::Instant;
use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};
use tonic::Status;
use wire::convert::{self, FormerAccounts, Intent, Made, MovedAliases, Refusal, ViolationBudget};
use wire::proto::v1;
use wire::session::Outcomes;
use wire::status::GatewayLimit;
use wire::{Failure, Reply, status};

use super::error::{WriteError, Written};
use super::operator_write::OperatorWrite;
use crate::auth::SignedCall;
use crate::budget::Permit;
use crate::meter::{CallKind, Meter, Told};
use crate::reads::ReadResults;
use crate::trace::Traced;

/// How many of a call's refusals at one priority name their limit. Each costs more than serving a claim.
const NAMED_LIMITS_MAX: usize = 1;

/// It takes more than 500 smaller calls to fill the gateway's budget.
pub(crate) const LARGE_CALL_REQUESTS: usize = 256;

/// The state of one request of a call.
#[derive(Debug)]
enum Place {
    Waiting,
    /// The shard's reply, or a failure.
    Replied(Reply),
    Refused(Refusal),
    /// The gateway did not send it, because of this limit.
    Shed(GatewayLimit),
    /// The shard's rejection, with details that the gateway added.
    Explained(Box<v1::Rejected>),
}

/// A multi-leg transfer of a call. It is kept to explain the rejection if legs are returned.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Split {
    pub(crate) place: usize,
    pub(crate) key: ScopedKey,
    pub(crate) legs: usize,
    pub(crate) deadline: Instant,
}

impl Place {
    fn told(&self) -> Told {
        match self {
            Self::Replied(Reply::Answer(Answer { outcome: Ok(_), .. }) | Reply::Share { .. }) => {
                Told::Posted
            }
            Self::Replied(Reply::Answer(Answer { outcome: Err(_), .. })) | Self::Explained(_) => {
                Told::Rejected
            }
            Self::Replied(Reply::Failure(failure)) if !failure.is_unknown() => Told::Failed,
            Self::Replied(Reply::Failure(_)) | Self::Waiting => Told::Unknown,
            Self::Refused(Refusal::DirectoryUnread) | Self::Shed(_) => Told::Failed,
            Self::Refused(_) => Told::Refused,
        }
    }
}

/// Where a finished call is delivered.
#[derive(Debug)]
pub(crate) enum Way {
    /// To the task that awaits a unary or batch call.
    Once(oneshot::Sender<Finished>),
    /// To a session's response stream.
    Session {
        id: u64,
        /// The response stream, which `room` bounds.
        answers: mpsc::UnboundedSender<Result<FrameDone, Status>>,
        /// The frame's share of what its session may have in flight.
        room: OwnedSemaphorePermit,
    },
}

/// A session's frame that is ready to be answered.
#[derive(Debug)]
pub(crate) struct FrameDone {
    pub(crate) id: u64,
    pub(crate) requests: Option<Finished>,
    /// The outcomes of the frame's [`crate::Calls`], with their places.
    pub(crate) calls: Vec<(usize, v1::Outcome)>,
    pub(crate) reads: Option<ReadResults>,
    pub(crate) _room: OwnedSemaphorePermit,
}

impl Way {
    const fn kind(&self) -> CallKind {
        match self {
            Self::Once(_) => CallKind::Call,
            Self::Session { .. } => CallKind::Session,
        }
    }
}

/// The context of a call: its deadline, trace, payer verification and audit record.
#[derive(Clone, Debug)]
pub struct Caller {
    /// When the caller stops waiting.
    pub deadline: Instant,
    pub trace: Option<Arc<Traced>>,
    /// How the payer's identity was verified, for the risk engine.
    pub proof: Option<Arc<str>>,
    /// Set if its writes go into the audit log.
    pub operator: Option<Box<OperatorWrite>>,
    /// `None` for a step that only prepares the caller's request.
    pub sender: Option<Sender>,
    pub signature: Option<SignedCall>,
    /// Filled while the call's requests are read. `None` if none of them can name a moved alias.
    pub moved_aliases: Option<Arc<MovedAliases>>,
    /// Whether it is part of a batch, and so ranks as bulk work.
    pub is_bulk: bool,
}

/// The kind of caller that sends a request.
#[derive(Clone, Copy, Debug)]
pub struct Sender {
    /// `None` for an API key.
    pub(crate) credential: Option<CredentialKind>,
    /// Whether another caller's use of the key may send the request to a spare key.
    pub(super) may_use_spare: bool,
}

impl Sender {
    pub(crate) const API_KEY: Self = Self::new(None);

    pub(crate) const fn new(credential: Option<CredentialKind>) -> Self {
        Self { credential, may_use_spare: true }
    }

    /// Names its restricted credential in a request, if it has one.
    pub(crate) fn mark(self, intent: &mut Intent) {
        if self.credential.is_some() {
            intent.request.attach(|it| it.credential = self.credential);
        }
    }
}

impl Caller {
    /// A call whose signature is invalid must leave its key free, and so create no order for its payment.
    pub(crate) fn can_only_replay(&self) -> bool {
        self.signature() == Some(&Signature::Invalid)
    }

    pub(crate) fn signature(&self) -> Option<&Signature> {
        self.signature.as_ref().map(|it| &*it.0)
    }

    /// Whether the requests that have been read name a moved alias, and the call may use up keys.
    #[inline]
    pub(crate) fn names_moved_alias(&self) -> bool {
        self.moved_aliases.as_ref().is_some_and(|it| !it.is_empty() && !self.can_only_replay())
    }

    pub(crate) fn former_accounts(&self) -> FormerAccounts {
        self.moved_aliases.as_ref().map(|it| it.former_accounts()).unwrap_or_default()
    }

    /// For a request whose key also names something else, such as a payment code, and must not be replaced.
    pub(crate) fn without_spare_key(self) -> Self {
        Self { sender: self.sender.map(|it| Sender { may_use_spare: false, ..it }), ..self }
    }
}

impl From<Instant> for Caller {
    fn from(deadline: Instant) -> Self {
        Self {
            deadline,
            trace: None,
            proof: None,
            operator: None,
            sender: None,
            signature: None,
            moved_aliases: None,
            is_bulk: false,
        }
    }
}

/// A call whose requests wait for their replies.
#[derive(Debug)]
pub(crate) struct Call {
    /// When the caller stops waiting.
    pub deadline: Instant,
    pub begun: Instant,
    pub trace: Option<Arc<Traced>>,
    /// Whether it has so many requests that it gives way to others while its group is stalled.
    pub is_large: bool,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    places: Vec<Place>,
    /// The number of places without a reply, plus one until [`Opening::close`].
    missing: usize,
    /// Bytes of validation errors so far.
    violations: ViolationBudget,
    /// The requests that were answered `KEY_REUSED`, with their places.
    reused: Vec<(usize, Request)>,
    /// What to do once all replies are in. Set by [`Opening::close`].
    end: Option<End>,
}

#[derive(Debug)]
struct End {
    notes: Notes,
    permit: Permit,
    way: Way,
    begun: Instant,
    /// The lowest priority of the requests that were queued.
    priority: Option<Priority>,
    meter: Arc<Meter>,
}

/// What the stages after the log need to know about a call. The lists are in the order of places.
#[derive(Debug)]
struct Notes {
    /// Without its trace and its audit record.
    caller: Caller,
    made: Vec<(usize, Made)>,
    payers: Vec<(usize, AccountId)>,
    splits: Vec<Split>,
    /// The claims that a busy gateway did not know to be late.
    claims: Vec<(usize, TenantId, OrderId)>,
    /// For each payment whose card numbers were masked, a denial with the fingerprint of the whole one.
    unmasked: Vec<(usize, Request)>,
}

/// A call whose requests are being routed: it cannot finish before [`Opening::close`].
#[derive(Debug)]
pub(super) struct Opening {
    call: Arc<Call>,
    end: End,
    /// How many requests were shed, by priority.
    shed: [usize; Priority::COUNT],
}

impl Opening {
    pub(super) fn new(
        caller: impl Into<Caller>,
        requests: usize,
        permit: Permit,
        meter: Arc<Meter>,
        way: Way,
    ) -> Self {
        let places = std::iter::repeat_with(|| Place::Waiting).take(requests).collect();
        let missing = requests.saturating_add(1);
        let state = Mutex::new(State {
            places,
            missing,
            violations: ViolationBudget::default(),
            reused: Vec::new(),
            end: None,
        });
        let Caller { deadline, trace, proof, sender, signature, .. } = caller.into();
        let (begun, is_large) = (Instant::now(), requests >= LARGE_CALL_REQUESTS);
        let call = Arc::new(Call { deadline, begun, trace, is_large, state });
        let caller = Caller { proof, sender, signature, ..deadline.into() };
        let (made, payers, splits, claims, unmasked) = Default::default();
        let notes = Notes { caller, made, payers, splits, claims, unmasked };
        let end = End { notes, permit, way, begun, priority: None, meter };
        Self { call, end, shed: Default::default() }
    }

    pub(super) const fn call(&self) -> &Arc<Call> {
        &self.call
    }

    /// Whether the deadline had already passed when the call was opened. The link checks it again
    /// before sending.
    pub(super) fn is_late(&self) -> bool {
        self.call.deadline <= self.end.begun
    }

    /// Takes a share of the budget for one more request.
    #[must_use]
    pub(super) fn grow(&mut self, tenant: TenantId, priority: Priority, bytes: usize) -> bool {
        self.end.permit.grow(tenant, priority, bytes)
    }

    pub(super) fn note_queued(&mut self, priority: Priority) {
        self.end.priority = self.end.priority.max(Some(priority));
    }

    /// Refuses a request under overload.
    #[cold]
    pub(super) fn shed(&mut self, place: usize, priority: Priority, limit: GatewayLimit) {
        let with = self.next_shed(priority, limit);
        self.call.lock().put(place, with);
    }

    fn next_shed(&mut self, priority: Priority, limit: GatewayLimit) -> Place {
        let count = priority.of_mut(&mut self.shed);
        *count = count.saturating_add(1);
        if *count <= NAMED_LIMITS_MAX {
            Place::Shed(limit)
        } else {
            Place::Replied(Reply::Failure(Failure::Overloaded))
        }
    }

    /// Keeps what the record of the request at `place` leaves out. Call it in ascending order of places.
    pub(super) fn note(&mut self, place: usize, made: Option<Made>, payer: Option<AccountId>) {
        self.end.notes.made.extend(made.map(|made| (place, made)));
        self.end.notes.payers.extend(payer.map(|payer| (place, payer)));
    }

    pub(super) fn note_unmasked(&mut self, place: usize, request: Request) {
        self.end.notes.unmasked.push((place, request));
    }

    pub(super) fn note_claim(&mut self, place: usize, tenant: TenantId, envelope: OrderId) {
        self.end.notes.claims.push((place, tenant, envelope));
    }

    #[cold]
    pub(super) fn note_split(&mut self, place: usize, key: ScopedKey, legs: usize) {
        self.end.notes.splits.push(Split { place, key, legs, deadline: self.call.deadline });
    }

    pub(super) fn refuse(&self, place: usize, refusal: Refusal) {
        let mut state = self.call.lock();
        let refusal = state.violations.bound(refusal);
        state.put(place, Place::Refused(refusal));
        Call::finish(state);
    }

    /// Refuses all requests under overload.
    pub(super) fn shed_all(mut self, priority: Priority, limit: GatewayLimit) {
        let call = Arc::clone(&self.call);
        let mut state = call.lock();
        for place in 0..state.places.len() {
            state.put(place, self.next_shed(priority, limit));
        }
        drop(state);
        self.close();
    }

    /// Marks every request as queued or refused, so that the call can finish.
    pub(super) fn close(self) {
        for (priority, count) in
            Priority::ALL.into_iter().zip(self.shed).filter(|(_, count)| *count > 0)
        {
            self.end.meter.shed(priority, count);
        }
        let mut state = self.call.lock();
        state.end = Some(self.end);
        state.missing = state.missing.saturating_sub(1);
        Call::finish(state);
    }
}

impl State {
    /// Stores a reply, unless the place already has one.
    fn put(&mut self, place: usize, with: Place) {
        if let Some(at @ Place::Waiting) = self.places.get_mut(place) {
            *at = with;
            self.missing = self.missing.saturating_sub(1);
        }
    }
}

/// A call that waits for this many replies, for the tests of links.
#[cfg(test)]
pub(crate) fn test_call(
    requests: usize,
    deadline: Instant,
) -> (Arc<Call>, oneshot::Receiver<Finished>) {
    let (to, finished) = oneshot::channel();
    let permit = Permit::empty(crate::budget::Budget::new(100, 100));
    let opening = Opening::new(deadline, requests, permit, Arc::default(), Way::Once(to));
    let call = Arc::clone(opening.call());
    opening.close();
    (call, finished)
}

impl Call {
    /// Hands back a request that is about to be answered `KEY_REUSED`. Keeping a copy of every request would slow all batches.
    #[cold]
    pub(crate) fn note_reused(&self, place: usize, request: Request) {
        self.lock().reused.push((place, request));
    }

    pub(crate) fn reply(&self, replies: impl IntoIterator<Item = (usize, Reply)>) {
        let mut state = self.lock();
        for (place, reply) in replies {
            state.put(place, Place::Replied(reply));
        }
        Self::finish(state);
    }

    fn finish(mut state: MutexGuard<'_, State>) {
        if state.missing > 0 {
            return;
        }
        let Some(End { notes, permit, way, begun, priority, meter }) = state.end.take() else {
            return;
        };
        let places = std::mem::take(&mut state.places);
        let reused = std::mem::take(&mut state.reused);
        drop(state);
        let took = begun.elapsed();
        meter.answered(way.kind(), took, places.iter().map(Place::told));
        if let Some(priority) = priority {
            meter.waited(priority, took);
        }
        let finished = Finished { places, notes, reused, spare_key: None, _held: permit };
        // A send fails only if the caller has disconnected.
        match way {
            Way::Once(to) => drop(to.send(finished)),
            Way::Session { id, answers, room } => {
                drop(answers.send(Ok(FrameDone {
                    id,
                    requests: Some(finished),
                    calls: Vec::new(),
                    reads: None,
                    _room: room,
                })));
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("nothing panics while it holds a call")
    }
}

/// A shard's reply, or an outcome that the gateway wrote.
type ReplyOrOutcome = Result<Reply, Box<v1::Outcome>>;

/// A call that has all its replies. It holds its budget until it is dropped, because a slow
/// reader's replies take memory too.
#[derive(Debug)]
pub(crate) struct Finished {
    places: Vec<Place>,
    notes: Notes,
    reused: Vec<(usize, Request)>,
    spare_key: Option<Key>,
    _held: Permit,
}

impl Finished {
    pub(crate) const fn has_splits(&self) -> bool {
        !self.notes.splits.is_empty()
    }

    /// The multi-leg transfers that have a reply.
    pub(crate) fn splits(&self) -> impl Iterator<Item = (Split, Reply)> {
        self.notes.splits.iter().filter_map(|split| {
            let Place::Replied(reply) = self.places.get(split.place)? else { return None };
            Some((*split, *reply))
        })
    }

    /// The envelopes that its noted claims have found ended.
    pub(super) fn ended_envelopes(&self) -> impl Iterator<Item = (TenantId, OrderId)> {
        self.notes.claims.iter().filter_map(|&(place, tenant, envelope)| {
            let Place::Replied(reply) = self.places.get(place)? else { return None };
            let why = reply.answer()?.outcome.err()?;
            matches!(why, Rejection::EnvelopeEmpty | Rejection::EnvelopeExpired)
                .then_some((tenant, envelope))
        })
    }

    pub(super) const fn has_reused_keys(&self) -> bool {
        !self.reused.is_empty()
    }

    /// The caller, and its requests that were answered `KEY_REUSED`, with their places.
    pub(super) fn take_reused(&mut self) -> (Caller, Vec<(usize, Intent)>) {
        let payers = &self.notes.payers;
        let intent = |(place, request)| {
            let at = payers.binary_search_by_key(&place, |(place, _)| *place).ok();
            let payer = at.and_then(|at| payers.get(at)).map(|(_, payer)| *payer);
            (place, Intent { payer, ..Intent::from(request) })
        };
        (self.notes.caller.clone(), self.reused.drain(..).map(intent).collect())
    }

    pub(super) fn take_unmasked(&mut self) -> BTreeMap<usize, Request> {
        self.notes.unmasked.drain(..).collect()
    }

    /// Replaces a reply with that of a second attempt, under a spare key.
    pub(super) fn replace(&mut self, place: usize, spare_key: Key, mut retry: Self) {
        if let Some((place, reply)) = self.places.get_mut(place).zip(retry.places.pop()) {
            (*place, self.spare_key) = (reply, Some(spare_key));
        }
    }

    /// The spare key under which a call's only request was answered, if it needed one.
    pub(super) const fn spare_key(&self) -> Option<Key> {
        self.spare_key
    }

    /// Replaces a rejection with its detailed form.
    pub(crate) fn explain(&mut self, place: usize, rejected: v1::Rejected) {
        if let Some(place) = self.places.get_mut(place) {
            *place = Place::Explained(Box::new(rejected));
        }
    }

    /// The result of a call's only request, which acted on `order` if on any.
    pub(super) fn posted(mut self, order: Option<OrderId>) -> Written {
        let made = self.notes.made.first().map(|(_, made)| *made);
        match self.places.pop() {
            Some(Place::Replied(Reply::Answer(Answer { outcome: Ok(posted), replayed }))) => {
                Ok(convert::posted(&posted, replayed, made))
            }
            Some(Place::Replied(Reply::Share { posted, replayed, share })) => {
                let posted = convert::posted(&posted, replayed, made);
                Ok(v1::Posted { share_minor: share.into(), ..posted })
            }
            // The key is still free, so no service may treat this as the call's end.
            Some(Place::Replied(Reply::Answer(Answer { outcome: Err(why), replayed: false })))
                if why.is_of_signature() =>
            {
                Err(status::rejection(&why, false).into())
            }
            Some(Place::Replied(Reply::Answer(Answer { outcome: Err(why), replayed }))) => {
                Err(WriteError::Rejected { why, replayed, order })
            }
            Some(Place::Replied(Reply::Failure(failure))) => Err(failure.into()),
            Some(Place::Refused(refusal)) => Err(refusal.into()),
            Some(Place::Shed(limit)) => Err(status::exceeded(limit, None).into()),
            Some(Place::Explained(rejected)) => Err(status::rejected(*rejected).into()),
            Some(Place::Waiting) | None => Err(Failure::OutcomeUnknown.into()),
        }
    }

    /// The ledger's answer to the one request of a call. Here a rejection is not an error.
    pub(super) fn only_answer(self) -> Result<Answer, WriteError> {
        if let Some(Place::Replied(Reply::Answer(answer))) = self.places.last()
            && !answer.outcome.is_err_and(|why| why.is_of_signature())
        {
            return Ok(*answer);
        }
        self.posted(None).and(Err(Failure::OutcomeUnknown.into()))
    }

    /// Whether every request has a final outcome from the ledger.
    pub(crate) fn are_all_answered(&self) -> bool {
        self.places.iter().all(|place| matches!(place, Place::Replied(Reply::Answer(_))))
    }

    /// Each request's reply, in order, as a link delivers it.
    #[cfg(feature = "simulated")]
    pub(crate) fn replies(&self) -> Vec<Reply> {
        let reply = |place: &Place| match place {
            Place::Replied(reply) => *reply,
            Place::Shed(_) => Reply::Failure(Failure::Overloaded),
            Place::Waiting => Reply::Failure(Failure::OutcomeUnknown),
            Place::Refused(_) | Place::Explained(_) => Reply::Failure(Failure::InvalidRecord),
        };
        self.places.iter().map(reply).collect()
    }

    /// Each request's outcome, in order.
    pub(crate) fn outcomes(&self) -> Vec<v1::Outcome> {
        let outcome = |(said, made): (ReplyOrOutcome, Option<Made>)| match said {
            Ok(reply) => convert::outcome(&reply, made),
            Err(outcome) => *outcome,
        };
        self.said().map(outcome).collect()
    }

    /// The outcomes as the response to a session's frame, with those of its `calls` at their places.
    pub(crate) fn answer(
        this: Option<&Self>,
        frame: u64,
        calls: Vec<(usize, v1::Outcome)>,
    ) -> Outcomes {
        let count = this.map_or(0, |it| it.places.len()).saturating_add(calls.len());
        let (mut outcomes, mut said) = (Outcomes::new(frame, count), this.map(Self::said));
        let mut calls = calls.into_iter().peekable();
        for place in 0..count {
            match calls.next_if(|(at, _)| *at == place) {
                Some((_, outcome)) => outcomes.push_message(outcome),
                None => match said.as_mut().and_then(Iterator::next) {
                    Some((Ok(reply), made)) => outcomes.push(&reply, made),
                    Some((Err(outcome), _)) => outcomes.push_message(*outcome),
                    None => {}
                },
            }
        }
        outcomes
    }

    /// Each request's reply, in order, with the object that it created.
    fn said(&self) -> impl Iterator<Item = (ReplyOrOutcome, Option<Made>)> {
        let mut made = self.notes.made.iter().peekable();
        self.places.iter().enumerate().map(move |(place, said)| {
            let said = match said {
                Place::Replied(reply) => Ok(*reply),
                Place::Refused(refusal) => Err(Box::new(v1::Outcome::from(refusal))),
                Place::Shed(limit) => {
                    Err(Box::new(v1::Outcome::from(&status::exceeded(*limit, None))))
                }
                Place::Explained(rejected) => {
                    Err(Box::new(v1::Outcome::from(rejected.as_ref().clone())))
                }
                Place::Waiting => Ok(Reply::Failure(Failure::OutcomeUnknown)),
            };
            (said, made.next_if(|(at, _)| *at == place).map(|(_, made)| *made))
        })
    }
}
