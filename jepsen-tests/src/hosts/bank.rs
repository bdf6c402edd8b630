//! The bank whose cards are repaid: `paycore bank-sim`, a process of its own, which forgets, dawdles and declines.

use std::path::Path;

use anyhow::Context;
use serde::Deserialize;

use super::shell::text;

/// What callers call it.
pub(crate) const NAME: &str = "sim";

/// Under which number the ledger knows it.
const NUMBER: u16 = 1;

/// What it signs with, and where it keeps what it has promised: both in the run's folder.
const SECRET: &str = "bank.secret";
const DATA: &str = "bank.jsonl";

/// What stands before a repayment's id where a card is asked for its money.
const FUNDING: &str = "from_";

/// How long after it was asked it may still pay, in seconds: so short that a run sees the end.
const WINDOW_S: u32 = 20;

/// Of a hundred requests or payments, how many go wrong in which way. It never declines what it then pays all the same: of that
/// the payer has his money back, and whoever reconciles the books sees to the rest.
const MANNERS: &[(&str, u8)] = &[("--slow", 5), ("--later", 20), ("--decline", 10)];

/// The argument that makes the bank drop 8 of a hundred requests, until it is healed.
pub(super) const DROPS: &str = "--drop=8";

/// A payment that the bank has made, by its own list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Paid {
    /// The id of the repayment that it was asked for.
    pub(crate) reference: String,
    /// What the bank calls the card.
    pub(crate) card: String,
    /// Minor units.
    pub(crate) amount: i64,
    /// Whether the card has paid.
    pub(crate) is_debit: bool,
}

/// A line of its list, as far as it matters here.
#[derive(Debug, Deserialize)]
struct Line {
    reference: String,
    card: String,
    amount_minor: i64,
    #[serde(default)]
    is_debit: bool,
    /// When it pays; never, when absent.
    pays_at_ms: Option<u64>,
}

/// What a topology says of it. Its secret is written beside.
///
/// # Errors
/// When that cannot be written.
pub(super) fn introduced(dir: &Path, address: &str) -> anyhow::Result<String> {
    std::fs::write(dir.join(SECRET), "known to the two of them\n").context("writing a secret")?;
    Ok(format!(
        "\n[[banks]]\nname = \"{NAME}\"\nnumber = {NUMBER}\naddress = \"{address}\"\nsecret = \"{SECRET}\"\n\
         window_s = {WINDOW_S}\nplaintext = true\n"
    ))
}

/// The arguments of its process.
pub(super) fn arguments(dir: &Path, address: &str, seed: u64) -> Vec<String> {
    let (secret, data) = (text(&dir.join(SECRET)), text(&dir.join(DATA)));
    let mut words = ["--files-at-once", "--listen", address].map(str::to_owned).to_vec();
    words.extend(["--secret".to_owned(), secret, "--data".to_owned(), data]);
    let manners = MANNERS.iter().map(|(flag, percent)| (*flag, u64::from(*percent)));
    for (flag, value) in manners.chain([("--seed", seed)]) {
        words.extend([flag.to_owned(), value.to_string()]);
    }
    words
}

/// What the bank has paid until now, in milliseconds since 1970, by its own list.
///
/// # Errors
/// When that cannot be read.
pub(crate) fn paid(dir: &Path, now_ms: u64) -> anyhow::Result<Vec<Paid>> {
    let list = std::fs::read_to_string(dir.join(DATA)).context("reading the bank's list")?;
    listed(&list, now_ms)
}

fn listed(list: &str, now_ms: u64) -> anyhow::Result<Vec<Paid>> {
    let mut paid = Vec::new();
    for line in list.lines() {
        let line: Line = serde_json::from_str(line).context("a line of the bank's list")?;
        if line.pays_at_ms.is_some_and(|at| at <= now_ms) {
            let Line { reference, card, amount_minor: amount, is_debit, pays_at_ms: _ } = line;
            let reference = reference.trim_start_matches(FUNDING).to_owned();
            paid.push(Paid { reference, card, amount, is_debit });
        }
    }
    Ok(paid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_list_says_what_was_paid() {
        let line = |reference: &str, at: &str| {
            format!(
                r#"{{"reference":"{reference}","card":"tok_1","amount_minor":5,"currency":"CNY","is_declined":false,"pays_at_ms":{at}}}"#
            )
        };
        let list = [line("rep_1", "7"), line("rep_2", "null"), line("rep_3", "9")].join("\n");
        let (reference, card) = ("rep_1".to_owned(), "tok_1".to_owned());
        assert_eq!(
            listed(&list, 8).unwrap(),
            [Paid { reference, card, amount: 5, is_debit: false }]
        );
        assert!(listed("nonsense", 8).is_err());
    }
}
