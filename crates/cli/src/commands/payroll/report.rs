//! What a payroll run shows, and its exit code.

use app::exit::Failure;
use app::output::{Paint, Show};
use client::{AccountId, Error, Money, Posted};
use serde::Serialize;

use super::Args;
use crate::commands::payment_file::{FileRow, PaymentFile};
use crate::commands::views::{Amount, units};

const PAID: &str = "paid";
const PAID_BEFORE: &str = "paid before";
const TO_PAY: &str = "to pay";

#[derive(Debug, Serialize)]
pub(super) struct Report {
    batch: String,
    detected: String,
    dry_run: bool,
    total: Amount,
    /// `paid_now` and `paid_before` together.
    paid: Amount,
    paid_now: Amount,
    paid_before: Amount,
    /// What a dry run would pay.
    to_pay: Amount,
    rows: Vec<RowView>,
    /// The numbers of the rows whose amount is zero.
    skipped_rows: Vec<u64>,
}

#[derive(Debug, Serialize)]
struct RowView {
    id: String,
    account: String,
    amount: Amount,
    /// `paid`, `paid before`, `not sent` or an error code. A dry run also has `to pay` and `rejected before`.
    outcome: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    transfer: Option<String>,
}

impl Report {
    /// Only a dry run has rows without a result.
    pub(super) fn new(
        args: &Args,
        file: &PaymentFile,
        total: Money,
        accounts: &[AccountId],
        results: &[Option<Result<Posted, Error>>],
    ) -> Self {
        let view = |row: &FileRow, account: &AccountId, result: &Option<Result<Posted, Error>>| {
            let outcome = match result {
                Some(Ok(posted)) if posted.replayed || args.dry_run => PAID_BEFORE,
                Some(Ok(_)) => PAID,
                Some(Err(Error::Rejected { .. })) if args.dry_run => "rejected before",
                Some(Err(Error::Unreadable(_))) => "OUTCOME_UNKNOWN",
                Some(Err(why)) => why.code().unwrap_or("not sent"),
                None => TO_PAY,
            };
            RowView {
                id: row.names[0].clone(),
                account: account.to_string(),
                amount: Amount::new(units(row.amount), total.currency),
                outcome: outcome.to_owned(),
                transfer: result.iter().flatten().next().map(|it| it.transfer.to_string()),
            }
        };
        let rows = file.rows.iter().zip(accounts).zip(results);
        let rows: Vec<_> =
            rows.map(|((row, account), result)| view(row, account, result)).collect();
        let sum = |outcomes: &[&str]| {
            let chosen = file
                .rows
                .iter()
                .zip(&rows)
                .filter(|(_, view)| outcomes.contains(&view.outcome.as_str()));
            Amount::new(
                chosen.map(|(row, _)| units(row.amount)).fold(0, i64::saturating_add),
                total.currency,
            )
        };
        Self {
            batch: args.batch.clone(),
            detected: file.detected.clone(),
            skipped_rows: file.zero_rows.clone(),
            dry_run: args.dry_run,
            total: Amount::new(units(total.amount), total.currency),
            paid: sum(&[PAID, PAID_BEFORE]),
            paid_now: sum(&[PAID]),
            paid_before: sum(&[PAID_BEFORE]),
            to_pay: sum(&[TO_PAY]),
            rows,
        }
    }
}

impl Show for Report {
    fn text(&self, paint: Paint) -> String {
        let Self { total, paid, paid_now, paid_before, to_pay, .. } = self;
        let mut text = format!("read as {}\n", self.detected);
        for RowView { id, account, amount, outcome, .. } in &self.rows {
            text.push_str(&format!("{id}  {account}  {amount}  {outcome}\n"));
        }
        let reused = self.rows.iter().filter(|row| row.outcome == "KEY_REUSED").count();
        if reused > 0 {
            text.push_str(&format!(
                "the sums leave out the rows with KEY_REUSED ({reused}), which may have been paid to another account or with another amount\n"
            ));
        }
        let batch = paint.bold(&self.batch);
        if self.dry_run {
            return format!(
                "{text}batch {batch}: {to_pay} to pay, {paid_before} paid before; dry run, nothing was sent"
            );
        }
        format!(
            "{text}batch {batch}: {paid_now} paid by this run, {paid_before} paid before; {paid} of {total} in all"
        )
    }

    fn lines(&self) -> serde_json::Result<Vec<String>> {
        self.rows.iter().map(serde_json::to_string).collect()
    }
}

/// Fails unless every row is paid. An error that needs another run takes priority over a final one.
pub(super) fn verdict(results: &[Result<Posted, Error>]) -> Result<(), Failure> {
    let errors = || results.iter().filter_map(|result| result.as_ref().err());
    // Only a rejection is final: a row that did not reach the ledger may have been paid by an earlier run.
    let is_open = |why: &Error| !matches!(why, Error::Rejected { .. } | Error::KeyInUse { .. });
    let Some(worst) =
        errors().max_by_key(|why| (why.is_unknown(), why.is_retryable(), is_open(why)))
    else {
        return Ok(());
    };
    let hint = if is_open(worst) {
        "run the same command again; it pays no row twice"
    } else if errors().any(|why| matches!(why, Error::KeyInUse { .. })) {
        "a row with KEY_REUSED was sent with another account or amount, as when its alias has moved or was erased; check the payer's statement before you give it a new id"
    } else {
        "to pay a rejected row, correct it and give it a new id"
    };
    let message =
        format!("{} of {} rows are not confirmed as paid", errors().count(), results.len());
    Err(Failure::from(worst.clone()).saying(message).with_hint(hint))
}
