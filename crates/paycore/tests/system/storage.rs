//! Nodes whose files have rotted, were cut, lost, or put back from an old copy: found, named, and made whole again.
//!
//! `PAYCORE_FLIPS=200` damages so many files, chosen by `PAYCORE_TEST_SEED`. Without it, a sample of the kinds of
//! damage runs, or each kind once with `PAYCORE_FULL=1`.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::cast_possible_truncation,
    clippy::print_stderr,
    reason = "a test that cannot go on has failed"
)]

mod damage;

use std::collections::BTreeMap;
use std::path::Path;

use crate::support::{Cluster, sample, until};
use damage::{Damage, Struck, Which, checkpoints, copy, entries, flip, strike};

use crate::support::sample::Dice;

/// Checkpoints and segments so small that a short load makes several of each.
const SMALL: &str = "\n[store]\ncheckpoint_log_bytes = 65536\nlog_segment_bytes = 1048576\n";

/// The same, and everything on the disk is read again all the time.
const SCRUBBED: &str = "\n[store]\ncheckpoint_log_bytes = 65536\nlog_segment_bytes = 1048576\n\
                        scrub_every_s = 1\nscrub_bytes_per_second = 268435456\n";

/// The same, and nothing is read again.
const NOT_SCRUBBED: &str = "\n[store]\ncheckpoint_log_bytes = 65536\nlog_segment_bytes = 1048576\n\
                            scrub_bytes_per_second = 0\n";

/// What the node is to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ends {
    /// It stops, names the file, and asks for an operator.
    Refused,
    /// It stops, or the damage took nothing that was promised.
    RefusedIfPromised,
    /// It goes on from the checkpoint before.
    FellBack,
    /// It has its state from its log or a peer, at once or after it has stopped by itself and was started again.
    Rebuilt,
}

type Case = (Which, Damage, Ends);

const CASES: [Case; 16] = [
    (Which::Identity, Damage::Flip, Ends::Refused),
    (Which::Identity, Damage::Gone, Ends::Refused),
    (Which::Roster, Damage::Flip, Ends::Refused),
    (Which::Roster, Damage::Gone, Ends::Refused),
    (Which::OldSegment, Damage::Flip, Ends::Refused),
    (Which::OldSegment, Damage::Gone, Ends::Refused),
    (Which::OldSegment, Damage::Cut, Ends::Refused),
    (Which::EarlyFrame, Damage::Flip, Ends::Refused),
    (Which::LastFrame, Damage::Flip, Ends::RefusedIfPromised),
    (Which::Current, Damage::Flip, Ends::Rebuilt),
    (Which::Current, Damage::Gone, Ends::Rebuilt),
    (Which::NewGeneration, Damage::Flip, Ends::FellBack),
    (Which::BothGenerations, Damage::Flip, Ends::Rebuilt),
    (Which::Volume, Damage::Flip, Ends::Rebuilt),
    (Which::Shard, Damage::Gone, Ends::Rebuilt),
    (Which::Shard, Damage::Old, Ends::Rebuilt),
];

/// How often a kind of damage is tried until there was something to damage that anybody needed.
const TRIES_MAX: u32 = 10;

/// How a node says that it has its state again: from a peer, or from the checkpoint before; or that it had nothing to have
/// again, for only the older of two checkpoints was concerned.
const WHOLE: [&str; 3] =
    ["the state is here again", "a bad checkpoint", "the checkpoint before the newest is gone"];

fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok().map(|text| text.parse().unwrap())
}

#[test]
fn whatever_rots_is_found_named_and_made_whole() {
    let mut dice = Dice::seeded();
    let rounds: Vec<_> = match number("PAYCORE_FLIPS") {
        Some(count) => (0..count).map(|_| CASES[dice.below(CASES.len() as u64) as usize]).collect(),
        None => sample::choose(3, CASES),
    };
    let mut cluster = Cluster::builder().nodes(3).config(SMALL).start();
    let old = cluster.home.path().join("old-copy");
    grow_until(&cluster, "first", |at| at.purged_index > 0);
    // Nobody makes a checkpoint while it is copied.
    assert!(cluster.stop_node(1).success());
    copy(&cluster.data(1).join("shard-00"), &old);
    cluster.start_node(1);
    cluster.settled();
    let mut ends: BTreeMap<&str, u32> = BTreeMap::new();
    for (number, case) in rounds.iter().enumerate() {
        let ended = (1..=TRIES_MAX).find_map(|time| {
            damage_one(&mut cluster, *case, (&format!("{number}.{time}"), &old), &mut dice)
        });
        let ended = ended.unwrap_or_else(|| panic!("{case:?}: never anything that was needed"));
        *ends.entry(ended).or_default() += 1;
    }
    eprintln!("{} damaged: {ends:?}; 0 lost, 0 differ", rounds.len());
}

