//! Red envelopes: made and paid, read; a share is claimed by [`crate::Request::claim_envelope`].

use std::time::Duration;

use ledger::{AccountId, Amount, Currency, Time};
use wire::convert::{CardId, EnvelopeId, account_id, account_name, envelope_id, envelope_name};
use wire::proto::v1;

use crate::client::{Client, timed};
use crate::error::Error;
use crate::money::Money;
use crate::posted::{Posted, time};
use crate::reads::Freshness;
use crate::views::{Position, money};

/// How an envelope is divided.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Split {
    /// Into so many equal shares, 1 to 100; the last one has what cannot be divided.
    Even(u32),
    /// Into so many by chance.
    Lucky(u32),
    /// Among these receivers, each with his amount; together they have all of it.
    Directed(Vec<(AccountId, Amount)>),
}

/// An envelope that is to be made and paid. Like a [`crate::Request`] it carries its key: however often it is sent, there is one.
#[derive(Clone, Debug, PartialEq)]
pub struct NewEnvelope {
    message: v1::CreateEnvelopeRequest,
}

impl NewEnvelope {
    /// From somebody, with so much in it: 1 to 20,000 minor units for each share.
    #[must_use]
    pub fn new(sender: AccountId, amount: Money, split: Split) -> Self {
        let (split, share_count, receivers) = match split {
            Split::Even(count) => (v1::EnvelopeSplit::Even, count, Vec::new()),
            Split::Lucky(count) => (v1::EnvelopeSplit::Lucky, count, Vec::new()),
            Split::Directed(named) => (v1::EnvelopeSplit::Directed, 0, named),
        };
        let receivers = receivers.into_iter().map(|(receiver, amount)| v1::DirectedShare {
            account: account_name(receiver),
            units_minor: i64::try_from(amount.minor()).unwrap_or(i64::MAX),
        });
        let message = v1::CreateEnvelopeRequest {
            idempotency_key: crate::new_key(),
            sender_account: account_name(sender),
            amount: Some(amount.into()),
            share_count,
            split: split.into(),
            receivers: receivers.collect(),
            from_card: String::new(),
            is_within_limits: false,
            ttl: None,
        };
        Self { message }
    }

    /// The same, which one of the sender's cards pays: until its bank has done so there is nothing to claim.
    #[must_use]
    pub fn from_card(mut self, card: CardId) -> Self {
        self.message.from_card = card.to_string();
        self
    }

    /// The same, counted against the sender's limits as a customer's payment is.
    #[must_use]
    pub const fn within_limits(mut self) -> Self {
        self.message.is_within_limits = true;
        self
    }

    /// The same, which expires so long after it is paid, and not after 24 hours: 1 ms to that, whole milliseconds.
    #[must_use]
    pub fn expiring_in(mut self, ttl: Duration) -> Self {
        self.message.ttl = Some(prost_types::Duration {
            seconds: i64::try_from(ttl.as_secs()).unwrap_or(i64::MAX),
            nanos: i32::try_from(ttl.subsec_nanos()).unwrap_or(i32::MAX),
        });
        self
    }

    /// The same under a key of the caller's own: 1 to 255 bytes, best a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.message.idempotency_key = key.into();
        self
    }
}

/// Where an envelope is in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EnvelopeState {
    /// Made, and not paid yet.
    Unpaid,
    /// Shares can be claimed.
    Open,
    /// Every share was claimed.
    Empty,
    /// Its time is over; what was left went back.
    Expired,
}

/// A share that was claimed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EnvelopeShare {
    /// By whom.
    pub receiver: AccountId,
    /// How much, in minor units.
    pub amount: i64,
    /// Whether it is the greatest so far.
    pub is_luckiest: bool,
}

/// An envelope.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Envelope {
    /// Its id.
    pub id: EnvelopeId,
    /// Who pays.
    pub sender: AccountId,
    /// Its currency.
    pub currency: Currency,
    /// What was in it, in minor units.
    pub amount: i64,
    /// What nobody has claimed, in minor units.
    pub remaining: i64,
    /// How many shares it was made with.
    pub share_count: u32,
    /// Where it is in its life.
    pub state: EnvelopeState,
    /// The shares that were claimed, in that order.
    pub shares: Vec<EnvelopeShare>,
    /// When it expires, in log time.
    pub expires_at: Time,
    /// Up to where this answer is true.
    pub position: Position,
}

impl Envelope {
    /// Reads an answer; `None` when it makes no sense.
    fn read(envelope: &v1::Envelope) -> Option<Self> {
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
    /// Makes an envelope and pays it, and tries again while that makes sense, until the outcome is known or time is up.
    ///
    /// # Errors
    /// Why there is no good outcome. After [`Error::Unknown`], send the same envelope again.
    pub async fn send_envelope(&self, new: &NewEnvelope) -> Result<Posted, Error> {
        self.insist(|left| {
            let (mut door, message) = (self.envelopes_door(), new.message.clone());
            async move { door.create_envelope(timed(message, left)).await }
        })
        .await
    }

    /// Reads an envelope.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ORDER_NOT_FOUND` when there is none, and why there is no answer.
    pub async fn envelope(&self, id: EnvelopeId, freshness: Freshness) -> Result<Envelope, Error> {
        let name = envelope_name(id);
        let request = v1::GetEnvelopeRequest { name, stale_ok: freshness.stale_ok() };
        let answer = self
            .read(request, |client, request| async move {
                client.envelopes_door().get_envelope(request).await
            })
            .await?;
        Envelope::read(&answer).ok_or(Error::Unreadable("envelope"))
    }
}
