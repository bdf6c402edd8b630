//! Proposes a batch to a group's Raft log, and waits for the result of applying it.
//!
//! A batch becomes one log entry. [`Group::propose`] checks that the group can accept it, hands it
//! to openraft, and returns when this replica has [applied](super::apply) it. A [`ProposeError`]
//! distinguishes a batch that was certainly not applied from one whose outcome is unknown.

use std::fmt::Debug;
use std::time::Instant;

use bytes::Bytes;
use ledger::{Batch, Decided};
use openraft::error::{ClientWriteError, ForwardReason};
use openraft::impls::OneshotResponder;

use crate::failpoint::{Moment, Traffic};
use crate::group::Group;
use crate::group::apply::{Output, ShardEffects};
use crate::raft::{BatchBytes, leader_of};

/// The maximum size of a batch: twice the size of 2,048 requests of maximum length.
pub const BATCH_BYTES_MAX: usize = 16 << 20;

/// A batch that was committed and applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    pub index: u64,
    pub term: u64,
    /// The answers and shares in request order, and the outcomes that became final on any of the
    /// group's shards.
    pub decided: Decided,
    /// Follow-up work for the leader. A shard may occur several times.
    pub effects: Vec<ShardEffects>,
    /// Timings for latency metrics.
    pub stages: Stages,
}

/// When a batch reached each stage, on the leader's monotonic clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stages {
    /// The batch was handed to Raft, for writing and replication.
    pub proposed: Instant,
    /// A quorum had synced the batch, and apply began.
    pub committed: Instant,
    pub applied: Instant,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// The batch was not applied, and never will be. Proposing it again, here or elsewhere, is safe.
    #[error("not proposed: {why}")]
    NotProposed { leader: Option<u64>, why: Refused },
    /// The batch may be in a log. It may have been applied, or may be applied later.
    #[error("the outcome is not known")]
    Unknown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    /// Retry on the leader.
    #[error("not the leader of this shard")]
    NotLeader,
    /// Retry soon. The leader has lost its majority or is transferring leadership, or the group is
    /// sealed.
    #[error("the leader is changing")]
    LeaderChanging,
    /// Free disk space, or move the leader.
    #[error("the disk is nearly full (DISK_FULL)")]
    DiskFull,
    /// Retry later. The log has grown too much since the last checkpoint.
    #[error("checkpoints are too far behind (OVERLOADED)")]
    Behind,
    /// The replicas' digests differ. Writes are refused until an operator determines which replica
    /// is correct.
    #[error("no majority of replicas agrees on the ledger (DIVERGED)")]
    Diverged,
    /// Split the batch.
    #[error("a batch has at most {BATCH_BYTES_MAX} bytes")]
    TooLarge,
}

impl Group {
    /// Appends a batch to the log, and waits until it is committed and applied on this node.
    ///
    /// Several proposals may be in flight. They enter the log in the order in which their futures
    /// are first polled. There is no timeout: a caller with a deadline drops the future, and the
    /// outcome is then unknown.
    ///
    /// # Errors
    /// [`ProposeError::NotProposed`] if the batch will never be applied, and
    /// [`ProposeError::Unknown`] if it may be.
    pub async fn propose(&self, batch: Bytes) -> Result<Applied, ProposeError> {
        let leader = self.leadership.borrow().leader;
        if let Some(why) = self.refusal(&batch) {
            return Err(ProposeError::NotProposed { leader, why });
        }
        self.write(batch).await
    }

    /// Like [`Self::propose`], but without the checks of size, disk space, checkpoint lag and
    /// divergence.
    pub(crate) async fn write(&self, batch: Bytes) -> Result<Applied, ProposeError> {
        let traffic = Traffic::of_batch(&batch);
        let (responder, answer) = OneshotResponder::new_pair();
        // Without `unconstrained`, tokio's cooperative budget could suspend a task between two of
        // its proposals, and reorder them.
        let sending = self.raft.client_write_ff(BatchBytes(batch), Some(responder));
        let sent = tokio::task::unconstrained(sending).await;
        // Raft has stopped, and may or may not have read the batch from its channel.
        sent.map_err(|_fatal| ProposeError::Unknown)?;
        let proposed = Instant::now();
        traffic.reaches(Moment::Proposed);
        let applied = match answer.await {
            Ok(Ok(applied)) => applied,
            Ok(Err(ClientWriteError::ForwardToLeader(forward))) => {
                let why = match forward.reason {
                    ForwardReason::NotLeader => Refused::NotLeader,
                    ForwardReason::LeadershipTransfer | ForwardReason::LeaseExpired => {
                        Refused::LeaderChanging
                    }
                };
                let leader = leader_of(&self.raft, forward.leader_id);
                return Err(ProposeError::NotProposed { leader, why });
            }
            // The entry was truncated from this log, but other replicas may still commit it.
            Ok(Err(ClientWriteError::LogEntryDiscarded(_))) => return Err(ProposeError::Unknown),
            // Neither can occur for a plain batch. `Unknown` is the safe answer if one does.
            Ok(Err(
                ClientWriteError::ChangeMembershipError(_)
                | ClientWriteError::PreconditionFailed(_),
            )) => {
                return Err(ProposeError::Unknown);
            }
            Err(_dropped) => return Err(ProposeError::Unknown),
        };
        let log_id = applied.log_id;
        let (committed, ended) = applied.data.applied.unwrap_or((proposed, proposed));
        let sealed = ProposeError::NotProposed { leader: None, why: Refused::LeaderChanging };
        let Output { decided, effects } = applied.data.output.ok_or(sealed)?;
        Ok(Applied {
            index: log_id.index,
            term: crate::raft::codec::term(log_id),
            decided,
            effects,
            stages: Stages { proposed, committed, applied: ended },
        })
    }

    #[must_use]
    pub fn has_room(&self) -> bool {
        *self.has_room.borrow()
    }

    /// Why this replica would refuse a payment now if it led, if it would.
    #[must_use]
    pub fn write_refusal(&self) -> Option<Refused> {
        self.refusal(&[])
    }

    #[cold]
    fn fits_into_reserve(&self, batch: &[u8]) -> bool {
        let is_privileged = |batch: Batch| {
            let requests = batch.requests();
            !requests.is_empty() && requests.iter().all(|request| request.command.may_use_reserve())
        };
        self.keeper.room.has_reserve() && Batch::decode(batch).is_ok_and(is_privileged)
    }

    fn refusal(&self, batch: &[u8]) -> Option<Refused> {
        if batch.len() > BATCH_BYTES_MAX {
            return Some(Refused::TooLarge);
        }
        if !self.has_room() && !self.fits_into_reserve(batch) {
            return Some(Refused::DiskFull);
        }
        let state = &self.state;
        if self.keeper.is_behind() {
            return Some(if state.lacks_room() { Refused::DiskFull } else { Refused::Behind });
        }
        state.is_disputed().then_some(Refused::Diverged)
    }
}
