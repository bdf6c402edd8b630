//! A table of payments, in two passes. The first finds the decimal mark and the last row; the second reads the amounts.

use std::ops::ControlFlow;

use app::exit::Failure;
use ledger::{Amount, Currency};
use rust_decimal::Decimal;

use crate::amount::{AmountReader, Readings, is_digits};
use crate::bad_row::{BadRow, ColumnName, shown};
use crate::options::{DecimalMark, Delimiter, HiddenRows, TotalsRow};
use crate::reader::{Format, Table};
use crate::record::{Record, fold, is_scientific};
use crate::totals::{Largest, Subtotals, is_label, mentions_a_total, names_a_total};

/// Whether the text's bytes are also common characters of GB18030, which are two bytes from 0xA1 on, and it is no Latin word.
fn could_be_chinese(text: &str) -> bool {
    let others = || text.chars().filter(|it| !it.is_ascii());
    let is_latin = || {
        text.contains(|it: char| it.is_ascii_lowercase())
            && others().all(|it| matches!(it, '\u{c0}'..='\u{17f}'))
    };
    !text.is_ascii()
        && others().all(|it| it.len_utf8() == 2 && u32::from(it) % 64 > 32)
        && !is_latin()
}

/// Where a table has its payments.
#[derive(Clone, Debug)]
pub struct PaymentColumns {
    pub amount: ColumnName,
    /// The columns that name accounts or rows. A payment has all of them filled.
    pub names: Vec<ColumnName>,
    pub currency: Currency,
    /// Whether the caller would notice a totals row that was mistaken for a payment, for example by
    /// checking the sum.
    pub is_sum_checked: bool,
    /// Whether the caller pays the good rows of a file that has bad ones.
    pub skips_bad_rows: bool,
}

#[derive(Clone, Copy, Debug)]
pub struct Payment {
    pub amount: Amount,
    /// How many decimals it was written with.
    pub decimals: u32,
    /// The file's decimal mark, if it is known.
    pub mark: Option<DecimalMark>,
}

/// Folded titles of a column of currencies.
const CURRENCY_TITLES: [&str; 7] =
    ["currency", "currency code", "currency_code", "ccy", "币种", "币别", "货币"];

impl Table<'_> {
    /// The columns whose title says that they hold a currency.
    pub fn currency_columns(&self) -> Vec<ColumnName> {
        let titled = self.titles().iter().zip(1..);
        let found = titled.filter(|(title, _)| CURRENCY_TITLES.contains(&fold(title).as_str()));
        found.map(|(title, number)| ColumnName { number, name: Some(title.clone()) }).collect()
    }

    /// Reads every row except a totals row and the notes below it, and returns a description of
    /// what was detected. The totals row is checked last, so pay nothing before this returns.
    ///
    /// # Errors
    /// When the file is ambiguous, its totals row is wrong, or `visit` fails.
    pub fn payments(
        &self,
        columns: &PaymentColumns,
        mut visit: impl FnMut(&Record, Result<Payment, BadRow>) -> Result<(), Failure>,
    ) -> Result<String, Failure> {
        let survey = Survey::of(self, columns)?;
        let mut detected = self.to_string();
        if self.header_row() > 0 {
            detected.push_str(&format!(", header in row {}", self.header_row()));
        }
        if let Some(mark) = survey.mark {
            detected.push_str(&format!(", decimal {}", mark.name()));
        }
        let mut above = Above { rows: 0, sum: Some(Decimal::ZERO), filled_min: usize::MAX };
        let may_have_totals = self.options.totals_row != Some(TotalsRow::No);
        // `group` is the sum since the last subtotal.
        let (mut largest, mut group, mut group_rows) = (Largest::default(), Decimal::ZERO, 0_u64);
        if survey.hidden_rows > 0 {
            detected.push_str(&format!(", hidden rows skipped: {}", survey.hidden_rows));
        }
        let (mut subtotals, mut is_below_totals) = (Subtotals::default(), false);
        self.rows(|record| {
            if survey.is_left_out(&record)? || is_below_totals && survey.is_note(&record) {
                return Ok(());
            }
            if survey.is_zero(&record) {
                return visit(&record, Err(BadRow::Zero(columns.amount.clone())));
            }
            if record.row == survey.last_row && survey.is_totals_row(&record, &above)? {
                detected.push_str(&format!(", totals in row {}", record.row));
                (largest, is_below_totals) = (Largest::default(), true);
                return Ok(());
            }
            let value = survey.value(&record);
            above.rows = above.rows.saturating_add(1);
            above.filled_min = above.filled_min.min(record.filled());
            above.sum = above.sum.and_then(|sum| sum.checked_add(*value.as_ref().ok()?));
            let number = value.as_ref().ok().copied();
            let is_group_sum = may_have_totals && group_rows > 1 && number == Some(group);
            let mentioned =
                || survey.label_cells(&record).find(|cell| is_group_sum && mentions_a_total(cell));
            if let Some(label) = survey.label(&record).or_else(mentioned) {
                (above.sum, group, group_rows) = (None, Decimal::ZERO, 0);
                let uncalculated = value.err().filter(|why| matches!(why, BadRow::Uncalculated(_)));
                return visit(&record, Err(uncalculated.unwrap_or(BadRow::Subtotal(shown(label)))));
            }
            group = group.saturating_add(number.unwrap_or_default());
            group_rows = group_rows.saturating_add(1);
            let payment = survey.payment(&record, value);
            largest.observe(&record, number, payment.is_ok());
            subtotals.observe(record.row, number.unwrap_or_default());
            visit(&record, payment)
        })?;
        if may_have_totals
            && !columns.is_sum_checked
            && let Some((row, cause)) =
                largest.suspect(columns.skips_bad_rows).or_else(|| subtotals.suspect())
        {
            return Err(self.source.error_at(
                row,
                cause,
                "remove the row; if it is a payment, use --totals-row no",
            ));
        }
        Ok(detected)
    }
}

