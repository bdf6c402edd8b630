//! `paycore credit export`: all credit records, a page at a time.

use app::exit::Failure;
use app::output::Format;
use client::credit::{CreditMark, CreditReport, LineId, minor};
use client::{Client, ListQuery, TenantId};
use transcode::to_json;
use wire::spreadsheet::text_cell;

use crate::commands::api_view::field;
use crate::commands::context::CliContext;

/// The CSV has one row per mark, and each row starts with its line's current state.
const HEADER: &str = "line,as_of,state,currency,limit_minor,owed_minor,past_due_minor,days_past_due,\
    mark_date,mark,mark_amount_minor,mark_bill,mark_days_past_due,decision_id";

pub(super) async fn run(context: &CliContext<'_>) -> Result<(), Failure> {
    let (client, screen) = (context.connect().await?, context.screen());
    let (mut query, is_csv) =
        (ListQuery::default().oldest_first(), screen.format() == Format::Table);
    if is_csv {
        screen.line(HEADER)?;
    }
    loop {
        let page = client.credit_reports(&query).await?;
        for mut report in page.items {
            if report.has_older_marks {
                complete(&client, &mut report).await?;
            }
            let rows = if is_csv { rows(report) } else { vec![to_json(&report).to_string()] };
            rows.iter().try_for_each(|row| screen.line(row))?;
        }
        let Some(cursor) = page.next_cursor else { return Ok(()) };
        query = query.cursor(cursor);
    }
}

/// Fetches the rest of a credit record that did not fit in its report.
async fn complete(client: &Client, report: &mut CreditReport) -> Result<(), Failure> {
    let name = report.line.as_ref().map_or("", |line| &line.name);
    let line =
        LineId::read(name, TenantId(0).into()).map_err(|why| Failure::internal(why.to_string()))?;
    (report.marks, report.has_older_marks) = (Vec::new(), false);
    let mut cursor = Some(String::new());
    while let Some(next) = cursor {
        let page = client.credit_marks(&line, &ListQuery::default().cursor(next)).await?;
        report.marks.extend(page.items);
        cursor = page.next_cursor;
    }
    Ok(())
}

fn rows(report: CreditReport) -> Vec<String> {
    let line = report.line.unwrap_or_default();
    let json = to_json(&line);
    let currency = line.limit.as_ref().map_or("", |limit| &limit.currency_code);
    let [limit, owed, past_due] =
        [&line.limit, &line.owed, &line.past_due].map(|it| minor(it.as_ref()));
    let head = ["name", "date", "state"].map(|name| field(&json, name)).join(",");
    let head = format!("{head},{currency},{limit},{owed},{past_due},{}", line.days_past_due);
    let row = |mark: &CreditMark| {
        let (CreditMark { date, bill, days_past_due, .. }, json) = (mark, to_json(mark));
        let withdrawn = if mark.is_withdrawn { "_withdrawn" } else { "" };
        let kind = format!("{}{withdrawn}", field(&json, "kind"));
        let amount = minor(mark.corrected_amount.as_ref().or(mark.amount.as_ref()));
        format!(
            "{head},{date},{kind},{amount},{bill},{days_past_due},{}",
            text_cell(&mark.decision_id)
        )
    };
    report.marks.iter().rev().map(row).collect()
}
