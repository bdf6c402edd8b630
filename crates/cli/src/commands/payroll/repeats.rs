//! Catches rows that were paid under another key: in another batch, by a program, or by hand.

use std::collections::{BTreeMap, BTreeSet};

use app::exit::{self, Failure};
use app::output::time;
use import::history::{
    ClusterHistory, History, Outcome, Period, RECENT_MS, RECENT_POSTINGS_MAX, Written, hex,
};
use import::run_log::RunLog;
use sha2::{Digest, Sha256};
use spreadsheet::shown;

use super::Batch;
use super::journal::Journal;
use super::plan::Plan;
use crate::commands::views::units;

impl Batch<'_> {
    pub(super) async fn check_recent_payments(
        &self,
        history: &ClusterHistory<'_>,
        plan: &Plan<'_>,
    ) -> Result<(), Failure> {
        if self.args.allow_repeats || plan.new_rows.is_empty() {
            return Ok(());
        }
        let since = Some(history.now().await?.minus_ms(RECENT_MS));
        let recent =
            history.debits(self.payer, Period { since, until: None }, RECENT_POSTINGS_MAX).await?;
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

    /// Claims the unpaid rows for this batch, because no statement shows what a concurrent batch is about to pay.
    pub(super) async fn claim_rows(
        &self,
        history: &ClusterHistory<'_>,
        plan: &Plan<'_>,
    ) -> Result<(), Failure> {
        let unpaid = plan.steps.iter().filter(|step| step.outcome == Outcome::Unused);
        let mut lines: Vec<String> =
            unpaid.map(|it| format!("{} {}\n", it.row.account, it.row.amount.minor())).collect();
        if lines.is_empty() || plan.new_rows.is_empty() {
            return Ok(());
        }
        lines.sort_unstable();
        let (batch, digest) = (&self.args.batch, hex(Sha256::new().chain_update(lines.concat())));
        let log = RunLog::new(history, format!("payroll/claim/{}/{digest}", self.payer));
        let (count, last) = log.last().await?;
        if let Some(other) = last.filter(|it| it.content != *batch && !self.args.allow_repeats)
            && other.at >= history.now().await?.minus_ms(RECENT_MS)
        {
            let message = format!(
                "batch `{}` began to pay these rows at {}; nothing was paid now",
                shown(&other.content),
                time(other.at)
            );
            return Err(Failure::usage(message).with_hint(
                "to finish it, use its --batch; if these are new payments, use --allow-repeats",
            ));
        }
        if self.args.dry_run
            || history.write(&log.name(count.saturating_add(1)), batch).await? == Written::Stored
            || self.args.allow_repeats
        {
            return Ok(());
        }
        let message = "another batch has just begun to pay these rows; this run paid nothing";
        Err(Failure::new(exit::TEMPORARY, message).with_hint("run the same command again"))
    }
}
