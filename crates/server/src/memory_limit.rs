//! Fits a process's defaults to the memory limit of its container or systemd unit.
//!
//! The standard library already counts cores by the CPU quota. But a container with only a memory limit sees every core of its
//! machine, and a thread for each would not fit.

use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use app::config::threads;

/// The memory for each worker thread. An idle one takes about a quarter of this; the rest is for its connections and requests.
const THREAD_BYTES: u64 = 64 << 20;

/// The least memory that the topology accepts as a node's budget.
const BUDGET_BYTES_MIN: u64 = 64 << 20;

/// The least limit of the process's control group and those above it, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MemoryLimit(u64);

impl MemoryLimit {
    pub(crate) fn of_process() -> Self {
        let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
        Self::read(&groups, Path::new("/sys/fs/cgroup"))
    }

    /// A container may have its own group mounted as the root, so a missing folder is skipped. So is `max`, which means no limit.
    fn read(groups: &str, root: &Path) -> Self {
        let files = groups.lines().flat_map(|line| limit_files(line, root));
        let limits = files.filter_map(|file| fs::read_to_string(file).ok()?.trim().parse().ok());
        Self(limits.min().unwrap_or(u64::MAX))
    }

    /// The requested number of worker threads, or else one for each core as far as the memory allows.
    pub(crate) fn threads(self, asked: Option<usize>) -> NonZeroUsize {
        let fitting = usize::try_from(self.0 / THREAD_BYTES).unwrap_or(usize::MAX);
        let fitting = NonZeroUsize::new(fitting).unwrap_or(NonZeroUsize::MIN);
        let threads = threads::or_cores(asked);
        if asked.is_none() {
            return threads.min(fitting);
        }
        if threads > fitting {
            tracing::warn!(
                threads,
                limit_bytes = self.0,
                "the memory limit is low; allow 64 MiB for each thread"
            );
        }
        threads
    }

    /// A node's budget for history, caches and queues. The default shrinks to half of the limit, since accounts come on top.
    pub(crate) fn budget(self, configured: u64, default: u64) -> u64 {
        let fitting = (self.0 / 2).max(BUDGET_BYTES_MIN);
        if configured == default && default > fitting {
            tracing::info!(
                memory_bytes = fitting,
                "lowered store.memory_bytes to fit the memory limit"
            );
            return fitting;
        }
        if configured >= self.0 {
            tracing::warn!(
                memory_bytes = configured,
                limit_bytes = self.0,
                "store.memory_bytes does not fit the memory limit"
            );
        }
        configured
    }
}

/// The files that may limit the group in a line of `/proc/self/cgroup`, under version 2 or 1 of control groups.
fn limit_files(line: &str, root: &Path) -> Vec<PathBuf> {
    let mut fields = line.splitn(3, ':').skip(1);
    let (root, name) = match fields.next() {
        Some("") => (root.to_owned(), "memory.max"),
        Some("memory") => (root.join("memory"), "memory.limit_in_bytes"),
        _ => return Vec::new(),
    };
    let group = Path::new(fields.next().unwrap_or_default().trim_start_matches('/'));
    group.ancestors().map(|group| root.join(group).join(name)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_least_limit_of_a_group_and_its_parents_counts() {
        let root = tempfile::tempdir().unwrap();
        for (file, limit) in [
            ("pods/memory.max", "900\n"),
            ("pods/one/memory.max", "max\n"),
            ("pods/two/memory.max", "300\n"),
            ("memory/memory.limit_in_bytes", "700\n"),
        ] {
            let file = root.path().join(file);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, limit).unwrap();
        }
        for (groups, limit) in [
            ("0::/pods/one\n", 900),
            ("0::/pods/two\n", 300),
            ("0::/\n", u64::MAX),
            ("5:cpu:/pods/two\n4:memory:/mounted/as/the/root\n0::/\n", 700),
            ("", u64::MAX),
        ] {
            assert_eq!(MemoryLimit::read(groups, root.path()), MemoryLimit(limit), "{groups}");
        }
    }

    #[test]
    fn only_defaults_shrink() {
        let (small, default) = (MemoryLimit(100 << 20), 640 << 20);
        assert_eq!((small.threads(None).get(), small.threads(Some(8)).get()), (1, 8));
        assert_eq!(MemoryLimit(u64::MAX).threads(None), threads::or_cores(None));
        assert_eq!(small.budget(default, default), 64 << 20);
        assert_eq!(MemoryLimit(1 << 30).budget(default, default), 512 << 20);
        assert_eq!(MemoryLimit(1 << 30).budget(800 << 20, default), 800 << 20);
        assert_eq!(MemoryLimit(4 << 30).budget(default, default), default);
    }
}
