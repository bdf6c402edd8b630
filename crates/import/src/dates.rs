//! Reads a value date as people and spreadsheets write it. The order of day and month is never guessed.

use ledger::{DayOffset, ValueDate, ValueDateError};
use serde::Deserialize;
use spreadsheet::{BadRow, ColumnName, Record, fold, plain, shown};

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

const DAY_MINUTES: i32 = 24 * 60;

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
    /// The cluster's. A dry run does not know it.
    pub(super) day_offset: Option<DayOffset>,
}

impl DateColumn {
    pub(super) fn read(&self, record: &Record) -> Result<ValueDate, BadRow> {
        let cell = record.text(&self.column)?;
        let date = read(cell, self.order);
        date.and_then(|date| check_zone(cell, self.day_offset).map(|()| date))
            .map_err(|why| BadRow::NoDate { column: self.column.clone(), found: shown(cell), why })
    }
}

/// Refuses a time that is on another business day than its date. Converting it would give a paid row another key.
fn check_zone(cell: &str, day_offset: Option<DayOffset>) -> Result<(), &'static str> {
    let cell = fold(cell);
    let Some((before, after)) = cell.split_once(':') else { return Ok(()) };
    let rest = after.trim_start_matches(|c: char| c.is_ascii_digit() || ":., ".contains(c));
    let half = ["am", "pm"].into_iter().find(|half| rest.starts_with(half));
    let zone = half.and_then(|half| rest.strip_prefix(half)).unwrap_or(rest).trim();
    if !zone.contains(|c: char| c.is_ascii_alphabetic() || "+-".contains(c)) {
        return Ok(());
    }
    let utc_minute = || {
        let hour: i32 = before.rsplit(|c: char| !c.is_ascii_digit()).next()?.parse().ok()?;
        let hour =
            half.map_or(hour, |it| (hour % 12).saturating_add(if it == "pm" { 12 } else { 0 }));
        let minute = hour.checked_mul(60)?.checked_add(after.get(..2)?.parse().ok()?)?;
        minute.checked_sub(zone_minutes(zone)?)
    };
    let utc_minute =
        utc_minute().ok_or("has an unclear time zone; write it as +08:00, or leave it out")?;
    match day_offset.and_then(|offset| zone_minutes(&offset.to_string())) {
        Some(offset) if !(0..DAY_MINUTES).contains(&utc_minute.saturating_add(offset)) => Err(
            "is on another day in the cluster's time zone; write that business day, without a zone",
        ),
        _ => Ok(()),
    }
}

/// Reads `z`, `utc`, `+08`, `+0800` or `gmt+8:00`. Names such as `cst` stand for several zones.
fn zone_minutes(zone: &str) -> Option<i32> {
    let offset = ["z", "utc", "gmt"].iter().find_map(|it| zone.strip_prefix(it)).unwrap_or(zone);
    let Some(digits) = offset.strip_prefix(['+', '-']) else {
        return offset.is_empty().then_some(0);
    };
    let packed =
        || if digits.len() == 4 { digits.split_at_checked(2) } else { Some((digits, "0")) };
    let (hours, minutes) = digits.split_once(':').or_else(packed)?;
    let [hours, minutes] = [hours, minutes].map(|it| it.parse::<u8>().ok().map(i32::from));
    let minutes = hours?.checked_mul(60)?.checked_add(minutes?)?;
    if offset.starts_with('-') { minutes.checked_neg() } else { Some(minutes) }
}

/// The date as it is written, without the time that may follow it.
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

