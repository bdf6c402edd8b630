//! The write-ahead log: one stream for all groups of a node, with a single owner.
//!
//! Requests are collected in a frame in memory, and [`Wal::commit`] writes it with one write and
//! one sync. This type reads no clock and holds no lock during IO.
//!
//! **Invariants.** A frame is written only after the previous frame's sync has returned. After the
//! first failed write or sync, every commit fails. A segment is unlinked only when a frame in a
//! later one is synced.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, atomic::AtomicU32},
};

use bytes::Bytes;

use super::{
    disk::{Disk, NamedFile},
    entry_cache::{Change, EntryCache, Place},
    error::{LogError, Misuse},
    failure::Failure,
    format::{DiskId, FRAME_LEN, FrameHead, Head, Kind, Record},
    housekeeping::{BackgroundHousekeeping, Housekeeping, InlineHousekeeping, SegmentFactory},
    index::{Index, OpenSegment},
    recovery::{Recovered, restore},
    segment::Retained,
    standing::Standing,
};
use crate::failpoint::Failpoint;

#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// The full size of a segment, and the unit in which purged space is freed. The default of 64
    /// MiB is zeroed in a fraction of a second.
    pub segment_bytes: u64,
    /// The size of the cache of recent entries, for all groups together, so that replication reads
    /// no disk unless a follower lags. Each entry counts as a little more than its body.
    pub cache_bytes: u64,
}

impl Default for Options {
    fn default() -> Self {
        Self { segment_bytes: 64 << 20, cache_bytes: 64 << 20 }
    }
}

/// The maximum segment size, because offsets in the index have 32 bits. A larger frame still gets a
/// segment of its own size.
const SEGMENT_BYTES_MAX: u64 = 1 << 30;

/// A larger frame accepts no more entries. With one more request it still fits a 32-bit length.
const FRAME_BYTES_MAX: u64 = 1 << 30;

/// An entry's memory overhead: the `Bytes` handle, the stamp and the position.
const CACHED_ENTRY_BYTES: u64 = 64;

/// The frame buffer shrinks to this size after a larger frame.
const FRAME_BUFFER_BYTES_MAX: usize = 16 << 20;

/// The segment that is being written.
pub(crate) struct Active {
    pub(crate) number: u32,
    pub(crate) file: NamedFile,
    /// Where the next frame goes.
    pub(crate) end: u64,
    /// How far the file is zeroed.
    pub(crate) len: u64,
}

pub struct Wal<D: Disk> {
    disk: Arc<D>,
    options: Options,
    salt: u64,
    house: Box<dyn Housekeeping>,
    failure: Arc<Failure>,
    index: Arc<Index>,
    /// Each group's durable state.
    groups: BTreeMap<u32, Standing>,
    retained: Retained,
    active: Active,
    /// The number of the next frame.
    sequence: u64,
    /// Bytes of log up to the end of the active segment's last frame, on the scale of
    /// [`OpenSegment::start`].
    stream_end: u64,
    /// The frame being built, with space reserved for its header.
    frame: Vec<u8>,
    /// The frame's changes, to apply once it is synced.
    pending: Vec<(u32, Change)>,
    /// The position of each appended entry, relative to the start of the frame.
    places: Vec<Place>,
    /// A segment may have become removable.
    is_untidy: bool,
    /// The frame being built is the last of the active segment.
    ends_segment: bool,
    pub(crate) removed: Arc<AtomicU32>,
    cached: VecDeque<CachedRun>,
    cached_bytes: u64,
    counts: Counts,
}

/// The frames and bytes written and synced since the log was opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    pub frames: u64,
    pub bytes: u64,
}

/// Entries of one group whose bodies are in memory, in the order in which they were written.
struct CachedRun {
    entry_cache: Arc<EntryCache>,
    /// The stamp after that of the last entry.
    end: u64,
    bytes: u64,
}