/// The rows read so far.
struct Above {
    rows: u64,
    /// `None` after an amount that cannot be read. That row is reported instead of a wrong total.
    sum: Option<Decimal>,
    filled_min: usize,
}

/// What the first pass found.
struct Survey<'a> {
    table: &'a Table<'a>,
    columns: &'a PaymentColumns,
    amounts: AmountReader,
    /// The columns that state a row's currency, although the caller names one for the whole file.
    currencies: Vec<ColumnName>,
    mark: Option<DecimalMark>,
    /// Fields of the narrowest row that reaches the amount.
    fields_min: usize,
    /// The last row that could be a total.
    last_row: u64,
    hidden_rows: u64,
}

impl<'a> Survey<'a> {
    fn of(table: &'a Table<'a>, columns: &'a PaymentColumns) -> Result<Self, Failure> {
        let amounts = AmountReader::new(columns.currency);
        let mut survey = Self {
            table,
            columns,
            amounts,
            currencies: table.currency_columns(),
            mark: table.options.decimal,
            fields_min: usize::MAX,
            last_row: 0,
            hidden_rows: 0,
        };
        let (mut has_point, mut has_comma, mut ambiguous) = (false, false, None);
        table.format.read(table.source, &mut |record| {
            if record.row <= table.header_row() {
                return survey.check_title_row(&record).map(ControlFlow::Continue);
            }
            if survey.is_left_out(&record)? {
                survey.hidden_rows = survey.hidden_rows.saturating_add(record.is_hidden.into());
                return Ok(ControlFlow::Continue(()));
            }
            if !survey.is_note(&record) && !survey.is_zero(&record) {
                survey.last_row = record.row;
            }
            if record.cells.len() >= columns.amount.number {
                survey.fields_min = survey.fields_min.min(record.cells.len());
            }
            // In a row with shifted fields, the amount's column holds something else.
            if survey.check_fields(&record).is_err() {
                return Ok(ControlFlow::Continue(()));
            }
            survey.check_encoding(&record)?;
            let Readings { point, comma } = survey.readings(&record);
            match (point, comma) {
                (Some(_), None) => has_point = true,
                (None, Some(_)) => has_comma = true,
                (Some(point), Some(comma)) if point != comma && ambiguous.is_none() => {
                    ambiguous = Some(survey.ambiguity(&record, point, comma));
                }
                _ => {}
            }
            Ok(ControlFlow::Continue(()))
        })?;
        if let Some(failure) = ambiguous.filter(|_| survey.mark.is_none() && has_point == has_comma)
        {
            return Err(failure);
        }
        let seen =
            has_point.then_some(DecimalMark::Point).or(has_comma.then_some(DecimalMark::Comma));
        survey.mark = survey.mark.or(seen);
        Ok(survey)
    }

    /// Whether the row is hidden and to be skipped, or holds only formulas of columns that are not used.
    fn is_left_out(&self, record: &Record) -> Result<bool, Failure> {
        let mut used = self.columns.names.iter().chain([&self.columns.amount]);
        if record.fault.is_none()
            && record.filled() == 0
            && !used.any(|column| record.is_uncalculated(column))
        {
            return Ok(true);
        }
        match self.table.options.hidden_rows {
            None if record.is_hidden => Err(self.table.source.error_at(
                record.row,
                "the row is hidden or filtered out",
                "use --hidden-rows skip to leave such rows out, or --hidden-rows pay to pay them",
            )),
            choice => Ok(record.is_hidden && choice == Some(HiddenRows::Skip)),
        }
    }

