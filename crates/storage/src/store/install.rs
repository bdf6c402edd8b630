//! Installs a snapshot: receives it in chunks, verifies all of it, and then publishes it in
//! `CURRENT`.
//!
//! The files are staged in `incoming/`, together with their offer. A transfer with the same offer
//! resumes where it stopped, even after a restart. A different offer clears the directory. Volumes
//! that the shard already has are not sent again. The shard's own state changes only in the last
//! step, atomically.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use xxhash_rust::xxh3::Xxh3;

use super::{
    Checkpoint, Checkpoints, Chunk, FileNumber, FileReader, FileWriter, Files, Offer, PAGE_LEN_MAX,
    Pages, PagesFacts, Published, StoreError, Volume, VolumeFacts,
    checkpoints::{self, Awaited, Turn},
    current,
    files::{self, read_through},
    pages::{self, FRAME_HEAD_LEN, Generation, PagesWriter},
    snapshot,
};
use crate::failpoint::Failpoint;

pub(super) const DIR_NAME: &str = "incoming";
const OFFER_NAME: &str = "OFFER";

/// The receiving side of a transfer. If it is dropped early, the received data stays on disk.
pub struct Install<'a> {
    checkpoints: &'a Checkpoints,
    _turn: Turn<'a>,
    offer: Offer,
    dir: PathBuf,
    incoming: Vec<Incoming>,
    open: Option<(FileNumber, Box<dyn FileWriter>)>,
}

struct Incoming {
    file: FileNumber,
    len: u64,
    received: u64,
    /// An identical volume that the shard already has.
    held: Option<Arc<Volume>>,
}

/// The next range that the receiver needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wanted {
    pub file: FileNumber,
    pub offset: u64,
    /// The number of bytes left in the file.
    pub len: u64,
}

impl Checkpoints {
    /// Starts or resumes receiving a snapshot. Only one can be in progress.
    pub fn install(&self, offer: Offer) -> Result<Install<'_>, StoreError> {
        let turn = self.turn("install")?;
        self.drop_earlier_spills();
        let (files, dir) = (&*self.parts.files, self.dir.join(DIR_NAME));
        prepare(files, &dir, &offer)?;
        // Hold the lock, so that no merge replaces these volumes before they are marked as awaited.
        let mut state = self.state();
        let volumes = self.cold.named();
        let held = |facts: &VolumeFacts| {
            volumes.iter().find(|volume| volume.facts().is_same_file(facts)).cloned()
        };
        let held: Vec<_> = offer.checkpoint.volumes.iter().map(held).collect();
        let numbers = held.iter().flatten().map(|volume| volume.facts().number);
        let upto = offer.checkpoint.log_index;
        state.awaited = Some(Awaited { upto, volumes: numbers.collect() });
        drop(state);
        let held = std::iter::once(None).chain(held);
        let staged = files.list(&dir)?;
        let mut incoming = Vec::new();
        for (offered, held) in offer.files().zip(held) {
            let name = file_name(offered.file);
            let received = staged.iter().find(|entry| entry.name == name).map(|entry| entry.len);
            let usable = received.filter(|received| (1..=offered.len).contains(received));
            if received != usable {
                files.remove(&dir.join(name))?;
            }
            let received = usable.unwrap_or(0);
            incoming.push(Incoming { file: offered.file, len: offered.len, received, held });
        }
        Ok(Install { checkpoints: self, _turn: turn, offer, dir, incoming, open: None })
    }
}

