//! Gateway faults: kills, pauses, drains, partitions from nodes, and broken client connections.

use std::time::Duration;

use runtime::simulated;

use super::Nemesis;
use crate::faults::Fault;

/// The polling interval while a gateway drains.
const LOOK_EVERY: Duration = Duration::from_millis(20);

impl Nemesis {
    /// Kills a gateway. Its callers get no reply, and what it has sent may still arrive.
    pub(super) async fn kill_gateway(&mut self) {
        let Some(id) = self.rng.pick(&self.gateways.ids()) else { return };
        self.look_at_gateway(id);
        if self.gateways.kill(id).is_some_and(|waited| waited > 0) {
            self.bites.bit(Fault::GatewayKill);
        }
        let away = self.rng.time(20, 1_000);
        simulated::sleep(away).await;
        self.gateways.start(id).await;
    }

    /// Pauses a gateway. Requests that arrive meanwhile queue up in it.
    pub(super) async fn pause_gateway(&mut self) {
        let Some(id) = self.rng.pick(&self.gateways.ids()) else { return };
        let long = self.rng.time(100, 3_000);
        if !self.gateways.pause(id) {
            return;
        }
        simulated::sleep(long).await;
        if self.gateways.resume(id) > 0 {
            self.bites.bit(Fault::GatewayPause);
        }
    }

    /// Drains a gateway. It gets some time to finish its requests, and is then killed and later
    /// restarted.
    pub(super) async fn drain_gateway(&mut self) {
        let Some(id) = self.rng.pick(&self.gateways.ids()) else { return };
        self.look_at_gateway(id);
        let Some(sessions) = self.gateways.drain(id) else { return };
        if sessions > 0 {
            self.bites.bit(Fault::GatewayDrain);
        }
        let patience = self.rng.time(100, 3_000);
        let gateways = self.gateways.clone();
        let answering = async move {
            while !gateways.is_idle(id) {
                simulated::sleep(LOOK_EVERY).await;
            }
        };
        let _late = simulated::timeout(patience, answering).await;
        self.gateways.kill(id);
        let away = self.rng.time(20, 1_000);
        simulated::sleep(away).await;
        self.gateways.start(id).await;
    }

    /// Breaks connections between SDK sessions and gateways. It counts only if frames or replies
    /// were in flight.
    pub(super) fn break_lines(&mut self) {
        let lost = self.gateways.lines.break_some(&mut self.rng);
        self.note(format_args!("lines break, {lost} frames go without an answer"));
        if lost > 0 {
            self.bites.bit(Fault::SessionBreak);
        }
    }

    /// Cuts a gateway off from some or all nodes. One time in three, only one direction is cut.
    pub(super) async fn cut_gateway(&mut self) {
        let Some(id) = self.rng.pick(&self.gateways.ids()) else { return };
        let is_from_all = self.rng.happens(400);
        let (there, back) = match self.rng.below(6) {
            0 => (true, false),
            1 => (false, true),
            _ => (true, true),
        };
        for node in self.cluster.ids() {
            if is_from_all || self.rng.happens(500) {
                self.note(format_args!("gateway {id} is cut off from node {node}"));
                if there {
                    self.cluster.network_faults.cut(id, node);
                }
                if back {
                    self.cluster.network_faults.cut(node, id);
                }
            }
        }
        self.until_over(Fault::GatewayCut, false).await;
    }

    /// Starts every gateway that is not running.
    pub(super) async fn mend_gateways(&mut self) {
        for id in self.gateways.ids() {
            self.look_at_gateway(id);
            self.gateways.start(id).await;
        }
    }

    fn look_at_gateway(&self, id: u64) {
        if self.gateways.has_panicked(id) {
            self.oracle.report_violation(format!("gateway {id} panicked"));
        }
    }
}
