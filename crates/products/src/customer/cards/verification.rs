//! Holder verification: a card is bound after its bank has accepted the holder's name and a one-time code.
//!
//! Each check is two log entries with a call to the bank between them. The first entry counts the
//! attempt, so concurrent requests cannot make more guesses than the limit. The second records the
//! bank's verdict. The log sees neither name nor code, only a [`CheckId`].

use bincode::{Decode, Encode};
use ledger::{Effect, Feature, Present, Rejection, Step, Time};

use super::bind;
use crate::customer::body::{Body, Card};
use crate::event::EventKind;
use crate::model::calendar::BusinessDate;
use crate::model::card::CardId;

/// The lifetime of a verification: five minutes, as is usual for a code sent by text message.
pub const VERIFICATION_MS: u64 = 5 * 60 * 1_000;

/// Codes that may be tried in one verification: enough for two typing errors.
pub const CODE_ATTEMPTS_MAX: usize = 3;

/// Verifications that an account may start in a business day. Each is a guess at a name, and a message to the holder.
pub const VERIFICATIONS_A_DAY_MAX: u8 = 10;

/// Identifies one check of a name or a code: the gateway's MAC of the request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct CheckId(pub u128);

/// A bank's answer to a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum BankVerdict {
    Match,
    Mismatch,
    Expired,
}

/// A card that waits for its code. An account has at most one.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Verification {
    pub card: Card,
    /// The id of the name check, which is the bank's reference for the verification.
    pub reference: CheckId,
    pub expires_at: Time,
    /// Whether the bank has accepted the name and sent the code.
    pub is_code_sent: bool,
    attempts: Vec<CheckId>,
}

impl Verification {
    #[must_use]
    pub fn attempts_left(&self) -> u32 {
        u32::try_from(CODE_ATTEMPTS_MAX.saturating_sub(self.attempts.len())).unwrap_or(0)
    }

    /// Whether a check was counted. Only counted checks may be sent to the bank.
    #[must_use]
    pub fn has_counted(&self, check: CheckId) -> bool {
        self.reference == check || self.attempts.contains(&check)
    }
}

impl Body {
    /// The verification in progress.
    #[must_use]
    pub fn verification(&self, now: Time) -> Option<&Verification> {
        self.card_state.verification.as_ref().filter(|pending| now < pending.expires_at)
    }

    /// Whether a bound card's holder was verified.
    #[must_use]
    pub fn is_verified(&self, card: CardId) -> bool {
        self.card_state.verified.contains(&card)
    }

    pub(super) fn check_name(
        mut self,
        card: Card,
        reference: CheckId,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        // No code is sent for a card that could not be bound.
        self.check_room_for_mark(&card, present)?;
        bind(&mut self.clone(), card.clone())?;
        self.confirm_loosening(present)?;
        let (state, today) = (&mut self.card_state, BusinessDate::at(present.now));
        let (day, started) = state.started;
        let started = if day == today { started } else { 0 };
        if started >= VERIFICATIONS_A_DAY_MAX {
            return Err(Rejection::TooManyVerifications { until: today.plus_days(1).start() });
        }
        state.started = (today, started.saturating_add(1));
        state.verification = Some(Verification {
            card,
            reference,
            expires_at: present.now.plus_ms(VERIFICATION_MS),
            is_code_sent: false,
            attempts: Vec::new(),
        });
        Ok(self.step())
    }

    pub(super) fn check_code(
        mut self,
        card: CardId,
        check: CheckId,
        now: Time,
    ) -> Result<Step, Rejection> {
        let pending = self.verification(now).filter(|pending| {
            pending.card.id == card && pending.is_code_sent && pending.attempts_left() > 0
        });
        let mut pending = pending.ok_or(Rejection::VerificationExpired)?.clone();
        pending.attempts.push(check);
        self.card_state.verification = Some(pending);
        Ok(self.step())
    }

    pub(super) fn checked(
        mut self,
        check: CheckId,
        verdict: BankVerdict,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let pending = self.verification(present.now).filter(|pending| pending.has_counted(check));
        let pending = pending.ok_or(Rejection::VerificationExpired)?.clone();
        let is_name = check == pending.reference;
        match verdict {
            BankVerdict::Match if is_name => {
                self.card_state.verification = Some(Verification { is_code_sent: true, ..pending });
                Ok(self.step())
            }
            BankVerdict::Match => self.bind_verified(pending.card, present),
            BankVerdict::Mismatch if is_name => Ok(self.abandon(Rejection::HolderNameMismatch)),
            BankVerdict::Mismatch => {
                Err(Rejection::VerificationCodeWrong { left: pending.attempts_left().into() })
            }
            BankVerdict::Expired => Ok(self.abandon(Rejection::VerificationExpired)),
        }
    }

    fn bind_verified(mut self, card: Card, present: Present<'_>) -> Result<Step, Rejection> {
        let id = card.id;
        bind(&mut self, card)?;
        if present.has(Feature::RiskRules) {
            self.profile.note_card(present.now);
        }
        let state = &mut self.card_state;
        state.verification = None;
        if !state.verified.contains(&id) {
            state.verified.push(id);
        }
        Ok(self.step().report(EventKind::CardBound { card: id }.to(self.account)))
    }

    pub(in crate::customer) fn end_verification(&mut self) {
        self.card_state.verification = None;
    }

    fn abandon(mut self, why: Rejection) -> Step {
        self.end_verification();
        self.step().with(Effect::Reject(why))
    }
}
