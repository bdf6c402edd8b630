//! An import's counts, summary and exit code.

use std::time::Duration;

use ledger::Currency;
use serde::Serialize;

use super::job::OnError;
use super::plan::Plan;
use super::sink::{Task, TaskKind, Verdict};
use app::exit::{self, Failure};
use app::output::{Paint, Show, money};

/// Running counts. A payment is one row in one period.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(super) struct Tally {
    /// Rows of the file, good and bad.
    pub(super) rows: u64,
    /// Invalid rows. Nothing was sent for them.
    pub(super) bad_rows: u64,
    /// Rows whose amount is zero.
    pub(super) skipped_rows: u64,
    pub(super) accounts_opened: u64,
    /// Accounts that already existed.
    pub(super) accounts_there: u64,
    /// Accounts that the ledger refused to open.
    pub(super) accounts_refused: u64,
    /// Accounts whose opening got no outcome.
    pub(super) accounts_failed: u64,
    /// Payments that the file requests.
    pub(super) payments: u64,
    /// Payments that this run made.
    pub(super) posted: u64,
    /// Payments that an earlier run had made.
    pub(super) replayed: u64,
    /// Payments that the ledger refused, now or in an earlier run.
    pub(super) rejected: u64,
    /// Payments without an outcome that were certainly not made.
    pub(super) not_made: u64,
    /// Payments without an outcome that may have been made.
    pub(super) unknown: u64,
    /// The sum of the `posted` and `replayed` payments.
    pub(super) paid_minor: u128,
    /// The sum of the `posted` payments.
    pub(super) paid_now_minor: u128,
}

impl Tally {
    pub(super) fn of(plan: &Plan, periods: u32) -> Self {
        let payments = plan.rows.count().saturating_mul(periods.into());
        Self {
            rows: plan.row_count(),
            bad_rows: plan.bad_rows.count(),
            skipped_rows: plan.skipped_rows.count(),
            payments,
            ..Self::default()
        }
    }

    pub(super) fn count(&mut self, order: &Task, verdict: &Verdict) {
        match order.what {
            TaskKind::Open { .. } => self.count_account(verdict),
            TaskKind::Pay { amount, .. } => self.count_payment(u128::from(amount.minor()), verdict),
        }
    }

    fn count_account(&mut self, verdict: &Verdict) {
        let counter = match verdict {
            Verdict::Posted { replayed: false } => &mut self.accounts_opened,
            Verdict::Posted { replayed: true } => &mut self.accounts_there,
            Verdict::Rejected { code, .. } if is_there(code) => &mut self.accounts_there,
            Verdict::Rejected { .. } => &mut self.accounts_refused,
            Verdict::NoOutcome(_) => &mut self.accounts_failed,
        };
        *counter = counter.saturating_add(1);
    }

    fn count_payment(&mut self, minor: u128, verdict: &Verdict) {
        let counter = match verdict {
            Verdict::Posted { replayed } => {
                self.paid_minor = self.paid_minor.saturating_add(minor);
                if *replayed {
                    &mut self.replayed
                } else {
                    self.paid_now_minor = self.paid_now_minor.saturating_add(minor);
                    &mut self.posted
                }
            }
            Verdict::Rejected { .. } => &mut self.rejected,
            Verdict::NoOutcome(unheard) if unheard.maybe_done => &mut self.unknown,
            Verdict::NoOutcome(_) => &mut self.not_made,
        };
        *counter = counter.saturating_add(1);
    }

    /// Payments that have a verdict.
    pub(super) fn settled(&self) -> u64 {
        [self.posted, self.replayed, self.rejected, self.not_made, self.unknown]
            .into_iter()
            .fold(0, u64::saturating_add)
    }

    /// Payments that were never sent.
    pub(super) fn left(&self) -> u64 {
        self.payments.saturating_sub(self.settled())
    }

    /// Whether the ledger rejected a payment or an account.
    pub(super) const fn is_refused(&self) -> bool {
        self.rejected > 0 || self.accounts_refused > 0
    }

    /// Whether every row was valid, and every payment was made.
    pub(super) fn is_whole(&self) -> bool {
        self.bad_rows == 0 && self.posted.checked_add(self.replayed) == Some(self.payments)
    }
}

/// Whether a rejected opening means that the account already exists. It was opened under another
/// key, or under this key with another opening balance, as happens with another file or number of
/// periods. Its payments are still attempted.
pub(super) fn is_there(code: &str) -> bool {
    matches!(code, "KEY_REUSED" | "ACCOUNT_EXISTS")
}

