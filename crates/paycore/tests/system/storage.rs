//! Nodes whose files are corrupted, truncated, deleted or replaced by an old copy. The damage must
//! be detected, reported by file name, and repaired.
//!
//! `PAYCORE_FLIPS=200` damages that many files, chosen by `PAYCORE_TEST_SEED`. Without it, a sample
//! of the kinds of damage runs, or each kind once with `PAYCORE_FULL=1`.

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

/// [`SMALL`], with continuous scrubbing.
const SCRUBBED: &str = "\n[store]\ncheckpoint_log_bytes = 65536\nlog_segment_bytes = 1048576\n\
                        scrub_every_s = 1\nscrub_bytes_per_second = 268435456\n";

/// [`SMALL`], without scrubbing.
const NOT_SCRUBBED: &str = "\n[store]\ncheckpoint_log_bytes = 65536\nlog_segment_bytes = 1048576\n\
                            scrub_bytes_per_second = 0\n";

/// The node's expected reaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ends {
    /// It stops, names the file, and asks for an operator.
    Refused,
    /// It stops, unless the damage hit only unacknowledged data.
    RefusedIfPromised,
    /// It falls back to the previous checkpoint.
    FellBack,
    /// It rebuilds its state from its log or a peer, at once or after stopping and being restarted.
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

/// The most attempts to damage something that the node still needs.
const TRIES_MAX: u32 = 10;

/// Log lines that show recovery: from a peer, from the previous checkpoint, or none needed because
/// only the older checkpoint was hit.
const WHOLE: [&str; 3] =
    ["the state is here again", "a bad checkpoint", "the checkpoint before the newest is gone"];

fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok().map(|text| text.parse().unwrap())
}

#[test]
fn any_corruption_is_found_reported_and_repaired() {
    let mut dice = Dice::seeded();
    let rounds: Vec<_> = match number("PAYCORE_FLIPS") {
        Some(count) => (0..count).map(|_| CASES[dice.below(CASES.len() as u64) as usize]).collect(),
        None => sample::choose(3, CASES),
    };
    let mut cluster = Cluster::builder().nodes(3).config(SMALL).start();
    let old = cluster.home.path().join("old-copy");
    grow_until(&cluster, "first", |at| at.purged_index > 0);
    // Stop the node, so that no checkpoint is written during the copy.
    assert!(cluster.stop_node(1).success());
    copy(&cluster.data(1).join("shard-00"), &old);
    cluster.start_node(1);
    cluster.settled();
    let mut ends: BTreeMap<&str, u32> = BTreeMap::new();
    for (number, case) in rounds.iter().enumerate() {
        let ended = (1..=TRIES_MAX).find_map(|time| {
            damage_one(&mut cluster, *case, &format!("{number}.{time}"), &old, &mut dice)
        });
        let ended = ended.unwrap_or_else(|| panic!("{case:?}: never anything that was needed"));
        *ends.entry(ended).or_default() += 1;
    }
    eprintln!("{} damaged: {ends:?}; 0 lost, 0 differ", rounds.len());
}

/// Kills a node under load, damages its files, and waits for recovery. Returns the node's reaction,
/// or `None` if it did not need the damaged data.
fn damage_one(
    cluster: &mut Cluster,
    (which, damage, expected): Case,
    name: &str,
    old: &Path,
    dice: &mut Dice,
) -> Option<&'static str> {
    let victim = 1 + dice.below(3);
    grow(cluster, victim, which, old, name);
    let load_name = format!("load-{name}");
    let load = cluster.begin_load("--count 1500", &load_name);
    let before = applied(cluster, victim);
    until("the load has begun", || (applied(cluster, victim) > before + 1).then_some(()));
    cluster.kill_node(victim);
    let kept = cluster.home.path().join("kept");
    copy(&cluster.data(victim), &kept);
    let struck = strike(&cluster.data(victim), which, damage, old, dice);
    // Ignore the log of earlier runs.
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
    let said = ended.unwrap_or("not needed, trying again");
    eprintln!("{name}: {damage:?} of {which:?} at {place}, node {victim}: {said}");
    ended
}

