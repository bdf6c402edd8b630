//! Moves old history into the archive.
//!
//! One replica merges a run of its volumes, and [uploads](Checkpoints::upload) the result as an
//! object. Every replica then reads that object, compares it with its own volumes, and
//! [drops](Checkpoints::drop_archived) the archivable records that it finds there.
//!
//! If the store loses the object meanwhile, a replica that still has the records
//! [uploads them again](Checkpoints::upload_again), and the others [adopt](Checkpoints::adopt) that copy.
//!
//! **Invariant:** an object's name contains the digest of its bytes, and no object is ever deleted.
//! So two leaders, or a restored cluster and its original, cannot harm each other's objects.

use std::io;
use std::num::NonZeroU64;
use std::path::Path;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::encoding::{self, Magic};
use super::inspection::PIECE_LEN;
use super::volume::{self, PREFIX, Pack, Subtraction};
use super::{Checkpoints, Interval, LogIndex, LogTimeMs, Pace, StoreError, Volume, VolumeFacts};
use super::{Depth, Tiers, current, files};
use crate::failpoint::Failpoint;

const MAGIC: Magic = *b"PAYARCH";

/// Divides log time into the periods that are archived as a whole. Merges keep them apart, or old
/// records would keep moving into younger volumes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Periods {
    pub len_ms: NonZeroU64,
    /// The start of one period.
    pub origin: LogTimeMs,
}

impl Periods {
    /// The start of the period that contains a time.
    #[must_use]
    pub fn of(self, at: LogTimeMs) -> LogTimeMs {
        LogTimeMs(at.0.saturating_sub(at.0.saturating_sub(self.origin.0) % self.len_ms))
    }
}

/// An object in the archive: a volume with all records of a shard between two steps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Object {
    pub name: String,
    pub facts: VolumeFacts,
}

impl Object {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encoding::seal(MAGIC, self)
    }

    pub fn decode(bytes: &[u8]) -> Result<Self, StoreError> {
        encoding::unseal(MAGIC, bytes, Path::new("the log's description of an archive object"))
    }
}

impl Checkpoints {
    #[must_use]
    pub fn tiers(&self) -> &Tiers {
        &self.parts.tiers
    }

    /// Writes a run of volumes into a folder of the archive, and reads it back.
    pub fn upload(
        &self,
        run: &[Arc<Volume>],
        folder: &str,
        pace: &mut Pace<'_>,
    ) -> Result<Object, StoreError> {
        let interval = run.iter().map(|volume| volume.facts().interval).reduce(Interval::until);
        self.upload_as(run, interval, folder, pace)
    }

    fn upload_as(
        &self,
        run: &[Arc<Volume>],
        interval: Option<Interval>,
        folder: &str,
        pace: &mut Pace<'_>,
    ) -> Result<Object, StoreError> {
        let (files, tiers) = (&*self.parts.files, &self.parts.tiers);
        let pace: &mut Pace<'_> = &mut |bytes| !self.is_closed() && pace(bytes);
        tiers.request(&format!("{folder}/"), |store| store.prepare())?;
        // The merged file is removed once it is open, so closing never waits for an upload.
        let (facts, file) = {
            let _turn = self.turn("archiving")?;
            let number = self.state().take_number();
            let facts = volume::merge_as(
                files,
                &self.dir,
                run,
                (number, interval),
                self.parts.filter_of,
                pace,
            )?;
            let file = files.open(&self.dir.join(facts.file_name()))?;
            self.discard(&facts.file_name());
            (VolumeFacts { number: 0, ..facts }, file)
        };
        let Interval { first, last, .. } = facts.interval;
        let name = format!("{folder}/{:012}-{:012}-{:032x}", first.0, last.0, facts.file_digest);
        Failpoint::ArchiveMerged.hit();
        let mut fill = |to: &mut dyn io::Write| {
            files::pieces(facts.len, PIECE_LEN).try_for_each(|(offset, len)| {
                let mut piece = vec![0; len];
                let goes_on = pace(len as u64).then_some(()).ok_or(StoreError::GivenUp);
                goes_on
                    .and_then(|()| file.read_at(&mut piece, offset))
                    .map_err(io::Error::other)?;
                file.forget(offset, len as u64);
                to.write_all(&piece)
            })
        };
        let written = tiers.request(&name, |store| store.write(&name, &mut fill));
        written.map_err(|error| if pace(0) { error } else { StoreError::GivenUp })?;
        Failpoint::ArchiveUploaded.hit();
        let object = Object { name, facts };
        if !Failpoint::TrustUpload.hit() {
            tiers.download(&object, pace, |_| Ok(()))?;
        }
        Ok(object)
    }

