//! The simulated bank's card holders, and the one-time codes that it sends them.

use std::collections::{BTreeMap, VecDeque};

use wire::convert::CardNumber;

use crate::protocol::{NameCheck, Verdict};
use crate::signature::Secret;

/// The holder of any card that has none configured.
const DEFAULT_HOLDER: &str = "Test Holder";

/// Maximum stored codes. The oldest is dropped first.
const CODES_MAX: usize = 10_000;

/// Holders and codes, in memory only.
#[derive(Default)]
pub(super) struct Holders {
    /// Names by card number.
    names: BTreeMap<String, String>,
    sent: VecDeque<Sent>,
}

struct Sent {
    reference: String,
    last_four: String,
    code: String,
}

impl std::fmt::Debug for Holders {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Holders").finish_non_exhaustive()
    }
}

impl Holders {
    pub(super) fn new(names: impl IntoIterator<Item = (String, String)>) -> Self {
        Self { names: names.into_iter().collect(), sent: VecDeque::new() }
    }

    /// Compares the name without regard to case or spacing. A match sends one code for each reference.
    pub(super) fn check_name(&mut self, check: NameCheck, secret: &Secret) -> Verdict {
        let NameCheck { reference, number, holder_name } = check;
        let normal = |name: &str| name.to_lowercase().replace(char::is_whitespace, "");
        let holder = self.names.get(&number).map_or(DEFAULT_HOLDER, String::as_str);
        if normal(holder) != normal(&holder_name) {
            return Verdict::Mismatch;
        }
        if self.sent.iter().all(|sent| sent.reference != reference) {
            let mac = u128::from_str_radix(&secret.name(reference.as_bytes()), 16).unwrap_or(0);
            let code = format!("{:06}", mac % 1_000_000);
            let last_four = number.get(number.len().saturating_sub(4)..).unwrap_or("").to_owned();
            if self.sent.len() >= CODES_MAX {
                self.sent.pop_front();
            }
            self.sent.push_back(Sent { reference, last_four, code });
        }
        Verdict::Match
    }

    pub(super) fn check_code(&self, reference: &str, code: &str) -> Verdict {
        match self.sent.iter().rfind(|sent| sent.reference == reference) {
            Some(sent) if sent.code == code => Verdict::Match,
            Some(_) => Verdict::Mismatch,
            None => Verdict::Expired,
        }
    }

    /// What the holder's phone would show: the last code for a card that ends in these digits.
    pub(super) fn last_code(&self, last_four: &str) -> Option<&str> {
        self.sent.iter().rfind(|sent| sent.last_four == last_four).map(|sent| sent.code.as_str())
    }
}

pub(super) fn parse(text: &str) -> Result<(String, String), &'static str> {
    let read = text.split_once('=').filter(|(_, name)| !name.trim().is_empty());
    read.and_then(|(number, name)| Some((CardNumber::read(number)?.reveal().into(), name.into())))
        .ok_or("write a valid test card number and a name, such as 6200000000000005=Lin")
}
