//! The banks that a cluster deals with: the topology's `[[banks]]`.
//!
//! ```toml
//! [[banks]]
//! name = "sim"                   # as callers write it: sim/tok_1
//! number = 1                     # in the ledger, for ever
//! address = "127.0.0.1:7300"     # plain HTTP: every request and answer is signed; put a tunnel before another machine
//! secret = "secrets/sim"         # a file with what it is signed under, relative to the topology's own file
//! window_s = 3600                # how long after it was asked the bank may still pay
//! notify = "https://pay.example" # a gateway's HTTP door, where the bank may say by itself what it did; it is only asked, when absent
//! ```

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use wire::convert::{Banks, KnownBank};

use super::topology::{NAME_MAX, is_address};

/// Banks of one cluster at the most.
const BANKS_MAX: usize = 1_024;

/// The longest time in which a bank may still pay: the ledger takes no longer one.
const WINDOW_S_MAX: u32 = 24 * 60 * 60;

const fn an_hour() -> u32 {
    60 * 60
}

/// One bank.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BankSpec {
    /// What callers call it.
    pub name: String,
    /// Its number in the ledger, from 1 on: never another bank's.
    pub number: u16,
    /// Where it is asked, as `host:port`.
    pub address: String,
    /// The file with the secret that requests and answers are signed under.
    secret: PathBuf,
    /// How long after it was asked it may still pay, in seconds.
    #[serde(default = "an_hour")]
    window_s: u32,
    /// Where it may say by itself what it did: `http://` or `https://`, and a host.
    notify: Option<String>,
}

impl BankSpec {
    /// Where its secret is.
    pub fn secret(&self, directory: &Path) -> PathBuf {
        directory.join(&self.secret)
    }

    /// Where it may say by itself what it did.
    pub fn notify_url(&self) -> Option<String> {
        self.notify.as_ref().map(|door| format!("{door}/v1/banks/{}:notify", self.name))
    }
}

/// Everything about them that cannot work.
pub(super) fn wrong(banks: &[BankSpec]) -> Vec<String> {
    let mut wrong = Vec::new();
    if banks.len() > BANKS_MAX {
        wrong.push(format!("{} banks; a cluster deals with {BANKS_MAX} at the most", banks.len()));
    }
    let (mut names, mut numbers) = (BTreeSet::new(), BTreeSet::new());
    for BankSpec { name, number, address, window_s, notify, .. } in banks {
        let is_plain =
            name.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-');
        if name.is_empty() || name.len() > NAME_MAX || !is_plain {
            wrong.push(format!(
                "bank `{name}`: a name has 1 to {NAME_MAX} small letters, digits and hyphens"
            ));
        }
        if !names.insert(name) || !numbers.insert(number) || *number == 0 {
            wrong.push(format!(
                "bank `{name}`, number {number}: each has a name and a number of its own, from 1 on"
            ));
        }
        if !is_address(address) {
            wrong.push(format!("bank `{name}` is at `{address}`; an address reads host:port"));
        }
        if let Some(door) = notify.as_ref().filter(|door| !is_door(door)) {
            wrong.push(format!("bank `{name}`: `{door}` is no door: one reads https://HOST"));
        }
        if !(1..=WINDOW_S_MAX).contains(window_s) {
            wrong.push(format!(
                "bank `{name}` may still pay after {window_s} s; 1 to {WINDOW_S_MAX} are possible"
            ));
        }
    }
    wrong
}

/// Whether a text is the beginning of a URL, and no more than that.
fn is_door(text: &str) -> bool {
    text.parse::<http::Uri>().is_ok_and(|uri| {
        let is_http = matches!(uri.scheme_str(), Some("http" | "https"));
        is_http && uri.path() == "/" && uri.query().is_none() && !text.ends_with('/')
    })
}

/// What gateways know of them.
pub(super) fn known(banks: &[BankSpec]) -> Banks {
    let known = |BankSpec { name, number, window_s, .. }: &BankSpec| {
        let window_ms = window_s.saturating_mul(1_000);
        (name.clone(), KnownBank { number: *number, window_ms })
    };
    banks.iter().map(known).collect()
}
