//! A bank's file of one business day.
//!
//! It has one line per payment, `REFERENCE,AMOUNT_MINOR,CURRENCY`, and ends with `end,MS,COUNT`, where `MS` is the time up to which
//! it lists payments. A file without that line is incomplete.
//!
//! The whole file is checked before anything is built, so a refusal takes one pass over its bytes and no memory.

use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead;

pub const FILE_BYTES_MAX: usize = 256 << 20;

/// About as many as fit with paycore's references. A payment takes some 200 bytes in memory however short its line is, so this keeps a
/// file below ten times [`FILE_BYTES_MAX`].
const LINES_MAX: usize = 6_000_000;

/// Room for a title, and for further columns.
const LINE_BYTES_MAX: usize = 1_024;

/// As many as the largest `u64` has, with any leading zeros.
const DIGITS_MAX: usize = 20;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DayFile {
    /// Payments by reference.
    pub payments: BTreeMap<String, Listed>,
    /// References that are listed more than once.
    pub repeated: BTreeSet<String>,
    pub through_ms: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    pub amount_minor: u64,
    /// An ISO 4217 code.
    pub currency: String,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {why}")]
pub struct Unreadable {
    line: usize,
    why: &'static str,
}

impl DayFile {
    /// Parses a daily file, which may begin with a header.
    pub fn read(bytes: &[u8]) -> Result<Self, Unreadable> {
        scan(bytes, LINES_MAX, |_, _, _| {})?;
        let mut all = Vec::new();
        let through_ms = scan(bytes, LINES_MAX, |reference, amount_minor, currency| {
            all.push((
                reference.to_owned(),
                Listed { amount_minor, currency: currency.to_owned() },
            ));
        })?;
        // References are random, so a map that is built in their order misses the cache far less.
        all.sort_by(|one, other| one.0.cmp(&other.0));
        let runs = all.chunk_by(|one, next| one.0 == next.0);
        let repeated = runs.filter_map(|run| Some(run.get(1)?.0.clone())).collect();
        Ok(Self { payments: all.into_iter().collect(), repeated, through_ms })
    }
}

/// Visits each payment, and returns the time up to which the file is complete.
fn scan(
    bytes: &[u8],
    lines_max: usize,
    mut visit: impl FnMut(&str, u64, &str),
) -> Result<u64, Unreadable> {
    let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
    let (mut count, mut end, mut last) = (0_u64, None, 1);
    for (line, text) in (1..).zip(lines(bytes)) {
        last = line;
        let wrong = |why| Err(Unreadable { line, why });
        if line > lines_max {
            return wrong("the file has more than 6,000,000 lines");
        }
        if text.len() > LINE_BYTES_MAX {
            return wrong("it is longer than 1,024 bytes");
        }
        if text.iter().all(|byte| byte.is_ascii_whitespace() || is_delimiter(*byte)) {
            continue;
        }
        match cells(text) {
            _ if end.is_some() => return wrong("it follows the `end` line"),
            Some(("end", _, listed)) if listed.parse() != Ok(count) => {
                return wrong("its third value is not the number of payments above it");
            }
            Some(("end", through_ms, _)) => end = Some(through_ms),
            Some((reference, amount_minor, currency)) => {
                count = count.saturating_add(1);
                visit(reference, amount_minor, currency);
            }
            // A title or a header. If the line was really a payment, the count shows it.
            None if count == 0 => {}
            None => return wrong("expected a reference, whole minor units and a currency"),
        }
    }
    end.ok_or(Unreadable { line: last, why: "the `end` line is missing" })
}

/// `skip_until` searches a word at a time, where a split would test every byte.
fn lines(mut rest: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let before = rest;
        let length = rest.skip_until(b'\n').ok().filter(|length| *length > 0)?;
        let line = before.get(..length)?;
        Some(line.strip_suffix(b"\n").unwrap_or(line))
    })
}

const fn is_delimiter(byte: u8) -> bool {
    matches!(byte, b',' | b';' | b'\t')
}

/// The first three values of a line, as any spreadsheet saves them.
fn cells(line: &[u8]) -> Option<(&str, u64, &str)> {
    let mut cells = line.split(|byte| is_delimiter(*byte)).map(|cell| {
        let cell = cell.trim_ascii();
        let unquoted = cell.strip_prefix(b"\"").and_then(|it| it.strip_suffix(b"\""));
        str::from_utf8(unquoted.unwrap_or(cell)).ok()
    });
    let (reference, amount) = (cells.next()??, cells.next()??);
    let amount = Some(amount).filter(|it| it.len() <= DIGITS_MAX)?.parse().ok()?;
    Some((reference, amount, cells.next()??))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_truncated_file_is_refused() {
        let whole = "rep_1,500,CNY\nrep_2,600,CNY\nend,1771000000000,2\n";
        let read = DayFile::read(whole.as_bytes()).unwrap();
        let saved = format!("\u{feff}reference,amount,currency\n\n{whole}");
        let saved = saved.replace(',', ";").replace('\n', "\r\n").replace("rep_1", "\"rep_1\"");
        assert_eq!(DayFile::read(saved.as_bytes()).unwrap(), read);
        let listed = |amount_minor| Listed { amount_minor, currency: "CNY".to_owned() };
        let payments = [("rep_1".to_owned(), listed(500)), ("rep_2".to_owned(), listed(600))];
        assert!(read.payments.into_iter().eq(payments));
        assert_eq!(read.through_ms, 1_771_000_000_000);
        assert!(DayFile::read(b"end,5,0\n").unwrap().payments.is_empty());
        let twice = DayFile::read(b"rep_1,500,CNY\nrep_1,500,CNY\nend,5,2\n").unwrap();
        assert!(twice.repeated.iter().eq(["rep_1"]));
        for cut in ["", "rep_1,500,CNY\n", "rep_1,500,CNY\nend,5,2\n", "rep_1,500,CNY\nend,5"] {
            assert!(DayFile::read(cut.as_bytes()).is_err(), "{cut}");
        }
    }

    #[test]
    fn the_worst_files_are_refused_at_their_bounds() {
        let cells = format!("a,1,CNY{}\nend,5,1\n", ",".repeat(LINE_BYTES_MAX));
        let too_long = Unreadable { line: 1, why: "it is longer than 1,024 bytes" };
        assert_eq!(DayFile::read(cells.as_bytes()), Err(too_long));

        // Blank lines count too, or a file of them would take seconds.
        let blank = vec![b'\n'; LINES_MAX * 2];
        assert_eq!(DayFile::read(&blank).unwrap_err().line, LINES_MAX + 1);

        let (shortest, mut visited) = (format!("{}end,5,200\n", "a,1,b\n".repeat(200)), 0);
        let refused = scan(shortest.as_bytes(), 100, |_, _, _| visited += 1).unwrap_err();
        assert_eq!((refused.line, visited), (101, 100));
    }
}
