//! Frees the disk of the groups that no longer run on this node: their log entries, and the folders
//! of their shards.
//!
//! A group's vote and the id of its last entry stay in the log. So the node's Raft promises still
//! hold if it rejoins, because it first [fetches](super::rebuild) a state beyond that entry. Releases
//! before 0.4.0 cannot rejoin in that way, so nothing is freed while a rollback is possible.
//!
//! **Invariant:** a folder is erased only by the task that opens groups, and only if no group that
//! runs here, or that a restart would open, has its shard.

use std::collections::BTreeSet;

use ledger::{Feature, GroupId};

use super::Site;
use crate::group::open::shard_dir;
use crate::stop::StopReason;

impl Site {
    /// Whether a replica on this node has seen the level at which leftovers are freed.
    pub(super) fn sees_freeing_level(&self) -> bool {
        let replicas = self.replicas.borrow().clone();
        replicas.values().any(|it| it.with_ledger(|ledger| ledger.has(Feature::FreedReplicas)))
    }

    /// A folder that cannot be erased is tried again by the next call.
    pub(super) async fn free_leftovers(&self) -> Result<(), StopReason> {
        // A rebuild ends after its group has started, so rebuilds are read first.
        let mut live = self.responder.rebuilds.groups();
        live.extend(self.responder.hosts().iter().map(|host| host.id()));
        let roster = &self.peers.roster;
        let mut known = roster.left();
        known.extend(self.log.groups().into_iter().map(GroupId::from_bits));
        let (ended, kept): (Vec<GroupId>, Vec<GroupId>) = known.into_iter().partition(|group| {
            !live.contains(group) && (roster.has_left(*group) || !roster.has_group(*group))
        });
        live.extend(kept);
        let shards = ended.iter().flat_map(|group| group.shards());
        let unused: BTreeSet<u16> =
            shards.filter(|shard| !live.iter().any(|group| group.has(*shard))).collect();
        if unused.is_empty() {
            return Ok(());
        }
        // A restart must not open a group whose files are gone.
        self.keep_roster().await?;
        for group in ended.into_iter().filter(|group| roster.has_left(*group)) {
            let purged = self.log_of(group).purge_all().await;
            purged.map_err(|error| self.raft_failed(group, &error))?;
        }
        let mut has_deleted = false;
        for shard in unused {
            let dir = shard_dir(&self.config.data_dir, self.config.shards, shard);
            let parts = self.parts.clone();
            match self.offload.run(move || storage::store::erase(&parts, &dir)).await {
                Ok(true) => {
                    has_deleted = true;
                    tracing::info!(shard, "deleted the files of a replica that has moved");
                }
                Ok(false) => {}
                Err(error) => {
                    tracing::warn!(shard, %error, "cannot delete a moved replica's files");
                }
            }
        }
        // A node without groups hears of no erasure, so its active segment must not keep old entries.
        if has_deleted && live.is_empty() && self.responder.has_room() {
            self.log.rotate(Box::new(drop));
        }
        Ok(())
    }
}
