//! The results of a run's checks.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

/// Maximum examples per check: enough to start an investigation.
const EXAMPLES_MAX: usize = 10;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Check {
    /// The property that holds if it passes.
    pub(crate) claim: Cow<'static, str>,
    pub(crate) facts: u64,
    pub(crate) violations: u64,
    /// Descriptions of the first few violations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) examples: Vec<String>,
}

impl Check {
    pub(crate) fn of(claim: &'static str) -> Self {
        Self { claim: claim.into(), ..Self::default() }
    }

    /// Counts checked facts.
    pub(crate) fn looked_at(&mut self, facts: u64) {
        self.facts = self.facts.saturating_add(facts);
    }

    /// Counts a violation. `example` is called only for the first few.
    pub(crate) fn broken(&mut self, example: impl FnOnce() -> String) {
        self.violations = self.violations.saturating_add(1);
        if self.examples.len() < EXAMPLES_MAX {
            self.examples.push(example());
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Verdict {
    /// The difference from the opening total, in minor units.
    pub(crate) imbalance: u64,
    /// Acknowledged, but missing or incomplete in the ledger.
    pub(crate) lost: u64,
    /// Posted more than once.
    pub(crate) doubled: u64,
    /// Posted differently than requested, or answered differently on a retry.
    pub(crate) wrong: u64,
    /// Refused, but posted anyway.
    pub(crate) refused_applied: u64,
    /// Posted, but never requested.
    pub(crate) unexplained: u64,
    /// Balances below zero.
    pub(crate) negative: u64,
    /// Balances and statements that are inconsistent.
    pub(crate) broken_books: u64,
    /// Processes that exited unexpectedly.
    pub(crate) crashed: u64,
    /// Inconclusive facts, such as unreadable accounts and requests without an outcome.
    pub(crate) undecided: u64,
    /// Whether there are no violations and nothing is undecided.
    pub(crate) ok: bool,
    pub(crate) checks: Vec<Check>,
}

impl Verdict {
    /// Adds a check, and adds its violations to the counter that `number` selects.
    pub(crate) fn add(&mut self, check: Check, number: fn(&mut Self) -> &mut u64) {
        let total = number(self);
        *total = total.saturating_add(check.violations);
        self.checks.push(check);
    }

    /// Adds the verdict on another run's accounts.
    pub(crate) fn merge(&mut self, other: Self) {
        for (sum, more) in [
            (&mut self.imbalance, other.imbalance),
            (&mut self.lost, other.lost),
            (&mut self.doubled, other.doubled),
            (&mut self.wrong, other.wrong),
            (&mut self.refused_applied, other.refused_applied),
            (&mut self.unexplained, other.unexplained),
            (&mut self.negative, other.negative),
            (&mut self.broken_books, other.broken_books),
            (&mut self.crashed, other.crashed),
            (&mut self.undecided, other.undecided),
        ] {
            *sum = sum.saturating_add(more);
        }
        self.ok &= other.ok;
        for check in std::mem::take(&mut self.checks).into_iter().chain(other.checks) {
            let Some(sum) = self.checks.iter_mut().find(|sum| sum.claim == check.claim) else {
                self.checks.push(check);
                continue;
            };
            sum.looked_at(check.facts);
            sum.violations = sum.violations.saturating_add(check.violations);
            sum.examples.extend(check.examples);
            sum.examples.truncate(EXAMPLES_MAX);
        }
    }

    /// Whether there is a definite violation.
    pub(crate) const fn is_violated(&self) -> bool {
        self.imbalance > 0
            || self.lost > 0
            || self.doubled > 0
            || self.wrong > 0
            || self.refused_applied > 0
            || self.unexplained > 0
            || self.negative > 0
            || self.broken_books > 0
            || self.crashed > 0
    }

    /// Sets `ok`, after all checks are added.
    pub(crate) fn closed(mut self) -> Self {
        self.ok = !self.is_violated() && self.undecided == 0;
        self
    }

    /// One line for each check, and a concluding line.
    pub(crate) fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for check in &self.checks {
            let Check { claim, facts, violations, examples } = check;
            if *violations == 0 && *facts == 0 {
                lines.push(format!("SKIP  {claim} (nothing to check)"));
            } else if *violations == 0 {
                lines.push(format!("PASS  {claim} ({facts} checked)"));
            } else {
                lines.push(format!("FAIL  {claim}: {violations} of {facts} failed"));
                lines.extend(examples.iter().map(|example| format!("      {example}")));
            }
        }
        lines.push(self.conclusion());
        lines
    }

    fn conclusion(&self) -> String {
        let Self { lost, doubled, imbalance, undecided, .. } = self;
        let whole = match (self.is_violated(), *undecided) {
            (true, _) => "VIOLATED",
            (false, 0) => "OK",
            (false, _) => "UNDECIDED",
        };
        format!(
            "{whole}: {lost} lost, {doubled} doubled, imbalance {imbalance}, {undecided} undecided"
        )
    }
}
