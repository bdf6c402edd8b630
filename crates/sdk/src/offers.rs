//! Offers: transfers that the receiver must accept.

use ledger::{AccountId, Currency, Time};
use wire::convert::{OfferId, account_id, account_name, offer_id, offer_name};
use wire::proto::v1;

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::money::Money;
use crate::posted::{Posted, time};
use crate::reads::Freshness;
use crate::views::{Position, money};

/// An offer to create and fund. Like a [`crate::Request`], it holds its idempotency key, so resending it is safe.
#[derive(Clone, Debug, PartialEq)]
pub struct NewOffer {
    message: v1::CreateOfferRequest,
}

impl NewOffer {
    /// An offer of `amount` from `sender` to `receiver`.
    #[must_use]
    pub fn new(sender: AccountId, receiver: AccountId, amount: Money) -> Self {
        let message = v1::CreateOfferRequest {
            idempotency_key: crate::key::invented_key(),
            sender_account: account_name(sender),
            receiver_account: account_name(receiver),
            amount: Some(amount.into()),
            is_within_limits: false,
        };
        Self { message }
    }

    /// Counts the amount against the sender's limits, like a customer payment.
    #[must_use]
    pub const fn within_limits(mut self) -> Self {
        self.message.is_within_limits = true;
        self
    }

    /// Sets the idempotency key: 1 to 255 bytes, preferably a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.message.idempotency_key = key.into();
        self
    }
}

/// The state of an offer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OfferState {
    /// Awaiting payment.
    Unpaid,
    /// Waiting for the receiver.
    Open,
    /// Accepted by the receiver.
    Accepted,
    /// Refunded to the sender.
    Returned,
}

/// A transfer that the receiver must accept.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offer {
    /// The id.
    pub id: OfferId,
    /// The sender.
    pub sender: AccountId,
    /// The receiver.
    pub receiver: AccountId,
    /// The currency.
    pub currency: Currency,
    /// The amount, in minor units.
    pub amount: i64,
    /// The current state.
    pub state: OfferState,
    /// When the sender is refunded if the offer is still open, in log time.
    pub expires_at: Time,
    /// The log position that this response reflects.
    pub position: Position,
}

impl Offer {
    fn read(offer: &v1::Offer) -> Option<Self> {
        let (amount, currency) = money(offer.amount.as_ref())?;
        let state = match offer.state() {
            v1::OfferState::Unspecified => return None,
            v1::OfferState::Unpaid => OfferState::Unpaid,
            v1::OfferState::Open => OfferState::Open,
            v1::OfferState::Accepted => OfferState::Accepted,
            v1::OfferState::Returned => OfferState::Returned,
        };
        Some(Self {
            id: offer_id("name", &offer.name).ok()?,
            sender: account_id("sender_account", &offer.sender_account).ok()?,
            receiver: account_id("receiver_account", &offer.receiver_account).ok()?,
            currency,
            amount,
            state,
            expires_at: time(offer.expire_time.as_ref())?,
            position: Position::read(offer.position.as_ref())?,
        })
    }
}

impl Client {
    /// Creates and funds an offer. Retries like [`Client::send`].
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same offer again.
    pub async fn send_offer(&self, new: &NewOffer) -> Result<Posted, Error> {
        self.write(Call::of(&new.message)).await
    }

    /// Reads an offer.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ORDER_NOT_FOUND` if it does not exist, or another [`Error`] if the call fails.
    pub async fn offer(&self, id: OfferId, freshness: Freshness) -> Result<Offer, Error> {
        let request = v1::GetOfferRequest { name: offer_name(id), stale_ok: freshness.stale_ok() };
        let answer = self.read(request).await?;
        Offer::read(&answer).ok_or(Error::Unreadable("offer"))
    }
}
