//! The table of running loans that `paycore credit import` reads.

use std::collections::BTreeMap;

use app::exit::Failure;
use client::Currency;
use client::credit::{DayCount, Instalments};
use client::lending::ImportLoanRequest;
use products::credit::PERIODS_MAX;
use products::{BusinessDate, Rate};
use spreadsheet::{
    BadRow, ColumnName, DateOrder, Layout, Payment, PaymentColumns, Record, Source, Table, fold,
    plain, shown,
};

use super::import::Args;
use crate::commands::context::{CliContext, read_currency};

/// The loans of a file are kept in memory between its check and its import.
const ROWS_MAX: usize = 200_000;
const FILE_BYTES_MAX: u64 = 256 << 20;

/// How many bad rows are described. The rest are only counted.
const BAD_ROWS_SHOWN: usize = 100;

const REQUIRED: [&str; 7] =
    ["loan_id", "account", "principal", "periods", "model", "start_date", "paid_periods"];
const OPTIONAL: [&str; 6] = ["rate", "day_count", "bill_day", "arrears", "penalties", "product"];

pub(super) struct Loan {
    pub(super) row: u64,
    pub(super) request: ImportLoanRequest,
    /// The ids that other encodings make of its bytes.
    pub(super) other_ids: Vec<String>,
    /// The approximate start of its first unpaid period.
    pub(super) unpaid_from: Option<BusinessDate>,
}

/// The first bad rows of a file, and their total count.
#[derive(Default)]
pub(super) struct BadRows {
    pub(super) first: BTreeMap<u64, String>,
    pub(super) count: usize,
}

impl BadRows {
    pub(super) fn add(&mut self, row: u64, why: String) {
        self.count = self.count.saturating_add(1);
        self.first.insert(row, why);
        if self.first.len() > BAD_ROWS_SHOWN {
            self.first.pop_last();
        }
    }
}

struct Columns<'a> {
    required: [ColumnName; 7],
    optional: [Option<ColumnName>; 6],
    currency: Currency,
    product: &'a str,
    due_after_days: u32,
    date_order: Option<DateOrder>,
}

/// Reads every row. A row is either a loan, or added to the bad rows.
pub(super) fn read(
    args: &Args,
    context: &CliContext<'_>,
    bad: &mut BadRows,
) -> Result<Vec<Loan>, Failure> {
    let (screen, source) = (context.screen(), Source::open(&args.file, FILE_BYTES_MAX)?);
    let table = Table::open(&source, &args.format, &Layout::titled(&REQUIRED))?;
    let columns = Columns::find(&table, args)?;
    check_titles(&table, &source, &args.ignored_columns)?;
    table.check_sheets()?;
    let [id, account, principal, ..] = columns.required.clone();
    // A totals row has no start date, so it cannot be mistaken for a loan.
    let wanted = PaymentColumns {
        amount: principal,
        names: vec![id, account.clone()],
        currency: columns.currency,
        is_sum_checked: true,
        skips_bad_rows: false,
    };
    let (mut loans, mut rows_by_id) = (Vec::new(), BTreeMap::new());
    let detected = table.payments(&wanted, |record, principal| {
        if loans.len().saturating_add(bad.count) >= ROWS_MAX {
            let cause = format!("the file has more than {ROWS_MAX} loans");
            return Err(source.error_at(record.row, cause, "split the file"));
        }
        let mut loan = match principal.and_then(|principal| columns.loan(record, principal)) {
            Ok(loan) => loan,
            Err(why) => {
                bad.add(record.row, why.to_string());
                return Ok(());
            }
        };
        let written = record.text(&columns.required[0]).unwrap_or_default();
        loan.other_ids = table.other_readings(written).iter().map(|id| plain(id)).collect();
        let ImportLoanRequest { loan_id, account: wallet, .. } = &mut loan.request;
        let first = *rows_by_id.entry(loan_id.clone()).or_insert(loan.row);
        if first != loan.row {
            bad.add(loan.row, format!("the loan `{}` is in row {first} too", shown(loan_id)));
        } else if !table.is_traceable(written) {
            let why = "a `loan_id` that is not ASCII could be imported again from this encoding; save the file as UTF-8";
            bad.add(loan.row, why.to_owned());
        } else if let Some(found) = context.find_account(wallet)? {
            *wallet = wire::convert::account_name(found);
            loans.push(loan);
        } else {
            bad.add(loan.row, record.wrong(&account, "an account's id or alias").to_string());
        }
        Ok(())
    })?;
    if loans.is_empty() && bad.count == 0 {
        return Err(source.error("the file has no loans", "add a row for each below the header"));
    }
    screen.say(format_args!("read as {detected}"));
    Ok(loans)
}