impl<D: Disk> Wal<D> {
    /// Opens the log in a directory. In an empty directory it creates one with the id `new_id`,
    /// which should be random.
    ///
    /// The recovered content is durable when this returns, even if it was only in the page cache
    /// before.
    ///
    /// # Errors
    /// A log with any damage but a torn tail is refused and left unchanged.
    pub fn open(disk: D, options: Options, new_id: DiskId) -> Result<(Self, Recovered), LogError> {
        let segment_bytes = options.segment_bytes.min(SEGMENT_BYTES_MAX);
        let options = Options { segment_bytes, ..options };
        let disk = Arc::new(disk);
        let removed = Arc::default();
        let factory = SegmentFactory {
            disk: Arc::clone(&disk),
            segment_bytes,
            removed: Arc::clone(&removed),
        };
        let restored = restore(&factory, new_id)?;
        let mut wal = Self {
            disk,
            options,
            salt: restored.salt,
            house: Box::new(InlineHousekeeping { factory, spare: None }),
            failure: Arc::default(),
            index: Arc::new(restored.index),
            groups: restored.groups,
            retained: restored.retained,
            active: restored.active,
            sequence: restored.sequence,
            stream_end: restored.stream_end,
            frame: vec![0; FRAME_LEN],
            pending: Vec::new(),
            places: Vec::new(),
            is_untidy: true,
            ends_segment: false,
            removed,
            cached: VecDeque::new(),
            cached_bytes: 0,
            counts: Counts::default(),
        };
        wal.index.set_end(wal.stream_end);
        if restored.needs_seal {
            // The recovered frame is relied on from now on. An empty frame after it keeps later
            // corruption from looking like a torn write.
            wal.write_frame()?;
        }
        Ok((wal, restored.recovered))
    }

    /// Adds entries to the frame. They can be read at once.
    ///
    /// # Errors
    /// [`Misuse`] if they do not follow the last entry, or are too large. An empty log that was
    /// never purged may begin at any index.
    pub fn append(&mut self, group: u32, entries: Vec<(u64, Bytes)>) -> Result<(), Misuse> {
        let bytes = self.bytes_pending();
        if bytes > FRAME_BYTES_MAX {
            return Err(Misuse::TooLarge { bytes });
        }
        let change = self.index.entry_cache(group).lock().append(entries)?;
        self.put(group, change);
        Ok(())
    }

    /// Drops the entries after `last`; all of them when it is `None`.
    ///
    /// # Errors
    /// [`Misuse`] when that reaches below the purge point.
    pub fn truncate_after(&mut self, group: u32, last: Option<u64>) -> Result<(), Misuse> {
        let change = self.index.entry_cache(group).lock().truncate_after(last)?;
        self.put(group, change);
        Ok(())
    }

    /// Drops the entries up to `index`, and stores `point` as the group's purge point. If that is
    /// beyond the last entry, the log becomes empty and continues after it. A point before the
    /// known one has no effect.
    pub fn purge(&mut self, group: u32, index: u64, point: Bytes) {
        let change = self.index.entry_cache(group).lock().purge(index, point);
        if let Some(change) = change {
            self.put(group, change);
        }
    }

    /// Stores the group's vote. Its commit writes a second, empty frame after it.
    pub fn vote(&mut self, group: u32, vote: Bytes) {
        self.put(group, Change::Vote(vote));
    }

    pub fn committed(&mut self, group: u32, committed: Bytes) {
        self.index.entry_cache(group).lock().standing.committed = Some(committed.clone());
        self.put(group, Change::Committed(committed));
    }

    /// Writes the pending changes, if any, with one write and one sync.
    ///
    /// A frame with a vote is followed by an empty frame with its own sync. A corrupt vote then has
    /// an intact frame after it, and is never mistaken for a torn write.
    ///
    /// # Errors
    /// The log's first failure, now and on every later call.
    pub fn commit(&mut self) -> Result<(), LogError> {
        if let Some(error) = self.failure.get() {
            return Err(error.clone());
        }
        if self.pending.is_empty() && !self.ends_segment {
            return Ok(());
        }
        self.write_pending().inspect_err(|error| self.failure.set(error.clone()))
    }

