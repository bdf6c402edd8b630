//! The terms and actions of an endpoint.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, AccountKind, Effect, EventFilter, EventPlace, Feature, Input, Links, Order, OrderId,
    Present, Product, Rejection, Step, Time, Trigger, codec,
};

use super::backlog::Backlog;
use super::tenant::PartAction;
use super::{
    Attempt, Body, HEADER_ENCRYPTED_BYTES_MAX, HEADER_NAME_BYTES_MAX, Header, Load, Recorded,
    Round, State, URL_BYTES_MAX,
};
use crate::feature;

/// How long the previous secret keeps signing after a rotation: a day of log time.
const OLD_SECRET_MS: u64 = 24 * 60 * 60 * 1_000;

/// The interval between checks for unsent events. The signal that there are new events is lost when
/// a leader fails.
const LOOK_MS: u64 = 5 * 60 * 1_000;

/// How long to wait for a round's results before starting it again.
const LOST_MS: u64 = 60 * 1_000;

/// The full payload of a command that creates an endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewEndpoint {
    pub terms: Terms,
    pub without_postings: bool,
    pub header: Option<Header>,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    /// The account whose events it receives.
    pub account: AccountId,
    /// The receiver's URL: 1 to [`URL_BYTES_MAX`] bytes.
    pub url: String,
}

/// Encodes the log index after which a new endpoint's events start. It is passed as the command's
/// seed and not in the terms, because a retry may carry a later index, and the first request's must
/// count.
#[must_use]
pub fn begins_after(index: u64) -> [u8; 32] {
    let mut begins = [0; 32];
    for (byte, of) in begins.iter_mut().zip(index.to_be_bytes()) {
        *byte = of;
    }
    begins
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// Sets the URL and starts deliveries, which resume where they stopped. With
    /// [`Feature::KeptSettings`], it keeps the filter and the header.
    Set(String),
    Stop,
    /// Rotates the signing secret.
    Rotate,
    /// Sends all events after this place again.
    Replay(EventPlace),
    /// Records the results of a round. Only the shard's leader sends it.
    Sent {
        round: u64,
        /// The round's attempts. New events are in order and without a gap.
        attempts: Vec<Attempt>,
    },
    /// As [`Self::Set`], but leaves out the account's postings.
    SetWithoutPostings(String),
    /// As [`Self::Set`], with a custom header.
    SetWithHeader {
        url: String,
        without_postings: bool,
        header: Header,
    },
    /// Records a round. Shard leaders use it instead of [`Self::Sent`] from feature level 2 on.
    Record(Round),
    /// An action for a part of a tenant's endpoint.
    Part(PartAction),
    /// Records a round of the retry lane. Only shard leaders send it.
    RecordRetries(Round),
    /// Brings stored retries that are due into the body. Only shard leaders send it.
    Load(Load),
    /// Rotates the secret, and retires all earlier ones at once.
    Revoke,
    /// As [`Self::SetWithHeader`], and removes settings that it omits.
    SetAndClear {
        url: String,
        without_postings: bool,
        header: Option<Header>,
        clear: Clear,
    },
}

/// Which of the settings that a change omits it removes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Clear {
    pub header: bool,
    pub filter: bool,
}

impl Clear {
    /// What an action removes that does not say.
    pub(super) fn implied(present: Present<'_>) -> Self {
        let replaces = !present.has(Feature::KeptSettings);
        Self { header: replaces, filter: replaces }
    }
}

impl Terms {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        self.encode_for(EventFilter::All)
    }

    /// Encodes the terms with an initial event filter.
    #[must_use]
    pub fn encode_for(&self, filter: EventFilter) -> Vec<u8> {
        self.encode_with(filter, None)
    }

    /// Also encodes a custom header, so that the first delivery already has it.
    #[must_use]
    pub fn encode_with(&self, filter: EventFilter, header: Option<&Header>) -> Vec<u8> {
        let without_postings = filter == EventFilter::WithoutPostings;
        encode(&NewEndpoint { terms: self.clone(), without_postings, header: header.cloned() })
    }
}

impl Action {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

/// Tells an account's endpoint, if there is one, that the account is erased. Only the first erasure has an event to wait for.
pub(crate) fn tell_of_erasure(
    endpoint: OrderId,
    is_first: bool,
    present: Present<'_>,
) -> Option<Effect> {
    let index = if is_first { present.transfer().index } else { 0 };
    present.has(Feature::ErasedEndpoints).then(|| Effect::Tell(endpoint, encode(&index)))
}

fn encode(content: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(256);
    codec::put_hot(content, &mut bytes);
    bytes
}

impl Body {
    /// Stores the body and sets the timer. If the endpoint is enabled, the step also starts the
    /// next round of deliveries.
    fn step(mut self, present: Present<'_>) -> Step {
        let is_sent = |index| self.after.index >= index && self.retry_count() == 0;
        if self.erased_in.is_some_and(|index| self.state != State::On || is_sent(index)) {
            (self.url, self.header, self.state) = (String::new(), None, State::Off);
        }
        let is_on = self.state == State::On;
        let step = Step::new(encode(&self), is_on.then(|| self.deadline(present)).or(self.cut_off));
        step.with(is_on.then_some(Effect::ExternalCall))
    }

