//! The test clock: cluster time that starts at a configured value and can be moved forward.
//!
//! It needs no replicated state of its own, because log time is already replicated, durable and
//! monotonic. A node's test clock is the newest log time that the node has seen, advanced by the
//! monotonic clock. An advance moves each leader's clock. The leader's next timestamp carries the
//! new time into the log, and so to every replica.
//!
//! Leaders log a timestamp at least once a second, so a restart loses about a second at most. The
//! clock stops while the whole cluster is down. It never reads the wall clock.

use ledger::Time;

use super::{Reading, Shown, carried};

/// How far a group's log time may lag before its leader proposes an empty batch.
const STAMP_EVERY_MS: u64 = 1_000;

#[derive(Debug)]
pub(super) struct TestClock {
    anchor: Shown,
    /// The clock still runs from its configured start, which is valid only in a new cluster.
    is_provisional: bool,
}

impl TestClock {
    pub(super) const fn new(start: Time, reading: Reading) -> Self {
        let anchor = Shown { time_ms: start.0, uptime_ms: reading.uptime_ms };
        Self { anchor, is_provisional: true }
    }

    pub(super) fn now(&self, reading: Reading) -> Time {
        Time(carried(self.anchor, reading))
    }

    /// Records a replica's log time. The first one replaces the configured start, even if it is
    /// earlier.
    pub(super) fn observe(&mut self, log_time: Time, reading: Reading) {
        if log_time > Time(0) && (self.is_provisional || log_time > self.now(reading)) {
            self.set(log_time, reading);
        }
    }

    /// Moves the clock to `to`, unless it is past that already.
    pub(super) fn advance_to(&mut self, to: Time, reading: Reading) {
        self.set(to.max(self.now(reading)), reading);
    }

    pub(super) fn needs_stamp(&self, log_time: Time, reading: Reading) -> bool {
        log_time.plus_ms(STAMP_EVERY_MS) <= self.now(reading)
    }

    fn set(&mut self, to: Time, reading: Reading) {
        *self = Self { is_provisional: false, ..Self::new(to, reading) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Time = Time(1_700_000_000_000);

    /// The wall clock is nonsense on purpose.
    const fn after(uptime_ms: u64) -> Reading {
        Reading { wall_ms: 7, uptime_ms }
    }

    #[test]
    fn it_ticks_from_its_start_and_only_moves_forward() {
        let mut clock = TestClock::new(START, after(100));
        assert_eq!(clock.now(after(600)), START.plus_ms(500));
        clock.advance_to(START.plus_ms(90_000), after(600));
        assert_eq!(clock.now(after(700)), START.plus_ms(90_100));
        clock.advance_to(START.plus_ms(90_000), after(700));
        clock.observe(START.plus_ms(500), after(700));
        assert_eq!(clock.now(after(700)), START.plus_ms(90_100));
    }

    #[test]
    fn the_log_overrules_the_configured_start_and_brings_advances() {
        let mut clock = TestClock::new(START, after(0));
        clock.observe(Time(0), after(0));
        assert_eq!(clock.now(after(0)), START, "an empty log is ignored");
        let logged = START.minus_ms(90_000);
        clock.observe(logged, after(0));
        assert_eq!(clock.now(after(10)), logged.plus_ms(10));
        clock.observe(START.plus_ms(90_000), after(10));
        assert_eq!(clock.now(after(10)), START.plus_ms(90_000));
    }

    #[test]
    fn an_idle_group_is_stamped_every_second() {
        let clock = TestClock::new(START, after(0));
        assert!(!clock.needs_stamp(START, after(999)));
        assert!(clock.needs_stamp(START, after(1_000)));
    }
}
