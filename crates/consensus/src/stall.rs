//! Explains pauses: each wait that can hold up payments is timed, and one over [`STALL_MIN`] is logged and counted with its cause.
//!
//! Causes can overlap. A process that the machine stops during a sync reports both `scheduler` and `sync`.

use std::time::{Duration, Instant};

use strum::{EnumIter, IntoStaticStr};
use tokio::sync::watch;

use crate::meter::Meter;

/// Shorter waits are ordinary latency, which the other histograms show.
pub(crate) const STALL_MIN: Duration = Duration::from_millis(250);

/// How often a thread checks that it is being scheduled. A stall is underestimated by up to this
/// much.
const PROBE_EVERY: Duration = Duration::from_millis(100);

/// What payments waited for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "snake_case", const_into_str)]
pub(crate) enum Cause {
    /// A write and sync of the log.
    Sync,
    /// A spill of history.
    Spill,
    /// The start of a checkpoint.
    Checkpoint,
    /// Reading old records from the volumes.
    Fetch,
    /// One step of a ledger.
    Apply,
    /// Other work on the same thread.
    Busy,
    /// The operating system, which did not run the thread.
    Scheduler,
}

impl Cause {
    /// Its label in logs and metrics.
    pub(crate) const fn name(self) -> &'static str {
        self.into_str()
    }
}

/// Reports late timers on the current thread, until shutdown.
pub(crate) async fn watch_thread(meter: Meter, going_down: watch::Receiver<bool>) {
    let (mut woke, mut used) = (Instant::now(), cpu_time());
    while going_down.has_changed().is_ok() && !*going_down.borrow() {
        tokio::time::sleep(PROBE_EVERY).await;
        let (late, before) = (woke.elapsed().saturating_sub(PROBE_EVERY), used);
        (woke, used) = (Instant::now(), cpu_time());
        let ran = used.zip(before).map(|(used, before)| used.saturating_sub(before));
        meter.waited(late_cause(late, ran.unwrap_or_default()), None, late);
    }
}

/// Attributes a late timer. The thread counts as busy if it ran most of the time, or ran so long
/// that it would have stalled on an idle machine too.
fn late_cause(late: Duration, ran: Duration) -> Cause {
    let ran_mostly = ran.saturating_mul(2) > late.saturating_add(PROBE_EVERY);
    if ran_mostly || ran.saturating_sub(PROBE_EVERY) > STALL_MIN {
        Cause::Busy
    } else {
        Cause::Scheduler
    }
}

/// The calling thread's CPU time. Available only on Linux.
fn cpu_time() -> Option<Duration> {
    Some(crate::cores::times()?.ran)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_work_on_a_crowded_machine_is_not_blamed_on_the_scheduler() {
        let causes = [(300, 250), (2_000, 500), (2_000, 100)]
            .map(|(late, ran)| late_cause(Duration::from_millis(late), Duration::from_millis(ran)));
        assert_eq!(causes, [Cause::Busy, Cause::Busy, Cause::Scheduler]);
    }
}