/// Damages something of one node that is killed under load, and waits until all are well again. Says what became of the node;
/// nothing, when nobody needed what was damaged.
fn damage_one(
    cluster: &mut Cluster,
    (which, damage, expected): Case,
    (name, old): (&str, &Path),
    dice: &mut Dice,
) -> Option<&'static str> {
    let victim = 1 + dice.below(3);
    grow(cluster, (victim, which), old, name);
    let load_name = format!("load-{name}");
    let load = cluster.begin_load("--count 1500", &load_name);
    let before = applied(cluster, victim);
    until("the load has begun", || (applied(cluster, victim) > before + 1).then_some(()));
    cluster.kill_node(victim);
    let kept = cluster.home.path().join("kept");
    copy(&cluster.data(victim), &kept);
    let struck = strike(&cluster.data(victim), (which, damage), old, dice);
    // What an earlier life has said says nothing of this one.
    let from = cluster.log_of(&format!("n{victim}")).len();
    cluster.start_node(victim);
    let ended = struck.as_ref().and_then(|struck| {
        let life = Life { node: victim, from, kept: &kept };
        match expected {
            Ends::Refused => Some(life.is_refused(cluster, struck)),
            Ends::RefusedIfPromised => Some(life.is_judged(cluster)),
            Ends::FellBack | Ends::Rebuilt => life.becomes_whole(cluster, struck, expected),
        }
    });
    cluster.end_load(load, &load_name);
    cluster.settled();
    std::fs::remove_dir_all(&kept).unwrap();
    let place = struck.map_or_else(|| "nothing".to_owned(), |struck| struck.to_string());
    let said = ended.unwrap_or("nobody needed it, once more");
    eprintln!("{name}: {damage:?} of {which:?} at {place}, node {victim}: {said}");
    ended
}

/// A node's life after its disk was damaged.
struct Life<'a> {
    node: u64,
    /// Where its log begins to speak of it.
    from: usize,
    /// The node's files as they were.
    kept: &'a Path,
}

impl Life<'_> {
    fn said(&self, cluster: &Cluster) -> String {
        cluster.log_of(&format!("n{}", self.node))[self.from..].to_owned()
    }

    fn is_refused(&self, cluster: &mut Cluster, struck: &Struck) -> &'static str {
        let code = cluster.end_of(self.node).code();
        let said = self.said(cluster);
        assert!(code == Some(70) && said.contains(&struck.name), "{struck}: {code:?}: {said}");
        self.restore(cluster);
        "refused"
    }

    /// Its peers know what it has promised.
    fn is_judged(&self, cluster: &mut Cluster) -> &'static str {
        let forgot = until("the node is judged", || {
            if cluster.status(self.node).is_some_and(|at| at.applied_index > 0) {
                return Some(false);
            }
            let (ended, status) = cluster.ended()?;
            let said = self.said(cluster);
            assert_eq!((ended, status.code()), (self.node, Some(70)), "{said}");
            assert!(said.contains("went backwards"), "{said}");
            Some(true)
        });
        if !forgot {
            return "nothing promised was in it";
        }
        self.restore(cluster);
        "lost writes, found by its peers"
    }

    /// Waits until it takes part again. Nothing, when what was damaged has gone before anybody read it.
    fn becomes_whole(
        &self,
        cluster: &mut Cluster,
        struck: &Struck,
        expected: Ends,
    ) -> Option<&'static str> {
        let shard = cluster.data(self.node).join("shard-00");
        let mut stopped = false;
        let said = until("the node has its state again", || {
            if let Some((ended, status)) = cluster.ended() {
                let said = self.said(cluster);
                assert_eq!((ended, status.code(), stopped), (self.node, Some(70), false), "{said}");
                stopped = true;
                cluster.start_node(self.node);
            }
            // Looked at before its log is read: who has found something bad says so before he lets it go.
            let is_needed = struck.is_needed(&shard);
            cluster.status(self.node).filter(|at| at.applied_index > 0)?;
            let said = self.said(cluster);
            if !said.contains(&struck.name) {
                return (!is_needed).then_some(None);
            }
            let is_whole = WHOLE.iter().any(|words| said.contains(words));
            (is_whole || (stopped && !is_needed)).then_some(Some(said))
        })?;
        let fell_back = said.contains("a bad checkpoint");
        assert!(expected == Ends::Rebuilt || fell_back, "{struck}: {said}");
        Some(match (expected, stopped) {
            (Ends::FellBack, _) => "fell back",
            (_, true) => "stopped by itself, then whole",
            (_, false) => "rebuilt",
        })
    }

    /// Puts the files back as they were: the disk is not to blame.
    fn restore(&self, cluster: &mut Cluster) {
        let data = cluster.data(self.node);
        std::fs::remove_dir_all(&data).unwrap();
        copy(self.kept, &data);
        cluster.start_node(self.node);
    }
}

