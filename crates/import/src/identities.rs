//! Checks that each identity stands for one payment, in the file and across imports.
//!
//! One conflict stops the whole run: if rows were renumbered, those without a conflict are the ones that would be paid twice.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};

use app::exit::{self, Failure};
use spreadsheet::shown;

use super::job::{Import, OnPaid};
use super::payments::Payments;
use super::plan::{Plan, ROWS_PER_PASS};
use super::progress::Progress;
use super::repeats::Seen;
use super::resume::Admitted;
use super::retries::last_outcome;
use super::settle::RetryDeadline;
use super::sink::{PaymentSink, Verdict};
use super::spelling::OVERRIDE;
use super::spool::{CHUNK_ROWS, chunk};
use super::tally::Tally;
use crate::history::{History, Outcome, all};

impl Import {
    /// Stops if two rows of one payer have the same identity. Only 128-bit hashes are held in
    /// memory.
    pub(super) fn check_identities_in_file(&self, plan: &mut Plan) -> Result<(), Failure> {
        let passes = plan.rows.count().div_ceil(ROWS_PER_PASS);
        let hashers = [RandomState::new(), RandomState::new()];
        for pass in 0..passes {
            let mut seen = HashMap::new();
            for row in plan.rows.read()? {
                let row = row?;
                let Some(identity) = &row.identity else { return Ok(()) };
                // A date that can be read in both orders is compared as it is written.
                let dated = row.dated.plain.first().filter(|_| row.dated.plain.len() == 1);
                let plain = dated.or(row.plain_identity.as_ref());
                let plain = plain.filter(|_| !self.map.exact_names).unwrap_or(identity);
                let hash = hashers.each_ref().map(|hasher| hasher.hash_one((row.payer, plain)));
                if hash[0].checked_rem(passes) != Some(pass) {
                    continue;
                }
                let spelling = hashers[0].hash_one(identity);
                if let Some((first, other)) = seen.insert(hash, (row.line, spelling)) {
                    let mut cause =
                        format!("`{}` is also the identity of row {first}", shown(identity));
                    let mut remedy =
                        "remove one of the rows, or give each its own identity".to_owned();
                    if other != spelling {
                        cause.push_str(
                            ", apart from case, width or leading zeros, or the form of a date",
                        );
                        remedy = format!("{remedy}; {OVERRIDE}");
                    }
                    return Err(self.source.error_at(row.line, cause, remedy));
                }
            }
        }
        Ok(())
    }

    /// Compares the identities with those that were paid, and returns whether any row is new. A paid key is sent again, which
    /// moves no money and tells whether it had the same payee and amount.
    pub(super) async fn check_identities(
        &mut self,
        (sink, history): (&impl PaymentSink, &impl History),
        run: &mut Admitted,
        patience: &RetryDeadline,
    ) -> Result<bool, Failure> {
        let (keys, scheme, currency) = (&run.keys, run.scheme, run.plan.reading.currency);
        let has_bookmarks =
            history.bookmark(&keys.bookmark("spelling", "identities")).await?.is_some();
        let mut progress = Progress::begin(self.screen, "checking", run.plan.rows.count());
        let (mut checked, mut conflicts, mut has_new) = (0_u64, 0_u64, false);
        let mut rows = run.plan.rows.read()?;
        while let Some(chunk) = chunk(&mut rows, CHUNK_ROWS)? {
            checked = checked.saturating_add(chunk.len() as u64);
            let outcomes = all(chunk.iter().map(async |row| {
                let Some(&payer) = run.accounts.get(&row.payer) else { return Ok(Outcome::Unused) };
                let outcome = last_outcome(history, payer, keys.payment(scheme, row, 1)).await?;
                let is_retried = outcome == Outcome::Rejected && self.retries_identities();
                if (outcome == Outcome::Unused || is_retried) && !self.map.exact_names {
                    self.check_new_identity(history, keys, payer, row, has_bookmarks).await?;
                }
                Ok(outcome)
            }))
            .await?;
            has_new |= outcomes.contains(&Outcome::Unused);
            for (row, outcome) in chunk.iter().zip(&outcomes) {
                run.plan.seen.push(&Seen::new(row, *outcome, &run.accounts, keys))?;
            }
            let paid = chunk
                .into_iter()
                .zip(outcomes)
                .filter(|(_, outcome)| matches!(outcome, Outcome::Paid(..)));
            let paid: Vec<_> = paid.map(|(row, _)| (row, 1)).collect();
            let named = paid.iter().flat_map(|(row, _)| [row.payer, row.payee]);
            let accounts =
                &named.map(|id| (id, run.accounts.get(&id).copied().unwrap_or(id))).collect();
            let on_paid = &OnPaid::Stop;
            let replays =
                Payments { sink, history, patience, accounts, keys, scheme, on_paid, currency };
            for (task, verdict) in replays.pay(paid).await? {
                if let Verdict::NoOutcome(why) = &verdict {
                    let cause = format!(
                        "a paid row could not be compared: {}; nothing was paid now",
                        why.message
                    );
                    return Err(Failure::new(exit::TEMPORARY, cause)
                        .with_hint("run the same command again"));
                }
                if matches!(&verdict, Verdict::Rejected { code, .. } if code == "KEY_REUSED") {
                    conflicts = conflicts.saturating_add(1);
                    self.report.verdict(&task, &verdict)?;
                }
            }
            progress.at(checked, &Tally::default());
        }
        progress.end();
        if conflicts == 0 {
            return Ok(has_new);
        }
        self.report.end()?;
        let cause = format!(
            "{}: the identities of {conflicts} rows were paid with another payee, amount or date; nothing was paid now",
            self.source
        );
        Err(Failure::new(exit::REJECTED, cause).with_hint("if rows were renumbered, restore their numbers and give unused ones to the new rows; otherwise restore or remove the edited rows"))
    }
}
