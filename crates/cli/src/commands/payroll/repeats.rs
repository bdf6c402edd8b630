//! Catches rows that were paid under another batch name, which gives each a new key.

use std::collections::BTreeMap;

use app::exit::Failure;
use app::output::time;
use import::history::{ClusterHistory, History, Outcome, Period};
use spreadsheet::shown;

use super::Batch;
use super::plan::Plan;
use crate::commands::views::units;

/// Wages repeat, so only a recent payment is in doubt. A weekly payroll passes even if a holiday moves it.
const RECENT_MS: u64 = 5 * 24 * 60 * 60 * 1_000;

/// The payer's newest postings that are compared: twelve full payrolls.
const POSTINGS_MAX: usize = 100_000;

impl Batch<'_> {
    pub(super) async fn check_other_batches(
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
        let others =
            recent.debits.iter().filter(|it| !it.batch.is_empty() && it.batch != self.args.batch);
        let others: BTreeMap<_, _> = others.map(|it| ((it.payee, it.minor), it)).collect();
        let mut alike = plan.steps.iter().zip(&self.file.rows).filter_map(|(step, row)| {
            let debit = others.get(&(step.row.account, step.row.amount.minor()))?;
            (step.outcome == Outcome::Unused).then_some((row, *debit))
        });
        let Some((row, debit)) = alike.next() else { return Ok(()) };
        let (other, more) = (shown(&debit.batch), alike.count());
        let message = format!(
            "batch `{other}` paid {} to this account at {}, and {more} more rows look paid; nothing was paid now",
            self.amount(units(row.amount)),
            time(debit.at)
        );
        let failure = Failure::usage(message).with_hint(format!(
            "to finish that payroll, use --batch {other}; if these are new payments, use --allow-repeats"
        ));
        Err(self.file.locate(row.number, &self.file.columns[1], failure))
    }
}
