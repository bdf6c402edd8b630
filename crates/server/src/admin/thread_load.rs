//! Processor time by thread, from `/proc`.
//!
//! Only threads that live as long as the process get a label. The rest of the process's time is `other`, so the labels are
//! bounded, and no counter falls when a thread ends.

use std::collections::BTreeMap;
use std::fs;
use std::sync::atomic::{AtomicU64, Ordering};

/// The labelled threads, beside `main` and the workers.
const NAMES: [&str; 3] = ["admin", "log-writer", "log-helper"];

/// The highest value of `other` so far. It is a difference of rounded counts and can dip, which
/// Prometheus would mistake for a restart.
static OTHER: AtomicU64 = AtomicU64::new(0);

/// Clock ticks by label. `total` is the whole process's, read just before.
pub(super) fn ticks(total: u64) -> BTreeMap<String, u64> {
    let tasks = fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    let stats = tasks.filter_map(|task| fs::read_to_string(task.path().join("stat")).ok());
    let mut ticks = by_label(stats, std::process::id());
    let other = total.saturating_sub(ticks.values().sum());
    ticks.insert("other".to_owned(), OTHER.fetch_max(other, Ordering::Relaxed).max(other));
    ticks
}

/// A thread without a name inherits its parent's. The kernel lists the older thread first, and only that one counts.
fn by_label(stats: impl Iterator<Item = String>, process: u32) -> BTreeMap<String, u64> {
    let mut ticks = BTreeMap::new();
    for (label, count) in stats.filter_map(|stat| labelled(&stat, process)) {
        ticks.entry(label).or_insert(count);
    }
    ticks
}

fn labelled(stat: &str, process: u32) -> Option<(String, u64)> {
    let (id, rest) = stat.split_once(" (")?;
    let (name, fields) = rest.rsplit_once(')')?;
    let is_worker = name.strip_prefix("worker-").is_some_and(|number| number.parse::<u8>().is_ok());
    let label = if id.parse::<u32>() == Ok(process) {
        "main"
    } else if is_worker || NAMES.contains(&name) {
        name
    } else {
        return None;
    };
    // User and system time are fields 14 and 15 of the line.
    let times = fields.split_whitespace().skip(11).take(2).map(|field| field.parse::<u64>().ok());
    Some((label.to_owned(), times.sum::<Option<u64>>()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lasting_threads_get_a_label() {
        let threads = [(7, "pay (core)"), (8, "worker-0"), (9, "reclaim"), (10, "worker-0")];
        let stats =
            threads.map(|(id, name)| format!("{id} ({name}) S 1 7 7 0 -1 0 5 0 0 0 {id} 100 3 3"));
        let expected = [("main".to_owned(), 107), ("worker-0".to_owned(), 108)];
        assert_eq!(by_label(stats.into_iter(), 7), BTreeMap::from(expected));
    }
}
