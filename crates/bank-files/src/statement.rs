//! A statement, whatever its format. Amounts are minor units, and positive for money that came in.

use client::Currency;
use serde::{Deserialize, Serialize};

use crate::day::{Day, Days};
use crate::wording::Wording;

/// In the order in which one day's files are read: the more detailed first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Format {
    Camt054,
    Camt052,
    Camt053,
    Mt940,
    TradeBill,
}

impl Format {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Camt054 => "camt.054",
            Self::Camt052 => "camt.052",
            Self::Camt053 => "camt.053",
            Self::Mt940 => "MT940",
            Self::TradeBill => "WeChat Pay trade bill",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Statement {
    pub format: Format,
    pub account: String,
    pub currency: Currency,
    pub number: Option<u64>,
    /// The booked balances, opening and closing, if the file has any.
    pub balances: Option<[Balance; 2]>,
    /// The file states the opening balance. Otherwise that is worked out from the entries, and checks nothing.
    pub has_opening: bool,
    /// Only those that the bank has booked.
    pub entries: Vec<Entry>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Balance {
    pub date: Day,
    pub amount: i128,
}

/// Text that the file does not give is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Entry {
    pub line: u64,
    pub booking_date: Option<Day>,
    pub value_date: Day,
    pub amount: i128,
    pub bank_reference: String,
    /// The sender's reference.
    pub end_to_end: String,
    /// Another reference of the sender's, or one whose end is not certain. It can show that two entries are the same, but
    /// not that they differ.
    pub quoted_reference: String,
    pub other_references: Vec<String>,
    pub party: String,
    pub party_account: String,
    /// It has a third party, so the other party's account says nothing about whose money this is.
    pub is_on_behalf: bool,
    /// The account that the sender addressed, which may be a virtual one.
    pub own_account: String,
    pub text: String,
    /// What rules may read: the text and the references, without the bank's own numbers.
    pub wording: Wording,
    /// The account's holder wrote the text, and it comes back unchanged.
    pub is_verbatim: bool,
    /// The transaction codes and the elements that the reader does not know.
    pub unknown: Vec<String>,
    /// What the file says about it that contradicts the rest.
    pub contradiction: Option<&'static str>,
    pub nature: Nature,
    pub is_return: bool,
    /// The bank's charges, if it has itemised them. They are negative, and part of the amount.
    pub charges: i128,
    /// The payments of a batch booking, as far as the file lists them.
    pub parts: Vec<Entry>,
}

/// What the bank's codes say that an entry is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Nature {
    #[default]
    Unspecified,
    /// The sum of several payments.
    Batch,
    /// A direct debit, card payment or cheque: the other party drew it.
    Collection,
    /// A fee or interest.
    Charge,
}

impl Entry {
    /// The charges that a bank has itemised in another entry.
    pub(crate) fn of_charges(amount: i128) -> Self {
        let mut entry =
            Self { amount, text: "Charges".to_owned(), nature: Nature::Charge, ..Self::default() };
        entry.wording.add([entry.text.as_str()]);
        entry
    }

    pub fn date(&self) -> Day {
        self.booking_date.unwrap_or(self.value_date)
    }

    pub fn references(&self) -> impl Iterator<Item = &str> {
        let all =
            [&self.end_to_end, &self.bank_reference].into_iter().chain(&self.other_references);
        all.map(String::as_str).filter(|reference| !reference.is_empty())
    }
}

impl Statement {
    pub(crate) fn dates(&self) -> impl Iterator<Item = Day> {
        self.entries.iter().map(Entry::date).chain(self.balances.map(|[_, closing]| closing.date))
    }

    /// A notification does not claim to list everything, so it has no place in the chain of statements.
    pub(crate) const fn is_notification(&self) -> bool {
        matches!((self.format, &self.balances), (Format::Camt054 | Format::Camt052, None))
    }

    /// The days that it covers. Banks list entries that are booked outside the dates of the balances.
    pub(crate) fn days(&self) -> Option<Days> {
        let booked = self.entries.iter().filter_map(|it| match self.balances {
            Some(_) => it.booking_date,
            None => Some(it.date()),
        });
        let all = booked.chain(self.balances.into_iter().flatten().map(|it| it.date));
        Some(Days(all.clone().min()?, all.max()?))
    }
}
