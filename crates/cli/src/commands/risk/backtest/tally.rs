//! Counts what each rule makes of the payments, and shows it.

use std::collections::{BTreeMap, BTreeSet};

use app::output::{Paint, Show};
use comfy_table::{CellAlignment, Table, presets};
use ledger::Currency;
use products::risk::{Feature, Rules, Score, Verdict};
use serde::Serialize;

use super::replay::{LACKED_KINDS, Replay, Replayed};
use crate::commands::risk::lists::rule_name;
use crate::commands::views::Amount;

/// Payments, by whether they were reported.
#[derive(Clone, Copy, Default, Serialize)]
struct Count {
    frauds: u64,
    honest: u64,
}

impl Count {
    const fn add(&mut self, payment: &Replayed) {
        let count = if payment.is_fraud { &mut self.frauds } else { &mut self.honest };
        *count = count.saturating_add(1);
    }
}

/// What one rule, or all together, would have done.
#[derive(Default, Serialize)]
struct Outcomes {
    /// Challenged, held or denied.
    stopped: Count,
    flagged: Count,
    /// The sum of the stopped frauds, by currency.
    stopped_fraud_minor: BTreeMap<&'static str, i64>,
}

impl Outcomes {
    fn add(&mut self, verdict: Verdict, payment: &Replayed) {
        if verdict > Verdict::Flag && payment.can_be_stopped {
            self.stopped.add(payment);
            if payment.is_fraud {
                let sum = self.stopped_fraud_minor.entry(payment.currency.code()).or_default();
                *sum = sum.saturating_add_unsigned(payment.minor);
            }
        } else if verdict > Verdict::Allow {
            self.flagged.add(payment);
        }
    }

    fn cells(&self, name: String) -> [String; 6] {
        let sums = self.stopped_fraud_minor.iter().filter_map(|(code, minor)| {
            Some(Amount::new(*minor, Currency::from_code(code).ok()?).to_string())
        });
        let Self { stopped, flagged, .. } = self;
        [
            name,
            stopped.frauds.to_string(),
            stopped.honest.to_string(),
            flagged.frauds.to_string(),
            flagged.honest.to_string(),
            sums.collect::<Vec<_>>().join(", "),
        ]
    }
}

#[derive(Serialize)]
struct RuleOutcomes {
    rule: String,
    is_shadow: bool,
    /// What it needs and the export lacks. With any, it has not run.
    lacks: BTreeSet<String>,
    #[serde(flatten)]
    outcomes: Option<Outcomes>,
}

#[derive(Default, Serialize)]
pub(super) struct Summary {
    payments: Count,
    /// In the order of the file.
    rules: Vec<RuleOutcomes>,
    all_rules: Outcomes,
    with_shadow_rules: Outcomes,
    lacked_features: Vec<&'static str>,
    hidden_payees: u64,
    /// In the whole export.
    unscored_frauds: u64,
    approximate_wallets: usize,
    unmatched_report_rows: Vec<u64>,
    #[serde(skip)]
    has_reports: bool,
}

pub(super) struct Tally {
    /// Without those that cannot run.
    rules: Rules,
    summary: Summary,
}

impl Tally {
    pub(super) fn new(rules: &Rules, lacked: &[Feature], has_reports: bool) -> Self {
        let outcomes = rules.names().enumerate().map(|(place, (name, is_shadow))| {
            let read = rules.features().filter(|(of, it)| *of == place && lacked.contains(it));
            let kinds = rules.kinds().filter(|(of, it)| *of == place && LACKED_KINDS.contains(it));
            let kinds = kinds.map(|(_, kind)| format!("kind = {}", kind.name()));
            let lacks: BTreeSet<_> =
                read.map(|(_, it)| it.name().to_owned()).chain(kinds).collect();
            let outcomes = lacks.is_empty().then(Outcomes::default);
            RuleOutcomes { rule: name.to_owned(), is_shadow, lacks, outcomes }
        });
        let summary = Summary {
            rules: outcomes.collect(),
            lacked_features: lacked.iter().map(|it| it.name()).collect(),
            has_reports,
            ..Summary::default()
        };
        let mut rules = rules.clone();
        rules.remove(|place| summary.rules.get(place).is_some_and(|it| it.outcomes.is_none()));
        Self { rules, summary }
    }

