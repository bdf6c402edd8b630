//! Looks for rows that were paid outside the namespace's recorded runs: under another namespace, by a payroll, by hand, or by an
//! import at feature level 1, whose keys depend on the bytes of a file that is gone. Only the payers' statements show such payments.
//! Those from before the first recorded run count at any age, and later ones while they are `recent`. With an `identity`, a namespace of
//! an earlier release counts as new once, because that release recorded too little to recognise an edited row.

use std::collections::{BTreeSet, HashSet};

use app::exit::Failure;
use ledger::{AccountId, Time};
use wire::convert::repeats::PastPayment;

use super::job::{Import, OnPaid};
use super::keys::Scheme;
use super::recent;
use super::repeats::debits_of;
use super::resume::{Admitted, is_used};
use super::row::Row;
use crate::history::{History, Period, all};

impl Import {
    /// Whether the user has asked for rows that look like other payments.
    pub(super) const fn means_repeats(&self) -> bool {
        self.job.allows_repeats || matches!(self.job.on_paid, OnPaid::PayAgain(_))
    }

    pub(super) async fn check_unrecorded(
        &mut self,
        history: &impl History,
        run: &mut Admitted,
        is_unchanged: bool,
    ) -> Result<(), Failure> {
        if self.means_repeats() {
            return Ok(());
        }
        let mut payers = BTreeSet::new();
        for row in run.plan.rows.read()? {
            let row = row?;
            if run.accounts.contains_key(&row.payee) {
                payers.extend(run.accounts.get(&row.payer).copied());
            }
        }
        let payers = Vec::from_iter(payers);
        let began = history.bookmark(&run.keys.run_bookmark(1)).await?.map(|first| first.at);
        // Once this release has recorded a file's spellings and payers, a new identity is no old payment.
        let has_identity = run.keys.has_identity;
        if !is_unchanged && !(has_identity && run.is_traced(history).await?) {
            let until = began.filter(|_| !has_identity);
            let alike = alike_before(history, run, &payers, until).await?;
            let lines = unsent_lines(history, run, &alike).await?;
            self.stop_at(
                &lines,
                "a payment from before this namespace's first run with this release",
            )?;
        }
        if began.is_some() {
            let alike = Box::pin(recent::alike_rows(history, run, &payers)).await?;
            let lines = unsent_lines(history, run, &alike).await?;
            self.stop_at(&lines, "a payment of the last 5 days from outside this namespace")?;
        }
        Ok(())
    }
}

async fn alike_before(
    history: &impl History,
    run: &mut Admitted,
    payers: &[AccountId],
    until: Option<Time>,
) -> Result<Vec<Row>, Failure> {
    let Admitted { plan, accounts, .. } = run;
    let period = Period { since: None, until };
    let (mut debits, mut alike) = (HashSet::new(), Vec::new());
    let named: HashSet<AccountId> = accounts.values().copied().collect();
    let is_named = async |debit: &PastPayment| Ok(named.contains(&debit.counter));
    for ((payer, payee, minor), found) in debits_of(history, payers, period, is_named).await? {
        debits.extend(found.iter().map(|it| (payer, payee, minor, it.value_date)));
    }
    for row in plan.rows.read()? {
        let row = row?;
        let (Some(&payer), Some(&payee)) = (accounts.get(&row.payer), accounts.get(&row.payee))
        else {
            continue;
        };
        let is_alike = |date| debits.remove(&(payer, payee, row.amount.minor(), date));
        if [row.value_date, None].into_iter().any(is_alike) {
            alike.push(row);
        }
    }
    Ok(alike)
}

async fn unsent_lines(
    history: &impl History,
    run: &Admitted,
    rows: &[Row],
) -> Result<Vec<u64>, Failure> {
    let key = |row: &Row| run.keys.payment(Scheme::Content, row, 1);
    let used = all(rows.iter().map(|row| is_used(history, &run.accounts, row, key(row)))).await?;
    let unused = rows.iter().zip(used).filter(|(_, is_used)| !is_used);
    Ok(unused.map(|(row, _)| row.line).collect())
}
