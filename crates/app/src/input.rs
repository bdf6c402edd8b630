//! Small input files, read whole: settings, topologies, maps, JSON documents and secrets.
//!
//! Every read has a size limit. Text is UTF-8, or UTF-16 with a byte order mark.

use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::path::Path;

use serde::de::DeserializeOwned;

use crate::text;

/// Maximum size of a file that people write. The largest, a context file with 10,000 aliases, takes a quarter of it.
pub const DOCUMENT_BYTES_MAX: u64 = 4 << 20;

/// Maximum size of a JSON file that `paycore` wrote, such as a benchmark report.
pub const GENERATED_BYTES_MAX: u64 = 256 << 20;

/// Maximum size of a data file that a benchmark keeps for `verify`: two billion outcomes.
pub const RUN_DATA_BYTES_MAX: u64 = 16 << 30;

/// Reads a file or a pipe. Fails if it is larger than `bytes_max`.
pub fn read_bytes(path: &Path, bytes_max: u64) -> io::Result<Vec<u8>> {
    read_all(File::open(path)?, bytes_max)
}

/// Reads the rest of an open file. Fails if it is larger than `bytes_max`.
pub fn read_all(file: File, bytes_max: u64) -> io::Result<Vec<u8>> {
    check_size(file.metadata()?.len(), bytes_max)?;
    let mut bytes = Vec::new();
    let count = file.take(bytes_max.saturating_add(1)).read_to_end(&mut bytes)?;
    check_size(count as u64, bytes_max)?;
    Ok(bytes)
}

pub fn check_size(bytes: u64, bytes_max: u64) -> io::Result<()> {
    if bytes <= bytes_max {
        return Ok(());
    }
    let why = format!("the file is larger than the limit of {} MiB", bytes_max >> 20);
    Err(io::Error::new(ErrorKind::FileTooLarge, why))
}

/// Reads a text file of at most [`DOCUMENT_BYTES_MAX`] bytes.
pub fn read_text(path: &Path) -> io::Result<String> {
    read_text_within(path, DOCUMENT_BYTES_MAX)
}

/// Reads a text file of at most [`GENERATED_BYTES_MAX`] bytes.
pub fn read_generated(path: &Path) -> io::Result<String> {
    read_text_within(path, GENERATED_BYTES_MAX)
}

/// Reads a text file of at most `bytes_max` bytes.
pub fn read_text_within(path: &Path, bytes_max: u64) -> io::Result<String> {
    io::read_to_string(text::decode(read_bytes(path, bytes_max)?.as_slice(), None))
}

/// The line and column of a byte offset, both counted from 1.
pub(crate) fn position(text: &str, offset: usize) -> (usize, usize) {
    let before = text.get(..offset).unwrap_or(text);
    let column = before.chars().rev().take_while(|c| *c != '\n').count();
    (before.split('\n').count(), column.saturating_add(1))
}

/// Parses the JSON text of a file. An error gives the file, line, column and cause.
pub fn parse_json<T: DeserializeOwned>(path: &Path, text: &str) -> Result<T, String> {
    serde_json::from_str(text).map_err(|why| {
        let (line, column, message) = (why.line(), why.column(), why.to_string());
        let cause = message.rsplit_once(" at line ").map_or(message.as_str(), |(cause, _)| cause);
        let cause = if why.is_eof() { "the JSON document ends too early" } else { cause };
        format!("{}, line {line}, column {column}: {cause}", path.display())
    })
}

/// The lines of a text of any length. One that is longer than [`DOCUMENT_BYTES_MAX`] is an error.
pub fn lines(input: impl Read) -> impl Iterator<Item = io::Result<String>> {
    let mut text = text::decode(BufReader::new(input), None);
    (1..u64::MAX).map_while(move |number| {
        let mut line = String::new();
        match text.by_ref().take(DOCUMENT_BYTES_MAX).read_line(&mut line) {
            Ok(0) => None,
            Ok(bytes) if bytes as u64 == DOCUMENT_BYTES_MAX => {
                let why = format!("line {number} is longer than {} MiB", DOCUMENT_BYTES_MAX >> 20);
                Some(Err(io::Error::new(ErrorKind::InvalidData, why)))
            }
            read => Some(read.map(|_| line)),
        }
    })
}
