//! Which process dies at which step of which operation.

use std::fmt;

use consensus::failpoint::Operation as Step;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    /// Moves a shard's replica to the one node that has none.
    Move,
    Add,
    /// Starts a new node, and then adds it.
    Start,
    /// Removes the added node.
    Remove,
    /// Transfers a shard's leadership.
    Lead,
    Drain,
    Undrain,
    /// Restarts the node that leads a shard.
    Restart,
    /// Replaces the newest node, after it has died, with a new one.
    Replace,
    /// Merges the shards into one group.
    Merge,
    /// Gives each shard its own group again.
    Split,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Victim {
    /// The shard's leader, for a step that followers reach too.
    Leader,
    Follower,
    /// The node that is to become the leader.
    Heir,
    /// The first process to reach the step. For most steps there is only one.
    Anybody,
}

/// One crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Case {
    pub(crate) operation: Operation,
    pub(crate) step: Step,
    pub(crate) victim: Victim,
}

impl Case {
    /// Whether the operator's command dies, and not a node.
    pub(crate) fn is_commands(self) -> bool {
        COMMAND.contains(&self.step)
    }

    /// Whether the step is reached only if the log has been purged.
    pub(crate) fn needs_snapshot(self) -> bool {
        SNAPSHOT.contains(&self.step)
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:?} {:?}", self.step, self.operation, self.victim)
    }
}

/// The leader's steps in a membership change.
const CHANGE: [Step; 13] = [
    Step::LearnerIntroduced,
    Step::LearnerReached,
    Step::LearnerLogged,
    Step::LearnerCommitted,
    Step::LearnerMade,
    Step::JointLogged,
    Step::JointCommitted,
    Step::UniformLogged,
    Step::UniformCommitted,
    Step::VotersMade,
    Step::RemovalLogged,
    Step::RemovalCommitted,
    Step::RemovalMade,
];

/// The steps of a membership change that followers reach too.
const FOLLOWED: [Step; 3] = [Step::JointLogged, Step::JointCommitted, Step::UniformCommitted];

/// The steps of a node that gets a replica.
const JOIN: [Step; 7] = [
    Step::JoinCalled,
    Step::JoinOpened,
    Step::JoinBuilt,
    Step::RosterWritten,
    Step::RosterNamed,
    Step::JoinKept,
    Step::JoinRunning,
];

/// The steps of installing a snapshot.
const SNAPSHOT: [Step; 5] = [
    Step::SnapshotOffered,
    Step::SnapshotReceived,
    Step::SnapshotInstalled,
    Step::SnapshotNamed,
    Step::SnapshotTaken,
];

/// The steps of a node that loses a replica.
const LEAVE: [Step; 5] =
    [Step::LeaveTold, Step::LeaveCovered, Step::LeaveKept, Step::LeaveEnded, Step::LeavePurged];

/// The steps of a node that is drained and restarted.
const RESTART: [Step; 3] = [Step::DrainWritten, Step::RestartAsked, Step::RestartReady];

/// The steps of a node that retires another.
const RETIRE: [Step; 2] = [Step::RetireAsked, Step::RetireHeard];

/// The steps that only a merge reaches. Here a split gives single-shard groups, whose checkpoints
/// have one part.
const MERGE: [Step; 3] = [Step::RegroupYielded, Step::RegroupFollowing, Step::RegroupCheckpointing];

/// The steps of every replica in a split or a merge.
const HAND_OVER: [Step; 5] = [
    Step::RegroupSealed,
    Step::RegroupBuilt,
    Step::RegroupEstablished,
    Step::RegroupCheckpointed,
    Step::RegroupRetired,
];

const START: [Step; 2] = [Step::StartRecalled, Step::StartRunning];

const COMMAND: [Step; 3] = [Step::CommandPlanned, Step::CommandAnswered, Step::CommandDone];

/// Every step of every operation.
pub(crate) fn all() -> Vec<Case> {
    let of = |operation, victim| move |step: &Step| Case { operation, step: *step, victim };
    let mut cases: Vec<Case> = CHANGE.iter().map(of(Operation::Move, Victim::Leader)).collect();
    cases.extend(FOLLOWED.iter().map(of(Operation::Move, Victim::Follower)));
    // By now every node has left each shard once, so these cases rejoin a group.
    cases.extend(JOIN.iter().map(of(Operation::Move, Victim::Anybody)));
    cases.extend([
        Case { operation: Operation::Lead, step: Step::LeadAsked, victim: Victim::Leader },
        Case { operation: Operation::Lead, step: Step::LeadTold, victim: Victim::Heir },
        Case { operation: Operation::Lead, step: Step::LeadWon, victim: Victim::Heir },
        Case { operation: Operation::Lead, step: Step::LeadSeen, victim: Victim::Leader },
        Case { operation: Operation::Drain, step: Step::DrainAsked, victim: Victim::Anybody },
        Case { operation: Operation::Undrain, step: Step::UndrainAsked, victim: Victim::Anybody },
        Case { operation: Operation::Drain, step: Step::DrainWritten, victim: Victim::Anybody },
        Case { operation: Operation::Undrain, step: Step::UndrainWritten, victim: Victim::Anybody },
        Case { operation: Operation::Drain, step: Step::CommandAnswered, victim: Victim::Anybody },
        Case { operation: Operation::Undrain, step: Step::CommandPlanned, victim: Victim::Anybody },
    ]);
    cases.extend(RESTART.iter().chain(&COMMAND).map(of(Operation::Restart, Victim::Anybody)));
    // Adding and removing a node alternate.
    let added = JOIN.iter().chain(&SNAPSHOT).map(of(Operation::Add, Victim::Anybody));
    let added = added.chain(START.iter().map(of(Operation::Start, Victim::Anybody)));
    let removed = LEAVE.iter().chain(&COMMAND).chain(&RETIRE);
    let mut removed = removed.map(of(Operation::Remove, Victim::Anybody));
    for case in added {
        cases.push(case);
        cases.extend(removed.next());
    }
    cases.extend(removed);
    cases.extend(RETIRE.iter().chain(&COMMAND).map(of(Operation::Replace, Victim::Anybody)));
    cases.extend(MERGE.iter().map(of(Operation::Merge, Victim::Anybody)));
    for step in [Step::RegroupAsked].iter().chain(&HAND_OVER).chain(&COMMAND) {
        // The leader tends to get there first, so the splits kill a follower.
        let victim = if HAND_OVER.contains(step) { Victim::Follower } else { Victim::Anybody };
        cases.push(of(Operation::Split, victim)(step));
        cases.push(of(Operation::Merge, Victim::Anybody)(step));
    }
    cases
}
