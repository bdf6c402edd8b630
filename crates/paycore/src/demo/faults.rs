//! The switches behind the demo's fault routes: each node's condition, the rush, and scaling.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use gateway::FaultInjector;
use server::Partition;
use tokio::sync::watch;
use wire::proto::v1::{FaultStatus, NodeCondition, NodeFault};

use super::rush::Rush;
use super::scaling::Scaling;

/// The state that the gateway changes, and that the nodes' threads and the rush follow.
#[derive(Debug)]
pub(super) struct Faults {
    nodes: BTreeMap<u64, Switches>,
    resets: watch::Sender<()>,
    pub(super) rush: Rush,
    scaling: Scaling,
}

#[derive(Debug, Default)]
struct Switches {
    is_stopped: watch::Sender<bool>,
    is_cut_off: watch::Sender<bool>,
}

impl Faults {
    pub(super) fn new(nodes: impl Iterator<Item = u64>, topology: PathBuf) -> Self {
        let nodes = nodes.map(|node| (node, Switches::default())).collect();
        Self {
            nodes,
            resets: watch::Sender::new(()),
            rush: Rush::default(),
            scaling: Scaling::new(topology),
        }
    }

    /// Whether a node is to be stopped, and its connection to the others.
    pub(super) fn of(&self, node: u64) -> (watch::Receiver<bool>, Partition) {
        let switches = self.nodes.get(&node).expect("every node of the topology has switches");
        let (is_cut_off, resets) = (switches.is_cut_off.subscribe(), self.resets.clone());
        (switches.is_stopped.subscribe(), Partition { is_cut_off, resets })
    }
}

impl FaultInjector for Faults {
    fn status(&self) -> FaultStatus {
        let nodes = self.nodes.iter().map(|(node, switches)| {
            let condition = match (*switches.is_stopped.borrow(), *switches.is_cut_off.borrow()) {
                (true, _) => NodeCondition::Stopped,
                (false, true) => NodeCondition::CutOff,
                (false, false) => NodeCondition::Running,
            };
            NodeFault { node_id: *node, condition: condition.into() }
        });
        FaultStatus {
            nodes: nodes.collect(),
            rush: self.rush.progress(),
            scaling: self.scaling.progress(),
        }
    }

    fn set_condition(&self, node: u64, condition: NodeCondition) {
        if let Some(switches) = self.nodes.get(&node) {
            switches.is_stopped.send_replace(condition == NodeCondition::Stopped);
            switches.is_cut_off.send_replace(condition == NodeCondition::CutOff);
        }
    }

    fn start_rush(&self, requests_per_second: u32, duration: Duration) {
        self.rush.start(requests_per_second, duration);
    }

    fn stop_rush(&self) {
        self.rush.stop();
    }

    fn start_scaling(&self, groups: u32) {
        self.scaling.start(groups);
    }
}