    /// An object with a run's records and this interval, in place of one that is lost: the copy that is noted for
    /// them, or else a new one.
    pub fn upload_again(
        &self,
        run: &[Arc<Volume>],
        interval: Interval,
        folder: &str,
        depth: Depth,
        pace: &mut Pace<'_>,
    ) -> Result<Object, StoreError> {
        let (tiers, last) = (self.tiers(), run.last().ok_or(StoreError::Superseded)?);
        let digest = run.iter().map(|volume| volume.facts().digest).fold(0, u128::wrapping_add);
        if let Some(copy) =
            tiers.copy_of(folder, &VolumeFacts { interval, digest, ..*last.facts() })?
            && tiers.loss_of(&copy, depth, pace)?.is_none()
        {
            return Ok(copy);
        }
        let copy = self.upload_as(run, Some(interval), folder, pace)?;
        tiers.note_copy(&copy).map(|()| copy)
    }

    /// Makes the archived volume with a copy's records read them from that copy.
    ///
    /// # Errors
    /// [`StoreError::Superseded`] if there is no such volume.
    pub fn adopt(&self, copy: &Object, pack: Pack, pace: &mut Pace<'_>) -> Result<(), StoreError> {
        let _turn = self.turn("archiving")?;
        let key = |facts: &VolumeFacts| (facts.interval.last, facts.digest);
        let mut old = self.cold.named();
        old.retain(|it| it.is_archived() && key(it.facts()) == key(&copy.facts));
        if old.is_empty() {
            return Err(StoreError::Superseded);
        }
        let written = self.subtract(copy, None, pack, pace)?;
        self.replace(&old, &written, LogIndex(0))?.then_some(()).ok_or(StoreError::Superseded)
    }

    /// Drops an object's archivable records from the checkpoints at or after step `logged`, which
    /// recorded the object. Earlier checkpoints keep their files, because replaying the steps up to
    /// that one may need them. The object must be the oldest that this replica has not dropped.
    ///
    /// # Errors
    /// [`StoreError::Superseded`] if there is no such checkpoint, or the volumes changed meanwhile.
    pub fn drop_archived(
        &self,
        object: &Object,
        logged: LogIndex,
        pack: Pack,
        pace: &mut Pace<'_>,
    ) -> Result<(), StoreError> {
        let _turn = self.turn("archiving")?;
        let is_covered = self.newest().is_some_and(|newest| newest.log_index >= logged);
        let mut own = self.cold.named();
        own.retain(|it| {
            !it.is_archived() && it.facts().interval.first <= object.facts.interval.last
        });
        if !is_covered || own.is_empty() {
            return Err(StoreError::Superseded);
        }
        let written = self.subtract(object, Some(&own), pack, pace)?;
        Failpoint::ArchiveCompared.hit();
        self.replace(&own, &written, logged)?.then_some(()).ok_or(StoreError::Superseded)
    }

    /// Writes the volumes that are left of `own`, or of the object itself, without the object's
    /// archivable records.
    fn subtract(
        &self,
        object: &Object,
        own: Option<&[Arc<Volume>]>,
        pack: Pack,
        pace: &mut Pace<'_>,
    ) -> Result<Vec<VolumeFacts>, StoreError> {
        let pace: &mut Pace<'_> = &mut |bytes| !self.is_closed() && pace(bytes);
        let numbers @ [copy, archived, rest] = [(); 3].map(|()| self.state().take_number());
        let written = self.copy(object, copy, pace).and_then(|copy| {
            Failpoint::ArchiveDownloaded.hit();
            let (parts, dir, name) = (&self.parts, &self.dir, &object.name);
            let itself = [Arc::clone(&copy)];
            let own = own.unwrap_or(&itself);
            let subtraction = Subtraction { parts, dir, own, object: copy, name, pack };
            let [archived, rest] = subtraction.write([archived, rest], pace)?;
            Ok(if rest.records == 0 { vec![archived] } else { vec![archived, rest] })
        });
        let is_kept = |number| written.iter().flatten().any(|facts| facts.number == number);
        for file in self.parts.files.list(&self.dir)? {
            let number = current::number_of(&file.name).filter(|_| file.name.starts_with(PREFIX));
            if number.is_some_and(|number| numbers.contains(&number) && !is_kept(number)) {
                self.discard(&file.name);
            }
        }
        written
    }

    /// Downloads an object into an unnamed volume.
    fn copy(
        &self,
        object: &Object,
        number: u64,
        pace: &mut Pace<'_>,
    ) -> Result<Arc<Volume>, StoreError> {
        let facts = VolumeFacts { number, ..object.facts };
        let mut file = self.parts.files.create(&self.dir.join(facts.file_name()))?;
        self.parts.tiers.download(object, pace, |piece| {
            file.write(piece)?;
            // Gigabytes of dirty pages would delay the log's syncs.
            file.sync()?;
            file.forget();
            Ok(())
        })?;
        self.parts.open_volume(&self.dir, &facts)
    }
}

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests;
