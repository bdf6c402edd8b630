//! Webhook endpoints 回调地址: where an account's events are sent, and the state of their delivery.
//!
//! An endpoint is an order that holds no money and never ends. It records how far events have been
//! sent, which ones await a retry, and the latest results, so a new leader continues exactly there.
//! Each event is delivered at least once, always under the same id.
//!
//! From feature level 3 on, a failed event never blocks another, and is given up only after its last
//! retry: retries have their own [`Lane`], and those that do not fit into the body go to disk. Below
//! that level, new events wait while [`LATE_MAX`] await a retry, or push the most often tried ones out.

mod backlog;
mod delivery;
mod lane;
mod order;
mod stored;
pub mod tenant;
mod types;

use bincode::{Decode, Encode};
use ledger::{AccountId, EventFilter, EventId, EventPlace, Order, Time, codec};

use self::backlog::Backlog;

pub use backlog::{GivenUp, Load, RetryPage, RetryQueue};
pub use delivery::{Attempt, DeliveryFailure, DeliveryResult, JITTER_PERCENT_MAX, Recorded, Round};
pub use lane::{Lane, Task, Wanted};
pub(crate) use order::Endpoints;
pub use order::{Action, NewEndpoint, Terms, begins_after};
pub use types::{TYPES_MAX, Types};

/// Bytes of an address at the most.
pub const URL_BYTES_MAX: usize = 512;

/// The longest name of a custom header.
pub const HEADER_NAME_BYTES_MAX: usize = 64;

/// The longest value of a custom header. It fits an order's body beside a full retry queue.
pub const HEADER_VALUE_BYTES_MAX: usize = 2_048;

/// The same when encrypted, with a 12-byte nonce and a 16-byte tag.
pub const HEADER_ENCRYPTED_BYTES_MAX: usize = HEADER_VALUE_BYTES_MAX + 28;

/// Retries that wait in an endpoint's body, and that are sent in one round.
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
#[derive(Clone, Debug, PartialEq, Eq)]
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
    /// The retries that are in memory. [`Self::retry_count`] counts all.
    pub late: Vec<Late>,
    /// What was sent last, the newest at the end.
    pub log: Vec<Delivery>,
    /// Whether the account's postings are left out.
    without_postings: bool,
    header: Option<Header>,
    paused_until: Option<Time>,
    /// The causes for the newest entries of [`Body::log`]. The two lists end together.
    failures: Vec<Option<DeliveryFailure>>,
    part: Option<tenant::Part>,
    backlog: Backlog,
}

/// A custom header that is sent with every delivery.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Header {
    /// Its name.
    pub name: String,
    /// Its value, which the gateway has encrypted so that no log or backup holds a credential.
    pub encrypted_value: Vec<u8>,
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
        EventFilter::new(self.without_postings)
    }

    /// The custom header.
    #[must_use]
    pub const fn header(&self) -> Option<&Header> {
        self.header.as_ref()
    }

    /// The end of the pause that the receiver has asked for, if it still lasts at `now`.
    #[must_use]
    pub fn paused_until(&self, now: Time) -> Option<Time> {
        self.paused_until.filter(|until| now < *until)
    }

    /// The latest deliveries, oldest first. One without a response has its cause, if that is known.
    pub fn deliveries(&self) -> impl Iterator<Item = (Delivery, Option<DeliveryFailure>)> {
        let failures = &self.failures;
        let unknown = std::iter::repeat_n(None, self.log.len().saturating_sub(failures.len()));
        self.log.iter().copied().zip(unknown.chain(failures.iter().copied()))
    }
}
