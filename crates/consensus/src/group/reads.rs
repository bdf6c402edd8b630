//! Linearizable reads. Concurrent reads share one round of heartbeats.
//!
//! A round confirms that this node is still the leader, and waits until the ledgers have applied
//! everything that was committed when the round began. Reads that arrive during a round wait for
//! the next one.

use openraft::ReadPolicy;
use openraft::async_runtime::WatchReceiver;
use openraft::error::{LinearizableReadError, RaftError};
use tokio::sync::{mpsc, oneshot};

use crate::failpoint::Plant;
use crate::raft::{Raft, leader_of};
use crate::runtime;

/// The maximum number of reads that wait for the next round.
const WAITING_MAX: usize = 65_536;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// Retry on the leader.
    #[error("not the leader of this shard")]
    NotLeader { leader: Option<u64> },
    /// Retry. A majority did not confirm in time that this node is still the leader.
    #[error("no majority confirmed the leader")]
    NoQuorum,
    /// Retry later.
    #[error("too many reads are waiting")]
    Overloaded,
    #[error("the shard is stopping")]
    Stopped,
    /// Retry later. [`crate::HistoryStatus::error`] names the object.
    #[error("the archive cannot be read")]
    Archive,
    /// Retry. The archive works, and what the read has fetched so far is cached.
    #[error("the archive is slow")]
    ArchiveSlow,
}

type Told = oneshot::Sender<Result<(), ReadError>>;

/// One group's queue of waiting reads.
#[derive(Clone, Debug)]
pub(crate) struct Reads(mpsc::Sender<Told>);

impl Reads {
    /// Spawns the task that serves reads. It ends when the last clone is dropped.
    pub(crate) fn new(raft: Raft) -> Self {
        let (sender, waiting) = mpsc::channel(WAITING_MAX);
        runtime::spawn(serve(raft, waiting));
        Self(sender)
    }

    /// Waits until the ledgers reflect everything that was acknowledged before this call.
    pub(crate) async fn confirm(&self) -> Result<(), ReadError> {
        let (told, confirmed) = oneshot::channel();
        self.0.try_send(told).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => ReadError::Overloaded,
            mpsc::error::TrySendError::Closed(_) => ReadError::Stopped,
        })?;
        confirmed.await.unwrap_or(Err(ReadError::Stopped))
    }
}

async fn serve(raft: Raft, mut waiting: mpsc::Receiver<Told>) {
    let mut round = Vec::new();
    while waiting.recv_many(&mut round, WAITING_MAX).await > 0 {
        let confirmed =
            if Plant::PlainRead.is_on() { believes(&raft) } else { confirm(&raft).await };
        for told in round.drain(..) {
            let _gone = told.send(confirmed);
        }
    }
}

/// A planted bug: trusts the local leader state without a quorum check.
fn believes(raft: &Raft) -> Result<(), ReadError> {
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    let leader = metrics.current_leader;
    if leader == Some(metrics.id) { Ok(()) } else { Err(ReadError::NotLeader { leader }) }
}

/// Sends a round of heartbeats and waits until the commit index is applied.
async fn confirm(raft: &Raft) -> Result<(), ReadError> {
    match raft.ensure_linearizable(ReadPolicy::ReadIndex).await {
        Ok(_applied) => Ok(()),
        Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(forward))) => {
            Err(ReadError::NotLeader { leader: leader_of(raft, forward.leader_id) })
        }
        Err(RaftError::APIError(LinearizableReadError::QuorumNotEnough(_))) => {
            Err(ReadError::NoQuorum)
        }
        Err(RaftError::Fatal(_)) => Err(ReadError::Stopped),
    }
}
