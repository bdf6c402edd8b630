//! Detects a table's format by trying each possible delimiter or sheet on the first rows.

use std::fmt;
use std::io::BufRead;
use std::ops::ControlFlow;

use app::config::nearest;
use app::exit::Failure;
use calamine::Dimensions;
use clap::ValueEnum;
use encoding_rs::{BIG5, Encoding, GB18030, UTF_8, WINDOWS_1252};

use crate::bad_row::{ColumnName, shown};
use crate::delimited::{self, Dialect};
use crate::markup::Markup;
use crate::options::{Delimiter, Layout, Options};
use crate::record::{Record, Visitor, clean, fold};
use crate::source::Source;
use crate::workbook;

/// Rows that are searched for the header, not counting blank ones.
const SAMPLE_ROWS: usize = 100;

/// A table whose format is known. It displays as what was detected.
#[derive(Debug)]
pub struct Table<'a> {
    pub(crate) source: &'a Source<'a>,
    pub(crate) options: &'a Options,
    pub(crate) format: Format,
    header: Option<Record>,
    /// The other visible sheets that are not empty, unless the user chose this one.
    unread_sheets: Vec<String>,
}

#[derive(Debug)]
pub(crate) enum Format {
    Text(Dialect),
    /// A sheet by name. Its markup is read only once it has been chosen.
    Sheet(String, Vec<Markup>),
}

impl Format {
    pub(crate) fn read(&self, source: &Source<'_>, visit: Visitor<'_>) -> Result<(), Failure> {
        match self {
            Self::Text(dialect) => delimited::read(source, *dialect, visit),
            Self::Sheet(name, markup) => workbook::read(source, name, markup, visit),
        }
    }

    fn sheet(&self) -> Option<&str> {
        if let Self::Sheet(name, _) = self { Some(name) } else { None }
    }

    pub(crate) fn has_delimiter(&self, delimiter: Delimiter) -> bool {
        matches!(self, Self::Text(dialect) if dialect.delimiter == delimiter)
    }
}

/// How well a format fits the expected layout.
struct Fit {
    format: Format,
    /// The first of the rows that are most like the header.
    header: Option<Record>,
    /// The number of titles found, or else of rows that are wide enough.
    score: usize,
}

impl Fit {
    fn of(source: &Source<'_>, format: Format, layout: &Layout) -> Result<Self, Failure> {
        let mut rows = Vec::new();
        format.read(source, &mut |record| {
            rows.push(record);
            Ok(if rows.len() < SAMPLE_ROWS {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            })
        })?;
        if layout.titles.is_empty() {
            let is_wide = |row: &&Record| row.cells.len() >= layout.columns_min && row.filled() > 1;
            let wide = rows.iter().filter(is_wide).count();
            // A longer sheet does not score higher.
            let score = if matches!(format, Format::Sheet(..)) { wide.min(1) } else { wide };
            // Below a header that is too short, the first wide row is a payment. Titles have no digits.
            let is_text =
                |row: &&Record| !row.cells.concat().contains(|c: char| c.is_ascii_digit());
            let header = rows.iter().find(is_wide).filter(is_text).or(rows.first()).cloned();
            return Ok(Self { format, header, score });
        }
        let found =
            |row: &Record| layout.titles.iter().filter(|title| has_title(row, title)).count();
        if let Some(sheet) = format.sheet().filter(|_| rows.iter().any(|row| found(row) > 0)) {
            join_header_rows(&mut rows, &workbook::merged_cells(source, sheet)?, layout);
        }
        let header = rows.into_iter().rev().max_by_key(found);
        Ok(Self { format, score: header.as_ref().map_or(0, found), header })
    }
}

/// Where a wanted title is merged over several rows, moves the titles down to the last of them. A column keeps its lowest title,
/// because a higher one may name a group of columns.
fn join_header_rows(rows: &mut [Record], merged: &[Dimensions], layout: &Layout) {
    let mut rest = rows;
    while let [upper, below @ ..] = rest {
        let Some(lower) = below.first_mut() else { return };
        // Merged ranges count rows from 0.
        let joins = |Dimensions { start: (top, column), end: (bottom, _) }: &Dimensions| {
            u64::from(*top) < upper.row
                && lower.row.saturating_sub(1) <= u64::from(*bottom)
                && layout
                    .titles
                    .iter()
                    .any(|title| fold(title) == fold(upper.cell(*column as usize)))
        };
        if merged.iter().any(joins) {
            lower.cells.resize(lower.cells.len().max(upper.cells.len()), String::new());
            for (cell, title) in lower.cells.iter_mut().zip(upper.cells.drain(..)) {
                if cell.is_empty() {
                    *cell = title;
                }
            }
        }
        rest = below;
    }
}

fn has_title(row: &Record, title: &str) -> bool {
    let title = fold(title);
    row.cells.iter().any(|cell| fold(cell) == title)
}

