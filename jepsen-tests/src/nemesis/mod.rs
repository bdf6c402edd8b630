//! Fault injection. Each fault is injected, lasts for a while, and is healed. It must leave
//! evidence that it took effect ("bit"). A kind of fault that never takes effect makes the run
//! inconclusive.

mod amnesia;
mod cut;
mod disk;
mod full;
mod kill;
pub(crate) mod members;
pub(crate) mod outside;
mod pause;
mod power;
mod scale;
mod skew;

use std::str::FromStr;
use std::time::Duration;

use anyhow::Context;
use launcher::Process;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use rustix::process::Signal;
use tokio::time::Instant;

use crate::history::{Event, FaultWindow};
use crate::hosts::cluster::Cluster;
use crate::hosts::{Role, TestBedFailed};
use crate::recorder::Recorder;

/// The duration of a fault, and of the quiet period after it. The quiet period is at least a third
/// of the fault's actual duration, so a quarter of the run is free of faults.
const STAYS_MS: std::ops::Range<u64> = 3_000..5_000;
const QUIET_MS: std::ops::Range<u64> = 1_500..3_000;

/// The polling interval for a fault's effect.
const LOOK: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fault {
    /// A random node is killed.
    KillNode,
    /// The node that leads a shard is killed.
    KillLeader,
    /// The largest minority of nodes is killed.
    KillMinority,
    /// Every process is killed.
    KillAll,
    /// A leader is paused for longer than its lease, and resumes after another is elected.
    PauseLeader,
    Net(NetworkFault),
    /// One node's clock is an hour off.
    ClockJump,
    /// One node's clock jumps back and forth.
    ClockStrobe,
    /// A node joins, and is removed.
    Members,
    /// Leadership is transferred.
    Handover,
    KillGateway,
    /// A leader's disk is slow.
    SlowDisk,
    /// A bit of a node's log is flipped while it is down.
    FlipBits,
    /// A node restarts with an older copy of its disk.
    StaleDisk,
    /// A node restarts with an empty disk, and is replaced.
    LoseDisk,
    Disk(DiskFault),
    /// Groups are split or merged.
    Scale(Option<Disturbance>),
}

/// What happens while `cluster scale` runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Disturbance {
    /// The command is killed.
    Interrupt,
    /// A random node is killed.
    KillNode,
    /// All nodes and gateways are killed.
    KillAll,
    /// A random node is isolated, together with the first gateway.
    CutNode,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NetworkFault {
    /// A leader is isolated, together with one gateway.
    CutLeader,
    /// A random node is isolated, together with the first gateway.
    CutNode,
    /// Two nodes cannot reach each other, but the others reach both.
    Bridge,
    /// Every node reaches only its neighbours in a ring.
    Ring,
    /// The leaders of different shards cannot reach each other.
    CutLeaders,
    /// A leader receives, but cannot send.
    Mute,
    /// A leader sends, but cannot receive.
    Deaf,
    /// Packets between nodes are lost.
    Loss,
    /// Packets are delayed.
    Delay,
    /// A node is repeatedly isolated and reconnected.
    Flap,
}

/// A fault that needs the nodes' own disk images.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum DiskFault {
    /// One node loses power, and its unsynced data.
    PowerCut,
    /// The power of all nodes is cut at once.
    PowerCutAll,
    /// Every sync fails, while writes are still accepted and the node keeps running.
    FailSync,
    /// Every write and sync fails, while the node keeps running.
    FailDisk,
    /// A leader's disk is nearly full.
    Full,
    /// All disks are nearly full.
    FullAll,
    /// A disk is completely full.
    NoSpace,
}

