//! CPU times and priority of the calling thread. Both are available only on Linux.

use std::fs;
use std::time::Duration;

/// The lowest priority. Beside one busy thread it still gets 1.5 % of a core, so a lock that it
/// holds is eventually released.
const NICEST: i32 = 19;

/// The scheduler's statistics for a thread.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CoreTimes {
    pub(crate) ran: Duration,
    /// Time spent runnable while all cores were busy.
    pub(crate) waited: Duration,
}

pub(crate) fn times() -> Option<CoreTimes> {
    parse(&fs::read_to_string("/proc/thread-self/schedstat").ok()?)
}

fn parse(schedstat: &str) -> Option<CoreTimes> {
    let mut fields = schedstat.split(' ').map(|nanos| nanos.parse().ok().map(Duration::from_nanos));
    Some(CoreTimes { ran: fields.next()??, waited: fields.next()?? })
}

/// Lets the calling thread run only when a core is otherwise idle. This cannot be undone.
pub(crate) fn lower_priority() {
    if cfg!(target_os = "linux") {
        // If the call fails, the thread just keeps its normal priority.
        let _refused = rustix::process::setpriority_process(None, NICEST);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn running_and_waiting_are_told_apart() {
        let [ran, waited] = [1_500, 20].map(Duration::from_micros);
        assert_eq!(parse("1500000 20000 7\n"), Some(CoreTimes { ran, waited }));
        assert_eq!(parse(""), None);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn only_the_calling_thread_gets_the_low_priority() {
        let priority = || rustix::process::getpriority_process(None).unwrap();
        let before = priority();
        let lowered = std::thread::spawn(move || {
            lower_priority();
            priority()
        });
        assert_eq!((lowered.join().unwrap(), priority()), (NICEST, before));
    }
}