fn applied(cluster: &Cluster, node: u64) -> u64 {
    cluster.status(node).map_or(0, |at| at.applied_index)
}

/// Makes transfers until something holds on every node.
fn grow_until(
    cluster: &Cluster,
    name: &str,
    holds: impl Fn(&wire::proto::cluster::ReplicaStatus) -> bool,
) {
    for round in 0..40 {
        cluster.load(4_000, &format!("{name}-{round}"));
        cluster.settled();
        if cluster.ids().into_iter().all(|id| cluster.status(id).is_some_and(|at| holds(&at))) {
            return;
        }
    }
    panic!("{name}: not after 160,000 transfers");
}

/// Makes transfers until there is such a file on a node, and an old copy of its shard is too old. The loads get a name that no
/// other has.
fn grow(cluster: &Cluster, (node, which): (u64, Which), old: &Path, name: &str) {
    let data = cluster.data(node);
    let shard = data.join("shard-00");
    let is_there = || match which {
        Which::OldSegment => entries(&data.join("log"), "0").len() >= 4,
        Which::NewGeneration | Which::OldGeneration | Which::BothGenerations => {
            checkpoints(&shard).len() == 2
        }
        Which::Volume => checkpoints(&shard).last().is_some_and(|at| !at.volumes.is_empty()),
        Which::Shard => {
            let ends = checkpoints(old).last().map(|at| at.log_index.0);
            cluster.status(node).map(|at| at.purged_index) > ends
        }
        Which::Identity | Which::Roster | Which::EarlyFrame | Which::LastFrame | Which::Current => {
            true
        }
    };
    for round in 0..40 {
        if is_there() {
            return;
        }
        cluster.load(2_000, &format!("grow-{name}-{round}"));
    }
    panic!("{which:?}: not after 80,000 transfers");
}

/// What nobody reads is read by the scrubber: while the node runs, and within a pass.
#[test]
fn what_rots_while_a_node_runs_is_found_by_the_scrubber() {
    let mut cluster = Cluster::builder().nodes(3).config(SCRUBBED).start();
    grow_until(&cluster, "first", |at| at.purged_index > 0);
    let mut dice = Dice(11);
    // Of checkpoints the older one: nothing but the scrubber would ever look at it.
    let cases = [(1, Which::Volume), (2, Which::OldGeneration), (3, Which::OldSegment)];
    for (victim, which) in sample::choose(2, cases) {
        let old = cluster.data(victim).join("shard-00");
        grow(&cluster, (victim, which), &old, &format!("{which:?}"));
        let passes = cluster.settled();
        let data = cluster.data(victim);
        let reports_damage = |cluster: &Cluster| {
            let page = cluster.ask(&format!("n{victim}"), "/metrics").unwrap().1;
            !page.contains("paycore_disk_damage_timestamp_seconds 0\n")
        };
        assert!(!reports_damage(&cluster));
        let struck = strike(&data, (which, Damage::Flip), &data, &mut dice).unwrap();
        if which == Which::OldSegment {
            until("the node has stopped", || data.join("DAMAGE_FOUND").exists().then_some(()));
            assert!(reports_damage(&cluster), "it waits for a scrape, since it cannot start again");
        }
        let code = cluster.end_of(victim).code();
        let said = cluster.log_of(&format!("n{victim}"));
        assert!(code == Some(70) && said.contains(&struck.name), "{struck}: {code:?}: {said}");
        if which == Which::OldSegment {
            // Only what was damaged is put back: an older copy of the whole is found out as one.
            flip(&struck.file, struck.at);
        } else {
            let bad = entries(&data.join("shard-00"), "bad");
            assert_eq!(entries(&bad[0], "").len(), 1, "{struck}: it is kept for study");
        }
        cluster.start_node(victim);
        assert_eq!(cluster.settled(), passes, "{struck}");
        assert!(reports_damage(&cluster), "{struck}: the finding survives the restart");
        eprintln!("{which:?} at {struck}, node {victim}: found while it ran");
    }
    cluster.load(1_000, "after");
    cluster.settled();
    let page = cluster.ask("n1", "/metrics").unwrap().1;
    let read = page.lines().find_map(|line| line.strip_prefix("paycore_scrub_bytes_total "));
    assert!(read.unwrap().parse::<f64>().unwrap() > 0.0, "{page}");
}

