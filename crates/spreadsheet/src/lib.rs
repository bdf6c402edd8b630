//! The one reader for tables: CSV and .xlsx files as people save them.
//!
//! [`Table`] detects the delimiter or sheet and the header, and then streams rows. [`Table::payments`] adds what
//! files of payments share: amounts, the decimal mark and a totals row.
//!
//! Invariants:
//! - Nothing is guessed. Where two readings would pay differently, the reader stops and names the flag that decides.
//! - No amount is rounded, beyond the binary noise in a workbook's numbers.
//! - Rows and columns are numbered as a spreadsheet shows them.

mod amount;
mod bad_row;
mod cells;
mod delimited;
mod markup;
mod number_format;
mod options;
mod payments;
mod reader;
mod record;
mod source;
mod totals;
mod workbook;

pub use bad_row::{BadRow, ColumnName, shown};
pub use cells::DateOrder;
pub use delimited::split;
pub use options::{DecimalMark, Delimiter, HiddenRows, Layout, Options, TotalsRow, parse_encoding};
pub use payments::{Payment, PaymentColumns};
pub use reader::Table;
pub use record::{Record, clean, fold, plain};
pub use source::{LINE_BYTES_MAX, ROW_BYTES_MAX, Source};
pub use totals::names_a_total;
