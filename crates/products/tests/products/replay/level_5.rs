//! Logs of feature level 5, written by release 0.5.0, replay to the same digests and bytes.
//!
//! The scenes are ordinary tests, which check that they reach their rule and then call [`record`]. Those of a restore exist only
//! as logs, since every restore now raises the level.
//!
//! | Scene | Features |
//! | --- | --- |
//! | `keys` | `EarlyKeys`, `OtherScopes`, `MarkedPayments` |
//! | `held-payers`, `held-at-raise` | `HeldPayerEvents` |
//! | `empty-leg`, `empty-share`, `strict-indexes` | `RenumberedLegs` |
//! | `late-refund`, `late-card-refund` | `LateRefunds` |
//! | `text` | `PayeesText`, `KeyedMetadata` |
//! | `dated-post` | `DatedPosts` |
//! | `device-keys` | `DeviceKeys`, `EndedMandates` |
//! | `ended-mandate` | `EndedMandates` |
//! | `erased-debtor` | `LastingOwners` |
//! | `gray-suspension` | `GraySuspension` |
//! | `timely-rejection` | `TimelyRejections` |
//! | `priced-restructuring` | `PricedRestructuring` |
//! | `kept-credit` | `KeptCredits` |
//! | `fraud-bounce` | `FraudBounces` |
//! | `plan-before-autopay` | `PlansBeforeAutopay` |
//! | `restored-schedules`, `lost-payout`, `restored-keys`, `restored-service` | `RestoredSchedules` |
//! | `replaced-repayment` | `ReplacedRepayments` |
//!
//! `golden/group-level-5.txt` is the log of a group of three shards, with `DirectAnnotations` and
//! `PaymentRuns`. `CredentialLeases` and `RelayBundles` change nothing in a log.

use std::fmt::Write as _;

use ledger::feature::LEVEL_5;
use products::Business;

use super::scene_logs::SceneLogs;
use crate::group_replay::GroupLog;
use crate::hex;
use crate::world::World;

const LOGS: SceneLogs = SceneLogs {
    folder: "tests/golden/logs-level-5",
    added_pages: b"",
    // Where a transaction's legs were renumbered, and its value date on another payer's shard.
    added_families: &[185, 186],
};
pub(crate) const GROUP: GroupLog =
    GroupLog { path: "tests/golden/group-level-5.txt", level: LEVEL_5, products: Some(&Business) };

/// Recording a later release leaves these logs alone.
fn is_recording() -> bool {
    std::env::var_os("PAYCORE_RECORD_PINS").is_some_and(|release| release == "0.5.0")
}

/// While the release is recorded, writes the logs of groups that started at `level`.
pub(crate) fn record<'a>(scene: &str, level: u32, groups: impl IntoIterator<Item = &'a World>) {
    if is_recording() {
        groups.into_iter().for_each(|world| write(scene, level, world));
    }
}

fn write(scene: &str, level: u32, world: &World) {
    let books = world.ledger.books();
    let mut log = format!("group {} {level} {}\n", books.shard, books.shards.count());
    for (number, entry) in world.entries().iter().enumerate() {
        if let Some((_, step)) = world.restored.filter(|(entries, _)| *entries == number) {
            writeln!(log, "restore {step}").unwrap();
        }
        writeln!(log, "entry {}", hex::write(entry)).unwrap();
    }
    let (transcript, digest) = LOGS.replay(&log);
    assert_eq!(digest, world.ledger.digest(), "{scene} has changed the ledger outside its log");
    std::fs::create_dir_all(LOGS.folder).unwrap();
    let path = format!("{}/{scene}-group-{}.txt", LOGS.folder, books.shard);
    std::fs::write(path, transcript.join("\n") + "\n").unwrap();
}

/// While the release is recorded, writes the log of [`GROUP`].
pub(crate) fn record_group(entries: Vec<Vec<u8>>) {
    if is_recording() {
        let transcript = GROUP.replay(entries.into_iter());
        let lines = transcript.iter().flat_map(|line| [line.trim_end(), "\n"]);
        std::fs::write(GROUP.path, String::from_iter(lines)).unwrap();
    }
}

#[test]
fn the_logs_replay_to_the_same_bytes() {
    LOGS.assert_replay();
}

#[test]
fn the_logs_write_the_records_that_the_level_added() {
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
