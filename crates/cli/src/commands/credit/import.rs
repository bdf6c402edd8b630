//! `paycore credit import`: takes over running loans.
//!
//! The cluster checks every loan before any is imported. It also remembers each loan's id, so the
//! command keeps no state, and a run that was interrupted is finished by running it again.

use std::collections::BTreeMap;
use std::path::PathBuf;

use app::exit::Failure;
use client::credit::minor;
use client::lending::{ImportLoanRequest, ImportedLoan};
use client::{Client, Currency};
use futures::{StreamExt, stream};
use products::credit::line::PLANS_MAX;
use products::tables::CASH_LOAN;
use serde_json::json;
use spreadsheet::{DateOrder, Options};
use wire::convert::lending::LoanImport;

use super::loan_file::{self, BadRows, Loan};
use crate::commands::api_view::View;
use crate::commands::context::{CliContext, read_currency};
use crate::commands::views::Amount;

/// Calls in flight. Enough to share the log's syncs.
const CALLS_AT_ONCE: usize = 32;

/// Import running loans from a CSV or .xlsx file, without paying them out
///
/// The columns are loan_id, account, principal, periods, model, start_date and paid_periods, and optionally rate,
/// day_count, bill_day, arrears, penalties and product. Nothing is imported unless every row is good. A loan that was
/// imported before with the same figures is skipped, so it is safe to run the command again.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore credit import loans.csv --currency CNY --due-after-days 8 --dry-run"
)]
#[expect(clippy::doc_markdown, reason = "the text is the command's help")]
pub(super) struct Args {
    /// The table of loans
    #[arg(value_name = "FILE")]
    pub(super) file: PathBuf,
    /// ISO 4217 currency code of the amounts
    #[arg(long, value_name = "CODE")]
    pub(super) currency: String,
    /// The product of rows that name none
    #[arg(long, value_name = "NAME", default_value = CASH_LOAN)]
    pub(super) product: String,
    /// Days from the end of a period to its due date, by the loans' contracts. A product with another number takes no loan
    #[arg(long, value_name = "DAYS", default_value_t = 0)]
    pub(super) due_after_days: u32,
    /// How to read dates that end with the year, such as 01/02/2027
    #[arg(long, value_enum, value_name = "ORDER")]
    pub(super) date_order: Option<DateOrder>,
    /// Title of a column that is no part of a loan's terms. Repeat it for each
    #[arg(long = "ignore-column", value_name = "TITLE")]
    pub(super) ignored_columns: Vec<String>,
    /// Check the file and show its totals, but import nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    pub(super) format: Options,
}

#[derive(Default)]
struct Totals {
    new: usize,
    skipped: usize,
    principal: i64,
    arrears: i64,
}

impl Totals {
    fn add(&mut self, loan: &ImportedLoan) {
        if loan.already_imported {
            self.skipped = self.skipped.saturating_add(1);
            return;
        }
        self.new = self.new.saturating_add(1);
        self.principal = self.principal.saturating_add(minor(loan.principal.as_ref()));
        self.arrears = self.arrears.saturating_add(minor(loan.arrears.as_ref()));
    }

    fn view(&self, currency: Currency, is_dry_run: bool) -> View {
        let Self { new, skipped, .. } = *self;
        let [principal, arrears] =
            [self.principal, self.arrears].map(|it| Amount::new(it, currency));
        let verb = if is_dry_run { "would import" } else { "imported" };
        let loans = if new == 1 { "loan" } else { "loans" };
        let text = format!(
            "{verb} {new} {loans} · principal owed {principal} · arrears {arrears} · {skipped} imported before"
        );
        let json = json!({
            "dry_run": is_dry_run, "imported": new, "already_imported": skipped,
            "principal": principal, "arrears": arrears,
        });
        View { json, text }
    }
}

pub(super) fn run(args: &Args, context: &CliContext<'_>) -> Result<(), Failure> {
    let mut bad = BadRows::default();
    let loans = loan_file::read(args, context, &mut bad)?;
    let totals = app::block_on(async {
        let (client, mut totals) = (context.connect().await?, Totals::default());
        let new = check(&client, loans, &mut totals, &mut bad).await?;
        let lines = by_line(new, &mut bad);
        report(args, &bad, "nothing was imported")?;
        if !args.dry_run {
            totals = Totals { skipped: totals.skipped, ..Totals::default() };
            import(&client, lines, &mut totals, &mut bad).await?;
            report(args, &bad, &format!("{} other loans were imported", totals.new))?;
        }
        Ok::<_, Failure>(totals)
    })?;
    context.screen().show(&totals.view(read_currency(&args.currency)?, args.dry_run))
}

