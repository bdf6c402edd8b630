//! Reads a file exactly as the first release did.
//!
//! That release kept spaces around names, ignored extra fields and paid totals rows. A run that it began must be finished with
//! the same rows and accounts, or some rows would be paid twice. These rules never change, and no new run uses them.

use std::io::{BufRead, Read};

use app::exit::Failure;
use ledger::Amount;
use rust_decimal::Decimal;
use spreadsheet::{
    BadRow, LINE_BYTES_MAX, Payment, ROW_BYTES_MAX, Record, Source, names_a_total, shown,
};

use super::map::{Dialect, Map};
use super::plan::Plan;
use super::row::Reading;

/// A file under the released rules.
pub(super) struct Released {
    pub(super) plan: Plan,
    /// The first row with more fields than the header.
    pub(super) wide_row: Option<u64>,
    /// The last row that is labelled as a total.
    pub(super) total_row: Option<u64>,
}

/// `None` if the first release found no payment in this file.
pub(super) fn read(source: &Source<'_>, map: &Map) -> Result<Option<Released>, Failure> {
    let parser = csv_core::ReaderBuilder::new()
        .delimiter(map.file.delimiter.byte())
        .quoting(map.file.quotes)
        .terminator(csv_core::Terminator::Any(b'\n'))
        .build();
    let mut lines = Lines { reader: source.read()?, parser, dialect: map.file, line: 0 };
    let mut next = || lines.next_record().map_err(|why| Failure::io(source, &why));
    let titles = if map.file.header { next()?.unwrap_or_default().cells } else { Vec::new() };
    let is_released = |reading: &Reading| !reading.payer.is_existing && !reading.payee.is_existing;
    // A memo that these rules cannot read must not hide the run that the release began.
    let map = map.without_annotation();
    let Some(reading) = map.bind(&titles).ok().filter(is_released) else { return Ok(None) };
    let (mut plan, mut wide_row, mut total_row) = (Plan::new(reading)?, None, None);
    "UTF-8, by the rules of the release that began this import".clone_into(&mut plan.detected);
    while let Some(record) = next()? {
        if map.file.header && record.cells.len() > titles.len() {
            wide_row.get_or_insert(record.row);
        }
        if map.has_identity() && record.cells.iter().any(|cell| names_a_total(cell)) {
            total_row = Some(record.row);
        }
        plan.add(&record, payment(&record, &plan.reading))?;
    }
    Ok((plan.rows.count() > 0).then_some(Released { plan, wide_row, total_row }))
}

fn payment(record: &Record, reading: &Reading) -> Result<Payment, BadRow> {
    record.fault.clone().map_or(Ok(()), Err)?;
    let text = record.text(&reading.amount)?;
    let is_plain =
        text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') && !text.ends_with('.');
    let value = Decimal::from_str_exact(&format!("0{}", text.trim_start_matches('0'))).ok();
    let payment = value.filter(|_| is_plain).and_then(|value| {
        Some(Payment {
            amount: Amount::from_decimal(value, reading.currency).ok()?,
            decimals: value.scale(),
            mark: None,
        })
    });
    payment.ok_or_else(|| BadRow::NoAmount {
        column: reading.amount.clone(),
        found: shown(text),
        currency: reading.currency.code(),
    })
}

struct Lines<R> {
    reader: R,
    parser: csv_core::Reader,
    dialect: Dialect,
    line: u64,
}

impl<R: BufRead> Lines<R> {
    /// The next line that is not empty. A line that exceeds the length limit ends the file.
    fn next_record(&mut self) -> std::io::Result<Option<Record>> {
        loop {
            let mut bytes = Vec::new();
            let count =
                self.reader.by_ref().take(LINE_BYTES_MAX as u64).read_until(b'\n', &mut bytes)?;
            if count == 0 || count == LINE_BYTES_MAX {
                return Ok(None);
            }
            self.line = self.line.saturating_add(1);
            bytes.pop_if(|byte| *byte == b'\n');
            let text = bytes.strip_suffix(b"\r").unwrap_or(&bytes);
            let text =
                text.strip_prefix("\u{feff}".as_bytes()).filter(|_| self.line == 1).unwrap_or(text);
            let mut record = Record::new(self.line, Vec::new());
            if text.is_empty() {
                continue;
            } else if bytes.len() > ROW_BYTES_MAX {
                record.fault = Some(BadRow::TooLong(ROW_BYTES_MAX));
            } else if self.dialect.quotes
                && text.iter().filter(|byte| **byte == b'"').count() % 2 == 1
            {
                record.fault = Some(BadRow::OpenQuote);
            } else {
                record.cells = spreadsheet::split(&mut self.parser, text);
            }
            return Ok(Some(record));
        }
    }
}
