//! Rows of a text file.
//!
//! `csv_core` splits a row, but it accepts any input, so a stray quote would swallow the rows after it. This module therefore
//! finds the end of each row first: a quoted cell may span lines only if it is closed properly and holds no whole row.

use std::collections::VecDeque;
use std::io::{self, BufRead};

use app::exit::Failure;
use app::text;
use clap::ValueEnum;
use encoding_rs::Encoding;

use crate::bad_row::BadRow;
use crate::options::Delimiter;
use crate::record::{Record, Visitor, clean};
use crate::source::{ROW_BYTES_MAX, Source, read_line};

/// Maximum line breaks inside one row. Excel allows 253 in a cell.
const ROW_BREAKS_MAX: usize = 256;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Dialect {
    pub(crate) encoding: &'static Encoding,
    /// Whether a byte order mark names the encoding.
    pub(crate) is_marked: bool,
    pub(crate) delimiter: Delimiter,
    pub(crate) has_quotes: bool,
}

fn decoded<'a>(
    source: &'a Source<'_>,
    encoding: &'static Encoding,
) -> Result<Box<dyn BufRead + 'a>, Failure> {
    Ok(Box::new(text::decode(source.stream()?, Some(encoding))))
}

/// The delimiter that a first line such as `sep=;` declares.
pub(crate) fn declared(
    source: &Source<'_>,
    encoding: &'static Encoding,
) -> Result<Option<Delimiter>, Failure> {
    let first =
        read_line(&mut decoded(source, encoding)?).map_err(|why| text::failure(source, &why))?;
    Ok(first.and_then(|line| declared_in(&line)))
}

fn declared_in(line: &[u8]) -> Option<Delimiter> {
    let (word, rest) = line.strip_prefix(b"\"").unwrap_or(line).split_at_checked(4)?;
    let byte = rest.first().filter(|_| word.eq_ignore_ascii_case(b"sep="))?;
    Delimiter::value_variants().iter().copied().find(|delimiter| delimiter.byte() == *byte)
}

pub(crate) fn read(
    source: &Source<'_>,
    dialect: Dialect,
    visit: Visitor<'_>,
) -> Result<(), Failure> {
    let failed = |why: io::Error| text::failure(source, &why);
    let mut lines = decoded(source, dialect.encoding)?;
    // A spreadsheet does not show the `sep=` line, so it has no row number.
    let first = read_line(&mut lines).map_err(failed)?.filter(|line| declared_in(line).is_none());
    let mut builder = csv_core::ReaderBuilder::new();
    let parser = builder.delimiter(dialect.delimiter.byte()).quoting(dialect.has_quotes).build();
    let mut rows = Rows { lines, ahead: first.into_iter().collect(), parser, dialect };
    for row in 1.. {
        let record = match rows.next_row().map_err(failed)? {
            None => break,
            Some(Ok(cells)) => Record::new(row, cells),
            Some(Err(fault)) => Record { row, fault: Some(fault), ..Record::default() },
        };
        if !record.is_blank() && visit(record)?.is_break() {
            break;
        }
    }
    Ok(())
}

struct Rows<'a> {
    lines: Box<dyn BufRead + 'a>,
    /// Lines that were read while looking for a closing quote.
    ahead: VecDeque<Vec<u8>>,
    parser: csv_core::Reader,
    dialect: Dialect,
}

/// The parser's state after a byte.
#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    FieldStart,
    Unquoted,
    Quoted,
    Closed,
    Malformed,
}

impl Rows<'_> {
    fn next_row(&mut self) -> io::Result<Option<Result<Vec<String>, BadRow>>> {
        let (mut row, mut state, mut breaks) = (Vec::new(), State::FieldStart, 0_usize);
        loop {
            if self.ahead.len() == breaks {
                self.ahead.extend(read_line(&mut self.lines)?);
            }
            let Some(line) = self.ahead.get(breaks) else { break };
            state = self.append(line, state, &mut row);
            if state != State::Quoted || breaks == ROW_BREAKS_MAX || row.len() > ROW_BYTES_MAX {
                break;
            }
            row.push(b'\n');
            breaks = breaks.saturating_add(1);
        }
        if self.ahead.pop_front().is_none() {
            return Ok(None);
        }
        if state == State::Quoted || state == State::Malformed && breaks > 0 {
            return Ok(Some(Err(BadRow::OpenQuote)));
        }
        if row.len() > ROW_BYTES_MAX {
            self.ahead.drain(..breaks);
            return Ok(Some(Err(BadRow::TooLong(ROW_BYTES_MAX))));
        }
        let cells = split(&mut self.parser, &row);
        let delimiter = char::from(self.dialect.delimiter.byte());
        let holds_a_row = |cell: &String| {
            cell.contains('\n') && cell.split(delimiter).count() >= cells.len().max(3)
        };
        if breaks > 0 && cells.iter().any(holds_a_row) {
            return Ok(Some(Err(BadRow::OpenQuote)));
        }
        self.ahead.drain(..breaks);
        Ok(Some(Ok(cells.iter().map(|cell| clean(cell)).collect())))
    }

    /// Adds a line to a row, without the spaces before a field: they would hide its opening quote.
    fn append(&self, line: &[u8], mut state: State, row: &mut Vec<u8>) -> State {
        let delimiter = self.dialect.delimiter.byte();
        for &byte in line {
            state = match (state, byte) {
                (State::FieldStart | State::Closed, b' ') => continue,
                (State::Quoted, b'"') => State::Closed,
                (State::Quoted | State::Malformed, _) => state,
                (State::FieldStart | State::Closed, b'"') if self.dialect.has_quotes => {
                    State::Quoted
                }
                _ if byte == delimiter => State::FieldStart,
                (State::Closed, _) => State::Malformed,
                (State::FieldStart | State::Unquoted, _) => State::Unquoted,
            };
            row.push(byte);
        }
        state
    }
}

/// Splits one row into its fields. Invalid UTF-8 becomes the replacement character.
pub fn split(parser: &mut csv_core::Reader, mut row: &[u8]) -> Vec<String> {
    use csv_core::ReadFieldResult::{End, Field, InputEmpty, OutputFull};

    parser.reset();
    let (mut cells, mut cell, mut buffer) = (Vec::new(), Vec::new(), [0; 256]);
    loop {
        let (result, read, written) = parser.read_field(row, &mut buffer);
        row = row.split_at(read).1;
        cell.extend_from_slice(buffer.split_at(written).0);
        match result {
            InputEmpty | OutputFull => {}
            Field { .. } => {
                cells.push(String::from_utf8_lossy(&cell).into_owned());
                cell.clear();
            }
            End => return cells,
        }
    }
}
