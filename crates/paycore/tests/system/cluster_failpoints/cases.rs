//! Which process dies at which step of which operation.

use std::fmt;

use consensus::failpoint::Operation as Step;

/// What an operator does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    /// Moves a shard's replica to the one node that had it before, or never had it.
    Move,
    /// Adds a node that is new.
    Add,
    /// Starts a node that is new, and adds it when it has started.
    Start,
    /// Removes it again.
    Remove,
    /// Lets another node lead a shard.
    Lead,
    /// Drains a node.
    Drain,
    /// Ends that.
    Undrain,
    /// Restarts the node that leads a shard.
    Restart,
    /// Replaces the newest node, which is dead, by one that is new.
    Replace,
    /// Merges the shards into one group.
    Merge,
    /// Gives each shard its own group again.
    Split,
}

/// Whom it strikes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Victim {
    /// The shard's leader: others come to the same step.
    Leader,
    /// A voter of the shard that does not lead it.
    Follower,
    /// The node that is to lead.
    Heir,
    /// Whoever comes there; for most steps there is only one.
    Anybody,
}

/// One death.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Case {
    pub(crate) operation: Operation,
    pub(crate) step: Step,
    pub(crate) victim: Victim,
}

impl Case {
    /// Whether it is the operator's command that dies, and no node.
    pub(crate) fn is_commands(self) -> bool {
        COMMAND.contains(&self.step)
    }

    /// Whether it comes only where a log no longer begins at its first entry.
    pub(crate) fn needs_snapshot(self) -> bool {
        SNAPSHOT.contains(&self.step)
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:?} {:?}", self.step, self.operation, self.victim)
    }
}

/// What the leader of a change does; some of it its followers do too.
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

/// What followers do of it.
const FOLLOWED: [Step; 3] = [Step::JointLogged, Step::JointCommitted, Step::UniformCommitted];

/// What a node does that gets a replica.
const JOIN: [Step; 7] = [
    Step::JoinCalled,
    Step::JoinOpened,
    Step::JoinBuilt,
    Step::RosterWritten,
    Step::RosterNamed,
    Step::JoinKept,
    Step::JoinRunning,
];

/// What it does when the leader's log no longer reaches back to where it is.
const SNAPSHOT: [Step; 5] = [
    Step::SnapshotOffered,
    Step::SnapshotReceived,
    Step::SnapshotInstalled,
    Step::SnapshotNamed,
    Step::SnapshotTaken,
];

/// What a node does that loses a replica.
const LEAVE: [Step; 5] =
    [Step::LeaveTold, Step::LeaveCovered, Step::LeaveKept, Step::LeaveEnded, Step::LeavePurged];

/// What a node does that is asked to end, to be started again; it has been drained for that.
const RESTART: [Step; 3] = [Step::DrainWritten, Step::RestartAsked, Step::RestartReady];

/// What a node does that is to say that another one has left.
const RETIRE: [Step; 2] = [Step::RetireAsked, Step::RetireHeard];

/// What only a merge passes: here a split gives groups of one shard, whose checkpoints have one part.
const MERGE: [Step; 3] = [Step::RegroupYielded, Step::RegroupFollowing, Step::RegroupCheckpointing];

/// What every replica does in a split or a merge.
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
    // By now every node has left each shard once: these come back to what they left.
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
    // Who is new comes and goes in turn.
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
