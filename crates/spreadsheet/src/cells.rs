//! Cells other than a row's payment: counts, further amounts, percentages and dates.

use ledger::{Amount, Currency};
use rust_decimal::Decimal;

use crate::amount::{AmountReader, Readings, is_digits, number};
use crate::bad_row::{BadRow, ColumnName, shown};
use crate::options::DecimalMark;
use crate::record::{Record, fold};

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

/// The order of a date that ends with its year.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum DateOrder {
    /// 31/01/2027
    Dmy,
    /// 01/31/2027
    Mdy,
}

impl Record {
    /// Whether a cell has a value, or a formula that should have one.
    pub fn is_filled(&self, column: &ColumnName) -> bool {
        !self.cell(column.index()).is_empty() || self.is_uncalculated(column)
    }

    /// The error for a cell that is not what its column needs.
    pub fn wrong(&self, column: &ColumnName, wanted: &'static str) -> BadRow {
        BadRow::Shape { column: column.clone(), found: shown(self.cell(column.index())), wanted }
    }

    /// A whole number, which a spreadsheet may have saved as `12.00`.
    pub fn count(&self, column: &ColumnName) -> Result<u32, BadRow> {
        let text = fold(self.text(column)?);
        let (whole, decimals) = text.split_once(['.', ',']).unwrap_or((&text, ""));
        let count = whole.parse().ok().filter(|_| ["", "0", "00"].contains(&decimals));
        count.ok_or_else(|| self.wrong(column, "a whole number"))
    }

    /// An amount in minor units, which may be zero. Pass the `mark` of the row's
    /// [`crate::Payment`]. Fails if the amount is invalid or ambiguous.
    pub fn amount(
        &self,
        column: &ColumnName,
        currency: Currency,
        mark: Option<DecimalMark>,
    ) -> Result<u64, BadRow> {
        // The accounting format shows zero as a dash.
        if self.text(column)? == "-" {
            return Ok(0);
        }
        let Readings { point, comma } = AmountReader::new(currency).read(self.with_units(column));
        let (found, name) = (shown(self.with_units(column)), column.clone());
        let mark = if self.is_number(column) { Some(DecimalMark::Point) } else { mark };
        let value = match (point, comma, mark) {
            (None, None, _) => {
                return Err(BadRow::NoAmount { column: name, found, currency: currency.code() });
            }
            (Some(value), _, Some(DecimalMark::Point))
            | (_, Some(value), Some(DecimalMark::Comma))
            | (Some(value), None, None)
            | (None, Some(value), None) => value,
            (Some(point), Some(comma), None) if point == comma => point,
            (.., None) => return Err(self.wrong(column, "a clear amount; set --decimal")),
            (.., Some(mark)) => {
                return Err(BadRow::OtherMark { column: name, found, mark: mark.name() });
            }
        };
        let allowed = currency.exponent();
        if value.is_zero() {
            Ok(0)
        } else if value.is_sign_negative() {
            Err(BadRow::Negative(name))
        } else if value.normalize().scale() > allowed {
            Err(BadRow::Decimals { column: name, found: value.scale(), allowed })
        } else {
            Amount::from_decimal(value, currency)
                .map(Amount::minor)
                .map_err(|_| BadRow::TooLarge { column: name, currency })
        }
    }

    /// A percentage, as a fraction. A non-zero value needs its percent sign, because `0.5` could be
    /// 50 % or 0.5 %.
    pub fn percent(&self, column: &ColumnName) -> Result<Decimal, BadRow> {
        self.text(column)?;
        let text = fold(self.with_units(column)).replace(',', ".");
        let value = number(text.trim_end_matches('%').trim(), DecimalMark::Point);
        let value = value.filter(|value| text.ends_with('%') || value.is_zero());
        // A workbook stores 4.9 % as 0.049.
        let whole = if self.is_number(column) { Decimal::ONE } else { Decimal::ONE_HUNDRED };
        let fraction = value.and_then(|value| value.checked_div(whole));
        fraction.ok_or_else(|| self.wrong(column, "a percentage with its sign, such as 4.9%"))
    }

    /// A date as `YYYY-MM-DD`. The caller checks that the date exists.
    ///
    /// # Errors
    /// When the cell is not a date, or its day and month could be swapped and no order is given.
    pub fn date(&self, column: &ColumnName, order: Option<DateOrder>) -> Result<String, BadRow> {
        date(&fold(self.text(column)?), order).map_err(|wanted| self.wrong(column, wanted))
    }
}

fn date(text: &str, order: Option<DateOrder>) -> Result<String, &'static str> {
    const WANTED: &str = "a date such as 2027-01-31";
    let midnights = [" 00:00:00", "t00:00:00", " 0:00:00", " 00:00", " 0:00", " 12:00:00 am"];
    let text = midnights.iter().find_map(|time| text.strip_suffix(time)).unwrap_or(text);
    let parts = text.split(['-', '/', '.', ',', ' ', '年', '月', '日']).filter(|it| !it.is_empty());
    let named = |word: &str| {
        let mut months = MONTHS.iter().zip(1_u8..);
        months.find(|(name, _)| word.len() >= 3 && name.starts_with(word)).map(|(_, month)| month)
    };
    let (year, month, day) = match *parts.collect::<Vec<_>>() {
        [all] if all.len() == 8 && is_digits(all) => {
            let (year, rest) = all.split_at(4);
            let (month, day) = rest.split_at(2);
            (year, month, day)
        }
        [year, month, day] if year.len() == 4 && is_digits(year) => (year, month, day),
        [.., year] if year.len() != 4 => return Err(WANTED),
        [day, month, year] if named(month).is_some() => (year, month, day),
        [month, day, year] if named(month).is_some() => (year, month, day),
        [first, second, year] => match order {
            Some(DateOrder::Dmy) => (year, second, first),
            Some(DateOrder::Mdy) => (year, first, second),
            None => return Err("a date that starts with its year; set --date-order dmy or mdy"),
        },
        _ => return Err(WANTED),
    };
    match (year.parse::<u16>(), named(month).or(month.parse().ok()), day.parse::<u8>()) {
        (Ok(year), Some(month), Ok(day)) => Ok(format!("{year:04}-{month:02}-{day:02}")),
        _ => Err(WANTED),
    }
}
