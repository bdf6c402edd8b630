//! Runs random cluster operations under load, and then a rolling upgrade.
//!
//! `PAYCORE_MEMBERSHIP_STEPS=24` sets the number of operations, `PAYCORE_MEMBERSHIP_SEED` repeats a
//! run, and `PAYCORE_NEXT_LEVEL` names the next release's binary.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::load::Load;
use super::upgrade::{NEXT, next_release, restart_gateway_and_raise};
use super::{SHARDS, alone, judge, operate, operate_supervised, placement, status};
use crate::support::Cluster;

/// Requests a second: enough that every shard works all the time.
const RATE: u64 = 500;

/// The time allowed for one step on a busy machine, and for the work after the last step.
const STEP_SECONDS: u64 = 15;
const REST: Duration = Duration::from_secs(90);

/// The range of cluster sizes.
const NODES: std::ops::RangeInclusive<usize> = 3..=5;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Operation {
    Add,
    Move,
    Lead,
    Drain,
    Undrain,
    Rebalance,
    Remove,
    Replace,
    Restart,
}

const OPERATIONS: [Operation; 9] = [
    Operation::Add,
    Operation::Move,
    Operation::Lead,
    Operation::Drain,
    Operation::Undrain,
    Operation::Rebalance,
    Operation::Remove,
    Operation::Replace,
    Operation::Restart,
];

#[test]
#[ignore = "takes minutes; run by `make membership`"]
fn random_steps_of_operating_a_cluster_while_the_bench_runs_lose_nothing() {
    let steps =
        std::env::var("PAYCORE_MEMBERSHIP_STEPS").map_or(24, |steps| steps.parse().unwrap());
    let _turn = alone();
    let seed = std::env::var("PAYCORE_MEMBERSHIP_SEED").ok().map(|seed| seed.parse().unwrap());
    let seed = seed.unwrap_or_else(|| u64::from(std::process::id()));
    eprintln!("PAYCORE_MEMBERSHIP_SEED={seed} repeats these");
    let cluster = Cluster::builder().nodes(3).shards(SHARDS).start();
    cluster.introduced();
    let mut load = Load::begin(&cluster, STEP_SECONDS * steps + REST.as_secs(), Some(RATE));
    load.goes_on();
    let mut walk = Walk::new(cluster, seed);
    while walk.taken.values().sum::<u64>() < steps || load.remains() > REST {
        walk.step();
        load.goes_on();
    }
    eprintln!("{:?}", walk.taken);
    walk.undrain();
    let mut cluster = walk.cluster;
    if let Some(next) = next_release() {
        cluster.set_program(&next);
        operate_supervised(&mut cluster, &format!("upgrade {NEXT} --stay"));
        restart_gateway_and_raise(&mut cluster);
    }
    judge(load, &cluster);
}

struct Walk {
    cluster: Cluster,
    rng: u64,
    nodes: BTreeSet<u64>,
    /// The id of the newest node.
    last: u64,
    drained: Option<u64>,
    taken: BTreeMap<Operation, u64>,
}

impl Walk {
    fn new(cluster: Cluster, seed: u64) -> Self {
        let nodes = BTreeSet::from([1, 2, 3]);
        Self { cluster, rng: seed, nodes, last: 3, drained: None, taken: BTreeMap::new() }
    }

    /// A random number below `count`, from splitmix64.
    fn below(&mut self, count: usize) -> usize {
        self.rng = self.rng.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.rng ^ (self.rng >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        usize::try_from((mixed ^ (mixed >> 31)) % u64::try_from(count).unwrap()).unwrap()
    }

    fn pick(&mut self, nodes: &[u64]) -> u64 {
        nodes[self.below(nodes.len())]
    }

    /// Runs one of the operations that are possible now.
    fn step(&mut self) {
        let can: Vec<Operation> =
            OPERATIONS.into_iter().filter(|operation| self.can(*operation)).collect();
        // Prefer the operations that have run least often.
        let least =
            can.iter().map(|operation| self.taken.get(operation).copied().unwrap_or(0)).min();
        let rare: Vec<Operation> = can
            .into_iter()
            .filter(|operation| {
                self.taken.get(operation).copied().unwrap_or(0) <= least.unwrap() + 1
            })
            .collect();
        let operation = rare[self.below(rare.len())];
        eprintln!("-- {operation:?} on {:?}", self.nodes);
        match operation {
            Operation::Add => {
                let (node, address) = self.newcomer();
                operate(&self.cluster, &format!("add-node {node} {address}"));
            }
            Operation::Move => self.move_replica(),
            Operation::Lead => self.lead(),
            Operation::Drain => {
                let node = self.any();
                operate(&self.cluster, &format!("drain {node}"));
                self.drained = Some(node);
            }
            Operation::Undrain => self.undrain(),
            Operation::Rebalance => operate(&self.cluster, "rebalance --replicas"),
            Operation::Remove => {
                let node = self.any();
                operate(&self.cluster, &format!("remove-node {node}"));
                assert!(self.cluster.retire_node(node).success());
                self.nodes.remove(&node);
            }
            Operation::Replace => {
                let node = self.any();
                self.cluster.kill_node(node);
                self.nodes.remove(&node);
                let (heir, address) = self.newcomer();
                operate(&self.cluster, &format!("replace-node {node} {heir} {address}"));
                self.cluster.forget_node(node);
            }
            Operation::Restart => {
                let node = self.any();
                let restarted = operate_supervised(&mut self.cluster, &format!("restart {node}"));
                assert_eq!(restarted, [node]);
            }
        }
        *self.taken.entry(operation).or_default() += 1;
    }

    fn can(&self, operation: Operation) -> bool {
        let is_calm = self.drained.is_none();
        match operation {
            Operation::Add => self.nodes.len() < *NODES.end(),
            Operation::Remove => is_calm && self.nodes.len() > *NODES.start(),
            Operation::Move => self.nodes.len() > *NODES.start(),
            Operation::Lead | Operation::Rebalance => true,
            Operation::Drain | Operation::Replace | Operation::Restart => is_calm,
            Operation::Undrain => !is_calm,
        }
    }

    fn any(&mut self) -> u64 {
        let nodes: Vec<u64> = self.nodes.iter().copied().collect();
        self.pick(&nodes)
    }

    fn newcomer(&mut self) -> (u64, String) {
        self.last += 1;
        let address = self.cluster.join_node(self.last);
        self.nodes.insert(self.last);
        (self.last, address)
    }

    fn move_replica(&mut self) {
        let shard = self.below(usize::from(SHARDS) + 1);
        let on = placement(&self.cluster)[&u64::try_from(shard).unwrap()].clone();
        let others: Vec<u64> =
            self.nodes.iter().copied().filter(|node| !on.contains(node)).collect();
        let (from, to) = (self.pick(&on), self.pick(&others));
        operate(&self.cluster, &format!("move-replica {shard} {from} {to}"));
    }

    fn lead(&mut self) {
        let shard = self.below(usize::from(SHARDS) + 1);
        let mut on = placement(&self.cluster)[&u64::try_from(shard).unwrap()].clone();
        on.retain(|node| Some(*node) != self.drained);
        let node = self.pick(&on);
        operate(&self.cluster, &format!("transfer-leader {shard} {node}"));
    }

    fn undrain(&mut self) {
        if let Some(node) = self.drained.take() {
            operate(&self.cluster, &format!("undrain {node}"));
            assert!(
                status(&self.cluster)["nodes"]
                    .as_array()
                    .unwrap()
                    .iter()
                    .all(|node| node["drained"] == false)
            );
        }
    }
}
