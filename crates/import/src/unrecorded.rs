//! Looks for rows that were paid before the namespace's first recorded run: under another namespace, by hand, or by an import at
//! feature level 1, whose keys depend on the bytes of a file that is gone. Only the payers' statements show such payments.

use std::collections::{BTreeSet, HashSet};

use app::exit::Failure;

use super::job::{Import, OnPaid};
use super::keys::Scheme;
use super::resume::{Admitted, is_used};
use crate::history::{History, PAGE_POSTINGS, Period, all};

/// Maximum payers whose statements are read, one page each.
const PAYERS_MAX: usize = 64;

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
        let (mut payers, mut debits, mut alike) = (BTreeSet::new(), HashSet::new(), Vec::new());
        for row in plan.rows.read()? {
            let row = row?;
            let (Some(&payer), Some(&payee)) = (accounts.get(&row.payer), accounts.get(&row.payee))
            else {
                continue;
            };
            if payers.len() < PAYERS_MAX && payers.insert(payer) {
                let period = Period { since: None, until };
                let page = history.debits(payer, period, PAGE_POSTINGS).await?.debits;
                debits.extend(page.iter().map(|it| (payer, it.payee, it.minor, it.value_date)));
            }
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
