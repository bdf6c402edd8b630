//! A level-3 log of a group of three shards replays to the same digests, pages and packed history.
//!
//! Release 0.3.0 wrote `golden/group-level-3.txt`. Its entries have payments and transactions
//! within the group, value dates, and messages to a fourth shard that never answers.

use ledger::directory::LEVEL_3;

use crate::group_replay::GroupLog;

const LOG: GroupLog =
    GroupLog { path: "tests/golden/group-level-3.txt", level: LEVEL_3, products: None };

#[test]
fn the_released_log_replays_to_the_same_bytes() {
    LOG.assert_replays();
}

#[test]
fn the_released_pages_and_runs_are_read_as_they_were_written() {
    LOG.assert_is_read_as_written();
}