impl<'a> Table<'a> {
    /// Detects the format and finds the header. Use [`Self::column`] to check for a title.
    ///
    /// # Errors
    /// When the file is not a table, or can be read in two ways.
    pub fn open(
        source: &'a Source<'a>,
        options: &'a Options,
        layout: &Layout,
    ) -> Result<Self, Failure> {
        let formats = formats(source, options, layout)?;
        let fits = formats.into_iter().map(|format| Fit::of(source, format, layout));
        let mut fits = fits.collect::<Result<Vec<_>, _>>()?;
        let filled = fits.iter().filter(|fit| fit.header.is_some());
        let mut unread_sheets: Vec<_> =
            filled.filter_map(|fit| fit.format.sheet()).map(str::to_owned).collect();
        let best = fits.iter().map(|fit| fit.score).max().unwrap_or(0);
        fits.retain(|fit| fit.score == best);
        if let Some(usual) = fits.iter().position(|fit| fit.format.has_delimiter(layout.delimiter))
        {
            fits.swap(0, usual);
        } else if fits.len() > 1 && best >= layout.titles.len().max(1) {
            return Err(undecided(source, &fits));
        }
        let fit = fits.into_iter().find(|fit| fit.header.is_some() || !layout.has_header);
        let Some(Fit { mut format, header, .. }) = fit else {
            return Err(
                source.error("the file is empty", "it needs a header and a row for each payment")
            );
        };
        let header = header.filter(|_| layout.has_header);
        if let Format::Sheet(name, markup) = &mut format {
            *markup = workbook::markup(source, name)?;
            unread_sheets.retain(|other| other != name);
        }
        Ok(Self { source, options, format, header, unread_sheets })
    }

    /// Refuses to leave out sheets that may continue the table.
    ///
    /// # Errors
    /// If other visible sheets have data, and the user has not chosen this one.
    pub fn check_sheets(&self) -> Result<(), Failure> {
        let names: Vec<_> = self.unread_sheets.iter().map(|name| shown(name)).collect();
        let Some(read) = self.format.sheet().filter(|_| !names.is_empty()).map(shown) else {
            return Ok(());
        };
        Err(self.source.error(
            format!("only the sheet `{read}` would be read, and not `{}`", names.join("`, `")),
            format!("copy any payments there into it, and pass --sheet '{read}'"),
        ))
    }

    /// The encoding, if it comes from `--encoding` or its default. Another run may then read the same bytes as other text.
    pub fn assumed_encoding(&self) -> Option<&'static Encoding> {
        match self.format {
            Format::Text(Dialect { encoding, is_marked: false, .. }) => Some(encoding),
            Format::Text(_) | Format::Sheet(..) => None,
        }
    }

    /// What cells were if a run read them as `other`: from these bytes, or from a copy that was saved as UTF-8 or GB18030. The
    /// GB18030 bytes of 谢强 are the UTF-8 bytes of `лǿ`, and a row that was paid under either text must not be paid again.
    pub fn reread(
        &self,
        cells: &[String],
        other: &'static Encoding,
    ) -> impl Iterator<Item = Vec<String>> {
        let own = self.assumed_encoding().filter(|it| ![UTF_8, GB18030].contains(it));
        let saved_as = [UTF_8, GB18030].into_iter().chain(own).filter(move |it| *it != other);
        saved_as.filter_map(move |saved_as| {
            let reread = |cell: &String| {
                let (bytes, ..) = saved_as.encode(cell);
                let text = other.decode_without_bom_handling_and_without_replacement(&bytes)?;
                Some(clean(&text))
            };
            cells.iter().map(reread).collect()
        })
    }

    /// What else an id was in the encodings that paycore's messages suggest.
    pub fn other_readings(&self, id: &str) -> Vec<String> {
        let cells = [id.to_owned()];
        let others = usual_encodings().into_iter().filter(|_| !id.is_ascii());
        others.flat_map(|other| self.reread(&cells, other)).flatten().collect()
    }

    /// Whether [`Self::other_readings`] would find this id again, if a later run read it differently.
    pub fn is_traceable(&self, id: &str) -> bool {
        id.is_ascii() || self.assumed_encoding().is_none_or(|it| usual_encodings().contains(&it))
    }

    /// The titles of the columns. Empty for a table without a header.
    pub fn titles(&self) -> &[String] {
        self.header.as_ref().map_or(&[], |header| &header.cells)
    }

    /// The column with this title. Case matters only if several titles differ in nothing else.
    ///
    /// # Errors
    /// When there is no such column, or more than one.
    pub fn column(&self, title: &str) -> Result<ColumnName, Failure> {
        let (titles, folded) = (self.titles(), fold(title));
        let is_exact = titles.iter().any(|cell| cell == title);
        let matches = |cell: &str| if is_exact { cell == title } else { fold(cell) == folded };
        let mut found = titles.iter().zip(1..).filter(|(cell, _)| matches(cell));
        let mut cause = match (found.next(), found.next()) {
            (Some((_, number)), None) => {
                return Ok(ColumnName { number, name: Some(title.to_owned()) });
            }
            (Some(_), Some(_)) => format!("there are two columns with the title `{title}`"),
            (None, _) => format!("no column has the title `{title}`"),
        };
        let others = titles.iter().map(String::as_str).filter(|cell| !matches(cell));
        if let Some(near) = nearest(title, others) {
            cause.push_str(&format!("; did you mean `{}`?", shown(near)));
        }
        let listed: Vec<_> =
            titles.iter().take(12).map(|cell| format!("`{}`", shown(cell))).collect();
        let remedy = format!(
            "the row has {} ({self}); correct the title, or set --encoding, --delimiter or --sheet",
            listed.join(", ")
        );
        Err(self.source.error_at(self.header_row(), cause, remedy))
    }

    /// Checks that a title does not fit two columns.
    ///
    /// # Errors
    /// When the header has it in two spellings, such as `amount` and `Amount`.
    pub fn check_title(&self, title: &str) -> Result<(), Failure> {
        let alike = self.titles().iter().zip(1..).filter(|(cell, _)| fold(cell) == fold(title));
        let mut alike = alike.map(|(cell, number)| ColumnName { number, name: Some(cell.clone()) });
        let (Some(first), Some(second)) = (alike.next(), alike.next()) else { return Ok(()) };
        let cause = format!("both {first} and {second} could be `{title}`");
        Err(self.source.error_at(
            self.header_row(),
            cause,
            "rename or remove the column that is not meant",
        ))
    }

    /// Reads every row below the header that is not blank.
    pub fn rows(
        &self,
        mut visit: impl FnMut(Record) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        self.format.read(self.source, &mut |record| {
            if record.row > self.header_row() {
                visit(record)?;
            }
            Ok(ControlFlow::Continue(()))
        })
    }

    /// The header's row number, or 0 without a header.
    pub(crate) fn header_row(&self) -> u64 {
        self.header.as_ref().map_or(0, |header| header.row)
    }
}

