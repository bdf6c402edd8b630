//! Creating, funding and reading red envelopes. [`crate::Request::claim_envelope`] claims a share.

use std::time::Duration;

use ledger::{AccountId, Amount, Currency, Time};
use wire::convert::{CardId, EnvelopeId, account_id, account_name, envelope_id, envelope_name};
use wire::proto::v1;

use crate::annotated::Annotated;
use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::money::Money;
use crate::posted::{Posted, time};
use crate::reads::Freshness;
use crate::views::{Position, money};

/// How an envelope is divided.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Split {
    /// This many equal shares, 1 to 100. The last share includes the remainder.
    Even(u32),
    /// This many random shares, 1 to 100.
    Lucky(u32),
    /// A fixed amount for each receiver. The amounts must add up to the envelope's total.
    Directed(Vec<(AccountId, Amount)>),
}

fn directed_shares(shares: &[(AccountId, Amount)]) -> Vec<v1::DirectedShare> {
    let share = |&(receiver, amount): &(AccountId, Amount)| v1::DirectedShare {
        account: account_name(receiver),
        units_minor: i64::try_from(amount.minor()).unwrap_or(i64::MAX),
    };
    shares.iter().map(share).collect()
}

/// An envelope to create and fund. Like a [`crate::Request`], it holds its idempotency key, so resending it is safe.
#[derive(Clone, Debug, PartialEq)]
pub struct NewEnvelope {
    message: v1::CreateEnvelopeRequest,
}

impl NewEnvelope {
    /// An envelope from `sender`. `amount` is the total: 1 to 20,000 minor units per share.
    #[must_use]
    pub fn new(sender: AccountId, amount: Money, split: Split) -> Self {
        let (split, share_count, receivers) = match split {
            Split::Even(count) => (v1::EnvelopeSplit::Even, count, Vec::new()),
            Split::Lucky(count) => (v1::EnvelopeSplit::Lucky, count, Vec::new()),
            Split::Directed(named) => (v1::EnvelopeSplit::Directed, 0, named),
        };
        let message = v1::CreateEnvelopeRequest {
            idempotency_key: crate::key::invented_key(),
            sender_account: account_name(sender),
            amount: Some(amount.into()),
            share_count,
            split: split.into(),
            receivers: directed_shares(&receivers),
            from_card: String::new(),
            is_within_limits: false,
            ttl: None,
            ..Default::default()
        };
        Self { message }
    }

    /// Funds the envelope from one of the sender's cards. The call then waits for the bank, and gets `PAYMENT_DECLINED` if it declines.
    #[must_use]
    pub fn from_card(mut self, card: CardId) -> Self {
        self.message.from_card = card.to_string();
        self
    }

    /// With `true`, the call succeeds as soon as the bank is asked to debit the card, and not once it has paid.
    #[must_use]
    pub const fn no_wait(mut self, no_wait: bool) -> Self {
        self.message.no_wait = no_wait;
        self
    }

    /// Counts the amount against the sender's limits, like a customer payment.
    #[must_use]
    pub const fn within_limits(mut self) -> Self {
        self.message.is_within_limits = true;
        self
    }

    /// Sets how long the envelope stays open once funded: 1 ms to 24 hours, in whole milliseconds. The default is 24
    /// hours.
    #[must_use]
    pub fn expiring_in(mut self, ttl: Duration) -> Self {
        self.message.ttl = Some(prost_types::Duration {
            seconds: i64::try_from(ttl.as_secs()).unwrap_or(i64::MAX),
            nanos: i32::try_from(ttl.subsec_nanos()).unwrap_or(i32::MAX),
        });
        self
    }

    /// Sets the greeting (祝福语): at most 256 bytes.
    #[must_use]
    pub fn with_greeting(mut self, greeting: impl Into<String>) -> Self {
        self.message.greeting = greeting.into();
        self
    }

    /// Adds metadata: at most 20 pairs and 2,048 bytes.
    #[must_use]
    pub fn with_metadata(
        mut self,
        pairs: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>,
    ) -> Self {
        self.message.metadata.extend(crate::annotated::metadata(pairs));
        self
    }

