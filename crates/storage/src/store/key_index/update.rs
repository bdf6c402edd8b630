//! Adds new volumes to the key index, in the background.
//!
//! Their entries are sorted in memory, and merged with the index's smallest files into a new one.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::file::{self, ENTRY_BYTES, Entry, FileId, Footer, Hash, IndexFile, Span, Writer};
use super::filter::KeyFilter;
use super::{FILES_MAX, KeyIndex, marks};
use crate::store::cold::Backlog;
use crate::store::volume::{Items, within};
use crate::store::{Checkpoints, Pace, StoreError, Volume};

/// This many volumes make an update due. Until then, each costs every lookup a cache miss.
const UNINDEXED_MAX: usize = 4;

/// The entries that are sorted at once: 8 MiB.
const BATCH_MAX: usize = if cfg!(test) { 1 << 10 } else { 1 << 20 };

/// A new file absorbs each older one that is at most this many times as large as it.
const ABSORBED_FACTOR: u64 = 3;

impl Backlog {
    const fn is_due(&self) -> bool {
        self.volumes >= UNINDEXED_MAX || !self.has_all_filters
    }
}

impl Checkpoints {
    /// The most disk that [`Self::update_key_index`] would take now. `None` if it has nothing to do.
    #[must_use]
    pub fn key_index_due(&self, filter_bytes: u64) -> Option<u64> {
        let (index, backlog) = self.cold.key_index();
        if !backlog.is_due() {
            return index.resized_filter(filter_bytes).map(|_| 0);
        }
        Some(index.absorbed(backlog.items).1.saturating_mul(ENTRY_BYTES))
    }

    /// Indexes the new volumes, and keeps the index's filter within `filter_bytes`. Blocks, and
    /// calls `pace` between steps.
    pub fn update_key_index(
        &self,
        filter_bytes: u64,
        pace: &mut Pace<'_>,
    ) -> Result<(), StoreError> {
        let _turn = self.turn("key index update")?;
        let pace: &mut Pace<'_> = &mut |bytes| !self.is_closed() && pace(bytes);
        let (index, backlog) = self.cold.key_index();
        let (index, volumes) = (KeyIndex::clone(&index), self.cold.volumes());
        let number = index.files.last().map_or(0, |last| last.footer.id.number);
        let mut update = Update { checkpoints: self, index, volumes, number, filter_bytes, pace };
        if backlog.is_due() { update.add_volumes() } else { update.publish() }
    }
}

impl KeyIndex {
    /// The lines that its filter should have, if it has another number.
    fn resized_filter(&self, bytes_max: u64) -> Option<u64> {
        let lines = KeyFilter::lines_for(self.entries(), bytes_max);
        (lines != self.filter.as_ref().map_or(0, |filter| filter.lines())).then_some(lines)
    }

    /// How many files stay when some entries are added, and the entries of the new file.
    fn absorbed(&self, mut entries: u64) -> (usize, u64) {
        let mut files = self.files.as_slice();
        while let [larger @ .., last] = files
            && (files.len() >= FILES_MAX
                || last.footer.entries <= entries.saturating_mul(ABSORBED_FACTOR))
        {
            (files, entries) = (larger, entries.saturating_add(last.footer.entries));
        }
        (files.len(), entries)
    }
}

struct Update<'a, 'p> {
    checkpoints: &'a Checkpoints,
    index: KeyIndex,
    volumes: Arc<[Arc<Volume>]>,
    /// The number of the newest file.
    number: u64,
    filter_bytes: u64,
    pace: &'a mut Pace<'p>,
}

impl Update<'_, '_> {
    fn add_volumes(&mut self) -> Result<(), StoreError> {
        let (volumes, mut batch) = (Arc::clone(&self.volumes), Vec::new());
        let mut covered = self.index.covers(&volumes);
        let items = volumes.iter().take(covered).map(|volume| volume.facts().filter_items);
        // After a snapshot, most entries may describe volumes that are about to be indexed again.
        if items.fold(0, u64::saturating_add) <= self.index.entries() / 2 {
            let salt = volumes.last().map_or(0, |last| last.facts().file_digest >> 64);
            self.index = KeyIndex { salt: salt.try_into().unwrap_or(0), ..KeyIndex::default() };
            covered = 0;
        }
        for (place, volume) in volumes.iter().enumerate().skip(covered) {
            let (span, salt) = (span_number(place)?, self.index.salt);
            let mut items = Items::of(volume, self.checkpoints.parts.filter_of);
            while items.next(|item| batch.push(Hash::of(item, salt).in_span(span)))? {
                if batch.len() >= BATCH_MAX {
                    self.add_batch(std::mem::take(&mut batch), place)?;
                }
            }
        }
        self.add_batch(batch, volumes.len())
    }

