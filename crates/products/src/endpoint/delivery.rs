//! Records the results of deliveries, and schedules retries.

use std::hash::Hasher as _;

use bincode::{Decode, Encode};
use ledger::{EventId, Feature, Time};
use siphasher::sip::SipHasher13;

use super::{AGAIN_S, AT_ONCE, Action, Body, Delivery, LATE_MAX, LOG_MAX, Late, RETRY_DAYS, State};

/// Jitter lengthens each wait by up to this much, so that events that failed together spread out.
pub const JITTER_PERCENT_MAX: u64 = 20;

/// The longest pause that a receiver may request, in seconds.
const PAUSE_S_MAX: u32 = 24 * 60 * 60;

const DAY_S: u64 = 24 * 60 * 60;

/// The count of attempts stops here, so that all daily retries share one queue of the backlog.
const TRIES_MAX: u8 = 16;

const OK: std::ops::RangeInclusive<u16> = 200..=299;
const GONE: u16 = 410;

/// The result of one delivery at feature level 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Attempt {
    pub event: EventId,
    /// The HTTP status; 0 without a response.
    pub status: u16,
    /// `Retry-After` in seconds. It delays only this event.
    pub pause_s: u32,
}

/// Why a delivery has no HTTP status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum DeliveryFailure {
    Timeout,
    ConnectionRefused,
    /// The host was unreachable, closed the connection, or did not speak HTTP.
    ConnectionFailed,
    Dns,
    Tls,
    /// The address is private, or has no TLS.
    BlockedAddress,
    /// The egress proxy was unreachable, or refused the tunnel.
    Proxy,
    /// The node could not build the request.
    Internal,
    /// The event was given up to make room in the retry queue.
    RetryQueueFull,
}

/// The result of one delivery from feature level 2 on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DeliveryResult {
    pub event: EventId,
    /// The HTTP status, or why there is none.
    pub status: Result<u16, DeliveryFailure>,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Round {
    /// The [`Body::round`] at which it began.
    pub number: u64,
    /// The results. New events are in order and without a gap.
    pub results: Vec<DeliveryResult>,
    /// The longest `Retry-After` in seconds, or 0. It pauses the whole endpoint.
    pub pause_s: u32,
}

/// The effect of recording a round.
#[derive(Debug)]
pub struct Recorded {
    /// Attempts that the receiver accepted.
    pub accepted: u64,
    /// All other attempts.
    pub failed: u64,
    /// The events that are not retried any more.
    pub given_up: Vec<EventId>,
    /// The retries for which the body has no room. `None` below feature level 3.
    pub(super) overflow: Option<Vec<Late>>,
    retries_daily: bool,
}

impl Body {
    /// Records the round that an action reports. `None` if there is none, or it is empty or outdated.
    pub fn record(&mut self, action: &Action, now: Time, level: u32) -> Option<Recorded> {
        let overflow = Feature::WebhookBacklog.is_on_at(level).then(Vec::new);
        let retries_daily = Feature::LongRetries.is_on_at(level);
        let mut recorded =
            Recorded { accepted: 0, failed: 0, given_up: Vec::new(), overflow, retries_daily };
        #[expect(clippy::wildcard_enum_match_arm, reason = "most actions report no round")]
        match action {
            Action::Sent { round, attempts } if *round == self.round && !attempts.is_empty() => {
                self.round = self.round.wrapping_add(1);
                self.record_attempts(attempts, now, &mut recorded);
            }
            Action::Record(round) if round.number == self.round && !round.results.is_empty() => {
                self.round = self.round.wrapping_add(1);
                self.record_round(round, now, &mut recorded);
            }
            Action::RecordRetries(round) if round.number == self.backlog.round => {
                self.backlog.end_round();
                self.record_round(round, now, &mut recorded);
            }
            _ => return None,
        }
        Some(recorded)
    }

    /// Records a round by the rules of feature level 1: no jitter, causes or endpoint-wide pause.
    fn record_attempts(&mut self, attempts: &[Attempt], now: Time, recorded: &mut Recorded) {
        for &Attempt { event, status, pause_s } in attempts {
            let result = DeliveryResult { event, status: Ok(status) };
            self.record_result(result, now, recorded, |wait_ms| wait_ms.max(pause_ms(pause_s)));
        }
        self.make_room(now, None, recorded);
    }

