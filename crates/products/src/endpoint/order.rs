//! The terms and actions of an endpoint.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, AccountKind, Effect, EventFilter, EventPlace, Input, Links, Order, OrderId, Present,
    Product, Rejection, Step, Time, Trigger, codec,
};

use super::tenant::PartAction;
use super::{
    Attempt, Body, Extension, HEADER_ENCRYPTED_BYTES_MAX, HEADER_NAME_BYTES_MAX, Header, Round,
    State, URL_BYTES_MAX,
};
use crate::appended::Appended;
use crate::level;

/// How long a secret goes on to sign after the next one is in force: a day in log time.
const OLD_SECRET_MS: u64 = 24 * 60 * 60 * 1_000;

/// How long until it is looked whether anything was forgotten: a leader that dies takes with it that something is new.
const LOOK_MS: u64 = 5 * 60 * 1_000;

/// How long until what was to be sent is sent again, where nobody has said how it went.
const LOST_MS: u64 = 60 * 1_000;

/// Terms as they are encoded: followed by whether postings are left out, and by the custom header.
pub(crate) type FullTerms = (Terms, Appended<(bool, Appended<Option<Header>>)>);

/// What an endpoint is made with.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    /// Whose events it gets.
    pub account: AccountId,
    /// Where they are sent: 1 to [`URL_BYTES_MAX`] bytes.
    pub url: String,
}

/// What an endpoint begins with: the events after a log index. It is said where others have their chance, for a retry may come later, and
/// the first one's counts.
#[must_use]
pub fn begins_after(index: u64) -> [u8; 32] {
    let mut begins = [0; 32];
    for (byte, of) in begins.iter_mut().zip(index.to_be_bytes()) {
        *byte = of;
    }
    begins
}

/// What is asked of an endpoint.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// To send events there from now on. It goes on where it stopped.
    Set(String),
    /// To send nothing any more.
    Stop,
    /// To sign with another secret.
    Rotate,
    /// To send everything after an event once more.
    Replay(EventPlace),
    /// To take in how a round went: by the shard's leader alone.
    Sent {
        /// Which round.
        round: u64,
        /// What was sent in it, the new events in their order and without a gap.
        attempts: Vec<Attempt>,
    },
    /// As [`Self::Set`], and to leave the account's postings out.
    SetWithoutPostings(String),
    /// As [`Self::Set`], with a custom header.
    SetWithHeader {
        /// The receiver's URL.
        url: String,
        /// Whether the account's postings are left out.
        without_postings: bool,
        /// The header.
        header: Header,
    },
    /// Records a round. Shard leaders use it instead of [`Self::Sent`] from feature level 2 on.
    Record(Round),
    /// An action for a part of a tenant's endpoint.
    Part(PartAction),
}

impl Terms {
    /// As a command carries them.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        self.encode_for(EventFilter::All)
    }

    /// The same of an endpoint that gets these events from the beginning.
    #[must_use]
    pub fn encode_for(&self, filter: EventFilter) -> Vec<u8> {
        self.encode_with(filter, None)
    }

    /// The same with a custom header, so that not even the first delivery lacks it.
    #[must_use]
    pub fn encode_with(&self, filter: EventFilter, header: Option<&Header>) -> Vec<u8> {
        encode(&(self, Appended((filter == EventFilter::WithoutPostings, Appended(header)))))
    }
}

impl Action {
    /// As a command carries it.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

fn encode(content: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(256);
    codec::put_hot(content, &mut bytes);
    bytes
}

impl Body {
    /// As it is kept, and when it is looked at next.
    fn step(&self, now: Time) -> Step {
        let again = self.late.iter().map(|late| late.next).min();
        let look = now.plus_ms(LOOK_MS);
        let due = again.map_or(look, |again| again.min(look)).max(now.plus_ms(1));
        let due = self.paused_until(now).unwrap_or(due);
        Step::new(encode(self), (self.state == State::On).then_some(due))
    }