    /// Sets the idempotency key: 1 to 255 bytes, preferably a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.message.idempotency_key = key.into();
        self
    }
}

/// The send as a request of a batch or a session, under the same key.
impl From<NewEnvelope> for crate::Request {
    fn from(new: NewEnvelope) -> Self {
        Self::of(v1::request::Command::CreateEnvelope(Box::new(new.message)))
    }
}

/// The state of an envelope.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EnvelopeState {
    /// Awaiting payment.
    Unpaid,
    /// Shares can be claimed.
    Open,
    /// Every share was claimed.
    Empty,
    /// Expired. The remainder was refunded.
    Expired,
}

/// A share that was claimed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EnvelopeShare {
    /// The receiver.
    pub receiver: AccountId,
    /// The amount, in minor units.
    pub amount: i64,
    /// Whether this is the largest share so far.
    pub is_luckiest: bool,
}

/// An envelope.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Envelope {
    /// The id.
    pub id: EnvelopeId,
    /// The sender.
    pub sender: AccountId,
    /// The currency.
    pub currency: Currency,
    /// The original total, in minor units.
    pub amount: i64,
    /// The unclaimed amount, in minor units.
    pub remaining: i64,
    /// The total number of shares.
    pub share_count: u32,
    /// The current state.
    pub state: EnvelopeState,
    /// The claimed shares, in claim order.
    pub shares: Vec<EnvelopeShare>,
    /// When it expires, in log time.
    pub expires_at: Time,
    /// The log position that this response reflects.
    pub position: Position,
}

impl Envelope {
    pub(crate) fn read_annotated(envelope: v1::Envelope) -> Option<Annotated<Self>> {
        Some(Annotated::new(Self::read(&envelope)?, envelope.greeting, envelope.metadata))
    }

    pub(crate) fn read(envelope: &v1::Envelope) -> Option<Self> {
        let (amount, currency) = money(envelope.amount.as_ref())?;
        let state = match envelope.state() {
            v1::EnvelopeState::Unspecified => return None,
            v1::EnvelopeState::Unpaid => EnvelopeState::Unpaid,
            v1::EnvelopeState::Open => EnvelopeState::Open,
            v1::EnvelopeState::Empty => EnvelopeState::Empty,
            v1::EnvelopeState::Expired => EnvelopeState::Expired,
        };
        let share = |share: &v1::EnvelopeShare| {
            Some(EnvelopeShare {
                receiver: account_id("account", &share.account).ok()?,
                amount: money(share.amount.as_ref())?.0,
                is_luckiest: share.is_luckiest,
            })
        };
        Some(Self {
            id: envelope_id("name", &envelope.name).ok()?,
            sender: account_id("sender_account", &envelope.sender_account).ok()?,
            currency,
            amount,
            remaining: money(envelope.remaining.as_ref())?.0,
            share_count: envelope.share_count,
            state,
            shares: envelope.shares.iter().map(share).collect::<Option<_>>()?,
            expires_at: time(envelope.expire_time.as_ref())?,
            position: Position::read(envelope.position.as_ref())?,
        })
    }
}

impl Client {
    /// Creates and funds an envelope. Retries like [`Client::send`].
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same envelope again.
    pub async fn send_envelope(&self, new: &NewEnvelope) -> Result<Posted, Error> {
        self.write(Call::of(&new.message)).await
    }

    /// Reads an envelope.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ORDER_NOT_FOUND` if it does not exist, or another [`Error`] if the call fails.
    pub async fn envelope(&self, id: EnvelopeId, freshness: Freshness) -> Result<Envelope, Error> {
        Ok(self.annotated_envelope(id, freshness).await?.value)
    }

    /// Like [`Self::envelope`], with the greeting and metadata.
    ///
    /// # Errors
    /// As [`Self::envelope`].
    pub async fn annotated_envelope(
        &self,
        id: EnvelopeId,
        freshness: Freshness,
    ) -> Result<Annotated<Envelope>, Error> {
        let name = envelope_name(id);
        let request = v1::GetEnvelopeRequest { name, stale_ok: freshness.stale_ok() };
        let answer = self.read(request).await?;
        Envelope::read_annotated(answer).ok_or(Error::Unreadable("envelope"))
    }
}
