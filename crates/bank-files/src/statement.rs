//! A statement, whatever its format. Amounts are minor units, and positive for money that came in.

use std::collections::BTreeMap;

use client::Currency;
use serde::{Deserialize, Serialize};

use crate::day::Day;

/// In the order in which one day's files are read: the more detailed first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Format {
    Camt054,
    Camt053,
    Mt940,
    TradeBill,
}

impl Format {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Camt054 => "camt.054",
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
    /// Opening and closing. Notifications and trade bills have none.
    pub balances: Option<[Balance; 2]>,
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
    pub other_references: Vec<String>,
    pub party: String,
    pub party_account: String,
    pub text: String,
    pub is_return: bool,
    /// The payments of a batch booking, if the file lists them. They add up to the amount.
    pub parts: Vec<Entry>,
}

impl Entry {
    pub fn date(&self) -> Day {
        self.booking_date.unwrap_or(self.value_date)
    }

    pub fn references(&self) -> impl Iterator<Item = &str> {
        let all =
            [&self.end_to_end, &self.bank_reference].into_iter().chain(&self.other_references);
        all.map(String::as_str).filter(|reference| !reference.is_empty())
    }
}

/// What one statement covers of one day. Spans let daily, monthly and intraday statements be compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Span {
    pub(crate) date: Day,
    pub(crate) opening: i128,
    pub(crate) closing: i128,
}

impl Statement {
    pub(crate) fn dates(&self) -> impl Iterator<Item = Day> {
        self.entries.iter().map(Entry::date).chain(self.balances.map(|[_, closing]| closing.date))
    }

    /// The day whose balance includes the entry. Banks list entries that are dated outside the statement.
    pub(crate) fn day_of(&self, entry: &Entry) -> Day {
        self.balances.map_or(entry.date(), |[from, to]| entry.date().max(from.date).min(to.date))
    }

    pub(crate) fn spans(&self) -> BTreeMap<Day, Span> {
        let Some([opening, closing]) = self.balances else { return BTreeMap::new() };
        let mut sums = BTreeMap::from([(closing.date, 0)]);
        for entry in &self.entries {
            *sums.entry(self.day_of(entry)).or_default() += entry.amount;
        }
        let mut balance = opening.amount;
        let span = |(date, sum): (Day, i128)| {
            balance += sum;
            (date, Span { date, opening: balance - sum, closing: balance })
        };
        sums.into_iter().map(span).collect()
    }
}
