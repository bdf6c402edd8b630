//! Bundles: the cross-shard batches that a node's groups have for one peer, as one message. From feature level 5.
//!
//! A bundle leaves once the thread has run its other ready tasks, so it waits for no timer. Each batch keeps a request number of its
//! own, and is answered by itself. A group that cannot commit therefore delays no other group's answer.

use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use ledger::GroupId;
use tokio::sync::mpsc;

use super::{Kind, Message, PARCEL_BYTES_MAX, PARCEL_MESSAGES_MAX};
use crate::peers::responder::{Responder, read};
use crate::raft::codec;
use crate::runtime;

/// Each batch's request number and shard.
type Head = Vec<(u64, u16)>;

#[derive(Debug, Default)]
struct Bundle {
    head: Head,
    batches: Vec<Bytes>,
    bytes: usize,
}

/// The bundle that a connection sends next.
#[derive(Clone, Debug, Default)]
pub(super) struct OpenBundle(Arc<Mutex<Bundle>>);

impl OpenBundle {
    /// Adds a batch, and returns whether it is the bundle's first. A bundle that is as large as a parcel gives the batch back.
    pub(super) fn add(
        &self,
        request: u64,
        shard: u16,
        batch: Bytes,
        queue: &mpsc::Sender<Message>,
    ) -> Result<bool, Bytes> {
        let mut bundle = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if bundle.bytes >= PARCEL_BYTES_MAX || bundle.head.len() >= PARCEL_MESSAGES_MAX {
            return Err(batch);
        }
        bundle.bytes = bundle.bytes.saturating_add(batch.len());
        bundle.head.push((request, shard));
        bundle.batches.push(batch);
        let is_first = bundle.head.len() == 1;
        if is_first {
            runtime::spawn(self.clone().send(queue.clone()));
        }
        Ok(is_first)
    }

    async fn send(self, queue: mpsc::Sender<Message>) {
        tokio::task::yield_now().await;
        // A connection that has ended fails its requests itself.
        let Ok(place) = queue.reserve().await else { return };
        let Bundle { head, batches, .. } =
            std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner));
        let empty = Message::question(GroupId::single(0), Kind::Bundle, codec::encode(&head));
        place.send(Message { bodies: batches, ..empty });
    }
}

/// Hands each batch of a bundle to its shard, and sends each answer as soon as it is there.
pub(super) async fn answer(
    responder: &Responder,
    bundle: Message,
    answers: &mpsc::Sender<Message>,
) {
    let Ok(head) = read::<Head>(&bundle.head) else { return };
    let deliver = |((request, shard), batch)| async move {
        let answer = responder.deliver(shard, batch).await;
        Message::answer(GroupId::single(shard).to_bits(), request, answer)
    };
    let mut replies: FuturesUnordered<_> =
        head.into_iter().zip(bundle.bodies).map(deliver).collect();
    while let Some(reply) = replies.next().await {
        let _gone = answers.send(reply).await;
    }
}
