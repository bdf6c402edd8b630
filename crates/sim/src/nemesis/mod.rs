//! The nemesis injects faults chosen by the seed. One network fault and one machine fault run at a
//! time, and groups are split and merged concurrently.
//!
//! It stays within what the cluster promises to survive. A disk rollback is undetectable if the
//! witnesses of the node's promises restart at the same time. So a disk is damaged only in a
//! healthy cluster, and no other fault starts until the node has been refused. The operator also
//! executes one plan at a time, so that each group keeps a majority.

mod clocks;
mod disks;
mod ends;
mod gateways;
mod groups;
mod lasting;
mod members;
mod network;
mod nodes;
mod traps;
mod zones;

use std::sync::Arc;
use std::time::Duration;

use consensus::failpoint::Operation;
use futures::future::join3;
use runtime::simulated;
use tokio::sync::Mutex;

use crate::cluster::Cluster;
use crate::draw::Draw;
use crate::faults::{Fault, FaultCounts};
use crate::gateways::Gateways;
use crate::operator::Operator;
use crate::oracle::Oracle;
use crate::rng::Rng;

/// The fault injector. Clones share their counts and locks.
#[derive(Clone)]
pub(crate) struct Nemesis {
    rng: Rng,
    cluster: Cluster,
    gateways: Gateways,
    oracle: Oracle,
    operator: Operator,
    bites: FaultCounts,
    /// Held during a network fault. Disk faults take it to exclude those.
    peace: Arc<Mutex<()>>,
    trap: Arc<std::sync::Mutex<Option<traps::Trap>>>,
}

impl Nemesis {
    pub(crate) fn new(
        seed: u64,
        (cluster, gateways, oracle): (Cluster, Gateways, Oracle),
        operator: Operator,
        bites: FaultCounts,
    ) -> Self {
        let (rng, peace) = (Rng::of(seed, "nemesis"), Arc::default());
        Self { rng, cluster, gateways, oracle, operator, bites, peace, trap: Arc::default() }
    }

    /// Injects faults until `until`, and then heals them.
    pub(crate) async fn inject_faults(mut self, draw: &Draw, until: Duration) {
        let (of_network, mut of_nodes): (Vec<Fault>, Vec<Fault>) =
            draw.faults.iter().copied().partition(|fault| fault.is_of_the_network());
        of_nodes.retain(|fault| !matches!(fault, Fault::Regroup | Fault::RegroupRace));
        if draw.faults.contains(&Fault::RegroupCrash) {
            // This fault has many failpoints to cover, so it gets three times the weight.
            of_nodes.extend([Fault::RegroupCrash; 2]);
        }
        let drifting = draw.faults.contains(&Fault::Drift).then(|| self.drift());
        let mut other = self.clone();
        other.rng = Rng::of(self.rng.draw(), "network");
        let mut third = self.clone();
        third.rng = Rng::of(third.rng.draw(), "regroup");
        let (nodes, network) =
            (self.harm_nodes(&of_nodes, until), other.harm_network(&of_network, until));
        join3(nodes, network, Box::pin(third.regroup(draw, until))).await;
        self.heal(drifting.flatten()).await;
    }

    async fn harm_network(&mut self, faults: &[Fault], until: Duration) {
        let peace = Arc::clone(&self.peace);
        while simulated::elapsed() < until {
            let quiet = self.rng.time(50, 700);
            simulated::sleep(quiet).await;
            let _not_now = peace.lock().await;
            match self.rng.pick(faults) {
                Some(fault) => self.harm_way(fault).await,
                None => return,
            }
        }
    }

    async fn harm_nodes(&mut self, faults: &[Fault], until: Duration) {
        while simulated::elapsed() < until {
            let quiet = self.rng.time(50, 500);
            simulated::sleep(quiet).await;
            let Some(fault) = self.rng.pick(faults) else { return };
            self.operator.allow_aligning(!fault.costs_a_node());
            self.harm_node(fault).await;
            self.operator.allow_aligning(true);
        }
    }