/// The final summary of an import.
#[derive(Clone, Debug, Serialize)]
pub struct Summary {
    pub(super) currency: &'static str,
    pub(super) dry_run: bool,
    /// How the file was read.
    pub(super) detected: String,
    /// How much of this file earlier runs paid, in minor units.
    pub(super) paid_before_minor: u128,
    #[serde(flatten)]
    pub(super) tally: Tally,
    /// What the file's good rows add up to in all periods, in minor units.
    pub(super) wanted_minor: u128,
    pub(super) elapsed_ms: u64,
    #[serde(skip)]
    pub(super) on_error: OnError,
    #[serde(skip)]
    pub(super) money: Currency,
    #[serde(skip)]
    pub(super) accounts: usize,
}

impl Summary {
    /// Succeeds only if every row was valid and every payment was made.
    ///
    /// # Errors
    /// The most serious problem decides the exit code: unknown outcomes, then unfinished payments,
    /// then rejections, then bad rows. If a rejection stopped the run, it outranks the unfinished
    /// payments.
    pub fn verdict(&self) -> Result<(), Failure> {
        let tally = &self.tally;
        let again = "run the same command again; it pays nothing twice";
        let left = if self.dry_run { 0 } else { tally.left() };
        let unfinished = tally.not_made.saturating_add(left);
        if tally.unknown > 0 {
            let what = format!("the outcome of {} payments is unknown", tally.unknown);
            return Err(Failure::new(exit::UNKNOWN, what).with_hint(again));
        }
        let stopped = self.on_error == OnError::Stop && tally.is_refused();
        if unfinished > 0 && !stopped {
            let what = format!("{unfinished} payments were not made");
            return Err(Failure::new(exit::TEMPORARY, what).with_hint(again));
        }
        if tally.is_refused() {
            let what = format!(
                "the ledger rejected {} payments and {} accounts; {unfinished} payments were not made",
                tally.rejected, tally.accounts_refused
            );
            return Err(Failure::new(exit::REJECTED, what).with_hint(
                "remove the cause and retry with --skip-paid; a row keeps its `identity`",
            ));
        }
        if tally.bad_rows > 0 {
            return Err(Failure::new(
                exit::BAD_FIELD,
                format!(
                    "{} of {} rows could not be read and were left out",
                    tally.bad_rows, tally.rows
                ),
            ));
        }
        Ok(())
    }
}

impl Show for Summary {
    fn text(&self, paint: Paint) -> String {
        let Tally { rows, bad_rows, skipped_rows, payments, .. } = self.tally;
        let skipped =
            if skipped_rows > 0 { format!(", {skipped_rows} skipped") } else { String::new() };
        let amount = |minor: u128| money(i128::try_from(minor).unwrap_or(i128::MAX), self.money);
        let mut lines = vec![
            format!("read as    {}", self.detected),
            format!("rows       {rows} ({bad_rows} bad{skipped})"),
            format!("payments   {payments}, {} in all", amount(self.wanted_minor)),
        ];
        if self.dry_run {
            lines.push(format!("accounts   {} named", self.accounts));
            lines.push(
                paint.bold("dry run: nothing was sent, and earlier imports were not checked"),
            );
            return lines.join("\n");
        }
        let tally = &self.tally;
        lines.push(format!(
            "accounts   {} opened, {} there before, {} refused, {} failed",
            tally.accounts_opened,
            tally.accounts_there,
            tally.accounts_refused,
            tally.accounts_failed
        ));
        lines.push(format!(
            "posted     {}, {} paid by this run",
            tally.posted,
            amount(tally.paid_now_minor)
        ));
        lines.push(format!(
            "replayed   {}, {} paid before",
            tally.replayed,
            amount(self.paid_before_minor)
        ));
        lines.push(format!("rejected   {}", tally.rejected));
        let open = tally.not_made.saturating_add(tally.left());
        if open > 0 || tally.unknown > 0 {
            lines.push(format!("open       {open} not made, {} unknown", tally.unknown));
        }
        let paid = format!("paid       {} over all runs", amount(tally.paid_minor));
        lines.push(if tally.is_whole() { paint.good(&paid) } else { paint.bold(&paid) });
        lines.push(format!("elapsed    {}", seconds(Duration::from_millis(self.elapsed_ms))));
        lines.join("\n")
    }
}

/// Formats a duration in seconds, with one decimal.
pub(super) fn seconds(elapsed: Duration) -> String {
    format!("{}.{} s", elapsed.as_secs(), elapsed.subsec_millis() / 100)
}
