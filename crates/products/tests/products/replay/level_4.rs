//! Logs of feature level 4, written by release 0.4.0, replay to the same digests and bytes.
//!
//! Each file in `golden/logs-level-4` is one group's part in a scene, and is named for it. Much of
//! the level's state exists only while a message is in transit, so every image has a checksum.
//!
//! | Line | Content |
//! | --- | --- |
//! | `group` | The group's number, the level that it starts at, and the number of shards |
//! | `entry` | A log entry, the ledger's digest after it, and the checksum of its image |
//! | `page` | The first page of each kind that the level added |
//! | `record` | The first record of each family that the level added |
//! | `history` | The checksum of all records |
//!
//! `golden/group-level-4.txt` is the log of a group of three shards. It has envelopes, memos and
//! flexible legs, and pins the runs of journals, index entries and references.

use std::collections::BTreeSet;

use ledger::feature::LEVEL_4;
use ledger::runs::unpack;
use ledger::{Books, Shards};
use products::Business;
use sha2::{Digest, Sha256};

use super::{child_kind, lines, transcripts};
use crate::group_replay::{GroupLog, columns};
use crate::hex;
use crate::world::World;

const GOLDEN: &str = "tests/golden/logs-level-4";
const GROUP: GroupLog =
    GroupLog { path: "tests/golden/group-level-4.txt", level: LEVEL_4, products: Some(&Business) };

/// The lending pools, and the keys of encrypted text.
const ADDED_PAGES: [u8; 2] = *b"gp";

/// Archived ranges, and the legs of dry runs.
const ADDED_FAMILIES: [u8; 2] = [68, 184];

fn checksum(pairs: &[(Vec<u8>, Vec<u8>)]) -> String {
    let mut hasher = Sha256::new();
    for bytes in pairs.iter().flat_map(|(key, value)| [key, value]) {
        hasher.update((bytes.len() as u64).to_be_bytes());
        hasher.update(bytes);
    }
    hex::write(&hasher.finalize()[..4])
}

fn replay(golden: &str) -> Vec<String> {
    let line = |kind: &str, key: &[u8], value: &[u8]| {
        format!("{kind} {} {}", hex::write(key), hex::write(value)).trim_end().to_owned()
    };
    let head = golden.lines().next().unwrap();
    let numbers: Vec<u16> = head.split(' ').skip(1).map(|it| it.parse().unwrap()).collect();
    let [shard, level, shards] = numbers.try_into().unwrap();
    let mut world =
        World::with_products(Books { shard, shards: Shards::new(shards).unwrap() }, &Business);
    world.ledger.start_at_level(level.into()).unwrap();

    let (mut transcript, mut unseen) = (vec![head.to_owned()], BTreeSet::from(ADDED_PAGES));
    for (entry, _) in lines(golden, "entry") {
        world.append(hex::read(entry));
        world.checkpoint();
        let (digest, image) = (world.ledger.digest(), checksum(world.pages()));
        transcript.push(format!("entry {entry} {digest:032x} {image}"));
        let added = world.pages().iter().filter(|(name, _)| unseen.remove(&name[0]));
        transcript.extend(added.map(|(name, value)| line("page", name, value)));
    }
    let records: Vec<_> = world.records(&[0], &[0xff]).collect();
    for family in ADDED_FAMILIES {
        let first = records.iter().find(|(key, _)| child_kind(key) == Some((family, None)));
        transcript.extend(first.map(|(key, value)| line("record", key, value)));
    }
    transcript.push(format!("history {}", checksum(&records)));
    transcript
}

#[test]
fn the_logs_replay_to_the_same_bytes() {
    for (path, golden) in transcripts(GOLDEN) {
        let replayed = replay(&golden);
        for (number, (now, was)) in (1..).zip(replayed.iter().zip(golden.lines())) {
            assert_eq!(now, was, "line {number} of {}", path.display());
        }
        assert_eq!(replayed.len(), golden.lines().count());
    }
}

#[test]
fn the_logs_write_the_pages_and_records_that_the_level_added() {
    let golden: String = transcripts(GOLDEN).map(|(_, text)| text).collect();
    let keys = |kind: &'static str| lines(&golden, kind).map(|(key, _)| hex::read(key));
    assert_eq!(BTreeSet::from_iter(keys("page").map(|name| name[0])), ADDED_PAGES.into());
    assert_eq!(BTreeSet::from_iter(keys("record").map(|key| key[1])), ADDED_FAMILIES.into());
}

#[test]
fn the_group_log_replays_to_the_same_bytes() {
    GROUP.assert_replays();
}

#[test]
fn the_groups_pages_and_runs_are_read_as_they_were_written() {
    GROUP.assert_is_read_as_written();
}

#[test]
fn the_group_log_has_the_runs_that_the_level_added() {
    let golden = std::fs::read_to_string(GROUP.path).unwrap();
    let mut records = Vec::new();
    for (first, packed) in columns(&golden, "run 0 ") {
        let mut add = |key: &[u8], value: &[u8]| records.push((key.to_vec(), value.is_empty()));
        unpack(&first, &packed, &mut add).unwrap();
    }
    for (kind, prefix, is_reference) in [
        ("journal blocks", &[b'x', 70][..], false),
        ("index entries", &[b'x', 76], false),
        ("derived index entries", &[b'x', 76], true),
        ("derived postings", b"p", true),
        ("derived events", b"e", true),
    ] {
        let is_there = records.iter().any(|it| it.0.starts_with(prefix) && it.1 == is_reference);
        assert!(is_there, "no run of {kind}");
    }
}