    /// Whether the row is a note such as `Approved by:`, and cannot be a mistyped payment.
    fn is_note(&self, record: &Record) -> bool {
        let PaymentColumns { amount, names, .. } = self.columns;
        let is_caption = |column: &ColumnName| record.cell(column.index()).contains([':', '：']);
        let has_digits = record.cell(amount.index()).contains(char::is_numeric);
        (is_caption(amount) || !has_digits && !record.is_uncalculated(amount))
            && (!self.is_complete(record) || names.iter().any(is_caption))
            && record.fault.is_none()
    }

    /// Whether the row pays nothing, and is not a total.
    fn is_zero(&self, record: &Record) -> bool {
        let has_other_digits =
            record.cell(self.columns.amount.index()).contains(|c| matches!(c, '1'..='9'));
        let reads_as_zero =
            |Readings { point, comma }| point.or(comma).is_some_and(|it| it.is_zero());
        !has_other_digits
            && reads_as_zero(self.readings(record))
            && self.check_fields(record).is_ok()
            && self.label(record).is_none()
    }

    fn ambiguity(&self, record: &Record, point: Decimal, comma: Decimal) -> Failure {
        let column = &self.columns.amount;
        let found = shown(record.cell(column.index()));
        let cause = format!(
            "{column} is `{found}`, which is ambiguous, and no other amount decides the decimal mark"
        );
        let remedy =
            format!("use --decimal point to read {point}, or --decimal comma to read {comma}");
        self.table.source.error_at(record.row, cause, remedy)
    }

    /// Sorting can move the header below payments, which must not be skipped as titles.
    fn check_title_row(&self, record: &Record) -> Result<(), Failure> {
        let Readings { point, comma } = self.readings(record);
        let header = self.table.header_row();
        if record.row < header && point.or(comma).is_some() && self.is_complete(record) {
            let cause =
                format!("this looks like a payment, but it is above the header in row {header}");
            return Err(self.table.source.error_at(
                record.row,
                cause,
                "move the header up, or remove the row",
            ));
        }
        Ok(())
    }

    /// Refuses a name that the default encoding may have garbled, because it would pay another account.
    fn check_encoding(&self, record: &Record) -> Result<(), Failure> {
        let is_named =
            self.table.options.encoding.is_some() || self.table.assumed_encoding().is_none();
        let mut names = self.columns.names.iter().filter(|_| !is_named);
        let Some(column) = names.find(|it| could_be_chinese(record.cell(it.index()))) else {
            return Ok(());
        };
        let found = shown(record.cell(column.index()));
        Err(self.table.source.error_at(
            record.row,
            format!("{column} is `{found}` in UTF-8, and Chinese text in GB18030"),
            "pass --encoding gb18030 for a file from Chinese Excel, or else --encoding utf-8",
        ))
    }

    fn readings(&self, record: &Record) -> Readings {
        let readings = self.amounts.read(record.with_units(&self.columns.amount));
        let is_number = record.is_number(&self.columns.amount);
        if is_number { Readings { comma: readings.point, ..readings } } else { readings }
    }

    fn value(&self, record: &Record) -> Result<Decimal, BadRow> {
        self.check_fields(record)?;
        let text = record.text(&self.columns.amount)?;
        let Readings { point, comma } = self.readings(record);
        let mark = self.mark.unwrap_or(DecimalMark::Point);
        let value = if mark == DecimalMark::Point { point } else { comma };
        value.ok_or_else(|| {
            let column = self.columns.amount.clone();
            let found = shown(record.with_units(&column));
            match point.or(comma) {
                Some(_) => BadRow::OtherMark { column, found, mark: mark.name() },
                None if is_scientific(text) => BadRow::Rounded { column, found },
                None => BadRow::NoAmount { column, found, currency: self.columns.currency.code() },
            }
        })
    }

