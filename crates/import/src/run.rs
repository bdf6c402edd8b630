//! Runs an import: opens the accounts, then pays, with a bounded number of batches in flight.

use std::time::Duration;

use app::exit::{self, Failure};
use client::Client;
use futures::StreamExt;
use futures::future::LocalBoxFuture;
use futures::stream::FuturesUnordered;

use super::accounts::{self, Accounts};
use super::job::{Import, OnError};
use super::map::Opening;
use super::payments::Payments;
use super::plan::{Origin, opening};
use super::progress::Progress;
use super::replay_order;
use super::report::Report;
use super::resume::Admitted;
use super::settle::RetryDeadline;
use super::sink::{PaymentSink, Task, TaskKind, Verdict};
use super::tally::{Summary, Tally, is_there};
use crate::SessionSink;
use crate::history::{ClusterHistory, History};

/// Requests in a batch: enough to make its overhead small, and few enough that a lost answer costs little.
const BATCH_LEN: usize = if cfg!(test) { 32 } else { 256 };

/// Batches in flight. Together they fill one log entry.
const FLIGHTS_MAX: usize = 8;

/// How long an interrupted import waits for the batches in flight.
const LAST_WAIT: Duration = Duration::from_secs(5);

impl Import {
    /// Runs the import until it is done, `timeout` has passed or `interrupted` completes. `batch` is the namespace by default.
    ///
    /// # Errors
    /// When a check stops the run, or a file or the cluster's history cannot be used. The outcomes of payments are in the summary.
    pub fn pay<'a>(
        mut self,
        client: &'a Client,
        batch: Option<String>,
        timeout: Duration,
        interrupted: LocalBoxFuture<'a, ()>,
    ) -> LocalBoxFuture<'a, Result<Summary, Failure>> {
        Box::pin(async move {
            if self.map.has_dates() {
                self.day_offset = Some(client.day_offset().await?);
            }
            self.batch = batch.unwrap_or_else(|| self.map.namespace.clone());
            let cluster =
                (&SessionSink::new(client, self.batch.clone()), &ClusterHistory::new(client));
            self.carry_out(cluster, timeout, interrupted).await
        })
    }

    /// [`Self::pay`] for any cluster, so that tests can use a model.
    pub(crate) async fn carry_out(
        mut self,
        cluster: (&impl PaymentSink, &impl History),
        timeout: Duration,
        interrupted: impl Future<Output = ()>,
    ) -> Result<Summary, Failure> {
        let (patience, screen) = (RetryDeadline::lasting(timeout, self.screen), self.screen);
        let admitted =
            tokio::time::timeout(timeout, Box::pin(self.admit(cluster, &patience))).await;
        let admitted = admitted.unwrap_or_else(|_| {
            let cause = "the time ran out while the file was checked; nothing was paid";
            Err(Failure::new(exit::TEMPORARY, cause).with_hint("raise --timeout"))
        });
        if admitted.is_err() {
            self.end_turn(cluster.1, LAST_WAIT).await;
        }
        let mut run = admitted?;
        let watched = async {
            interrupted.await;
            screen.warn(format_args!("interrupted: waiting for the payments in flight"));
            patience.begin_nothing();
            patience.shorten(LAST_WAIT);
            std::future::pending().await
        };
        let tally = tokio::select! {
            biased;
            never = watched => never,
            tally = self.send(cluster, &mut run, &patience) => tally,
        };
        if tally.as_ref().is_ok_and(|tally| tally.unknown == 0) {
            self.end_turn(cluster.1, LAST_WAIT).await;
        }
        self.report.end()?;
        let tally = tally?;
        if tally.rejected > 0
            && tally.accounts_there > 0
            && run.plan.reading.opening == Opening::CoversAll
        {
            screen.warn(format_args!("covers-all funds a payer only when it is opened; after INSUFFICIENT, transfer the missing amount to the payer, whose id --report lists"));
        }
        Ok(self.summary(&run.plan, tally))
    }

    async fn send(
        &mut self,
        (sink, history): (&impl PaymentSink, &impl History),
        run: &mut Admitted,
        patience: &RetryDeadline,
    ) -> Result<Tally, Failure> {
        let Admitted { plan, accounts, keys, scheme } = run;
        let (currency, keys) = (plan.reading.currency, &*keys);
        if plan.reading.dates.is_some() {
            plan.rows = replay_order::arrange(&mut plan.rows)?;
        }
        let tally =
            Tally { accounts_there: accounts.len() as u64, ..Tally::of(plan, self.periods) };
        let mut recorder = Recorder {
            tally,
            report: &mut self.report,
            patience,
            on_error: self.job.on_error,
            opened: Accounts::new(),
        };

        let derived =
            plan.accounts.iter().filter(|(_, account)| account.origin != Origin::Existing);
        let missing = derived.clone().filter(|(id, _)| !accounts.contains_key(id));
        let progress = Progress::begin(self.screen, "accounts", missing.clone().count() as u64);
        let tasks = missing.map(|(&named, account)| {
            let opening = opening(
                plan.reading.opening,
                account.pays.saturating_mul(self.periods.into()),
                currency,
            );
            Ok(Task::new(
                keys.open(named),
                TaskKind::Open { named, account: named, currency, opening },
            ))
        });
        let open = |batch| accounts::open(sink, history, keys, batch, patience);
        recorder.drive(tasks, |_| false, open, progress).await?;
        for (named, account) in derived {
            let opened = recorder.opened.get(named).map(|id| (id, "OPENED"));
            if let Some((id, code)) = opened.or(accounts.get(named).map(|id| (id, "OPENED_BEFORE")))
            {
                recorder.report.account(account.row, code, &account.name, *id)?;
            }
        }
        accounts.append(&mut recorder.opened);

        let on_paid = &self.job.on_paid;
        let payments = Payments {
            sink,
            history,
            patience,
            accounts,
            keys,
            scheme: *scheme,
            on_paid,
            currency,
        };
        let progress = Progress::begin(self.screen, "payments", recorder.tally.payments);
        let paying = recorder.drive(
            plan.rows.repeat(self.periods)?,
            |(row, _)| row.waits,
            |batch| payments.pay(batch),
            progress,
        );
        paying.await.map_err(|failure| failure.with_hint("some rows may have been paid; run the same command again, which pays nothing twice"))?;
        Ok(recorder.tally)
    }
}

