//! The cluster's feature level, which a gateway never guesses.
//!
//! Nodes serve only from the floor on, so a gateway asks only for features above it. The level only rises, so the gateway's copy of
//! the directory can prove that a feature is in force, but never that it is not: the copy may be unread or old. In that case the
//! gateway asks. Any group can answer, so payments do not wait for the meta group.

use std::collections::BTreeSet;

use futures::future::select_ok;
use ledger::Slot;
use ledger::feature::{Feature, LEVEL_FLOOR};
use runtime::Instant;
use tonic::Status;
use wire::proto::cluster::DirectoryQuestion;
use wire::proto::cluster::read_request::Question;
use wire::{Failure, status};

use super::{Ask, Reads};

impl Reads {
    /// A level that is certainly in force. The cluster's may be higher.
    pub(crate) fn known_level(&self) -> u32 {
        self.known.get().level().max(LEVEL_FLOOR)
    }

    /// Whether a feature is known to be in force. Use it only where doing without the feature is always right.
    pub(crate) fn knows(&self, feature: Feature) -> bool {
        feature.is_on_at(self.known_level())
    }

    /// Whether [`ledger::Directory::has_only_local_envelopes`] is known to hold.
    pub(crate) fn has_only_local_envelopes(&self) -> bool {
        self.known.get().has_only_local_envelopes()
    }

    /// Unless the feature is known to be in force, this is the first answer from the meta group or the slots' shards.
    pub async fn has(
        &self,
        feature: Feature,
        slots: &[Slot],
        deadline: Instant,
    ) -> Result<bool, Status> {
        if self.knows(feature) {
            return Ok(true);
        }
        let shards = self.router.shards();
        let groups: BTreeSet<u16> =
            slots.iter().map(|slot| shards.shard(*slot)).chain([shards.meta()]).collect();
        let asks: Vec<_> =
            groups.into_iter().map(|group| Box::pin(self.level_of(group, deadline))).collect();
        Ok(feature.is_on_at(select_ok(asks).await?.0))
    }

    /// Fails with `LEVEL_TOO_LOW` unless a feature is in force. A leader of the last release would reject its requests for good.
    pub async fn require(&self, feature: Feature, deadline: Instant) -> Result<(), Status> {
        if self.has(feature, &[], deadline).await? {
            return Ok(());
        }
        Err(status::failure(Failure::LevelTooLow, None))
    }

    async fn level_of(&self, group: u16, deadline: Instant) -> Result<u32, Status> {
        // Every reply carries the level. This question has an empty page for its answer.
        let question = Question::Directory(DirectoryQuestion { after: u64::MAX, limit: 1 });
        let link = self.group_link(group);
        Ok(self.ask(Ask { link, stale_ok: false, question, deadline }).await?.level)
    }
}
