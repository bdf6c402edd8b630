//! Makes an ordinary backup folder from a store, as of some time.

use std::io::{self, Read};
use std::path::Path;

use app::exit::Failure;
use consensus::backup::{Replay, ReplayError, install};
use ledger::{Books, GroupId, Shards, Time};
use storage::store::Offer;
use xxhash_rust::xxh3::Xxh3;

use super::catalog::{Base, Segment, Store, base_name};
use super::encryption::Identities;
use super::location::{damaged, failed, failure};
use crate::backup::{self, Manifest, time_text};

/// The limit on entries buffered while they wait for another group's log. Beyond it, that log is
/// treated as ended.
const WAITING_BYTES_MAX: usize = 1 << 30;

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
        let name = base_name(base.number);
        let shards = Shards::new(self.about.shards)
            .ok_or_else(|| damaged(self.location(), "store", "its shard count is out of range"))?;
        let work = backup::work_in(dir)?;
        for (shard, stored) in (0..).zip(base.shards()) {
            self.download(
                work.path(),
                Books { shard, shards },
                stored.offer()?,
                &stored.files,
                keys,
            )?;
        }
        let groups: Vec<_> = base.groups.iter().map(|group| GroupId::from_bits(group.id)).collect();
        let replay =
            Replay::open(work.path(), shards, &groups, &products::Business, Time(until_ms));
        let mut replay = replay.map_err(|why| damaged(self.location(), &name, why))?;

        let mut last = Segment::default();
        for number in base.number..=end {
            let (segment, pages) = self.read_segment(number, keys)?;
            if segment.chain != base.chain {
                break;
            }
            for page in pages {
                let group = GroupId::from_bits(page.group_id);
                (page.first_index..)
                    .zip(page.entries)
                    .for_each(|(index, entry)| replay.add(group, index, entry));
            }
            replay.advance().map_err(|why| {
                failed(self.location(), &super::catalog::segment_name(number), why)
            })?;
            last = segment;
            if last.complete_ms >= until_ms
                || last.at_ms == until_ms
                || replay.waiting_bytes() > WAITING_BYTES_MAX
            {
                break;
            }
        }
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
        )?;
        Ok(Extracted { manifest, until_ms, complete_ms: last.complete_ms.min(until_ms) })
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

    /// Installs one shard's checkpoint. A failure names the object that caused it.
    fn download(
        &self,
        work: &Path,
        books: Books,
        offer: Offer,
        names: &[String],
        keys: &Identities,
    ) -> Result<(), Failure> {
        let offered: Vec<_> = offer.files().collect();
        let (mut current, mut unreadable) = ("", None);
        let open = |place: usize| -> io::Result<Box<dyn Read>> {
            let (name, file) =
                names.get(place).zip(offered.get(place)).ok_or(io::ErrorKind::InvalidData)?;
            current = name;
            let object = self
                .objects
                .read(name)
                .map_err(|why| io::Error::other(unreadable.insert(failure(why)).to_string()))?;
            let (download, _) = object.ok_or_else(|| io::Error::other("it is missing"))?;
            let input = keys.decrypt(download).map_err(io::Error::other)?;
            // The pages' digest is over their content, and is checked at the end.
            Ok(if place == 0 {
                input
            } else {
                Box::new(Checked { input, left: file.len, digest: file.digest, hash: Xxh3::new() })
            })
        };
        install(work, books, offer, open).map_err(|why| match (unreadable, why) {
            (Some(unreadable), _) => unreadable,
            (None, ReplayError::Store(why @ storage::store::StoreError::Io { .. })) => {
                Failure::new(app::exit::IO, why.to_string())
            }
            (None, ReplayError::Store(why)) => {
                damaged(self.location(), names.first().map_or("", String::as_str), why)
            }
            (None, why) => damaged(self.location(), current, why),
        })
    }
}

fn out_of_range(what: &str) -> Failure {
    Failure::usage(format!("--until: {what}"))
        .with_hint("`paycore cluster list-backups` shows the times that can be restored")
}

/// A reader that fails at the end of the file if the digest does not match.
struct Checked {
    input: Box<dyn Read>,
    left: u64,
    digest: u128,
    hash: Xxh3,
}

impl Read for Checked {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let len = self.input.read(into)?;
        self.hash.update(into.get(..len).unwrap_or_default());
        self.left = self.left.saturating_sub(len as u64);
        if len == 0 && self.left > 0 {
            return Err(io::Error::other("it ends too early"));
        }
        if self.left == 0 && self.hash.digest128() != self.digest {
            return Err(io::Error::other("its checksum differs"));
        }
        Ok(len)
    }
}
