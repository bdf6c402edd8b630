//! The requests, responses and daily file of the bank protocol.

use std::collections::{BTreeMap, BTreeSet};

use app::exit::Failure;
use ledger::OrderId;
use products::repayment::Bank;
use serde::{Deserialize, Serialize};
use spreadsheet::{Layout, Options, Source, Table};
use wire::convert::{FUNDING, RepaymentId};

/// The header that carries a response's signature.
pub(super) const SIGNATURE: &str = "paycore-signature";

/// Maximum size of a response other than a daily file.
pub(super) const ANSWER_BYTES_MAX: usize = 4 << 10;

/// Enough for a few million payments.
pub(super) const FILE_BYTES_MAX: usize = 256 << 20;

/// A payment's reference at a bank: the repayment's id. The funding side gets a prefix, because
/// both sides may be at the same bank.
pub(super) fn reference(order: OrderId, side: Bank) -> String {
    match side {
        Bank::Cards => RepaymentId::from(order).to_string(),
        Bank::Payers => format!("{FUNDING}{}", RepaymentId::from(order)),
    }
}

/// The inverse of [`reference()`].
pub(super) fn read_reference(text: &str) -> Option<(RepaymentId, Bank)> {
    let (id, side) = match text.strip_prefix(FUNDING) {
        Some(id) => (id, Bank::Payers),
        None => (text, Bank::Cards),
    };
    Some((id.parse().ok()?, side))
}

/// A request to credit or debit a card.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Payment {
    /// The idempotency key, identical in every retry.
    pub(super) reference: String,
    /// The card's token.
    pub(super) card: String,
    pub(super) amount_minor: u64,
    /// An ISO 4217 code.
    pub(super) currency: String,
    /// The bank must not pay at or after this Unix time.
    pub(super) valid_until_ms: u64,
    /// Whether the card is debited rather than credited.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_debit: bool,
    /// The bank may post an [`Answer`] to this URL, signed like a request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) notify_url: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(super) enum Status {
    Paid,
    /// Final: the bank has not paid and never will.
    Declined,
    Processing,
    /// The bank does not know this reference.
    NotFound,
}

/// A response or notification with a payment's status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Answer {
    pub(super) reference: String,
    pub(super) status: Status,
}

/// A request for a card's token. It has no `Debug`, so that the number cannot be logged.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Named {
    /// The card number, digits only.
    pub(super) number: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Token {
    /// Visible ASCII characters that reveal nothing about the number. A card always gets the same
    /// token.
    pub(super) card: String,
    /// `"credit"` or `"debit"`. Any other value is ignored, as unknown fields are.
    #[serde(default)]
    pub(super) funding: serde_json::Value,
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

/// A card's bill.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Owed {
    /// The card's token.
    pub(super) card: String,
    pub(super) full_minor: u64,
    pub(super) minimum_minor: u64,
    /// An ISO 4217 code.
    pub(super) currency: String,
    /// Formatted as `2026-12-31`.
    pub(super) due_date: String,
}

/// A bank's file of one business day. It has one line per payment,
/// `REFERENCE,AMOUNT_MINOR,CURRENCY`, and ends with `end,MS,COUNT`, where `MS` is the time up to
/// which it lists payments. A file without that line is incomplete.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct DayFile {
    /// Payments by reference.
    pub(super) payments: BTreeMap<String, Listed>,
    /// References that are listed more than once.
    pub(super) repeated: BTreeSet<String>,
    pub(super) through_ms: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Listed {
    pub(super) amount_minor: u64,
    /// An ISO 4217 code.
    pub(super) currency: String,
}

impl DayFile {
    /// Parses a daily file, which may begin with a header. Fails if a row is malformed or the file
    /// is incomplete.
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
                // Skip a title or a header. If the line was really a payment, the count check
                // catches it.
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
    fn a_truncated_file_is_refused() {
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
