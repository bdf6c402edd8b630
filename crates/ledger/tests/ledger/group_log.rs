//! A level-3 log of a group of three shards replays to the same digests, pages and packed history.
//!
//! Release 0.3.0 wrote `golden/group-level-3.txt`. Its entries have payments and transactions
//! within the group, value dates, and messages to a fourth shard that never answers.
//!
//! | Line | Content |
//! | --- | --- |
//! | `entry` | A log entry, and each shard's digest after it |
//! | `page` | A shard, and the name and bytes of a page of its last image |
//! | `record` | A shard, and the key and value of a record of its volume |
//! | `run` | A shard, and the first key and the bytes of several records that are packed together |

use ledger::directory::LEVEL_3;
use ledger::runs::{Stored, unpack};
use ledger::{Books, GroupEntry, GroupId, Ledger, Participant, Restore, Shards, cold_digest};

use crate::hex;

const GOLDEN: &str = "tests/golden/group-level-3.txt";
const GROUPED: u16 = 3;

fn books(shard: u16) -> Books {
    Books { shard, shards: Shards::new(GROUPED + 1).unwrap() }
}

fn new_group() -> Vec<Ledger> {
    let begin = |shard| {
        let mut ledger = Ledger::new(books(shard));
        ledger.start_at_level(LEVEL_3).unwrap();
        ledger
    };
    (0..GROUPED).map(begin).collect()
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

fn replay(entries: impl Iterator<Item = Vec<u8>>) -> (Vec<Ledger>, Vec<String>) {
    let (mut ledgers, mut transcript) = (new_group(), Vec::new());
    for entry in entries {
        apply(&mut ledgers, &entry);
        let digests: Vec<_> = ledgers.iter().map(|it| format!("{:032x}", it.digest())).collect();
        transcript.push(format!("entry {} {}", hex::write(&entry), digests.join(" ")));
    }
    for (shard, ledger) in ledgers.iter_mut().enumerate() {
        let mut add = |kind: &str, key: &[u8], value: &[u8]| {
            transcript.push(format!("{kind} {shard} {} {}", hex::write(key), hex::write(value)));
        };
        let image = ledger.freeze();
        image.pages().for_each(|(name, value)| add("page", &name, &value));
        let stored = image.history().store(|stored| {
            match stored {
                Stored::Record(record) => add("record", &record.key, &record.value),
                Stored::Run { first, packed, .. } => add("run", first, packed),
            }
            Ok::<(), ()>(())
        });
        stored.unwrap();
    }
    (ledgers, transcript)
}

/// The two columns after `prefix`, of each line that has it.
fn columns<'a>(golden: &'a str, prefix: &'a str) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
    golden.lines().filter_map(move |line| {
        let mut columns = line.strip_prefix(prefix)?.split_whitespace().map(hex::read);
        Some((columns.next()?, columns.next().unwrap_or_default()))
    })
}

#[test]
fn the_released_log_replays_to_the_same_bytes() {
    let golden = std::fs::read_to_string(GOLDEN).unwrap();
    let (_, replayed) = replay(columns(&golden, "entry ").map(|(entry, _)| entry));
    for (number, (now, was)) in (1..).zip(replayed.iter().zip(golden.lines())) {
        assert_eq!(now.trim_end(), was, "line {number} of {GOLDEN}");
    }
    assert_eq!(replayed.len(), golden.lines().count());
}

#[test]
fn the_released_pages_and_runs_are_read_as_they_were_written() {
    let golden = std::fs::read_to_string(GOLDEN).unwrap();
    let mut ledgers = new_group();
    columns(&golden, "entry ").for_each(|(entry, _)| apply(&mut ledgers, &entry));
    for (shard, ledger) in (0..).zip(&mut ledgers) {
        let mut restore = Restore::new(books(shard));
        for (name, value) in columns(&golden, &format!("page {shard} ")) {
            restore.page(&name, &value).unwrap();
        }
        assert_eq!(restore.finish().unwrap().digest(), ledger.digest());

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
