//! Injects a [`Lasting`] fault, and keeps it in force.

use std::sync::Arc;
use std::time::Duration;

use consensus::simulated::FaultProfile;
use futures::future::join;
use runtime::simulated;

use super::Nemesis;
use super::clocks::JUMP_MS;
use crate::draw::Draw;
use crate::faults::Fault;
use crate::lasting::{LINKS, Lasting};
use crate::rng::Rng;

/// How long connections over a cut link look alive, until their probes fail.
pub(super) const PROBES_FAIL_AFTER: Duration = Duration::from_millis(600);

/// The probability of each kind of fault on a node outside the majority, per thousand.
const EACH_FAULT: u64 = 200;

/// The most time from an operator's request to the fault. The seals are logged within 5 ms, the
/// successors have leaders within 100 ms, and the predecessors end after a second.
const REGROUPING_MS: [u64; 8] = [0, 0, 3, 3, 5, 10, 100, 1_500];

impl Nemesis {
    /// Keeps a fault in force until `until`, and then heals it.
    pub(crate) async fn persist(mut self, lasting: Lasting, draw: &Draw, until: Duration) {
        simulated::sleep(self.rng.time(1_000, 3_000)).await;
        if draw.faults.contains(&Fault::Regroup) {
            let mut operator = self.clone();
            operator.rng = Rng::of(self.rng.draw(), "regroup");
            operator.begin_regrouping();
            let most_ms = self.rng.pick(&REGROUPING_MS).unwrap_or_default();
            let harm = async {
                simulated::sleep(self.rng.time(0, most_ms)).await;
                self.keep_fault(lasting, until).await;
            };
            join(harm, operator.regroup(draw, until)).await;
        } else {
            self.keep_fault(lasting, until).await;
        }
    }

    async fn keep_fault(&mut self, lasting: Lasting, until: Duration) {
        match lasting {
            Lasting::Cuts(cuts) => {
                let links = (0..).zip(LINKS).filter(|(bit, _)| cuts >> bit & 1 == 1);
                links.for_each(|(_, (from, to))| self.cut_for_good(from, to));
            }
            Lasting::Drained => self.leave_drained_node_ahead().await,
            Lasting::Minority => self.harm_minority().await,
        }
        simulated::sleep(PROBES_FAIL_AFTER).await;
        let network_faults = self.cluster.network_faults.clone();
        self.cluster.plan.network.break_lanes(|from, to| {
            !network_faults.is_open(from, to) || !network_faults.is_open(to, from)
        });
        simulated::sleep(until.saturating_sub(simulated::elapsed())).await;

        for id in self.cluster.ids() {
            self.cluster.with_machine(id, |machine| {
                machine.set_stalled(false);
                machine.clocks.jump(0);
            });
            self.set_drained(id, false).await;
        }
        self.heal(None).await;
    }

    fn cut_for_good(&self, from: u64, to: u64) {
        self.note(format_args!("nothing goes from {from} to {to}"));
        self.cluster.network_faults.cut(from, to);
    }

    async fn set_drained(&self, id: u64, is_drained: bool) {
        let Some(host) = self.cluster.host(id) else { return };
        let node = Arc::clone(&host.node);
        let changed = host.life.live(async move { node.set_drained(is_drained).await }).await;
        self.note(format_args!("node {id} is drained ({is_drained}): {changed:?}"));
    }

    async fn leave_drained_node_ahead(&mut self) {
        let drained = self.victim();
        self.set_drained(drained, true).await;
        simulated::sleep(Duration::from_secs(1)).await;
        let leader = self.cluster.leader(0).map_or(1, |(host, _)| host.node.id());
        for behind in self.cluster.ids().into_iter().filter(|id| ![drained, leader].contains(id)) {
            self.cut_for_good(leader, behind);
        }
        simulated::sleep(PROBES_FAIL_AFTER).await;
        self.crash(leader, false);
    }

    async fn harm_minority(&mut self) {
        let (all, mut healthy) = (self.cluster.ids(), self.cluster.ids());
        let mut has_wrong_clock = false;
        for _ in 0..all.len().saturating_sub(1) / 2 {
            let id = self.rng.pick(&healthy).unwrap_or(1);
            healthy.retain(|other| *other != id);
            if self.rng.happens(EACH_FAULT) {
                self.set_drained(id, true).await;
            }
            let share = self.rng.below(500);
            for other in all.iter().copied().chain(self.gateways.ids()).filter(|other| *other != id)
            {
                for (from, to) in [(id, other), (other, id)] {
                    if self.rng.happens(share) {
                        self.cut_for_good(from, to);
                    }
                }
            }
            if self.rng.happens(EACH_FAULT) {
                self.note(format_args!("the port of node {id} drops connections"));
                self.cluster.network_faults.close_port(id);
                self.cluster.plan.network.break_lanes(|_, to| to == id);
                self.cluster.wires.break_all(|_, node| node == id);
            }
            if self.rng.happens(EACH_FAULT) {
                self.note(format_args!("the disk of node {id} stalls"));
                self.cluster.with_machine(id, |machine| machine.set_stalled(true));
            }
            // Two wrong clocks would outvote a node that reaches only them.
            if !has_wrong_clock && self.rng.happens(EACH_FAULT) {
                has_wrong_clock = true;
                let by_ms = if self.rng.happens(500) { JUMP_MS } else { JUMP_MS.wrapping_neg() };
                self.note(format_args!("the clock of node {id} jumps by {by_ms} ms"));
                self.cluster.with_machine(id, |machine| machine.clocks.jump(by_ms));
            }
        }
    }
}
