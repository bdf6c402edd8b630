//! Rows of an .xlsx workbook.
//!
//! A workbook stores a number as a double. It is read to the 15 digits that a spreadsheet shows, which is exactly what was typed
//! for every valid amount. No arithmetic is done on the double.

use std::io::{self, Read};

use app::exit::Failure;
use calamine::{DataRef, Dimensions, Reader, SheetType, SheetVisible, Xlsx};

use crate::bad_row::BadRow;
use crate::markup::{self, Markup, Origin};
use crate::number_format::Units;
use crate::record::{EXACT_DIGITS_MAX, Record, Visitor, clean};
use crate::source::{ROW_BYTES_MAX, Source};

/// Maximum unpacked size of a workbook: about a million rows. Its shared strings are held in memory.
const UNPACKED_BYTES_MAX: u64 = 256 << 20;

/// Excel's maximum number of columns.
const COLUMNS_MAX: usize = 16_384;

/// Decimals kept of a formula's result. A difference keeps the noise of its larger operands, so 15
/// digits are too many: `5000.1-4900.2` is 99.9000000000005.
const RESULT_DECIMALS: usize = 8;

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

pub(crate) fn markup(source: &Source<'_>, sheet: &str) -> Result<Vec<Markup>, Failure> {
    markup::read(source.stream()?, sheet).ok_or_else(|| damaged(source))
}

pub(crate) fn merged_cells(source: &Source<'_>, sheet: &str) -> Result<Vec<Dimensions>, Failure> {
    let merged = Xlsx::new(source.stream()?).and_then(|mut it| it.merge_cells_by_sheet_name(sheet));
    merged.map_err(|_| damaged(source))
}

/// Without `markup`, every cell counts as visible and typed.
pub(crate) fn read(
    source: &Source<'_>,
    sheet: &str,
    markup: &[Markup],
    visit: Visitor<'_>,
) -> Result<(), Failure> {
    let mut workbook = Xlsx::new(source.stream()?).map_err(|_| damaged(source))?;
    let mut cells = workbook.worksheet_cells_reader(sheet).map_err(|_| damaged(source))?;
    let (mut record, mut bytes) = (Record::default(), 0_usize);
    let formats = cells.styles().iter().map(|style| style.number_format.as_ref());
    let units: Vec<_> = formats.map(|it| Units::of(it.map_or("", |it| &it.format_code))).collect();
    let mut markup = markup.iter().copied();
    while let Some((cell, style)) = cells.next_cell_with_style_id().map_err(|_| damaged(source))? {
        let Markup { is_hidden, origin } = markup.next().unwrap_or_default();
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
        record.is_hidden = is_hidden;
        let value = cell.get_value();
        let text = text(value, origin);
        bytes = bytes.saturating_add(text.len());
        if bytes > ROW_BYTES_MAX {
            record.fault = Some(BadRow::TooLong(ROW_BYTES_MAX));
        } else if is_uncalculated(value, origin) {
            record.uncalculated.push(index);
        } else if !text.is_empty() {
            if matches!(value, DataRef::Int(_) | DataRef::Float(_)) {
                let with_units =
                    units.get(style).map_or_else(|| text.clone(), |it| it.around(&text));
                record.numbers.push((index, with_units));
            }
            record.cells.resize(index, String::new());
            record.cells.push(text);
        }
    }
    if record.is_blank() { Ok(()) } else { visit(record).map(drop) }
}

fn is_uncalculated(value: &DataRef<'_>, origin: Origin) -> bool {
    match origin {
        Origin::Typed => false,
        Origin::Calculated => matches!(value, DataRef::Empty),
        Origin::Provisional => matches!(value, DataRef::Empty | DataRef::Float(0.0)),
    }
}

/// Removes binary noise. A whole number has none, and may be an id.
fn without_noise(number: f64, origin: Origin) -> f64 {
    const DIGITS_AFTER_FIRST: usize = EXACT_DIGITS_MAX as usize - 1;
    if number.fract() == 0.0 {
        return number;
    }
    let shown = format!("{number:.DIGITS_AFTER_FIRST$e}").parse().unwrap_or(number);
    if origin == Origin::Typed {
        shown
    } else {
        format!("{shown:.RESULT_DECIMALS$}").parse().unwrap_or(shown)
    }
}

fn text(value: &DataRef<'_>, origin: Origin) -> String {
    match value {
        DataRef::Int(number) => number.to_string(),
        DataRef::Float(number) => without_noise(*number, origin).to_string(),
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
