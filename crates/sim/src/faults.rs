//! What can go wrong on purpose, and how often it has bitten.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

/// A kind of harm. A run draws some of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// A process is killed.
    Kill,
    /// The power of one machine goes in the middle of something, and takes what was not synced.
    Power,
    /// The power of all machines goes at once.
    Blackout,
    /// A process stands still, past every lease, and then goes on as if nothing had been.
    Pause,
    /// A node is cut off from all others.
    CutOff,
    /// The nodes fall apart in two halves, or into a ring in which each hears only its neighbours.
    Split,
    /// Nothing arrives in one direction, and nobody is told.
    OneWay,
    /// Messages are late, lost, doubled, overtaken.
    Storm,
    /// Lanes break for no reason.
    Break,
    /// A disk takes its time.
    SlowDisk,
    /// A write to the log fails, in part.
    FailedWrite,
    /// A sync of the log fails.
    FailedSync,
    /// The disk fails under a checkpoint.
    FailedCheckpoint,
    /// Disks are full, and have room again.
    FullDisk,
    /// Bits of a log flip while its node is down.
    Flip,
    /// A bit of a checkpoint flips while its node is down.
    RottenCheckpoint,
    /// A disk comes back as it was some time ago.
    StaleDisk,
    /// A disk is lost, and the node comes back empty.
    LostDisk,
    /// A leader dies, the end of its log is lost with it, and it is back before anybody else was elected.
    LostEnd,
    /// The clocks of a minority jump by an hour.
    Jump,
    /// The clock of one machine runs fast or slow.
    Drift,
    /// A node joins, and keeps some of the shards.
    Join,
    /// A replica moves to another node.
    Move,
    /// A node leaves the cluster.
    Leave,
    /// A shard is handed over to another of its nodes.
    Lead,
    /// A gateway is cut off from some of the nodes, or from all.
    GatewayCut,
    /// A gateway is killed while requests wait in it.
    GatewayKill,
    /// A gateway stands still while requests wait in it, past their deadlines, and then goes on.
    GatewayPause,
    /// Lines between clients' sessions and gateways break, and what was on its way is lost or late.
    SessionBreak,
    /// A gateway says that it is going away, and its clients move on.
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
    /// All of them, those of the network first.
    pub const ALL: [Self; 36] = [
        Self::CutOff,
        Self::Split,
        Self::OneWay,
        Self::Storm,
        Self::Break,
        Self::SlowDisk,
        Self::GatewayCut,
        Self::SessionBreak,
        Self::SlowLink,
        Self::Kill,
        Self::Power,
        Self::Blackout,
        Self::Pause,
        Self::FailedWrite,
        Self::FailedSync,
        Self::FailedCheckpoint,
        Self::FullDisk,
        Self::Flip,
        Self::RottenCheckpoint,
        Self::StaleDisk,
        Self::LostDisk,
        Self::LostEnd,
        Self::Jump,
        Self::Drift,
        Self::Join,
        Self::Move,
        Self::Leave,
        Self::Lead,
        Self::GatewayKill,
        Self::GatewayPause,
        Self::GatewayDrain,
        Self::Regroup,
        Self::RegroupRace,
        Self::RegroupCrash,
        Self::RegroupMissed,
        Self::TornCheckpoint,
    ];

    /// Whether it ends with the replacement of a node. No replica may begin to move meanwhile.
    pub(crate) const fn costs_a_node(self) -> bool {
        matches!(
            self,
            Self::Flip | Self::RottenCheckpoint | Self::StaleDisk | Self::LostDisk | Self::LostEnd
        )
    }

    /// Whether it comes over the network, at the same time as harm to a node.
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

    /// The part of a draw that decides whether it comes. What was thought of later is drawn apart, so that what else a seed
    /// draws stays as it was.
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

    /// Its name, as it is written and read.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill",
            Self::Power => "power",
            Self::Blackout => "blackout",
            Self::Pause => "pause",
            Self::CutOff => "cut-off",
            Self::Split => "split",
            Self::OneWay => "one-way",
            Self::Storm => "storm",
            Self::Break => "break",
            Self::SlowDisk => "slow-disk",
            Self::FailedWrite => "failed-write",
            Self::FailedSync => "failed-sync",
            Self::FailedCheckpoint => "failed-checkpoint",
            Self::FullDisk => "full-disk",
            Self::Flip => "flip",
            Self::RottenCheckpoint => "rotten-checkpoint",
            Self::StaleDisk => "stale-disk",
            Self::LostDisk => "lost-disk",
            Self::LostEnd => "lost-end",
            Self::Jump => "jump",
            Self::Drift => "drift",
            Self::Join => "join",
            Self::Move => "move",
            Self::Leave => "leave",
            Self::Lead => "lead",
            Self::GatewayCut => "gateway-cut",
            Self::GatewayKill => "gateway-kill",
            Self::GatewayPause => "gateway-pause",
            Self::SessionBreak => "session-break",
            Self::GatewayDrain => "gateway-drain",
            Self::SlowLink => "slow-link",
            Self::Regroup => "regroup",
            Self::RegroupRace => "regroup-race",
            Self::RegroupCrash => "regroup-crash",
            Self::RegroupMissed => "regroup-missed",
            Self::TornCheckpoint => "torn-checkpoint",
        }
    }
}

/// A part of a draw, which has a stream of chance of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    /// What there was first.
    First,
    /// Gateways, and what was thought of when they came.
    Gateways,
    /// Clients' sessions.
    Sessions,
    /// Slow links.
    Links,
    /// Splits and merges.
    Groups,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// How often each kind has bitten: not how often it was tried. Clones share their counts.
#[derive(Clone, Debug, Default)]
pub(crate) struct Bites(Arc<Mutex<BTreeMap<Fault, u64>>>);

impl Bites {
    /// A fault has bitten.
    pub(crate) fn bit(&self, fault: Fault) {
        let mut bites = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let count = bites.entry(fault).or_default();
        *count = count.saturating_add(1);
    }

    /// All counts, of those that have bitten.
    pub(crate) fn counts(&self) -> BTreeMap<Fault, u64> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