    fn deadline(&self, present: Present<'_>) -> Time {
        let (now, look) = (present.now, present.now.plus_ms(LOOK_MS));
        self.paused_until(now).unwrap_or_else(|| match self.next_retry() {
            Some(next) if next > now => next.min(look),
            // The retry lane is running, and its result sets the timer again.
            Some(_) if present.has(Feature::WebhookBacklog) => now.plus_ms(LOST_MS),
            Some(_) => now.plus_ms(1),
            None => look,
        })
    }

    /// The header after a change. A credential never follows the endpoint to another URL.
    pub(super) fn next_header(
        &self,
        url: &str,
        sent: Option<Header>,
        clear: Clear,
    ) -> Result<Option<Header>, Rejection> {
        if sent.is_some() || clear.header || self.header.is_none() {
            Ok(sent)
        } else if url == self.url {
            Ok(self.header.clone())
        } else {
            Err(Rejection::HeaderOmitted)
        }
    }

    fn change(
        &mut self,
        url: String,
        without_postings: bool,
        header: Option<Header>,
        clear: Clear,
    ) -> Result<(), Rejection> {
        let header = self.next_header(&url, header, clear)?;
        self.set(url, without_postings || (self.without_postings && !clear.filter), header)
    }

    /// Starts a new secret. The previous one stays in use until `old_until`.
    fn rotate(&mut self, old_until: Time) {
        (self.secret, self.old_until) = (self.secret.wrapping_add(1), old_until);
        self.revise();
    }

    /// Retires the keys if the cut-off has come. Each part of a tenant's endpoint does so itself, so it is no revision.
    fn past_cut_off(mut self, now: Time) -> Self {
        if self.cut_off.take_if(|at| *at <= now).is_some() {
            (self.secret, self.old_until) = (self.secret.wrapping_add(1), Time(0));
        }
        self
    }

    /// Replaces all settings.
    pub(super) fn set(
        &mut self,
        url: String,
        without_postings: bool,
        header: Option<Header>,
    ) -> Result<(), Rejection> {
        if self.erased_in.is_some() {
            return Err(Rejection::AccountErased);
        }
        check(&url, header.as_ref())?;
        (self.without_postings, self.header, self.paused_until) = (without_postings, header, None);
        (self.url, self.state) = (url, State::On);
        // Results that are still in flight belong to the old receiver.
        self.round = self.round.wrapping_add(1);
        Ok(())
    }
}

pub(crate) struct Endpoints;

impl Product for Endpoints {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let now = present.now;
        match trigger {
            Trigger::Made { terms, seed } => make(terms, seed, order, present),
            Trigger::Paid { .. } => Err(Rejection::OrderNotPayable),
            Trigger::Asked(action) => {
                let action = codec::get_hot(action).map_err(|_| Rejection::InvalidCommand)?;
                ask(Body::of(order).past_cut_off(now), action, order, present)
            }
            Trigger::Received { from, .. } if from == order.id => {
                let cut_off = Some(present.directory.credential_cut_off(order.tenant));
                let stopped = Body { state: State::Off, cut_off, ..Body::of(order) };
                Ok(stopped.past_cut_off(now).step(present))
            }
            Trigger::Due if present.has(Feature::WebhookBacklog) => {
                let body = Body::of(order);
                if body.cut_off.is_some() {
                    return Ok(body.past_cut_off(now).step(present));
                }
                Ok(Step::wait(body.deadline(present)).with(Effect::ExternalCall))
            }
            // This is the rule as released. It can sleep past the next retry.
            Trigger::Due => {
                let is_late = Body::of(order).late.iter().any(|late| late.next <= now);
                let due = now.plus_ms(if is_late { LOST_MS } else { LOOK_MS });
                Ok(Step::wait(due).with(Effect::ExternalCall))
            }
            Trigger::Told(index) if present.has(Feature::ErasedEndpoints) => {
                let index = codec::get_hot(index).map_err(|_| Rejection::InvalidCommand)?;
                let body = Body::of(order).past_cut_off(now);
                Ok(Body { erased_in: body.erased_in.or(Some(index)), ..body }.step(present))
            }
            Trigger::Told(_)
            | Trigger::Received { .. }
            | Trigger::Undelivered { .. }
            | Trigger::Refused(_)
            | Trigger::Spent { .. } => Err(Rejection::InvalidCommand),
        }
    }

    fn level(&self, input: Input<'_>) -> u32 {
        feature::of_input::<NewEndpoint, Action>(input)
    }

