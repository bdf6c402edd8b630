//! The small tables of `payroll` and `multi-transfer`: two columns of names and a column of amounts.

use std::path::Path;

use app::exit::Failure;
use app::output::Screen;
use ledger::{Amount, Currency};
use spreadsheet::{BadRow, ColumnName, Layout, Options, PaymentColumns, Source, Table};

/// Maximum size of such a file: 2 KiB for each row of the largest payroll.
const FILE_BYTES_MAX: u64 = 16 << 20;

pub(super) struct Expected {
    /// The column titles other than `amount`.
    pub(super) titles: [&'static str; 2],
    pub(super) currency: Currency,
    pub(super) rows_max: usize,
    pub(super) is_sum_checked: bool,
    /// Whether a row whose amount is zero is skipped, or refused.
    pub(super) skips_zero: bool,
}

pub(super) struct PaymentFile {
    pub(super) source: Source<'static>,
    pub(super) columns: [ColumnName; 2],
    pub(super) rows: Vec<FileRow>,
    /// The numbers of the rows that were skipped, ascending.
    pub(super) zero_rows: Vec<u64>,
    /// How the file was read.
    pub(super) detected: String,
    /// An error if a title matches two columns. The exact match was read, as in the first release.
    pub(super) titles_checked: Result<(), Failure>,
}

pub(super) struct FileRow {
    pub(super) number: u64,
    pub(super) names: [String; 2],
    pub(super) amount: Amount,
}

impl PaymentFile {
    /// Reads the whole file, and stops at the first bad row.
    pub(super) fn read(
        path: &Path,
        options: &Options,
        expected: &Expected,
        screen: &Screen,
    ) -> Result<Self, Failure> {
        let Expected { titles: [first, second], currency, rows_max, is_sum_checked, skips_zero } =
            *expected;
        let source = Source::open(path, FILE_BYTES_MAX)?;
        let table = Table::open(&source, options, &Layout::titled(&[first, second, "amount"]))?;
        let (columns, amount) =
            ([table.column(first)?, table.column(second)?], table.column("amount")?);
        let wanted = PaymentColumns {
            amount,
            names: columns.to_vec(),
            currency,
            is_sum_checked,
            skips_bad_rows: false,
        };
        let titles_checked =
            [first, second, "amount"].into_iter().try_for_each(|title| table.check_title(title));
        table.check_sheets()?;
        let (mut rows, mut zero_rows) = (Vec::new(), Vec::new());
        let detected = table.payments(&wanted, |record, payment| {
            let number = record.row;
            if rows.len().saturating_add(zero_rows.len()) == rows_max {
                return Err(source.error_at(
                    number,
                    format!("the file has more than {rows_max} payments"),
                    "split the file",
                ));
            }
            if skips_zero && let Err(why @ BadRow::Zero(_)) = &payment {
                screen.warn(format_args!("{source}, row {number}: {why}; the row is skipped"));
                zero_rows.push(number);
                return Ok(());
            }
            let payment = payment.map_err(|why| {
                source.error_at(
                    number,
                    why,
                    format!("correct the row; the file was read as {table}"),
                )
            })?;
            let names =
                columns.each_ref().map(|column| record.text(column).unwrap_or_default().to_owned());
            rows.push(FileRow { number, names, amount: payment.amount });
            Ok(())
        })?;
        Ok(Self { source, columns, rows, zero_rows, detected, titles_checked })
    }

    /// Adds the file, the row and the column to an error about a cell.
    pub(super) fn locate(&self, row: u64, column: &ColumnName, failure: Failure) -> Failure {
        let message = format!("{}, row {row}, {column}: {}", self.source, failure.message());
        failure.saying(message)
    }
}
