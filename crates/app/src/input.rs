//! Small input files, read whole: settings, topologies, maps, JSON documents and secrets.
//!
//! Every read has a size limit. Text is UTF-8 or UTF-16, with or without a byte order mark.

use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::path::Path;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use encoding_rs_io::DecodeReaderBytesBuilder;
use serde::de::DeserializeOwned;

/// Maximum size of a file that people write. The largest, a context file with 10,000 aliases, takes a quarter of it.
pub const DOCUMENT_BYTES_MAX: u64 = 4 << 20;

/// Maximum size of a JSON file that `paycore` wrote, such as a benchmark report.
pub const GENERATED_BYTES_MAX: u64 = 256 << 20;

/// Maximum size of a data file that a benchmark keeps for `verify`: two billion outcomes.
pub const RUN_DATA_BYTES_MAX: u64 = 16 << 30;

/// Bytes at the start of a file that are examined to recognise UTF-16.
pub const HEAD_BYTES: usize = 4 << 10;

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
    decode(&read_bytes(path, DOCUMENT_BYTES_MAX)?)
}

/// Reads a text file of at most [`GENERATED_BYTES_MAX`] bytes.
pub fn read_generated(path: &Path) -> io::Result<String> {
    decode(&read_bytes(path, GENERATED_BYTES_MAX)?)
}

/// Decodes UTF-8 or UTF-16, and drops the byte order mark. An error gives the line and column of
/// the first invalid character.
pub fn decode(bytes: &[u8]) -> io::Result<String> {
    let (text, encoding, is_malformed) = unicode_form(bytes).unwrap_or(UTF_8).decode(bytes);
    if is_malformed {
        let (line, column) = position(&text, text.find(char::REPLACEMENT_CHARACTER).unwrap_or(0));
        let name = encoding.name();
        let why = format!("line {line}, column {column} is not {name}; save the file as UTF-8");
        return Err(io::Error::new(ErrorKind::InvalidData, why));
    }
    Ok(text.into_owned())
}

/// The encoding given by the byte order mark. Without one, UTF-16 is detected by the zero bytes of
/// its ASCII characters.
pub fn unicode_form(bytes: &[u8]) -> Option<&'static Encoding> {
    if let Some((encoding, _)) = Encoding::for_bom(bytes) {
        return Some(encoding);
    }
    let (units, _) = bytes.get(..HEAD_BYTES).unwrap_or(bytes).as_chunks::<2>();
    let little = units.iter().filter(|unit| matches!(unit, [1..=255, 0])).count();
    let big = units.iter().filter(|unit| matches!(unit, [0, 1..=255])).count();
    (little.max(big) > units.len() / 5).then_some(if little > big { UTF_16LE } else { UTF_16BE })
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

/// The lines of a UTF-8 or UTF-16 stream of any length. Malformed bytes become U+FFFD.
///
/// # Errors
/// When the stream cannot be read, or a line is longer than [`DOCUMENT_BYTES_MAX`].
pub fn lines(mut input: impl Read) -> io::Result<impl Iterator<Item = io::Result<String>>> {
    let mut head = Vec::new();
    input.by_ref().take(HEAD_BYTES as u64).read_to_end(&mut head)?;
    let mut decoder = DecodeReaderBytesBuilder::new();
    decoder.encoding(unicode_form(&head).or(Some(UTF_8)));
    let mut text = BufReader::new(decoder.build(io::Cursor::new(head).chain(input)));
    Ok((1..u64::MAX).map_while(move |number| {
        let mut line = String::new();
        match text.by_ref().take(DOCUMENT_BYTES_MAX).read_line(&mut line) {
            Ok(0) => None,
            Ok(bytes) if bytes as u64 == DOCUMENT_BYTES_MAX => {
                let why = format!("line {number} is longer than {} MiB", DOCUMENT_BYTES_MAX >> 20);
                Some(Err(io::Error::new(ErrorKind::InvalidData, why)))
            }
            read => Some(read.map(|_| line)),
        }
    }))
}
