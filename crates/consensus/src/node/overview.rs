//! A node's status, for operators.

use futures::future::BoxFuture;

use super::Node;
use crate::clock::{ClockAlarm, Jump};
use crate::raft::DiskId;
use crate::space;
use crate::transport::Lane;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Overview {
    pub node: u64,
    /// Its configured peer address.
    pub address: Option<String>,
    pub zone: Option<String>,
    pub leader_zones: Vec<String>,
    /// The worker threads that run its groups.
    pub threads: usize,
    pub disk: DiskId,
    /// The node is drained, by an operator or for a restart.
    pub is_drained: bool,
    pub is_restarting: bool,
    /// The cluster's clock, in milliseconds since 1970.
    pub clock_ms: u64,
    pub clock_alarm: Option<ClockAlarm>,
    /// The clock jump that awaits an operator's acceptance, if any.
    pub clock_jump: Option<Jump>,
    /// Free disk space. `None` if it cannot be determined.
    pub free_bytes: Option<u64>,
    pub total_bytes: Option<u64>,
    /// The free space below which the node refuses payments.
    pub reserve_bytes: Option<u64>,
    /// The disk is below its reserve, or has no room for a checkpoint that is due.
    pub is_disk_full: bool,
    /// The nodes that it has links to.
    pub peers: Vec<PeerOverview>,
}

/// Another node, as this one sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerOverview {
    pub node: u64,
    pub address: Option<String>,
    /// Whether the control connection to it is up.
    pub is_up: bool,
    pub zone: Option<String>,
}

impl Node {
    pub fn overview(&self) -> BoxFuture<'_, Overview> {
        Box::pin(async move {
            let site = &self.0;
            let dir = site.config.data_dir.clone();
            let space = site.offload.run(move || space::ask(&dir)).await.ok();
            let roster = &site.peers.roster;
            let peers = roster.peers().into_iter().map(|node| PeerOverview {
                node,
                address: roster.address(node),
                zone: roster.zone(node),
                is_up: site.peers.link(node).is_up(Lane::Control),
            });
            Overview {
                node: roster.node,
                address: roster.address(roster.node),
                zone: roster.zone(roster.node),
                leader_zones: site.config.leader_zones.clone(),
                threads: site.config.workers.len().max(1),
                disk: roster.disk,
                is_drained: self.is_drained(),
                is_restarting: self.is_restarting(),
                clock_ms: site.clock.now().0,
                clock_alarm: site.clock.alarm(),
                clock_jump: site.clock.jump(),
                free_bytes: space.map(|space| space.free_bytes),
                total_bytes: space.map(|space| space.total_bytes),
                reserve_bytes: space.map(|space| space.reserve_bytes(site.config.space)),
                is_disk_full: !site.responder.has_room(),
                peers: peers.collect(),
            }
        })
    }
}
