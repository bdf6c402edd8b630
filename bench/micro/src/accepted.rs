//! Compares instruction counts with the accepted ones, which are kept in a file.

use std::error::Error;
use std::io::Write;

use crate::callgrind::Counts;

/// Well above the difference between two runs, which is below 1 %.
const GROWTH_PERCENT_MAX: u64 = 5;

const HEADER: &str =
    "# Instructions an operation. `make instructions ACCEPT=1` writes this file.\n";

/// Prints each count beside the accepted one in `file`.
///
/// # Errors
/// When a part has grown too much or has no accepted count, or the file is malformed.
pub fn compare(file: &str, counts: &Counts, out: &mut dyn Write) -> Result<(), Box<dyn Error>> {
    let accepted = parse(file)?;
    let mut grown = Vec::new();
    for (part, count) in counts {
        let before = accepted.get(part).copied().unwrap_or(0);
        let limit = before.saturating_mul(100 + GROWTH_PERCENT_MAX) / 100;
        writeln!(out, "{part:30}{count:6} instructions, accepted {before:6}, limit {limit:6}")?;
        if *count > limit {
            grown.push(part.as_str());
        }
    }
    if grown.is_empty() {
        return Ok(());
    }
    let advice = "If the cost is justified, record it with `make instructions ACCEPT=1`.";
    let grown = grown.join(", ");
    Err(format!("{grown}: more than {GROWTH_PERCENT_MAX} % above the accepted count. {advice}")
        .into())
}

/// Returns the text of `file` with new counts. Parts that were not counted keep their old ones.
pub fn accept(file: &str, counts: Counts) -> Result<String, String> {
    let mut accepted = parse(file)?;
    accepted.extend(counts);
    let lines = accepted.iter().map(|(part, count)| format!("{part} {count}\n"));
    Ok(std::iter::once(HEADER.to_owned()).chain(lines).collect())
}

fn parse(file: &str) -> Result<Counts, String> {
    let parse_line = |line: &str| {
        let (part, count) = line.split_once(' ')?;
        Some((part.to_owned(), count.parse().ok()?))
    };
    let lines = file.lines().filter(|line| !line.starts_with('#'));
    lines
        .map(|line| parse_line(line).ok_or_else(|| format!("{line:?} is not `PART COUNT`")))
        .collect()
}
