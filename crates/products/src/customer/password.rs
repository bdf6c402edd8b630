//! Payment passwords 支付密码: the stored proof, and the limit on wrong attempts.
//!
//! The ledger never sees a password, only a *proof* that a gateway derives from it with the
//! cluster's secret.
//!
//! A customer who has a password enters it before each payment, and before moving money to or from
//! a card. The check is a separate request. If a payment carried the password, replaying its
//! idempotency key would reveal whether a guess matches the first one, without counting an attempt.

use std::fmt;

use bincode::{Decode, Encode};
use ledger::{Effect, Feature, Present, Rejection, Step, Time};

use super::body::Body;
use crate::event::EventKind;

/// Consecutive wrong attempts that lock the password.
pub const TRIES_MAX: u8 = 5;

/// How long the lock lasts: three hours of log time.
pub const LOCKED_MS: u64 = 3 * 60 * 60 * 1_000;

/// How long a successful check stays valid for one payment: five minutes of log time.
pub const SHOWN_MS: u64 = 5 * 60 * 1_000;

/// The value that a gateway derives from a password.
#[derive(Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Proof(pub [u8; 32]);

impl Proof {
    /// Stands for the old password of a caller who says that there is none. It matches no password.
    pub const NONE: Self = Self([0; 32]);
}

impl fmt::Debug for Proof {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Proof(…)")
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Password {
    proof: Proof,
    wrong: u8,
    locked_until: Time,
}

impl Password {
    const fn new(proof: Proof) -> Self {
        Self { proof, wrong: 0, locked_until: Time(0) }
    }

    #[must_use]
    pub fn has_proof(self, proof: Proof) -> bool {
        self.proof == proof
    }

    /// When its lock ends, if it is locked.
    #[must_use]
    pub fn lock_end(self, now: Time) -> Option<Time> {
        (now < self.locked_until).then_some(self.locked_until)
    }

    /// How many more wrong attempts lock it.
    #[must_use]
    pub const fn attempts_left(self) -> u8 {
        TRIES_MAX.saturating_sub(self.wrong)
    }

    /// Checks an attempt. Returns the new state and the result.
    fn shown(self, proof: Proof, now: Time) -> (Self, Result<(), Rejection>) {
        let locked = |until| Err(Rejection::PasswordLocked { until });
        if now < self.locked_until {
            return (self, locked(self.locked_until));
        }
        if proof == self.proof {
            return (Self { wrong: 0, ..self }, Ok(()));
        }
        let wrong = self.wrong.saturating_add(1);
        let left = TRIES_MAX.saturating_sub(wrong);
        if left == 0 {
            let until = now.plus_ms(LOCKED_MS);
            return (Self { wrong: 0, locked_until: until, ..self }, locked(until));
        }
        (Self { wrong, ..self }, Err(Rejection::PasswordWrong { left: left.into() }))
    }
}

impl Body {
    pub(super) fn check_unlocked(&self, now: Time) -> Result<(), Rejection> {
        let until = self.password.and_then(|password| password.lock_end(now));
        until.map_or(Ok(()), |until| Err(Rejection::PasswordLocked { until }))
    }

    /// Consumes the password check, and returns whether the customer has a password. If the payment
    /// is rejected in the same entry, the check stays valid.
    pub(super) fn use_password(&mut self, now: Time) -> Result<bool, Rejection> {
        self.check_unlocked(now)?;
        let shown_until = std::mem::take(&mut self.shown_until);
        if self.password.is_some() && shown_until <= now {
            return Err(Rejection::PasswordNeeded);
        }
        Ok(self.password.is_some())
    }
}

/// Checks the password. A successful check can be used once within [`SHOWN_MS`].
pub(super) fn prove(body: Body, proof: Proof, present: Present<'_>) -> Result<Step, Rejection> {
    verify(body, proof, present, |mut body| {
        body.shown_until = present.now.plus_ms(SHOWN_MS);
        Ok(body.step())
    })
}

/// Runs `then` if the password is right, and counts the attempt if it is wrong.
pub(super) fn verify(
    body: Body,
    proof: Proof,
    present: Present<'_>,
    then: impl FnOnce(Body) -> Result<Step, Rejection>,
) -> Result<Step, Rejection> {
    match body.password.ok_or(Rejection::PasswordNotSet)?.shown(proof, present.now) {
        (password, Ok(())) => {
            let mut body = Body { password: Some(password), ..body };
            let confirmed = body.confirm_signer(present);
            Ok(then(body)?.report(confirmed))
        }
        (password, Err(why)) => Ok(tried(body, password, Some(why))),
    }
}

/// Sets or removes the password. The old one is required, except for an operator's reset.
pub(super) fn change(
    mut body: Body,
    old: Option<Proof>,
    new: Option<Proof>,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let now = present.now;
    // A guess at the old password must not pass because there is none to compare it with.
    let is_guess = present.credential.is_some() && old != Some(Proof::NONE);
    if is_guess && body.password.is_none() && present.has(Feature::FirstPasswords) {
        return Err(Rejection::PasswordNotSet);
    }
    if let (Some(password), Some(old)) = (body.password, old) {
        let (password, said) = password.shown(old, now);
        if let Err(why) = said {
            return Ok(tried(body, password, Some(why)));
        }
    }
    // Setting the first password does not end the customer's session.
    let revoked = body.password.and_then(|_| body.access.end_sessions(body.account));
    // Setting the same password again only lifts its lock.
    let is_replaced = body.password.is_some_and(|it| Some(it.proof) != new);
    let ends_schedules =
        if old.is_none() { Feature::ResetSchedules } else { Feature::ChangedPasswords };
    body.password = new.map(Password::new);
    body.shown_until = Time(0);
    if present.has(Feature::RiskRules) {
        body.profile.note_password(now);
    }
    let mut effects = body.revoke_all_and_report(present);
    if is_replaced && present.has(ends_schedules) {
        effects.extend(body.end_schedules());
        body.stop_sharing_reminders();
    }
    if is_replaced && present.has(Feature::ChangedPasswords) {
        body.password_replaced_at = now;
    }
    body.end_verification();
    let changed = EventKind::PasswordChanged.to(body.account);
    Ok(Step { effects, ..body.step() }.with(revoked).report(changed))
}

/// Stores the result of an attempt, and reports an event if it locked the password.
fn tried(mut body: Body, after: Password, refuses: Option<Rejection>) -> Step {
    let before = body.password.replace(after);
    let locks = before.is_some_and(|before| before.locked_until != after.locked_until);
    let event = if locks { EventKind::PasswordLocked.to(body.account) } else { None };
    body.step().report(event).with(refuses.map(Effect::Reject))
}
