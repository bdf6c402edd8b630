//! Makes an ordinary backup folder from a store, as of some time.

use std::path::Path;

use app::exit::Failure;
use consensus::backup::Replay;
use ledger::{GroupId, Shards, Time};
use wire::proto::cluster::LogPage;

use super::catalog::{Base, Segment, Store, base_name, segment_name};
use super::encryption::Identities;
use super::location::{damaged, failed, unless_damaged};
use super::prefetch::prefetch;
use crate::backup::{self, Manifest, time_text};

/// The limit on entries buffered while they wait for another group's log. Beyond it, that log is
/// treated as ended.
const WAITING_BYTES_MAX: usize = 1 << 30;

/// A busy day has 86,400 segments. At 100 ms for a request, they take about two minutes.
const SEGMENTS_AT_ONCE: usize = 64;

pub(crate) struct Extracted {
    pub(crate) manifest: Manifest,
    /// Extracting at this time again gives the same state, even after the store has grown.
    pub(crate) until_ms: u64,
    /// Everything that was acknowledged before this is included.
    pub(crate) complete_ms: u64,
}

impl Store {
    /// Writes the state at `until_ms`, or the newest state, into an empty folder and verifies it.
    pub(crate) fn extract(
        &self,
        until_ms: Option<u64>,
        keys: &Identities,
        dir: &Path,
    ) -> Result<Extracted, Failure> {
        let (base, end, until_ms) = self.choose(until_ms)?;
        let base = self.with_all_files(base)?;
        let name = base_name(base.number);
        let shards = Shards::new(self.about.shards)
            .ok_or_else(|| damaged(self.location(), "store", "its shard count is out of range"))?;
        let work = backup::work_in(dir)?;
        self.download(&base, shards, keys, work.path())?;
        let groups: Vec<_> = base.groups.iter().map(|group| GroupId::from_bits(group.id)).collect();
        let replay =
            Replay::open(work.path(), shards, &groups, &products::Business, Time(until_ms));
        let mut replay = replay.map_err(|why| damaged(self.location(), &name, why))?;

        let lengths = self.segment_lengths(base.number)?;
        let numbers = (base.number..=end).map(|it| (it, lengths.get(&it).copied().unwrap_or(0)));
        let last = std::thread::scope(|scope| {
            let segments =
                prefetch(scope, SEGMENTS_AT_ONCE, numbers, |it| self.read_segment(it, keys));
            self.replay_chain(&mut replay, base.chain, until_ms, segments)
        })?;
        if last.at_ms < until_ms && replay.waiting_bytes() <= WAITING_BYTES_MAX {
            return Err(self.not_covered(until_ms, last.at_ms));
        }
        replay.finish(dir).map_err(|why| Failure::new(app::exit::IO, why.to_string()))?;
        drop(work);
        let manifest = backup::complete(
            dir,
            shards,
            &self.about.cluster,
            until_ms.saturating_mul(1_000),
            last.settings,
            last.archive,
        )?;
        Ok(Extracted { manifest, until_ms, complete_ms: last.complete_ms.min(until_ms) })
    }

    /// Returns the last segment that was needed.
    fn replay_chain(
        &self,
        replay: &mut Replay,
        chain: u64,
        until_ms: u64,
        segments: impl Iterator<Item = Result<(Segment, Vec<LogPage>), Failure>>,
    ) -> Result<Segment, Failure> {
        let mut last = Segment::default();
        for read in segments {
            let (segment, pages) = read?;
            if segment.chain != chain {
                break;
            }
            for page in pages {
                let group = GroupId::from_bits(page.group_id);
                (page.first_index..)
                    .zip(page.entries)
                    .for_each(|(index, entry)| replay.add(group, index, entry));
            }
            wire::FixedSettings::from_iter(segment.settings.clone()).day_offset().adopt();
            last = segment;
            replay
                .advance()
                .map_err(|why| failed(self.location(), &segment_name(last.number), why))?;
            if last.complete_ms >= until_ms
                || last.at_ms == until_ms
                || replay.waiting_bytes() > WAITING_BYTES_MAX
            {
                break;
            }
        }
        Ok(last)
    }

    /// If the base has lost a file, an older one of its chain gives the same state from more log.
    fn with_all_files(&self, base: Base) -> Result<Base, Failure> {
        if self.inventory_from(base.number)?.lacks(&base, base.number)?.is_none() {
            return Ok(base);
        }
        let (numbers, inventory) = (self.base_numbers()?, self.inventory_from(base.chain)?);
        for number in numbers.into_iter().rev().filter(|it| (base.chain..base.number).contains(it))
        {
            if let Some(older) = unless_damaged(self.base(number))?
                && inventory.lacks(&older, base.number)?.is_none()
            {
                return Ok(older);
            }
        }
        Ok(base)
    }

    /// Returns the newest base that can restore the time, the last segment that it may need, and
    /// the time.
    fn choose(&self, until_ms: Option<u64>) -> Result<(Base, u64, u64), Failure> {
        let (location, newest) = (self.location(), self.newest());
        let unfinished =
            || Failure::coded("BACKUP_UNFINISHED", format!("{location} has no complete base yet"));
        let Some(until_ms) = until_ms else {
            let (Some(base), Some(last)) = newest? else { return Err(unfinished()) };
            let end = self.end_of_chain(base.chain, last)?;
            return Ok((base, end.number, end.at_ms));
        };
        // A damaged newer base must not prevent the use of an older one.
        let mut why_not = unfinished();
        for number in self.base_numbers()?.into_iter().rev() {
            match self.base(number) {
                Ok(base) if base.from_ms <= until_ms => {
                    let last = newest.ok().and_then(|(_, last)| last);
                    let end = match last.and_then(|last| self.end_of_chain(base.chain, last).ok()) {
                        Some(end) if end.at_ms < until_ms => {
                            return Err(self.not_covered(until_ms, end.at_ms));
                        }
                        Some(end) => end.number,
                        None => self.inventory()?.last_segment(),
                    };
                    return Ok((base, end, until_ms));
                }
                Ok(base) => {
                    why_not =
                        out_of_range(&format!("{location} begins at {}", time_text(base.from_ms)));
                }
                Err(why) if why.exit() == app::exit::IO => return Err(why),
                Err(damaged) => why_not = damaged,
            }
        }
        Err(why_not)
    }

    fn not_covered(&self, asked_ms: u64, reached_ms: u64) -> Failure {
        let (location, asked, reached) =
            (self.location(), time_text(asked_ms), time_text(reached_ms));
        out_of_range(&format!(
            "{location} does not cover {asked}; the last time before that is {reached}"
        ))
    }
}

fn out_of_range(what: &str) -> Failure {
    Failure::usage(format!("--until: {what}"))
        .with_hint("`paycore cluster list-backups` shows the times that can be restored")
}
