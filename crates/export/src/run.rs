//! One run over all shards.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use objects::Location;

use crate::destination::Destination;
use crate::progress::Progress;
use crate::shard::ShardExport;
use crate::source::Page;
use crate::{Error, Format, Source, Summary};

/// Postings in a part. It bounds memory, and what a run reads twice. It decides each row's file,
/// so it is part of the format.
const PART_ROWS: usize = 100_000;

/// Looking for erased text reads much of history, so an export that stays open does it no more often than this.
const REVIEW_EVERY: Duration = Duration::from_secs(60 * 60);

/// An open export. It keeps other exporters out of its location until it is dropped.
pub struct Export {
    destination: Destination,
    pub(crate) part_rows: usize,
    reviewed: Mutex<Option<Instant>>,
}

impl Export {
    /// Creates a folder if it is missing.
    pub fn open(location: &Location, format: Format) -> Result<Self, Error> {
        Ok(Self {
            destination: Destination::open(location, format)?,
            part_rows: PART_ROWS,
            reviewed: Mutex::default(),
        })
    }

    /// Exports at least everything that was booked before the call.
    pub fn update(&self, source: Source<'_>) -> Result<Summary, Error> {
        let destination = &self.destination;
        destination.take_lease()?;
        // The first page may be in the archive, so ask for a recent one.
        let last = destination.load::<Progress>(0)?.last();
        let recent = last.map_or(Ok(None), |last| Page::after(source, 0, last))?;
        let is_same_cluster = recent.is_some();
        let Page { tenant, shards, .. } = recent.map_or_else(|| Page::read(source, 0, None), Ok)?;
        destination.claim(tenant, shards)?;
        if !is_same_cluster && self.is_unrelated(source, shards)? {
            return Err(destination.unusable(
                "shares no posting with this cluster; check the endpoint, or choose another location",
            ));
        }

        // List before reading, so that a file whose rows are then missing is certainly stale.
        let (mut files, mut summary) = (destination.list()?, Summary::default());
        let mut reviewed = self.reviewed.lock().unwrap_or_else(PoisonError::into_inner);
        let (may_review, mut is_reviewed) =
            (reviewed.is_none_or(|at| at.elapsed() >= REVIEW_EVERY), false);
        for shard in 0..shards {
            let export = ShardExport {
                source,
                destination,
                shard,
                progress: destination.load(shard)?,
                unconfirmed: files.remove(&shard).unwrap_or_default(),
                summary: &mut summary,
            };
            is_reviewed |= export.update(self.part_rows, may_review)?;
        }
        if is_reviewed {
            *reviewed = Some(Instant::now());
        }
        Ok(summary)
    }

    /// Whether there are exported postings, and the cluster has none of them.
    fn is_unrelated(&self, source: Source<'_>, shards: u16) -> Result<bool, Error> {
        let mut has_postings = false;
        for shard in 0..shards {
            let progress: Progress = self.destination.load(shard)?;
            for cursor in progress.last().into_iter().chain(progress.first) {
                if Page::after(source, shard, cursor)?.is_some() {
                    return Ok(false);
                }
                has_postings = true;
            }
        }
        Ok(has_postings)
    }
}
