//! Puts a batch into a group's log.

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

/// The longest batch that is proposed: 2,048 of the longest requests, twice over.
pub const BATCH_BYTES_MAX: usize = 16 << 20;

/// A batch that was committed and applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    /// Where it stands in the log.
    pub index: u64,
    /// In which term.
    pub term: u64,
    /// The answers and shares in the order of its requests, and the outcomes that became final on any of the shards.
    pub decided: Decided,
    /// What else the leader must do. A shard may occur several times.
    pub effects: Vec<ShardEffects>,
    /// How it went, by this node's clock.
    pub stages: Stages,
}

/// When a batch passed the stages of its way here, by the leader's monotonic clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stages {
    /// Raft had taken it: the log's writer and the followers have it next.
    pub proposed: Instant,
    /// A quorum had it on disk, and its turn to be applied had come.
    pub committed: Instant,
    /// The ledger had decided.
    pub applied: Instant,
}

/// Why a proposal brought no answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// The batch was not applied, and never will be. Proposing it again, here or elsewhere, is safe.
    #[error("not proposed: {why}")]
    NotProposed {
        /// The leader, if this node knows one.
        leader: Option<u64>,
        /// Why not.
        why: Refused,
    },
    /// A log may hold the batch: it may have been applied, or may still be.
    #[error("the outcome is not known")]
    Unknown,
}

/// Why a batch was not proposed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    /// Propose it to the leader.
    #[error("not the leader of this shard")]
    NotLeader,
    /// Propose it again soon: the leader has lost touch with the majority or hands over, or the group is sealed.
    #[error("the leader is changing")]
    LeaderChanging,
    /// Make room on the disk, or move the leader.
    #[error("the disk is nearly full (DISK_FULL)")]
    DiskFull,
    /// Propose it again later: more log has gathered than checkpoints let go.
    #[error("checkpoints are too far behind (OVERLOADED)")]
    Behind,
    /// Find out which replica is right; nothing is written before that.
    #[error("no majority of replicas agrees on the ledger (DIVERGED)")]
    Diverged,
    /// Split the batch.
    #[error("a batch has at most {BATCH_BYTES_MAX} bytes")]
    TooLarge,
}

impl Group {
    /// Puts a batch into the log, and waits until it is committed and applied here.
    ///
    /// Batches enter the log in the order in which these calls are first polled; several may be under way. There is no
    /// deadline here: a caller with one drops the call, and then does not know the outcome.
    ///
    /// # Errors
    /// [`ProposeError`] keeps apart what certainly did not happen and what may have.
    pub async fn propose(&self, batch: Bytes) -> Result<Applied, ProposeError> {
        let leader = self.leadership.borrow().leader;
        if let Some(why) = self.refusal(&batch) {
            return Err(ProposeError::NotProposed { leader, why });
        }
        self.write(batch).await
    }

    /// As [`Self::propose`], however full the disk is.
    pub(crate) async fn write(&self, batch: Bytes) -> Result<Applied, ProposeError> {
        let traffic = Traffic::of_batch(&batch);
        let (responder, answer) = OneshotResponder::new_pair();
        // Unconstrained: a task that polls many proposals at once would otherwise be made to pause between two of them,
        // and their order would be lost.
        let sending = self.raft.client_write_ff(BatchBytes(batch), Some(responder));
        let sent = tokio::task::unconstrained(sending).await;
        // A channel to a group that is gone swallows the batch: whether it was read before, nobody can tell.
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
            // It was in this log once. Other replicas may have it still.
            Ok(Err(ClientWriteError::LogEntryDiscarded(_))) => return Err(ProposeError::Unknown),
            // Neither concerns a plain batch; what cannot happen is not known.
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

    /// Whether the disk has room for new payments.
    #[must_use]
    pub fn has_room(&self) -> bool {
        *self.has_room.borrow()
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
