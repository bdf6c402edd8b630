//! The kinds of fault that the simulator injects, and counts of how often each took effect.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use strum::{EnumIter, IntoStaticStr};

/// A kind of fault. Each run enables some of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum Fault {
    /// A process is killed.
    Kill,
    /// One machine loses power in the middle of an operation, and with it its unsynced writes.
    Power,
    /// All machines lose power at once.
    Blackout,
    /// A process is paused past every lease, and then resumed.
    Pause,
    /// A node is cut off from all others.
    CutOff,
    /// The nodes are partitioned into two halves, or into a ring in which each reaches only its
    /// neighbours.
    Split,
    /// One direction of a link silently drops everything.
    OneWay,
    /// Messages are delayed, lost, duplicated and reordered.
    Storm,
    /// A node's lanes break.
    Break,
    SlowDisk,
    /// A write to the log fails partway.
    FailedWrite,
    FailedSync,
    /// The disk fails during a checkpoint.
    FailedCheckpoint,
    /// Disks are full for a while.
    FullDisk,
    /// Bits of a log flip while its node is down.
    Flip,
    /// A bit of a checkpoint flips while its node is down.
    RottenCheckpoint,
    /// A disk is rolled back to an earlier state.
    StaleDisk,
    /// A disk is lost, and the node comes back empty.
    LostDisk,
    /// A leader dies and loses its log's tail, and restarts before another leader is elected.
    LostEnd,
    /// The clocks of a minority jump by an hour.
    Jump,
    /// The clock of one machine runs fast or slow.
    Drift,
    /// A node joins, and takes over some replicas.
    Join,
    /// A replica moves to another node.
    Move,
    /// A node leaves the cluster.
    Leave,
    /// A group's leadership is transferred to another voter.
    Lead,
    /// A gateway is cut off from some of the nodes, or from all.
    GatewayCut,
    /// A gateway is killed with requests in flight.
    GatewayKill,
    /// A gateway is paused past the deadlines of its requests in flight, and then resumed.
    GatewayPause,
    /// Connections between SDK sessions and gateways break. Frames in flight are lost or arrive
    /// late.
    SessionBreak,
    /// A gateway drains, and its clients move to another.
    GatewayDrain,
    /// The links to a leader take seconds but keep their order, and then its own messages stop arriving.
    SlowLink,
    /// An operator splits and merges groups throughout the run.
    Regroup,
    /// A second operator asks for another split or merge at the same moment.
    RegroupRace,
    /// One node or all crash at a step of a split or a merge.
    RegroupCrash,
    /// A replica is down from before a seal until the successors have settled.
    RegroupMissed,
    /// One node or all crash when only some shards of a group have their new checkpoint.
    TornCheckpoint,
}

impl Fault {
    /// Whether the fault ends with the replacement of a node. No replica may start moving
    /// meanwhile.
    pub(crate) const fn costs_a_node(self) -> bool {
        matches!(
            self,
            Self::Flip | Self::RottenCheckpoint | Self::StaleDisk | Self::LostDisk | Self::LostEnd
        )
    }

    /// Whether the network task injects it. It can then overlap with a fault of a machine.
    pub(crate) const fn is_of_the_network(self) -> bool {
        matches!(
            self,
            Self::CutOff
                | Self::Split
                | Self::OneWay
                | Self::Storm
                | Self::Break
                | Self::SlowDisk
                | Self::GatewayCut
                | Self::SessionBreak
                | Self::SlowLink
        )
    }

    /// The random stream that decides whether the fault is enabled. Newer faults have their own
    /// streams, so that adding one does not change the rest of a seed's draw.
    pub(crate) const fn is_drawn_with(self) -> Part {
        match self {
            Self::GatewayCut | Self::GatewayKill | Self::GatewayPause | Self::LostEnd => {
                Part::Gateways
            }
            Self::SessionBreak | Self::GatewayDrain => Part::Sessions,
            Self::SlowLink => Part::Links,
            Self::Regroup
            | Self::RegroupRace
            | Self::RegroupCrash
            | Self::RegroupMissed
            | Self::TornCheckpoint => Part::Groups,
            Self::Kill
            | Self::Power
            | Self::Blackout
            | Self::Pause
            | Self::CutOff
            | Self::Split
            | Self::OneWay
            | Self::Storm
            | Self::Break
            | Self::SlowDisk
            | Self::FailedWrite
            | Self::FailedSync
            | Self::FailedCheckpoint
            | Self::FullDisk
            | Self::Flip
            | Self::RottenCheckpoint
            | Self::StaleDisk
            | Self::LostDisk
            | Self::Jump
            | Self::Drift
            | Self::Join
            | Self::Move
            | Self::Leave
            | Self::Lead => Part::First,
        }
    }

    /// Its name in a draw's line and in reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.into_str()
    }
}

/// A part of a draw with its own random stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    /// The basic faults.
    First,
    /// Gateway faults, and [`Fault::LostEnd`].
    Gateways,
    Sessions,
    Links,
    Groups,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// How often each kind of fault took effect, as opposed to being attempted. Clones share the
/// counts.
#[derive(Clone, Debug, Default)]
pub(crate) struct FaultCounts(Arc<Mutex<BTreeMap<Fault, u64>>>);

impl FaultCounts {
    /// Records that a fault took effect.
    pub(crate) fn bit(&self, fault: Fault) {
        let mut bites = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let count = bites.entry(fault).or_default();
        *count = count.saturating_add(1);
    }

    pub(crate) fn counts(&self) -> BTreeMap<Fault, u64> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
