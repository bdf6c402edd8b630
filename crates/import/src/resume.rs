//! Decides whether a run is new or continues an earlier one, and so which reading of the file and which keys apply.
//!
//! | begun | recognised by | keys without an `identity` |
//! | --- | --- | --- |
//! | at feature level 2 | a bookmark under the file's hash | content |
//! | at feature level 1, or by the first release | an outcome under one of its first keys | line |

use std::time::SystemTime;

use app::exit::Failure;

use super::accounts::{Accounts, find_derived, find_owned};
use super::job::{Import, OnPaid};
use super::keying::NO_IDENTITY;
use super::keys::{Keys, Scheme};
use super::overlap::READ_DIFFERENTLY;
use super::plan::Plan;
use super::released::{self, Released};
use super::row::Row;
use super::run_log::RunLog;
use super::settle::RetryDeadline;
use super::sink::PaymentSink;
use super::spool::chunk;
use super::{encoding, payers, rounding, spelling};
use crate::history::{History, Outcome, all};

/// Payments that an importer has in flight. It sends no later one until some of these have an outcome.
const FIRST_PAYMENTS: usize = 2_048;

const UNPROTECTED: &str = "a re-saved, sorted or corrected copy of this file would be paid again";

/// An import that has passed all checks.
pub(super) struct Admitted {
    pub(super) plan: Plan,
    pub(super) accounts: Accounts,
    pub(super) keys: Keys,
    pub(super) scheme: Scheme,
}

impl Import {
    /// Reads the file, compares it with the cluster's history, and records the run.
    pub(super) async fn admit(
        &mut self,
        cluster: (&impl PaymentSink, &impl History),
        patience: &RetryDeadline,
    ) -> Result<Admitted, Failure> {
        let history = cluster.1;
        let before = self.modified();
        let keys = self.salted_keys(history).await?;
        self.earlier_encodings = encoding::earlier(history, &keys).await?;
        let released = released::read(&self.source, &self.map)?;
        let mut current = if released.is_some() { self.read() } else { Ok(self.read()?) };
        self.check_unmodified(before)?;
        let recorded =
            history.bookmark(&keys.file_bookmark()).await?.map(|bookmark| bookmark.content);
        let may_be_unrecorded =
            recorded.is_none() && !matches!(self.job.on_paid, OnPaid::PayAgain(_));
        let mut by_line = Scheme::Line(keys.table_digest());
        if let Some(mut released) = released.filter(|_| may_be_unrecorded) {
            let scheme = Scheme::Line(keys.digest);
            if current.as_mut().ok().map(Plan::fingerprint).transpose()?
                == Some(released.plan.fingerprint()?)
            {
                by_line = scheme;
            } else if let Some(mut run) = self.begun_by_release(history, released, &keys).await? {
                self.screen.warn(format_args!("an earlier release began this import and read the file differently; its reading is kept, and {UNPROTECTED}"));
                if let Err(why) = current {
                    self.screen.warn(format_args!("a new import would stop: {}", why.message()));
                }
                self.check_earlier_reading(cluster, &mut run, patience).await?;
                return Ok(run);
            }
        }
        let mut plan = current?;
        self.check(&mut plan)?;
        let (accounts, existing) = self.find_accounts(history, &mut plan).await?;
        let mut run = Admitted { plan, accounts, keys, scheme: by_line };
        let fingerprint = run.plan.fingerprint()?;
        let is_unchanged = recorded.as_ref() == Some(&fingerprint);
        let has_changed = recorded.is_some() && !is_unchanged;
        self.check_aliases(history, &mut run, &existing, has_changed).await?;
        self.check_encoding(history, &run, has_changed).await?;
        if !is_unchanged {
            self.check_rereadings(history, &mut run, &existing).await?;
        }
        let is_begun = may_be_unrecorded && run.is_begun(history, self.periods, true).await?;
        run.plan.unread_sheets.take().filter(|_| !is_begun && !is_unchanged).map_or(Ok(()), Err)?;
        if is_begun && !self.map.has_identity() {
            self.screen.warn(format_args!("this import began at feature level 1: {UNPROTECTED}"));
            return Ok(run);
        }
        // Keys that are in use show that this `identity` is not new.
        let is_accepted = is_begun || is_unchanged || self.job.has_new_identity;
        if !is_accepted {
            self.check_new_keying(history, &mut run).await?;
        }
        if !is_unchanged && !self.map.exact_names {
            self.check_new_names(history, &run).await?;
            self.check_rounding(history, &mut run).await?;
        }
        self.check_rows(cluster, &mut run, patience, recorded.is_some(), is_unchanged).await?;
        self.claim_rows(history, &mut run.plan, is_begun || is_unchanged).await?;
        self.record_keying(history, &run, is_accepted).await?;
        self.record_encoding(history, &run).await?;
        self.record(history, &mut run, &fingerprint, is_unchanged).await?;
        Ok(run)
    }

