//! Why a row is not a payment.

use std::fmt;

use ledger::{AMOUNT_MAX, Currency};

/// Maximum characters of a value that a message shows.
const SHOWN_MAX: usize = 40;

/// Why a row is not a payment. Nothing is sent for it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadRow {
    #[error("the row is longer than {0} bytes")]
    TooLong(usize),
    #[error("a quote is not closed")]
    OpenQuote,
    #[error("{0} has a damaged character (U+FFFD); enter it again")]
    Undecodable(ColumnName),
    #[error("{column} is missing: the row ends after column {}", letters(*found))]
    Missing { column: ColumnName, found: usize },
    #[error(
        "the row has {found} fields under a header of {titles}; put quotes around a value that contains the delimiter"
    )]
    ExtraFields { found: usize, titles: usize },
    #[error(
        "{column} and the next field look like one amount, `{found}`; put quotes around it, or write its decimals"
    )]
    SplitAmount { column: ColumnName, found: String },
    #[error("{0} is empty")]
    Empty(ColumnName),
    #[error(
        "{0} is a formula without a stored result; open the workbook in a spreadsheet, recalculate it and save it"
    )]
    Uncalculated(ColumnName),
    #[error("{column} is `{found}`, not {wanted}")]
    Shape { column: ColumnName, found: String, wanted: &'static str },
    #[error("{column} is `{found}`, which {why}")]
    NoDate { column: ColumnName, found: String, why: &'static str },
    #[error(
        "{column} is `{found}`, a number that a spreadsheet may have rounded; format the column as text and enter it again"
    )]
    Rounded { column: ColumnName, found: String },
    #[error("{column} is `{found}`, not an amount in {currency}")]
    NoAmount { column: ColumnName, found: String, currency: &'static str },
    #[error(
        "{column} is `{found}`, but the file's decimal mark is a {mark}; correct it, or set --decimal"
    )]
    OtherMark { column: ColumnName, found: String, mark: &'static str },
    #[error("{column} is `{found}`, not {currency}; use one file for each currency")]
    OtherCurrency { column: ColumnName, found: String, currency: &'static str },
    #[error("{0} is negative")]
    Negative(ColumnName),
    #[error("{column} has {found} decimals; round it to {allowed}")]
    Decimals { column: ColumnName, found: u32, allowed: u32 },
    #[error("{0} is zero")]
    Zero(ColumnName),
    #[error("{column} is more than {} {currency}", currency.display(AMOUNT_MAX.into()))]
    TooLarge { column: ColumnName, currency: Currency },
    #[error("`{0}` marks a total among the payments; remove it, or pay it with --totals-row no")]
    Subtotal(String),
    #[error("payer and payee are the same account")]
    SameAccount,
}

impl BadRow {
    /// The code in an import's report. Codes never change.
    pub const fn code(&self) -> &'static str {
        match self {
            Self::TooLong(_) => "ROW_TOO_LONG",
            Self::OpenQuote => "OPEN_QUOTE",
            Self::Undecodable(_) => "NOT_UTF8",
            Self::Missing { .. } => "MISSING_COLUMN",
            Self::ExtraFields { .. } | Self::SplitAmount { .. } => "EXTRA_FIELDS",
            Self::Empty(_) => "EMPTY_COLUMN",
            Self::Uncalculated(_) => "NOT_CALCULATED",
            Self::Shape { .. } => "ACCOUNT_SHAPE",
            Self::NoDate { .. } => "NO_DATE",
            Self::Rounded { .. } => "ROUNDED_NUMBER",
            Self::NoAmount { .. } | Self::OtherMark { .. } => "NO_AMOUNT",
            Self::OtherCurrency { .. } => "OTHER_CURRENCY",
            Self::Negative(_) => "NEGATIVE_AMOUNT",
            Self::Decimals { .. } => "TOO_MANY_DECIMALS",
            Self::Zero(_) => "ZERO_AMOUNT",
            Self::TooLarge { .. } => "AMOUNT_TOO_LARGE",
            Self::Subtotal(_) => "SUBTOTAL",
            Self::SameAccount => "SAME_ACCOUNT",
        }
    }

    pub const fn column(&self) -> Option<&ColumnName> {
        match self {
            Self::Undecodable(column)
            | Self::Missing { column, .. }
            | Self::SplitAmount { column, .. }
            | Self::Empty(column)
            | Self::Uncalculated(column)
            | Self::Shape { column, .. }
            | Self::NoDate { column, .. }
            | Self::Rounded { column, .. }
            | Self::NoAmount { column, .. }
            | Self::OtherMark { column, .. }
            | Self::OtherCurrency { column, .. }
            | Self::Negative(column)
            | Self::Decimals { column, .. }
            | Self::Zero(column)
            | Self::TooLarge { column, .. } => Some(column),
            Self::TooLong(_)
            | Self::OpenQuote
            | Self::ExtraFields { .. }
            | Self::Subtotal(_)
            | Self::SameAccount => None,
        }
    }
}

/// A column. It displays with its spreadsheet letter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ColumnName {
    /// Its position, counted from 1.
    pub number: usize,
    pub name: Option<String>,
}

impl ColumnName {
    /// Its position, counted from 0.
    pub const fn index(&self) -> usize {
        self.number.saturating_sub(1)
    }
}

impl fmt::Display for ColumnName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "column {}", letters(self.number))?;
        self.name.iter().try_for_each(|name| write!(f, " (`{}`)", shown(name)))
    }
}

/// 1 is A, and 27 is AA.
fn letters(number: usize) -> String {
    let Some(index) = number.checked_sub(1) else { return String::new() };
    letters(index / 26).chars().chain(('A'..='Z').nth(index % 26)).collect()
}

/// A value for a message: shortened, and on one line.
pub fn shown(text: &str) -> String {
    let cut = text.chars().nth(SHOWN_MAX).map(|_| '…');
    app::output::one_line(&text.chars().take(SHOWN_MAX).chain(cut).collect::<String>())
}
