//! Staged races. Related calls start at once through both gateways, and the next race starts when
//! all have ended.

use std::rc::Rc;
use std::time::Duration;

use futures::future::{try_join, try_join_all};
use tokio::time::{Instant, sleep, sleep_until};

use super::{REST, Shared};
use crate::caller::{self, Ended};
use crate::history::{Call, End, Leg, NoEffect};
use crate::workload::payroll::Batch;

/// The intervals between payroll batches, and between password customers. A password check takes
/// tens of milliseconds of CPU.
const BATCH_EVERY: Duration = Duration::from_millis(100);
const TURN_EVERY: Duration = Duration::from_secs(1);

/// The payments that race for one password check, and the guesses that race for its five tries.
const PAYMENTS: usize = 3;
const GUESSES: usize = 8;

impl Shared {
    /// Sends one batch after another, each through both gateways at once.
    pub(super) async fn paymaster(self: Rc<Self>) -> anyhow::Result<()> {
        while !self.over.get() {
            let (began, copies) = (Instant::now(), self.generator.borrow_mut().payroll());
            let copies = copies.iter().enumerate();
            try_join_all(copies.map(|(gateway, batch)| self.pay_batch(gateway, batch))).await?;
            sleep_until(began.checked_add(BATCH_EVERY).unwrap_or(began)).await;
        }
        Ok(())
    }

    async fn pay_batch(&self, gateway: usize, batch: &Batch) -> anyhow::Result<()> {
        let sent = caller::pay_batch(self.client(gateway)?, &self.book, batch);
        self.together(gateway, &batch.transfers(), sent).await
    }

    /// Records each call that `sent` carries as that of a process of its own. One with an unknown
    /// outcome is retried alone, under the same key.
    pub(super) async fn together(
        &self,
        gateway: usize,
        calls: &[Call],
        sent: impl Future<Output = anyhow::Result<Vec<Ended>>>,
    ) -> anyhow::Result<()> {
        let rows: Vec<(u64, &Call)> =
            calls.iter().map(|call| (self.fresh_process(), call)).collect();
        rows.iter().try_for_each(|(process, call)| self.recorder.begin(*process, call))?;
        let ends = sent.await?;
        let mut unanswered = Vec::new();
        for ((process, call), (end, words)) in rows.iter().zip(ends) {
            self.recorder.end(*process, call, &end, words)?;
            unanswered.extend((end == End::Info).then_some(call));
        }
        try_join_all(unanswered.into_iter().map(|call| self.insist(gateway, call))).await.map(drop)
    }

    /// For each customer in turn: checks the password, races payments, guesses until it locks, and
    /// then tries the right one again.
    pub(super) async fn guesser(self: Rc<Self>) -> anyhow::Result<()> {
        for account in self.meta.guarded.iter().take_while(|_| !self.over.get()) {
            let began = Instant::now();
            let pay = |nth: usize| Call::Spend {
                id: format!("{account}-{nth}"),
                from: account.clone(),
                to: "t0".to_owned(),
                amount: 1,
                is_scanned: false,
            };
            self.guess(0, account, true).await?;
            let payments: Vec<Call> = (0..PAYMENTS).map(pay).collect();
            let payments = payments.iter().enumerate();
            try_join_all(payments.map(|(gateway, call)| self.insist(gateway, call))).await?;
            try_join_all((0..GUESSES).map(|gateway| self.guess(gateway, account, false))).await?;
            self.guess(1, account, true).await?;
            self.insist(0, &pay(PAYMENTS)).await?;
            sleep_until(began.checked_add(TURN_EVERY).unwrap_or(began)).await;
        }
        Ok(())
    }

    /// Freezes one trader after another while a transaction debits it, and sends another
    /// transaction before the unfreeze.
    pub(super) async fn freezer(self: Rc<Self>) -> anyhow::Result<()> {
        let payers = self.meta.traders.keys().filter(|name| name.starts_with(['d', 'w']));
        for (turn, account) in payers.cycle().enumerate().take_while(|_| !self.over.get()) {
            let id = |what: &str| format!("{account}-{turn}-{what}");
            let freeze = Call::Freeze { id: id("freeze"), account: account.clone() };
            let racing = exchange(id("racing"), (account, "xd"), None);
            try_join(self.insist(0, &racing), self.insist(1, &freeze)).await?;
            self.insist(0, &exchange(id("late"), (account, "xd"), None)).await?;
            self.insist(1, &Call::Unfreeze { id: id("thaw"), account: account.clone() }).await?;
            sleep(TURN_EVERY).await;
        }
        Ok(())
    }

    /// Closes one empty account after another while a transaction pays it. Every second transaction
    /// is held first.
    pub(super) async fn closer(self: Rc<Self>) -> anyhow::Result<()> {
        let empty = self.meta.traders.keys().filter(|name| name.starts_with('z'));
        for (turn, account) in empty.enumerate().take_while(|_| !self.over.get()) {
            let id = |what: &str| format!("{account}-{what}");
            let ttl_ms = turn.is_multiple_of(2).then_some(2_000);
            let mut pay = exchange(id("pay"), ("xd", account), ttl_ms);
            if ttl_ms.is_some() {
                if !matches!(self.outcome(0, &pay).await?, End::Ok(_)) {
                    continue;
                }
                pay = Call::PostTransaction { id: id("post"), of: id("pay") };
            }
            let close = Call::CloseAccount { id: id("close"), account: account.clone() };
            try_join(self.insist(0, &close), self.insist(1, &pay)).await?;
            sleep(TURN_EVERY).await;
        }
        Ok(())
    }

    async fn guess(&self, gateway: usize, account: &str, is_right: bool) -> anyhow::Result<()> {
        let call = Call::Guess { account: account.to_owned(), is_right };
        self.call(self.fresh_process(), gateway, &call).await.map(drop)
    }

    /// Retries a call on alternating gateways until it succeeds or is rejected.
    pub(super) async fn insist(&self, gateway: usize, call: &Call) -> anyhow::Result<()> {
        self.outcome(gateway, call).await.map(drop)
    }

    async fn outcome(&self, mut gateway: usize, call: &Call) -> anyhow::Result<End> {
        loop {
            let end = self.call(self.fresh_process(), gateway, call).await?;
            if matches!(end, End::Ok(_) | End::Fail(NoEffect { rejected: true, .. }, _)) {
                return Ok(end);
            }
            gateway = gateway.saturating_add(1);
            sleep(REST).await;
        }
    }
}

/// A transaction that issues a point, and then moves a cent. The issuer's shard coordinates it.
fn exchange(id: String, dollars: (&str, &str), ttl_ms: Option<u64>) -> Call {
    let leg = |(from, to): (&str, &str)| Leg { from: from.into(), to: to.into(), amount: 1 };
    Call::Transaction { id, legs: vec![leg(("xp", "v0")), leg(dollars)], ttl_ms }
}