    /// Writes and publishes a file. A span's number in `batch` is its volume's place, and the first
    /// `covered` volumes have no further entries.
    fn add_batch(&mut self, mut batch: Vec<Entry>, covered: usize) -> Result<(), StoreError> {
        let (files, dir) = (&*self.checkpoints.parts.files, &self.checkpoints.dir);
        batch.sort_unstable();
        batch.dedup();
        if let Some(filter) = &self.index.filter {
            batch.iter().for_each(|entry| filter.add(entry.hash()));
        }
        let (staying, entries) = self.index.absorbed(batch.len() as u64);
        let absorbed = self.index.files.split_off(staying);
        let own = self.volumes.iter().map(|volume| span_of(volume)).collect();
        let mut sources = vec![Source::new(own, std::iter::once(Ok(batch)))];
        for file in absorbed.iter().rev() {
            let spans = file.footer.spans.iter().map(|span| self.widened(*span)).collect();
            sources.push(Source::new(spans, file.pieces()));
        }
        let spans: BTreeSet<Span> = sources.iter().flat_map(|it| &it.spans).copied().collect();
        let spans = Vec::from_iter(spans);
        sources.iter_mut().try_for_each(|source| source.renumber(&spans))?;

        self.number = self.number.saturating_add(1);
        let footer = Footer {
            id: FileId { number: self.number, sum: 0 },
            salt: self.index.salt,
            spans,
            older: self.index.files.iter().map(|file| file.footer.id).collect(),
            marks: marks(&self.volumes).take(covered).collect(),
            ..Footer::default()
        };
        let written = merge(sources, Writer::create(files, dir, footer, entries)?, self.pace);
        let published = written.and_then(|()| {
            files.sync_dir(dir)?;
            self.index.files.push(IndexFile::open(files, dir, self.number)?.into());
            self.publish()
        });
        published.inspect_err(|_| self.checkpoints.discard(&file::name(self.number)))
    }

    /// The span of the volume into which a span was merged. That keeps a file's spans few.
    fn widened(&self, span @ (first, last): Span) -> Span {
        let whole = within(&self.volumes, first..=last).first().map(|volume| span_of(volume));
        whole.filter(|whole| whole.0 <= first && last <= whole.1).unwrap_or(span)
    }

    fn publish(&mut self) -> Result<(), StoreError> {
        match self.index.resized_filter(self.filter_bytes) {
            None => {}
            Some(0) => self.index.filter = None,
            Some(lines) => {
                let filter = KeyFilter::new(lines);
                self.index.each_hash(self.pace, |hash| filter.add(hash))?;
                self.index.filter = Some(filter.into());
            }
        }
        let (before, _) = self.checkpoints.cold.key_index();
        let lock = self.checkpoints.state();
        self.checkpoints.cold.set_index(self.index.clone());
        drop(lock);
        let numbers = before.files.iter().map(|file| file.footer.id.number);
        for number in numbers.filter(|number| !self.index.has_file(*number)) {
            self.checkpoints.discard(&file::name(number));
        }
        Ok(())
    }
}

fn span_of(volume: &Volume) -> Span {
    (volume.facts().interval.first.0, volume.facts().interval.last.0)
}

fn span_number(place: usize) -> Result<u16, StoreError> {
    let number = u16::try_from(place).ok().filter(|number| *number < u16::MAX);
    number.ok_or(StoreError::Refused { what: "a shard has over 65,535 volumes" })
}

/// One input of a merge.
struct Source<'a> {
    spans: Vec<Span>,
    /// The number of each span in the new file.
    numbers: Vec<u16>,
    pieces: Box<dyn Iterator<Item = Result<Vec<Entry>, StoreError>> + 'a>,
    entries: std::vec::IntoIter<Entry>,
}

impl<'a> Source<'a> {
    fn new(
        spans: Vec<Span>,
        pieces: impl Iterator<Item = Result<Vec<Entry>, StoreError>> + 'a,
    ) -> Self {
        Self {
            spans,
            numbers: Vec::new(),
            pieces: Box::new(pieces),
            entries: Vec::new().into_iter(),
        }
    }

    fn renumber(&mut self, all: &[Span]) -> Result<(), StoreError> {
        let number = |span| span_number(all.partition_point(|other| other < span));
        self.numbers = self.spans.iter().map(number).collect::<Result<_, _>>()?;
        Ok(())
    }

    /// Reads on if it must, and returns the last hash in memory. `None` at the end.
    fn fill(&mut self) -> Result<Option<Hash>, StoreError> {
        while self.entries.len() == 0
            && let Some(piece) = self.pieces.next()
        {
            self.entries = piece?.into_iter();
        }
        Ok(self.entries.as_slice().last().map(|entry| entry.hash()))
    }

    fn take_until(&mut self, last: Hash, to: &mut Vec<Entry>) {
        let count = self.entries.as_slice().partition_point(|entry| entry.hash() <= last);
        to.extend(self.entries.by_ref().take(count).map(|entry| {
            let span = self.numbers.get(entry.span()).expect("an entry names one of its spans");
            entry.hash().in_span(*span)
        }));
    }
}

fn merge(
    mut sources: Vec<Source<'_>>,
    mut writer: Writer,
    pace: &mut Pace<'_>,
) -> Result<(), StoreError> {
    let mut entries = Vec::new();
    loop {
        let ends = sources.iter_mut().map(Source::fill).collect::<Result<Vec<_>, _>>()?;
        let Some(end) = ends.into_iter().flatten().min() else { return writer.finish() };
        sources.iter_mut().for_each(|source| source.take_until(end, &mut entries));
        // The stable sort finds the sources' runs, and only merges them.
        entries.sort();
        if !pace(size_of_val(entries.as_slice()) as u64) {
            return Err(StoreError::GivenUp);
        }
        entries.drain(..).try_for_each(|entry| writer.add(entry))?;
    }
}
