//! Endpoints 回调地址: where the events of an account are sent, and what has become of that.
//!
//! What is known of an endpoint is an order of the ledger's that never has money and never ends. It says up to where events were sent,
//! which of them are to be sent again and when, and how the last ones went; so whoever leads the shard next goes on exactly there. An
//! event is sent at least once, and always under the same name.
//!
//! One that its receiver does not take does not hold up those after it. When too many wait to be sent again, and he takes none, it all
//! waits until he is back. If he takes some, those that he was sent most often are given up; so is each after a day. They can be replayed.

mod order;

use bincode::{Decode, Encode};
use ledger::{AccountId, AccountKind, EventFilter, EventId, EventPlace, Order, Time, codec};

use crate::appended::Appended;

pub(crate) use order::decide;
pub use order::{Action, Attempt, Terms, begins_after};

/// Bytes of an address at the most.
pub const URL_BYTES_MAX: usize = 512;

/// Events that wait to be sent again at the most: then no new ones are sent.
pub const LATE_MAX: usize = 128;

/// Deliveries that are remembered.
pub const LOG_MAX: usize = 32;

/// New events that are sent at once.
pub const AT_ONCE: usize = 32;

/// Seconds from one try to the next, as WeChat Pay's callbacks have them: 24 hours altogether. After the last one an event is given up.
pub const AGAIN_S: [u64; 15] = [
    15, 15, 30, 180, 600, 1_200, 1_800, 1_800, 1_800, 3_600, 10_800, 10_800, 10_800, 21_600, 21_600,
];

/// Whether events are sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum State {
    /// They are.
    On,
    /// Somebody has said that they are not to be.
    Off,
    /// The receiver has said that there is nobody any more (HTTP 410).
    Gone,
}

/// An event that is to be sent again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Late {
    /// Which.
    pub event: EventId,
    /// How often it was sent.
    pub tries: u8,
    /// When it is sent next, in log time.
    pub next: Time,
}

/// An event that was sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Delivery {
    /// Which.
    pub event: EventId,
    /// When the ledger heard how it went, in log time.
    pub at: Time,
    /// The how many-th try it was.
    pub tries: u8,
    /// What the receiver has answered, as an HTTP status; 0 for nothing.
    pub status: u16,
    /// Whether it is not sent again although the receiver has not taken it.
    pub is_given_up: bool,
}

/// What the ledger keeps of an endpoint.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Body {
    /// Whose events it gets.
    pub account: AccountId,
    /// Where they are sent.
    pub url: String,
    /// Whether they are.
    pub state: State,
    /// Which of its secrets is in force: each is the function of its number.
    pub secret: u32,
    /// Until when the secret before it signs too, in log time.
    pub old_until: Time,
    /// Up to here everything was sent once.
    pub after: EventPlace,
    /// How often the ledger has heard how it went. Who speaks of another round than the present one is not listened to.
    pub round: u64,
    /// What is to be sent again.
    pub late: Vec<Late>,
    /// What was sent last, the newest at the end.
    pub log: Vec<Delivery>,
    /// Whether the account's postings are left out.
    without_postings: Appended<bool>,
}

impl Body {
    /// Reads the endpoint in an order.
    ///
    /// # Panics
    /// When the order is no endpoint.
    #[must_use]
    pub fn of(order: &Order) -> Self {
        codec::get_hot(&order.body).expect("an endpoint's body was written here")
    }

    /// Which of the account's events it gets.
    #[must_use]
    pub const fn filter(&self) -> EventFilter {
        EventFilter::new(self.without_postings.0)
    }
}

/// What is to be sent to an endpoint now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wanted {
    /// Whose events.
    pub account: AccountId,
    /// Those that are sent again.
    pub late: Vec<EventPlace>,
    /// The new ones are those after this.
    pub after: EventPlace,
    /// Which of them.
    pub filter: EventFilter,
    /// How many of them at the most.
    pub new_max: usize,
}

/// What is to be sent at a log time, if the order is an endpoint that wants anything.
#[must_use]
pub fn wanted(order: &Order, now: Time) -> Option<Wanted> {
    if order.kind() != AccountKind::Endpoint {
        return None;
    }
    let body = Body::of(order);
    let filter = body.filter();
    let Body { account, state, after, late, .. } = body;
    let new_max = LATE_MAX.saturating_sub(late.len()).min(AT_ONCE);
    let late =
        late.into_iter().filter(|late| late.next <= now).map(|late| late.event.place).collect();
    (state == State::On).then_some(Wanted { account, late, after, filter, new_max })
}

/// Whose postings are to be sent, if the order is an endpoint that wants them.
pub(crate) fn follows(order: &Order) -> Option<AccountId> {
    let body = (order.kind() == AccountKind::Endpoint).then(|| Body::of(order))?;
    (body.state == State::On && body.filter() == EventFilter::All).then_some(body.account)
}
