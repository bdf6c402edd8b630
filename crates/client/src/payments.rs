//! What customers pay: by name, by a code that they read, by one that they show, and from their cards.

use ledger::{AccountId, Time};
use wire::convert::{CardId, account_name};
use wire::proto::v1;

use crate::client::{Client, timed};
use crate::error::Error;
use crate::money::Money;
use crate::posted::{Posted, time};

/// A payment that counts against its payer's limits. Like a [`crate::Request`] it carries its key: however often it is sent, it is made once.
#[derive(Clone, Debug, PartialEq)]
pub struct NewPayment {
    message: v1::PayRequest,
}

impl NewPayment {
    /// Somebody pays an account (`acc_…`), a charge (`chg_…`), or what a code says that he has read (`paycore:…`).
    #[must_use]
    pub fn new(payer: AccountId, payee: impl Into<String>, amount: Money) -> Self {
        let message = v1::PayRequest {
            idempotency_key: crate::new_key(),
            payer_account: account_name(payer),
            payee: payee.into(),
            amount: Some(amount.into()),
            from_card: String::new(),
            is_confirmed: false,
        };
        Self { message }
    }

    /// The same, which one of the payer's cards pays. The answer then names the repayment that says what became of that.
    #[must_use]
    pub fn from_card(mut self, card: CardId) -> Self {
        self.message.from_card = card.to_string();
        self
    }

    /// The same, which the payer has confirmed, by a fingerprint for instance: then more may be paid by codes.
    #[must_use]
    pub const fn confirmed(mut self) -> Self {
        self.message.is_confirmed = true;
        self
    }

    /// The same under a key of the caller's own: 1 to 255 bytes, best a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.message.idempotency_key = key.into();
        self
    }
}

/// What a merchant reads off a payer's telephone ([`crate::ChargeRequest::collect`]).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PaymentCode {
    /// As a QR code has it.
    pub code: String,
    /// Until when it is good, in log time.
    pub expires_at: Time,
}

impl Client {
    /// Pays somebody, and tries again while that makes sense, until the outcome is known or time is up.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `LIMIT_EXCEEDED` and others, and why there is no good outcome. After [`Error::Unknown`], send the same payment
    /// again.
    pub async fn pay(&self, new: &NewPayment) -> Result<Posted, Error> {
        self.insist(|left| {
            let (mut door, message) = (self.customers_door(), new.message.clone());
            async move { door.pay(timed(message, left)).await }
        })
        .await
    }

    /// Makes a payment code: it is good for one payment, and for a minute.
    ///
    /// # Errors
    /// Why there is no answer.
    pub async fn payment_code(&self, payer: AccountId) -> Result<PaymentCode, Error> {
        let request = v1::CreatePaymentCodeRequest { account: account_name(payer) };
        let made = self
            .read(request, |client, request| async move {
                client.customers_door().create_payment_code(request).await
            })
            .await?;
        let expires_at = time(made.expire_time.as_ref()).ok_or(Error::Unreadable("code"))?;
        Ok(PaymentCode { code: made.code, expires_at })
    }
}
