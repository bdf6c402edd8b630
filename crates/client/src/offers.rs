//! Transfers that their receiver confirms, as their senders and receivers see them.

use ledger::{AccountId, Currency, Time};
use wire::convert::{OfferId, account_id, account_name, offer_id, offer_name};
use wire::proto::v1;

use crate::client::{Client, timed};
use crate::error::Error;
use crate::money::Money;
use crate::posted::{Posted, time};
use crate::reads::Freshness;
use crate::views::{Position, money};

/// An offer that is to be made and paid. Like a [`crate::Request`] it carries its key: however often it is sent, there is one.
#[derive(Clone, Debug, PartialEq)]
pub struct NewOffer {
    message: v1::CreateOfferRequest,
}

impl NewOffer {
    /// From somebody, to somebody else, of so much.
    #[must_use]
    pub fn new(sender: AccountId, receiver: AccountId, amount: Money) -> Self {
        let message = v1::CreateOfferRequest {
            idempotency_key: crate::new_key(),
            sender_account: account_name(sender),
            receiver_account: account_name(receiver),
            amount: Some(amount.into()),
            is_within_limits: false,
        };
        Self { message }
    }

    /// The same, counted against the sender's limits as a customer's payment is.
    #[must_use]
    pub const fn within_limits(mut self) -> Self {
        self.message.is_within_limits = true;
        self
    }

    /// The same under a key of the caller's own: 1 to 255 bytes, best a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.message.idempotency_key = key.into();
        self
    }
}

/// Where an offer is in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OfferState {
    /// Made, and not paid yet.
    Unpaid,
    /// Its receiver may accept it.
    Open,
    /// Its receiver has it.
    Accepted,
    /// Its sender has it back.
    Returned,
}

/// A transfer that its receiver confirms.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offer {
    /// Its id.
    pub id: OfferId,
    /// Who pays.
    pub sender: AccountId,
    /// Who may accept it.
    pub receiver: AccountId,
    /// Its currency.
    pub currency: Currency,
    /// How much, in minor units.
    pub amount: i64,
    /// Where it is in its life.
    pub state: OfferState,
    /// When it goes back by itself, in log time.
    pub expires_at: Time,
    /// Up to where this answer is true.
    pub position: Position,
}

impl Offer {
    /// Reads an answer; `None` when it makes no sense.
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
    /// Makes an offer and pays it, and tries again while that makes sense, until the outcome is known or time is up.
    ///
    /// # Errors
    /// Why there is no good outcome. After [`Error::Unknown`], send the same offer again.
    pub async fn send_offer(&self, new: &NewOffer) -> Result<Posted, Error> {
        self.insist(|left| {
            let (mut door, message) = (self.offers_door(), new.message.clone());
            async move { door.create_offer(timed(message, left)).await }
        })
        .await
    }

    /// Reads an offer.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ORDER_NOT_FOUND` when there is none, and why there is no answer.
    pub async fn offer(&self, id: OfferId, freshness: Freshness) -> Result<Offer, Error> {
        let request = v1::GetOfferRequest { name: offer_name(id), stale_ok: freshness.stale_ok() };
        let answer = self
            .read(request, |client, request| async move {
                client.offers_door().get_offer(request).await
            })
            .await?;
        Offer::read(&answer).ok_or(Error::Unreadable("offer"))
    }
}
