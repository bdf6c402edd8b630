//! What is asked of endpoints, and what becomes of what was sent.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, AccountKind, EventFilter, EventId, EventPlace, Occasion, Order, OrderId, Rejection,
    Step, Time, codec,
};

use super::{AGAIN_S, AT_ONCE, Body, Delivery, LATE_MAX, LOG_MAX, Late, State, URL_BYTES_MAX};
use crate::appended::Appended;

/// How long a secret goes on to sign after the next one is in force: a day in log time.
const OLD_SECRET_MS: u64 = 24 * 60 * 60 * 1_000;

/// How long until it is looked whether anything was forgotten: a leader that dies takes with it that something is new.
const LOOK_MS: u64 = 5 * 60 * 1_000;

/// How long until what was to be sent is sent again, where nobody has said how it went.
const LOST_MS: u64 = 60 * 1_000;

/// The longest pause that a receiver may ask for, in seconds.
const PAUSE_S_MAX: u32 = 24 * 60 * 60;

const OK: std::ops::RangeInclusive<u16> = 200..=299;
const GONE: u16 = 410;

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
}

/// An event that was sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Attempt {
    /// Which.
    pub event: EventId,
    /// What the receiver has answered, as an HTTP status; 0 for nothing.
    pub status: u16,
    /// How long he wants to be left alone, in seconds.
    pub pause_s: u32,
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
        encode(&(self, Appended(filter == EventFilter::WithoutPostings)))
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
        let due = (self.state == State::On).then_some(due);
        Step { body: Some(encode(self)), due, ..Step::default() }
    }
}

/// What becomes of an endpoint.
pub(crate) fn decide(order: &Order, occasion: Occasion<'_>, now: Time) -> Result<Step, Rejection> {
    match occasion {
        Occasion::Made { terms, chance } => make(terms, chance, now),
        Occasion::Paid { .. } => Err(Rejection::OrderNotPayable),
        Occasion::Asked(action) => {
            let action = codec::get_hot(action).map_err(|_| Rejection::InvalidCommand)?;
            ask(Body::of(order), action, (order, now))
        }
        // If nobody says how it went, what is late is sent again before long.
        Occasion::Due => {
            let is_late = Body::of(order).late.iter().any(|late| late.next <= now);
            let due = Some(now.plus_ms(if is_late { LOST_MS } else { LOOK_MS }));
            Ok(Step { errand: true, due, ..Step::default() })
        }
        Occasion::Told(_) | Occasion::Refused(_) | Occasion::Spent { .. } => {
            Err(Rejection::InvalidCommand)
        }
    }
}

fn check(url: &str) -> Result<(), Rejection> {
    let is_one =
        (1..=URL_BYTES_MAX).contains(&url.len()) && url.bytes().all(|byte| byte.is_ascii_graphic());
    if is_one { Ok(()) } else { Err(Rejection::InvalidCommand) }
}

fn make(terms: &[u8], begins: &[u8; 32], now: Time) -> Result<Step, Rejection> {
    let (Terms { account, url }, without_postings) =
        codec::get_hot(terms).map_err(|_| Rejection::InvalidCommand)?;
    let index = begins.first_chunk().map_or(0, |index| u64::from_be_bytes(*index));
    let after = EventPlace { index, number: u32::MAX };
    check(&url)?;
    if AccountKind::reserves(account) || OrderId::of_payee(account).is_some() {
        return Err(Rejection::AccountNotFound);
    }
    let (state, secret, old_until, round) = (State::On, 0, Time(0), 0);
    let (late, log) = (Vec::new(), Vec::new());
    let body =
        Body { account, url, state, secret, old_until, after, round, late, log, without_postings };
    Ok(Step { owner: Some(account), errand: true, ..body.step(now) })
}

fn ask(mut body: Body, action: Action, (order, now): (&Order, Time)) -> Result<Step, Rejection> {
    let without_postings = Appended(matches!(action, Action::SetWithoutPostings(_)));
    match action {
        Action::Set(url) | Action::SetWithoutPostings(url) => {
            check(&url)?;
            (body.url, body.state, body.without_postings) = (url, State::On, without_postings);
            // What the old receiver says now is no longer about this one.
            body.round = body.round.wrapping_add(1);
        }
        Action::Stop => body.state = State::Off,
        Action::Rotate => {
            body.secret = body.secret.wrapping_add(1);
            body.old_until = now.plus_ms(OLD_SECRET_MS);
        }
        Action::Replay(after) => {
            body.after = body.after.min(after);
            body.late.retain(|late| late.event.place <= body.after);
            // Whatever is under way now is not what comes next.
            body.round = body.round.wrapping_add(1);
        }
        Action::Sent { round, attempts } => {
            if round != body.round || attempts.is_empty() {
                // What has come up since waits for nobody.
                let errand = body.state == State::On && round != body.round;
                return Ok(Step { errand, ..Step::answer(order, 0) });
            }
            body.round = body.round.wrapping_add(1);
            let is_there = attempts.iter().any(|attempt| OK.contains(&attempt.status));
            for attempt in attempts {
                body.take(attempt, now);
            }
            if is_there {
                body.make_room(now);
            }
        }
    }
    // Perhaps there is more: the next round finds out.
    let errand = body.state == State::On;
    Ok(Step { errand, ..body.step(now) })
}

impl Body {
    /// Whoever takes some events and never others is not to miss all that come later: those that he was sent most often are given up, where
    /// they leave no room for new ones.
    fn make_room(&mut self, now: Time) {
        if self.late.len() < LATE_MAX {
            return;
        }
        self.late.sort_by_key(|late| late.tries);
        for Late { event, tries, .. } in self.late.split_off(LATE_MAX.saturating_sub(AT_ONCE)) {
            self.remember(Delivery { event, at: now, tries, status: 0, is_given_up: true });
        }
    }

    fn remember(&mut self, delivery: Delivery) {
        if self.log.len() >= LOG_MAX {
            self.log.remove(0);
        }
        self.log.push(delivery);
    }

    /// How one event went.
    fn take(&mut self, Attempt { event, status, pause_s }: Attempt, now: Time) {
        let before = self.late.iter().position(|late| late.event == event);
        let tries = before.map_or(0, |place| self.late.remove(place).tries).saturating_add(1);
        self.after = self.after.max(event.place);
        let is_taken = OK.contains(&status);
        let pause_s = u64::from(pause_s.min(PAUSE_S_MAX));
        let again = AGAIN_S.get(usize::from(tries).saturating_sub(1)).filter(|_| !is_taken);
        // There are never more: no more new ones are sent than there is room for.
        if let Some(again_s) = again.filter(|_| self.late.len() < LATE_MAX) {
            let next = now.plus_ms(pause_s.max(*again_s).saturating_mul(1_000));
            self.late.push(Late { event, tries, next });
        }
        if status == GONE {
            self.state = State::Gone;
        }
        let is_given_up = !is_taken && again.is_none();
        self.remember(Delivery { event, at: now, tries, status, is_given_up });
    }
}
