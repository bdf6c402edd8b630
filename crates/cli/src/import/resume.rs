//! Decides whether a run is new or continues an earlier one, and so which reading of the file and which keys apply.
//!
//! | begun | recognised by | keys without an `identity` |
//! | --- | --- | --- |
//! | at feature level 2 | a memo under the file's hash | content |
//! | at feature level 1, or by the first release | an outcome under one of its first keys | line |

use app::exit::Failure;

use super::accounts::{Accounts, find_derived};
use super::job::{Import, OnPaid};
use super::keys::{Keys, Scheme};
use super::plan::Plan;
use super::released::{self, Released};
use super::row::Row;
use super::run_log::RunLog;
use super::spool::chunk;
use crate::history::{History, Outcome, Written, all};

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
    pub(super) async fn admit(&mut self, history: &impl History) -> Result<Admitted, Failure> {
        let modified = || self.job.file.metadata().and_then(|file| file.modified()).ok();
        let before = modified();
        let released = released::read(&self.source, &self.map, self.job.aliases.as_ref())?;
        let mut current = if released.is_some() { self.read() } else { Ok(self.read()?) };
        let keys = self.keys()?;
        if before != modified() {
            return Err(self.source.error(
                "the file changed while it was read; nothing was paid",
                "run the command again",
            ));
        }
        let recorded = history.memo(&keys.file_memo()).await?.map(|memo| memo.content);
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
                self.check(&mut run.plan)?;
                return Ok(run);
            }
        }
        let mut plan = current?;
        self.check(&mut plan)?;
        let existing = self.find_existing(history, &plan).await?;
        plan.resolve(&existing)?;
        let mut accounts = find_derived(history, &plan).await?;
        accounts.extend(existing.into_values().map(|id| (id, id)));
        let mut run = Admitted { plan, accounts, keys, scheme: by_line };
        let is_begun = may_be_unrecorded && run.is_begun(history, self.periods).await?;
        if is_begun && !self.map.has_identity() {
            self.screen.warn(format_args!("this import began at feature level 1: {UNPROTECTED}"));
            return Ok(run);
        }
        let fingerprint = run.plan.fingerprint()?;
        let is_unchanged = recorded.as_ref() == Some(&fingerprint);
        if !is_unchanged {
            let none = Accounts::new();
            self.check_suspects(history, &run.plan, if is_begun { &run.accounts } else { &none })
                .await?;
            if !self.map.exact_names {
                run.plan.zeros.check(history, &run.keys, &self.source).await?;
            }
        }
        let is_replay = is_unchanged && self.job.on_paid == OnPaid::Stop;
        if !self.map.has_identity() && !is_replay {
            self.check_overlap(history, &mut run, recorded.is_some()).await?;
        }
        self.record(history, &mut run, &fingerprint).await?;
        Ok(run)
    }

    /// Records the run, and switches to content keys if the cluster's level has memos.
    async fn record(
        &self,
        history: &impl History,
        run: &mut Admitted,
        fingerprint: &str,
    ) -> Result<(), Failure> {
        let log = RunLog { history, keys: &run.keys };
        if log.append(&self.job.file).await? == Written::Unsupported {
            if self.map.has_identity() {
                return Ok(());
            }
            if self.job.on_paid != OnPaid::Stop {
                return Err(Failure::coded(
                    "LEVEL_TOO_LOW",
                    "--skip-paid and --pay-again need feature level 2; nothing was paid",
                ));
            }
            self.screen.warn(format_args!("the cluster is at feature level 1: {UNPROTECTED}"));
            return Ok(());
        }
        run.plan.zeros.record(history, &run.keys).await?;
        // Without its label, a run that pays again must not pass for a finished replay.
        if !matches!(self.job.on_paid, OnPaid::PayAgain(_)) {
            history.write(&run.keys.file_memo(), fingerprint).await?;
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
        let Released { plan, wide_row } = released;
        let accounts = find_derived(history, &plan).await?;
        let mut run =
            Admitted { plan, accounts, keys: keys.clone(), scheme: Scheme::Line(keys.digest) };
        if !self.map.has_identity() {
            return Ok(run.is_begun(history, self.periods).await?.then_some(run));
        }
        // Identity keys do not tell which file used them. The released reading applies if it pays nothing new, or if a row was
        // paid with spaces in a name, which only that release did.
        let (mut is_replay, mut has_padded) = (run.plan.bad_rows.count() == 0, false);
        let mut rows = run.plan.rows.read()?;
        while let Some(mut chunk) = chunk(&mut rows, FIRST_PAYMENTS)? {
            chunk.retain(|row| is_replay || row.is_padded && !has_padded);
            let used = all(chunk
                .iter()
                .map(|row| is_used(history, &run.accounts, row, keys.payment(run.scheme, row, 1))))
            .await?;
            for (row, is_used) in chunk.iter().zip(used) {
                let is_known = is_used && run.accounts.contains_key(&row.payee);
                is_replay &= is_known;
                has_padded |= is_known && row.is_padded;
            }
        }
        drop(rows);
        if let Some(row) = wide_row.filter(|_| has_padded && !is_replay) {
            return Err(self.source.error_at(
                row,
                "the row has more fields than the header",
                "put quotes around a value that contains the delimiter",
            ));
        }
        Ok((is_replay || has_padded).then_some(run))
    }
}

impl Admitted {
    async fn is_begun(&mut self, history: &impl History, periods: u32) -> Result<bool, Failure> {
        let first =
            chunk(&mut self.plan.rows.repeat(periods)?, FIRST_PAYMENTS)?.unwrap_or_default();
        let used = first.iter().map(|(row, period)| {
            is_used(history, &self.accounts, row, self.keys.payment(self.scheme, row, *period))
        });
        Ok(all(used).await?.contains(&true))
    }
}

async fn is_used(
    history: &impl History,
    accounts: &Accounts,
    row: &Row,
    key: String,
) -> Result<bool, Failure> {
    let Some(payer) = accounts.get(&row.payer) else { return Ok(false) };
    Ok(history.outcome(*payer, &key).await? != Outcome::Unused)
}
