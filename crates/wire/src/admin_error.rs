//! The errors of administrative operations on the cluster.
//!
//! These operations move no money and have no idempotency keys, because repeating one is harmless.
//! An [`AdminError`] means that the operation was not done. An unknown outcome is
//! [`crate::Failure::OutcomeUnknown`], as everywhere else.

use crate::catalogue;

/// Why an administrative operation was not done. Nothing has changed. Each variant's comment is the
/// remedy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum AdminError {
    /// Retry when the other change has finished.
    #[error("another change of shard {shard} is under way")]
    ChangeUnderWay { shard: u32 },
    /// Retry when the replica has caught up.
    #[error("node {node} lacks {lag} entries of the shard")]
    ReplicaBehind { node: u64, lag: u64 },
    /// Start the node, or correct its address.
    #[error("node {node} cannot be reached")]
    NodeUnreachable { node: u64 },
    /// Start nodes that are down, or add others first.
    #[error("only {alive} of {voters} voters would be alive")]
    QuorumAtRisk {
        /// The voters that are reachable.
        alive: u64,
        /// The voters after the change.
        voters: u64,
    },
    /// Undrain the node, repair its clock, or free its disk.
    #[error("node {node} is drained, its clock is wrong, or its disk is nearly full")]
    NodeMustNotLead { node: u64 },
    /// Start or undrain others first.
    #[error("no other voter can lead shard {shard}")]
    NoHeir { shard: u32 },
    /// Use a new node id.
    #[error("node {node} is registered with another data directory")]
    DiskMismatch { node: u64 },
    /// Compare topologies and releases.
    #[error("node {node} reports a different node id, cluster or release")]
    NodeMismatch { node: u64 },
    /// Move leadership to another node first.
    #[error("node {node} leads the shard")]
    ReplicaLeads { node: u64 },
    /// Make it a learner or a voter first.
    #[error("node {node} does not have the required role in the shard")]
    ReplicaRole { node: u64 },
    /// Add a node first.
    #[error("shard {shard} would have fewer than {wanted} replicas")]
    ReplicationAtRisk {
        shard: u32,
        /// The configured number of replicas.
        wanted: u64,
    },
    /// Restart the read.
    #[error("shard {shard} no longer has the snapshot")]
    CutGone { shard: u32 },
    /// Take a new backup.
    #[error("the backup is not finished")]
    BackupUnfinished,
    /// Use another backup, and check the disk.
    #[error("the backup is corrupt")]
    BackupDamaged,
    /// Write a topology with the backup's number of shards.
    #[error("the backup has {shards} shards")]
    BackupMismatch { shards: u64 },
    /// Use another directory, or empty this one.
    #[error("the directory is not empty")]
    DirectoryNotEmpty,
    /// Remove the node, or stop it for good first.
    #[error("node {node} is alive")]
    NodeAlive { node: u64 },
    /// Use a new node id.
    #[error("node {node} was permanently retired from the cluster")]
    NodeRetired { node: u64 },
    /// Find out why the node does not start.
    #[error("node {node} was asked to restart, and has not come back")]
    NodeNotBack { node: u64 },
    /// Restart the node by other means.
    #[error("node {node} has no supervisor to restart it")]
    NodeUnsupervised { node: u64 },
}

impl AdminError {
    /// The public error code, which is stable for ever.
    #[must_use]
    pub const fn code(self) -> &'static str {
        match self {
            Self::ChangeUnderWay { .. } => "CHANGE_UNDER_WAY",
            Self::ReplicaBehind { .. } => "REPLICA_BEHIND",
            Self::NodeUnreachable { .. } => "NODE_UNREACHABLE",
            Self::QuorumAtRisk { .. } => "QUORUM_AT_RISK",
            Self::NodeMustNotLead { .. } => "NODE_MUST_NOT_LEAD",
            Self::NoHeir { .. } => "NO_HEIR",
            Self::DiskMismatch { .. } => "DISK_MISMATCH",
            Self::NodeMismatch { .. } => "NODE_MISMATCH",
            Self::ReplicaLeads { .. } => "REPLICA_LEADS",
            Self::ReplicaRole { .. } => "REPLICA_ROLE",
            Self::ReplicationAtRisk { .. } => "REPLICATION_AT_RISK",
            Self::CutGone { .. } => "CUT_GONE",
            Self::BackupUnfinished => "BACKUP_UNFINISHED",
            Self::BackupDamaged => "BACKUP_DAMAGED",
            Self::BackupMismatch { .. } => "BACKUP_MISMATCH",
            Self::DirectoryNotEmpty => "DIRECTORY_NOT_EMPTY",
            Self::NodeAlive { .. } => "NODE_ALIVE",
            Self::NodeRetired { .. } => "NODE_RETIRED",
            Self::NodeNotBack { .. } => "NODE_NOT_BACK",
            Self::NodeUnsupervised { .. } => "NODE_UNSUPERVISED",
        }
    }

    /// The numbers in the message, by name, for the status's metadata.
    #[must_use]
    pub fn numbers(self) -> Vec<(&'static str, u64)> {
        match self {
            Self::ChangeUnderWay { shard } | Self::NoHeir { shard } | Self::CutGone { shard } => {
                vec![("shard", u64::from(shard))]
            }
            Self::ReplicaBehind { node, lag } => vec![("node", node), ("lag", lag)],
            Self::QuorumAtRisk { alive, voters } => vec![("alive", alive), ("voters", voters)],
            Self::NodeUnreachable { node }
            | Self::NodeMustNotLead { node }
            | Self::DiskMismatch { node }
            | Self::NodeMismatch { node }
            | Self::ReplicaLeads { node }
            | Self::ReplicaRole { node }
            | Self::NodeAlive { node }
            | Self::NodeRetired { node }
            | Self::NodeNotBack { node }
            | Self::NodeUnsupervised { node } => vec![("node", node)],
            Self::BackupUnfinished | Self::BackupDamaged | Self::DirectoryNotEmpty => Vec::new(),
            Self::BackupMismatch { shards } => vec![("shards", shards)],
            Self::ReplicationAtRisk { shard, wanted } => {
                vec![("shard", u64::from(shard)), ("wanted", wanted)]
            }
        }
    }

    /// The catalogue entry for this error. A test checks that every variant has one.
    #[must_use]
    pub fn entry(self) -> &'static catalogue::Entry {
        catalogue::find(self.code()).expect("every admin error is in the catalogue")
    }

    /// One of each, for tests of the catalogue.
    #[must_use]
    pub const fn every() -> [Self; 20] {
        [
            Self::ChangeUnderWay { shard: 0 },
            Self::ReplicaBehind { node: 1, lag: 1 },
            Self::NodeUnreachable { node: 1 },
            Self::QuorumAtRisk { alive: 1, voters: 3 },
            Self::NodeMustNotLead { node: 1 },
            Self::NoHeir { shard: 0 },
            Self::DiskMismatch { node: 1 },
            Self::NodeMismatch { node: 1 },
            Self::ReplicaLeads { node: 1 },
            Self::ReplicaRole { node: 1 },
            Self::ReplicationAtRisk { shard: 0, wanted: 3 },
            Self::CutGone { shard: 0 },
            Self::BackupUnfinished,
            Self::BackupDamaged,
            Self::BackupMismatch { shards: 1 },
            Self::DirectoryNotEmpty,
            Self::NodeAlive { node: 1 },
            Self::NodeRetired { node: 1 },
            Self::NodeNotBack { node: 1 },
            Self::NodeUnsupervised { node: 1 },
        ]
    }
}
