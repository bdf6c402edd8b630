//! The end of a run, after the last fault: waits for all outcomes, and reads the final state.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures::future::try_join_all;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::{REST, Shared};
use crate::history::{Answer, Call, End, ReadAllResult, RepaymentStage};
use crate::hosts::bank;
use crate::workload::{BRIEF_MS, limits};

/// The timeout for the bank's final results. It covers the first minutes, in which the bank is
/// polled frequently.
const BANKS_MAX: Duration = Duration::from_secs(300);

/// The polling interval for those results.
const ASK_AGAIN: Duration = Duration::from_millis(500);

/// How long a charge in a bucket keeps the part of a merchant's deposit that no refund has used.
const DEPOSIT: Duration = Duration::from_secs(5);

/// How long after its deadline an envelope or a deposit may take to expire, including elections.
const EXPIRED_MAX: Duration = Duration::from_secs(5);

/// How long to wait for money in transit where other tenants may keep sending some.
const ARRIVED_MAX: Duration = Duration::from_secs(10);

/// Concurrent final reads.
const READERS: usize = 8;

/// How long after a call a deadline may still move its money.
fn time_to_deadline(call: &Call) -> Option<Duration> {
    if matches!(call, Call::Envelope { ttl_ms: Some(_), .. }) {
        return Some(Duration::from_millis(BRIEF_MS.1));
    }
    matches!(call, Call::Refund { .. }).then_some(DEPOSIT)
}

impl Shared {
    /// Waits until every call has an outcome, and no money is in transit.
    pub(super) async fn finish(
        &self,
        callers: Vec<JoinHandle<anyhow::Result<()>>>,
    ) -> anyhow::Result<()> {
        for caller in callers {
            caller.await??;
        }
        self.look_at_counters().await?;
        let longest = self.sent.borrow().values().filter_map(time_to_deadline).max();
        if let Some(wait) = longest {
            tokio::time::sleep(wait.saturating_add(EXPIRED_MAX)).await;
        }
        self.until_arrived().await.map(drop)
    }

    /// Reads the final state. Merchants are settled at midnight without any call, so the reads start
    /// again if a merchant's account has changed meanwhile.
    pub(super) async fn read_end(&self) -> anyhow::Result<()> {
        let mut before = self.merchants_in(&self.picture().await?);
        loop {
            self.read_final().await?;
            let after = self.merchants_in(&self.picture().await?);
            if after == before {
                return self.recorder.phase("end");
            }
            before = self.merchants_in(&self.until_arrived().await?);
        }
    }

    /// The versions of the accounts whose charges are settled at midnight.
    fn merchants_in(&self, picture: &ReadAllResult) -> BTreeSet<(String, u64)> {
        let sent = self.sent.borrow();
        let merchants = sent.values().filter_map(|call| match call {
            Call::Spend { to: merchant, is_scanned: true, .. }
            | Call::Buy { shop: merchant, .. }
            | Call::Collect { merchant, .. } => Some(merchant),
            _ => None,
        });
        let merchants: BTreeSet<&String> = merchants.collect();
        let theirs = picture.accounts.iter().filter(|seen| merchants.contains(&seen.account));
        theirs.map(|seen| (seen.account.clone(), seen.version)).collect()
    }

    /// Retries a `read-all` until it succeeds. The caller sets the timeout.
    async fn picture(&self) -> anyhow::Result<ReadAllResult> {
        let reader = self.fresh_process();
        loop {
            if let End::Ok(Answer::ReadAll(picture)) = self.call(reader, 0, &Call::ReadAll).await? {
                return Ok(picture);
            }
            tokio::time::sleep(REST).await;
        }
    }

    /// Reads every account through every gateway.
    async fn read_final(&self) -> anyhow::Result<()> {
        self.recorder.phase("final")?;
        for gateway in 0..self.clients.len() {
            let reads = |account: String| {
                [Call::Read { account: account.clone() }, Call::Statement { account }]
            };
            let calls = self.meta.accounts.keys().cloned().flat_map(reads);
            let traders = self.meta.traders.keys().cloned();
            let calls = calls.chain(traders.map(|account| Call::Statement { account })).collect();
            self.all_told(gateway, calls).await?;
            self.end_the_day().await?;
            self.all_told(gateway, vec![Call::ReadAll]).await?;
        }
        let borrowers = self.meta.credit_limits.keys().cloned();
        self.all_told(0, borrowers.map(|borrower| Call::ReadLine { borrower }).collect()).await
    }

