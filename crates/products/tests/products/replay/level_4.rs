//! Logs of feature level 4, written by release 0.4.0, replay to the same digests and bytes.
//!
//! `golden/group-level-4.txt` is the log of a group of three shards. It has envelopes, memos and
//! flexible legs, and pins the runs of journals, index entries and references.

use ledger::feature::LEVEL_4;
use ledger::runs::unpack;
use products::Business;

use super::scene_logs::SceneLogs;
use crate::group_replay::{GroupLog, columns};

const LOGS: SceneLogs = SceneLogs {
    folder: "tests/golden/logs-level-4",
    // The lending pools, and the keys of encrypted text.
    added_pages: b"gp",
    // Archived ranges, and the legs of dry runs.
    added_families: &[68, 184],
};
const GROUP: GroupLog =
    GroupLog { path: "tests/golden/group-level-4.txt", level: LEVEL_4, products: Some(&Business) };

#[test]
fn the_logs_replay_to_the_same_bytes() {
    LOGS.assert_replay();
}

#[test]
fn the_logs_write_the_pages_and_records_that_the_level_added() {
    LOGS.assert_have_what_was_added();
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