    /// A delimiter inside an unquoted value shifts the fields, so that `1,234.50` would pay 1.
    fn check_fields(&self, record: &Record) -> Result<(), BadRow> {
        record.fault.clone().map_or(Ok(()), Err)?;
        let Format::Text(dialect) = self.table.format else { return Ok(()) };
        let (titles, found) = (self.table.titles(), record.cells.len());
        let is_wider = found > self.fields_min;
        // Some exports end every row with a delimiter.
        let mut extra = record.cells.iter().skip(titles.len());
        if !titles.is_empty() && extra.any(|cell| is_wider || !cell.is_empty()) {
            return Err(BadRow::ExtraFields { found, titles: titles.len() });
        }
        let column = &self.columns.amount;
        let (amount, next) = (record.cell(column.index()), record.cell(column.number));
        let is_used = self.columns.names.iter().any(|name| name.index() == column.number);
        if dialect.delimiter != Delimiter::Comma
            || amount.is_empty()
            || !next.starts_with(|c: char| c.is_ascii_digit())
        {
            return Ok(());
        }
        let joined = format!("{amount},{next}");
        let Readings { point, comma } = self.amounts.read(&joined);
        let is_unexplained = match titles.get(column.number) {
            Some(title) => title.is_empty() || found > titles.len(),
            None => !is_used && !is_digits(next),
        };
        if (point.is_some() || comma.is_some() && next.len() <= 2) && (is_wider || is_unexplained) {
            return Err(BadRow::SplitAmount { column: column.clone(), found: shown(&joined) });
        }
        Ok(())
    }

    fn payment(&self, record: &Record, value: Result<Decimal, BadRow>) -> Result<Payment, BadRow> {
        let value = value?;
        self.columns.names.iter().try_for_each(|column| record.check_name(column))?;
        let (column, currency) = (|| self.columns.amount.clone(), self.columns.currency);
        let is_other = |it: &&ColumnName| !self.amounts.is_own_unit(record.cell(it.index()));
        if let Some(other) = self.currencies.iter().find(is_other) {
            return Err(BadRow::OtherCurrency {
                column: other.clone(),
                found: shown(record.cell(other.index())),
                currency: currency.code(),
            });
        }
        let (decimals, allowed) = (value.scale(), currency.exponent());
        if value.is_sign_negative() {
            return Err(BadRow::Negative(column()));
        }
        if value.normalize().scale() > allowed {
            return Err(BadRow::Decimals { column: column(), found: decimals, allowed });
        }
        let amount = Amount::from_decimal(value, currency)
            .map_err(|_| BadRow::TooLarge { column: column(), currency })?;
        Ok(Payment { amount, decimals, mark: self.mark })
    }

    fn is_complete(&self, record: &Record) -> bool {
        self.columns.names.iter().all(|column| !record.cell(column.index()).is_empty())
    }

    /// The word that marks the row as a total, in its first filled cell or in place of a name.
    fn label<'r>(&self, record: &'r Record) -> Option<&'r str> {
        if self.table.options.totals_row == Some(TotalsRow::No) {
            return None;
        }
        let names = self.columns.names.len();
        let mut cells = self.label_cells(record).enumerate();
        cells.find_map(|(index, cell)| {
            if index < names { names_a_total(cell) } else { is_label(cell) }.then_some(cell)
        })
    }

    /// The row's names, and then its first filled cell.
    fn label_cells<'r>(&self, record: &'r Record) -> impl Iterator<Item = &'r str> {
        let first = record.cells.iter().map(String::as_str).find(|cell| !cell.is_empty());
        self.columns.names.iter().map(|column| record.cell(column.index())).chain(first)
    }

    /// Decides whether the last row is a total, and checks it if so.
    fn is_totals_row(&self, record: &Record, above: &Above) -> Result<bool, Failure> {
        let Ok(value) = self.value(record) else { return Ok(false) };
        let (source, is_sum) = (self.table.source, above.sum == Some(value));
        let is_labelled = self.label(record).is_some();
        let is_total = match self.table.options.totals_row {
            Some(answer) => answer == TotalsRow::Yes,
            None if self.is_complete(record) => {
                // Among very few rows, a sum such as 1 + 2 = 3 is likely to be chance.
                let stands_out =
                    above.rows > 2 || above.rows > 1 && record.filled() < above.filled_min;
                if is_labelled || is_sum && stands_out && !self.columns.is_sum_checked {
                    let cause =
                        if is_sum { "the sum of the others" } else { "labelled as a total" };
                    let cause =
                        format!("the last row is {cause}, but it is filled in like a payment");
                    let remedy =
                        "use --totals-row yes to leave it out, or --totals-row no to pay it";
                    return Err(source.error_at(record.row, cause, remedy));
                }
                false
            }
            None => is_labelled || record.filled() == 1 || is_sum && above.rows > 2,
        };
        if let Some(sum) = above.sum.filter(|_| is_total && !is_sum) {
            let cause =
                format!("the totals row says {value}, but the rows above it add up to {sum}");
            let remedy = match self.hidden_rows {
                0 => "correct the amounts or the total",
                _ => {
                    "hidden rows were skipped; leave them out of the total, as SUBTOTAL(109, …) does"
                }
            };
            return Err(source.error_at(record.row, cause, remedy));
        }
        Ok(is_total)
    }
}
