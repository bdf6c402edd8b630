//! The state of one payment at a bank. It is requested under one id, and retried until the bank's
//! answer is certain.
//!
//! A bank may answer late, twice, out of order or not at all, so a missing answer never counts as a
//! decline. A payment stays *open* until the bank reports it as paid or declined. It also fails if
//! the bank does not know it after the cut-off and the next day's file does not list it.

use bincode::{Decode, Encode};
use ledger::{Plant, Time};

use crate::model::calendar::BusinessDate;

const SECOND: u64 = 1_000;
const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;

/// Delays from the request to each status inquiry. After the last one, inquiries are hourly.
const INQUIRIES: [u64; 7] =
    [5 * SECOND, 15 * SECOND, 30 * SECOND, MINUTE, 3 * MINUTE, 10 * MINUTE, 30 * MINUTE];

/// Days after which an open payment needs a manual inquiry at the bank.
const DAYS_TO_MANUAL: u32 = 3;

/// A bank's report on a payment, from its response, a callback, an inquiry or the next day's file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Word {
    Paid,
    /// The payment was declined for good.
    Declined,
    /// The payment is in progress, or the bank gave no usable answer.
    Processing,
    /// The bank has no payment with this id yet.
    NotFound,
    /// The next day's file does not list the payment.
    NotInFile,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Fate {
    /// The outcome is not known yet.
    Open,
    Paid,
    Failed,
    /// The bank reported it as paid after it had been recorded as failed.
    PaidLate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct BankPayment {
    asked_at: Time,
    /// The bank may execute the payment until this time.
    cut_off: Time,
    inquiries: u32,
    is_unknown_there: bool,
    is_not_in_file: bool,
    fate: Fate,
}

impl BankPayment {
    #[must_use]
    pub const fn new(asked_at: Time, cut_off: Time) -> Self {
        Self {
            asked_at,
            cut_off,
            inquiries: 0,
            is_unknown_there: false,
            is_not_in_file: false,
            fate: Fate::Open,
        }
    }

    /// Applies a report from the bank. A final result stays, except that a failed payment can
    /// become [`Fate::PaidLate`].
    #[must_use]
    pub fn after(self, word: Word, now: Time) -> Self {
        let is_over = self.cut_off <= now;
        let heard = Self {
            is_unknown_there: self.is_unknown_there || word == Word::NotFound && is_over,
            is_not_in_file: self.is_not_in_file || word == Word::NotInFile,
            ..self
        };
        let is_nowhere = heard.is_unknown_there && heard.is_not_in_file;
        let fate = match (self.fate, word) {
            (Fate::Open, Word::Paid) => Fate::Paid,
            (Fate::Open, Word::Declined) => Fate::Failed,
            (Fate::Open, Word::Processing) if Plant::SilenceIsNo.is_on() => Fate::Failed,
            (Fate::Open, _) if is_nowhere => Fate::Failed,
            (Fate::Failed, Word::Paid) => Fate::PaidLate,
            (fate, _) => fate,
        };
        Self { fate, ..heard }
    }

    #[must_use]
    pub const fn inquired(self) -> Self {
        Self { inquiries: self.inquiries.saturating_add(1), ..self }
    }

    #[must_use]
    pub const fn asked_at(&self) -> Time {
        self.asked_at
    }

    /// The time from which the bank may no longer execute the payment.
    #[must_use]
    pub const fn cut_off(&self) -> Time {
        self.cut_off
    }

    #[must_use]
    pub const fn inquiries(&self) -> u32 {
        self.inquiries
    }

    /// The time of the next status inquiry. `None` once the result is final.
    #[must_use]
    pub fn next_inquiry(&self) -> Option<Time> {
        if self.fate != Fate::Open {
            return None;
        }
        let number = usize::try_from(self.inquiries).unwrap_or(usize::MAX);
        let after = INQUIRIES.get(number).copied().unwrap_or_else(|| {
            let hours = number.saturating_sub(INQUIRIES.len()).saturating_add(1);
            u64::try_from(hours).unwrap_or(u64::MAX).saturating_mul(HOUR)
        });
        Some(self.asked_at.plus_ms(after))
    }

    /// The time since which an open payment has needed a manual inquiry: the start of the third day
    /// after the request. Automatic inquiries continue, and their answers still apply.
    #[must_use]
    pub fn manual_since(&self, now: Time) -> Option<Time> {
        let since = BusinessDate::at(self.asked_at).plus_days(DAYS_TO_MANUAL).start();
        (self.fate == Fate::Open && since <= now).then_some(since)
    }

    #[must_use]
    pub const fn fate(&self) -> Fate {
        self.fate
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Time = Time(1_771_000_000_000);
    const CUT_OFF: Time = Time(NOW.0 + HOUR);

    fn fate(words: &[(Word, Time)]) -> Fate {
        let asked = BankPayment::new(NOW, CUT_OFF);
        words.iter().fold(asked, |payment, (word, at)| payment.after(*word, *at)).fate()
    }

    #[test]
    fn a_missing_answer_is_not_a_decline() {
        let early = [(Word::Processing, NOW), (Word::NotFound, NOW), (Word::NotInFile, CUT_OFF)];
        assert_eq!(fate(&early), Fate::Open, "a not-found before the cut-off is not final");
        assert_eq!(fate(&[(Word::NotFound, CUT_OFF)]), Fate::Open);
        assert_eq!(fate(&[(Word::NotInFile, CUT_OFF), (Word::NotFound, CUT_OFF)]), Fate::Failed);
    }

    #[test]
    fn a_final_result_is_kept() {
        let later = [Word::Declined, Word::Processing, Word::NotFound, Word::NotInFile, Word::Paid];
        for word in later {
            assert_eq!(fate(&[(Word::Paid, NOW), (word, CUT_OFF)]), Fate::Paid, "{word:?}");
        }
        assert_eq!(fate(&[(Word::Declined, NOW), (Word::Processing, NOW)]), Fate::Failed);
        let late = [(Word::Declined, NOW), (Word::Paid, NOW), (Word::Declined, NOW)];
        assert_eq!(fate(&late), Fate::PaidLate);
    }

    #[test]
    fn inquiries_back_off() {
        let asked = BankPayment::new(NOW, CUT_OFF);
        let inquiries = std::iter::successors(Some(asked), |payment| Some(payment.inquired()));
        let seconds = inquiries.map(|payment| (payment.next_inquiry().unwrap().0 - NOW.0) / SECOND);
        let seconds: Vec<u64> = seconds.take(10).collect();
        assert_eq!(seconds, [5, 15, 30, 60, 180, 600, 1_800, 3_600, 7_200, 10_800]);
        assert_eq!(asked.after(Word::Paid, NOW).next_inquiry(), None);
        let third_day = BusinessDate::at(NOW.plus_ms(3 * 24 * HOUR)).start();
        assert_eq!(asked.manual_since(Time(third_day.0.saturating_sub(1))), None);
        assert_eq!(asked.manual_since(third_day), Some(third_day));
        assert_eq!(asked.after(Word::Paid, NOW).manual_since(third_day), None);
    }
}
