//! Logs of feature levels 2 and 3 replay to the same digests, image pages and history records.
//!
//! Each file in `golden/logs` is the transcript of one group, written by release 0.2.0. Those in
//! `golden/logs-level-3` were written by release 0.3.0.
//!
//! | Line | Content |
//! | --- | --- |
//! | `group` | The group's number, and the level that it starts at |
//! | `entry` | A log entry, and the ledger's digest after it |
//! | `page` | An image page: the first of each kind, and all those of the last image |
//! | `record` | A record of the volumes: the first few of each kind |
//!
//! The ledger restarts from its image after each entry, so the pinned bytes are also read.
//!
//! | Level-3 scene | Content |
//! | --- | --- |
//! | `credit` | A line that is raised from level 2: disputes in every state, corrections, a refund, an application, an import, arrears and autopay |
//! | `services` | The service orders, loan and closure of the level-2 tour |
//! | `transactions` | Every outcome and kind of reversal. The logs end with a transaction in each phase |
//! | `treasury` | Overdrafts, an asset, a payout, value dates, a closed period, sessions, a merchant key and the operator's writes |
#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test that panics has failed")]

mod level_4;
pub(crate) mod level_5;
mod scene_logs;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use ledger::{AccountKind, Books, ColdName, Family, OrderId, OrderKind, Shards, SubKind};
use products::Business;

use crate::hex;
use crate::service_orders::tour;
use crate::world::World;

const GOLDEN: &str = "tests/golden/logs";
const LEVEL_3_GOLDEN: &str = "tests/golden/logs-level-3";

/// Enough to show what has changed. The digests cover the other records.
const RECORDS_OF_A_KIND: usize = 5;

/// The path and the text of each file in a folder.
fn transcripts(folder: &str) -> impl Iterator<Item = (PathBuf, String)> {
    let paths = std::fs::read_dir(folder).unwrap().map(|file| file.unwrap().path());
    paths.map(|path| (path.clone(), std::fs::read_to_string(path).unwrap()))
}

/// The two columns of each line of one kind.
fn lines<'a>(transcript: &'a str, kind: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    let rests =
        transcript.lines().filter_map(move |line| line.strip_prefix(kind)?.strip_prefix(' '));
    rests.map(|rest| rest.split_once(' ').unwrap_or((rest, "")))
}

fn replay(shard: u16, level: u32, entries: &[Vec<u8>]) -> Vec<String> {
    let line = |kind: &str, key: &[u8], value: &[u8]| {
        format!("{kind} {} {}", hex::write(key), hex::write(value)).trim_end().to_owned()
    };
    let mut world =
        World::with_products(Books { shard, shards: Shards::new(3).unwrap() }, &Business);
    world.ledger.start_at_level(level).unwrap();
    let (mut transcript, mut kinds) = (vec![format!("group {shard} {level}")], BTreeSet::new());
    for (number, entry) in (1..).zip(entries) {
        world.append(entry.clone());
        transcript.push(line("entry", entry, &world.ledger.digest().to_be_bytes()));
        world.checkpoint();
        for (name, value) in world.pages() {
            if kinds.insert(name[0]) || number == entries.len() {
                transcript.push(line("page", name, value));
            }
        }
    }
    let mut counts = BTreeMap::new();
    for (key, value) in world.records(&[0], &[0xff]) {
        let count: &mut usize =
            counts.entry(format!("{:?}", (key[0], child_kind(&key)))).or_default();
        *count = count.saturating_add(1);
        if *count <= RECORDS_OF_A_KIND {
            transcript.push(line("record", &key, &value));
        }
    }
    transcript
}

/// A child record's family, and its product if it is a dormant order.
fn child_kind(key: &[u8]) -> Option<(u8, Option<OrderKind>)> {
    let Ok(ColdName::Child(parent, _)) = ColdName::parse(key) else { return None };
    let product = OrderId::from_u128(parent.owner).product();
    Some((parent.family.0, product.filter(|_| parent.family == Family::DORMANT)))
}

