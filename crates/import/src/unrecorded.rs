//! Looks for rows that were paid before the namespace's first recorded run: under another namespace, by hand, or by an import at
//! feature level 1, whose keys depend on the bytes of a file that is gone. Only the payers' statements show such payments.

use std::collections::{BTreeSet, HashSet};

use app::exit::Failure;

use super::job::{Import, OnPaid};
use super::keys::Scheme;
use super::repeats::debits_of;
use super::resume::{Admitted, is_used};
use crate::history::{History, Period, all};

impl Import {
    pub(super) async fn check_unrecorded(
        &mut self,
        history: &impl History,
        run: &mut Admitted,
    ) -> Result<(), Failure> {
        if self.job.allows_repeats || matches!(self.job.on_paid, OnPaid::PayAgain(_)) {
            return Ok(());
        }
        let Admitted { plan, accounts, keys, .. } = run;
        let until = history.bookmark(&keys.run_bookmark(1)).await?.map(|first| first.at);
        // Once a namespace is in use, a new identity is a new payment.
        if until.is_some() && keys.has_identity {
            return Ok(());
        }
        let mut payers = BTreeSet::new();
        for row in plan.rows.read()? {
            let row = row?;
            if accounts.contains_key(&row.payee) {
                payers.extend(accounts.get(&row.payer).copied());
            }
        }
        let (payers, period) = (Vec::from_iter(payers), Period { since: None, until });
        let (mut debits, mut alike) = (HashSet::new(), Vec::new());
        for ((payer, payee, minor), found) in debits_of(history, &payers, period).await? {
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
        let key = |row| keys.payment(Scheme::Content, row, 1);
        let used = all(alike.iter().map(|row| is_used(history, accounts, row, key(row)))).await?;
        let unused = alike.iter().zip(used).filter(|(_, is_used)| !is_used);
        let lines: Vec<_> = unused.map(|(row, _)| row.line).collect();
        self.stop_at(&lines, "a payment from before this namespace's first recorded run")
    }
}
