//! Network faults. Evidence: the kernel's count of dropped packets or, on loopback, the bytes that
//! the proxies held back.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Context;
use tokio::time::Instant;

use super::{FaultEffect, Nemesis, NetworkFault};
use crate::hosts::Role;
use crate::hosts::wires::Wires;

const LOST_PERCENT: u64 = 20;

/// Attempts to transfer leadership so that two nodes lead.
const HANDED_MAX: u32 = 5;

/// How long a flapping link is down, and then up.
const FLAP: Duration = Duration::from_millis(400);

/// The blocked directions, as sender and receiver.
type Cuts = BTreeSet<(Role, Role)>;

impl Nemesis<'_> {
    pub(super) async fn inject_network_fault(
        &mut self,
        trouble: NetworkFault,
        stays: Duration,
    ) -> anyhow::Result<FaultEffect> {
        let wires = self.cluster.wires().clone();
        let cuts = self.cuts(trouble).await?;
        let done = match trouble {
            NetworkFault::Flap => flap(&wires, &cuts, stays).await,
            NetworkFault::Delay => delay(&wires, self.cluster.nodes(), stays).await,
            NetworkFault::Loss => {
                let net = wires.net()?;
                let lose = |(from, to): &(Role, Role)| net.lose(*from, *to, LOST_PERCENT);
                cuts.iter().try_for_each(lose)?;
                tokio::time::sleep(stays).await;
                counted(&wires, &cuts)
            }
            NetworkFault::CutLeader
            | NetworkFault::CutNode
            | NetworkFault::Bridge
            | NetworkFault::Ring
            | NetworkFault::CutLeaders
            | NetworkFault::Mute
            | NetworkFault::Deaf => {
                cuts.iter().try_for_each(|(from, to)| wires.cut(*from, *to))?;
                tokio::time::sleep(stays).await;
                counted(&wires, &cuts)
            }
        };
        for role in self.cluster.roles() {
            wires.heal(role)?;
        }
        done
    }

    /// The directions that a fault blocks.
    async fn cuts(&mut self, trouble: NetworkFault) -> anyhow::Result<Cuts> {
        let nodes = self.cluster.nodes();
        let shard = self.any_shard();
        let mut cuts = Cuts::new();
        match trouble {
            NetworkFault::CutLeader => {
                let leader = self.cluster.leader(shard).await?;
                self.apart(leader, &mut cuts);
            }
            NetworkFault::CutNode | NetworkFault::Flap => {
                let node = self.any_node();
                self.apart(node, &mut cuts);
            }
            NetworkFault::Bridge => {
                let one = self.cluster.leader(shard).await?;
                let other = nodes.iter().copied().find(|node| *node != one);
                both(Role::Node(one), Role::Node(other.context("another node")?), &mut cuts);
            }
            NetworkFault::Ring => ring(&nodes, &mut cuts),
            NetworkFault::CutLeaders => {
                for (one, other) in pairs(&self.leaders().await?) {
                    both(Role::Node(one), Role::Node(other), &mut cuts);
                }
            }
            NetworkFault::Mute | NetworkFault::Deaf => {
                let leader = self.cluster.leader(shard).await?;
                for other in self.others(&[leader]) {
                    let leader = Role::Node(leader);
                    let hears = trouble == NetworkFault::Mute;
                    cuts.insert(if hears { (leader, other) } else { (other, leader) });
                }
            }
            NetworkFault::Loss => {
                for (one, other) in pairs(&nodes) {
                    both(Role::Node(one), Role::Node(other), &mut cuts);
                }
            }
            NetworkFault::Delay => {}
        }
        Ok(cuts)
    }

    /// The nodes that lead shards, at least two. If one leads all, a shard is transferred to
    /// another.
    async fn leaders(&mut self) -> anyhow::Result<Vec<u64>> {
        for _ in 0..HANDED_MAX {
            let status = self.cluster.status().await?;
            let leaders: BTreeSet<u64> =
                status.shards.iter().filter_map(|shard| shard.leader).collect();
            if leaders.len() > 1 {
                return Ok(leaders.into_iter().collect());
            }
            let other = self.cluster.nodes().into_iter().find(|node| !leaders.contains(node));
            let (shard, to) = (self.any_shard().to_string(), other.context("another node")?);
            // A failed transfer is retried in the next round.
            let _ =
                self.cluster.command(&["transfer-leader", &shard, &to.to_string(), "--yes"]).await;
        }
        anyhow::bail!("one node leads all shards")
    }

    /// Isolates a node together with the first gateway, so that both sides have callers.
    fn apart(&self, node: u64, cuts: &mut Cuts) {
        let small = [Role::Node(node), Role::Gateway(1)];
        let large: Vec<Role> =
            self.cluster.roles().into_iter().filter(|role| !small.contains(role)).collect();
        for one in small {
            for other in &large {
                both(one, *other, cuts);
            }
        }
    }
}