/// A cell's [`plain`] spelling, in which a date is written as `2026-03-01`. Bookmarks derive from it.
pub(super) fn plain_date(cell: &str, order: DateOrder) -> String {
    let Some(date) = whole_date(cell, order) else { return plain(cell) };
    let folded = fold(cell);
    let words = words(&folded);
    let is_packed =
        words.first().is_some_and(|word| word.len() == 8 && word.parse::<u32>().is_ok());
    let date_words = if is_packed { 1 } else { 3 };
    let half = words.iter().find(|word| ["am", "pm"].contains(*word)).copied();
    let time = words.iter().skip(date_words).filter(|word| !["t", "am", "pm"].contains(*word));
    let mut time: Vec<String> = time.map(|word| plain(word)).collect();
    if let Some(half) = half
        && let Some(first) = time.first_mut()
        && let Ok(hour) = first.parse::<u8>()
    {
        *first = (hour % 12).saturating_add(if half == "pm" { 12 } else { 0 }).to_string();
    }
    // Spreadsheets add and drop zero seconds, and midnight.
    while time.last().is_some_and(|part| part == "0") {
        time.pop();
    }
    time.insert(0, wire::convert::value_date_text(Some(date)));
    time.join(" ")
}

/// The date that a cell's form would write with day and month exchanged, if the cell can be read in both orders. Otherwise the
/// cell. `pads_second` is for the form `1/03/2026`.
pub(super) fn exchanged(cell: &str, pads_second: bool) -> String {
    let orders = [DateOrder::DayFirst, DateOrder::MonthFirst];
    let [Some(one), Some(other)] = orders.map(|order| whole_date(cell, order)) else {
        return cell.to_owned();
    };
    let exchange = || {
        let is_digit = |c: char| c.is_ascii_digit();
        let (first, rest) = cell.split_at_checked(cell.find(|c: char| !is_digit(c))?)?;
        let (separator, rest) = rest.split_at_checked(rest.find(is_digit)?)?;
        let (second, rest) = rest.split_at_checked(rest.find(|c: char| !is_digit(c))?)?;
        Some(if pads_second && second.len() == 2 && !first.starts_with('0') {
            format!("{}{separator}{first:0>2}{rest}", second.trim_start_matches('0'))
        } else {
            format!("{second}{separator}{first}{rest}")
        })
    };
    exchange().filter(|_| one != other).unwrap_or_else(|| cell.to_owned())
}

/// The date of a cell that has nothing else but a time. [`words`] would drop other scripts' letters.
pub(super) fn whole_date(cell: &str, order: DateOrder) -> Option<ValueDate> {
    let is_date_like = cell.len() >= 8
        && cell.chars().all(|c| c.is_ascii() || c.is_whitespace() || "年月日".contains(c));
    if is_date_like { read(cell, Some(order)).ok() } else { None }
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
    fn a_time_with_a_zone_must_be_on_its_business_day() {
        let check = |time| check_zone(&format!("2026-03-01{time}"), Some(DayOffset::DEFAULT));
        for time in
            ["", " 23:59", "T15:59:59.5Z", "T23:00:00+08:00", " 12:10 AM GMT+8", " 9:00 -0500"]
        {
            assert_eq!(check(time), Ok(()), "{time}");
        }
        for time in ["T16:00:00Z", " 4:00 PM UTC", "T00:30+09:00", " 11:00 -05"] {
            assert!(check(time).unwrap_err().contains("another day"), "{time}");
        }
        assert!(check(" 09:00 CST").unwrap_err().contains("unclear"));
    }

    #[test]
    fn a_date_in_an_identity_keeps_its_time() {
        let spelled = |cell: &str| plain_date(cell, DateOrder::MonthFirst);
        assert_eq!(spelled("2026-03-01 00:00:00"), "2026-03-01");
        assert_eq!(spelled("3/1/2026 9:30 PM"), spelled("2026-03-01T21:30:00"));
        assert_ne!(spelled("2026-03-01 09:30"), spelled("2026-03-01 21:30"));
        assert_ne!(spelled("张2026-03-01"), spelled("李2026-03-01"));
        assert_eq!(exchanged("10/01/2026", false), "01/10/2026");
        assert_eq!(exchanged("10/01/2026", true), "1/10/2026");
        assert_eq!(exchanged("2026/3/1", false), "2026/3/1");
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