    /// Reads each customer's limit counters.
    async fn look_at_counters(&self) -> anyhow::Result<()> {
        let readers = (0..READERS).map(|first| async move {
            for payer in self.meta.limits.keys().skip(first).step_by(READERS) {
                for call in limits::last_calls(payer) {
                    self.insist(0, &call).await?;
                }
            }
            anyhow::Ok(())
        });
        try_join_all(readers).await.map(drop)
    }

    /// Waits until no money is in transit, since a share arrives after its claim is answered. Held transactions expire meanwhile.
    async fn until_arrived(&self) -> anyhow::Result<ReadAllResult> {
        let began = Instant::now();
        loop {
            let picture = self.picture().await?;
            let may_be_theirs = self.meta.tenant.is_some() && began.elapsed() > ARRIVED_MAX;
            if (picture.under_way == 0 || may_be_theirs)
                && picture.traders.iter().all(|trader| trader.held == 0)
            {
                return Ok(picture);
            }
            tokio::time::sleep(REST).await;
        }
    }

    /// Waits until all repayments are final or the timeout expires.
    pub(super) async fn until_repaid(&self) -> anyhow::Result<()> {
        let (reader, began) = (self.fresh_process(), Instant::now());
        self.recorder.phase("banks")?;
        let has_ended = |end: &End| {
            matches!(end, End::Ok(Answer::ReadRepayment(seen))
                if matches!(seen.stage, RepaymentStage::Done | RepaymentStage::Refunded))
        };
        let all = self.made().into_iter();
        for call in all.filter(|call| matches!(call, Call::ReadRepayment { .. })) {
            while !has_ended(&self.call(reader, 0, &call).await?) && began.elapsed() < BANKS_MAX {
                tokio::time::sleep(ASK_AGAIN).await;
            }
        }
        Ok(())
    }

    /// Reads back every object that the run created, and looks up the keys that failed without
    /// effect. The time grows with the run.
    pub(super) async fn look_back(&self) -> anyhow::Result<()> {
        self.all_told(0, self.made()).await?;
        let reader = self.fresh_process();
        for id in self.undone.take() {
            self.call(reader, 0, &Call::Lookup { id }).await?;
        }
        Ok(())
    }

    /// Records the bank's payments, from its data file in the run directory.
    pub(super) fn look_at_bank(&self, dir: &Path) -> anyhow::Result<()> {
        let reader = self.fresh_process();
        self.recorder.begin(reader, &Call::ReadBank)?;
        let now_ms = SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis();
        let paid = bank::paid(dir, u64::try_from(now_ms)?)?;
        let end = End::Ok(Answer::ReadBank(self.book.borrow().bank_lines(&paid)));
        self.recorder.end(reader, &Call::ReadBank, &end, String::new())
    }

    /// The reads of all objects whose creation was acknowledged.
    fn made(&self) -> Vec<Call> {
        let (sent, book) = (self.sent.borrow(), self.book.borrow());
        sent.values().filter_map(|call| book.reader_of(call)).collect()
    }

    /// Makes these reads concurrently, and retries each until it succeeds.
    async fn all_told(&self, gateway: usize, calls: Vec<Call>) -> anyhow::Result<()> {
        let calls = &calls;
        let readers = (0..READERS.min(calls.len())).map(|first| async move {
            let reader = self.fresh_process();
            for call in calls.iter().skip(first).step_by(READERS) {
                self.until_told(reader, gateway, call).await?;
            }
            anyhow::Ok(())
        });
        try_join_all(readers).await.map(drop)
    }

    /// Retries a read until it succeeds. The caller sets the timeout.
    async fn until_told(&self, process: u64, gateway: usize, call: &Call) -> anyhow::Result<()> {
        while matches!(self.call(process, gateway, call).await?, End::Fail(..)) {
            tokio::time::sleep(REST).await;
        }
        Ok(())
    }
}
