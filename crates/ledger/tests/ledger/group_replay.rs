//! Replays the golden log of a group that has three of four shards.
//!
//! | Line | Content |
//! | --- | --- |
//! | `entry` | A log entry, and each shard's digest after it |
//! | `page` | A shard, and the name and bytes of a page of its last image |
//! | `record` | A shard, and the key and value of a record of its volume |
//! | `run` | A shard, and the first key and the bytes of several records that are packed together |
#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test that panics has failed")]

use ledger::runs::{Stored, unpack};
use ledger::{
    Books, GroupEntry, GroupId, Ledger, Participant, Products, Restore, Shards, cold_digest,
};

use crate::hex;

const GROUPED: u16 = 3;

pub(crate) struct GroupLog {
    pub(crate) path: &'static str,
    pub(crate) level: u32,
    pub(crate) products: Option<&'static dyn Products>,
}

impl GroupLog {
    fn with_products(&self, ledger: Ledger) -> Ledger {
        match self.products {
            Some(products) => ledger.with_products(products),
            None => ledger,
        }
    }

    fn new_group(&self) -> Vec<Ledger> {
        let begin = |shard| {
            let mut ledger = self.with_products(Ledger::new(books(shard)));
            ledger.start_at_level(self.level).unwrap();
            ledger
        };
        (0..GROUPED).map(begin).collect()
    }

    pub(crate) fn after(&self, entries: impl Iterator<Item = Vec<u8>>) -> Vec<Ledger> {
        let mut ledgers = self.new_group();
        entries.for_each(|entry| apply(&mut ledgers, &entry));
        ledgers
    }

    pub(crate) fn replay(&self, entries: impl Iterator<Item = Vec<u8>>) -> Vec<String> {
        let (mut ledgers, mut transcript) = (self.new_group(), Vec::new());
        for entry in entries {
            apply(&mut ledgers, &entry);
            let digests: Vec<_> =
                ledgers.iter().map(|it| format!("{:032x}", it.digest())).collect();
            transcript.push(format!("entry {} {}", hex::write(&entry), digests.join(" ")));
        }
        for (shard, ledger) in ledgers.iter_mut().enumerate() {
            let mut add = |kind: &str, key: &[u8], value: &[u8]| {
                transcript.push(format!(
                    "{kind} {shard} {} {}",
                    hex::write(key),
                    hex::write(value)
                ));
            };
            let image = ledger.freeze();
            image.pages().for_each(|(name, value)| add("page", &name, &value));
            let stored = image.history().store(|stored| {
                match stored {
                    Stored::Record { key, value } => add("record", key, value),
                    Stored::Run { first, packed, .. } => add("run", first, packed),
                }
                Ok::<(), ()>(())
            });
            stored.unwrap();
        }
        transcript
    }

    pub(crate) fn assert_replays(&self) {
        let golden = std::fs::read_to_string(self.path).unwrap();
        let replayed = self.replay(columns(&golden, "entry ").map(|(entry, _)| entry));
        for (number, (now, was)) in (1..).zip(replayed.iter().zip(golden.lines())) {
            assert_eq!(now.trim_end(), was, "line {number} of {}", self.path);
        }
        assert_eq!(replayed.len(), golden.lines().count());
    }

    pub(crate) fn assert_is_read_as_written(&self) {
        let golden = std::fs::read_to_string(self.path).unwrap();
        let mut ledgers = self.after(columns(&golden, "entry ").map(|(entry, _)| entry));
        for (shard, ledger) in (0..).zip(&mut ledgers) {
            let mut restore = Restore::new(books(shard));
            for (name, value) in columns(&golden, &format!("page {shard} ")) {
                restore.page(&name, &value).unwrap();
            }
            assert_eq!(self.with_products(restore.finish().unwrap()).digest(), ledger.digest());

            let mut digest = 0_u128;
            let mut add = |key: &[u8], value: &[u8]| {
                digest = digest.wrapping_add(cold_digest(key, value).unwrap());
            };
            for (key, value) in columns(&golden, &format!("record {shard} ")) {
                add(&key, &value);
            }
            let runs: Vec<_> = columns(&golden, &format!("run {shard} ")).collect();
            assert!(!runs.is_empty());
            for (first, packed) in runs {
                unpack(&first, &packed, &mut add).unwrap();
            }
            assert_eq!(digest, ledger.freeze().history().digest());
        }
    }
}

fn books(shard: u16) -> Books {
    Books { shard, shards: Shards::new(GROUPED + 1).unwrap() }
}

/// No history has left memory, so there is nothing to fetch.
fn apply(ledgers: &mut [Ledger], bytes: &[u8]) {
    let mut entry = GroupEntry::new(GroupId::new(0..=GROUPED - 1, 1).unwrap());
    entry.read(bytes, &ledgers[0]).unwrap();
    let fetched: Vec<_> = ledgers.iter().map(Ledger::begin_fetch).collect();
    let taking_part =
        ledgers.iter_mut().zip(&fetched).enumerate().map(|(place, (ledger, it))| {
            (entry.work(place) > 0).then(|| Participant::new(ledger, it))
        });
    entry.apply(&mut taking_part.collect::<Vec<_>>()).unwrap();
    ledgers.iter().for_each(|ledger| ledger.audit().unwrap());
}

/// The two columns after `prefix`, of each line that has it.
pub(crate) fn columns<'a>(
    golden: &'a str,
    prefix: &'a str,
) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
    golden.lines().filter_map(move |line| {
        let mut columns = line.strip_prefix(prefix)?.split_whitespace().map(hex::read);
        Some((columns.next()?, columns.next().unwrap_or_default()))
    })
}
