//! The working failpoints, in builds with the feature `planted`.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::path::PathBuf;
use std::sync::LazyLock;

use ledger::batch::{BATCH_HEAD_BYTES, read_requests};
use ledger::{Command, Message, Plant};
use rustix::process::{Signal, getpid, kill_process};
use storage::failpoint::Failpoint;

use super::{Moment, Observed, Operation, Part, Step};
use crate::raft::Membership;

/// The directory of trigger files, and this process's name in them.
static ORDERS: LazyLock<Option<(PathBuf, String)>> = LazyLock::new(|| {
    let dir = std::env::var_os("PAYCORE_FAIL_DIR")?;
    let name = std::env::var("PAYCORE_FAIL_AS").unwrap_or_default();
    Some((dir.into(), name))
});

/// Turns on the bug that `PAYCORE_PLANT` names, if any, and connects the failpoints of `storage`. Call it first in `main`.
pub fn arm() {
    Plant::choose();
    fn reach(step: Operation) -> bool {
        step.reached();
        false
    }
    storage::failpoint::set_hook(|failpoint| match failpoint {
        Failpoint::SkipSync => Plant::SkipSync.is_on(),
        Failpoint::CutCorruptMiddle => Plant::CutCorruptMiddle.is_on(),
        Failpoint::TrustUpload => Plant::TrustUpload.is_on(),
        Failpoint::SkipUnreadable => Plant::SkipUnreadable.is_on(),
        Failpoint::SnapshotInstalled => reach(Operation::SnapshotInstalled),
        Failpoint::SnapshotNamed => reach(Operation::SnapshotNamed),
        Failpoint::ArchiveMerged => reach(Operation::ArchiveMerged),
        Failpoint::ArchiveUploaded => reach(Operation::ArchiveUploaded),
        Failpoint::ArchiveDownloaded => reach(Operation::ArchiveDownloaded),
        Failpoint::ArchiveCompared => reach(Operation::ArchiveCompared),
    });
}

/// Which part of a transfer a set of records carries. If it carries several, this is the latest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    part: Option<Part>,
}

impl Traffic {
    #[must_use]
    pub fn of(run: &[u8]) -> Self {
        let mut latest = None;
        let _unreadable = read_requests(run, usize::MAX, |request, _| {
            latest = latest.max(part(request.command.detached()));
        });
        Self { part: latest }
    }

    #[must_use]
    pub fn of_batch(batch: &[u8]) -> Self {
        Self::of(batch.get(BATCH_HEAD_BYTES..).unwrap_or_default())
    }

    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self { part: self.part.max(other.part) }
    }

    /// Reaches a step, and kills the process if its failpoint is armed.
    pub fn reaches(self, moment: Moment) {
        if let Some(part) = self.part {
            strike(&Step { part, moment });
        }
    }
}

impl Operation {
    /// Reaches the step, and kills the process if its failpoint is armed.
    pub fn reached(self) {
        Observed::Reached(self).report();
        strike(&self);
    }
}

/// A group's latest membership, as far as failpoints need it.
#[derive(Clone, Debug, Default)]
pub(crate) struct MembershipTracker {
    learners: BTreeSet<u64>,
    is_joint: bool,
}

impl MembershipTracker {
    /// Records an entry's membership, and returns the kind of change.
    pub(crate) fn next(&mut self, membership: &Membership) -> Shift {
        let after = Self {
            learners: membership.non_write_voter_ids().collect(),
            is_joint: membership.get_joint_config().len() > 1,
        };
        let before = std::mem::replace(self, after);
        let kind = if self.is_joint {
            Kind::Joint
        } else if before.is_joint {
            Kind::Uniform
        } else if self.learners.is_superset(&before.learners) && !self.learners.is_empty() {
            Kind::Learner
        } else {
            Kind::Removal
        };
        Shift { kind: Some(kind) }
    }
}

/// The kind of membership change in a run of entries. If there are several, this is the latest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Shift {
    kind: Option<Kind>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Learner,
    Joint,
    Uniform,
    Removal,
}

impl Shift {
    pub(crate) fn and(self, other: Self) -> Self {
        Self { kind: self.kind.max(other.kind) }
    }

    pub(crate) fn logged(self) {
        let step = self.kind.map(|kind| match kind {
            Kind::Learner => Operation::LearnerLogged,
            Kind::Joint => Operation::JointLogged,
            Kind::Uniform => Operation::UniformLogged,
            Kind::Removal => Operation::RemovalLogged,
        });
        step.into_iter().for_each(Operation::reached);
    }

    pub(crate) fn committed(self) {
        let step = self.kind.map(|kind| match kind {
            Kind::Learner => Operation::LearnerCommitted,
            Kind::Joint => Operation::JointCommitted,
            Kind::Uniform => Operation::UniformCommitted,
            Kind::Removal => Operation::RemovalCommitted,
        });
        step.into_iter().for_each(Operation::reached);
    }
}

/// Kills the process if there is a trigger file for this step.
fn strike(step: &impl Display) {
    let Some((dir, name)) = &*ORDERS else { return };
    let is_meant = |file: String| std::fs::remove_file(dir.join(file)).is_ok();
    if is_meant(step.to_string()) || is_meant(format!("{step}@{name}")) {
        die();
    }
}

/// Which part of a transfer a command carries. `None` for audit markers and directory commands.
fn part(command: &Command) -> Option<Part> {
    let Command::Deliver { message: Some((_, message)), .. } = command else {
        return (!command.is_for_meta()).then_some(Part::Request);
    };
    match message {
        Message::Pay(_) => Some(Part::Payment),
        Message::Settled { .. } => Some(Part::Answer),
        _ => None,
    }
}

/// Whether to lose the payment that is being sent to another shard. True once for each file
/// `lose-payment`.
#[must_use]
pub fn loses_payment() -> bool {
    let dir = ORDERS.as_ref().map(|(dir, _)| dir.join("lose-payment"));
    dir.is_some_and(|file| std::fs::remove_file(file).is_ok())
}

/// Exits without destructors, flushes or output.
fn die() -> ! {
    let _killed = kill_process(getpid(), Signal::KILL);
    std::process::abort()
}
