//! Reads a value date as people and spreadsheets write it. The order of day and month is never guessed.

use ledger::{ValueDate, ValueDateError};
use serde::Deserialize;
use spreadsheet::{BadRow, ColumnName, Record, fold, shown};

const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];

const NO_DATE: &str = "is not a date; write it as 2026-12-31, with a year of four digits";

/// What comes first in a date that ends with its year.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum DateOrder {
    DayFirst,
    MonthFirst,
}

#[derive(Clone, Debug)]
pub(super) struct DateColumn {
    pub(super) column: ColumnName,
    pub(super) order: Option<DateOrder>,
}

impl DateColumn {
    pub(super) fn read(&self, record: &Record) -> Result<ValueDate, BadRow> {
        let cell = record.text(&self.column)?;
        read(cell, self.order).map_err(|why| BadRow::NoDate {
            column: self.column.clone(),
            found: shown(cell),
            why,
        })
    }
}

/// A time of day after the date is ignored, and so is its zone.
fn read(cell: &str, order: Option<DateOrder>) -> Result<ValueDate, &'static str> {
    let cell = fold(cell);
    let words = words(&cell);
    let is_number = |word: &str| word.bytes().all(|byte| byte.is_ascii_digit());
    let is_year = |word: &str| word.len() == 4 && is_number(word);
    let ([year, month, day], rest) = match words.as_slice() {
        [packed, rest @ ..] if packed.len() == 8 && is_number(packed) => {
            let (year, others) = packed.split_at(4);
            let (month, day) = others.split_at(2);
            ([year, month, day], rest)
        }
        [year, month, day, rest @ ..] if is_year(year) => ([*year, month, day], rest),
        [first, second, year, rest @ ..] if is_year(year) => match order {
            _ if !is_number(first) => ([*year, first, second], rest),
            _ if !is_number(second) => ([*year, second, first], rest),
            Some(DateOrder::DayFirst) => ([*year, second, first], rest),
            Some(DateOrder::MonthFirst) => ([*year, first, second], rest),
            None => {
                return Err(
                    "may have the day or the month first; set `payment.date_order` to day-first or month-first",
                );
            }
        },
        _ => return Err(NO_DATE),
    };
    if !rest.is_empty() && !cell.contains(':') {
        return Err(NO_DATE);
    }
    let named = (1_u8..).zip(MONTHS).find(|(_, name)| month.len() >= 3 && name.starts_with(month));
    let month = named.map_or_else(|| month.to_owned(), |(number, _)| number.to_string());
    format!("{year}-{month:0>2}-{day:0>2}").parse().map_err(|why| match why {
        ValueDateError::Form => NO_DATE,
        ValueDateError::NoSuchDay => {
            "is not a day of the calendar; check the order of day and month"
        }
        ValueDateError::OutOfRange => "is out of range; use 1970-01-02 to 2149-06-06",
    })
}

/// Runs of digits and runs of letters, without the endings of ordinal numbers.
fn words(cell: &str) -> Vec<&str> {
    let runs = cell.as_bytes().chunk_by(|one, next| {
        (one.is_ascii_digit(), one.is_ascii_alphabetic())
            == (next.is_ascii_digit(), next.is_ascii_alphabetic())
    });
    let words =
        runs.filter(|run| run.iter().all(u8::is_ascii_alphanumeric)).flat_map(str::from_utf8);
    words.filter(|word| !["st", "nd", "rd", "th"].contains(word)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_is_read_in_the_usual_spellings() {
        let wanted = Ok("2026-03-01".parse().unwrap());
        for cell in [
            "2026-03-01",
            "2026/3/1",
            "2026.03.01",
            "20260301",
            "2026年3月1日",
            "2026-03-01 23:59:00",
            "2026-03-01T23:00:00Z",
            "1 Mar 2026",
            "01-MAR-2026",
            "March 1st, 2026",
        ] {
            assert_eq!(read(cell, None), wanted, "{cell}");
        }
        assert_eq!(read("01.03.2026", Some(DateOrder::DayFirst)), wanted);
        assert_eq!(read("3/1/2026 9:30 PM", Some(DateOrder::MonthFirst)), wanted);
    }

    #[test]
    fn an_unclear_date_is_refused() {
        assert!(read("01/03/2026", None).unwrap_err().contains("date_order"));
        assert!(read("13/01/2026", Some(DateOrder::MonthFirst)).unwrap_err().contains("calendar"));
        for cell in ["01/03/26", "46082", "2026-03", "2026-03-01 to 2026-03-05", "1 Ma 2026"] {
            assert_eq!(read(cell, Some(DateOrder::DayFirst)), Err(NO_DATE), "{cell}");
        }
    }
}
