//! Reminders 还款提醒: a customer hears what a card owes some days before its bill is due, with or without an autopay.
//!
//! Only the bank knows the due date, so it is asked for the bill once a day.

use bincode::{Decode, Encode};
use ledger::{Rejection, Report, Time};

use super::{Bill, Body, CardId};
use crate::calendar::BusinessDate;
use crate::event::EventKind;

/// How many days before its due date a customer can be reminded at the most: banks issue a bill about so long before.
pub const REMIND_DAYS_MAX: u8 = 25;

/// How long after an answer a bank is asked again: a day.
const ASK_EVERY_MS: u64 = 24 * 60 * 60 * 1_000;

/// How long after silence: several times within the shortest notice.
const ASK_AGAIN_MS: u64 = 4 * 60 * 60 * 1_000;

/// A card whose customer wants to be reminded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Reminder {
    pub(super) card: CardId,
    days: u8,
    /// When the bank is next asked.
    pub(super) next: Time,
    pub(super) is_asking: bool,
    /// The due date of the last bill of which he was reminded.
    told: Option<BusinessDate>,
}

impl Body {
    /// How many days before a card's bill is due he is reminded; 0 when he is not.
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

    /// Has the banks of all reminders that are due asked for their bills, and says whether there are any.
    pub(super) fn ask_for_reminders(&mut self, now: Time) -> bool {
        let mut is_any = false;
        for reminder in self.reminders.iter_mut().filter(|one| one.next <= now) {
            *reminder = Reminder { next: now.plus_ms(ASK_AGAIN_MS), is_asking: true, ..*reminder };
            is_any = true;
        }
        is_any
    }

    /// A bank has sent a bill. The customer hears of it once, if it asks for something and its due date is near or past.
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
