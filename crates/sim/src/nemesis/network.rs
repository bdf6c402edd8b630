//! Network faults, and slow disks.

use std::time::Duration;

use ledger::Ledger;
use runtime::simulated;

use super::Nemesis;
use crate::faults::Fault;
use crate::network_faults::Season;

/// The pause between two reads at a leader behind slow links, and the timeout of each.
const READ_EVERY: Duration = Duration::from_millis(20);
const READ_MAX: Duration = Duration::from_millis(1_100);

impl Nemesis {
    pub(super) async fn harm_way(&mut self, fault: Fault) {
        match fault {
            Fault::CutOff => self.cut_off().await,
            Fault::Split => self.split().await,
            Fault::OneWay => self.cut_one_way().await,
            Fault::Storm => self.storm().await,
            Fault::SlowLink => self.slow_links().await,
            Fault::Break => self.break_lanes(),
            Fault::SlowDisk => self.slow_down().await,
            Fault::GatewayCut => self.cut_gateway().await,
            Fault::SessionBreak => self.break_lines(),
            // The rest are machine faults.
            _ => {}
        }
    }

    async fn cut_off(&mut self) {
        let id = self.victim();
        self.note(format_args!("node {id} is cut off"));
        self.cut(Fault::CutOff, |one, other| one == id || other == id).await;
    }

    /// Partitions the nodes into two halves, or into a ring in which each reaches only its two
    /// neighbours.
    async fn split(&mut self) {
        let ids = self.cluster.ids();
        if self.rng.happens(600) {
            let half: Vec<u64> = ids.iter().copied().filter(|_| self.rng.happens(500)).collect();
            self.note(format_args!("{half:?} hear nothing of the others"));
            self.cut(Fault::Split, |one, other| half.contains(&one) != half.contains(&other)).await;
        } else {
            let place = |id: u64| ids.iter().position(|other| *other == id).unwrap_or(0);
            let last = ids.len().saturating_sub(1);
            let apart = move |one: u64, other: u64| {
                let far = place(one).abs_diff(place(other));
                far > 1 && far < last
            };
            self.note(format_args!("the nodes form a ring"));
            self.cut(Fault::Split, apart).await;
        }
    }

    async fn cut_one_way(&mut self) {
        let (from, to) = (self.victim(), self.victim());
        self.note(format_args!("nothing goes from node {from} to node {to}"));
        self.cluster.network_faults.cut(from, to);
        self.until_over(Fault::OneWay, false).await;
    }

    /// A leader's last acknowledgements reach it one by one, after its followers have elected another leader.
    async fn slow_links(&mut self) {
        let Some((_, replica)) = self.cluster.leader(0) else { return };
        let leader = replica.group().node();
        drop(replica);
        let mut others = self.cluster.ids();
        others.retain(|id| *id != leader);
        self.note(format_args!("the links to node {leader} are slow"));
        let delay_ms = self.rng.between(1_000, 3_500);
        for other in &others {
            let its_ms = delay_ms.saturating_add(self.rng.below(100));
            self.cluster.network_faults.slow_down(*other, leader, Duration::from_millis(its_ms));
        }
        simulated::sleep(self.rng.time(20, 200)).await;
        for other in &others {
            self.cluster.network_faults.cut(leader, *other);
        }
        let until = simulated::elapsed().saturating_add(Duration::from_millis(delay_ms));
        while simulated::elapsed() < until {
            simulated::timeout(READ_MAX, self.read_at(leader)).await;
            simulated::sleep(READ_EVERY).await;
        }
        self.cluster.network_faults.clear_up();
        self.bites.bit(Fault::SlowLink);
    }

    /// Reads at a node that clients have abandoned. If it confirms the read, it must show
    /// everything that any replica had applied.
    async fn read_at(&self, id: u64) {
        let Some(replica) = self.cluster.host(id).and_then(|host| host.node.replica(0)) else {
            return;
        };
        let newest = self
            .cluster
            .replicas(0)
            .iter()
            .map(|(_, any)| any.with_ledger(Ledger::index))
            .max()
            .unwrap_or(0);
        let is_confirmed = replica.group().read_index().await.is_ok();
        let shown = replica.with_ledger(Ledger::index);
        if is_confirmed && shown < newest {
            self.oracle.report_violation(format!(
                "stale read: node {id} confirmed step {shown} after step {newest} was applied"
            ));
        }
    }

    /// Cuts both directions of every link that satisfies `is_cut`, for a while.
    async fn cut(&mut self, fault: Fault, is_cut: impl Fn(u64, u64) -> bool) {
        let ids = self.cluster.ids();
        for one in &ids {
            for other in ids.iter().filter(|other| *other != one && is_cut(*one, **other)) {
                self.cluster.network_faults.cut(*one, *other);
                self.cluster.network_faults.cut(*other, *one);
            }
        }
        let broken = self.cluster.plan.network.break_lanes(&is_cut);
        self.until_over(fault, broken > 0).await;
    }

    /// Waits, and then heals the network. The fault counts if lanes broke or a message hit a cut
    /// link.
    pub(super) async fn until_over(&mut self, fault: Fault, has_broken: bool) {
        let before = self.cluster.network_faults.bites().cut;
        let long = self.rng.time(400, 2_800);
        simulated::sleep(long).await;
        self.cluster.network_faults.clear_up();
        if has_broken || self.cluster.network_faults.bites().cut > before {
            self.bites.bit(fault);
        }
    }

    async fn storm(&mut self) {
        let rng = &mut self.rng;
        let season = Season {
            lost: rng.below(120),
            doubled: rng.below(80),
            overtaking: rng.below(200),
            late_ms: rng.below(150),
        };
        self.cluster.plan.trace.note(format_args!("{season:?}"));
        let before = self.cluster.network_faults.bites();
        self.cluster.network_faults.set(season);
        let long = self.rng.time(400, 2_500);
        simulated::sleep(long).await;
        self.cluster.network_faults.clear_up();
        let after = self.cluster.network_faults.bites();
        if after.lost > before.lost
            || after.doubled > before.doubled
            || after.overtaken > before.overtaken
        {
            self.bites.bit(Fault::Storm);
        }
    }

    fn break_lanes(&mut self) {
        let id = self.victim();
        let broken = self.cluster.plan.network.break_lanes(|from, to| from == id || to == id);
        let broken = broken.saturating_add(self.cluster.wires.break_all(|_, node| node == id));
        self.note(format_args!("{broken} lanes of node {id} break"));
        if broken > 0 {
            self.bites.bit(Fault::Break);
        }
    }

    async fn slow_down(&mut self) {
        let (id, most_ms) = (self.victim(), self.rng.between(50, 600));
        self.note(format_args!("the disk of node {id} takes up to {most_ms} ms"));
        let before = self.cluster.with_machine(id, |machine| {
            machine.slow_down(most_ms);
            machine.log_operations()
        });
        let long = self.rng.time(400, 2_500);
        simulated::sleep(long).await;
        let after = self.cluster.with_machine(id, |machine| {
            machine.slow_down(0);
            machine.log_operations()
        });
        if after > before {
            self.bites.bit(Fault::SlowDisk);
        }
    }
}