/// Refuses a column that is not understood. If it was meant as an optional one, the loans would get that one's default for good.
fn check_titles(table: &Table<'_>, source: &Source<'_>, ignored: &[String]) -> Result<(), Failure> {
    let currencies = table.currency_columns().into_iter().filter_map(|column| column.name);
    let own = REQUIRED.into_iter().chain(OPTIONAL).chain([""]).map(str::to_owned);
    let known: Vec<_> = own.chain(currencies).chain(ignored.to_vec()).map(|it| fold(&it)).collect();
    let Some(title) = table.titles().iter().find(|title| !known.contains(&fold(title))) else {
        return Ok(());
    };
    Err(source.error(
        format!("the column `{}` is not known", shown(title)),
        format!(
            "rename it to one of {}, or pass --ignore-column with its title",
            OPTIONAL.join(", ")
        ),
    ))
}

impl<'a> Columns<'a> {
    fn find(table: &Table<'_>, args: &'a Args) -> Result<Self, Failure> {
        let [id, account, principal, periods, model, start, paid] =
            REQUIRED.map(|title| table.column(title));
        let required = [id?, account?, principal?, periods?, model?, start?, paid?];
        REQUIRED.iter().chain(&OPTIONAL).try_for_each(|title| table.check_title(title))?;
        Ok(Self {
            required,
            optional: OPTIONAL.map(|title| table.column(title).ok()),
            currency: read_currency(&args.currency)?,
            product: &args.product,
            due_after_days: args.due_after_days,
            date_order: args.date_order,
        })
    }

    fn loan(&self, record: &Record, principal: Payment) -> Result<Loan, BadRow> {
        let [id, account, _, _, _, start, paid] = &self.required;
        let [_, _, bill_day, arrears, penalties, product] = self.filled(record);
        let amount = |column| {
            let minor = record.amount(column, self.currency, principal.mark)?;
            Ok::<_, BadRow>(minor.cast_signed())
        };
        let date = record.date(start, self.date_order)?.parse::<BusinessDate>();
        let date = date.map_err(|_| record.wrong(start, "a day of the calendar"))?;
        let paid_periods = record.count(paid)?;
        let request = ImportLoanRequest {
            account: record.text(account)?.to_owned(),
            product: product.map_or(Ok(self.product), |it| record.text(it))?.to_owned(),
            loan_id: plain(record.text(id)?),
            amount: Some(
                client::Money { amount: principal.amount, currency: self.currency }.into(),
            ),
            instalments: Some(self.instalments(record)?.into()),
            start_date: date.to_string(),
            bill_day: bill_day.map_or(Ok(date.day_of_month().into()), |it| record.count(it))?,
            paid_periods,
            arrears_minor: arrears.map(amount).transpose()?,
            penalties_minor: penalties.map_or(Ok(0), amount)?,
            validate_only: false,
            due_after_days: self.due_after_days,
        };
        let unpaid_from = date.plus_months(paid_periods.cast_signed());
        Ok(Loan { other_ids: Vec::new(), row: record.row, request, unpaid_from })
    }

    fn filled(&self, record: &Record) -> [Option<&ColumnName>; 6] {
        self.optional.each_ref().map(|column| column.as_ref().filter(|it| record.is_filled(it)))
    }

    fn instalments(&self, record: &Record) -> Result<Instalments, BadRow> {
        let ([_, _, _, periods, model, ..], [rate, day_count, ..]) =
            (&self.required, self.filled(record));
        let count = u16::try_from(record.count(periods)?).ok();
        let count = count.filter(|count| (1..=PERIODS_MAX).contains(count));
        let count = count.ok_or_else(|| record.wrong(periods, "1 to 360"))?;
        let ppm = |column| {
            let rate = Rate::from_decimal(record.percent(column)?);
            rate.map(Rate::ppm)
                .map_err(|_| record.wrong(column, "0% to 100% with at most four decimals"))
        };
        let name = fold(record.text(model)?).replace([' ', '_'], "-");
        let plan = match (name.as_str(), rate.map(ppm).transpose()?) {
            ("listed", None) => Instalments::listed(count),
            ("flat-fee", Some(ppm)) => Instalments::flat_fee(count, ppm),
            ("annuity" | "等额本息", Some(ppm)) => Instalments::annuity(count, ppm),
            ("equal-principal" | "等额本金", Some(ppm)) => {
                Instalments::equal_principal(count, ppm)
            }
            _ => {
                let wanted =
                    "flat-fee, annuity or equal-principal with a `rate`, or listed without one";
                return Err(record.wrong(model, wanted));
            }
        };
        let Some(column) = day_count else { return Ok(plan) };
        match fold(record.text(column)?).as_str() {
            "30/360" => Ok(plan),
            "actual/365" => Ok(plan.with_day_count(DayCount::Actual365)),
            "actual/actual" => Ok(plan.with_day_count(DayCount::ActualActual)),
            _ => Err(record.wrong(column, "30/360, actual/365 or actual/actual")),
        }
    }
}
