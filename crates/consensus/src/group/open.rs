//! Loads a group's shards from the newest checkpoint that all of them have.
//!
//! Durability rests on the log alone. So a group whose checkpoints are damaged, belong to other
//! groups, or end before its log begins has lost nothing that its peers lack. It is opened empty,
//! and refilled from its log or from a peer's checkpoint.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use ledger::{Books, GroupId, LEVEL_MAX, Ledger, Shards};
use storage::store::{self, Checkpoint, Checkpoints, Parts, StoreError};

use crate::config::NodeConfig;
use crate::failpoint::Plant;
use crate::group::checkpoint::{Mark, Meta};
use crate::group::state::GroupState;
use crate::node::OpenError;
use crate::offload::Offload;
use crate::raft::log_store::LogStore;
use crate::shard::{Shard, image};
use crate::stop::StopSwitch;

pub(crate) fn shard_dir(data_dir: &Path, shards: Shards, shard: u16) -> PathBuf {
    data_dir.join(if shard == shards.meta() { "meta".into() } else { format!("shard-{shard:02}") })
}

pub(crate) struct Folders {
    pub(crate) config: NodeConfig,
    pub(crate) parts: Parts,
    pub(crate) offload: Offload,
    pub(crate) stop: StopSwitch,
}

impl Folders {
    /// Blocks. No other group may have one of the shards open. If the node `has_left` the group, its
    /// checkpoints are expected to be gone.
    pub(crate) fn open(
        &self,
        group: GroupId,
        log: &LogStore,
        has_left: bool,
    ) -> Result<Arc<GroupState>, OpenError> {
        let purged = log.purge_point()?.map(|purged| purged.index);
        let labels =
            group.shards().map(|shard| self.labels(shard)).collect::<Result<Vec<_>, _>>()?;
        let mut common = labels.first().cloned().unwrap_or_default();
        common.retain(|meta| {
            meta.group == group && labels.iter().all(|labels| labels.contains(meta))
        });
        let state = |shards, mark| GroupState::new(group, shards, mark, self.config.meter.clone());

        while let Some(meta) = common.pop().filter(|meta| Some(meta.index()) >= purged) {
            let shards = group.shards().map(|shard| self.load(shard, &meta));
            if let Some(shards) = shards.collect::<Result<Option<_>, _>>()? {
                return Ok(state(shards, Some(Mark::new(meta, common.last().map(Meta::index)))));
            }
        }
        if (purged.is_some() && !has_left)
            || labels.iter().flatten().any(|meta| meta.group == group)
        {
            // Report the folder that is furthest behind.
            let newest = labels.iter().map(|labels| labels.last().map(Meta::index));
            if let Some((checkpoint, shard)) = newest.zip(group.shards()).min() {
                let dir = self.dir(shard).display().to_string();
                tracing::error!(shard, dir, checkpoint, purged, "no checkpoint can be used");
            }
        }
        let shards = group.shards().zip(labels).map(|(shard, labels)| {
            let opened = self.open_empty(shard, labels.is_empty());
            let checkpoints = opened.map_err(|error| OpenError::Store { shard, error })?;
            Ok(self.shard(Ledger::new(self.books(shard)), checkpoints))
        });
        Ok(state(shards.collect::<Result<_, OpenError>>()?, None))
    }

    /// The labels of a shard's checkpoints, oldest first; none if `CURRENT` is missing or damaged.
    fn labels(&self, shard: u16) -> Result<Vec<Meta>, OpenError> {
        let (files, dir) = (&*self.parts.files, self.dir(shard));
        let failed = |error| OpenError::Store { shard, error };
        if !files.list(&dir).map_err(failed)?.iter().any(|entry| entry.name == "CURRENT") {
            return Ok(Vec::new());
        }
        let named = match store::named_in(files, &dir) {
            Err(StoreError::Corrupt { .. }) => Vec::new(),
            named => named.map_err(failed)?,
        };
        let label = |checkpoint: &Checkpoint| match checkpoint.level {
            level if ledger::feature::is_known(level) => Ok(Meta::decode(&checkpoint.meta, shard)?),
            level => Err(failed(StoreError::Newer { level, level_max: LEVEL_MAX })),
        };
        named.iter().map(label).collect()
    }

    /// Loads a shard at one checkpoint, and discards a newer one. `None` if it is damaged.
    fn load(&self, shard: u16, meta: &Meta) -> Result<Option<Shard>, OpenError> {
        let (dir, failed) = (self.dir(shard), |error| OpenError::Store { shard, error });
        let is_wanted = |label: &Meta| label == meta || Plant::MixCheckpoints.is_on();
        if self.labels(shard)?.last().is_some_and(|newest| !is_wanted(newest)) {
            store::roll_back(&*self.parts.files, &dir).map_err(failed)?;
        }
        let (checkpoints, opened) = match image::open(&dir, self.parts.clone(), self.books(shard)) {
            Err(why @ StoreError::Rebuild { .. }) => {
                return self.set_aside(shard, &why).map(|_| None).map_err(failed);
            }
            opened => opened.map_err(failed)?,
        };
        for passed in &opened.passed_over {
            tracing::error!(shard, index = passed.log_index.0, why = %passed.why, "a bad checkpoint");
        }
        let Some((checkpoint, mut ledger)) = opened.image else { return Ok(None) };
        meta.resume(&mut ledger, &checkpoint);
        Ok(is_wanted(&Meta::decode(&checkpoint.meta, shard)?)
            .then(|| self.shard(ledger, checkpoints)))
    }

    /// Unusable checkpoints stay on disk until the next one replaces them.
    fn open_empty(&self, shard: u16, is_new: bool) -> Result<Checkpoints, StoreError> {
        let (dir, parts) = (self.dir(shard), self.parts.clone());
        if !is_new {
            return Checkpoints::open_anew(&dir, parts, &StoreError::Superseded);
        }
        match image::open(&dir, parts, self.books(shard)) {
            Err(why @ StoreError::Rebuild { .. }) => self.set_aside(shard, &why),
            opened => opened.map(|(checkpoints, _)| checkpoints),
        }
    }

    fn set_aside(&self, shard: u16, why: &StoreError) -> Result<Checkpoints, StoreError> {
        tracing::error!(shard, %why, "no checkpoint can be used");
        Checkpoints::open_anew(&self.dir(shard), self.parts.clone(), why)
    }

    fn shard(&self, ledger: Ledger, checkpoints: Checkpoints) -> Shard {
        Shard::new(ledger, checkpoints, self.config.products, self.offload, self.stop.clone())
    }

    const fn books(&self, shard: u16) -> Books {
        Books { shard, shards: self.config.shards }
    }

    fn dir(&self, shard: u16) -> PathBuf {
        shard_dir(&self.config.data_dir, self.config.shards, shard)
    }
}