/// Without a peer that keeps the shard there is nobody to ask: the node says so, and changes nothing.
#[test]
fn a_lone_node_whose_state_is_lost_says_that_only_a_backup_helps() {
    let mut cluster = Cluster::builder().config(NOT_SCRUBBED).start();
    grow_until(&cluster, "first", |at| at.purged_index > 0);
    cluster.kill_node(1);
    let data = cluster.data(1);
    let current = data.join("shard-00/CURRENT");
    let whole = std::fs::read(&current).unwrap();
    flip(&current, 20);
    cluster.start_node(1);
    let code = cluster.end_of(1).code();
    let said = cluster.log_of("n1");
    assert_eq!(code, Some(70), "{said}");
    assert!(said.contains("CURRENT") && said.contains("backup"), "{said}");
    // All that it had is still there.
    std::fs::write(&current, whole).unwrap();
    cluster.start_node(1);
    cluster.load(500, "after");
    cluster.settled();
}

/// Whatever a node keeps is bounded, however long it runs and however often it dies in the middle of something.
/// `PAYCORE_ENDLESS=100` goes on for so many rounds.
#[test]
fn nothing_grows_without_a_bound() {
    let rounds = number("PAYCORE_ENDLESS").unwrap_or(sample::size(3, 8));
    let count = sample::size(6_000, 20_000);
    let bounded = format!("{SMALL}checkpoint_behind_bytes = 4194304\n");
    let mut cluster = Cluster::builder().nodes(3).config(&bounded).start();
    let mut dice = Dice::seeded();
    cluster.load(2_000, "first");
    let mut largest: BTreeMap<&str, u64> = BTreeMap::new();
    let mut resident = Vec::new();
    for round in 0..rounds {
        let name = format!("load-{round}");
        let mut load = cluster.begin_load(&format!("--count {count}"), &name);
        let victim = 1 + dice.below(3);
        let kill_at = applied(&cluster, victim) + 3 + dice.below(count / 500);
        until("the load has begun", || {
            (applied(&cluster, victim) >= kill_at || load.try_wait().unwrap().is_some())
                .then_some(())
        });
        cluster.kill_node(victim);
        if round % 3 == 2 {
            // So that it needs a snapshot when it comes back, or has to have its state from a peer.
            std::fs::remove_dir_all(cluster.data(victim).join("shard-00")).unwrap();
        }
        cluster.start_node(victim);
        cluster.end_load(load, &name);
        cluster.settled();
        resident
            .push(cluster.ids().into_iter().map(|id| resident_bytes(&cluster, id)).max().unwrap());
        for id in cluster.ids() {
            let (data, shard) = (cluster.data(id), cluster.data(id).join("shard-00"));
            let count = |prefix: &str| entries(&shard, prefix).len() as u64;
            let seen = [
                ("generations", count("gen-")),
                ("volumes", count("vol-")),
                ("other files", entries(&shard, "").len() as u64 - count("gen-") - count("vol-")),
                ("segments", entries(&data.join("log"), "0").len() as u64),
                ("log bytes", bytes_under(&data.join("log"))),
                ("bad", bytes_under(&shard.join("bad"))),
                ("incoming", bytes_under(&shard.join("incoming"))),
            ];
            for (what, seen) in seen {
                let largest = largest.entry(what).or_default();
                *largest = seen.max(*largest);
            }
        }
    }
    eprintln!("{rounds} rounds of {count} transfers: {largest:?}, resident {resident:?}");
    // Two generations, and one in the making; CURRENT, its successor, `incoming` and `bad`.
    for (what, most) in
        [("generations", 3), ("other files", 4), ("segments", 16), ("log bytes", 16 << 20)]
    {
        assert!(largest[what] <= most, "{what}: {largest:?}");
    }
    // From eight on they are made one, and such small ones in a few steps, however busy the machine is.
    assert!(largest["volumes"] <= 32, "{largest:?}");
    // The log's cache, sled's, and what threads keep of what they freed.
    assert!(resident.iter().all(|bytes| *bytes < 640 << 20), "it grows: {resident:?}");
}

fn bytes_under(path: &Path) -> u64 {
    if !path.is_dir() {
        return std::fs::metadata(path).map_or(0, |about| about.len());
    }
    // What is listed may be gone before it is looked at.
    let inside = std::fs::read_dir(path).into_iter().flatten().flatten();
    inside.map(|entry| bytes_under(&entry.path())).sum()
}

/// How much of a node lies in memory.
fn resident_bytes(cluster: &Cluster, node: u64) -> u64 {
    let (_, page) = cluster.ask(&format!("n{node}"), "/metrics").unwrap();
    let line =
        page.lines().find_map(|line| line.strip_prefix("paycore_process_resident_memory_bytes "));
    line.unwrap_or_else(|| panic!("{page}")).parse().unwrap()
}