    fn modified(&self) -> Option<SystemTime> {
        self.job.file.metadata().and_then(|file| file.modified()).ok()
    }

    fn check_unmodified(&self, before: Option<SystemTime>) -> Result<(), Failure> {
        if before == self.modified() {
            return Ok(());
        }
        let cause = "the file changed while it was read; nothing was paid";
        Err(self.source.error(cause, "run the command again"))
    }

    /// Checks a run that continues an earlier release's reading of the file.
    async fn check_earlier_reading(
        &mut self,
        cluster: (&impl PaymentSink, &impl History),
        run: &mut Admitted,
        patience: &RetryDeadline,
    ) -> Result<(), Failure> {
        self.check(&mut run.plan)?;
        if self.map.has_identity() {
            self.check_identities(cluster, run, patience).await?;
            spelling::record(cluster.1, run).await?;
        }
        if self.retries_identities() {
            self.check_repeats(cluster.1, run, true).await?;
            self.check_overlap(cluster.1, run, false).await?;
        }
        Ok(())
    }

    /// Whether rejected identities get another attempt. It takes the flag, because the row may have
    /// been paid under another identity since.
    pub(super) fn retries_identities(&self) -> bool {
        self.map.has_identity() && self.job.on_paid == OnPaid::Skip
    }

    /// Refuses a map that would give new keys to rows that were paid.
    async fn check_new_keying(
        &self,
        history: &impl History,
        run: &mut Admitted,
    ) -> Result<(), Failure> {
        self.check_keying(history, run).await?;
        if self.map.has_identity() && run.is_begun(history, self.periods, false).await? {
            return Err(self.rekeyed(NO_IDENTITY, "one"));
        }
        Ok(())
    }

    /// Returns all accounts that exist, and a map from placeholder to id for those given by id or
    /// alias.
    async fn find_accounts(
        &self,
        history: &impl History,
        plan: &mut Plan,
    ) -> Result<(Accounts, Accounts), Failure> {
        let existing = self.find_existing(history, plan).await?;
        plan.resolve(&existing)?;
        if plan.reading.payer.is_existing {
            // An id and an alias can resolve to the same payer.
            self.check_identities_in_file(plan)?;
        }
        let mut accounts = find_derived(history, plan).await?;
        accounts.extend(existing.values().map(|id| (*id, *id)));
        Ok((accounts, existing))
    }

    /// Compares the rows with those that were paid. `is_recorded` is true if this same file was imported before.
    async fn check_rows(
        &mut self,
        cluster: (&impl PaymentSink, &impl History),
        run: &mut Admitted,
        patience: &RetryDeadline,
        is_recorded: bool,
        is_unchanged: bool,
    ) -> Result<(), Failure> {
        let (history, stops_at_paid) = (cluster.1, self.job.on_paid == OnPaid::Stop);
        self.take_turn(history, run, patience).await?;
        if is_unchanged && stops_at_paid {
            // Another file may have paid the rest of an interrupted run.
            return self.check_unrecorded(history, run, true).await;
        }
        self.claim_label(history, &run.keys).await?;
        if !self.map.has_identity() {
            self.check_overlap(history, run, is_recorded).await?;
        } else if self.check_identities(cluster, run, patience).await?
            && is_recorded
            && stops_at_paid
            && !self.job.has_new_identity
        {
            return Err(self.source.error(
                format!("{READ_DIFFERENTLY}; nothing was paid now"),
                "undo the change, or use --skip-paid to pay every row whose payer or identity is new",
            ));
        }
        self.check_repeats(history, run, is_unchanged).await?;
        self.check_payers(history, run).await?;
        self.check_unrecorded(history, run, is_unchanged).await?;
        if !is_unchanged {
            Box::pin(self.check_earlier(history, run)).await?;
        }
        // This comes last, because it lets every later run retry the rejected identities.
        if self.retries_identities() {
            self.check_overlap(history, run, is_recorded).await?;
        }
        Ok(())
    }

    /// Records the run, and switches to content keys.
    async fn record(
        &self,
        history: &impl History,
        run: &mut Admitted,
        fingerprint: &str,
        is_unchanged: bool,
    ) -> Result<(), Failure> {
        let trace = run.trace(history).await?;
        RunLog::new(history, run.keys.run_log()).append(&self.batch).await?;
        self.record_batch(history, &run.keys).await?;
        if !is_unchanged {
            spelling::record(history, run).await?;
            rounding::record(history, run).await?;
            payers::record(history, run).await?;
            history.write(&run.keys.bookmark("traced", ""), trace).await?;
        }
        // A `--pay-again` run that is repeated without its label must not look like a finished
        // replay.
        if let OnPaid::PayAgain(label) = &self.job.on_paid {
            history.write(&run.keys.bookmark("label", label), "").await?;
        } else {
            history.write(&run.keys.file_bookmark(), fingerprint).await?;
        }
        run.scheme = Scheme::Content;
        Ok(())
    }