    /// An endpoint that delivers postings follows its account.
    fn links(&self, order: &Order) -> Links {
        let body = Body::of(order);
        let wants_postings = body.state == State::On && body.filter() == EventFilter::All;
        Links { follows: wants_postings.then_some(body.account), ..Links::default() }
    }
}

fn check(url: &str, header: Option<&Header>) -> Result<(), Rejection> {
    let is_one =
        (1..=URL_BYTES_MAX).contains(&url.len()) && url.bytes().all(|byte| byte.is_ascii_graphic());
    let fits = header.is_none_or(|Header { name, encrypted_value }| {
        (1..=HEADER_NAME_BYTES_MAX).contains(&name.len())
            && encrypted_value.len() <= HEADER_ENCRYPTED_BYTES_MAX
    });
    if is_one && fits { Ok(()) } else { Err(Rejection::InvalidCommand) }
}

/// Gateways may still accept a leaked API key, so no endpoint starts before its tenant's cut-off.
fn check_cut_off(order: &Order, present: Present<'_>) -> Result<(), Rejection> {
    let until = present.directory.credential_cut_off(order.tenant);
    if present.now < until { Err(Rejection::RotationInProgress { until }) } else { Ok(()) }
}

fn make(
    terms: &[u8],
    begins: &[u8; 32],
    order: &Order,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let NewEndpoint { terms: Terms { account, url }, without_postings, header } =
        codec::get_hot(terms).map_err(|_| Rejection::InvalidCommand)?;
    let index = begins.first_chunk().map_or(0, |index| u64::from_be_bytes(*index));
    let after = EventPlace { index, number: u32::MAX };
    check(&url, header.as_ref())?;
    check_cut_off(order, present)?;
    let is_part = account == AccountId::all_of(order.tenant);
    if !is_part && (AccountKind::reserves(account) || OrderId::of_payee(account).is_some()) {
        return Err(Rejection::AccountNotFound);
    }
    let mut body = Body {
        account,
        url,
        state: State::On,
        secret: 0,
        old_until: Time(0),
        after,
        round: 0,
        late: Vec::new(),
        log: Vec::new(),
        without_postings,
        header,
        paused_until: None,
        failures: Vec::new(),
        part: None,
        backlog: Backlog::default(),
        cut_off: None,
        erased_in: None,
    };
    if is_part {
        body.become_part(present.now);
        return Ok(body.step(present));
    }
    Ok(body.step(present).with(Effect::RequireOwner(account)))
}

fn ask(
    mut body: Body,
    action: Action,
    order: &Order,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let (now, round_before) = (present.now, body.round);
    if let Some(Recorded { given_up, overflow, .. }) = body.record(&action, now, present.level()) {
        let Some(overflow) = overflow else { return Ok(body.step(present)) };
        for event in given_up {
            body.backlog.give_up(event);
        }
        let pages = body.backlog.store(order.id, overflow);
        return Ok(pages.into_iter().fold(body.step(present), Step::with));
    }
    let implied = Clear::implied(present);
    match action {
        Action::Set(url) => body.change(url, false, None, implied)?,
        Action::SetWithoutPostings(url) => body.change(url, true, None, implied)?,
        Action::SetWithHeader { url, without_postings, header } => {
            body.change(url, without_postings, Some(header), implied)?;
        }
        Action::SetAndClear { url, without_postings, header, clear } => {
            body.change(url, without_postings, header, clear)?;
        }
        Action::Part(action) => body.act_as_part(action, implied)?,
        Action::Stop => {
            body.state = State::Off;
            body.revise();
        }
        Action::Rotate if now < body.old_until && present.has(Feature::GuardedRotations) => {
            return Err(Rejection::RotationInProgress { until: body.old_until });
        }
        Action::Rotate => body.rotate(now.plus_ms(OLD_SECRET_MS)),
        Action::Revoke => body.rotate(Time(0)),
        Action::Replay(after) => {
            body.after = body.after.min(after);
            body.late.retain(|late| late.event.place <= body.after);
            // The round in flight no longer covers the next events, so invalidate it.
            body.round = body.round.wrapping_add(1);
        }
        Action::Load(load) if load.round == body.backlog.round => body.load(load),
        // These are outdated, so their only effect is to start the current round.
        Action::Load(_) | Action::RecordRetries(_) => {}
        Action::Sent { round: number, .. } | Action::Record(Round { number, .. }) => {
            // An outdated round is ignored, and the current one starts at once.
            let restarts = body.state == State::On && number != body.round;
            return Ok(Step::unchanged(order).with(restarts.then_some(Effect::ExternalCall)));
        }
    }
    if body.state == State::On {
        check_cut_off(order, present)?;
    }
    // New settings and replays end the rounds of both lanes.
    if body.round != round_before && present.has(Feature::WebhookBacklog) {
        body.backlog.end_round();
        body.forget_replayed();
    }
    Ok(body.step(present))
}