    #[must_use]
    pub fn bytes_pending(&self) -> u64 {
        (self.frame.len() as u64).saturating_sub(FRAME_LEN as u64)
    }

    #[must_use]
    pub fn counts(&self) -> Counts {
        self.counts
    }

    pub(crate) fn index(&self) -> &Arc<Index> {
        &self.index
    }

    pub(crate) fn salt(&self) -> u64 {
        self.salt
    }

    pub(crate) fn failure(&self) -> &Arc<Failure> {
        &self.failure
    }

    /// Moves the preparation and removal of segments to a helper thread.
    pub(crate) fn start_helper(&mut self) -> Result<(), LogError> {
        let factory = SegmentFactory {
            disk: Arc::clone(&self.disk),
            segment_bytes: self.options.segment_bytes,
            removed: Arc::clone(&self.removed),
        };
        let helper =
            BackgroundHousekeeping::start(factory, self.house.release(), Arc::clone(&self.failure));
        self.house = Box::new(helper);
        self.house.prepare(self.active.number.saturating_add(1))
    }

    /// Adds a change that its entry cache has accepted to the frame.
    pub(crate) fn put(&mut self, group: u32, change: Change) {
        let mut record =
            |kind, index, body: &[u8]| Record { kind, group, index, body }.encode(&mut self.frame);
        match &change {
            Change::Append { entries, begins, .. } => {
                let Some((first, _)) = entries.first() else { return };
                if *begins {
                    record(Kind::Begin, *first, &[]);
                }
                for (index, body) in entries {
                    let offset = u32::try_from(self.frame.len())
                        .expect("a frame is bounded far below 4 GiB");
                    let len = u32::try_from(body.len()).expect("a body is smaller than its frame");
                    self.places.push(Place { segment: 0, offset, len });
                    Record { kind: Kind::Append, group, index: *index, body }
                        .encode(&mut self.frame);
                }
            }
            Change::Truncate { from } => record(Kind::Truncate, *from, &[]),
            Change::Purge { index, point } => record(Kind::Purge, *index, point),
            Change::Vote(vote) => record(Kind::Vote, 0, vote),
            Change::Committed(committed) => record(Kind::Committed, 0, committed),
            Change::Rotate => {
                self.ends_segment = true;
                return;
            }
        }
        self.pending.push((group, change));
    }

    fn write_pending(&mut self) -> Result<(), LogError> {
        let has_vote = self.pending.iter().any(|(_, change)| matches!(change, Change::Vote(_)));
        let offset = self.write_frame()?;
        self.settle(offset);
        if has_vote {
            self.write_frame()?;
        }
        if std::mem::take(&mut self.ends_segment) {
            self.rotate(FRAME_LEN as u64)?;
            self.write_frame()?;
        }
        if std::mem::take(&mut self.is_untidy) {
            while let Some(number) = self.retained.take_done(&self.groups) {
                self.index.close_segment(number);
                self.house.unlink(number)?;
            }
        }
        self.evict();
        Ok(())
    }

    /// Writes and syncs the frame, returns its offset, and starts an empty one.
    fn write_frame(&mut self) -> Result<u64, LogError> {
        let len = self.frame.len() as u64;
        if self.active.end.saturating_add(len) > self.active.len {
            self.rotate(len)?;
        }
        FrameHead::finish(&mut self.frame, self.sequence, self.salt);
        let offset = self.active.end;
        self.active.file.write(offset, &self.frame)?;
        if !Failpoint::SkipSync.hit() {
            self.active.file.sync()?;
        }

        self.active.end = offset.saturating_add(len);
        self.sequence = self.sequence.saturating_add(1);
        self.stream_end = self.stream_end.saturating_add(len);
        self.index.set_end(self.stream_end);
        self.counts.frames = self.counts.frames.saturating_add(1);
        self.counts.bytes = self.counts.bytes.saturating_add(len);
        self.frame.truncate(FRAME_LEN);
        self.frame.shrink_to(FRAME_BUFFER_BYTES_MAX);
        Ok(offset)
    }

