//! Clock faults on a minority of the machines.

use std::time::Duration;

use runtime::simulated;

use super::Nemesis;
use crate::faults::Fault;

pub(super) const JUMP_MS: i64 = 3_600_000;

/// The time that a started node may need to settle its clock: a few heartbeats.
const SETTLED: Duration = Duration::from_secs(1);

/// The maximum drift in parts per million: a hundred times that of a bad crystal.
const DRIFT_PPM: u64 = 20_000;

/// A drift counts as having taken effect once the clock is off by this much.
const DRIFTED_MS: u64 = 20;

impl Nemesis {
    /// The clocks of a minority jump by an hour, and back some time later.
    pub(super) async fn jump(&mut self) {
        let ids = self.cluster.ids();
        let running: Vec<u64> =
            ids.iter().copied().filter(|id| self.cluster.host(*id).is_some()).collect();
        let most = running.len().saturating_sub(1) / 2;
        let most = u64::try_from(most).unwrap_or(0);
        if most == 0 {
            return;
        }
        // A clock that is still settling could sample only the wrong ones. So several clocks jump
        // only when all are settled.
        let most = if self.is_well() { most } else { 1 };
        simulated::sleep(SETTLED).await;
        let count = self.rng.between(1, most);
        let mut wrong: Vec<u64> = Vec::new();
        for _ in 0..count {
            let right: Vec<u64> =
                running.iter().copied().filter(|id| !wrong.contains(id)).collect();
            wrong.extend(self.rng.pick(&right));
        }
        let by_ms = if self.rng.happens(500) { JUMP_MS } else { JUMP_MS.wrapping_neg() };
        self.note(format_args!("the clocks of {wrong:?} jump by {by_ms} ms"));
        for id in &wrong {
            self.cluster.with_machine(*id, |machine| machine.clocks.jump(by_ms));
        }
        let long = self.rng.time(500, 4_000);
        simulated::sleep(long).await;
        let is_noticed = |id: &u64| {
            self.cluster.host(*id).is_some_and(|host| host.node.clock().alarm().is_some())
        };
        let noticed = wrong.iter().any(is_noticed);
        for id in &wrong {
            self.cluster.with_machine(*id, |machine| machine.clocks.jump(0));
        }
        if noticed {
            self.bites.bit(Fault::Jump);
        }
    }

    /// Makes one clock run fast or slow from now on. Returns its node.
    pub(super) fn drift(&mut self) -> Option<u64> {
        let id = self.victim();
        let ppm = i64::try_from(self.rng.between(DRIFT_PPM / 4, DRIFT_PPM)).ok()?;
        let ppm = if self.rng.happens(500) { ppm } else { ppm.wrapping_neg() };
        self.note(format_args!("the clock of node {id} runs {ppm} millionths fast"));
        self.cluster.with_machine(id, |machine| machine.clocks.drift(ppm))?;
        Some(id)
    }

    pub(super) fn check_drift(&self, drifting: Option<u64>) {
        let elapsed_ms = u64::try_from(simulated::elapsed().as_millis()).unwrap_or(0);
        let least_ms = elapsed_ms.saturating_mul(DRIFT_PPM / 4) / 1_000_000;
        if drifting.is_some() && least_ms >= DRIFTED_MS {
            self.bites.bit(Fault::Drift);
        }
    }
}
