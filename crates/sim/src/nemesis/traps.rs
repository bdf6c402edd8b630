//! Crashes at the failpoints of a split, a merge, a group's checkpoint or archiving. These moments are too short for a random crash to hit.

use std::sync::{MutexGuard, PoisonError};
use std::time::Duration;

use consensus::failpoint::Operation;
use runtime::simulated;

use super::Nemesis;
use crate::faults::Fault;

/// How long a trap waits for its step: long enough for a regrouping to begin and settle.
const WAIT_MAX: Duration = Duration::from_millis(2_500);

const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The failpoints of a regrouping, in their order.
const STEPS: [Operation; 9] = [
    Operation::RegroupAsked,
    Operation::RegroupYielded,
    Operation::RegroupFollowing,
    Operation::RegroupSealed,
    Operation::RegroupBuilt,
    Operation::RegroupEstablished,
    Operation::RegroupCheckpointing,
    Operation::RegroupCheckpointed,
    Operation::RegroupRetired,
];

/// The failpoints of archiving, in their order.
const ARCHIVE_STEPS: [Operation; 7] = [
    Operation::ArchiveMerged,
    Operation::ArchiveUploaded,
    Operation::ArchiveChecked,
    Operation::ArchiveLogged,
    Operation::ArchiveDownloaded,
    Operation::ArchiveCompared,
    Operation::ArchiveDropped,
];

/// The nodes that crash when the failpoint is reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Victims {
    /// The first node to reach it.
    First,
    /// Each node, as it reaches it.
    Each,
    /// All nodes, wherever they are.
    All,
    /// This node, whichever node reaches it.
    Node(u64),
}

/// A crash that is armed for a failpoint.
pub(super) struct Trap {
    step: Operation,
    victims: Victims,
    with_power: bool,
    crashed: Vec<u64>,
}

impl Nemesis {
    pub(super) async fn crash_in_regrouping(&mut self) {
        let is_archiving = self.cluster.plan.archive.is_some() && self.rng.happens(500);
        let steps: &[Operation] = if is_archiving { &ARCHIVE_STEPS } else { &STEPS };
        let Some(step) = self.rng.pick(steps) else { return };
        self.crash_at(step, Fault::RegroupCrash).await;
    }

    pub(super) async fn crash_at(&mut self, step: Operation, fault: Fault) {
        let victims = self.rng.pick(&[Victims::First, Victims::Each, Victims::All]);
        let crashed = self.set_trap(step, victims.unwrap_or(Victims::All)).await;
        if !crashed.is_empty() {
            self.bites.bit(fault);
            self.come_back(&crashed).await;
        }
    }

    /// Crashes a node just after a leader has found all replicas alive, and restarts it when the
    /// others have retired the old groups.
    pub(super) async fn miss_regrouping(&mut self) {
        let (id, mut kept) = (self.victim(), self.cluster.owners.current());
        if self.set_trap(Operation::RegroupAsked, Victims::Node(id)).await.is_empty() {
            return;
        }
        let keepers = self.operator.keepers();
        kept.retain(|group| keepers.get(&group.first()).is_some_and(|nodes| nodes.contains(&id)));
        simulated::sleep(self.rng.time(1_000, 2_000)).await;
        if kept.iter().any(|group| !self.cluster.owners.is_current(*group)) {
            self.bites.bit(Fault::RegroupMissed);
        }
        self.come_back(&[id]).await;
    }

    /// Arms a crash at a failpoint, and returns the nodes that crashed.
    async fn set_trap(&mut self, step: Operation, victims: Victims) -> Vec<u64> {
        let with_power = self.rng.happens(500);
        *self.trap() = Some(Trap { step, victims, with_power, crashed: Vec::new() });
        let is_waiting = || self.trap().as_ref().is_some_and(|trap| trap.crashed.is_empty());
        let until = simulated::elapsed().saturating_add(WAIT_MAX);
        while is_waiting() && simulated::elapsed() < until {
            simulated::sleep(LOOK_EVERY).await;
        }
        if victims == Victims::Each {
            simulated::sleep(self.rng.time(100, 500)).await;
        }
        self.trap().take().map(|trap| trap.crashed).unwrap_or_default()
    }

    /// Called when the running node reaches a failpoint. If the node crashes here, the rest of its
    /// task's current poll affects neither disk nor network.
    pub(crate) fn reached(&self, step: Operation) {
        if !STEPS.contains(&step) && !ARCHIVE_STEPS.contains(&step) {
            return;
        }
        let ids = self.cluster.ids();
        let is_running =
            |id: &u64| self.cluster.host(*id).is_some_and(|host| host.life.is_running());
        let Some(id) = ids.iter().copied().find(is_running) else { return };
        self.note(format_args!("node {id} reaches {step}"));
        let mut trap = self.trap();
        let Some(trap) = trap.as_mut().filter(|trap| trap.step == step) else { return };
        let victims = match trap.victims {
            Victims::First if !trap.crashed.is_empty() => return,
            Victims::First | Victims::Each => vec![id],
            Victims::All => ids,
            Victims::Node(other) => vec![other],
        };
        for victim in victims {
            self.look_at(victim, false);
            if self.cluster.crash(victim, trap.with_power).is_some() {
                trap.crashed.push(victim);
            }
        }
    }

    fn trap(&self) -> MutexGuard<'_, Option<Trap>> {
        self.trap.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
