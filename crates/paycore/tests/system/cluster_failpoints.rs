//! Runs every cluster operation under load, and kills a process at each of its steps.
//!
//! `make ignored` runs a sample of the cases, and `make failpoints` all of them.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::print_stderr,
    reason = "a test that cannot go on has failed"
)]

#[allow(dead_code, reason = "this test uses a part of it")]
use crate::failpoints::bank;
mod cases;
pub(crate) mod load;

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::process::ExitStatusExt as _;
use std::path::PathBuf;
use std::process::{Child, Stdio};
use std::time::Instant;

use consensus::failpoint::Operation as Step;
use rustix::process::Signal;
use serde_json::Value;

use crate::support::{Cluster, PATIENCE, sample, until};
use bank::Bank;
use cases::{Case, Operation, Victim};
use load::Load;

/// Two, so that payments cross shards. The meta group is numbered after them.
const SHARDS: u16 = 2;

/// Concurrent clusters, each with a share of the cases. They mostly wait.
const SCENES: usize = 2;

const REPLICAS: usize = 3;

/// The permanent nodes: one more than a group has replicas.
const RESIDENTS: u64 = 4;

/// Frequent checkpoints, so that a new replica gets a snapshot however slowly money moves.
const OFTEN: &str = "[store]\ncheckpoint_log_bytes = 32768\n";

#[test]
#[ignore = "slow; run by `make failpoints`"]
fn a_crash_at_any_step_of_an_operation_loses_nothing_and_it_can_be_finished() {
    let only = std::env::var("PAYCORE_PLANTED_CASE").unwrap_or_default();
    let began = Instant::now();
    let all = cases::all().into_iter().enumerate();
    let all: Vec<(usize, Case)> =
        all.filter(|(_, case)| case.to_string().contains(&only)).collect();
    let play = |part: &[(usize, Case)]| {
        let mut scene = Scene::open();
        for (number, case) in sample::choose(1, part) {
            let at = began.elapsed().as_secs();
            eprintln!("{at:>3} s case {number}: PAYCORE_PLANTED_CASE='{case}' repeats it alone");
            scene.play(*number, *case);
        }
        scene.close();
    };
    std::thread::scope(|scope| {
        for part in all.chunks(all.len().div_ceil(SCENES).max(1)) {
            scope.spawn(move || play(part));
        }
    });
}

#[test]
fn no_step_is_left_out() {
    // The tests of stored clusters play this one.
    let raise = [Step::RaiseApplied];
    let played: BTreeSet<Step> = cases::all()
        .into_iter()
        .map(|case| case.step)
        .chain(crate::archive::steps())
        .chain(raise)
        .collect();
    assert_eq!(played, Step::ALL.iter().copied().collect());
}

struct Plot {
    /// The operator's command.
    words: String,
    /// The file that arms the failpoint.
    order: PathBuf,
    shard: u16,
    /// The node that gets a replica or leadership, or is drained.
    node: u64,
    /// The node that loses its replica.
    from: Option<u64>,
    /// How many shards the node has a replica of.
    kept: usize,
}

/// One cluster for many cases.
struct Scene {
    cluster: Cluster,
    bank: Bank,
    load: Load,
    /// The temporary node that was added last, until it is removed.
    guest: Option<u64>,
    /// The number of temporary nodes so far.
    guests: u64,
}

impl Scene {
    fn open() -> Self {
        let mut cluster =
            Cluster::builder().nodes(3).shards(SHARDS).fast_elections().config(OFTEN).start();
        // The first nodes must create their groups before the topology lists a fourth.
        for shard in 0..=SHARDS {
            cluster.leader_of(shard.into());
        }
        cluster.join_node(RESIDENTS);
        let mut bank = Bank::open(&cluster.endpoint, SHARDS);
        let load = Load::begin(&mut bank, &cluster.endpoint, SHARDS);
        Self { cluster, bank, load, guest: None, guests: 0 }
    }

    fn play(&mut self, number: usize, case: Case) {
        let mut plot = self.plot(number, case);
        std::fs::write(&plot.order, "").unwrap();
        if case.operation == Operation::Start {
            self.cluster.start_node(plot.node);
            self.await_crash(number, &plot);
        } else {
            let mut command = self.spawn(&plot.words);
            while case.needs_snapshot() && self.is_passed_by(&plot, &mut command) {
                std::fs::remove_file(&plot.order).unwrap();
                self.let_another_lead();
                plot = self.plot(number, case);
                std::fs::write(&plot.order, "").unwrap();
                command = self.spawn(&plot.words);
            }
            if !case.is_commands() {
                self.await_crash(number, &plot);
            }
            // The command may fail after a node has died. It is run again below.
            self.cluster.supervise(|| command.try_wait().unwrap().is_none());
            let status = command.wait_with_output().unwrap().status;
            if case.is_commands() {
                assert_eq!(status.signal(), Some(Signal::KILL.as_raw()), "{status}");
                assert!(!plot.order.exists(), "the command died of something else");
            }
        }
        match case.operation {
            Operation::Lead => {}
            // After an election, a further run would move a leader again.
            Operation::Merge | Operation::Split => _ = self.say(&plot.words),
            _ => self.finish(&plot.words),
        }
        self.check(case, &plot);
    }

