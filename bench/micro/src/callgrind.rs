//! Counts instructions with callgrind.
//!
//! Callgrind knows two functions by name. It counts only inside `collect`, and writes out and resets its total at each
//! `end_part`. Preparing the work and checking its result therefore cost nothing.

use std::collections::BTreeMap;
use std::error::Error;
use std::io::Write;
use std::process::Command;
use std::{env, fs, hint, io};

use crate::workloads::{OPERATIONS, WORKLOADS};

/// Instructions per operation, by part.
pub type Counts = BTreeMap<String, u64>;

/// Adds the instructions of `work` to the current part. Calls must not nest.
pub(crate) fn count<T>(work: impl FnOnce() -> T) -> T {
    let (mut work, mut result) = (Some(work), None);
    collect(hint::black_box(&mut || result = work.take().map(|work| work())));
    result.expect("the work ran once")
}

#[inline(never)]
fn collect(work: &mut dyn FnMut()) {
    work();
    // Prevents a tail call, which would leave this function before the work begins.
    hint::black_box(());
}

/// Names what was counted since the last call.
#[inline(never)]
pub(crate) fn end_part(name: &str) {
    writeln!(io::stdout(), "{name}").expect("standard output is open");
}

/// Like [`end_part`], for a part that has another number of operations than the usual one.
pub(crate) fn end_part_of(name: &str, operations: usize) {
    end_part(&format!("{name} {operations}"));
}

/// Runs this program under callgrind, once for each workload.
///
/// # Errors
/// When valgrind is missing, a workload fails, or nothing is counted for a part.
pub fn count_all() -> Result<Counts, Box<dyn Error>> {
    let mut counts = Counts::new();
    for &(workload, _) in WORKLOADS {
        let dir = tempfile::tempdir()?;
        let output = Command::new("valgrind")
            .args(["--quiet", "--tool=callgrind", "--callgrind-out-file=part"])
            .args(["--compress-strings=no", "--compress-pos=no"])
            .arg(concat!("--toggle-collect=", module_path!(), "::collect"))
            .arg(concat!("--dump-before=", module_path!(), "::end_part"))
            .arg(env::current_exe()?)
            .args(["run", workload])
            // Otherwise the allocator frees memory on a timer, which makes the counts vary.
            .env("MIMALLOC_PURGE_DELAY", "-1")
            .current_dir(&dir)
            .output()
            .map_err(|error| format!("cannot run valgrind: {error}"))?;
        if !output.status.success() {
            return Err(format!("{workload}: {}", String::from_utf8_lossy(&output.stderr)).into());
        }
        for (line, number) in String::from_utf8(output.stdout)?.lines().zip(1_u32..) {
            let (part, operations) = match line.split_once(' ') {
                Some((part, operations)) => (part, operations.parse()?),
                None => (line, OPERATIONS),
            };
            let dump = fs::read_to_string(dir.path().join(format!("part.{number}")));
            let each = dump.ok().and_then(|dump| total(&dump)?.checked_div(operations));
            let each = each.filter(|each| *each > 0);
            let each = each.ok_or_else(|| format!("{part}: callgrind counted nothing"))?;
            counts.insert(part.to_owned(), each);
        }
    }
    Ok(counts)
}

/// A dump's instructions, without the rounds of SHA-256. Processors have instructions for those, but callgrind does not.
fn total(dump: &str) -> Option<u64> {
    let (mut lines, mut is_sha, mut in_sha) = (dump.lines(), false, 0_u64);
    while let Some(line) = lines.next() {
        if let Some(total) = line.strip_prefix("totals: ") {
            return total.parse::<u64>().ok()?.checked_sub(in_sha);
        } else if let Some(function) = line.strip_prefix("fn=") {
            is_sha = function.starts_with("sha2::sha256::");
        } else if line.starts_with("calls=") {
            // The next line repeats the callee's cost.
            lines.next();
        } else if is_sha && line.starts_with(|first: char| first.is_ascii_digit()) {
            in_sha = in_sha.saturating_add(line.split(' ').nth(1)?.parse().ok()?);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_rounds_of_sha_256_are_left_out() {
        let dump = "fn=ledger::apply\n0 100\ncfn=sha2::sha256::compress256\ncalls=1 0 \n0 3420\n\n\
                    fn=sha2::sha256::compress256\n0 3400\ncfn=memcpy\ncalls=1 0 \n0 20\n\n\
                    fn=memcpy\n0 20\n\ntotals: 3520\n";
        assert_eq!(super::total(dump), Some(120));
    }
}
