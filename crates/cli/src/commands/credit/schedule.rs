//! The output view of a repayment schedule.

use app::output::{Paint, Show};
use comfy_table::{CellAlignment, Table, presets};
use ledger::Currency;
use products::BusinessDate;
use products::credit::{AnnualRate, Period};
use serde::Serialize;

use crate::commands::views::Amount;

#[derive(Debug, Serialize)]
pub(super) struct ScheduleView {
    periods: Vec<PeriodView>,
    total: Sums,
    apr_simple_percent: String,
    apr_compound_percent: String,
}

#[derive(Debug, Serialize)]
struct PeriodView {
    number: u16,
    due_date: BusinessDate,
    #[serde(flatten)]
    sums: Sums,
}

#[derive(Debug, Serialize)]
struct Sums {
    principal: Amount,
    interest: Amount,
    fee: Amount,
    payment: Amount,
}

impl Sums {
    fn of(periods: &[Period], currency: Currency) -> Self {
        let sum = |part: fn(&Period) -> u64| {
            Amount::new(periods.iter().map(part).fold(0, i64::saturating_add_unsigned), currency)
        };
        Self {
            principal: sum(|period| period.principal),
            interest: sum(|period| period.interest),
            fee: sum(|period| period.fee),
            payment: sum(Period::payment),
        }
    }

    fn row(&self, head: [String; 2]) -> Vec<String> {
        let amounts = [self.principal, self.interest, self.fee, self.payment];
        head.into_iter().chain(amounts.map(|amount| amount.to_string())).collect()
    }
}

impl ScheduleView {
    pub(super) fn new(periods: &[Period], rate: AnnualRate, currency: Currency) -> Self {
        let view = |(number, &period): (u16, &Period)| PeriodView {
            number,
            due_date: period.due,
            sums: Sums::of(&[period], currency),
        };
        Self {
            periods: (1..).zip(periods).map(view).collect(),
            total: Sums::of(periods, currency),
            apr_simple_percent: rate.simple_percent.to_string(),
            apr_compound_percent: rate.compound_percent.to_string(),
        }
    }
}

impl Show for ScheduleView {
    fn text(&self, paint: Paint) -> String {
        let mut table = Table::new();
        table.load_style(presets::NOTHING);
        table.set_header(["period", "due", "principal", "interest", "fee", "payment"]);
        for PeriodView { number, due_date, sums } in &self.periods {
            table.add_row(sums.row([number.to_string(), due_date.to_string()]));
        }
        table.add_row(self.total.row(["total".to_owned(), String::new()]));
        table.column_iter_mut().for_each(|column| column.set_cell_alignment(CellAlignment::Right));
        let simple = format!("annual rate {}%", self.apr_simple_percent);
        format!("{table}\n{} ({}% compounded)", paint.bold(&simple), self.apr_compound_percent)
    }
}
