//! How to read a table: the user's flags, and the layout that the command expects.

use clap::ValueEnum;
use encoding_rs::{Encoding, GB18030, GBK};
use serde::Deserialize;

/// Flags that settle what cannot be detected.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "File format")]
#[group(skip)]
pub struct Options {
    /// Encoding of text without a byte order mark, such as gb18030 for Chinese Excel [default: utf-8]
    #[arg(long, value_name = "NAME", value_parser = parse_encoding)]
    pub encoding: Option<&'static Encoding>,
    /// Character between fields [default: detected]
    #[arg(long, value_enum)]
    pub delimiter: Option<Delimiter>,
    /// Decimal mark of the amounts [default: detected]
    #[arg(long, value_enum, value_name = "MARK")]
    pub decimal: Option<DecimalMark>,
    /// Sheet of an .xlsx workbook. Required if several visible sheets have data
    #[arg(long, value_name = "NAME")]
    pub sheet: Option<String>,
    /// Whether the last row is the total of the others [default: detected]
    #[arg(long, value_enum, value_name = "ANSWER")]
    pub totals_row: Option<TotalsRow>,
    /// What to do with hidden and filtered rows of a workbook [default: stop]
    #[arg(long, value_enum, value_name = "ACTION")]
    pub hidden_rows: Option<HiddenRows>,
}

pub fn parse_encoding(label: &str) -> Result<&'static Encoding, &'static str> {
    Encoding::for_label_no_replacement(label.as_bytes())
        // The two are read alike, so a run may begin with one name and end with the other.
        .map(|encoding| if encoding == GBK { GB18030 } else { encoding })
        .ok_or("unknown encoding; try utf-8, gb18030, utf-16le, big5 or windows-1252")
}

/// The character between two fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Delimiter {
    /// a,b
    Comma,
    /// A tab character
    Tab,
    /// a;b
    Semicolon,
    /// a|b
    Pipe,
}

impl Delimiter {
    pub const fn byte(self) -> u8 {
        match self {
            Self::Comma => b',',
            Self::Tab => b'\t',
            Self::Semicolon => b';',
            Self::Pipe => b'|',
        }
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Comma => "comma",
            Self::Tab => "tab",
            Self::Semicolon => "semicolon",
            Self::Pipe => "pipe",
        }
    }
}

/// The character before the decimals of an amount.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum DecimalMark {
    /// 1,234.50
    Point,
    /// 1.234,50
    Comma,
}

impl DecimalMark {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Point => "point",
            Self::Comma => "comma",
        }
    }
}

/// Whether a table ends with a totals row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum TotalsRow {
    /// Check the last row against the sum, and do not pay it
    Yes,
    /// Every row is a payment
    No,
}

/// What to do with the rows that a sheet does not show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum HiddenRows {
    /// Read them like the others
    Pay,
    /// Leave them out
    Skip,
}

/// The table that a command expects.
#[derive(Clone, Debug)]
pub struct Layout {
    pub has_header: bool,
    /// Titles that the header must have.
    pub titles: Vec<String>,
    /// Columns that a row must have.
    pub columns_min: usize,
    /// The delimiter to use if several fit.
    pub delimiter: Delimiter,
    /// Whether double quotes may enclose a field.
    pub has_quotes: bool,
}

impl Layout {
    pub fn titled(titles: &[&str]) -> Self {
        let titles: Vec<String> = titles.iter().map(|title| (*title).to_owned()).collect();
        let headless = Self::headless(titles.len());
        Self { has_header: true, titles, ..headless }
    }

    pub const fn headless(columns_min: usize) -> Self {
        Self {
            has_header: false,
            titles: Vec::new(),
            columns_min,
            delimiter: Delimiter::Comma,
            has_quotes: true,
        }
    }
}
