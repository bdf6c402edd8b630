//! One payment at a bank: asked for under one name, however often, until the bank has said for certain what became of it.
//!
//! A bank may answer late, twice, in another order, or not at all, and money moves there meanwhile. So silence is never a no. A
//! payment stays *open* until the bank says that it was made or declined; or until it says that it knows of none, after the time up to
//! which it might still make it, and its file of the next day does not list it either.

use bincode::{Decode, Encode};
use ledger::{Plant, Time};

use crate::calendar::BusinessDate;

const SECOND: u64 = 1_000;
const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;

/// How long after it was asked for a payment is inquired after, while it is open. After the last of these it is every hour.
const INQUIRIES: [u64; 7] =
    [5 * SECOND, 15 * SECOND, 30 * SECOND, MINUTE, 3 * MINUTE, 10 * MINUTE, 30 * MINUTE];

/// Days after which somebody has to ask the bank in person.
const DAYS_TO_MANUAL: u32 = 3;

/// What a bank says about a payment, by whatever way: its answer, a call back, an inquiry, or its file of the next day.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Word {
    /// It was made.
    Paid,
    /// It was not, and never will be.
    Declined,
    /// It is being worked on; or nothing intelligible was heard.
    Processing,
    /// There is none of this name, yet.
    NotFound,
    /// The file of the next day does not list it.
    NotInFile,
}

/// Where a payment stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Fate {
    /// It may have been made, or still be.
    Open,
    /// It was made.
    Paid,
    /// It was not made.
    Failed,
    /// It was made after all, although all had said that it was not.
    PaidLate,
}

/// A payment that a bank was asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct BankPayment {
    asked_at: Time,
    /// Until when the bank may still make it.
    cut_off: Time,
    inquiries: u32,
    is_unknown_there: bool,
    is_not_in_file: bool,
    fate: Fate,
}

impl BankPayment {
    /// Asked for now; until its cut-off the bank may still make it.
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

    /// The payment after the bank has said something. What was settled stays so, but for one that was made after all.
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

    /// The payment after it was inquired after once more.
    #[must_use]
    pub const fn inquired(self) -> Self {
        Self { inquiries: self.inquiries.saturating_add(1), ..self }
    }

    /// When it was asked for.
    #[must_use]
    pub const fn asked_at(&self) -> Time {
        self.asked_at
    }

    /// Until when the bank may still make it: at this very millisecond it may not.
    #[must_use]
    pub const fn cut_off(&self) -> Time {
        self.cut_off
    }

    /// How often it was inquired after.
    #[must_use]
    pub const fn inquiries(&self) -> u32 {
        self.inquiries
    }

    /// When to inquire after it next; never, once it is settled.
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

    /// Since when somebody has to ask the bank in person, if it is open for so long: from the beginning of the third day after it was asked
    /// for. That ends nothing: the bank is still inquired at, and heard.
    #[must_use]
    pub fn manual_since(&self, now: Time) -> Option<Time> {
        let since = BusinessDate::at(self.asked_at).plus_days(DAYS_TO_MANUAL).start();
        (self.fate == Fate::Open && since <= now).then_some(since)
    }

    /// Where it stands.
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
    fn silence_is_never_a_no() {
        let early = [(Word::Processing, NOW), (Word::NotFound, NOW), (Word::NotInFile, CUT_OFF)];
        assert_eq!(fate(&early), Fate::Open, "it might still be made when nobody knew of it");
        assert_eq!(fate(&[(Word::NotFound, CUT_OFF)]), Fate::Open);
        assert_eq!(fate(&[(Word::NotInFile, CUT_OFF), (Word::NotFound, CUT_OFF)]), Fate::Failed);
    }

    #[test]
    fn what_is_settled_stays_so() {
        let later = [Word::Declined, Word::Processing, Word::NotFound, Word::NotInFile, Word::Paid];
        for word in later {
            assert_eq!(fate(&[(Word::Paid, NOW), (word, CUT_OFF)]), Fate::Paid, "{word:?}");
        }
        assert_eq!(fate(&[(Word::Declined, NOW), (Word::Processing, NOW)]), Fate::Failed);
        let late = [(Word::Declined, NOW), (Word::Paid, NOW), (Word::Declined, NOW)];
        assert_eq!(fate(&late), Fate::PaidLate);
    }

    #[test]
    fn it_is_inquired_after_ever_less_often() {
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
