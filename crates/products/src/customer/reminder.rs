//! Reminders 还款提醒: a customer is notified of a card's bill some days before it is due, with or
//! without autopay.
//!
//! Only the bank knows the due date, so the bill is fetched once a day.

use bincode::{Decode, Encode};
use ledger::{Rejection, Report, Time};

use super::Bill;
use super::body::Body;
use crate::event::EventKind;
use crate::model::calendar::BusinessDate;
use crate::model::card::CardId;

/// The earliest reminder, in days before the due date. Banks issue a bill about this far ahead.
pub const REMIND_DAYS_MAX: u8 = 25;

/// The delay from a bank's answer to the next inquiry: a day.
const ASK_EVERY_MS: u64 = 24 * 60 * 60 * 1_000;

/// The delay before an unanswered inquiry is retried. Several retries fit into the shortest notice.
const ASK_AGAIN_MS: u64 = 4 * 60 * 60 * 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Reminder {
    pub(super) card: CardId,
    days: u8,
    /// The time of the next inquiry.
    pub(super) next: Time,
    pub(super) is_asking: bool,
    /// The due date of the last bill that was reported.
    told: Option<BusinessDate>,
}

impl Body {
    /// How many days before the due date the reminder is sent. 0 if there is none.
    #[must_use]
    pub fn remind_days(&self, card: CardId) -> u8 {
        self.reminders.iter().find(|one| one.card == card).map_or(0, |one| one.days)
    }

    pub(super) fn set_reminder(
        &mut self,
        card: CardId,
        days: u8,
        now: Time,
    ) -> Result<(), Rejection> {
        self.card(card).ok_or(Rejection::CardNotFound)?;
        if days > REMIND_DAYS_MAX {
            return Err(Rejection::InvalidCommand);
        }
        let reminders = &mut self.reminders;
        let before = reminders.iter().position(|one| one.card == card);
        let told = before.and_then(|place| reminders.remove(place).told);
        if days > 0 {
            reminders.push(Reminder { card, days, next: now, is_asking: false, told });
        }
        Ok(())
    }

    /// Starts a bill inquiry for each reminder that is due. Returns whether there were any.
    pub(super) fn ask_for_reminders(&mut self, now: Time) -> bool {
        let mut is_any = false;
        for reminder in self.reminders.iter_mut().filter(|one| one.next <= now) {
            *reminder = Reminder { next: now.plus_ms(ASK_AGAIN_MS), is_asking: true, ..*reminder };
            is_any = true;
        }
        is_any
    }

    /// Handles a bill from the bank. Reports it once, if an amount is due and the due date is near
    /// or past.
    pub(super) fn remind(&mut self, card: CardId, bill: Bill, now: Time) -> Option<Report> {
        let reminder = self.reminders.iter_mut().find(|one| one.card == card && one.is_asking)?;
        *reminder = Reminder { next: now.plus_ms(ASK_EVERY_MS), is_asking: false, ..*reminder };
        let Bill { full, minimum, due } = bill;
        let is_near = due <= BusinessDate::at(now).plus_days(reminder.days.into());
        if full == 0 || !is_near || reminder.told == Some(due) {
            return None;
        }
        reminder.told = Some(due);
        EventKind::CardOwes { card, full, minimum, due }.to(self.account)
    }
}
