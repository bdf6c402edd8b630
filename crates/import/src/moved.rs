//! Catches a row that was paid while one of its aliases meant another account, and so has a new key.

use std::collections::BTreeMap;
use std::iter::once;

use app::context::Aliases;
use app::exit::Failure;
use ledger::AccountId;

use super::accounts::Accounts;
use super::alias_trail::AliasTrail;
use super::job::{Import, OnPaid};
use super::keys::{Keys, Scheme};
use super::overlap::READ_DIFFERENTLY;
use super::report::Entry;
use super::resume::Admitted;
use super::retries::last_outcome;
use super::row::Row;
use super::spool::{CHUNK_ROWS, chunk};
use crate::history::{History, Outcome, all};

const REMEDY: &str = "remove the paid rows, or write the former account's id in place of the alias; \
                      to pay them again, use --pay-again with a new label, or new identities";

impl Import {
    /// Stops if a row would be paid again. Otherwise records the aliases' current accounts.
    /// `existing` has the ids by placeholder. `was_read_differently` is true if this same file was
    /// imported before and gave other payments.
    pub(super) async fn check_aliases(
        &mut self,
        history: &impl History,
        run: &mut Admitted,
        existing: &Accounts,
        was_read_differently: bool,
    ) -> Result<(), Failure> {
        let (none, scope) =
            (Aliases::default(), format!("import {}{}", run.keys.namespace, run.keys.salt));
        let aliases = self.job.aliases.as_ref().unwrap_or(&none);
        let reads = run.plan.accounts.iter().filter_map(|(placeholder, named)| {
            Some(AliasTrail::read(
                history,
                aliases,
                &scope,
                &named.name,
                *existing.get(placeholder)?,
            ))
        });
        let trails: Vec<AliasTrail> = all(reads).await?.into_iter().flatten().collect();
        // Older releases recorded no trails. If a file that they imported now reads differently,
        // any alias may have moved.
        let traced = run.keys.bookmark("traced", &run.keys.file_bookmark());
        let is_untraced = was_read_differently && history.bookmark(&traced).await?.is_none();
        let suspects_all = is_untraced && !matches!(self.job.on_paid, OnPaid::PayAgain(_));
        let mut suspects: BTreeMap<AccountId, Vec<&AliasTrail>> = BTreeMap::new();
        for trail in trails.iter().filter(|trail| suspects_all || !trail.former.is_empty()) {
            suspects.entry(trail.account).or_default().push(trail);
        }
        let Admitted { plan, accounts, keys, scheme } = run;
        let (on_paid, periods) = (&self.job.on_paid, self.periods);
        let lookup = Lookup {
            history,
            accounts,
            keys,
            by_line: *scheme,
            on_paid,
            periods,
            suspects,
            suspects_all,
        };
        let (mut rows, mut count) = (plan.rows.read()?, 0_u64);
        while !lookup.suspects.is_empty()
            && let Some(chunk) = chunk(&mut rows, CHUNK_ROWS)?
        {
            for entry in all(chunk.iter().map(|row| lookup.row(row))).await?.into_iter().flatten() {
                count = count.saturating_add(1);
                self.report.problem(&entry)?;
            }
        }
        if count > 0 {
            self.report.end()?;
            let cause = format!(
                "{count} rows could be paid twice because an alias has moved; nothing was paid now"
            );
            return Err(self.source.error(cause, REMEDY));
        }
        all(trails.iter().map(|trail| trail.record(history))).await?;
        if !is_untraced {
            history.write(&traced, "").await?;
        }
        Ok(())
    }
}

struct Lookup<'a, H> {
    history: &'a H,
    accounts: &'a Accounts,
    keys: &'a Keys,
    /// The keys of this file at feature level 1.
    by_line: Scheme,
    on_paid: &'a OnPaid,
    periods: u32,
    /// The aliases that may have moved, by their present account.
    suspects: BTreeMap<AccountId, Vec<&'a AliasTrail>>,
    suspects_all: bool,
}

impl<H: History> Lookup<'_, H> {
    /// Returns the report's entry if the row must stop the run.
    async fn row(&self, row: &Row) -> Result<Option<Entry>, Failure> {
        let is_suspect = [row.payer, row.payee].iter().any(|id| self.suspects.contains_key(id));
        if !is_suspect {
            return Ok(None);
        }
        let entry =
            |code, message: String| Some(Entry::new(Some(row.line), "paid_before", code, message));
        for period in 1..=self.periods {
            if self.is_paid(row, period).await? {
                continue;
            }
            for (former, alias, account) in self.former_rows(row) {
                if self.is_paid(&former, period).await? {
                    return Ok(entry("PAID_BEFORE", format!("paid when `{alias}` was {account}")));
                }
            }
            if self.suspects_all {
                return Ok(entry("MAYBE_PAID", READ_DIFFERENTLY.to_owned()));
            }
        }
        Ok(None)
    }

    /// Variants of the row with each combination of former accounts. Each comes with one alias that
    /// moved, and its former account.
    fn former_rows(&self, row: &Row) -> Vec<(Row, &str, AccountId)> {
        let [payers, payees] = [row.payer, row.payee].map(|present| {
            let trails = self.suspects.get(&present).into_iter().flatten();
            let former = trails.flat_map(|trail| {
                trail.former.iter().map(move |id| (*id, Some((trail.alias.as_str(), *id))))
            });
            once((present, None)).chain(former).collect::<Vec<_>>()
        });
        let mut rows = Vec::new();
        for &(payer, moved_payer) in &payers {
            for &(payee, moved_payee) in &payees {
                // A moved alias can renumber identical rows, so the first occurrence stands for all
                // of them.
                let former = Row { payer, payee, occurrence: 0, ..row.clone() };
                rows.extend(moved_payer.or(moved_payee).map(|(alias, id)| (former, alias, id)));
            }
        }
        rows
    }

    /// Whether a row is already paid under the key that this run would use.
    async fn is_paid(&self, row: &Row, period: u32) -> Result<bool, Failure> {
        let payer = self.accounts.get(&row.payer).copied().unwrap_or(row.payer);
        for scheme in [Scheme::Content, self.by_line] {
            let mut key = self.keys.payment(scheme, row, period);
            if let OnPaid::PayAgain(label) = self.on_paid
                && self.history.bookmark(&Keys::new_row_bookmark(&key, label)).await?.is_none()
            {
                key = Keys::again(&key, label);
            }
            if matches!(last_outcome(self.history, payer, key).await?, Outcome::Paid(..)) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
