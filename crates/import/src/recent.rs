//! Catches a row that its payer has paid in the last days outside this namespace: in a payroll, another namespace, or by hand.
//!
//! A posting names its batch, but not its namespace. So each batch name has a log of the namespaces that used it, and a payment
//! belongs to the last one before it.

use std::collections::{HashMap, HashSet};

use app::exit::Failure;
use ledger::{AccountId, Time};
use wire::convert::repeats::{PastPayment, RECENT_MS};

use super::job::Import;
use super::keys::Keys;
use super::repeats::{COMPARED_MAX, debits_of};
use super::resume::Admitted;
use super::row::Row;
use super::run_log::RunLog;
use crate::history::{Bookmark, History, Period};

impl Import {
    /// Notes that the batch name stands for this namespace from here on.
    pub(super) async fn record_batch(
        &self,
        history: &impl History,
        keys: &Keys,
    ) -> Result<(), Failure> {
        let log = RunLog::new(history, Keys::batch_log(&self.batch));
        if log.last().await?.1.is_none_or(|last| last.content != keys.namespace) {
            log.append(&keys.namespace).await?;
        }
        Ok(())
    }
}

/// The rows that look like a recent payment from outside the namespace.
pub(super) async fn alike_rows(
    history: &impl History,
    run: &mut Admitted,
    payers: &[AccountId],
) -> Result<Vec<Row>, Failure> {
    let Admitted { plan, accounts, keys, .. } = run;
    let since = history.now().await?.minus_ms(RECENT_MS);
    let named: HashSet<AccountId> = accounts.values().copied().collect();
    let mut batches: HashMap<String, Users> = HashMap::new();
    let is_foreign = async |debit: &PastPayment| {
        if !named.contains(&debit.counter) {
            return Ok(false);
        }
        if !batches.contains_key(&debit.batch) {
            batches.insert(debit.batch.clone(), Users::read(history, keys, debit, since).await?);
        }
        Ok(batches.get(&debit.batch).is_some_and(|users| !users.is_own(&keys.namespace, debit.at)))
    };
    let period = Period { since: Some(since), until: None };
    let debits = debits_of(history, payers, period, is_foreign).await?;
    let mut alike = Vec::new();
    for row in plan.rows.read()? {
        let row = row?;
        let content = accounts.get(&row.payer).zip(accounts.get(&row.payee));
        let content = content.map(|(payer, payee)| (*payer, *payee, row.amount.minor()));
        let mut found = content.and_then(|content| debits.get(&content)).into_iter().flatten();
        if found.any(|debit| debit.value_date.is_none() || debit.value_date == row.value_date) {
            alike.extend((alike.len() < COMPARED_MAX).then_some(row));
        }
    }
    Ok(alike)
}

/// The namespaces that have used one batch name recently.
struct Users {
    /// Oldest first.
    log: Vec<Bookmark>,
    /// Whether the namespace's own log has the name. It decides for a release that kept no log of batches.
    is_own_file: bool,
}

impl Users {
    async fn read(
        history: &impl History,
        keys: &Keys,
        debit: &PastPayment,
        since: Time,
    ) -> Result<Self, Failure> {
        let log = RunLog::new(history, Keys::batch_log(&debit.batch)).since(since).await?;
        let run = RunLog::new(history, keys.run_log()).last_before(debit.at).await?;
        Ok(Self { log, is_own_file: run.is_some_and(|run| run.content == debit.batch) })
    }

    fn is_own(&self, namespace: &str, paid_at: Time) -> bool {
        let user = self.log.iter().rfind(|user| user.at <= paid_at);
        user.map_or(self.is_own_file, |user| user.content == namespace)
    }
}
