//! Catches a row that its payer has paid in the last days outside this namespace: in a payroll, another namespace, or by hand.
//!
//! A posting names its batch, but not its namespace. So each batch name has a log of the namespaces that used it, and a payment
//! belongs to the last one before it.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use app::exit::Failure;
use ledger::{AccountId, Time};

use super::job::Import;
use super::keys::Keys;
use super::repeats::{COMPARED_MAX, Content, PAYERS_AT_ONCE};
use super::resume::Admitted;
use super::row::Row;
use super::run_log::RunLog;
use crate::history::{
    Bookmark, Debit, History, PAGE_POSTINGS, Period, RECENT_MS, RECENT_POSTINGS_MAX, all,
};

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
    let debits = debits_since(history, payers, since).await?;
    let (mut batches, mut alike) = (HashMap::new(), Vec::new());
    for row in plan.rows.read()? {
        let row = row?;
        let content = accounts.get(&row.payer).zip(accounts.get(&row.payee));
        let content = content.map(|(payer, payee)| (*payer, *payee, row.amount.minor()));
        let found = content.and_then(|content| debits.get(&content)).map_or(&[][..], Vec::as_slice);
        for debit in found {
            if debit.value_date.is_some() && debit.value_date != row.value_date {
                continue;
            }
            let users = match batches.entry(debit.batch.as_str()) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(Users::read(history, keys, debit, since).await?),
            };
            if !users.is_own(&keys.namespace, debit.at) {
                alike.extend((alike.len() < COMPARED_MAX).then_some(row));
                break;
            }
        }
    }
    Ok(alike)
}

/// The namespaces that have used one batch name recently.
struct Users {
    /// Oldest first.
    log: Vec<Bookmark>,
    /// Whether the batch is named after this namespace's file. It decides for a release that kept no log.
    is_own_file: bool,
}

impl Users {
    async fn read(
        history: &impl History,
        keys: &Keys,
        debit: &Debit,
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

/// The payers' newest debits. A busy payer's are cut off, so that its daily files still pass.
async fn debits_since(
    history: &impl History,
    payers: &[AccountId],
    since: Time,
) -> Result<HashMap<Content, Vec<Debit>>, Failure> {
    let (period, mut count) = (Period { since: Some(since), until: None }, 0_usize);
    let mut found: HashMap<Content, Vec<Debit>> = HashMap::new();
    for payers in payers.chunks(PAYERS_AT_ONCE) {
        let pages = all(payers.iter().map(|it| history.debits(*it, period, PAGE_POSTINGS)));
        for (&payer, mut statement) in payers.iter().zip(pages.await?) {
            if !statement.is_whole {
                statement = history.debits(payer, period, RECENT_POSTINGS_MAX).await?;
            }
            count = count.saturating_add(statement.debits.len());
            for debit in statement.debits {
                found.entry((payer, debit.payee, debit.minor)).or_default().push(debit);
            }
            if count >= COMPARED_MAX {
                return Ok(found);
            }
        }
    }
    Ok(found)
}
