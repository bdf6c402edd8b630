//! Payment passwords.

use std::fmt;

use ledger::AccountId;
use wire::convert::account_name;
use wire::proto::v1;

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::posted::Posted;

/// A payment password operation. Like a [`crate::Request`], it holds its idempotency key. Build a new one for each
/// password attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PasswordRequest {
    wanted: Wanted,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Wanted {
    Set(v1::SetPasswordRequest),
    Check(v1::CheckPasswordRequest),
}

impl PasswordRequest {
    /// Sets a password of 6 to 64 bytes, or removes it if `new` is `None`. Callers other than operators must pass the
    /// current password as `old`.
    #[must_use]
    pub fn set(account: AccountId, old: Option<&str>, new: Option<&str>) -> Self {
        Self {
            wanted: Wanted::Set(v1::SetPasswordRequest {
                idempotency_key: crate::new_key(),
                account: account_name(account),
                old_password: old.unwrap_or_default().to_owned(),
                new_password: new.unwrap_or_default().to_owned(),
                reset: false,
            }),
        }
    }

    /// Verifies a password. Success authorizes one payment within five minutes.
    #[must_use]
    pub fn check(account: AccountId, password: &str) -> Self {
        Self {
            wanted: Wanted::Check(v1::CheckPasswordRequest {
                idempotency_key: crate::new_key(),
                account: account_name(account),
                password: password.to_owned(),
            }),
        }
    }

    /// With `true`, an operator replaces or removes a password without the old one. That also ends the wallet's sessions, device
    /// keys, authorizations, card autopays and plans.
    #[must_use]
    pub const fn reset(mut self, resets: bool) -> Self {
        if let Wanted::Set(message) = &mut self.wanted {
            message.reset = resets;
        }
        self
    }

    /// Sets the idempotency key: 1 to 255 bytes, preferably a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        let own = match &mut self.wanted {
            Wanted::Set(message) => &mut message.idempotency_key,
            Wanted::Check(message) => &mut message.idempotency_key,
        };
        *own = key.into();
        self
    }
}

/// The password that a client sends as consent. Empty if it has none.
#[derive(Clone, Default)]
pub(crate) struct PaymentPassword(String);

impl PaymentPassword {
    pub(crate) fn reveal(&self) -> String {
        self.0.clone()
    }
}

impl fmt::Debug for PaymentPassword {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PaymentPassword(…)")
    }
}

impl Client {
    /// A client that sends a customer's payment password as consent to an autopay, a repayment plan, a conversion to
    /// instalments, the closing of a credit line or a sweep. Use it for that one call. A batch carries no password, and
    /// the requests of service orders have a field for it.
    #[must_use]
    pub fn with_payment_password(&self, password: &str) -> Self {
        let mut client = self.clone();
        client.password = PaymentPassword(password.to_owned());
        client
    }

    /// Sets or checks a payment password. Retries like [`Client::send`].
    ///
    /// # Errors
    /// [`Error::Rejected`] with `PASSWORD_WRONG`, `PASSWORD_LOCKED` or `PASSWORD_NOT_SET`, or another [`Error`] if the
    /// call fails.
    pub async fn ask_password(&self, request: &PasswordRequest) -> Result<Posted, Error> {
        let call = match &request.wanted {
            Wanted::Set(message) => Call::of(message),
            Wanted::Check(message) => Call::of(message),
        };
        self.write(call).await
    }
}