struct Recorder<'a> {
    tally: Tally,
    report: &'a mut Report,
    patience: &'a RetryDeadline,
    on_error: OnError,
    opened: Accounts,
}

impl Recorder<'_> {
    /// Sends all items in batches. An item that `waits` is sent once all before it are settled.
    /// After a failure or an interruption, it still waits for the batches in flight.
    async fn drive<T, F: Future<Output = Result<Vec<(Task, Verdict)>, Failure>>>(
        &mut self,
        items: impl Iterator<Item = Result<T, Failure>>,
        waits: impl Fn(&T) -> bool,
        send: impl Fn(Vec<T>) -> F,
        mut progress: Progress,
    ) -> Result<(), Failure> {
        let (mut flights, mut done, mut result) = (FuturesUnordered::new(), 0_u64, Ok(()));
        let mut items = items.peekable();
        let is_free = |item: &Result<T, Failure>| !item.as_ref().is_ok_and(&waits);
        loop {
            while result.is_ok() && flights.len() < FLIGHTS_MAX && self.patience.begins() {
                let Some(first) = items.next_if(|item| flights.is_empty() || is_free(item)) else {
                    break;
                };
                let rest = std::iter::from_fn(|| items.next_if(is_free));
                match std::iter::once(first).chain(rest).take(BATCH_LEN).collect() {
                    Ok(batch) => flights.push(send(batch)),
                    Err(failure) => result = Err(failure),
                }
            }
            let Some(settled) = flights.next().await else { break };
            result = result.and(settled.and_then(|settled| {
                done = done.saturating_add(settled.len() as u64);
                settled.iter().try_for_each(|(task, verdict)| self.take(task, verdict))
            }));
            progress.at(done, &self.tally);
        }
        progress.end();
        result
    }

    fn take(&mut self, task: &Task, verdict: &Verdict) -> Result<(), Failure> {
        self.tally.count(task, verdict);
        if let TaskKind::Open { named, account, .. } = task.what {
            let is_open = match verdict {
                Verdict::Posted { .. } => true,
                Verdict::Rejected { code, .. } => is_there(code),
                Verdict::NoOutcome(_) => false,
            };
            self.opened.extend(is_open.then_some((named, account)));
        }
        if self.on_error == OnError::Stop && self.tally.is_refused() {
            self.patience.begin_nothing();
        }
        self.report.verdict(task, verdict)
    }
}
