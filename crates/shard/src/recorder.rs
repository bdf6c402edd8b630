//! Writes the audit records of the operator API.
//!
//! These actions repair a cluster, so they never depend on their audit record. The record is
//! written after the action, to the first group on this node that can commit, which need not be the
//! meta group. Until then it waits on the node's disk.

mod pending;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use consensus::Replica;
use ledger::Feature;
use ledger::{Attribution, AuditEntry, Privileged, Request};
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};
use tonic::Status;
use wire::audit_log::{Fingerprint, REASON, actor, read_reason};

use crate::cross_shard_batch;
use crate::service::Shards;
use crate::transport::ShardTransport;
use pending::Pending;

/// How long the caller waits for a record.
const WAIT_MAX: Duration = Duration::from_secs(2);

/// How long one group is tried: longer than an election. Within a group a record is written once.
const GROUP_MAX: Duration = Duration::from_secs(10);

/// How often a node without a replica looks for one.
const LOOK_EVERY: Duration = Duration::from_millis(500);
const RETRY_EVERY: Duration = Duration::from_millis(50);

/// Records that are retried at once: several for each group that a node can have.
const WAITING_MAX: usize = 256;

/// The certificate and the reason of a call.
pub(crate) fn attribution<T>(call: &tonic::Request<T>) -> Result<Attribution, Status> {
    let reason = call.metadata().get(REASON).map_or(&[][..], |reason| reason.as_bytes());
    Ok(Attribution {
        actor: actor(None, call.extensions().get::<Fingerprint>().copied()),
        reason: read_reason(reason).map_err(|refusal| wire::status::refusal(&refusal))?,
    })
}

/// What became of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    Made,
    Unknown,
    Nothing,
}

impl Effect {
    pub(crate) const fn made_if(is_new: bool) -> Self {
        if is_new { Self::Made } else { Self::Nothing }
    }
}

#[derive(Clone)]
pub(crate) struct Recorder {
    shards: Shards,
    transport: ShardTransport,
    room: Arc<Semaphore>,
    pending: Pending,
}

impl Recorder {
    /// Also resends the records that an earlier run has left in the data directory.
    pub(crate) fn start(shards: Shards, transport: ShardTransport, data_dir: &Path) -> Self {
        let (room, pending) = (Arc::new(Semaphore::new(WAITING_MAX)), Pending::of(data_dir));
        let recorder = Self { shards, transport, room, pending };
        let (resender, left) = (recorder.clone(), recorder.pending.list());
        tokio::spawn(async move {
            for (group, request) in left {
                resender.insist(group, &request).await;
            }
        });
        recorder
    }

    /// Records an action, in the group that it concerns if possible.
    pub(crate) async fn record(&self, group: u16, what: Privileged, by: Attribution) {
        self.around(group, what, by, std::future::ready(()), |()| Effect::Made).await;
    }

    /// Runs an action and records it. If the node dies meanwhile, its next start records that the outcome is unknown.
    pub(crate) async fn around<T: Send>(
        &self,
        group: u16,
        what: Privileged,
        by: Attribution,
        action: impl Future<Output = T> + Send,
        effect: impl FnOnce(&T) -> Effect + Send,
    ) -> T {
        let key = wire::convert::untimed_key();
        let request = |what: &Privileged| AuditEntry::Action(what.clone(), by.clone()).request(key);
        let unknown =
            Privileged { detail: format!("{} (outcome unknown)", what.detail), ..what.clone() };
        self.pending.put(group, &request(&unknown)).await;
        let result = action.await;
        let what = match effect(&result) {
            Effect::Made => what,
            Effect::Unknown => unknown,
            Effect::Nothing => {
                self.pending.remove(key).await;
                return result;
            }
        };
        let Privileged { subject, detail, .. } = &what;
        tracing::info!(subject, detail, actor = by.actor, reason = by.reason, "operator action");
        self.write(group, request(&what)).await;
        result
    }

    pub(crate) async fn write(&self, group: u16, request: Request) {
        self.pending.put(group, &request).await;
        let (recorder, has_group) = (self.clone(), self.choose(group, &request).is_some());
        let writing = tokio::spawn(async move {
            let Ok(_room) = recorder.room.try_acquire() else {
                tracing::error!(?request, "an audit record waits for the node's next start");
                return;
            };
            recorder.insist(group, &request).await;
        });
        if has_group {
            let _continues = timeout(WAIT_MAX, writing).await;
        }
    }

    /// Ends when the record is committed.
    async fn insist(&self, preferred: u16, request: &Request) {
        loop {
            let Some((shard, batch)) = self.choose(preferred, request) else {
                sleep(LOOK_EVERY).await;
                continue;
            };
            let carried = async {
                while self.transport.carry(shard, batch.clone()).await.is_none() {
                    sleep(RETRY_EVERY).await;
                }
            };
            if timeout(GROUP_MAX, carried).await.is_ok() {
                break;
            }
        }
        self.pending.remove(request.key).await;
    }

    /// The shard to write to, and the batch for it.
    fn choose(&self, preferred: u16, request: &Request) -> Option<(u16, Bytes)> {
        let has_log = |it: &&Replica| it.with_ledger(|it| it.has(Feature::AuditLog));
        let rank = |it: &&Replica| {
            (
                it.group().is_in_touch(it.group().node(), &it.group().status()),
                it.shard() == preferred,
            )
        };
        let handles = self.shards.borrow();
        let replicas = handles.values().map(|handle| &*handle.replica);
        let replica = replicas.filter(has_log).max_by_key(rank)?;
        Some((replica.shard(), cross_shard_batch::audit(replica, request.clone())))
    }
}
