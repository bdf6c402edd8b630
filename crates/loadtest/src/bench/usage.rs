//! The CPU time and memory that a process has used, and the traffic between local processes.

/// The unit of CPU times in `/proc`: `USER_HZ` is 100 on all current Linux systems.
const TICK_MS: u64 = 10;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Usage {
    /// CPU time of all threads.
    pub(super) cpu_ms: u64,
    /// Peak resident memory, in bytes.
    pub(super) rss_max: u64,
}

impl Usage {
    /// What a running process has used so far. Zero on a system without `/proc`.
    pub(super) fn of(pid: u32) -> Self {
        let read =
            |file: &str| std::fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap_or_default();
        Self { cpu_ms: cpu_ms(&read("stat")), rss_max: rss_max(&read("status")) }
    }

    pub(super) fn of_self() -> Self {
        Self::of(std::process::id())
    }

    /// Combines the usage of two incarnations of a process.
    pub(super) fn and(self, other: Self) -> Self {
        Self {
            cpu_ms: self.cpu_ms.saturating_add(other.cpu_ms),
            rss_max: self.rss_max.max(other.rss_max),
        }
    }
}

/// The bytes that all processes of this machine have sent over loopback, with their headers.
pub(super) fn loopback_bytes() -> Option<u64> {
    let devices = std::fs::read_to_string("/proc/net/dev").ok()?;
    let counters = devices.lines().find_map(|line| line.trim_start().strip_prefix("lo:"))?;
    counters.split_whitespace().next()?.parse().ok()
}

/// User plus system time, from fields 14 and 15. Field 2 is the name, which may contain anything,
/// but ends at the last parenthesis.
fn cpu_ms(stat: &str) -> u64 {
    let after_name = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
    let ticks = after_name
        .split_whitespace()
        .skip(11)
        .take(2)
        .filter_map(|field| field.parse::<u64>().ok());
    ticks.sum::<u64>().saturating_mul(TICK_MS)
}

fn rss_max(status: &str) -> u64 {
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kib = line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok());
    kib.unwrap_or(0).saturating_mul(1_024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proc_files_are_parsed() {
        let stat = "42 (a) b (c) S 1 42 42 0 -1 4194304 100 0 0 0 250 31 0 0 20 0 1 0 5000 1 1";
        assert_eq!(cpu_ms(stat), 2_810);
        assert_eq!(rss_max("Name:\tx\nVmHWM:\t   2048 kB\nVmRSS:\t 1 kB\n"), 2 << 20);
        assert_eq!((cpu_ms(""), rss_max("")), (0, 0));
        assert!(Usage::of_self().rss_max > 0);
    }
}
