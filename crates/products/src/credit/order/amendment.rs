//! Amendments of the credit record. A mark never changes: its amendment is a later mark that names it.

use ledger::privacy::text_len;
use ledger::{Effect, Feature, Rejection, Sequence, Time};

use super::draft::Draft;
use super::journal::Route;
use super::{Dated, History};
use crate::loan::line::amendment::Amendment;
use crate::loan::line::{Mark, Record};
use crate::model::calendar::BusinessDate;
use crate::score;

pub const AMENDMENT_REASON_BYTES_MAX: usize = 256;

/// A bill defaults within this many days of its due date, and the next one is due later.
const DEFAULT_DAYS_MAX: u32 = 27;

impl Amendment {
    /// The corrected amount. `None` if it withdraws its marks.
    #[must_use]
    pub const fn amount(self) -> Option<u64> {
        if let Self::Mark { amount, .. } = self { amount } else { None }
    }

    /// Whether it amends the mark at a place in the record.
    #[must_use]
    pub fn amends(self, place: Sequence, marked: &Dated) -> bool {
        match (self, &marked.record) {
            (Self::Mark { mark, .. }, _) => mark == place,
            (Self::Default { date, .. }, Record::Credit(Mark::Overdue(_, days, _))) => {
                let late = date.plus_days((*days).into()).days_since(marked.date);
                (1..=DEFAULT_DAYS_MAX).contains(&late)
            }
            (Self::Cleared { bill: Some(bill), .. }, Record::Credit(Mark::Overdue(own, ..))) => {
                bill == *own
            }
            (Self::Cleared { bill: None, from, until }, Record::Credit(mark)) => {
                mark.is_adverse()
                    && !matches!(mark, Mark::Fraud(_))
                    && (from..=until).contains(&marked.date)
            }
            (Self::Default { .. } | Self::Cleared { .. }, _) => false,
        }
    }
}

/// The public id of the mark at a place in the record.
#[must_use]
pub fn mark_id(Sequence { at, index, number }: Sequence) -> String {
    format!("mk_{:x}-{index:x}-{number:x}", at.0)
}

#[must_use]
pub fn read_mark_id(text: &str) -> Option<Sequence> {
    let mut parts = text.strip_prefix("mk_")?.split('-').map(|it| u64::from_str_radix(it, 16).ok());
    let (at, index, number) = (Time(parts.next()??), parts.next()??, parts.next()??);
    Some(Sequence { at, index, number: number.try_into().ok()? }).filter(|it| mark_id(*it) == text)
}

impl Draft<'_> {
    pub(super) fn amend(&mut self, amendment: Amendment, reason: String) -> Result<(), Rejection> {
        if !(1..=AMENDMENT_REASON_BYTES_MAX).contains(&text_len(&reason)) {
            return Err(Rejection::InvalidCommand);
        }
        self.write_amendment(amendment, reason);
        Ok(())
    }

    /// Takes cleared defaults out of the credit record and the score.
    pub(super) fn withdraw(&mut self, amendment: Amendment, reason: &str) {
        self.write_amendment(amendment, reason.to_owned());
        let Amendment::Cleared { from, until, .. } = amendment else { return };
        self.body.unscored.retain(|it| it.overdue == 0 || !(from..=until).contains(&it.date));
        let (from, until) = (from.start(), until.plus_days(1).start().minus_ms(1));
        let record = score::record_id(self.order.tenant, self.body.account);
        self.effects.push(Effect::Send(record, score::Message::Withdrawn { from, until }.encode()));
    }

    /// Follows an upheld appeal against the default of a day.
    pub(super) fn excuse(&mut self, incident: u32, date: BusinessDate) {
        self.journal.is_refund =
            self.journal.drawn() == 0 && self.body.line.has(Feature::CreditFacts);
        let amendment = self.clear_default(date).unwrap_or(Amendment::Default { incident, date });
        let reason = format!("the appeal against score incident {incident} was upheld");
        self.withdraw(amendment, &reason);
    }

    /// Clears the default that only a bank's late confirmation of a repayment has caused.
    pub(super) fn excuse_late_bank(&mut self, requested: BusinessDate, amount: u64) {
        let averted = self.body.line.averted_default(requested, amount);
        if let Some(amendment) = averted.and_then(|date| self.clear_default(date)) {
            self.withdraw(
                amendment,
                "the bank has confirmed a repayment that was requested in time",
            );
        }
    }

    /// Returns the amendment that the credit record needs, if the line knows the default.
    fn clear_default(&mut self, date: BusinessDate) -> Option<Amendment> {
        let mut outcome = self.body.line.excuse_default(date);
        let is_amendment = |it: &mut Record| matches!(it, Record::Credit(Mark::Amended(_)));
        let record = outcome.records.extract_if(.., is_amendment).next();
        self.commit(outcome, Route::Direct);
        if let Some(Record::Credit(Mark::Amended(cleared))) = record { Some(cleared) } else { None }
    }

    /// Writes the amendment to the credit record, and a copy that readers of any page can look up.
    fn write_amendment(&mut self, amendment: Amendment, reason: String) {
        let record = Record::Credit(Mark::Amended(amendment));
        let dated = Dated { date: self.today(), record, decision: reason };
        for history in [History::Marks, History::Amendments] {
            self.effects.push(history.child(self.order.id, &dated));
        }
        self.report(super::CreditEvent::MarkAmended);
    }
}
