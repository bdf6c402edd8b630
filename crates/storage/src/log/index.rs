//! The state shared by the writer and the readers: the groups' entry caches, and the open segment
//! files.
//!
//! **Invariant:** while an entry cache holds an entry, its segment is open here. A purge removes
//! the entry from the cache before it is written, and the segment is closed only after that. So a
//! reader that looks the file up under the cache's lock finds it, and can keep reading after the
//! file is unlinked.

use std::{
    collections::BTreeMap,
    ops::Range,
    sync::{
        Arc, Mutex, RwLock,
        atomic::{AtomicU64, Ordering},
    },
};

use bytes::Bytes;

use super::{
    disk::NamedFile,
    entry_cache::{EntryCache, Place, Plan},
    error::{Damage, LogError},
    format::{Kind, RECORD_LEN, Record},
};

/// A segment that readers may need.
#[derive(Clone)]
pub(crate) struct OpenSegment {
    pub(crate) file: NamedFile,
    /// The segment's offset in the log stream, counted from the oldest segment that this process
    /// has seen.
    pub(crate) start: u64,
}

#[derive(Default)]
pub(crate) struct Index {
    entry_caches: Mutex<BTreeMap<u32, Arc<EntryCache>>>,
    segments: RwLock<BTreeMap<u32, OpenSegment>>,
    /// The end of the stream, on the scale of [`OpenSegment::start`].
    end: AtomicU64,
}

impl Index {
    /// A group's entry cache, empty when the group is new.
    pub(crate) fn entry_cache(&self, group: u32) -> Arc<EntryCache> {
        Arc::clone(
            self.entry_caches
                .lock()
                .expect("the entry caches' lock is not poisoned")
                .entry(group)
                .or_default(),
        )
    }

    pub(crate) fn put_entry_cache(&self, group: u32, entry_cache: EntryCache) {
        self.entry_caches
            .lock()
            .expect("the entry caches' lock is not poisoned")
            .insert(group, Arc::new(entry_cache));
    }

    pub(crate) fn groups(&self) -> Vec<u32> {
        self.entry_caches
            .lock()
            .expect("the entry caches' lock is not poisoned")
            .keys()
            .copied()
            .collect()
    }

    pub(crate) fn open_segment(&self, number: u32, segment: OpenSegment) {
        self.segments.write().expect("the segments' lock is not poisoned").insert(number, segment);
    }

    pub(crate) fn close_segment(&self, number: u32) {
        self.segments.write().expect("the segments' lock is not poisoned").remove(&number);
    }

    pub(crate) fn set_end(&self, end: u64) {
        self.end.store(end, Ordering::Relaxed);
    }

    pub(crate) fn end(&self) -> u64 {
        self.end.load(Ordering::Relaxed)
    }

    pub(crate) fn active_segment(&self) -> u32 {
        let segments = self.segments.read().expect("the segments' lock is not poisoned");
        segments.last_key_value().map_or(0, |(number, _)| *number)
    }

    /// The segments in use, oldest first.
    pub(crate) fn segments(&self) -> Vec<OpenSegment> {
        let segments = self.segments.read().expect("the segments' lock is not poisoned");
        segments.values().cloned().collect()
    }

    fn segment(&self, number: u32) -> Option<OpenSegment> {
        self.segments.read().expect("the segments' lock is not poisoned").get(&number).cloned()
    }

    /// The bytes between a group's oldest entry and the end of the stream, which the group keeps
    /// from being unlinked.
    pub(crate) fn bytes_held(&self, entry_cache: &EntryCache) -> u64 {
        let held = entry_cache.lock();
        let from = held.oldest().and_then(|place| {
            let start = self.segment(place.segment)?.start;
            start.checked_add(place.offset.into())
        });
        from.map_or(0, |from| self.end.load(Ordering::Relaxed).saturating_sub(from))
    }

    /// The entries of `range` from memory, without IO. `None` if the first of them is not cached.
    pub(crate) fn cached(
        &self,
        entry_cache: &EntryCache,
        range: Range<u64>,
        bytes_max: u64,
    ) -> Option<Vec<(u64, Bytes)>> {
        let Plan { first, places, bodies } = entry_cache.lock().plan(range, bytes_max);
        places.is_empty().then(|| (first..).zip(bodies).collect())
    }

    /// The entries of `range`, from memory or from disk. Every disk read verifies the record's
    /// checksum.
    pub(crate) fn read(
        &self,
        group: u32,
        entry_cache: &EntryCache,
        range: Range<u64>,
        bytes_max: u64,
    ) -> Result<Vec<(u64, Bytes)>, LogError> {
        let held = entry_cache.lock();
        let Plan { first, places, bodies } = held.plan(range, bytes_max);
        let mut files: BTreeMap<u32, NamedFile> = BTreeMap::new();
        for place in &places {
            if let Some(segment) =
                (!files.contains_key(&place.segment)).then(|| self.segment(place.segment)).flatten()
            {
                files.insert(place.segment, segment.file);
            }
        }
        drop(held);

        let mut out = Vec::with_capacity(places.len().saturating_add(bodies.len()));
        for run in places.chunk_by(|a, b| end_of(a) == (b.segment, b.offset.into())) {
            let file = run.first().and_then(|place| files.get(&place.segment));
            let index = first.saturating_add(out.len() as u64);
            read_run(file.expect("a held entry's segment is open"), group, index, run, &mut out)?;
        }
        let next = first.saturating_add(out.len() as u64);
        out.extend((next..).zip(bodies));
        Ok(out)
    }
}

/// The segment and offset at which this record ends.
fn end_of(place: &Place) -> (u32, u64) {
    let len = u64::from(place.len).saturating_add(RECORD_LEN as u64);
    (place.segment, u64::from(place.offset).saturating_add(len))
}

/// Reads adjacent records with one IO operation.
fn read_run(
    file: &NamedFile,
    group: u32,
    index: u64,
    run: &[Place],
    out: &mut Vec<(u64, Bytes)>,
) -> Result<(), LogError> {
    let (Some(head), Some(tail)) = (run.first(), run.last()) else { return Ok(()) };
    let start = u64::from(head.offset);
    let (_, end) = end_of(tail);
    let mut buffer = vec![
        0;
        usize::try_from(end.saturating_sub(start))
            .expect("a run is smaller than a segment")
    ];
    file.read(start, &mut buffer)?;
    let buffer = Bytes::from(buffer);
    let mut rest: &[u8] = &buffer;
    for (index, place) in (index..).zip(run) {
        let damaged = || LogError::Corrupt {
            file: file.name.to_string(),
            offset: place.offset.into(),
            damage: Damage::Entry,
        };
        let (record, after) = Record::decode(rest).ok_or_else(damaged)?;
        if (record.kind, record.group, record.index) != (Kind::Append, group, index) {
            return Err(damaged());
        }
        out.push((index, buffer.slice_ref(record.body)));
        rest = after;
    }
    Ok(())
}
