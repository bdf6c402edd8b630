//! Customer payments and payment codes.

use ledger::{AccountId, Time};
use wire::convert::{CardId, account_name};
use wire::proto::v1;

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::money::Money;
use crate::posted::{Posted, time};

/// A payment that counts against its payer's limits. Like a [`crate::Request`], it holds its idempotency key, so
/// resending it is safe.
#[derive(Clone, Debug, PartialEq)]
pub struct NewPayment {
    message: v1::PayRequest,
}

impl NewPayment {
    /// A payment to an account (`acc_…`), a charge (`chg_…`) or a scanned QR code (`paycore:…`).
    #[must_use]
    pub fn new(payer: AccountId, payee: impl Into<String>, amount: Money) -> Self {
        let message = v1::PayRequest {
            idempotency_key: crate::key::invented_key(),
            payer_account: account_name(payer),
            payee: payee.into(),
            amount: Some(amount.into()),
            from_card: String::new(),
            is_confirmed: false,
            memo: String::new(),
            no_wait: false,
        };
        Self { message }
    }

    /// Funds the payment from one of the payer's cards. The call then waits for the bank, and gets `PAYMENT_DECLINED` if it declines.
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

    /// Marks the payment as confirmed by the payer, for example by fingerprint. This raises the QR code limit.
    #[must_use]
    pub const fn confirmed(mut self) -> Self {
        self.message.is_confirmed = true;
        self
    }

    /// Sets the idempotency key: 1 to 255 bytes, preferably a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.message.idempotency_key = key.into();
        self
    }
}

/// A single-use code that a merchant scans from the payer's phone. See [`crate::ChargeRequest::collect`].
#[derive(Clone, PartialEq, Eq)]
pub struct PaymentCode {
    /// The QR code's content.
    pub code: String,
    /// When the code expires, in log time.
    pub expires_at: Time,
}

/// Omits the code, because any merchant that has it can collect with it.
impl std::fmt::Debug for PaymentCode {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PaymentCode").field("expires_at", &self.expires_at).finish_non_exhaustive()
    }
}

impl Client {
    /// Makes a customer payment. Retries like [`Client::send`].
    ///
    /// # Errors
    /// A rejection such as `LIMIT_EXCEEDED`, a refusal or a failure. After [`Error::Unknown`], send the same payment
    /// again.
    pub async fn pay(&self, new: &NewPayment) -> Result<Posted, Error> {
        self.write(Call::of(&new.message)).await
    }

    /// Creates a payment code, valid for one payment and one minute.
    ///
    /// # Errors
    /// An [`Error`] if the call is refused or fails.
    pub async fn payment_code(&self, payer: AccountId) -> Result<PaymentCode, Error> {
        self.credit_payment_code(payer, "").await
    }

    /// Creates a payment code that pays with the payer's credit line for a product.
    ///
    /// # Errors
    /// As [`Self::payment_code`].
    pub async fn credit_payment_code(
        &self,
        payer: AccountId,
        product: &str,
    ) -> Result<PaymentCode, Error> {
        let request = v1::CreatePaymentCodeRequest {
            account: account_name(payer),
            credit_product: product.to_owned(),
        };
        let made = self.read(request).await?;
        let expires_at = time(made.expire_time.as_ref()).ok_or(Error::Unreadable("code"))?;
        Ok(PaymentCode { code: made.code, expires_at })
    }
}