fn both(one: Role, other: Role, cuts: &mut Cuts) {
    cuts.extend([(one, other), (other, one)]);
}

fn pairs(nodes: &[u64]) -> Vec<(u64, u64)> {
    let all = nodes.iter().flat_map(|one| nodes.iter().map(move |other| (*one, *other)));
    all.filter(|(one, other)| one < other).collect()
}

/// Leaves only the links between ring neighbours. Three nodes are all neighbours, so one link is
/// cut instead.
fn ring(nodes: &[u64], cuts: &mut Cuts) {
    let last = nodes.len().saturating_sub(1);
    for (one, from) in nodes.iter().enumerate() {
        for (other, to) in nodes.iter().enumerate().skip(one.saturating_add(2)) {
            let closes = one == 0 && other == last;
            if !closes || nodes.len() < 4 {
                both(Role::Node(*from), Role::Node(*to), cuts);
            }
        }
    }
}

async fn flap(wires: &Wires, cuts: &Cuts, stays: Duration) -> anyhow::Result<FaultEffect> {
    let (began, mut times) = (Instant::now(), 0_u64);
    let mut bite = FaultEffect { bit: true, ..FaultEffect::default() };
    while began.elapsed() < stays {
        cuts.iter().try_for_each(|(from, to)| wires.cut(*from, *to))?;
        tokio::time::sleep(FLAP).await;
        bite = counted(wires, cuts)?;
        for to in cuts.iter().map(|(_, to)| *to).collect::<BTreeSet<_>>() {
            wires.heal(to)?;
        }
        tokio::time::sleep(FLAP).await;
        times = times.saturating_add(1);
    }
    bite.evidence.insert(0, format!("down {times} times; the last time:"));
    Ok(bite)
}

async fn delay(wires: &Wires, nodes: Vec<u64>, stays: Duration) -> anyhow::Result<FaultEffect> {
    let net = wires.net()?;
    let mut bite = FaultEffect::default();
    for node in &nodes {
        let how = net.delay(Role::Node(*node))?;
        bite.evidence.push(format!("n{node}: {how}"));
    }
    tokio::time::sleep(stays).await;
    let mut late = 0_u64;
    for node in nodes {
        let (times, text) = net.delayed(Role::Node(node))?;
        late = late.saturating_add(times);
        bite.targets.push(format!("n{node}"));
        bite.evidence.push(format!("n{node}: {text}"));
    }
    bite.bit = late > 0;
    Ok(bite)
}

/// The blocked traffic, as evidence.
fn counted(wires: &Wires, cuts: &Cuts) -> anyhow::Result<FaultEffect> {
    let mut bite = FaultEffect::default();
    let mut all = 0_u64;
    for to in cuts.iter().map(|(_, to)| *to).collect::<BTreeSet<_>>() {
        let (dropped, what) = wires.missed(to)?;
        all = all.saturating_add(dropped);
        let from = cuts.iter().filter(|(_, other)| *other == to).map(|(from, _)| from.to_string());
        let from = from.collect::<Vec<_>>().join(" ");
        bite.targets.push(to.to_string());
        bite.evidence.push(format!("{to}: {dropped} {what} from {from} blocked"));
    }
    bite.bit = all > 0;
    Ok(bite)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn in_a_ring_only_neighbours_are_connected() {
        let mut cuts = Cuts::new();
        ring(&[1, 2, 3, 4, 5], &mut cuts);
        assert_eq!(cuts.len(), 10, "five chords, in both directions");
        assert!(!cuts.contains(&(Role::Node(1), Role::Node(5))));
        let mut cuts = Cuts::new();
        ring(&[1, 2, 3], &mut cuts);
        assert_eq!(cuts.len(), 2, "of three nodes, two part");
    }
}
