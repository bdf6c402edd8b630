//! The callers of batches and sessions, of device keys, and of the divided feed.

use std::rc::Rc;
use std::time::Duration;

use futures::future::{try_join, try_join_all};
use tokio::time::{Instant, sleep};

use super::{HEALED_MAX, REST, Shared};
use crate::caller::{self, Carrier};
use crate::history::{Answer, BATCHED, Call, End, FRAMED, History, LineKind};
use crate::workload::SIGNER_EVERY;

/// The transfers in a batch or a frame, and the pause after it.
const TOGETHER: usize = 4;
const FRAME_EVERY: Duration = Duration::from_millis(250);

/// The signed payments that race with a revocation.
const PAYMENTS: usize = 3;

/// The feed is regrouped after each part has been read this many times.
const ROUNDS: usize = 3;

impl Shared {
    /// Sends batches through one gateway, and keeps two frames in flight in a session on the other.
    pub(super) async fn framer(self: Rc<Self>) -> anyhow::Result<()> {
        let (batch, session) = (Carrier::batch(self.client(0)?), Carrier::session(self.client(1)?));
        let lanes = [(&batch, BATCHED), (&session, FRAMED), (&session, FRAMED)];
        try_join_all(lanes.map(|(carrier, name)| self.lane(carrier, name))).await.map(drop)
    }

    /// Sends transfers together, and then reads their payees together.
    async fn lane(&self, carrier: &Carrier, name: &str) -> anyhow::Result<()> {
        while !self.over.get() {
            let draw = || self.generator.borrow_mut().transfer_named(name);
            let calls: Vec<Call> = std::iter::repeat_with(draw).take(TOGETHER).collect();
            self.together(0, &calls, carrier.write(&self.book, &calls)).await?;
            let payees = calls.iter().filter_map(|call| match call {
                Call::Transfer { to, .. } => Some(to.clone()),
                _ => None,
            });
            let payees: Vec<String> = payees.collect();
            let reads: Vec<Call> =
                payees.iter().cloned().map(|account| Call::Read { account }).collect();
            self.together(0, &reads, carrier.read(&self.book, &payees)).await?;
            sleep(FRAME_EVERY).await;
        }
        Ok(())
    }

    /// For each customer in turn: a signed payment, more that race with the key's revocation, and
    /// one after it. Every second key ends by a change of password.
    pub(super) async fn signer(self: Rc<Self>) -> anyhow::Result<()> {
        for (turn, account) in self.meta.signers.iter().enumerate().take_while(|_| !self.over.get())
        {
            let pay = async |nth: usize| {
                let (id, from, to) = (format!("{account}-{nth}"), account.clone(), "t0".to_owned());
                self.insist(nth, &Call::Spend { id, from, to, amount: 1, is_scanned: false }).await
            };
            let (id, by_password) = (format!("{account}-revoke"), !turn.is_multiple_of(2));
            let revoke = Call::RevokeDevice { id, account: account.clone(), by_password };
            pay(0).await?;
            try_join(try_join_all((1..=PAYMENTS).map(&pay)), self.insist(turn, &revoke)).await?;
            pay(PAYMENTS.saturating_add(1)).await?;
            sleep(SIGNER_EVERY).await;
        }
        Ok(())
    }

    /// Reads the feed in two parts and in three by turns. Every read resumes on another gateway.
    pub(super) async fn consumer(self: Rc<Self>) -> anyhow::Result<()> {
        let mut round = 0_usize;
        for wanted in [2, 3].into_iter().cycle().take_while(|_| !self.over.get()) {
            let shards = u32::try_from(self.book.borrow().shards())?;
            let parts =
                caller::divide_feed(self.client(round)?, &self.book, shards.min(wanted)).await;
            for _ in (0..ROUNDS).take_while(|_| !self.over.get()) {
                round = round.saturating_add(1);
                self.read_parts(round, parts).await?;
            }
        }
        Ok(())
    }

    /// Reads the feed until it has delivered as many postings as the last statements have.
    pub(super) async fn drain_feed(&self) -> anyhow::Result<()> {
        let history = History::of(&self.recorder.events()?)?;
        let lines = history.last_statements().into_values().flatten();
        let posted = lines.filter(|line| line.kind != LineKind::Opening).count();
        let mut missing =
            posted.saturating_sub(history.ops.iter().map(|op| delivered(&op.end)).sum());
        let (began, parts) =
            (Instant::now(), caller::divide_feed(self.client(0)?, &self.book, 1).await);
        // One read more than needed would show a posting that is delivered twice.
        loop {
            let is_last = missing == 0 || began.elapsed() > HEALED_MAX;
            missing = missing.saturating_sub(self.read_parts(0, parts).await?);
            if is_last {
                return Ok(());
            }
        }
    }

    /// Reads all parts at once, and returns the number of postings.
    async fn read_parts(&self, gateway: usize, parts: usize) -> anyhow::Result<usize> {
        let read = async |part: usize| {
            let call = Call::ReadFeed { part, parts };
            self.call(self.fresh_process(), gateway.saturating_add(part), &call).await
        };
        let ends = try_join_all((0..parts).map(&read)).await?;
        sleep(REST).await;
        Ok(ends.iter().map(delivered).sum())
    }
}

fn delivered(end: &End) -> usize {
    if let End::Ok(Answer::ReadFeed(lines)) = end { lines.len() } else { 0 }
}