/// One run of a node after its disk was damaged.
struct Life<'a> {
    node: u64,
    /// The offset at which this run's log output starts.
    from: usize,
    /// A copy of the node's undamaged files.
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

    /// The peers know what the node has acknowledged, and detect a loss.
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

    /// Waits until the node has recovered. `None` if the damaged file was deleted before it was
    /// read.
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
            // Check this before reading the log, because a node reports a bad file before it
            // deletes it.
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

    /// Restores the undamaged files, and starts the node.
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

/// Makes transfers until a condition holds on every node.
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

/// Makes transfers until a node has this kind of file, and the old copy of its shard is behind the
/// purged log. `name` must be unique.
fn grow(cluster: &Cluster, node: u64, which: Which, old: &Path, name: &str) {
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

/// The scrubber finds damage in unread files while the node runs, within one pass.
#[test]
#[ignore = "slow; run by `make full`"]
fn the_scrubber_finds_corruption_while_a_node_runs() {
    let mut cluster = Cluster::builder().nodes(3).config(SCRUBBED).start();
    grow_until(&cluster, "first", |at| at.purged_index > 0);
    let mut dice = Dice(11);
    // Damage the older checkpoint, which only the scrubber reads.
    let cases = [(1, Which::Volume), (2, Which::OldGeneration), (3, Which::OldSegment)];
    for (victim, which) in sample::choose(2, cases) {
        let old = cluster.data(victim).join("shard-00");
        grow(&cluster, victim, which, &old, &format!("{which:?}"));
        let passes = cluster.settled();
        let data = cluster.data(victim);
        let reports_damage = |cluster: &Cluster| {
            let page = cluster.ask(&format!("n{victim}"), "/metrics").unwrap().1;
            !page.contains("paycore_disk_damage_timestamp_seconds 0\n")
        };
        assert!(!reports_damage(&cluster));
        let struck = strike(&data, which, Damage::Flip, &data, &mut dice).unwrap();
        if which == Which::OldSegment {
            until("the node has stopped", || data.join("DAMAGE_FOUND").exists().then_some(()));
            assert!(reports_damage(&cluster), "it waits for a scrape, since it cannot start again");
        }
        let code = cluster.end_of(victim).code();
        let said = cluster.log_of(&format!("n{victim}"));
        assert!(code == Some(70) && said.contains(&struck.name), "{struck}: {code:?}: {said}");
        if which == Which::OldSegment {
            // Undo only the flip, because an old copy of the whole directory would be detected as
            // stale.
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

/// Without a peer to rebuild from, the node reports that it needs a backup, and changes nothing.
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
    // The node's other data is intact.
    std::fs::write(&current, whole).unwrap();
    cluster.start_node(1);
    cluster.load(500, "after");
    cluster.settled();
}

/// A node's disk and memory use stay bounded, however long it runs and however often it is killed.
/// `PAYCORE_ENDLESS=100` sets the number of rounds.
#[test]
#[ignore = "slow; run by `make full`"]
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
            // Force the node to get its state from a peer.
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
                ("key files", count("keys-")),
                ("other files", count("") - count("gen-") - count("vol-") - count("keys-")),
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
    // Two generations plus one being written. The other files are CURRENT, its successor,
    // `incoming` and `bad`.
    for (what, most) in
        [("generations", 3), ("other files", 4), ("segments", 16), ("log bytes", 16 << 20)]
    {
        assert!(largest[what] <= most, "{what}: {largest:?}");
    }
    // Without an idle core, a merge waits for a backlog of 64 volumes. More arrive while it runs.
    assert!(largest["volumes"] <= 80 && largest["key files"] <= 16, "{largest:?}");
    // The bound covers the log cache, sled's cache, and the allocator's per-thread free lists.
    assert!(resident.iter().all(|bytes| *bytes < 640 << 20), "it grows: {resident:?}");
}

fn bytes_under(path: &Path) -> u64 {
    if !path.is_dir() {
        return std::fs::metadata(path).map_or(0, |about| about.len());
    }
    // A listed file may be deleted before it is measured.
    let inside = std::fs::read_dir(path).into_iter().flatten().flatten();
    inside.map(|entry| bytes_under(&entry.path())).sum()
}

fn resident_bytes(cluster: &Cluster, node: u64) -> u64 {
    let (_, page) = cluster.ask(&format!("n{node}"), "/metrics").unwrap();
    let line =
        page.lines().find_map(|line| line.strip_prefix("paycore_process_resident_memory_bytes "));
    line.unwrap_or_else(|| panic!("{page}")).parse().unwrap()
}