    pub(super) fn add(&mut self, payment: &Replayed) -> Score {
        let (summary, score) = (&mut self.summary, self.rules.score(&payment.features));
        summary.payments.add(payment);
        summary.hidden_payees =
            summary.hidden_payees.saturating_add(payment.is_payee_hidden.into());
        if score.verdict.max(score.shadow_verdict) > Verdict::Allow {
            summary.all_rules.add(score.verdict, payment);
            summary.with_shadow_rules.add(score.shadow_verdict, payment);
            let verdicts = self.rules.verdicts(&payment.features);
            for (rule, verdict) in summary.rules.iter_mut().zip(verdicts) {
                rule.outcomes.iter_mut().for_each(|it| it.add(verdict, payment));
            }
        }
        score
    }

    pub(super) const fn is_empty(&self) -> bool {
        matches!(self.summary.payments, Count { frauds: 0, honest: 0 })
    }

    pub(super) fn summary(self, replay: &Replay) -> Summary {
        let (unmatched_report_rows, approximate_wallets) =
            (replay.unmatched_reports(), replay.approximate_wallets());
        let unscored_frauds = replay.unscored_frauds;
        Summary { unmatched_report_rows, approximate_wallets, unscored_frauds, ..self.summary }
    }
}

impl Summary {
    fn table(&self) -> String {
        let mut table = Table::new();
        table.load_style(presets::NOTHING).set_header([
            "RULE",
            "FRAUDS STOPPED",
            "HONEST STOPPED",
            "FRAUDS FLAGGED",
            "HONEST FLAGGED",
            "FRAUD AMOUNT STOPPED",
        ]);
        for RuleOutcomes { rule, is_shadow, outcomes, .. } in &self.rules {
            let name = rule_name(rule, *is_shadow);
            table.add_rows(outcomes.as_ref().map(|it| it.cells(name)));
        }
        table.add_row(self.all_rules.cells("all rules".to_owned()));
        if self.rules.iter().any(|it| it.is_shadow) {
            table.add_row(self.with_shadow_rules.cells("with shadow rules".to_owned()));
        }
        table.column_iter_mut().skip(1).for_each(|it| it.set_cell_alignment(CellAlignment::Right));
        table.trim_fmt()
    }

    /// What the figures leave out.
    fn notes(&self) -> Vec<String> {
        let mut notes = vec![
            format!("An export lacks {}.", self.lacked_features.join(", ")),
            "Not scored: top-ups, money to cards, purchases on credit, and debts.".to_owned(),
        ];
        for RuleOutcomes { rule, lacks, .. } in self.rules.iter().filter(|it| !it.lacks.is_empty())
        {
            let lacks = lacks.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
            notes.push(format!("Not tested: {rule}, which needs {lacks}."));
        }
        if self.rules.iter().any(|it| it.outcomes.is_none()) {
            notes.push("Every figure leaves out those rules' verdicts and points.".to_owned());
        }
        if self.rules.iter().any(|it| it.lacks.contains(Feature::Hour.name())) {
            notes.push("For hour, give the cluster's --day-offset.".to_owned());
        }
        if !self.has_reports {
            notes.push("Without --reports, every payment counts as honest.".to_owned());
        }
        if let [first, ..] = *self.unmatched_report_rows {
            let count = self.unmatched_report_rows.len();
            notes.push(format!(
                "Reports of transfers that are not in the export: {count}, the first in row {first}."
            ));
        }
        if self.unscored_frauds > 0 {
            notes.push(format!(
                "Reported payments that are not scored, or are no wallet's: {}. Their reports still count against the payee.",
                self.unscored_frauds
            ));
        }
        if self.approximate_wallets > 0 {
            notes.push(format!(
                "Wallets whose counts and habits are approximate: {}. They have used a card, credit, a hold or a service order.",
                self.approximate_wallets
            ));
        }
        if self.hidden_payees > 0 && self.has_reports {
            notes.push(format!(
                "Payments scored without their payee's reports: {}. The export shows no single receiver of their charge, offer or envelope.",
                self.hidden_payees
            ));
        }
        notes
    }
}

impl Show for Summary {
    fn text(&self, _: Paint) -> String {
        let Count { frauds, honest } = self.payments;
        let payments = frauds.saturating_add(honest);
        let (table, notes) = (self.table(), self.notes().join("\n"));
        format!("payments {payments} · frauds {frauds} · honest {honest}\n\n{table}\n\n{notes}")
    }
}