const FAULTS: &[(&str, Fault)] = &[
    ("kill-node", Fault::KillNode),
    ("kill-leader", Fault::KillLeader),
    ("kill-minority", Fault::KillMinority),
    ("kill-all", Fault::KillAll),
    ("pause-leader", Fault::PauseLeader),
    ("cut-leader", Fault::Net(NetworkFault::CutLeader)),
    ("cut-node", Fault::Net(NetworkFault::CutNode)),
    ("bridge", Fault::Net(NetworkFault::Bridge)),
    ("ring", Fault::Net(NetworkFault::Ring)),
    ("cut-leaders", Fault::Net(NetworkFault::CutLeaders)),
    ("mute", Fault::Net(NetworkFault::Mute)),
    ("deaf", Fault::Net(NetworkFault::Deaf)),
    ("loss", Fault::Net(NetworkFault::Loss)),
    ("delay", Fault::Net(NetworkFault::Delay)),
    ("flap", Fault::Net(NetworkFault::Flap)),
    ("clock-jump", Fault::ClockJump),
    ("clock-strobe", Fault::ClockStrobe),
    ("members", Fault::Members),
    ("handover", Fault::Handover),
    ("kill-gateway", Fault::KillGateway),
    ("slow-disk", Fault::SlowDisk),
    ("flip-bits", Fault::FlipBits),
    ("stale-disk", Fault::StaleDisk),
    ("lose-disk", Fault::LoseDisk),
    ("power-cut", Fault::Disk(DiskFault::PowerCut)),
    ("power-cut-all", Fault::Disk(DiskFault::PowerCutAll)),
    ("fail-sync", Fault::Disk(DiskFault::FailSync)),
    ("fail-disk", Fault::Disk(DiskFault::FailDisk)),
    ("full-disk", Fault::Disk(DiskFault::Full)),
    ("full-disks", Fault::Disk(DiskFault::FullAll)),
    ("no-space", Fault::Disk(DiskFault::NoSpace)),
    ("scale", Fault::Scale(None)),
    ("scale-interrupt", Fault::Scale(Some(Disturbance::Interrupt))),
    ("scale-kill", Fault::Scale(Some(Disturbance::KillNode))),
    ("scale-kill-all", Fault::Scale(Some(Disturbance::KillAll))),
    ("scale-cut", Fault::Scale(Some(Disturbance::CutNode))),
];

/// The fault families, numbered as in the README.
const FAMILIES: &[(&str, &[Fault])] = &[
    ("n1", &[]),
    ("n2", &[Fault::KillLeader, Fault::KillNode, Fault::KillMinority, Fault::KillAll]),
    ("n3", &[Fault::PauseLeader]),
    (
        "n4",
        &[
            Fault::Net(NetworkFault::CutLeader),
            Fault::Net(NetworkFault::Bridge),
            Fault::Net(NetworkFault::CutNode),
            Fault::Net(NetworkFault::CutLeaders),
            Fault::Net(NetworkFault::Ring),
        ],
    ),
    ("n5", &[Fault::Net(NetworkFault::Mute), Fault::Net(NetworkFault::Deaf)]),
    (
        "n6",
        &[
            Fault::Net(NetworkFault::Loss),
            Fault::Net(NetworkFault::Flap),
            Fault::Net(NetworkFault::Delay),
        ],
    ),
    ("n7", &[Fault::ClockJump, Fault::ClockStrobe]),
    ("n8", &[Fault::Disk(DiskFault::PowerCutAll), Fault::Disk(DiskFault::PowerCut)]),
    ("n9", &[Fault::Disk(DiskFault::FailSync), Fault::Disk(DiskFault::FailDisk)]),
    ("n10", &[Fault::SlowDisk]),
    (
        "n11",
        &[
            Fault::Disk(DiskFault::Full),
            Fault::Disk(DiskFault::FullAll),
            Fault::Disk(DiskFault::NoSpace),
        ],
    ),
    ("n12", &[Fault::FlipBits, Fault::StaleDisk]),
    ("n13", &[Fault::LoseDisk]),
    ("n14", &[Fault::Members]),
    ("n16", &[Fault::KillGateway]),
    (
        "n18",
        &[
            Fault::KillLeader,
            Fault::Net(NetworkFault::CutLeader),
            Fault::PauseLeader,
            Fault::Scale(Some(Disturbance::KillNode)),
            Fault::Net(NetworkFault::Loss),
            Fault::KillGateway,
            Fault::Net(NetworkFault::Mute),
            Fault::KillAll,
            Fault::Net(NetworkFault::Bridge),
            Fault::Net(NetworkFault::Flap),
            Fault::KillNode,
            Fault::Net(NetworkFault::Deaf),
            Fault::Net(NetworkFault::CutLeaders),
            Fault::Handover,
            Fault::Net(NetworkFault::Delay),
            Fault::SlowDisk,
            Fault::KillMinority,
            Fault::FlipBits,
            Fault::Disk(DiskFault::PowerCutAll),
            Fault::Disk(DiskFault::FailSync),
            Fault::Disk(DiskFault::Full),
            Fault::Disk(DiskFault::PowerCut),
            Fault::LoseDisk,
            Fault::Disk(DiskFault::FullAll),
            Fault::Disk(DiskFault::NoSpace),
            Fault::Disk(DiskFault::FailDisk),
            Fault::Members,
            Fault::ClockJump,
            Fault::StaleDisk,
        ],
    ),
    (
        "n19",
        &[
            Fault::Scale(Some(Disturbance::KillNode)),
            Fault::Scale(Some(Disturbance::Interrupt)),
            Fault::Scale(Some(Disturbance::CutNode)),
            Fault::Scale(Some(Disturbance::KillAll)),
            Fault::Scale(None),
        ],
    ),
];

