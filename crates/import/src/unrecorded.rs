//! Looks for rows that an import paid at feature level 1, or with the first release.
//!
//! Such an import's keys depend on the bytes of a file that is gone, so only the payers' statements
//! show what it paid. If the map opens accounts, a match proves that the namespace had such an
//! import, and stops the run. Between existing accounts a match may be an unrelated payment. It
//! stops the run if it was made at level 1, and `--skip-paid`, which promises to leave paid rows out.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use app::exit::Failure;

use super::job::{Import, OnPaid};
use super::keys::Scheme;
use super::report::Entry;
use super::resume::{Admitted, is_used};
use crate::history::{History, all};

/// Maximum payers whose statements are read, one page each.
const PAYERS_MAX: usize = 64;

impl Import {
    pub(super) async fn check_unrecorded(
        &mut self,
        history: &impl History,
        run: &mut Admitted,
    ) -> Result<(), Failure> {
        if matches!(self.job.on_paid, OnPaid::PayAgain(_)) {
            return Ok(());
        }
        let Admitted { plan, accounts, keys, .. } = run;
        let until = history.bookmark(&keys.run_bookmark(1)).await?.map(|first| first.at);
        let (mut payers, mut debits, mut alike) = (BTreeSet::new(), HashMap::new(), Vec::new());
        for row in plan.rows.read()? {
            let row = row?;
            let (Some(&payer), Some(&payee)) = (accounts.get(&row.payer), accounts.get(&row.payee))
            else {
                continue;
            };
            if payers.len() < PAYERS_MAX && payers.insert(payer) {
                for (to, minor, at) in history.debits(payer, until).await? {
                    let oldest = debits.entry((payer, to, minor)).or_insert(at);
                    *oldest = at.min(*oldest);
                }
            }
            if let Some(at) = debits.remove(&(payer, payee, row.amount.minor())) {
                alike.push((row, payer, at));
            }
        }
        let used = all(alike.iter().map(|(row, ..)| {
            is_used(history, accounts, row, keys.payment(Scheme::Content, row, 1))
        }))
        .await?;
        let (mut lines, mut since) = (Vec::new(), BTreeMap::new());
        for ((row, payer, at), _) in alike.into_iter().zip(used).filter(|(_, is_used)| !is_used) {
            lines.push(row.line);
            let oldest = since.entry(payer).or_insert(at);
            *oldest = at.min(*oldest);
        }
        let Some(first) = lines.first() else { return Ok(()) };
        let cause = format!(
            "{} rows, from row {first} on, equal earlier payments that this namespace has no record of, as from an import at feature level 1",
            lines.len()
        );
        let at_level_1 = since.into_iter().map(|(payer, at)| history.was_at_level_1(payer, at));
        if self.job.on_paid != OnPaid::Skip
            && !self.map.opens_accounts()
            && !all(at_level_1).await?.contains(&true)
        {
            self.screen.warn(format_args!("{cause}; they are paid as new rows"));
            return Ok(());
        }
        for line in lines {
            let message = "the payer's statement has this payee and amount".to_owned();
            self.report.problem(&Entry::new(Some(line), "paid_before", "MAYBE_PAID", message))?;
        }
        self.report.end()?;
        Err(self.source.error(
            format!("{cause}; nothing was paid now"),
            "compare the file with `paycore statement`, and remove the paid rows; if all rows are new payments, use --pay-again LABEL",
        ))
    }
}