    /// Whether the node was added without reaching the failpoint. That happens if it only got a
    /// replica of the meta group, whose unpurged log needs no snapshot. The planner picks that
    /// group when the most loaded node leads every shard, because it prefers to move followers.
    fn is_passed_by(&self, plot: &Plot, command: &mut Child) -> bool {
        until("a node dies, or the node is added", || {
            let ended = command.try_wait().unwrap();
            // A dying process deletes the file. Check it after polling the command, so that an
            // earlier death is not missed.
            if !plot.order.exists() {
                return Some(false);
            }
            match ended {
                Some(status) if status.success() => Some(true),
                Some(_) => {
                    *command = self.spawn(&plot.words);
                    None
                }
                None => None,
            }
        })
    }

    /// Moves the leadership of shard 0 to another node.
    fn let_another_lead(&mut self) {
        let leader = self.cluster.leader_of(0);
        let placement = self.placement();
        let heir = placement[&0].iter().find(|node| **node != leader).unwrap();
        self.say(&format!("transfer-leader 0 {heir}"));
    }

    /// Waits for a node to die at the step, and restarts it. In odd cases, it does not wait for an
    /// election first.
    fn await_crash(&mut self, number: usize, plot: &Plot) {
        let (dead, status) = until("the step is reached", || self.cluster.ended());
        assert_eq!(status.signal(), Some(Signal::KILL.as_raw()), "node {dead}: {status}");
        assert!(!plot.order.exists(), "node {dead} died of something else");
        if number.is_multiple_of(2) {
            for shard in 0..=SHARDS {
                self.cluster.leader_of(shard.into());
            }
        }
        self.cluster.start_node(dead);
    }

    /// Prepares what a case needs.
    fn plot(&mut self, number: usize, case: Case) -> Plot {
        self.welcome(case.operation);
        let shard = u16::try_from(number).unwrap() % SHARDS;
        let placement = self.placement();
        let (leader, on) = (self.cluster.leader_of(shard.into()), &placement[&shard]);
        let followers: Vec<u64> = on.iter().copied().filter(|node| *node != leader).collect();
        let follower = followers[number / 2 % followers.len()];
        let (words, node, from) = match case.operation {
            Operation::Move => {
                let to = (1..=RESIDENTS).find(|node| !on.contains(node)).unwrap();
                // Every fourth case moves the leader's replica, which needs a hand-over, unless the
                // leader is the victim.
                let is_leaders = number % 4 == 3 && case.victim == Victim::Anybody;
                let from = if is_leaders { leader } else { follower };
                (format!("move-replica {shard} {from} {to}"), to, Some(from))
            }
            Operation::Add | Operation::Start => {
                self.guests += 1;
                let guest = RESIDENTS + self.guests;
                let is_to_start = case.operation == Operation::Start;
                let address = if is_to_start {
                    self.cluster.name_node(guest)
                } else {
                    self.cluster.join_node(guest)
                };
                self.guest = Some(guest);
                (format!("add-node {guest} {address}"), guest, None)
            }
            Operation::Remove => {
                let guest = self.guest.take().unwrap();
                (format!("remove-node {guest}"), guest, Some(guest))
            }
            Operation::Lead => (format!("transfer-leader {shard} {follower}"), follower, None),
            Operation::Merge => ("scale --groups 1".to_owned(), leader, None),
            Operation::Split => (format!("scale --groups {SHARDS}"), leader, None),
            Operation::Drain => (format!("drain {leader}"), leader, None),
            Operation::Undrain => {
                let drained = self.drained()[0];
                (format!("undrain {drained}"), drained, None)
            }
            Operation::Restart => {
                (format!("restart {leader} --since {}", jiff::Timestamp::now()), leader, None)
            }
            Operation::Replace => {
                let dead = self.guest.take().unwrap();
                self.cluster.kill_node(dead);
                self.guests += 1;
                let heir = RESIDENTS + self.guests;
                let address = self.cluster.join_node(heir);
                self.guest = Some(heir);
                (format!("replace-node {dead} {heir} {address}"), heir, Some(dead))
            }
        };
        let who = match case.victim {
            Victim::Leader => format!("@n{leader}"),
            Victim::Follower => {
                let stays = followers.iter().find(|node| Some(**node) != from).unwrap();
                format!("@n{stays}")
            }
            Victim::Heir => format!("@n{node}"),
            Victim::Anybody => String::new(),
        };
        let order = self.cluster.failpoints().join(format!("{}{who}", case.step));
        let kept = placement.values().filter(|on| on.contains(&node)).count();
        Plot { words, order, shard, node, from, kept }
    }

