//! Sends the relay's cross-shard batches, and receives those of other groups.

use bytes::Bytes;
use consensus::failpoint::{Moment, Traffic};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::sync::oneshot;
use wire::Failure;

use super::{End, GroupRuntime, Work};
use crate::account::AccountActor;
use crate::cross_shard_batch::{self, Channel, CrossShardAnswer, CrossShardBatch, Receipt};
use crate::relay::Trip;
use crate::run::CrossShardBatchNo;

/// Incoming batches that may wait, for each shard: one from each peer, and some from deposed leaders.
const INCOMING_MAX: usize = 256;

/// A batch on its way into the log.
pub(super) struct Incoming {
    channels: Vec<Channel>,
    sender: oneshot::Sender<CrossShardAnswer>,
}

impl<A: AccountActor> GroupRuntime<A> {
    /// Receives a cross-shard batch. The future gives the encoded answer.
    pub fn deliver(&mut self, bytes: &Bytes) -> (Vec<Work>, BoxFuture<'static, Bytes>) {
        let group = self.group.id();
        let at_once = |answer: CrossShardAnswer| std::future::ready(answer.write()).boxed();
        let Some(leader_state) = self.leader_state.as_mut() else {
            return (Vec::new(), at_once(CrossShardAnswer::NotLeader(self.leadership.leader)));
        };
        let has_room = self.incoming.len() < INCOMING_MAX.saturating_mul(group.shards().len());
        let batch = CrossShardBatch::read(bytes, self.shard_count, group);
        let Some(mut batch) = batch.filter(|_| has_room) else {
            tracing::warn!(%group, "a cross-shard batch cannot be read, or too many are waiting");
            return (Vec::new(), at_once(CrossShardAnswer::Again));
        };
        if !batch.is_within(group) {
            let receipt = Receipt { group, cursors: Vec::new() };
            return (Vec::new(), at_once(CrossShardAnswer::Read(receipt)));
        }
        let traffic = Traffic::of(&batch.records);
        traffic.reaches(Moment::Taken);
        self.batches_read = self.batches_read.wrapping_add(1);
        let number = CrossShardBatchNo(self.batches_read);
        let (sender, answer) = oneshot::channel();
        let channels = std::mem::take(&mut batch.channels);
        self.incoming.insert(number, Incoming { channels, sender });
        let effects = leader_state.deliver(number, batch);
        self.perform(effects);
        let answer = answer.map(move |answer| {
            if answer.is_ok() {
                traffic.reaches(Moment::Told);
            }
            answer.unwrap_or(CrossShardAnswer::NotLeader(None)).write()
        });
        (self.finish_step(), answer.boxed())
    }

    /// Answers a batch's sender.
    pub(super) fn delivered(&mut self, batch: CrossShardBatchNo, result: Result<(), Failure>) {
        let Some(Incoming { channels, sender }) = self.incoming.remove(&batch) else { return };
        let cursor = |it: &Channel| self.shards.with_ledger(it.to, |ledger| ledger.inbox(it.from));
        let answer = match result {
            Ok(()) => {
                let cursors = channels.iter().map(cursor).collect();
                CrossShardAnswer::Read(Receipt { group: self.group.id(), cursors })
            }
            Err(Failure::NoLeader) => CrossShardAnswer::NotLeader(self.leadership.leader),
            Err(_) => CrossShardAnswer::Again,
        };
        let _gone = sender.send(answer);
    }

    /// Sends the lanes' batches, or waits to send them with those of the thread's other groups.
    pub(super) fn carry(&mut self) {
        if self.awaits_landing || !self.relay.is_ready() {
            return;
        }
        let Some(landing) = self.outbound.rounds.landing() else { return self.carry_now() };
        self.awaits_landing = true;
        self.work(async move {
            landing.await;
            End::RoundLanded
        });
    }

    pub(super) fn round_landed(&mut self) {
        self.awaits_landing = false;
        self.carry_now();
    }

    /// Sends a batch down every lane that is ready.
    fn carry_now(&mut self) {
        while let Some((trip, batch)) =
            self.relay.next_batch(|shard, read| self.shards.with_ledger(shard, read))
        {
            let traffic = cross_shard_batch::traffic(&batch);
            traffic.reaches(Moment::Written);
            self.meter.sent_to_group();
            let (transport, leader_term) = (self.outbound.transport.clone(), self.leader_terms);
            let messages = self.meter.relay_messages();
            self.work(async move {
                let receipt = transport.carry_bundled(trip.peer.first(), batch, &messages).await;
                if receipt.is_some() {
                    traffic.reaches(Moment::Heard);
                }
                End::Carried { trip, receipt, leader_term }
            });
        }
    }

    pub(super) fn carried(&mut self, trip: &Trip, receipt: Option<&Receipt>, leader_term: u64) {
        if self.state_of(leader_term).is_none() {
            return;
        }
        let now_ms = self.now_ms();
        match receipt {
            Some(receipt) => self.relay.answered(trip, receipt),
            None => self.relay.failed(trip, now_ms),
        }
    }
}