    fn record_round(&mut self, round: &Round, now: Time, recorded: &mut Recorded) {
        let asked = (round.pause_s > 0).then(|| now.plus_ms(pause_ms(round.pause_s)));
        // One lane must not end a pause that the receiver requested from the other.
        let running = self.paused_until(now).filter(|_| recorded.overflow.is_some());
        self.paused_until = asked.max(running);
        for result in &round.results {
            self.record_result(*result, now, recorded, |ms| with_jitter(ms, result.event, now));
        }
        // A receiver that requests a pause is busy. Its events wait, and none is given up.
        if round.pause_s == 0 {
            self.make_room(now, Some(DeliveryFailure::RetryQueueFull), recorded);
        }
    }

    /// Records one result. `adjust` turns the schedule's wait into the actual one, in milliseconds.
    fn record_result(
        &mut self,
        result: DeliveryResult,
        now: Time,
        recorded: &mut Recorded,
        adjust: impl FnOnce(u64) -> u64,
    ) {
        let (event, status) = (result.event, result.status.unwrap_or(0));
        let before = self.late.iter().position(|late| late.event == event);
        let tries = before.map_or(0, |place| self.late.remove(place).tries).saturating_add(1);
        self.pass(event);
        let is_accepted = OK.contains(&status);
        let count = if is_accepted { &mut recorded.accepted } else { &mut recorded.failed };
        *count = count.saturating_add(1);
        let is_recent = now < event.at.plus_ms(const { RETRY_DAYS * DAY_S * 1_000 });
        let daily = (recorded.retries_daily && is_recent).then_some(&DAY_S);
        let again = AGAIN_S.get(usize::from(tries).saturating_sub(1)).or(daily);
        let again = again.filter(|_| !is_accepted);
        if let Some(again_s) = again {
            let next = now.plus_ms(adjust(again_s.saturating_mul(1_000)));
            let tries = tries.min(TRIES_MAX);
            // Below level 3 there is always room: a round has no more new events than fit.
            if self.late.len() < LATE_MAX {
                self.late.push(Late { event, tries, next });
            } else if let Some(overflow) = &mut recorded.overflow {
                overflow.push(Late { event, tries, next });
            }
        }
        if status == GONE {
            self.state = State::Gone;
        }
        let is_given_up = !is_accepted && again.is_none();
        recorded.given_up.extend(is_given_up.then_some(event));
        self.remember(Delivery { event, at: now, tries, status, is_given_up }, result.status.err());
    }

    /// Below feature level 3, abandons the most retried events of a full retry queue if the
    /// receiver is accepting others.
    fn make_room(&mut self, now: Time, cause: Option<DeliveryFailure>, recorded: &mut Recorded) {
        if recorded.overflow.is_some() || recorded.accepted == 0 || self.late.len() < LATE_MAX {
            return;
        }
        self.late.sort_by_key(|late| late.tries);
        for Late { event, tries, .. } in self.late.split_off(LATE_MAX.saturating_sub(AT_ONCE)) {
            recorded.given_up.push(event);
            self.remember(Delivery { event, at: now, tries, status: 0, is_given_up: true }, cause);
        }
    }

    fn remember(&mut self, delivery: Delivery, cause: Option<DeliveryFailure>) {
        push_bounded(&mut self.log, delivery);
        let failures = &mut self.failures;
        if cause.is_some() || !failures.is_empty() {
            push_bounded(failures, cause);
        }
    }
}

fn push_bounded<T>(log: &mut Vec<T>, entry: T) {
    if log.len() >= LOG_MAX {
        log.remove(0);
    }
    log.push(entry);
}

fn pause_ms(pause_s: u32) -> u64 {
    u64::from(pause_s.min(PAUSE_S_MAX)).saturating_mul(1_000)
}

/// The jitter is a hash of the event and log time, so every replica computes the same.
fn with_jitter(wait_ms: u64, event: EventId, now: Time) -> u64 {
    let mut hasher = SipHasher13::new();
    for part in [event.shard.into(), event.place.index, event.place.number.into(), now.0] {
        hasher.write(&u64::to_le_bytes(part));
    }
    let spread_ms = wait_ms.saturating_mul(JITTER_PERCENT_MAX) / 100;
    wait_ms.saturating_add(hasher.finish().checked_rem(spread_ms).unwrap_or(0))
}
