//! The portfolio report. A shard produces one row per line, and the rows are summed by product.
//!
//! A row shows the line as stored, not as of today, so the sums match the receivable accounts.

use std::collections::BTreeMap;

use ledger::{Order, Time};
use products::BusinessDate;
use products::credit::order::Body;

use crate::proto::v1::PortfolioRow;

macro_rules! figures {
    ($($name:ident)*) => {
        /// A row's numbers with their field names, in the order of the report.
        #[must_use]
        pub fn figures(row: &PortfolioRow) -> Vec<(&'static str, i64)> {
            vec![$((stringify!($name), row.$name)),*]
        }

        const fn add(sum: &mut PortfolioRow, row: &PortfolioRow) {
            $(sum.$name = sum.$name.saturating_add(row.$name);)*
        }
    };
}

figures! {
    lines lines_with_debt lines_overdue principal_minor interest_minor fees_minor outstanding_minor
    current_minor overdue_1_to_30_minor overdue_31_to_60_minor overdue_61_to_90_minor overdue_over_90_minor
    past_due_minor due_in_7_days_minor due_in_30_days_minor due_in_90_days_minor
    interest_income_minor fee_income_minor penalty_income_minor written_off_minor
}

/// Adds up the rows of each product and currency, and sorts them by both.
pub fn sum_by_product(rows: impl IntoIterator<Item = PortfolioRow>) -> Vec<PortfolioRow> {
    let mut sums = BTreeMap::new();
    for row in rows {
        let key = (row.product.clone(), row.currency_code.clone());
        sums.entry(key).and_modify(|sum| add(sum, &row)).or_insert(row);
    }
    sums.into_values().collect()
}

/// The row of one line. `None` if the order is not a line.
#[must_use]
pub fn portfolio_row(order: &Order, now: Time) -> Option<PortfolioRow> {
    let (body, today) = (Body::read(order)?, BusinessDate::at(now));
    let (line, owed, earned) = (&body.line, order.receivables(), body.earned());
    let minor = |amount: u64| i64::try_from(amount).unwrap_or(i64::MAX);
    let late = line.overdue_since().map(|due| today.days_since(due));
    let aged = |is_in_bucket: bool| if is_in_bucket { minor(owed.total()) } else { 0 };
    let coming = line.coming_due();
    let due_in = |days| {
        let soon = coming.iter().filter(|(due, _)| *due <= today.plus_days(days));
        minor(soon.map(|(_, amount)| *amount).fold(0, u64::saturating_add))
    };
    Some(PortfolioRow {
        product: body.product.clone(),
        currency_code: order.currency.code().to_owned(),
        lines: 1,
        lines_with_debt: (owed.total() > 0).into(),
        lines_overdue: late.is_some().into(),
        principal_minor: minor(owed.principal),
        interest_minor: minor(owed.interest),
        fees_minor: minor(owed.fees),
        outstanding_minor: minor(owed.total()),
        current_minor: aged(late.is_none()),
        overdue_1_to_30_minor: aged(matches!(late, Some(..=30))),
        overdue_31_to_60_minor: aged(matches!(late, Some(31..=60))),
        overdue_61_to_90_minor: aged(matches!(late, Some(61..=90))),
        overdue_over_90_minor: aged(matches!(late, Some(91..))),
        past_due_minor: minor(line.past_due()),
        due_in_7_days_minor: due_in(7),
        due_in_30_days_minor: due_in(30),
        due_in_90_days_minor: due_in(90),
        interest_income_minor: earned.interest,
        fee_income_minor: earned.fees,
        penalty_income_minor: earned.penalties,
        written_off_minor: earned.lost,
    })
}
