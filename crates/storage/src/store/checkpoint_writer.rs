//! Writes a checkpoint: first the pages, then a directory sync for them and the volumes, then
//! `CURRENT`.

use super::{
    Checkpoint, Checkpoints, LogIndex, META_LEN_MAX, Published, StoreError,
    checkpoints::{self, Turn},
    current::{self, GENERATIONS_MAX},
    pages::{self, PagesWriter},
};

/// A checkpoint being written. If it is dropped before it is published, its files are removed.
pub struct CheckpointWriter<'a> {
    checkpoints: &'a Checkpoints,
    _turn: Turn<'a>,
    number: u64,
    installs: u64,
    pages: Option<PagesWriter>,
    is_published: bool,
}

/// The caller's description of a finished checkpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    /// Last log entry whose effect is in the image.
    pub log_index: LogIndex,
    /// Opaque bytes stored with the checkpoint.
    pub meta: Vec<u8>,
    pub records: u64,
    /// The digest of those records.
    pub digest: u128,
    /// The feature level of the pages' encoding.
    pub level: u32,
}

impl Checkpoints {
    /// Starts a checkpoint. Only one can be in progress. All history up to its image must already
    /// be [spilled](Self::spill), and later history may be spilled meanwhile.
    pub fn begin(&self) -> Result<CheckpointWriter<'_>, StoreError> {
        let turn = self.turn("checkpoint")?;
        let (number, installs) = {
            let mut state = self.state();
            (state.take_number(), state.installs)
        };
        let path = self.dir.join(current::dir_name(number));
        Ok(CheckpointWriter {
            checkpoints: self,
            _turn: turn,
            number,
            installs,
            pages: Some(PagesWriter::create(&*self.parts.store, &path)?),
            is_published: false,
        })
    }
}

impl CheckpointWriter<'_> {
    /// Adds a page of the image, typically tens of KiB. Keys may come in any order, but must be
    /// unique.
    pub fn page(&mut self, key: Vec<u8>, value: Vec<u8>) -> Result<(), StoreError> {
        self.pages.as_mut().ok_or(StoreError::Stopped)?.put(key, value)
    }

    /// Syncs the checkpoint and publishes it, with the volumes up to its log index. It must not be
    /// older than the newest checkpoint.
    pub fn finish(mut self, summary: Summary) -> Result<Published, StoreError> {
        let Summary { log_index, meta, records, digest, level } = summary;
        let len = meta.len();
        if len > META_LEN_MAX {
            return Err(StoreError::TooLong { what: "the meta", len, len_max: META_LEN_MAX });
        }
        let Checkpoints { dir, parts, cold, .. } = self.checkpoints;
        let pages = self.pages.take().ok_or(StoreError::Stopped)?.finish()?;
        parts.files.sync_dir(dir)?;

        let mut state = self.checkpoints.state();
        let is_behind = state.manifest.newest().is_some_and(|newest| newest.log_index > log_index);
        if is_behind || state.installs != self.installs {
            return Err(StoreError::Superseded);
        }
        state.awaited = state.awaited.take().filter(|awaited| awaited.upto > log_index);
        let (named, spilled) = cold.named_and_spilled();
        let before = spilled.iter().take_while(|volume| volume.facts().interval.last <= log_index);
        let volumes = named.iter().chain(before).map(|volume| *volume.facts()).collect();
        let number = self.number;
        let checkpoint =
            Checkpoint { number, log_index, meta, records, digest, pages, volumes, level };
        let mut manifest = state.manifest.clone();
        manifest.checkpoints.push(checkpoint.clone());
        let excess = manifest.checkpoints.len().saturating_sub(GENERATIONS_MAX);
        manifest.checkpoints.drain(..excess);
        let purge_upto = checkpoints::purge_upto(&manifest);
        self.checkpoints.publish(state, manifest, [named, spilled].concat())?;
        self.is_published = true;
        Ok(Published { checkpoint, purge_upto })
    }
}

impl Drop for CheckpointWriter<'_> {
    fn drop(&mut self) {
        let Checkpoints { dir, parts, .. } = self.checkpoints;
        if self.is_published || self.checkpoints.state().has_failed() {
            return;
        }
        drop(self.pages.take());
        pages::remove(&*parts.store, &dir.join(current::dir_name(self.number)));
    }
}
