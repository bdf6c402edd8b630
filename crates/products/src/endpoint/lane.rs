//! What a shard leader does next for an endpoint.
//!
//! From feature level 3 on, first attempts and retries run in two lanes. Each has its own rounds, so
//! neither waits for the other's responses.

use ledger::{AccountId, EventFilter, EventId, EventPlace, Feature, Time};

use super::{AT_ONCE, Action, Body, DeliveryResult, LATE_MAX, RetryQueue, Round, State};

/// A sequence of rounds, of which one runs at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// First attempts. Below feature level 3, retries too.
    Main,
    Retry,
}

/// A lane's next round.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Task {
    Send(Wanted),
    /// Read a queue's first pages, and propose [`Action::Load`].
    Load(RetryQueue),
}

/// The events of a round.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wanted {
    pub account: AccountId,
    /// The events to retry, longest overdue first.
    pub late: Vec<EventId>,
    /// New events are those after this place.
    pub after: EventPlace,
    pub filter: EventFilter,
    pub new_max: usize,
}

impl Body {
    /// A lane's next round at a log time and feature level, if it has one.
    #[must_use]
    pub fn task(&self, lane: Lane, now: Time, level: u32) -> Option<Task> {
        if self.state != State::On || self.paused_until(now).is_some() {
            return None;
        }
        let (late, new_max) = match (lane, Feature::WebhookBacklog.is_on_at(level)) {
            (Lane::Main, true) => (Vec::new(), AT_ONCE),
            (Lane::Main, false) => {
                (self.due_retries(now), LATE_MAX.saturating_sub(self.late.len()).min(AT_ONCE))
            }
            (Lane::Retry, true) => match self.queue_to_load(now) {
                Some(queue) => return Some(Task::Load(queue)),
                None => (self.due_retries(now), 0),
            },
            (Lane::Retry, false) => return None,
        };
        let has_work = new_max > 0 || !late.is_empty();
        let (account, after, filter) = (self.account, self.after, self.filter());
        has_work.then_some(Task::Send(Wanted { account, late, after, filter, new_max }))
    }

    #[must_use]
    pub const fn round_of(&self, lane: Lane) -> u64 {
        match lane {
            Lane::Main => self.round,
            Lane::Retry => self.backlog.round,
        }
    }

    /// The action that records a lane's current round, from feature level 2 on.
    #[must_use]
    pub fn report(&self, lane: Lane, results: Vec<DeliveryResult>, pause_s: u32) -> Action {
        let round = Round { number: self.round_of(lane), results, pause_s };
        match lane {
            Lane::Main => Action::Record(round),
            Lane::Retry => Action::RecordRetries(round),
        }
    }

    fn due_retries(&self, now: Time) -> Vec<EventId> {
        let mut due: Vec<_> = self.late.iter().filter(|late| late.next <= now).collect();
        due.sort_by_key(|late| late.next);
        due.into_iter().take(LATE_MAX).map(|late| late.event).collect()
    }
}