    /// Replaces all settings, so that a credential never follows the endpoint to another URL.
    pub(super) fn set(
        &mut self,
        url: String,
        without_postings: bool,
        header: Option<Header>,
    ) -> Result<(), Rejection> {
        check(&url, header.as_ref())?;
        let earlier = std::mem::take(self.extension_mut());
        let extension = Extension { header, paused_until: None, ..earlier };
        self.without_postings = Appended((without_postings, Appended(extension)));
        (self.url, self.state) = (url, State::On);
        // Results that are still on their way belong to the old receiver.
        self.round = self.round.wrapping_add(1);
        Ok(())
    }
}

/// The rules of webhook endpoints.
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
            Trigger::Made { terms, seed } => make(terms, seed, (order, now)),
            Trigger::Paid { .. } => Err(Rejection::OrderNotPayable),
            Trigger::Asked(action) => {
                let action = codec::get_hot(action).map_err(|_| Rejection::InvalidCommand)?;
                ask(Body::of(order), action, (order, now))
            }
            // If nobody says how it went, what is late is sent again before long.
            Trigger::Due => {
                let is_late = Body::of(order).late.iter().any(|late| late.next <= now);
                let due = now.plus_ms(if is_late { LOST_MS } else { LOOK_MS });
                Ok(Step::wait(due).with(Effect::ExternalCall))
            }
            Trigger::Told(_)
            | Trigger::Received { .. }
            | Trigger::Undelivered { .. }
            | Trigger::Refused(_)
            | Trigger::Spent { .. } => Err(Rejection::InvalidCommand),
        }
    }

    fn level(&self, input: Input<'_>) -> u32 {
        level::of_input::<FullTerms, Action>(input)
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

fn make(terms: &[u8], begins: &[u8; 32], (order, now): (&Order, Time)) -> Result<Step, Rejection> {
    let (Terms { account, url }, Appended((without_postings, Appended(header)))): FullTerms =
        codec::get_hot(terms).map_err(|_| Rejection::InvalidCommand)?;
    let index = begins.first_chunk().map_or(0, |index| u64::from_be_bytes(*index));
    let after = EventPlace { index, number: u32::MAX };
    check(&url, header.as_ref())?;
    let is_part = account == AccountId::all_of(order.tenant);
    if !is_part && (AccountKind::reserves(account) || OrderId::of_payee(account).is_some()) {
        return Err(Rejection::AccountNotFound);
    }
    let (state, secret, old_until, round) = (State::On, 0, Time(0), 0);
    let (late, log) = (Vec::new(), Vec::new());
    let extension = Extension { header, ..Extension::default() };
    let without_postings = Appended((without_postings, Appended(extension)));
    let mut body =
        Body { account, url, state, secret, old_until, after, round, late, log, without_postings };
    if is_part {
        body.become_part(now);
        return Ok(body.step(now));
    }
    Ok(body.step(now).with(Effect::RequireOwner(account)).with(Effect::ExternalCall))
}

fn ask(mut body: Body, action: Action, (order, now): (&Order, Time)) -> Result<Step, Rejection> {
    match action {
        Action::Set(url) => body.set(url, false, None)?,
        Action::SetWithoutPostings(url) => body.set(url, true, None)?,
        Action::SetWithHeader { url, without_postings, header } => {
            body.set(url, without_postings, Some(header))?;
        }
        Action::Part(action) => body.act_as_part(action)?,
        Action::Stop => {
            body.state = State::Off;
            body.revise();
        }
        Action::Rotate => {
            body.secret = body.secret.wrapping_add(1);
            body.old_until = now.plus_ms(OLD_SECRET_MS);
            body.revise();
        }
        Action::Replay(after) => {
            body.after = body.after.min(after);
            body.late.retain(|late| late.event.place <= body.after);
            // Whatever is under way now is not what comes next.
            body.round = body.round.wrapping_add(1);
        }
        Action::Sent { round, attempts } if round == body.round && !attempts.is_empty() => {
            body.record_attempts(&attempts, now);
        }
        Action::Record(round) if round.number == body.round && !round.results.is_empty() => {
            body.record_round(&round, now);
        }
        Action::Sent { round: number, .. } | Action::Record(Round { number, .. }) => {
            // An outdated round is ignored, and the current one starts at once.
            let restarts = body.state == State::On && number != body.round;
            return Ok(Step::unchanged(order).with(restarts.then_some(Effect::ExternalCall)));
        }
    }
    // The next round finds out whether there is more to send.
    Ok(body.step(now).with((body.state == State::On).then_some(Effect::ExternalCall)))
}