#[test]
fn released_logs_replay_to_the_same_bytes() {
    assert_replays(GOLDEN);
}

#[test]
fn released_logs_of_level_3_replay_to_the_same_bytes() {
    assert_replays(LEVEL_3_GOLDEN);
}

fn assert_replays(folder: &str) {
    for (path, golden) in transcripts(folder) {
        let (shard, level) = lines(&golden, "group").next().unwrap();
        let entries: Vec<_> = lines(&golden, "entry").map(|(entry, _)| hex::read(entry)).collect();
        let replayed = replay(shard.parse().unwrap(), level.parse().unwrap(), &entries);
        for (number, (now, was)) in (1..).zip(replayed.iter().zip(golden.lines())) {
            assert_eq!(now, was, "line {number} of {}", path.display());
        }
        assert_eq!(replayed.len(), golden.lines().count());
    }
}

#[test]
fn the_logs_write_every_page_record_and_dormant_order_of_level_2() {
    let golden: String = transcripts(GOLDEN).map(|(_, text)| text).collect();
    let keys = |kind: &'static str| lines(&golden, kind).map(|(key, _)| hex::read(key));
    let letters =
        |kind| String::from_iter(BTreeSet::from_iter(keys(kind).map(|key| char::from(key[0]))));
    assert_eq!(letters("page"), "acdefhjklmoqswxyz");
    assert_eq!(letters("record"), "ehijoprsx");

    let (families, dormant): (BTreeSet<_>, Vec<_>) =
        keys("record").filter_map(|key| child_kind(&key)).unzip();
    let all = [30..=36, 55..=56, 65..=67, 70..=76, 80..=82, 110..=114, 130..=130, 150..=150];
    assert_eq!(families, all.into_iter().flatten().collect::<BTreeSet<u8>>());
    let main = [AccountKind::Charge, AccountKind::Repayment].map(OrderKind::Main);
    let sub = [
        SubKind::Closure,
        SubKind::CreditLine,
        SubKind::Score,
        SubKind::ServiceOrder,
        SubKind::ServiceAuthorization,
        SubKind::Service,
        SubKind::ServiceUser,
    ];
    for kind in main.into_iter().chain(sub.map(OrderKind::Sub)) {
        assert!(dormant.contains(&Some(kind)), "no dormant {kind:?}");
    }
}

#[test]
fn the_logs_write_the_pages_and_records_that_level_3_added() {
    let golden: String = transcripts(LEVEL_3_GOLDEN).map(|(_, text)| text).collect();
    let keys = |kind: &'static str| lines(&golden, kind).map(|(key, _)| hex::read(key));
    let pages: BTreeSet<_> = keys("page").map(|name| char::from(name[0])).collect();
    assert!(pages.is_superset(&['t', 'v'].into()), "{pages:?}");
    let families: BTreeSet<_> =
        keys("record").filter_map(|key| Some(child_kind(&key)?.0)).collect();
    let added = [78..=79, 83..=83, 118..=122, 180..=183, 190..=194].into_iter().flatten();
    let missing: Vec<u8> = added.filter(|family| !families.contains(family)).collect();
    assert_eq!(missing, [0; 0]);
}

/// With `UPDATE_GOLDENFILES=1`, writes the transcripts that do not exist.
#[test]
fn every_group_of_the_tour_has_a_transcript() {
    for (level, scene) in tour::scenes() {
        for (shard, world) in (0..).zip(&scene.groups) {
            let path = format!("{GOLDEN}/from-level-{level}-group-{shard}.txt");
            if !std::fs::exists(&path).unwrap() {
                assert!(std::env::var_os("UPDATE_GOLDENFILES").is_some(), "{path} is missing");
                std::fs::write(path, replay(shard, level, &world.entries()).join("\n") + "\n")
                    .unwrap();
            }
        }
    }
}
