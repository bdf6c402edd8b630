//! Joins and leaves groups while the node runs.
//!
//! A node starts a group when a leader sends it a message of that group. It stops the group when
//! the leader reports that the node is not a member. Leaders repeat both until they take effect,
//! and one task handles them in order.
//!
//! **Invariant:** a node that has left a group does not vote in it, even after a restart, because
//! the roster file records the departure before the group stops. Only entries from a leader make it
//! rejoin. Its vote and the id of its last entry are kept, so its earlier promises still hold then.
//! The rest is [freed](super::leftovers).
//!
//! A node that was down when it was removed campaigns without effect, because nodes with a live
//! leader refuse its pre-votes. It learns of its removal from the leader's next heartbeat. If the
//! two share no other group, the leader no longer sends any, and the node learns of it from the
//! reply to its own heartbeat.

use std::sync::atomic::Ordering;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use ledger::GroupId;
use openraft::storage::RaftLogStorage;
use tokio::sync::mpsc;

use super::{OpenError, Site};
use crate::failpoint::Operation;
use crate::group::Group;
use crate::group::open::Folders;
use crate::group::rebuild::Rebuild;
use crate::group::state::GroupState;
use crate::peers::messages::Foreign;
use crate::peers::responder::Call;
use crate::raft::log_store::LogStore;
use crate::runtime;
use crate::stop::StopReason;

/// The timeout for the final checkpoint. Without that checkpoint, the group's entries stay in the
/// node's log.
const CHECKPOINT_MAX: Duration = Duration::from_secs(30);

/// How often leftovers are looked for, apart from when a group is left.
const FREE_EVERY: Duration = Duration::from_secs(5);

/// Handles the peers' requests until shutdown.
pub(super) async fn run(site: Arc<Site>, mut calls: mpsc::Receiver<Call>) {
    let mut going_down = site.going_down.subscribe();
    // Remembered, because a node that has left its last group has no ledger to ask.
    let mut frees = false;
    let mut free_at = runtime::instant_in(FREE_EVERY);
    loop {
        let call = tokio::select! {
            biased;
            _ = going_down.changed() => return,
            () = runtime::sleep_until(free_at) => None,
            Some(call) = calls.recv() => Some(call),
        };
        frees = frees || site.sees_freeing_level();
        let done = match call {
            None => {
                let freed = if frees { site.free_leftovers().await } else { Ok(()) };
                free_at = runtime::instant_in(FREE_EVERY);
                freed
            }
            Some(Call::Join { group, leader }) => site.join(group, leader).await,
            Some(Call::Leave(said)) => site.leave(&said, frees).await,
            Some(Call::Send { group, to }) => {
                site.send_once(group, to);
                Ok(())
            }
            Some(Call::Checkpoint(group)) => {
                site.checkpoint_for_others(group);
                Ok(())
            }
        };
        if done.is_err() {
            // The error has already stopped the node.
            return;
        }
    }
}

impl Site {
    /// Starts a group for which a leader has sent a message.
    async fn join(self: &Arc<Self>, group: GroupId, leader: u64) -> Result<(), StopReason> {
        if !self.make_way_for(group).await {
            return Ok(());
        }
        Operation::JoinCalled.reached();
        let (config, parts, log) = (self.config.clone(), self.parts.clone(), self.log_of(group));
        let folders = Folders { config, parts, offload: self.offload, stop: self.stop.clone() };
        let has_left = self.peers.roster.has_left(group);
        let open = move || folders.open(group, &log, has_left).map(|state| (log, state));
        let opened = self.offload.run(open).await;
        let (log, state) =
            opened.map_err(|error| self.refuse(open_failure(group.first(), error)))?;
        tracing::info!(node = self.config.node_id, %group, "joins a group");
        Operation::JoinOpened.reached();
        let rebuild = Rebuild::of(&log, &state).map_err(|error| self.raft_failed(group, &error))?;
        match rebuild {
            Some(rebuild) if has_left => self.begin_rejoin(rebuild, leader),
            Some(rebuild) => self.begin_rebuild(rebuild),
            None => self.enter(log, state).await?,
        }
        Ok(())
    }

    /// Whether a group's shards are free on this node. If a predecessor owns them, the group starts
    /// by [hand-over](super::hand_over) instead.
    async fn make_way_for(&self, group: GroupId) -> bool {
        let mut others = self.responder.hosts();
        others.retain(|other| other.id().overlaps(group));
        let is_taken = others
            .iter()
            .any(|other| other.id() == group || other.has_trace() || other.is_ending())
            || self.responder.rebuilds.groups().iter().any(|other| other.overlaps(group));
        if is_taken || !self.peers.roster.has_group(group) {
            return false;
        }
        // These were opened for a new cluster, but the existing cluster has other groups.
        for unused in others {
            self.close_group(&unused).await;
        }
        true
    }

    /// Starts a group whose files are open.
    pub(super) async fn enter(
        &self,
        log: LogStore,
        state: Arc<GroupState>,
    ) -> Result<(), StopReason> {
        let group = state.id;
        let raft = Box::pin(self.build_group(log.clone(), Arc::clone(&state))).await?;
        Operation::JoinBuilt.reached();
        if let Some(mark) = state.mark() {
            self.peers.roster.record(group, &mark.meta.last_membership);
        }
        self.peers.roster.set_left(group, false);
        self.keep_roster().await?;
        Operation::JoinKept.reached();
        self.publish(&[self.run_group(raft, log, state)]);
        Operation::JoinRunning.reached();
        Ok(())
    }