impl Fault {
    pub(crate) fn name(self) -> &'static str {
        FAULTS.iter().find(|(_, fault)| *fault == self).map_or("?", |(name, _)| name)
    }

    pub(crate) const fn needs(self) -> Needs {
        match self {
            Self::Net(NetworkFault::Loss | NetworkFault::Delay) => Needs::Net,
            Self::Disk(_) => Needs::Disks,
            Self::Scale(_) => Needs::Groups,
            Self::ClockJump | Self::ClockStrobe => Needs::Planted,
            Self::Net(
                NetworkFault::CutLeader
                | NetworkFault::CutNode
                | NetworkFault::Bridge
                | NetworkFault::Ring
                | NetworkFault::CutLeaders
                | NetworkFault::Mute
                | NetworkFault::Deaf
                | NetworkFault::Flap,
            )
            | Self::KillNode
            | Self::KillLeader
            | Self::KillMinority
            | Self::KillAll
            | Self::PauseLeader
            | Self::Members
            | Self::Handover
            | Self::KillGateway
            | Self::SlowDisk
            | Self::FlipBits
            | Self::StaleDisk
            | Self::LoseDisk => Needs::Nothing,
        }
    }

    /// Whether the fault needs spare nodes.
    pub(crate) fn adds_nodes(self) -> bool {
        [Self::Members, Self::LoseDisk].contains(&self)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Needs {
    Nothing,
    /// Network namespaces.
    Net,
    /// A disk image for each node.
    Disks,
    /// A `paycore` built with the `planted` feature.
    Planted,
    /// A release that can split and merge groups.
    Groups,
}

/// A value of `--fault`: a family, or a single fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Family {
    pub(crate) name: String,
    pub(crate) faults: Vec<Fault>,
}

impl FromStr for Family {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let name = text.to_owned();
        if let Some((_, faults)) = FAMILIES.iter().find(|(known, _)| *known == text) {
            return Ok(Self { name, faults: faults.to_vec() });
        }
        if let Some((_, fault)) = FAULTS.iter().find(|(known, _)| *known == text) {
            return Ok(Self { name, faults: vec![*fault] });
        }
        let families = FAMILIES.iter().map(|(name, _)| *name);
        let all: Vec<&str> = families.chain(FAULTS.iter().map(|(name, _)| *name)).collect();
        Err(format!("unknown fault; use one of {}", all.join(", ")))
    }
}

pub(crate) fn families() -> impl Iterator<Item = &'static str> {
    FAMILIES.iter().map(|(name, _)| *name)
}

#[derive(Clone, Debug, Default)]
struct FaultEffect {
    targets: Vec<String>,
    bit: bool,
    evidence: Vec<String>,
}

pub(crate) struct Nemesis<'a> {
    cluster: &'a Cluster,
    recorder: &'a Recorder,
    rng: StdRng,
    /// The number of nodes that have joined so far.
    joined: u64,
}

impl<'a> Nemesis<'a> {
    /// `seed` determines the faults' targets and timing.
    pub(crate) fn new(cluster: &'a Cluster, recorder: &'a Recorder, seed: u64) -> Self {
        Self { cluster, recorder, rng: StdRng::seed_from_u64(seed), joined: 0 }
    }

    /// Injects the faults in turn, with quiet periods between, until the time `until`. Each is
    /// healed before the next.
    pub(crate) async fn run_faults(&mut self, faults: &[Fault], until: u64) -> anyhow::Result<()> {
        let mut took_ms = 0_u64;
        for fault in faults.iter().cycle() {
            let quiet = self.rng.random_range(QUIET_MS).max(took_ms / 3);
            tokio::time::sleep(Duration::from_millis(quiet)).await;
            let left = until.saturating_sub(self.recorder.now()) / 1_000_000;
            if left < STAYS_MS.start {
                break;
            }
            let stays = Duration::from_millis(self.rng.random_range(STAYS_MS).min(left));
            let began = self.recorder.now();
            self.strike(*fault, stays).await?;
            took_ms = self.recorder.now().saturating_sub(began) / 1_000_000;
        }
        Ok(())
    }

