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
mod level;
mod order;
mod stored;
pub mod tenant;
mod types;

use bincode::{Decode, Encode};
use ledger::{AccountId, EventFilter, EventId, EventPlace, Order, Time, codec};

use self::backlog::Backlog;

pub use crate::model::ids::endpoint_of;
pub use backlog::{GivenUp, Load, RetryPage, RetryQueue};
pub use delivery::{Attempt, DeliveryFailure, DeliveryResult, JITTER_PERCENT_MAX, Recorded, Round};
pub use lane::{Lane, Task, Wanted};
pub use order::{Action, Clear, NewEndpoint, Terms, begins_after};
pub(crate) use order::{Endpoints, tell_of_erasure};
pub use types::{TYPES_MAX, Types};

pub const URL_BYTES_MAX: usize = 512;

pub const HEADER_NAME_BYTES_MAX: usize = 64;

/// Chosen so that the value fits in an order's body together with a full retry queue.
pub const HEADER_VALUE_BYTES_MAX: usize = 2_048;

/// The maximum size of an encrypted value, which adds a 12-byte nonce and a 16-byte tag.
pub const HEADER_ENCRYPTED_BYTES_MAX: usize = HEADER_VALUE_BYTES_MAX + 28;

/// Maximum retries kept in an endpoint's body, and sent in one round.
pub const LATE_MAX: usize = 128;

pub const LOG_MAX: usize = 32;

/// Maximum new events in one round.
pub const AT_ONCE: usize = 32;

/// Seconds between the first attempts, as for WeChat Pay's callbacks: 24 hours in all.
pub const AGAIN_S: [u64; 15] = [
    15, 15, 30, 180, 600, 1_200, 1_800, 1_800, 1_800, 3_600, 10_800, 10_800, 10_800, 21_600, 21_600,
];

/// After [`AGAIN_S`], an event is retried daily until it is this old. That outlasts a holiday, and
/// bounds the work for a receiver that never returns.
pub const RETRY_DAYS: u64 = 30;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum State {
    On,
    /// Stopped on request.
    Off,
    /// Stopped because the receiver answered HTTP 410 Gone.
    Gone,
}

/// An event that awaits a retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Late {
    pub event: EventId,
    pub tries: u8,
    /// The log time of the next attempt.
    pub next: Time,
}

/// An entry of the delivery log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Delivery {
    pub event: EventId,
    /// The log time at which the result was recorded.
    pub at: Time,
    /// The number of this attempt.
    pub tries: u8,
    /// The HTTP status, or 0 without a response.
    pub status: u16,
    /// Whether the attempt failed and will not be retried.
    pub is_given_up: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    /// The account whose events it receives.
    pub account: AccountId,
    pub url: String,
    pub state: State,
    /// The number of the current signing secret. Each secret is derived from its number.
    pub secret: u32,
    /// The log time until which the previous secret also signs.
    pub old_until: Time,
    /// Every event up to here has had its first attempt.
    pub after: EventPlace,
    /// The number of the current round of deliveries. Results for any other round are ignored.
    pub round: u64,
    /// The retries that are in memory. [`Self::retry_count`] counts all.
    pub late: Vec<Late>,
    /// The latest deliveries, oldest first.
    pub log: Vec<Delivery>,
    without_postings: bool,
    header: Option<Header>,
    paused_until: Option<Time>,
    /// The failure causes of the newest entries of [`Body::log`]. The two lists are aligned at
    /// their ends.
    failures: Vec<Option<DeliveryFailure>>,
    part: Option<tenant::Part>,
    backlog: Backlog,
    /// When its keys are replaced because an API key has leaked. Until then the thief can read new ones too.
    cut_off: Option<Time>,
    /// The log index of its account's erasure. Once the events up to there are delivered, the URL and the header are deleted.
    erased_in: Option<u64>,
}

/// A custom header that is sent with every delivery.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Header {
    pub name: String,
    /// Its value, which the gateway has encrypted so that no log or backup holds a credential.
    pub encrypted_value: Vec<u8>,
}

impl Body {
    /// Decodes the endpoint in an order.
    ///
    /// # Panics
    /// If the order is not an endpoint.
    #[must_use]
    pub fn of(order: &Order) -> Self {
        codec::get_hot(&order.body).expect("a stored endpoint body decodes")
    }

    #[must_use]
    pub const fn filter(&self) -> EventFilter {
        EventFilter::new(self.without_postings)
    }

    #[must_use]
    pub const fn header(&self) -> Option<&Header> {
        self.header.as_ref()
    }

    /// The end of the pause that the receiver requested, if it is still in effect at `now`.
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