    /// Sends a peer a checkpoint, unless one is already being sent to it.
    fn send_once(self: &Arc<Self>, group: GroupId, to: u64) {
        if !self.sending.lock().unwrap_or_else(PoisonError::into_inner).insert((group, to)) {
            return;
        }
        let site = Arc::clone(self);
        runtime::spawn(async move {
            site.send_state(group, to).await;
            site.sending.lock().unwrap_or_else(PoisonError::into_inner).remove(&(group, to));
        });
    }

    /// Makes a checkpoint that a peer waits for, unless one is already being made.
    fn checkpoint_for_others(self: &Arc<Self>, group: GroupId) {
        let Some(replica) = self.responder.host(group) else { return };
        let job = (group, self.config.node_id);
        if !self.sending.lock().unwrap_or_else(PoisonError::into_inner).insert(job) {
            return;
        }
        let site = Arc::clone(self);
        runtime::spawn(async move {
            if let Err(error) = replica.checkpoint().await {
                tracing::warn!(%group, %error, "no checkpoint for a peer");
            }
            site.sending.lock().unwrap_or_else(PoisonError::into_inner).remove(&job);
        });
    }

    /// Stops a group of which this node is no longer a member, and frees its memory. With `frees`,
    /// it frees its disk too.
    async fn leave(&self, said: &Foreign, frees: bool) -> Result<(), StopReason> {
        let group = said.group;
        let Some(replica) = self.responder.host(group) else { return Ok(()) };
        if !replica.is_foreign(self.config.node_id, said) || replica.state.is_settling() {
            // The node is a member again, or the leader will repeat the notice.
            return Ok(());
        }
        tracing::info!(node = self.config.node_id, %group, "leaves a group");
        Operation::LeaveTold.reached();
        if !frees && !cover(&replica).await {
            // Without a final checkpoint the log could never be purged. The leader will repeat the
            // notice.
            return Ok(());
        }
        if replica.is_ending.swap(true, Ordering::AcqRel) {
            return Ok(());
        }
        Operation::LeaveCovered.reached();
        self.responder.trace(group);
        self.peers.roster.set_left(group, true);
        self.keep_roster().await?;
        Operation::LeaveKept.reached();

        self.close_group(&replica).await;
        Operation::LeaveEnded.reached();
        // Purge the group's log now. Nothing else would, and its entries would keep the node's log
        // from shrinking.
        if frees {
            self.free_leftovers().await?;
        } else if let Some(covered) = replica.state.mark().and_then(|mark| mark.meta.last_log_id) {
            let purged = replica.log.clone().purge(covered).await;
            purged.map_err(|error| self.raft_failed(group, &error))?;
        }
        Operation::LeavePurged.reached();
        Ok(())
    }
}

/// Takes a final checkpoint, unless the newest one covers everything. Returns `false` if the disk
/// has no room for it.
async fn cover(replica: &Group) -> bool {
    let state = &replica.state;
    let covered = state.mark().map_or(0, |mark| mark.index);
    if covered >= state.applied_index() {
        return true;
    }
    let made = runtime::timeout(CHECKPOINT_MAX, replica.checkpoint()).await;
    if !matches!(made, Ok(Ok(_))) {
        tracing::warn!(group = %replica.id(), ?made, "the final checkpoint failed");
    }
    !matches!(made, Ok(Err(error)) if error.kind() == std::io::ErrorKind::StorageFull)
}

/// Converts a failure to open a group. Disk errors keep their kind, so that the operator sees which
/// file failed.
fn open_failure(shard: u16, error: OpenError) -> StopReason {
    match error {
        OpenError::Store { shard, error } => StopReason::Store { shard, error: Arc::new(error) },
        OpenError::Roster { error } => StopReason::Roster { error: Arc::new(error) },
        OpenError::Log(error) => StopReason::Log(error),
        other @ (OpenError::NotAPeer(_)
        | OpenError::HalfRestored
        | OpenError::ShardCount { .. }
        | OpenError::Nested { .. }
        | OpenError::IsBackup(_)
        | OpenError::OtherNode { .. }
        | OpenError::CheckpointsOnDisk
        | OpenError::CreatedWithRealClock
        | OpenError::CreatedWithTestClock
        | OpenError::Disk(_)
        | OpenError::LogMissing { .. }
        | OpenError::LogGone) => StopReason::Raft { shard, error: other.to_string().into() },
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use super::*;
    use storage::store::StoreError;

    #[test]
    fn a_disk_that_fails_a_group_which_joins_is_named_with_its_file() {
        let error = StoreError::Io {
            doing: "sync",
            path: "shard-00/CURRENT.new".into(),
            source: io::Error::other("no"),
        };
        let advice = error.advice();
        let reason = open_failure(3, OpenError::Store { shard: 3, error });
        assert!(matches!(reason, StopReason::Store { shard: 3, .. }), "{reason}");
        assert!(reason.to_string().contains("CURRENT.new"), "{reason}");
        assert_eq!(reason.advice(), advice);
    }
}