    /// Sets up the temporary nodes, drains and groups that a case starts with.
    fn welcome(&mut self, operation: Operation) {
        // In a sample, the case that ends a drain may be missing.
        if operation != Operation::Undrain {
            for node in self.drained() {
                self.finish(&format!("undrain {node}"));
            }
        }
        let groups = if operation == Operation::Split { 1 } else { usize::from(SHARDS) };
        if self.cluster.groups().len() != groups {
            self.say(&format!("scale --groups {groups}"));
        }
        if operation == Operation::Add {
            self.purged();
        }
        match (operation, self.guest) {
            (Operation::Add | Operation::Start, Some(guest)) => {
                self.finish(&format!("remove-node {guest}"));
                self.retire_guest(guest);
            }
            (Operation::Remove | Operation::Replace, None) => {
                self.guests += 1;
                let guest = RESIDENTS + self.guests;
                let address = self.cluster.join_node(guest);
                self.finish(&format!("add-node {guest} {address}"));
                self.guest = Some(guest);
            }
            (Operation::Undrain, _) if self.drained().is_empty() => self.finish("drain 1"),
            _ => {}
        }
    }

    /// Waits until the logs are purged, so that a new replica needs a snapshot.
    fn purged(&self) {
        until("the logs are purged", || {
            let is_purged = |shard: u16| {
                let leader = self.cluster.leader_of(shard.into());
                let leader = self.cluster.status_of(leader, shard.into());
                leader.is_some_and(|leader| leader.purged_index > 0)
            };
            (0..SHARDS).all(is_purged).then_some(())
        });
    }

    /// Waits until a removed node has no replicas, and stops it permanently.
    fn retire_guest(&mut self, guest: u64) {
        self.keeps(guest, &[]);
        let status = self.cluster.retire_node(guest);
        assert!(status.success(), "{status}: {}", self.cluster.log_of(&format!("n{guest}")));
        self.guest = None;
    }

    /// Starts a `paycore cluster` command.
    fn spawn(&self, words: &str) -> Child {
        let topology = self.cluster.topology().display();
        let words = format!("cluster {words} --topology {topology} --yes --timeout 40s -o json");
        let mut command = self.cluster.command(&words);
        command.env("PAYCORE_FAIL_DIR", self.cluster.failpoints());
        command.env("PAYCORE_FAIL_AS", "operator");
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
    }

    /// Runs a command until it succeeds, and checks that another run has nothing to do.
    fn finish(&mut self, words: &str) {
        self.say(words);
        assert_eq!(self.say(words), 0, "{words}: a second run has nothing to do");
    }

    /// Runs a command until it succeeds. Returns the number of steps in the last run.
    fn say(&mut self, words: &str) -> usize {
        let began = Instant::now();
        loop {
            let mut command = self.spawn(words);
            self.cluster.supervise(|| command.try_wait().unwrap().is_none());
            let output = command.wait_with_output().unwrap();
            if output.status.success() {
                let done: Value = serde_json::from_slice(&output.stdout).unwrap();
                return done["steps"].as_array().unwrap().len();
            }
            let err = String::from_utf8_lossy(&output.stderr).into_owned();
            assert!(began.elapsed() < PATIENCE, "{words}: {err}");
        }
    }

    /// Once a node's roster file records that it has left a group, a restart must not run that
    /// group again and vote.
    fn left_once(&self, case: Case, plot: &Plot) {
        let log = self.cluster.log_of(&format!("n{}", plot.node));
        let left = log.lines().filter(|line| line.contains("leaves a group")).count();
        let again = matches!(case.step, Step::LeaveTold | Step::LeaveCovered);
        assert_eq!(left, plot.kept + usize::from(again), "{}", case.step);
    }

