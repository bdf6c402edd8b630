//! Draining: a drained node transfers its leaderships, accepts no new ones, and campaigns only as a
//! [last resort](crate::peers::fitness).
//!
//! It keeps voting and replicating. A marker file in the data directory preserves the drain across
//! restarts. An operator's drain and a drain for a restart have separate files. So a rolling
//! restart ends only its own drains, and can find those that it left behind.

use std::fmt::Debug;
use std::path::Path;
use std::sync::Arc;

use futures::future::BoxFuture;
use openraft::ServerState;
use openraft::async_runtime::WatchReceiver;
use storage::store::{Files, StoreError};

use super::{Node, Site};
use crate::failpoint::Operation;
use crate::stop::StopReason;
use crate::transport::Lane;

/// The marker files for an operator's drain and for a restart.
const BY_WISH: &str = "DRAINED";
const FOR_RESTART: &str = "RESTARTING";

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DrainError {
    /// Give the shard another replica, or start or undrain the others first.
    #[error("no other node may lead shard {0}")]
    NoHeir(u16),
    /// The marker file could not be written. See the node's log.
    #[error("the drain marker could not be written")]
    NotKept,
}

/// Which marker files exist.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Marks {
    by_wish: bool,
    for_restart: bool,
}

impl Node {
    /// Whether the node is drained, for either reason.
    #[must_use]
    pub fn is_drained(&self) -> bool {
        *self.0.responder.is_drained.borrow()
    }

    #[must_use]
    pub fn is_restarting(&self) -> bool {
        *self.0.responder.is_restarting.borrow()
    }

    /// Sets an operator's drain, or clears both kinds of drain. Returns whether anything changed.
    ///
    /// # Errors
    /// If a group would lose its only possible leader, or the disk fails.
    pub fn set_drained(&self, is_drained: bool) -> BoxFuture<'_, Result<bool, DrainError>> {
        Box::pin(async move {
            let change = move |marks: Marks| Marks {
                by_wish: is_drained,
                for_restart: marks.for_restart && is_drained,
            };
            self.0.remark(is_drained, change).await
        })
    }

    /// Sets or clears only the drain for a restart. Returns whether anything changed.
    ///
    /// # Errors
    /// As [`Node::set_drained`].
    pub fn set_restarting(&self, is_restarting: bool) -> BoxFuture<'_, Result<bool, DrainError>> {
        Box::pin(async move {
            let change = move |marks: Marks| Marks { for_restart: is_restarting, ..marks };
            self.0.remark(is_restarting, change).await
        })
    }
}

impl Site {
    /// Restores the drain state from the marker files.
    pub(super) async fn recall_drain(&self) -> Result<(), StopReason> {
        let (files, dir) = (Arc::clone(&self.parts.files), self.config.data_dir.clone());
        let marks = self.offload.run(move || Marks::read(&*files, &dir)).await;
        let marks =
            marks.map_err(|error| self.refuse(StopReason::Roster { error: Arc::new(error) }))?;
        self.obey(marks);
        Ok(())
    }

    async fn remark(
        &self,
        drains: bool,
        change: impl FnOnce(Marks) -> Marks + Send + 'static,
    ) -> Result<bool, DrainError> {
        // Skip the check if the node is already drained, so that a retry succeeds.
        if drains
            && !*self.responder.is_drained.borrow()
            && let Some(shard) = self.shard_without_successor()
        {
            return Err(DrainError::NoHeir(shard));
        }
        let (asked, kept) = if drains {
            (Operation::DrainAsked, Operation::DrainWritten)
        } else {
            (Operation::UndrainAsked, Operation::UndrainWritten)
        };
        asked.reached();
        let (files, dir) = (Arc::clone(&self.parts.files), self.config.data_dir.clone());
        let written = self.offload.run(move || {
            let before = Marks::read(&*files, &dir)?;
            let after = change(before);
            after.write(&*files, &dir, before)?;
            Ok((before, after))
        });
        let (before, after) = written.await.map_err(|error: StoreError| {
            tracing::error!(%error, "cannot write the drain marker");
            DrainError::NotKept
        })?;
        kept.reached();
        self.obey(after);
        Ok(before != after)
    }

    fn obey(&self, marks: Marks) {
        self.responder.is_restarting.send_replace(marks.for_restart);
        self.responder.is_drained.send_replace(marks.by_wish || marks.for_restart);
    }

    /// A shard that this node leads and that no other node may lead.
    fn shard_without_successor(&self) -> Option<u16> {
        let hosts = self.responder.hosts();
        let alone = hosts.iter().find(|host| {
            let metrics = host.raft.metrics();
            let metrics = metrics.borrow_watched();
            let mut others = metrics
                .membership_config
                .voter_ids()
                .filter(|voter| *voter != self.config.node_id)
                .map(|voter| self.peers.link(voter));
            metrics.state == ServerState::Leader
                && !others.any(|link| link.is_up(Lane::Control) && link.may_lead())
        });
        alone.map(|host| host.id().first())
    }
}

impl Marks {
    fn read(files: &dyn Files, dir: &Path) -> Result<Self, StoreError> {
        let listed = files.list(dir)?;
        let has = |name| listed.iter().any(|entry| entry.name == name);
        Ok(Self { by_wish: has(BY_WISH), for_restart: has(FOR_RESTART) })
    }

    fn write(self, files: &dyn Files, dir: &Path, before: Self) -> Result<(), StoreError> {
        let marks = [
            (BY_WISH, before.by_wish, self.by_wish),
            (FOR_RESTART, before.for_restart, self.for_restart),
        ];
        for (name, was, is) in marks {
            match (was, is) {
                (false, true) => files.create(&dir.join(name))?.sync()?,
                (true, false) => files.remove(&dir.join(name))?,
                (true, true) | (false, false) => {}
            }
        }
        if self == before { Ok(()) } else { files.sync_dir(dir) }
    }
}
