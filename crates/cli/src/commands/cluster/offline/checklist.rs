//! What a restore has forgotten, and only its operator can repeat.

use std::fmt;

use ledger::Directory;
use ledger::directory::{Name, Record};
use serde::Serialize;

/// The text names this many API keys. The JSON has them all.
const KEYS_SHOWN_MAX: usize = 20;

/// Each of these took a right away, so forgetting it gives that right back.
const REVOCATIONS: [&str; 5] = [
    "reset the payment passwords that were changed or reset: the old ones work again",
    "repeat freezes, closures, erasures, lowered limits and withdrawn permissions between tenants",
    "end the standing authorizations, autopays, plans, service authorizations and cards that were removed",
    "stop the webhooks that were stopped, and rotate the keys that had leaked",
    "have tenants revoke the merchant keys that they had revoked, and confirm the others",
];

#[derive(Debug, Serialize)]
pub(super) struct Checklist {
    /// What was done after this time is lost.
    since: String,
    /// The stored API keys that work, whether or not they were revoked after that.
    api_keys: Vec<String>,
    /// Whether cards wait for `paycore repayment recover`.
    cards_wait: bool,
    steps: [&'static str; REVOCATIONS.len()],
}

impl Checklist {
    pub(super) fn new(since: String, directory: &Directory, cards_wait: bool) -> Self {
        let keys = directory.changes(0).filter_map(|(_, name, record)| match (name, record) {
            (Name::ApiKey(name), Record::ApiKey(_)) => Some(name.clone()),
            _ => None,
        });
        Self { since, api_keys: keys.collect(), cards_wait, steps: REVOCATIONS }
    }
}

impl fmt::Display for Checklist {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.cards_wait {
            writeln!(
                f,
                "cards and debts wait: start the cluster, and run `paycore repayment recover`"
            )?;
        }
        writeln!(f, "sessions have ended, and device keys and merchant keys need confirming")?;
        write!(f, "before clients return, repeat what was revoked after {}:", self.since)?;
        if !self.api_keys.is_empty() {
            let shown: Vec<&str> =
                self.api_keys.iter().take(KEYS_SHOWN_MAX).map(String::as_str).collect();
            write!(
                f,
                "\n  - revoke the API keys that were revoked; these work: {}",
                shown.join(", ")
            )?;
            if let more @ 1.. = self.api_keys.len().saturating_sub(KEYS_SHOWN_MAX) {
                write!(f, " and {more} more (`paycore keys list`)")?;
            }
        }
        self.steps.iter().try_for_each(|step| write!(f, "\n  - {step}"))
    }
}
