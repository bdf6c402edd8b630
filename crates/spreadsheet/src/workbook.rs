//! Rows of an .xlsx workbook.
//!
//! A workbook stores a number as a double. It is taken as the shortest decimal that denotes this double, which is exactly what
//! was typed for up to 15 digits, and so for every valid amount. No arithmetic is done on the double.

use std::io::{self, Read};

use app::exit::Failure;
use calamine::{DataRef, Reader, SheetType, SheetVisible, Xlsx};

use crate::bad_row::BadRow;
use crate::record::{Record, Visitor, clean};
use crate::source::{ROW_BYTES_MAX, Source};

/// Maximum unpacked size of a workbook: about a million rows. Its shared strings are held in memory.
const UNPACKED_BYTES_MAX: u64 = 256 << 20;

/// Columns of a sheet in Excel.
const COLUMNS_MAX: usize = 16_384;

fn damaged(source: &Source<'_>) -> Failure {
    source.error("this is not a readable .xlsx workbook", "save it again as .xlsx or CSV")
}

/// The names of the visible sheets.
pub(crate) fn sheets(source: &Source<'_>) -> Result<Vec<String>, Failure> {
    check_size(source)?;
    let workbook = Xlsx::new(source.stream()?).map_err(|_| damaged(source))?;
    let sheets = workbook.sheets_metadata().iter();
    let visible = sheets.filter(|sheet| {
        sheet.typ == SheetType::WorkSheet && sheet.visible == SheetVisible::Visible
    });
    Ok(visible.map(|sheet| sheet.name.clone()).collect())
}

/// Unpacks every part once, because the size that an archive declares may be wrong.
fn check_size(source: &Source<'_>) -> Result<(), Failure> {
    let mut archive = zip::ZipArchive::new(source.stream()?).map_err(|_| damaged(source))?;
    let mut left = UNPACKED_BYTES_MAX;
    for index in 0..archive.len() {
        let part = archive.by_index(index).map_err(|_| damaged(source))?;
        let size = part.size();
        left = left.checked_sub(size).ok_or_else(|| {
            let cause = format!(
                "the workbook unpacks to more than the limit of {} MiB",
                UNPACKED_BYTES_MAX >> 20
            );
            source.error(cause, "save the sheet as CSV")
        })?;
        if io::copy(&mut part.take(size.saturating_add(1)), &mut io::sink()).ok() != Some(size) {
            return Err(damaged(source));
        }
    }
    Ok(())
}

pub(crate) fn read(source: &Source<'_>, sheet: &str, visit: Visitor<'_>) -> Result<(), Failure> {
    let mut workbook = Xlsx::new(source.stream()?).map_err(|_| damaged(source))?;
    let mut cells = workbook.worksheet_cells_reader(sheet).map_err(|_| damaged(source))?;
    let (mut record, mut bytes) = (Record::default(), 0_usize);
    while let Some(cell) = cells.next_cell().map_err(|_| damaged(source))? {
        let (row, index) = cell.get_position();
        let (row, index) = (u64::from(row).saturating_add(1), index as usize);
        if row > record.row {
            let done = std::mem::replace(&mut record, Record::new(row, Vec::new()));
            bytes = 0;
            if !done.is_blank() && visit(done)?.is_break() {
                return Ok(());
            }
        }
        if row < record.row || !(record.cells.len()..COLUMNS_MAX).contains(&index) {
            return Err(damaged(source));
        }
        let text = text(cell.get_value());
        bytes = bytes.saturating_add(text.len());
        if bytes > ROW_BYTES_MAX {
            record.fault = Some(BadRow::TooLong(ROW_BYTES_MAX));
        } else if !text.is_empty() {
            record.cells.resize(index, String::new());
            record.cells.push(text);
            if matches!(cell.get_value(), DataRef::Int(_) | DataRef::Float(_)) {
                record.numbers.push(index);
            }
        }
    }
    if record.is_blank() { Ok(()) } else { visit(record).map(drop) }
}

fn text(value: &DataRef<'_>) -> String {
    match value {
        DataRef::Int(number) => number.to_string(),
        DataRef::Float(number) => number.to_string(),
        DataRef::String(text) | DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => {
            clean(text)
        }
        DataRef::SharedString(text) => clean(text),
        DataRef::Bool(truth) => truth.to_string().to_uppercase(),
        DataRef::DateTime(time) => {
            let (year, month, day, hour, minute, second, _) = time.to_ymd_hms_milli();
            let text = format!("{year}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}");
            text.trim_end_matches(" 00:00:00").to_owned()
        }
        DataRef::Error(error) => error.to_string(),
        DataRef::Empty => String::new(),
    }
}