    async fn strike(&mut self, fault: Fault, stays: Duration) -> anyhow::Result<()> {
        let began = self.recorder.now();
        let bite = match fault {
            Fault::KillNode => self.kill_nodes(1, stays).await,
            Fault::KillMinority => {
                let nodes = self.cluster.nodes().len();
                self.kill_nodes(nodes.saturating_sub(1) / 2, stays).await
            }
            Fault::KillLeader => self.kill_leader(stays).await,
            Fault::KillAll => self.kill(self.cluster.roles(), stays).await,
            Fault::KillGateway => self.kill_gateway(stays).await,
            Fault::PauseLeader => self.pause_leader(stays).await,
            Fault::Net(trouble) => self.inject_network_fault(trouble, stays).await,
            Fault::ClockJump => self.skew(None, stays).await,
            Fault::ClockStrobe => self.skew(Some(Duration::from_millis(200)), stays).await,
            Fault::Members => self.change_members().await,
            Fault::Handover => self.hand_over(stays).await,
            Fault::SlowDisk => self.slow_disk(stays).await,
            Fault::FlipBits => self.flip_bits(stays).await,
            Fault::StaleDisk => self.stale_disk(stays).await,
            Fault::LoseDisk => self.lose_disk().await,
            Fault::Disk(ailment) => self.ail(ailment, stays).await,
            Fault::Scale(disturbance) => self.scale(disturbance, stays).await,
        };
        let FaultEffect { targets, bit, evidence } = match bite {
            Ok(bite) => bite,
            Err(why) if why.is::<TestBedFailed>() => return Err(why),
            // A fault that could not be injected is recorded as having had no effect.
            Err(why) => {
                self.heal().context(TestBedFailed)?;
                FaultEffect { evidence: vec![format!("{why:#}")], ..FaultEffect::default() }
            }
        };
        let (name, ended) = (fault.name().to_owned(), self.recorder.now());
        let fault = FaultWindow { name, began, ended, targets, bit, evidence };
        self.recorder.put(Event::Fault { fault })
    }

    /// Undoes whatever an aborted fault may have left: dead or paused processes, partitions, full
    /// disks and clock offsets.
    fn heal(&self) -> anyhow::Result<()> {
        for role in self.cluster.roles() {
            self.cluster.wires().heal(role)?;
            std::fs::write(self.cluster.clock_file(role), "0")?;
            if let (Role::Node(node), Ok(disks)) = (role, self.cluster.disks()) {
                disks.make_room(node)?;
            }
            // The signal fails if the process is not running. It is started next.
            let _ = self.cluster.process(role, |process| process.signal(Signal::CONT))?;
            self.cluster.process(role, Process::start)??;
        }
        Ok(())
    }

    fn any_shard(&mut self) -> u16 {
        self.rng.random_range(0..self.cluster.plan().shards)
    }

    fn any_node(&mut self) -> u64 {
        let nodes = self.cluster.nodes();
        let place = self.rng.random_range(0..nodes.len().max(1));
        nodes.get(place).copied().unwrap_or(1)
    }

    /// Waits for a process to exit, which the fault expects, so it is not counted as a crash.
    /// Returns the exit status, or `None` after the timeout.
    async fn until_stopped(&self, role: Role, within: Duration) -> anyhow::Result<Option<String>> {
        let began = Instant::now();
        loop {
            let how = self.cluster.process(role, Process::take_exits)?;
            if !how.is_empty() {
                return Ok(Some(
                    how.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "),
                ));
            }
            if began.elapsed() >= within {
                return Ok(None);
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    /// All nodes except these.
    fn others(&self, but: &[u64]) -> Vec<Role> {
        let nodes = self.cluster.nodes().into_iter().filter(|node| !but.contains(node));
        nodes.map(Role::Node).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_fault_has_one_name_and_a_family() {
        for (name, fault) in FAULTS {
            assert_eq!(
                (fault.name(), name.parse::<Family>().unwrap().faults),
                (*name, vec![*fault])
            );
            let families = FAMILIES.iter().filter(|(_, faults)| faults.contains(fault));
            assert!(families.count() > 0, "{name}");
        }
        assert!("n99".parse::<Family>().is_err());
    }
}