    /// Checks that the operation took effect, and that the books balance.
    fn check(&mut self, case: Case, plot: &Plot) {
        self.load.goes_on();
        let placement = self.placement();
        match case.operation {
            Operation::Move => {
                let on = &placement[&plot.shard];
                assert!(on.contains(&plot.node) && !on.contains(&plot.from.unwrap()), "{on:?}");
            }
            Operation::Add | Operation::Start => {
                assert!(placement.values().any(|on| on.contains(&plot.node)), "{placement:?}");
            }
            Operation::Remove => {
                assert!(placement.values().all(|on| !on.contains(&plot.node)), "{placement:?}");
                self.keeps(plot.node, &[]);
                self.left_once(case, plot);
                self.retire_guest(plot.node);
            }
            // A busy machine may cause another election at any time, so repeat the command if
            // needed.
            Operation::Lead => until("the node leads, and there is nothing to do", || {
                let is_so = self.say(&plot.words) == 0;
                (is_so && self.cluster.leader_of(plot.shard.into()) == plot.node).then_some(())
            }),
            Operation::Restart => assert_eq!(self.drained(), [0; 0], "no node stays drained"),
            Operation::Replace => {
                assert!(placement.values().any(|on| on.contains(&plot.node)), "{placement:?}");
                assert!(!placement.values().any(|on| on.contains(&plot.from.unwrap())));
                self.cluster.forget_node(plot.from.unwrap());
            }
            Operation::Drain => {
                assert_eq!(self.drained(), [plot.node]);
                self.cluster.kill_node(plot.node);
                self.cluster.start_node(plot.node);
                until("it is drained when it comes back", || {
                    (self.drained() == [plot.node]).then_some(())
                });
            }
            Operation::Merge => assert_eq!(self.cluster.groups(), ["0-1"]),
            Operation::Split => assert_eq!(self.cluster.groups(), ["0", "1"]),
            Operation::Undrain => assert_eq!(self.drained(), [0; 0]),
        }
        let quiet = self.load.rest();
        self.agree(&placement);
        self.load.check(&self.bank);
        let audit = self.bank.audit();
        assert_eq!(audit.discrepancies, [""; 0]);
        assert_eq!(audit.sums.iter().map(|sum| sum.under_way).sum::<i64>(), 0, "{audit:?}");
        drop(quiet);
        assert_eq!(self.cluster.ended(), None, "a failpoint kills only one process");
    }

    /// Checks that each shard's replicas have the same index and digest, and that no other node has
    /// the shard.
    fn agree(&self, placement: &BTreeMap<u16, BTreeSet<u64>>) {
        for (shard, on) in placement {
            until("replicas at the same index have the same digest", || {
                let all = on.iter().map(|node| self.cluster.status_of(*node, (*shard).into()));
                let all = all.collect::<Option<Vec<_>>>()?;
                let index = all[0].applied_index;
                let is_settled =
                    all.iter().all(|at| at.applied_index == index && at.last_log_index == index);
                if !is_settled {
                    return None;
                }
                assert!(all.iter().all(|at| at.digest == all[0].digest), "they differ: {all:?}");
                Some(())
            });
        }
        for node in (1..=RESIDENTS).chain(self.guest) {
            let kept = placement.iter().filter(|(_, on)| on.contains(&node));
            let kept: Vec<u16> = kept.map(|(shard, _)| *shard).collect();
            self.keeps(node, &kept);
        }
    }

    /// Waits until a node runs exactly these shards' replicas, and so votes in no other group.
    fn keeps(&self, node: u64, shards: &[u16]) {
        until("a node stops the replicas that it has left", || {
            let has = |shard: &u16| self.cluster.status_of(node, (*shard).into()).is_some();
            (0..=SHARDS).filter(has).eq(shards.iter().copied()).then_some(())
        });
    }

    /// The nodes of each shard. Checks that each has the full number of voters and no change in
    /// progress.
    fn placement(&self) -> BTreeMap<u16, BTreeSet<u64>> {
        let status = self.status();
        let shards = status["shards"].as_array().unwrap().iter().map(|shard| {
            assert_eq!(shard["changing"], false, "{shard}");
            let replicas = shard["replicas"].as_array().unwrap().iter();
            let on: BTreeSet<u64> = replicas
                .map(|replica| {
                    assert_ne!(replica["role"], "learner", "{shard}");
                    replica["node"].as_u64().unwrap()
                })
                .collect();
            assert_eq!(on.len(), REPLICAS, "{shard}");
            (u16::try_from(shard["shard"].as_u64().unwrap()).unwrap(), on)
        });
        shards.collect()
    }

    fn drained(&self) -> Vec<u64> {
        let status = self.status();
        let nodes = status["nodes"].as_array().unwrap().iter();
        let drained = nodes.filter(|node| node["drained"] == true);
        drained.map(|node| node["node"].as_u64().unwrap()).collect()
    }

    fn status(&self) -> Value {
        let topology = self.cluster.topology().display();
        self.cluster.json(&format!("cluster status --topology {topology}"))
    }

    fn close(self) {
        let Self { cluster, bank, load, .. } = self;
        let quiet = load.rest();
        load.check(&bank);
        drop(quiet);
        let payments = load.end();
        let (code, out, err) = cluster.run("audit");
        assert_eq!(code, 0, "{out}{err}");
        eprintln!("{payments} payments, and none lost or doubled");
    }
}
