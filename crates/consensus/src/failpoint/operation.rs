//! The failpoints of cluster operations.

use std::fmt;

/// Defines [`Operation`] from a list of steps and their names.
macro_rules! steps {
    ($($(#[$doc:meta])* $step:ident = $name:literal,)*) => {
        /// A step of a cluster operation, at which a failpoint can kill the process.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Operation {
            $($(#[$doc])* $step,)*
        }

        impl Operation {
            /// Every step, in the order in which operations pass them.
            pub const ALL: &[Self] = &[$(Self::$step,)*];

            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$step => $name,)*
                }
            }
        }
    };
}

steps! {
    /// The leader has the new learner's address, but has not contacted it.
    LearnerIntroduced = "learner.introduced",
    /// The leader has the learner's disk id, but has proposed nothing.
    LearnerReached = "learner.reached",
    /// This node has synced the entry that adds a learner, but has not notified Raft.
    LearnerLogged = "learner.logged",
    /// The entry that adds a learner is committed, but not applied here.
    LearnerCommitted = "learner.committed",
    /// The leader has added the learner, but has not replied.
    LearnerMade = "learner.made",
    /// This node has synced the joint configuration, but has not notified Raft.
    JointLogged = "joint.logged",
    /// The joint configuration is committed, but the final one is not proposed.
    JointCommitted = "joint.committed",
    /// This node has synced the final configuration, but has not notified Raft.
    UniformLogged = "uniform.logged",
    /// The final configuration is committed, but not applied here.
    UniformCommitted = "uniform.committed",
    /// The leader has changed the voters, but has not replied.
    VotersMade = "voters.made",
    /// This node has synced the entry that removes a learner, but has not notified Raft.
    RemovalLogged = "removal.logged",
    /// The entry that removes a learner is committed, but not applied here.
    RemovalCommitted = "removal.committed",
    /// The leader has removed the learner, but has not replied.
    RemovalMade = "removal.made",
    /// The leader has received a request to transfer leadership, but has not acted on it.
    LeadAsked = "lead.asked",
    /// The target has received the transfer, but has not started an election.
    LeadTold = "lead.told",
    /// The target has won the election, but has not announced it.
    LeadWon = "lead.won",
    /// The old leader knows the new one, but has not replied.
    LeadSeen = "lead.seen",
    /// A starting node knows whether it is drained, but has not checked its votes and entries with
    /// its peers.
    StartRecalled = "start.recalled",
    /// A starting node has joined its groups, but has not acted on any leader's request.
    StartRunning = "start.running",
    /// A leader has contacted this node about a group that it does not run. Nothing is opened yet.
    JoinCalled = "join.called",
    /// The shards' files are open, but the group is not built.
    JoinOpened = "join.opened",
    /// The group is built, but the roster file does not list this node as a member.
    JoinBuilt = "join.built",
    /// The roster file lists this node as a member, but the group is not running.
    JoinKept = "join.kept",
    /// The group is running.
    JoinRunning = "join.running",
    /// The new roster file is synced, but not renamed.
    RosterWritten = "roster.written",
    /// The new roster file is renamed, but its directory is not synced.
    RosterNamed = "roster.named",
    /// A snapshot has been offered, but no piece has arrived.
    SnapshotOffered = "snapshot.offered",
    /// The whole snapshot has arrived, but is not installed.
    SnapshotReceived = "snapshot.received",
    /// The snapshot's files are in place, but `CURRENT` does not refer to them.
    SnapshotInstalled = "snapshot.installed",
    /// `CURRENT` refers to the snapshot, but the state machine has not loaded it.
    SnapshotNamed = "snapshot.named",
    /// The state machine has loaded the snapshot, but the sender has no reply.
    SnapshotTaken = "snapshot.taken",
    /// A leader has reported that this node is no longer a member. The node has not acted on it.
    LeaveTold = "leave.told",
    /// Any final checkpoint is written, but the roster file does not record that the node has left.
    LeaveCovered = "leave.covered",
    /// The roster file records that the node has left, but the group is still running.
    LeaveKept = "leave.kept",
    /// The group has stopped, but its log is not purged.
    LeaveEnded = "leave.ended",
    /// The group's log is purged.
    LeavePurged = "leave.purged",
    /// The leader has validated a split or a merge, but has proposed nothing.
    RegroupAsked = "regroup.asked",
    /// A donor's seal is committed, but not applied here.
    RegroupYielded = "regroup.yielded",
    /// The leader has seen a donor, but has not proposed the seal that absorbs it.
    RegroupFollowing = "regroup.following",
    /// The seal that names the successors is committed, but not applied here.
    RegroupSealed = "regroup.sealed",
    /// The successors have their logs, but are not running.
    RegroupBuilt = "regroup.built",
    /// A successor has had a leader, but none has a checkpoint here.
    RegroupEstablished = "regroup.established",
    /// Some of a group's shards have their new checkpoint, and others do not.
    RegroupCheckpointing = "regroup.checkpointing",
    /// All successors have a checkpoint, but their predecessors are not retired.
    RegroupCheckpointed = "regroup.checkpointed",
    /// The roster file marks the predecessors as retired, but their logs are not purged.
    RegroupRetired = "regroup.retired",
    /// The leader has made an archive object, but has not uploaded it.
    ArchiveMerged = "archive.merged",
    /// The object is uploaded, but not read back.
    ArchiveUploaded = "archive.uploaded",
    /// The object is read back, but not proposed.
    ArchiveChecked = "archive.checked",
    /// The object's entry is applied here, but the object is not downloaded.
    ArchiveLogged = "archive.logged",
    /// The object is downloaded, but not compared with this replica's volumes.
    ArchiveDownloaded = "archive.downloaded",
    /// The archived volume is written, but `CURRENT` does not refer to it.
    ArchiveCompared = "archive.compared",
    /// The newest checkpoint names the archived volume, and the older one may keep the old files.
    ArchiveDropped = "archive.dropped",
    /// The node has received a drain request, but has not persisted it.
    DrainAsked = "drain.asked",
    /// The drain is persisted, but not in effect.
    DrainWritten = "drain.written",
    /// The node has received an undrain request, but has not persisted it.
    UndrainAsked = "undrain.asked",
    /// The undrain is persisted, but not in effect.
    UndrainWritten = "undrain.written",
    /// The node has received a restart request, but has not acted on it.
    RestartAsked = "restart.asked",
    /// The node has transferred its leaderships, but has not exited.
    RestartReady = "restart.ready",
    /// The node has received a request to retire another node, but has not acted on it.
    RetireAsked = "retire.asked",
    /// The directory records the retirement, but the caller has no reply.
    RetireHeard = "retire.heard",
    /// The operator's command has made its plan, but has sent no request.
    CommandPlanned = "command.planned",
    /// The command has received a reply, but has not checked the effect.
    CommandAnswered = "command.answered",
    /// The command has finished one step, but has not begun the next.
    CommandDone = "command.done",
    /// A leader has applied a step of a raise of the feature level.
    RaiseApplied = "raise.applied",
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
