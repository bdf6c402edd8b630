//! The simulated bank: a `paycore bank-sim` process that drops requests, responds slowly and
//! declines payments.

use std::path::Path;

use anyhow::Context;
use serde::Deserialize;

use super::shell::text;

/// The bank's name in requests.
pub(crate) const NAME: &str = "sim";

/// The bank's number in the ledger.
const NUMBER: u16 = 1;

/// The bank's secret file and data file, in the run directory.
const SECRET: &str = "bank.secret";
const DATA: &str = "bank.jsonl";

/// The prefix of references that debit a card.
const FUNDING: &str = "from_";

/// The payment window. It is short enough to expire within a run.
const WINDOW_S: u32 = 20;

/// The bank's fault percentages. It never pays after declining, because that case needs a
/// reconciliation.
const FAULT_RATES: &[(&str, u8)] = &[("--slow", 5), ("--later", 20), ("--decline", 10)];

/// The argument that makes the bank drop 8 % of requests, until it is healed.
pub(super) const DROPS: &str = "--drop=8";

/// A payment in the bank's data file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Paid {
    /// The repayment's id.
    pub(crate) reference: String,
    /// The card's token.
    pub(crate) card: String,
    /// Minor units.
    pub(crate) amount: i64,
    pub(crate) is_debit: bool,
}

/// The relevant fields of a line in the data file.
#[derive(Debug, Deserialize)]
struct Line {
    reference: String,
    card: String,
    amount_minor: i64,
    #[serde(default)]
    is_debit: bool,
    /// `None` if it is never paid.
    pays_at_ms: Option<u64>,
}

/// Writes the bank's secret file, and returns its section of the topology.
pub(super) fn introduced(dir: &Path, address: &str) -> anyhow::Result<String> {
    std::fs::write(dir.join(SECRET), "known to the two of them\n").context("writing a secret")?;
    Ok(format!(
        "\n[[banks]]\nname = \"{NAME}\"\nnumber = {NUMBER}\naddress = \"{address}\"\nsecret = \"{SECRET}\"\n\
         window_s = {WINDOW_S}\nplaintext = true\n"
    ))
}

/// The command line of the bank's process.
pub(super) fn arguments(dir: &Path, address: &str, seed: u64) -> Vec<String> {
    let (secret, data) = (text(&dir.join(SECRET)), text(&dir.join(DATA)));
    let mut words = ["--files-at-once", "--listen", address].map(str::to_owned).to_vec();
    words.extend(["--secret".to_owned(), secret, "--data".to_owned(), data]);
    let rates = FAULT_RATES.iter().map(|(flag, percent)| (*flag, u64::from(*percent)));
    for (flag, value) in rates.chain([("--seed", seed)]) {
        words.extend([flag.to_owned(), value.to_string()]);
    }
    words
}

/// The payments that the bank has made up to the Unix time `now_ms`.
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
