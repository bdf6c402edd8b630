//! Writes the audit records of the operator API.
//!
//! These actions repair a cluster, so they never depend on their audit record. The record is
//! written after the action, to the first group on this node that can commit, which need not be the
//! meta group.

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

/// How long the caller waits for a record.
const WAIT_MAX: Duration = Duration::from_secs(2);

/// How long one group is tried: longer than an election. Within a group a record is written once.
const GROUP_MAX: Duration = Duration::from_secs(10);

/// How long a record is retried in the background.
const RETRY_MAX: Duration = Duration::from_secs(60 * 60);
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

#[derive(Clone)]
pub(crate) struct Recorder {
    shards: Shards,
    transport: ShardTransport,
    room: Arc<Semaphore>,
}

impl Recorder {
    pub(crate) fn new(shards: Shards, transport: ShardTransport) -> Self {
        Self { shards, transport, room: Arc::new(Semaphore::new(WAITING_MAX)) }
    }

    /// Records an action, in the group that it concerns if possible.
    pub(crate) async fn record(&self, group: u16, what: Privileged, by: Attribution) {
        let Privileged { subject, detail, .. } = &what;
        tracing::info!(subject, detail, actor = by.actor, reason = by.reason, "operator action");
        self.write(group, AuditEntry::Action(what, by).request(wire::convert::untimed_key())).await;
    }

    pub(crate) async fn write(&self, group: u16, request: Request) {
        let recorder = self.clone();
        let writing = tokio::spawn(async move {
            let room = recorder.room.try_acquire();
            if room.is_err() || timeout(RETRY_MAX, recorder.insist(group, &request)).await.is_err()
            {
                tracing::error!(?request, "an audit record could not be written");
            }
        });
        let _continues = timeout(WAIT_MAX, writing).await;
    }

    /// Ends when the record is committed, or if this node has no group with an audit log.
    async fn insist(&self, preferred: u16, request: &Request) {
        while let Some((shard, batch)) = self.choose(preferred, request) {
            let carried = async {
                while self.transport.carry(shard, batch.clone()).await.is_none() {
                    sleep(RETRY_EVERY).await;
                }
            };
            if timeout(GROUP_MAX, carried).await.is_ok() {
                return;
            }
        }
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