impl fmt::Display for Table<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.format {
            Format::Text(Dialect { encoding, delimiter, .. }) => {
                write!(f, "{}, {}-separated", encoding.name().to_uppercase(), delimiter.name())
            }
            Format::Sheet(name, _) => write!(f, "workbook, sheet `{}`", shown(name)),
        }
    }
}

fn undecided(source: &Source<'_>, fits: &[Fit]) -> Failure {
    let flag = |fit: &Fit| match &fit.format {
        Format::Text(dialect) => format!("--delimiter {}", dialect.delimiter.name()),
        Format::Sheet(name, _) => format!("--sheet '{}'", shown(name)),
    };
    let flags: Vec<_> = fits.iter().map(flag).collect();
    source.error(
        "more than one sheet or delimiter gives the expected columns",
        format!("choose {}", flags.join(" or ")),
    )
}

/// The formats that the file may have.
fn formats(
    source: &Source<'_>,
    options: &Options,
    layout: &Layout,
) -> Result<Vec<Format>, Failure> {
    let head = source
        .stream()?
        .fill_buf()
        .map_err(|why| Failure::io(source, &why))?
        .first_chunk::<4>()
        .copied()
        .unwrap_or_default();
    if head.starts_with(b"\xd0\xcf\x11\xe0") {
        let cause = "this is an old .xls workbook, or one with a password";
        return Err(source.error(cause, "save it as .xlsx or CSV, without a password"));
    }
    if head.starts_with(b"PK\x03\x04") {
        let mut sheets = workbook::sheets(source)?;
        if let Some(wanted) = &options.sheet {
            let remedy = format!("its sheets are: {}", sheets.join(", "));
            sheets.retain(|name| fold(name) == fold(wanted));
            if sheets.is_empty() {
                return Err(source.error(format!("there is no sheet `{wanted}`"), remedy));
            }
        }
        return Ok(sheets.into_iter().map(|name| Format::Sheet(name, Vec::new())).collect());
    }
    let marked = Encoding::for_bom(&head).map(|(encoding, _)| encoding);
    let (encoding, is_marked) = (marked.or(options.encoding).unwrap_or(UTF_8), marked.is_some());
    let named = options.delimiter.or(delimited::declared(source, encoding)?);
    let delimiters = if named.is_some() { named.as_slice() } else { Delimiter::value_variants() };
    let has_quotes = layout.has_quotes;
    let text = |&delimiter: &Delimiter| {
        Format::Text(Dialect { encoding, is_marked, delimiter, has_quotes })
    };
    Ok(delimiters.iter().map(text).collect())
}

fn usual_encodings() -> [&'static Encoding; 4] {
    [UTF_8, GB18030, BIG5, WINDOWS_1252]
}
