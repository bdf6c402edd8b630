//! Catches rows that were paid under another key: in another batch, by a program, or by hand.

use std::collections::{BTreeMap, BTreeSet};

use app::exit::Failure;
use app::output::time;
use import::history::{ClusterHistory, History, Outcome, Period};
use spreadsheet::shown;

use super::Batch;
use super::journal::Journal;
use super::plan::Plan;
use crate::commands::views::units;

/// Wages repeat, so only a recent payment is in doubt. A weekly payroll passes even if a holiday moves it.
const RECENT_MS: u64 = 5 * 24 * 60 * 60 * 1_000;

/// The payer's newest postings that are compared: twelve full payrolls.
const POSTINGS_MAX: usize = 100_000;

impl Batch<'_> {
    pub(super) async fn check_recent_payments(
        &self,
        history: &ClusterHistory<'_>,
        plan: &Plan<'_>,
    ) -> Result<(), Failure> {
        if self.args.allow_repeats || plan.new_rows.is_empty() {
            return Ok(());
        }
        let since = Some(history.0.clock().await?.time.minus_ms(RECENT_MS));
        let recent =
            history.debits(self.payer, Period { since, until: None }, POSTINGS_MAX).await?;
        // The plan deals with the rows of the journal. It is read again, because another run may have added and paid some since.
        let journal = Journal::read(history, self.payer, &self.args.batch).await?;
        let paid = plan.steps.iter().filter(|step| step.outcome != Outcome::Unused);
        let own = paid.map(|step| step.row).chain(&journal.rows);
        let own: BTreeSet<_> = own.map(|row| (row.account, row.amount.minor())).collect();
        let others = recent.debits.iter().map(|it| ((it.payee, it.minor), it));
        let others: BTreeMap<_, _> = others
            .filter(|(content, it)| {
                !(own.contains(content) && ["", &self.args.batch].contains(&it.batch.as_str()))
            })
            .collect();
        let mut alike = plan.steps.iter().zip(&self.file.rows).filter_map(|(step, row)| {
            let debit = others.get(&(step.row.account, step.row.amount.minor()))?;
            (step.outcome == Outcome::Unused).then_some((row, *debit))
        });
        let Some((row, debit)) = alike.next() else { return Ok(()) };
        let batch = match debit.batch.as_str() {
            "" => "another transfer".to_owned(),
            name => format!("batch `{}`", shown(name)),
        };
        let message = format!(
            "{batch} paid {} to this account at {}, and {} more rows look paid; nothing was paid now",
            self.amount(units(row.amount)),
            time(debit.at),
            alike.count()
        );
        let failure = Failure::usage(message).with_hint(
            "to finish an earlier payroll, use its --batch and its ids; if these are new payments, use --allow-repeats",
        );
        Err(self.file.locate(row.number, &self.file.columns[1], failure))
    }
}