/// The loan, or what is wrong with its row. Any other error stops the command.
async fn send(
    client: &Client,
    request: ImportLoanRequest,
) -> Result<Result<ImportedLoan, String>, Failure> {
    let currency =
        request.amount.as_ref().and_then(|it| Currency::from_code(&it.currency_code).ok());
    match client.import_loan(request).await {
        Ok(loan) => Ok(Ok(loan)),
        Err(error) => {
            let is_rejected =
                matches!(error, client::Error::Rejected { .. } | client::Error::KeyInUse { .. });
            let failure = Failure::from(error).in_currency(currency);
            let is_rows = |code: &str| code == "INVALID_FIELD" || code.ends_with("_NOT_FOUND");
            if is_rejected || failure.code().is_some_and(is_rows) {
                return Ok(Err(failure.message().replace("due_after_days", "--due-after-days")));
            }
            Err(failure)
        }
    }
}

/// Returns the good loans that were not imported before.
async fn check(
    client: &Client,
    loans: Vec<Loan>,
    totals: &mut Totals,
    bad: &mut BadRows,
) -> Result<Vec<Loan>, Failure> {
    let checks = stream::iter(loans).map(async |loan| {
        let request = ImportLoanRequest { validate_only: true, ..loan.request.clone() };
        for loan_id in loan.other_ids.clone() {
            let answer = send(client, ImportLoanRequest { loan_id, ..request.clone() }).await;
            let is_unknown = match &answer {
                Ok(Ok(loan)) => !loan.already_imported,
                Ok(Err(why)) => !why.contains(LoanImport::CHANGED),
                Err(_) => false,
            };
            if !is_unknown {
                return (answer, loan);
            }
        }
        (send(client, request).await, loan)
    });
    let (mut checks, mut new) = (checks.buffered(CALLS_AT_ONCE), Vec::new());
    while let Some((answer, loan)) = checks.next().await {
        match answer? {
            Ok(checked) => {
                totals.add(&checked);
                new.extend((!checked.already_imported).then_some(loan));
            }
            Err(why) => bad.add(loan.row, why),
        }
    }
    Ok(new)
}

/// Groups loans by their line, and checks what the cluster could not see in each loan alone.
///
/// A line's bills are in the order of their dates, so the loan that is furthest behind comes first.
fn by_line(loans: Vec<Loan>, bad: &mut BadRows) -> Vec<Vec<Loan>> {
    let mut lines: BTreeMap<_, Vec<Loan>> = BTreeMap::new();
    for loan in loans {
        let ImportLoanRequest { account, product, bill_day, .. } = &loan.request;
        let line = lines.entry((account.clone(), product.clone())).or_default();
        if let Some(first) = line.first().filter(|first| first.request.bill_day != *bill_day) {
            let why = format!(
                "row {} gives this account's line the billing day {}, not {bill_day}; set `bill_day`, or use another product",
                first.row, first.request.bill_day
            );
            bad.add(loan.row, why);
        } else if line.len() >= PLANS_MAX {
            bad.add(
                loan.row,
                format!("a line takes at most {PLANS_MAX} loans; use another product"),
            );
        } else {
            line.push(loan);
        }
    }
    lines.values_mut().for_each(|line| line.sort_by_key(|loan| loan.unpaid_from));
    lines.into_values().collect()
}

async fn import(
    client: &Client,
    lines: Vec<Vec<Loan>>,
    totals: &mut Totals,
    bad: &mut BadRows,
) -> Result<(), Failure> {
    let imports = stream::iter(lines).map(async |line| {
        let mut answers = Vec::new();
        for Loan { row, request, .. } in line {
            answers.push((row, send(client, request).await?));
        }
        Ok::<_, Failure>(answers)
    });
    let mut imports = imports.buffer_unordered(CALLS_AT_ONCE);
    while let Some(answers) = imports.next().await {
        let again = "run the command again; it skips the loans that were imported";
        for (row, answer) in answers.map_err(|failure| failure.with_hint(again))? {
            match answer {
                Ok(loan) => totals.add(&loan),
                Err(why) => bad.add(row, why),
            }
        }
    }
    Ok(())
}

fn report(args: &Args, bad: &BadRows, effect: &str) -> Result<(), Failure> {
    let BadRows { first, count } = bad;
    if *count == 0 {
        return Ok(());
    }
    let rows = if *count == 1 { "row" } else { "rows" };
    let mut lines = vec![format!("{} has {count} bad {rows}; {effect}", args.file.display())];
    lines.extend(first.iter().map(|(row, why)| format!("  row {row}: {why}")));
    if *count > first.len() {
        lines.push(format!("  and {} more", count.saturating_sub(first.len())));
    }
    let listed: Vec<_> =
        first.iter().map(|(row, why)| json!({ "row": row, "message": why })).collect();
    Err(Failure::coded("INVALID_FIELD", lines.join("\n"))
        .with_hint("correct the rows, and run the command again")
        .with_details(json!({ "bad_row_count": count, "bad_rows": listed })))
}