    async fn harm_node(&mut self, fault: Fault) {
        match fault {
            Fault::Kill => self.kill().await,
            Fault::Power => self.cut_power(false).await,
            Fault::Blackout => self.cut_power(true).await,
            Fault::Pause => self.pause().await,
            Fault::FailedWrite | Fault::FailedSync => self.fail_log(fault).await,
            Fault::FailedCheckpoint => self.fail_checkpoint().await,
            Fault::FullDisk => self.fill_disks().await,
            Fault::Flip => self.flip().await,
            Fault::RottenCheckpoint => self.rot_checkpoint().await,
            Fault::StaleDisk => self.take_back_disk().await,
            Fault::LostDisk => self.lose_disk().await,
            Fault::LostEnd => self.lose_end().await,
            Fault::Jump => self.jump().await,
            Fault::Join => self.join(),
            Fault::Move => self.move_replica(),
            Fault::Leave => self.leave(),
            Fault::Lead => self.hand_over().await,
            Fault::GatewayKill => self.kill_gateway().await,
            Fault::GatewayPause => self.pause_gateway().await,
            Fault::GatewayDrain => self.drain_gateway().await,
            Fault::RegroupCrash => self.crash_in_regrouping().await,
            Fault::RegroupMissed => self.miss_regrouping().await,
            Fault::TornCheckpoint => self.crash_at(Operation::RegroupCheckpointing, fault).await,
            // The first three last for the whole run, and the others are network faults.
            Fault::Drift
            | Fault::Regroup
            | Fault::RegroupRace
            | Fault::CutOff
            | Fault::Split
            | Fault::OneWay
            | Fault::Storm
            | Fault::Break
            | Fault::SlowDisk
            | Fault::GatewayCut
            | Fault::SlowLink
            | Fault::SessionBreak => {}
        }
    }

    async fn heal(&mut self, drifting: Option<u64>) {
        self.cluster.network_faults.clear_up();
        self.check_drift(drifting);
        for id in self.cluster.ids() {
            self.start(id).await;
        }
        self.mend_gateways().await;
        self.cluster.plan.trace.note(format_args!("all is well"));
    }

    fn note(&self, what: std::fmt::Arguments<'_>) {
        self.cluster.plan.trace.note(what);
    }

    fn victim(&mut self) -> u64 {
        self.rng.pick(&self.cluster.ids()).unwrap_or(1)
    }

    /// Starts a node whose disk is undamaged.
    async fn start(&mut self, id: u64) {
        if let Err(error) = self.cluster.start(id).await {
            self.oracle.report_violation(format!("node {id} does not open: {error}"));
        }
    }

    /// Crashes a node that should still be running. Returns whether log bytes were lost, or `None`
    /// if it was not running.
    fn crash(&mut self, id: u64, with_power: bool) -> Option<bool> {
        self.look_at(id, with_power);
        self.cluster.crash(id, with_power).map(|lost| lost > 0)
    }

    /// Reports a violation if a node has panicked, or has stopped itself unexpectedly.
    fn look_at(&self, id: u64, may_have_stopped: bool) {
        let Some(host) = self.cluster.host(id) else { return };
        if host.life.has_panicked() {
            self.oracle.report_violation(format!("node {id} panicked"));
        }
        if let Some(reason) = host.stopped().filter(|_| !may_have_stopped) {
            self.oracle.report_violation(format!("node {id} stopped by itself: {reason}"));
        }
    }

    /// Replaces a node whose disk cannot be trusted with a new one, under a new id.
    fn replace_dead(&mut self, id: u64) {
        self.cluster.remove_for_good(id);
        let new = self.cluster.grow();
        self.note(format_args!("node {new} is to replace node {id}"));
        self.start_soon(new);
        for (shard, keepers) in self.operator.group_keepers() {
            if keepers.contains(&id) {
                self.operator.replace(shard, id, new, None);
            }
        }
    }

    /// Starts a new node in the background.
    fn start_soon(&self, id: u64) {
        let (cluster, oracle) = (self.cluster.clone(), self.oracle.clone());
        simulated::spawn(async move {
            if let Err(error) = cluster.start(id).await {
                oracle.report_violation(format!("node {id} does not open its new disk: {error}"));
            }
        });
    }
}
