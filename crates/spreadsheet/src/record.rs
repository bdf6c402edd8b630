//! One row of a table.

use std::ops::ControlFlow;

use app::exit::Failure;
use icu_normalizer::ComposingNormalizerBorrowed;

use crate::bad_row::{BadRow, ColumnName, shown};

/// Significant digits that a spreadsheet keeps of a number.
pub(crate) const EXACT_DIGITS_MAX: u32 = 15;

/// What a spreadsheet writes in place of a formula's result.
const FORMULA_ERRORS: [&str; 7] =
    ["#N/A", "#REF!", "#VALUE!", "#NAME?", "#DIV/0!", "#NUM!", "#NULL!"];

/// Receives each row that is not blank, and returns whether to continue.
pub(crate) type Visitor<'a> = &'a mut dyn FnMut(Record) -> Result<ControlFlow<()>, Failure>;

#[derive(Clone, Debug, Default)]
pub struct Record {
    /// The row's number in a spreadsheet.
    pub row: u64,
    /// Its cells. The reader removes the spaces around them.
    pub cells: Vec<String>,
    /// Why the row could not be split into cells.
    pub fault: Option<BadRow>,
    /// The cells that a workbook stores as numbers: the index, and the number with the units of its format.
    pub(crate) numbers: Vec<(usize, String)>,
    /// Indexes of the formulas that have no stored result.
    pub(crate) uncalculated: Vec<usize>,
    pub(crate) is_hidden: bool,
}

impl Record {
    pub const fn new(row: u64, cells: Vec<String>) -> Self {
        Self {
            row,
            cells,
            fault: None,
            numbers: Vec::new(),
            uncalculated: Vec::new(),
            is_hidden: false,
        }
    }

    /// A cell that must be filled.
    ///
    /// # Errors
    /// When it is missing or empty, or an earlier conversion has damaged a character.
    pub fn text(&self, column: &ColumnName) -> Result<&str, BadRow> {
        match self.cells.get(column.index()) {
            _ if self.is_uncalculated(column) => Err(BadRow::Uncalculated(column.clone())),
            None => Err(BadRow::Missing { column: column.clone(), found: self.cells.len() }),
            Some(text) if text.is_empty() => Err(BadRow::Empty(column.clone())),
            Some(text) if text.contains(char::REPLACEMENT_CHARACTER) => {
                Err(BadRow::Undecodable(column.clone()))
            }
            Some(text) => Ok(text),
        }
    }

    /// Checks a cell that holds an identifier. A spreadsheet rounds a long number, which turns it
    /// into another identifier.
    pub(crate) fn check_name(&self, column: &ColumnName) -> Result<(), BadRow> {
        let text = self.text(column)?;
        if FORMULA_ERRORS.contains(&text) {
            let (column, found) = (column.clone(), shown(text));
            return Err(BadRow::Shape { column, found, wanted: "a name: its formula has failed" });
        }
        if text.contains("??") {
            let (column, found) = (column.clone(), shown(text));
            return Err(BadRow::Shape {
                column,
                found,
                wanted: "a name: characters were lost; save the file as UTF-8",
            });
        }
        if is_scientific(text) || self.is_number(column) && text.len() > EXACT_DIGITS_MAX as usize {
            return Err(BadRow::Rounded { column: column.clone(), found: shown(text) });
        }
        Ok(())
    }

    pub(crate) fn cell(&self, index: usize) -> &str {
        self.cells.get(index).map_or("", String::as_str)
    }

    /// Whether a workbook stores the cell as a number, which has no leading zeros.
    pub fn is_number(&self, column: &ColumnName) -> bool {
        self.numbers.iter().any(|(index, _)| *index == column.index())
    }

    /// A cell with the currency or unit that a spreadsheet shows in it.
    pub(crate) fn with_units(&self, column: &ColumnName) -> &str {
        let number = self.numbers.iter().find(|(index, _)| *index == column.index());
        number.map_or(self.cell(column.index()), |(_, text)| text)
    }

    pub(crate) fn is_uncalculated(&self, column: &ColumnName) -> bool {
        self.uncalculated.contains(&column.index())
    }

    pub(crate) fn filled(&self) -> usize {
        self.cells.iter().filter(|cell| !cell.is_empty()).count()
    }

    pub(crate) fn is_blank(&self) -> bool {
        self.fault.is_none() && self.filled() == 0 && self.uncalculated.is_empty()
    }
}

/// A cell as the reader gives it: trimmed, and with composed accents (NFC), so that text that looks the same is the same.
pub fn clean(cell: &str) -> String {
    let cell = trim(cell);
    // Exports write `="007"` to make a spreadsheet keep the zeros.
    let cell = cell.strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"')).unwrap_or(cell);
    if cell.is_ascii() {
        cell.to_owned()
    } else {
        ComposingNormalizerBorrowed::new_nfc().normalize(cell).into_owned()
    }
}

/// Whether a cell is like `1.23E+11`, which a spreadsheet saves with only the digits that it shows.
pub(crate) fn is_scientific(cell: &str) -> bool {
    let is_numeric = |part: &str| part.chars().all(|c| c.is_ascii_digit() || ".,".contains(c));
    cell.split_once("E+").is_some_and(|(a, b)| !a.is_empty() && is_numeric(a) && is_numeric(b))
}

/// Removes spaces and invisible marks around a cell. `\x1a` ends the files of some DOS programs.
fn trim(text: &str) -> &str {
    text.trim_matches(|c: char| {
        c.is_whitespace()
            || matches!(c, '\x1a' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{feff}')
    })
}

/// Text for comparison: trimmed, in lower case, with full-width forms and all spaces as ASCII.
pub fn fold(text: &str) -> String {
    let narrow = |c| match c {
        '！'..='～' => char::from_u32(u32::from(c).saturating_sub(0xfee0)).unwrap_or(c),
        '￥' => '¥',
        '−' => '-',
        '’' => '\'',
        _ if c.is_whitespace() => ' ',
        _ => c,
    };
    clean(text).chars().map(narrow).flat_map(char::to_lowercase).collect()
}

/// The normal form of a name: folded, in upper case, and without leading zeros if it is a number.
pub fn plain(name: &str) -> String {
    let name = if name.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        name.to_ascii_uppercase()
    } else {
        fold(name).to_uppercase()
    };
    if name.starts_with('0') && name.bytes().all(|byte| byte.is_ascii_digit()) {
        return format!("{:0>1}", name.trim_start_matches('0'));
    }
    name
}