    /// The run that the first release began with this file, if there is one.
    async fn begun_by_release(
        &self,
        history: &impl History,
        released: Released,
        keys: &Keys,
    ) -> Result<Option<Admitted>, Failure> {
        let Released { plan, wide_row, total_row } = released;
        let accounts = find_derived(history, &plan).await?;
        let mut run =
            Admitted { plan, accounts, keys: keys.clone(), scheme: Scheme::Line(keys.digest) };
        if !self.map.has_identity() {
            return Ok(run.is_begun(history, self.periods, false).await?.then_some(run));
        }
        // Identity keys do not tell which file used them. The released reading applies if it pays nothing new. It also applies if a
        // row was paid with spaces in a name, which only that release did, unless the file has changed since.
        let (mut is_replay, mut padded_row) = (run.plan.bad_rows.count() == 0, None);
        let mut rows = run.plan.rows.read()?;
        while let Some(mut chunk) = chunk(&mut rows, FIRST_PAYMENTS)? {
            chunk.retain(|row| is_replay || row.trimmed.is_some() && padded_row.is_none());
            let used = all(chunk
                .iter()
                .map(|row| is_used(history, &run.accounts, row, keys.payment(run.scheme, row, 1))))
            .await?;
            for (row, is_used) in chunk.iter().zip(used) {
                let is_known = is_used && run.accounts.contains_key(&row.payee);
                is_replay &= is_known;
                padded_row = padded_row.or((is_known && row.trimmed.is_some()).then_some(row.line));
            }
        }
        drop(rows);
        let Some(padded_row) = padded_row.filter(|_| !is_replay) else {
            return Ok(is_replay.then_some(run));
        };
        if run.has_changed(history, total_row).await? {
            return Err(self.source.error_at(
                padded_row,
                "an earlier release paid this row with the spaces around its names, and the file has rows that were added since or are totals; nothing was paid now",
                "import the unpaid rows from a file of their own",
            ));
        }
        if let Some(row) = wide_row {
            return Err(self.source.error_at(
                row,
                "the row has more fields than the header",
                "put quotes around a value that contains the delimiter",
            ));
        }
        Ok(Some(run))
    }
}

impl Admitted {
    /// Whether this release has recorded a file of the namespace. Earlier ones recorded less.
    pub(super) async fn is_traced(&self, history: &impl History) -> Result<bool, Failure> {
        Ok(history.bookmark(&self.keys.bookmark("traced", "")).await?.is_some())
    }

    /// Whether a file under the released reading has rows that an interrupted run of that release cannot have left, or an unpaid total.
    async fn has_changed(
        &mut self,
        history: &impl History,
        total_row: Option<u64>,
    ) -> Result<bool, Failure> {
        // That release opened all accounts before its first payment.
        let mut has_changed = self.accounts.len() < self.plan.accounts.len();
        let key = |row: &Row| self.keys.payment(self.scheme, row, 1);
        let mut rows = self.plan.rows.read()?;
        while !has_changed && let Some(mut chunk) = chunk(&mut rows, FIRST_PAYMENTS)? {
            chunk.retain(|row| row.trimmed.is_some() || total_row == Some(row.line));
            let payers = chunk.iter().filter_map(|row| Some(row.trimmed.as_ref()?.0)).collect();
            let payers = find_owned(history, payers).await?;
            let signs = all(chunk.iter().map(async |row| {
                if is_used(history, &self.accounts, row, key(row)).await? {
                    return Ok(false);
                }
                let Some((payer, identity)) =
                    row.trimmed.clone().filter(|_| total_row != Some(row.line))
                else {
                    return Ok(true);
                };
                let trimmed = Row { payer, identity, ..row.clone() };
                is_used(history, &payers, &trimmed, key(&trimmed)).await
            }));
            has_changed = signs.await?.contains(&true);
        }
        Ok(has_changed)
    }

    async fn is_begun(
        &mut self,
        history: &impl History,
        periods: u32,
        by_identity: bool,
    ) -> Result<bool, Failure> {
        let mut first =
            chunk(&mut self.plan.rows.repeat(periods)?, FIRST_PAYMENTS)?.unwrap_or_default();
        if !by_identity {
            first.iter_mut().for_each(|(row, _)| row.identity = None);
        }
        let used = first.iter().map(|(row, period)| {
            is_used(history, &self.accounts, row, self.keys.payment(self.scheme, row, *period))
        });
        Ok(all(used).await?.contains(&true))
    }
}

pub(super) async fn is_used(
    history: &impl History,
    accounts: &Accounts,
    row: &Row,
    key: String,
) -> Result<bool, Failure> {
    let Some(payer) = accounts.get(&row.payer) else { return Ok(false) };
    Ok(history.outcome(*payer, &key).await? != Outcome::Unused)
}
