//! Pays one batch of rows, each under the key that applies to it.

use std::collections::BTreeMap;

use app::exit::Failure;
use ledger::{Annotation, Currency};

use super::accounts::Accounts;
use super::job::OnPaid;
use super::keys::{Keys, RETRIES_MAX, Scheme};
use super::row::Row;
use super::settle::{RetryDeadline, settle};
use super::sink::{PaymentSink, Task, TaskKind, Verdict};
use crate::history::{History, Outcome, all};

pub(super) struct Payments<'a, S, H> {
    pub(super) sink: &'a S,
    pub(super) history: &'a H,
    pub(super) patience: &'a RetryDeadline,
    pub(super) accounts: &'a Accounts,
    pub(super) keys: &'a Keys,
    pub(super) scheme: Scheme,
    pub(super) on_paid: &'a OnPaid,
    pub(super) currency: Currency,
}

impl<S: PaymentSink, H: History> Payments<'_, S, H> {
    /// Pays rows, each for one period. A row whose account could not be opened is left out.
    pub(super) async fn pay(&self, rows: Vec<(Row, u32)>) -> Result<Vec<(Task, Verdict)>, Failure> {
        let tasks = all(rows.iter().map(|(row, period)| self.task(row, *period))).await?;
        let mut tasks: Vec<Task> = tasks.into_iter().flatten().collect();
        let by_line = rows.iter().map(|(row, _)| (row.line, row)).collect();
        let mut done = Vec::with_capacity(tasks.len());
        for attempt in 0..=RETRIES_MAX {
            let settled = settle(self.sink, std::mem::take(&mut tasks), self.patience).await;
            let next =
                all(settled.iter().map(|result| self.next_attempt(result, &by_line))).await?;
            for (result, next) in settled.into_iter().zip(next) {
                match next.filter(|_| attempt < RETRIES_MAX) {
                    Some(task) => tasks.push(task),
                    None => done.push(result),
                }
            }
            if tasks.is_empty() {
                break;
            }
        }
        Ok(done)
    }

    async fn task(&self, row: &Row, period: u32) -> Result<Option<Task>, Failure> {
        let (Some(&debit), Some(&credit)) =
            (self.accounts.get(&row.payer), self.accounts.get(&row.payee))
        else {
            return Ok(None);
        };
        let mut key = self.keys.payment(self.scheme, row, period);
        if let OnPaid::PayAgain(label) = self.on_paid
            && self.history.bookmark(&Keys::new_row_bookmark(&key, label)).await?.is_none()
        {
            key = Keys::again(&key, label);
        }
        let (&Row { amount, line, value_date, .. }, currency) = (row, self.currency);
        Ok(Some(Task {
            key,
            what: TaskKind::Pay { debit, credit, amount, currency, line, period, value_date },
            annotation: row.annotation.clone(),
        }))
    }

    async fn next_attempt(
        &self,
        (task, verdict): &(Task, Verdict),
        rows: &BTreeMap<u64, &Row>,
    ) -> Result<Option<Task>, Failure> {
        let Verdict::Rejected { code, replayed, .. } = verdict else { return Ok(None) };
        if self.keys.has_identity && !replayed && code != "KEY_REUSED" {
            self.history.write(&Keys::rejection_bookmark(&task.key), "").await?;
        }
        let mut next = task.clone();
        let TaskKind::Pay { debit, credit, line, .. } = &mut next.what else { return Ok(None) };
        let Some(row) = rows.get(line) else { return Ok(None) };
        // Only a rejected key has this bookmark. It gives `KEY_REUSED` if the row was corrected since.
        if self.history.bookmark(&self.keys.retry_bookmark(&task.key)).await?.is_some() {
            (next.key, next.annotation) = (Keys::retry(&task.key), row.annotation.clone());
        } else if code == "KEY_REUSED" {
            // The key is already used, so the next request can only be a replay. The row may have had another memo, or none.
            next.annotation = match self.history.outcome(*debit, &task.key).await? {
                Outcome::Paid(transfer, _) => self.history.annotation(transfer).await?,
                Outcome::Rejected | Outcome::Unused => Annotation::default(),
            };
            if next.annotation == task.annotation {
                // The first release paid the derived id even if it belonged to another tenant.
                *credit = row.payee;
            }
        }
        Ok((next != *task).then_some(next))
    }
}
