//! Payment passwords.

use std::fmt;

use ledger::AccountId;
use wire::convert::account_name;
use wire::proto::v1;

use crate::client::{Client, timed};
use crate::error::Error;
use crate::posted::Posted;

/// Something about an account's payment password. Like a [`crate::Request`] it carries its key: a check has a new one for each look.
#[derive(Clone, PartialEq, Eq)]
pub struct PasswordRequest {
    wanted: Wanted,
}

#[derive(Clone, PartialEq, Eq)]
enum Wanted {
    Set(v1::SetPasswordRequest),
    Check(v1::CheckPasswordRequest),
}

/// Passwords are shown to nobody.
impl fmt::Debug for PasswordRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (what, account) = match &self.wanted {
            Wanted::Set(message) => ("SetPassword", &message.account),
            Wanted::Check(message) => ("CheckPassword", &message.account),
        };
        f.debug_struct(what).field("account", account).finish_non_exhaustive()
    }
}

impl PasswordRequest {
    /// Sets a password, 6 to 64 bytes, or takes it away. Whoever is no operator has to show the one so far.
    #[must_use]
    pub fn set(account: AccountId, old: Option<&str>, new: Option<&str>) -> Self {
        Self {
            wanted: Wanted::Set(v1::SetPasswordRequest {
                idempotency_key: crate::new_key(),
                account: account_name(account),
                old_password: old.unwrap_or_default().to_owned(),
                new_password: new.unwrap_or_default().to_owned(),
            }),
        }
    }

    /// Asks whether a password is right.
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

    /// The same under a key of the caller's own: 1 to 255 bytes, best a UUIDv7.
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

impl Client {
    /// Sets or checks a payment password, and tries again while that makes sense, until the outcome is known or time is up.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `PASSWORD_WRONG`, `PASSWORD_LOCKED` or `PASSWORD_NOT_SET`, and why there is no answer.
    pub async fn ask_password(&self, request: &PasswordRequest) -> Result<Posted, Error> {
        self.insist(|left| {
            let (mut door, wanted) = (self.customers_door(), request.wanted.clone());
            async move {
                match wanted {
                    Wanted::Set(message) => door.set_password(timed(message, left)).await,
                    Wanted::Check(message) => door.check_password(timed(message, left)).await,
                }
            }
        })
        .await
    }
}
