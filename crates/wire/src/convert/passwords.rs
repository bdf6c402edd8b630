//! Payment passwords: converts API requests to ledger commands.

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

/// A payment password, before it is turned into a proof. It is never stored or logged, and
/// [`fmt::Debug`] hides it.
#[derive(Clone, PartialEq, Eq)]
pub struct Password(String);

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Password(…)")
    }
}

impl Password {
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

/// The account and the idempotency key of a password request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PasswordOwner {
    pub tenant: TenantId,
    pub account: AccountId,
    pub(super) key: Key,
}

/// The minimum time for which a retried password request replays its outcome.
const SAME_FOR: Duration = Duration::from_secs(300);

/// A password request, whose ledger key changes every five minutes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PasswordIntent {
    /// The request with the current key.
    pub now: Intent,
    /// The request with the key from five minutes ago, if that differs. If the ledger knows that
    /// key, the call is a retry, and this request must be sent instead.
    pub before: Option<Intent>,
}

/// A validated request to set or remove a password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewPassword {
    pub owner: PasswordOwner,
    /// The current password, if the caller sent it.
    pub old: Option<Password>,
    /// The new password. `None` removes it.
    pub new: Option<Password>,
}

impl PasswordOwner {
    /// Sets or removes the password. Without `old`, the ledger does not check the current one.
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

    /// The number of the five-minute period that contains `at`. `None` within five minutes of the
    /// key's own time, so that a retry that overtakes the first attempt has the same ledger key,
    /// even across a period boundary.
    fn period(self, at: Duration) -> Option<u64> {
        let made = self.key.time().map(|made| Duration::from_millis(made.0));
        let is_new = made.is_some_and(|made| at.abs_diff(made) <= SAME_FOR);
        at.as_secs().checked_div(SAME_FOR.as_secs()).filter(|_| !is_new)
    }

    /// Derives the ledger key from the caller's key, the guess and the period.
    ///
    /// Each guess needs its own key. Otherwise a replay would reveal whether a guess equals the
    /// previous one, without counting an attempt. The key changes with time because a password that
    /// was right may have been changed since.
    fn asks_in(self, action: &Action, period: Option<u64>) -> Intent {
        let Self { tenant, account, key } = self;
        // The risk engine judges a mandate, because it will not see its payments.
        let payer = action.mandate_cap().map(|_| account);
        let (order, action) = (customer_of(tenant, account), action.encode());
        let hash = Sha256::new()
            .chain_update(b"paycore/password")
            .chain_update(key.to_u128().to_be_bytes())
            .chain_update(period.unwrap_or(u64::MAX).to_be_bytes())
            .chain_update(&action)
            .finalize();
        let key = Key::from_digest(half(hash.as_ref()));
        Intent { payer, ..intent(key, tenant, Command::Act { order, action }) }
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

/// Parses a password that may be omitted.
fn optional(fields: &mut Fields<'_>, field: &'static str, text: &str) -> Option<Option<Password>> {
    if text.is_empty() { Some(None) } else { password(fields, field, text).map(Some) }
}

/// The error never contains a password.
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

/// Parses a request to check a payment password. The error never contains the password.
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
