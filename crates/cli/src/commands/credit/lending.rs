//! The lender's commands over all lines: the portfolio report, the work lists and the import.

use app::exit::Failure;
use app::output::one_line;
use client::lending::{LendingWorkItem, LendingWorkKind, PortfolioRow, figures};
use client::{Client, Currency, Error, ListQuery};
use comfy_table::{CellAlignment, Table, presets};
use serde_json::json;
use transcode::to_json;
use wire::limits::PAGE_SIZE_MAX;
use wire::spreadsheet::text_cell;

use super::import;
use super::read::ask;
use crate::commands::api_view::{View, field, money};
use crate::commands::context::CliContext;
use crate::commands::tables::when;

#[derive(Debug, clap::Subcommand)]
pub(super) enum Command {
    /// Report outstanding credit, its ageing, what falls due, income and write-offs by product
    #[command(after_help = "Example:\n  paycore credit portfolio --csv")]
    Portfolio {
        /// Print CSV, with a row for each product and currency
        #[arg(long)]
        csv: bool,
    },
    /// List what waits for the lender, the earliest deadline first
    #[command(after_help = "Example:\n  paycore credit work overdue --min-days 30")]
    Work {
        /// The list [default: all but recoveries]
        #[arg(value_enum)]
        list: Option<WorkList>,
        /// Leave out overdue lines that are fewer days overdue
        #[arg(long, value_name = "N", default_value_t = 0)]
        min_days: u32,
        /// Maximum number of results
        #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=100_000))]
        limit: u32,
    },
    Import(import::Args),
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum WorkList {
    /// Applications that were referred to the lender
    Applications,
    /// Lines with an overdue bill
    Overdue,
    /// Open disputes of purchases
    Disputes,
    /// Open requests for restructuring
    Requests,
    /// Open appeals against incidents of a Pay Score
    Appeals,
    /// Unpaid debt that was written off or settled for less
    Recoveries,
}

impl WorkList {
    /// The lists whose items wait for a decision.
    const WAITING: [Self; 5] =
        [Self::Applications, Self::Overdue, Self::Disputes, Self::Requests, Self::Appeals];

    const fn kind(self) -> LendingWorkKind {
        match self {
            Self::Applications => LendingWorkKind::Application,
            Self::Overdue => LendingWorkKind::Overdue,
            Self::Disputes => LendingWorkKind::Dispute,
            Self::Requests => LendingWorkKind::Restructuring,
            Self::Appeals => LendingWorkKind::Appeal,
            Self::Recoveries => LendingWorkKind::Recovery,
        }
    }
}

impl Command {
    pub(super) fn run(&self, context: &CliContext<'_>) -> Result<(), Failure> {
        let screen = context.screen();
        match self {
            Self::Portfolio { csv, .. } => {
                let rows = ask(context, async |client| client.portfolio().await)?;
                if *csv {
                    return csv_lines(&rows).try_for_each(|line| screen.line(&line));
                }
                screen.show(&portfolio(&rows))
            }
            Self::Work { list, min_days, limit, .. } => {
                let lists = if list.is_some() { list.as_slice() } else { &WorkList::WAITING };
                let (items, total) = ask(context, async |client| {
                    most_urgent(&client, lists, *min_days, *limit as usize).await
                })?;
                screen.show(&work(&items, total))
            }
            Self::Import(args) => import::run(args, context),
        }
    }
}

/// A row's figures under their titles. Amounts are in major units.
fn cells(row: &PortfolioRow) -> impl Iterator<Item = (&'static str, String)> {
    let currency = Currency::from_code(&row.currency_code).ok();
    figures(row).into_iter().map(move |(name, value)| {
        match (name.strip_suffix("_minor"), currency) {
            (Some(name), Some(currency)) => (name, currency.display(value.into()).to_string()),
            (name_of_amount, _) => (name_of_amount.unwrap_or(name), value.to_string()),
        }
    })
}

fn titles() -> Vec<&'static str> {
    cells(&PortfolioRow::default()).map(|(title, _)| title).collect()
}

fn csv_lines(rows: &[PortfolioRow]) -> impl Iterator<Item = String> {
    let line = |row: &PortfolioRow| {
        let values: Vec<_> = cells(row).map(|(_, value)| value).collect();
        format!("{},{},{}", text_cell(&row.product), row.currency_code, values.join(","))
    };
    [format!("product,currency,{}", titles().join(","))].into_iter().chain(rows.iter().map(line))
}

/// Products are columns, because there are fewer of them than figures.
fn portfolio(rows: &[PortfolioRow]) -> View {
    let mut lines: Vec<_> = titles().iter().map(|title| vec![title.replace('_', " ")]).collect();
    let mut header = vec![String::new()];
    for row in rows {
        header.push(format!("{} ({})", row.product, row.currency_code));
        lines.iter_mut().zip(cells(row)).for_each(|(line, (_, value))| line.push(value));
    }
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_header(header).add_rows(lines);
    table.column_iter_mut().skip(1).for_each(|it| it.set_cell_alignment(CellAlignment::Right));
    let text = if rows.is_empty() { "no credit lines".to_owned() } else { table.trim_fmt() };
    View { json: json!({ "data": rows.iter().map(to_json).collect::<Vec<_>>() }), text }
}

/// Reads whole lists. Returns the items with the earliest deadlines, and the total count.
async fn most_urgent(
    client: &Client,
    lists: &[WorkList],
    min_days: u32,
    limit: usize,
) -> Result<(Vec<LendingWorkItem>, usize), Error> {
    let (mut items, mut total) = (Vec::new(), 0_usize);
    for list in lists {
        let mut next = Some(String::new());
        while let Some(cursor) = next {
            let query = ListQuery::default().oldest_first().limit(PAGE_SIZE_MAX).cursor(cursor);
            let page = client.lending_work(list.kind(), min_days, &query).await?;
            total = total.saturating_add(page.items.len());
            items.extend(page.items);
            items.sort_by_key(|item| item.deadline_time.map(|time| time.seconds));
            items.truncate(limit);
            next = page.next_cursor;
        }
    }
    Ok((items, total))
}

fn work(items: &[LendingWorkItem], total: usize) -> View {
    let data: Vec<_> = items.iter().map(to_json).collect();
    let mut table = Table::new();
    let header = ["kind", "name", "amount", "since", "deadline", "detail"];
    table.load_style(presets::NOTHING).set_header(header);
    for (item, json) in items.iter().zip(&data) {
        let late = if item.is_late { " (late)" } else { "" };
        table.add_row([
            field(json, "kind").to_owned(),
            item.name.trim_start_matches("accounts/").to_owned(),
            money(item.amount.as_ref()),
            item.since_date.clone(),
            format!("{}{late}", when(item.deadline_time.as_ref())),
            match item.days_past_due {
                0 => one_line(&item.detail),
                days => format!("day {days}"),
            },
        ]);
    }
    let text = match total.saturating_sub(items.len()) {
        0 if items.is_empty() => "nothing is waiting".to_owned(),
        0 => table.trim_fmt(),
        more => format!("{}\nand {more} more; raise --limit to see them", table.trim_fmt()),
    };
    View { json: json!({ "data": data, "total": total }), text }
}
