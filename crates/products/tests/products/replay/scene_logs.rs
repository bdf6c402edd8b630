//! The logs of a feature level from 4 on.
//!
//! Each file is one group's part in a scene, and is named for it. Much state exists only while a
//! message is in transit, so every image has a checksum.
//!
//! | Line | Content |
//! | --- | --- |
//! | `group` | The group's number, the level that it starts at, and the number of shards |
//! | `entry` | A log entry, the ledger's digest after it, and the checksum of its image |
//! | `restore` | The step number to which a restore skips |
//! | `page` | The first page of each kind that the level added |
//! | `record` | The first record of each family that the level added |
//! | `history` | The checksum of all records |

use std::collections::BTreeSet;

use ledger::{Books, Shards};
use products::Business;
use sha2::{Digest, Sha256};

use super::{child_kind, lines, transcripts};
use crate::hex;
use crate::world::World;

pub(super) struct SceneLogs {
    pub(super) folder: &'static str,
    pub(super) added_pages: &'static [u8],
    pub(super) added_families: &'static [u8],
}

fn checksum(pairs: &[(Vec<u8>, Vec<u8>)]) -> String {
    let mut hasher = Sha256::new();
    for bytes in pairs.iter().flat_map(|(key, value)| [key, value]) {
        hasher.update((bytes.len() as u64).to_be_bytes());
        hasher.update(bytes);
    }
    hex::write(&hasher.finalize()[..4])
}

impl SceneLogs {
    /// Reads only the `group` line, the entries and the restores. Returns the whole transcript, and the last digest.
    pub(super) fn replay(&self, log: &str) -> (Vec<String>, u128) {
        let line = |kind: &str, key: &[u8], value: &[u8]| {
            format!("{kind} {} {}", hex::write(key), hex::write(value)).trim_end().to_owned()
        };
        let head = log.lines().next().unwrap();
        let numbers: Vec<u16> = head.split(' ').skip(1).map(|it| it.parse().unwrap()).collect();
        let [shard, level, shards] = numbers.try_into().unwrap();
        let mut world =
            World::with_products(Books { shard, shards: Shards::new(shards).unwrap() }, &Business);
        world.ledger.start_at_level(level.into()).unwrap();

        let mut transcript = vec![head.to_owned()];
        let mut unseen = BTreeSet::from_iter(self.added_pages);
        for text in log.lines() {
            match text.split(' ').collect::<Vec<_>>()[..] {
                ["restore", step] => {
                    world.restore_at(step.parse().unwrap());
                    transcript.push(text.to_owned());
                }
                ["entry", entry, ..] => {
                    world.append(hex::read(entry));
                    world.checkpoint();
                    let (digest, image) = (world.ledger.digest(), checksum(world.pages()));
                    transcript.push(format!("entry {entry} {digest:032x} {image}"));
                    let added = world.pages().iter().filter(|(name, _)| unseen.remove(&name[0]));
                    transcript.extend(added.map(|(name, value)| line("page", name, value)));
                }
                _ => {}
            }
        }
        let records: Vec<_> = world.records(&[0], &[0xff]).collect();
        for &family in self.added_families {
            let first = records.iter().find(|(key, _)| child_kind(key) == Some((family, None)));
            transcript.extend(first.map(|(key, value)| line("record", key, value)));
        }
        transcript.push(format!("history {}", checksum(&records)));
        (transcript, world.ledger.digest())
    }

    pub(super) fn assert_replay(&self) {
        for (path, golden) in transcripts(self.folder) {
            let (replayed, _) = self.replay(&golden);
            for (number, (now, was)) in (1..).zip(replayed.iter().zip(golden.lines())) {
                assert_eq!(now, was, "line {number} of {}", path.display());
            }
            assert_eq!(replayed.len(), golden.lines().count());
        }
    }

    pub(super) fn assert_have_what_was_added(&self) {
        let golden: String = transcripts(self.folder).map(|(_, text)| text).collect();
        let bytes = |kind: &'static str, place: usize| {
            let found = lines(&golden, kind).map(|(key, _)| hex::read(key)[place]);
            Vec::from_iter(BTreeSet::from_iter(found))
        };
        assert_eq!(bytes("page", 0), self.added_pages);
        assert_eq!(bytes("record", 1), self.added_families);
    }
}