    /// Switches to the next segment. Its head is synced before its first frame is written, so a
    /// frame always follows an intact head.
    fn rotate(&mut self, frame_len: u64) -> Result<(), LogError> {
        let number = self.active.number.saturating_add(1);
        let spare = self.house.spare(number)?;
        let mut state = Vec::new();
        self.groups.iter().for_each(|(group, standing)| standing.encode(*group, &mut state));
        let head =
            Head { segment: number, sequence: self.sequence, state: &state }.encode(self.salt);
        let needed = (head.len() as u64).saturating_add(frame_len);
        if needed > spare.len {
            spare.file.zero(spare.len, needed)?;
        }
        spare.file.write(0, &head)?;
        spare.file.sync()?;

        let start = self.stream_end;
        self.stream_end = start.saturating_add(head.len() as u64);
        self.retained.begin(number);
        self.index.open_segment(number, OpenSegment { file: spare.file.clone(), start });
        self.house.forget(self.active.file.clone(), self.active.len);
        self.active =
            Active { number, file: spare.file, end: head.len() as u64, len: spare.len.max(needed) };
        self.is_untidy = true;
        self.house.prepare(number.saturating_add(1))
    }

    /// Applies the pending changes to the groups' durable state, after they were synced at `offset`
    /// of the active segment.
    fn settle(&mut self, offset: u64) {
        let offset = u32::try_from(offset).expect("a segment is bounded far below 4 GiB");
        for place in &mut self.places {
            place.segment = self.active.number;
            place.offset = place.offset.saturating_add(offset);
        }
        let mut places = self.places.as_slice();
        for (group, change) in self.pending.drain(..) {
            let standing = self.groups.entry(group).or_default();
            match change {
                Change::Append { entries, begins, stamp } => {
                    let Some(((first, _), (last, _))) = entries.first().zip(entries.last()) else {
                        continue;
                    };
                    if begins {
                        standing.begin(*first);
                    }
                    let is_next = standing.append(*first, entries.len() as u64);
                    assert!(
                        is_next,
                        "group {group}: entry {first} was admitted, and does not follow"
                    );
                    self.retained.append(group, *last);
                    let (settled, rest) =
                        places.split_at_checked(entries.len()).expect("a place for each entry");
                    places = rest;
                    let entry_cache = self.index.entry_cache(group);
                    entry_cache.lock().settle(*first, settled);
                    let bodies = entries
                        .iter()
                        .map(|(_, body)| CACHED_ENTRY_BYTES.saturating_add(body.len() as u64));
                    let run = CachedRun {
                        entry_cache,
                        end: stamp.saturating_add(entries.len() as u64),
                        bytes: bodies.sum(),
                    };
                    self.cached_bytes = self.cached_bytes.saturating_add(run.bytes);
                    self.cached.push_back(run);
                }
                Change::Truncate { from } => {
                    standing.truncate(from);
                    self.retained.truncate(group, from);
                    self.is_untidy = true;
                }
                Change::Purge { index, point } => {
                    standing.purge(index, point);
                    self.is_untidy = true;
                }
                Change::Vote(vote) => {
                    self.index.entry_cache(group).lock().standing.vote = Some(vote.clone());
                    standing.vote = Some(vote);
                }
                Change::Committed(committed) => standing.committed = Some(committed),
                Change::Rotate => {}
            }
        }
        self.places.clear();
    }

    /// Evicts the oldest synced bodies until the cache is within its bound.
    fn evict(&mut self) {
        while self.cached_bytes > self.options.cache_bytes
            && let Some(run) = self.cached.pop_front()
        {
            self.cached_bytes = self.cached_bytes.saturating_sub(run.bytes);
            run.entry_cache.lock().evict(run.end);
        }
    }
}
