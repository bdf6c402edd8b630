//! The cluster's feature level, which a gateway never guesses.
//!
//! The level only rises, so the gateway's copy of the directory can prove that a level is in force, but never that it is
//! not: the copy may be unread or old. In that case the gateway asks. Any group can answer, so payments do not wait for
//! the meta group.

use std::collections::BTreeSet;

use futures::future::select_ok;
use ledger::Slot;
use ledger::feature::{Feature, LEVEL_FIRST};
use runtime::Instant;
use tonic::Status;
use wire::proto::cluster::DirectoryQuestion;
use wire::proto::cluster::read_request::Question;
use wire::{Failure, status};

use super::{Ask, Reads};

impl Reads {
    /// Whether a feature is known to be in force without asking. `false` does not mean that it is not.
    pub(crate) fn is_proven(&self, feature: Feature) -> bool {
        self.known.get().has(feature)
    }

    /// Like [`Self::is_proven`], for [`ledger::Directory::has_only_local_envelopes`].
    pub(crate) fn has_only_local_envelopes(&self) -> bool {
        self.known.get().has_only_local_envelopes()
    }

    /// A level that correctly tells whether `feature` is in force. Unless the feature is already
    /// proven, this is the first answer from the meta group or the slots' shards.
    pub(crate) async fn level(
        &self,
        feature: Feature,
        slots: &[Slot],
        deadline: Instant,
    ) -> Result<u32, Status> {
        let known = self.known.get().level();
        if feature.is_on_at(known) {
            return Ok(known);
        }
        let shards = self.router.shards();
        let groups: BTreeSet<u16> =
            slots.iter().map(|slot| shards.shard(*slot)).chain([shards.meta()]).collect();
        let asks: Vec<_> =
            groups.into_iter().map(|group| Box::pin(self.level_of(group, deadline))).collect();
        Ok(select_ok(asks).await?.0)
    }

    pub(crate) async fn has(
        &self,
        feature: Feature,
        slots: &[Slot],
        deadline: Instant,
    ) -> Result<bool, Status> {
        Ok(feature.is_on_at(self.level(feature, slots, deadline).await?))
    }

    /// Fails with `LEVEL_TOO_LOW` unless a feature is in force.
    pub(crate) async fn require(&self, feature: Feature, deadline: Instant) -> Result<(), Status> {
        if self.has(feature, &[], deadline).await? {
            return Ok(());
        }
        Err(status::failure(Failure::LevelTooLow, None))
    }

    async fn level_of(&self, group: u16, deadline: Instant) -> Result<u32, Status> {
        // Every reply carries the level. Nodes of every release answer this question, with an empty page.
        let question = Question::Directory(DirectoryQuestion { after: u64::MAX, limit: 1 });
        let link = self.group_link(group);
        let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
        let of_older_node =
            if reply.level_2_since_ms.is_some() { Feature::Lists.level() } else { LEVEL_FIRST };
        Ok(reply.level.max(of_older_node))
    }
}
