//! Payment passwords: what a caller wrote → what the ledger is asked.

use std::fmt;
use std::time::Duration;

use ledger::{AccountId, Command, Key, TenantId, Time};
use products::customer::{Action, Proof};
use sha2::{Digest, Sha256};

use super::context::TenantContext;
use super::derive::customer_of;
use super::fields::Fields;
use super::names::{half, key};
use super::refusal::Refusal;
use super::requests::{Intent, intent};
use crate::proto::v1;

const PASSWORD: &str =
    "missing or not a valid password; use 6 to 64 bytes without control characters";

/// A payment password, on its way to be made into what the ledger compares. It is written nowhere: not even [`fmt::Debug`] shows it.
#[derive(Clone, PartialEq, Eq)]
pub struct Password(String);

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Password(…)")
    }
}

impl Password {
    /// The password as it was written.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

/// Whose password it is, and under which key something is asked about it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PasswordOwner {
    /// Whose account it is.
    pub tenant: TenantId,
    /// The account.
    pub account: AccountId,
    pub(super) key: Key,
}

/// For how long whoever repeats a request about a password hears the same at the least.
const SAME_FOR: Duration = Duration::from_secs(300);

/// A request about a password, whose key changes with time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PasswordIntent {
    /// As it is asked now.
    pub now: Intent,
    /// As it was asked five minutes ago, if that is another key. Where that key is known, this is the one to send: it is a repetition.
    pub before: Option<Intent>,
}

/// Another password that somebody wants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewPassword {
    /// Who.
    pub owner: PasswordOwner,
    /// The one so far, if he has shown it.
    pub old: Option<Password>,
    /// The new one; none, when absent.
    pub new: Option<Password>,
}

impl PasswordOwner {
    /// Sets another password, or takes it away. Without the one so far, nobody asks for it.
    #[must_use]
    pub fn changes(self, old: Option<Proof>, new: Option<Proof>, now: Time) -> PasswordIntent {
        self.asks(&Action::Password { old, new }, now)
    }

    /// The request for an action that carries the proof of a password.
    #[must_use]
    pub fn asks(self, action: &Action, now: Time) -> PasswordIntent {
        let now = Duration::from_millis(now.0);
        let (period, before) = (self.period(now), self.period(now.saturating_sub(SAME_FOR)));
        let before = (before != period).then(|| self.asks_in(action, before));
        PasswordIntent { now: self.asks_in(action, period), before }
    }

    /// Which five minutes since 1970 a time is in. A key that says when it was made needs none in its own first five: so a repetition that
    /// overtakes the first attempt has the same key, whatever the clock has passed meanwhile.
    fn period(self, at: Duration) -> Option<u64> {
        let made = self.key.time().map(|made| Duration::from_millis(made.0));
        let is_new = made.is_some_and(|made| at.abs_diff(made) <= SAME_FOR);
        at.as_secs().checked_div(SAME_FOR.as_secs()).filter(|_| !is_new)
    }

    /// The key is another one for each guess: else the ledger would say of a known key whether a guess is the same as the one before, and count
    /// none of them. And it is another one after a while: what was right then may not be any more.
    fn asks_in(self, action: &Action, period: Option<u64>) -> Intent {
        let Self { tenant, account, key } = self;
        let (order, action) = (customer_of(tenant, account), action.encode());
        let hash = Sha256::new()
            .chain_update(b"paycore/password")
            .chain_update(key.to_u128().to_be_bytes())
            .chain_update(period.unwrap_or(u64::MAX).to_be_bytes())
            .chain_update(&action)
            .finalize();
        let key = Key::from_digest(half(hash.as_ref()));
        intent(key, tenant, Command::Act { order, action })
    }
}

pub(super) fn read<'a, T>(
    (idempotency_key, account): (&str, &str),
    context: impl Into<TenantContext<'a>>,
    read: impl FnOnce(&mut Fields<'a>) -> Option<T>,
) -> Result<(PasswordOwner, T), Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(idempotency_key)?;
    let mut fields = Fields::of(context);
    let account = fields.account("account", account);
    let read = read(&mut fields);
    let (account, read) = fields.done(account.zip(read))?;
    Ok((PasswordOwner { tenant, account, key }, read))
}

pub(super) fn password(
    fields: &mut Fields<'_>,
    field: &'static str,
    text: &str,
) -> Option<Password> {
    let is_one = (6..=64).contains(&text.len()) && !text.chars().any(char::is_control);
    if !is_one {
        fields.wrong(field, PASSWORD);
    }
    is_one.then(|| Password(text.to_owned()))
}

/// One that may be left out.
fn optional(fields: &mut Fields<'_>, field: &'static str, text: &str) -> Option<Option<Password>> {
    if text.is_empty() { Some(None) } else { password(fields, field, text).map(Some) }
}

/// Reads a request to set a payment password.
///
/// # Errors
/// When a field is wrong or the key is missing. No password is repeated.
pub fn new_password<'a>(
    asked: &v1::SetPasswordRequest,
    context: impl Into<TenantContext<'a>>,
) -> Result<NewPassword, Refusal> {
    let (owner, (old, new)) = read((&asked.idempotency_key, &asked.account), context, |fields| {
        let old = optional(fields, "old_password", &asked.old_password);
        old.zip(optional(fields, "new_password", &asked.new_password))
    })?;
    Ok(NewPassword { owner, old, new })
}

/// Reads a request to check a payment password.
///
/// # Errors
/// As [`new_password`].
pub fn shown_password<'a>(
    asked: &v1::CheckPasswordRequest,
    context: impl Into<TenantContext<'a>>,
) -> Result<(PasswordOwner, Password), Refusal> {
    read((&asked.idempotency_key, &asked.account), context, |fields| {
        password(fields, "password", &asked.password)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A tenth of a second before the clock passes a multiple of five minutes, in milliseconds since 1970.
    const FIRST_MS: u64 = 1_767_225_599_900;

    fn asked(key: Key, later_ms: u64) -> PasswordIntent {
        let owner = PasswordOwner { tenant: TenantId(1), account: AccountId::from_u128(1), key };
        let since = Duration::from_millis(FIRST_MS.saturating_add(later_ms));
        owner.asks(&Action::Prove(Proof([1; 32])), Time(u64::try_from(since.as_millis()).unwrap()))
    }

    #[test]
    fn a_repetition_finds_the_first_attempt_for_five_minutes_and_not_for_ever() {
        let timed = Key::from_uuid_v7(u128::from(FIRST_MS) << 80 | 7 << 76 | 0b10 << 62).unwrap();
        for key in [timed, Key::from_digest([7; 16])] {
            let first = asked(key, 0).now;
            let finds = |later_ms| {
                let PasswordIntent { now, before } = asked(key, later_ms);
                now == first || before.as_ref() == Some(&first)
            };
            assert_eq!([200, 299_000, 601_000].map(finds), [true, true, false], "{key:?}");
        }
        assert_eq!(asked(timed, 200), asked(timed, 0), "nothing need be looked up");
    }
}