impl Install<'_> {
    /// The first missing range. `None` if everything has arrived.
    #[must_use]
    pub fn wanted(&self) -> Option<Wanted> {
        let mut missing = self.incoming.iter().filter(|incoming| incoming.held.is_none());
        let incoming = missing.find(|incoming| incoming.received < incoming.len)?;
        let Incoming { file, len, received, .. } = *incoming;
        Some(Wanted { file, offset: received, len: len.saturating_sub(received) })
    }

    /// Stores a chunk. A duplicate or out-of-order chunk is ignored. A damaged one is refused, and
    /// stays wanted.
    pub fn write(&mut self, chunk: &Chunk) -> Result<(), StoreError> {
        let Some(wanted) = self.wanted() else {
            return Ok(());
        };
        let (path, len) = (self.dir.join(file_name(chunk.file)), chunk.bytes.len() as u64);
        if !chunk.is_intact() {
            let what = "a chunk was damaged in transit";
            return Err(StoreError::Corrupt { path, offset: chunk.offset, what });
        }
        if (chunk.file, chunk.offset) != (wanted.file, wanted.offset) || len > wanted.len {
            return Ok(());
        }
        self.append(&path, wanted, &chunk.bytes)
    }

    /// Verifies every file, lets the caller verify the image, and makes the snapshot the only
    /// checkpoint. A file that does not match the offer is dropped, and resuming the install
    /// fetches only that file.
    pub fn finish<T>(
        mut self,
        attempt: impl FnOnce(&Checkpoint, &mut Pages<'_>) -> Result<T, StoreError>,
    ) -> Result<(Published, T), StoreError> {
        if self.wanted().is_some() {
            return Err(StoreError::Refused { what: "not all of the snapshot was received" });
        }
        self.open = None;
        let Checkpoints { dir, parts, .. } = self.checkpoints;
        self.check_volumes()?;
        let number = self.checkpoints.state().take_number();
        let path = dir.join(current::dir_name(number));
        let written = self.write_generation(&path, number, attempt);
        let (checkpoint, image) = written.inspect_err(|_| pages::remove(&*parts.store, &path))?;
        parts.files.sync_dir(dir)?;
        let volumes = self.open_volumes(&checkpoint)?;

        let mut state = self.checkpoints.state();
        let mut held = self.incoming.iter().filter_map(|incoming| incoming.held.as_ref());
        let newest = state.manifest.newest();
        let is_behind = newest.is_some_and(|newest| newest.log_index > checkpoint.log_index);
        let is_named = |facts| newest.is_some_and(|newest| newest.volumes.contains(facts));
        if is_behind || !held.all(|held| is_named(held.facts())) {
            drop(state);
            self.discard(&checkpoint);
            return Err(StoreError::Superseded);
        }
        let mut manifest = state.manifest.clone();
        manifest.checkpoints = vec![checkpoint.clone()];
        state.installs = state.installs.saturating_add(1);
        state.awaited = None;
        Failpoint::SnapshotInstalled.hit();
        self.checkpoints.publish(state, manifest, volumes)?;
        Failpoint::SnapshotNamed.hit();
        if let Err(error) = files::remove_tree(&*parts.files, &self.dir) {
            tracing::warn!(%error, "a received snapshot stays until the next one");
        }
        let purge_upto = Some(checkpoint.log_index);
        Ok((Published { checkpoint, purge_upto }, image))
    }

    /// Opens the received volumes, and reuses those that are already open.
    fn open_volumes(&self, checkpoint: &Checkpoint) -> Result<Vec<Arc<Volume>>, StoreError> {
        let Checkpoints { dir, parts, .. } = self.checkpoints;
        let volumes = self.incoming.iter().skip(1).zip(&checkpoint.volumes);
        let open = |(incoming, facts): (&Incoming, &VolumeFacts)| match &incoming.held {
            Some(held) => Ok(held.clone()),
            None => parts.open_volume(dir, facts),
        };
        volumes.map(open).collect()
    }

    /// Removes the files of a checkpoint that will not be published.
    fn discard(&self, checkpoint: &Checkpoint) {
        let Checkpoints { dir, parts, .. } = self.checkpoints;
        pages::remove(&*parts.store, &dir.join(checkpoint.dir_name()));
        for (incoming, facts) in self.incoming.iter().skip(1).zip(&checkpoint.volumes) {
            if incoming.held.is_none() {
                self.checkpoints.discard(&facts.file_name());
            }
        }
    }

    fn append(&mut self, path: &Path, wanted: Wanted, bytes: &[u8]) -> Result<(), StoreError> {
        let files = &*self.checkpoints.parts.files;
        let mut writer = match self.open.take() {
            Some((file, writer)) if file == wanted.file => writer,
            _ if wanted.offset == 0 => files.create(path)?,
            _ => files.append(path)?,
        };
        writer.write(bytes)?;
        let len = bytes.len() as u64;
        if len == wanted.len {
            writer.sync()?;
        } else {
            self.open = Some((wanted.file, writer));
        }
        let incoming = self.incoming.iter_mut().find(|incoming| incoming.file == wanted.file);
        if let Some(incoming) = incoming {
            incoming.received = incoming.received.saturating_add(len);
        }
        Ok(())
    }

    /// Checks each received volume against its digest in the offer.
    fn check_volumes(&self) -> Result<(), StoreError> {
        let files = &*self.checkpoints.parts.files;
        for (incoming, facts) in self.received_volumes() {
            let path = self.dir.join(file_name(incoming.file));
            let mut hash = Xxh3::new();
            read_through(&*files.open(&path)?, |bytes| hash.update(bytes))?;
            if hash.digest128() != facts.file_digest {
                return Err(self.drop_file(incoming.file));
            }
        }
        Ok(())
    }

    fn received_volumes(&self) -> impl Iterator<Item = (&Incoming, &VolumeFacts)> {
        let volumes = self.incoming.iter().skip(1).zip(&self.offer.checkpoint.volumes);
        volumes.filter(|(incoming, _)| incoming.held.is_none())
    }

    /// Removes a received file that does not match the offer, and returns the error to report.
    fn drop_file(&self, file: FileNumber) -> StoreError {
        let path = self.dir.join(file_name(file));
        match self.checkpoints.parts.files.remove(&path) {
            Err(error) => error,
            Ok(()) => {
                let what = "the received file is not what was offered";
                StoreError::Corrupt { path, offset: 0, what }
            }
        }
    }

    /// Writes the received pages into a generation, lets the caller read it, and moves the received
    /// volumes into place.
    fn write_generation<T>(
        &self,
        path: &Path,
        number: u64,
        attempt: impl FnOnce(&Checkpoint, &mut Pages<'_>) -> Result<T, StoreError>,
    ) -> Result<(Checkpoint, T), StoreError> {
        let parts = &self.checkpoints.parts;
        let facts = match self.copy_pages(path) {
            Err(StoreError::Corrupt { .. }) => return Err(self.drop_file(FileNumber(0))),
            facts => facts?,
        };
        let mut checkpoint = Checkpoint { number, pages: facts, ..self.offer.checkpoint.clone() };
        self.number_volumes(&mut checkpoint.volumes);
        let generation = Generation::open(&parts.store, path.to_path_buf(), facts.seal)?;
        let image = checkpoints::read_image(&generation, path, &checkpoint, attempt)?;
        drop(generation);
        for (incoming, facts) in self.incoming.iter().skip(1).zip(&checkpoint.volumes) {
            if incoming.held.is_none() {
                let named = self.checkpoints.dir.join(facts.file_name());
                parts.files.rename(&self.dir.join(file_name(incoming.file)), &named)?;
            }
        }
        Ok((checkpoint, image))
    }

    /// Gives each volume its local number: the existing one if it was already here, or else a new
    /// one.
    fn number_volumes(&self, volumes: &mut [VolumeFacts]) {
        let mut state = self.checkpoints.state();
        for (facts, incoming) in volumes.iter_mut().zip(self.incoming.iter().skip(1)) {
            let held = incoming.held.as_ref().map(|volume| volume.facts().number);
            facts.number = held.unwrap_or_else(|| state.take_number());
        }
    }

    /// Copies the stream of pages into a generation, and checks that they match the offer.
    fn copy_pages(&self, path: &Path) -> Result<PagesFacts, StoreError> {
        let parts = &self.checkpoints.parts;
        let staged = self.dir.join(file_name(FileNumber(0)));
        let len = self.offer.checkpoint.pages.stream_len;
        let mut writer = PagesWriter::create(&*parts.store, path)?;
        if len > 0 {
            let file = parts.files.open(&staged)?;
            let mut offset = 0;
            while offset < len {
                offset = copy_page(&*file, offset, &staged, &mut writer)?;
            }
        }
        let facts = writer.finish()?;
        if facts.are_same_pages(&self.offer.checkpoint.pages) {
            return Ok(facts);
        }
        let what = "the pages are not those that were offered";
        Err(StoreError::Corrupt { path: staged, offset: 0, what })
    }
}

/// Copies the page at an offset, and returns where the next one begins.
fn copy_page(
    file: &dyn FileReader,
    offset: u64,
    path: &Path,
    writer: &mut PagesWriter,
) -> Result<u64, StoreError> {
    let what = "a page does not decode";
    let corrupt = || StoreError::Corrupt { path: path.to_path_buf(), offset, what };
    let mut head = [0; FRAME_HEAD_LEN];
    file.read_at(&mut head, offset).map_err(|_| corrupt())?;
    let (key_len, value_len) = snapshot::frame_lens(head);
    let len = key_len.saturating_add(value_len);
    if len > PAGE_LEN_MAX {
        return Err(corrupt());
    }
    let mut key = vec![0; len];
    let offset = offset.saturating_add(FRAME_HEAD_LEN as u64);
    file.read_at(&mut key, offset).map_err(|_| corrupt())?;
    let value = key.split_off(key_len);
    writer.put(key, value)?;
    Ok(offset.saturating_add(len as u64))
}

/// Prepares the staging directory for this offer, and clears it if it held another.
fn prepare(files: &dyn Files, dir: &Path, offer: &Offer) -> Result<(), StoreError> {
    let offer = offer.encode();
    if staged_offer(files, dir)? == offer {
        return Ok(());
    }
    files::remove_tree(files, dir)?;
    files.create_dir(dir)?;
    let mut file = files.create(&dir.join(OFFER_NAME))?;
    file.write(&offer)?;
    file.sync()?;
    files.sync_dir(dir)
}

/// The bytes of the offer in the staging directory. Empty if there is none.
pub(super) fn staged_offer(files: &dyn Files, dir: &Path) -> Result<Vec<u8>, StoreError> {
    let mut staged = Vec::new();
    if files.list(dir)?.iter().any(|entry| entry.name == OFFER_NAME) {
        read_through(&*files.open(&dir.join(OFFER_NAME))?, |bytes| {
            staged.extend_from_slice(bytes);
        })?;
    }
    Ok(staged)
}

fn file_name(file: FileNumber) -> String {
    format!("file-{:04}", file.0)
}

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests;
