//! What is asked of a bank, and what it answers.

use std::collections::{BTreeMap, BTreeSet};

use app::exit::Failure;
use ledger::OrderId;
use products::repayment::Bank;
use serde::{Deserialize, Serialize};
use spreadsheet::{Layout, Options, Source, Table};
use wire::convert::RepaymentId;

/// What an answer shows of who has given it.
pub(super) const SIGNATURE: &str = "paycore-signature";

/// Bytes of one line of a file at the most, and of any other answer.
pub(super) const ANSWER_BYTES_MAX: usize = 4 << 10;

/// Bytes of a file at the most: some million payments.
pub(super) const FILE_BYTES_MAX: usize = 256 << 20;

/// A payment's name at a bank: the repayment's own; and another one where the bank is asked for the money, which may be the same bank.
pub(super) fn reference(order: OrderId, side: Bank) -> String {
    match side {
        Bank::Cards => RepaymentId::from(order).to_string(),
        Bank::Payers => format!("{FUNDING}{}", RepaymentId::from(order)),
    }
}

/// Reads such a name back.
pub(super) fn read_reference(text: &str) -> Option<(RepaymentId, Bank)> {
    let (id, side) = match text.strip_prefix(FUNDING) {
        Some(id) => (id, Bank::Payers),
        None => (text, Bank::Cards),
    };
    Some((id.parse().ok()?, side))
}

/// What the names of payments begin with that cards make.
pub(super) const FUNDING: &str = "from_";

/// A payment to a card, or from it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Payment {
    /// Its name, however often it is asked for.
    pub(super) reference: String,
    /// What the bank calls the card.
    pub(super) card: String,
    /// How much, in minor units.
    pub(super) amount_minor: u64,
    /// In what, by ISO 4217.
    pub(super) currency: String,
    /// Until when it may be made, in milliseconds since 1970; at this very one it may not.
    pub(super) valid_until_ms: u64,
    /// Whether the card pays, and is not paid.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_debit: bool,
    /// Where the bank may say by itself what became of it: it sends an [`Answer`] there, signed as requests are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) notify_url: Option<String>,
}

/// What became of a payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(super) enum Status {
    /// It was made.
    Paid,
    /// It was not, and never will be.
    Declined,
    /// It is being worked on.
    Processing,
    /// There is none of this name.
    NotFound,
}

/// An answer about a payment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Answer {
    /// Which payment.
    pub(super) reference: String,
    /// What became of it.
    pub(super) status: Status,
}

/// Asks what a bank calls a card. Nothing shows it: the number is in it.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Named {
    /// The card's number, in digits.
    pub(super) number: String,
}

/// What a bank calls a card.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Token {
    /// Visible ASCII characters that say nothing about the number, and are the same whenever this card is named.
    pub(super) card: String,
}

/// Asks a bank to check a holder's name, and to send a code. It has no `Debug`, so that it cannot be logged.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NameCheck {
    pub(super) reference: String,
    pub(super) number: String,
    pub(super) holder_name: String,
}

/// Asks a bank to check the code that it sent.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CodeCheck {
    pub(super) code: String,
}

/// The answer to either check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "status", rename_all = "SCREAMING_SNAKE_CASE")]
pub(super) enum Verdict {
    Match,
    Mismatch,
    Expired,
}

/// What a bank wants to be repaid for a card.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Owed {
    /// Which card.
    pub(super) card: String,
    /// All of it, in minor units.
    pub(super) full_minor: u64,
    /// The least that it asks for, in minor units.
    pub(super) minimum_minor: u64,
    /// In what, by ISO 4217.
    pub(super) currency: String,
    /// Until when, as `2026-12-31`.
    pub(super) due_date: String,
}

/// What was paid on a business day: a line for each payment, `REFERENCE,AMOUNT_MINOR,CURRENCY`, and a last one that says up to when
/// payments are listed, `end,MS,COUNT`. A file without it is not whole.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct DayFile {
    /// What was paid, by reference.
    pub(super) payments: BTreeMap<String, Listed>,
    /// Those that are listed more than once.
    pub(super) repeated: BTreeSet<String>,
    /// Up to when, in milliseconds since 1970.
    pub(super) through_ms: u64,
}

/// A payment as a file lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Listed {
    /// How much, in minor units.
    pub(super) amount_minor: u64,
    /// In what, by ISO 4217.
    pub(super) currency: String,
}

impl DayFile {
    /// Reads a file. A header may come before the payments.
    ///
    /// # Errors
    /// When a row cannot be read, or the file is incomplete.
    pub(super) fn read(bytes: &[u8]) -> Result<Self, Failure> {
        const REMEDY: &str = "ask the bank for the file again";
        let (source, options) = (Source::in_memory("the bank's file", bytes), Options::default());
        let (mut payments, mut repeated) = (BTreeMap::new(), BTreeSet::new());
        let (mut count, mut end) = (0_u64, None);
        Table::open(&source, &options, &Layout::headless(3))?.rows(|record| {
            let wrong = |cause| Err(source.error_at(record.row, cause, REMEDY));
            let number = record.cells.get(1).and_then(|cell| cell.parse::<u64>().ok());
            match (record.cells.as_slice(), number) {
                _ if end.is_some() => return wrong("a row follows the `end` row"),
                ([word, _, rows, ..], Some(through_ms)) if word == "end" => {
                    if rows.parse() != Ok(count) {
                        return wrong("column C is not the number of payments above it");
                    }
                    end = Some(through_ms);
                }
                ([reference, _, currency, ..], Some(amount_minor))
                    if !reference.contains(char::REPLACEMENT_CHARACTER) =>
                {
                    count = count.saturating_add(1);
                    let listed = Listed { amount_minor, currency: currency.clone() };
                    if payments.insert(reference.clone(), listed).is_some() {
                        repeated.insert(reference.clone());
                    }
                }
                // A title or a header. Were it a payment, the count would be wrong.
                _ if count == 0 => {}
                _ => return wrong("expected a reference, whole minor units and a currency"),
            }
            Ok(())
        })?;
        let through_ms = end.ok_or_else(|| source.error("the `end` row is missing", REMEDY))?;
        Ok(Self { payments, repeated, through_ms })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_is_cut_is_none() {
        let whole = "rep_1,500,CNY\nrep_2,600,CNY\nend,1771000000000,2\n";
        let read = DayFile::read(whole.as_bytes()).unwrap();
        let saved = format!("\u{feff}reference,amount,currency\n\n{whole}");
        let saved = saved.replace(',', ";").replace('\n', "\r\n");
        assert_eq!(DayFile::read(saved.as_bytes()).unwrap(), read);
        let listed = |amount_minor| Listed { amount_minor, currency: "CNY".to_owned() };
        let payments = [("rep_1".to_owned(), listed(500)), ("rep_2".to_owned(), listed(600))];
        assert!(read.payments.into_iter().eq(payments));
        assert_eq!(read.through_ms, 1_771_000_000_000);
        assert!(DayFile::read(b"end,5,0\n").unwrap().payments.is_empty());
        let twice = DayFile::read(b"rep_1,500,CNY\nrep_1,500,CNY\nend,5,2\n").unwrap();
        assert!(twice.repeated.iter().eq(["rep_1"]));
        for cut in ["", "rep_1,500,CNY\n", "rep_1,500,CNY\nend,5,2\n", "rep_1,500,CNY\nend,5"] {
            assert!(DayFile::read(cut.as_bytes()).is_err(), "{cut}");
        }
    }
}
