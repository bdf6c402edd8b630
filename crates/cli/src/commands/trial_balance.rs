//! `paycore trial-balance`.

use app::Invocation;
use app::exit::{Failure, Verdict};
use client::ValueDate;
use client::credit::minor;
use client::reports::{CurrencyTrialBalance, TrialBalance};
use comfy_table::{CellAlignment, Table, presets};
use wire::proto::v1::Money;

use super::api_view::{View, money};
use super::context::CliContext;

/// Show the tenant's balances and turnover, from one consistent cut
///
/// Postings count by value date. Exits with 1 if the books do not balance. Use --timeout 60s for a large tenant.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore trial-balance --from 2026-11-01 --to 2026-11-30 --group-by gl"
)]
pub struct Args {
    /// First day of the turnover [default: the day of --to]
    #[arg(long, value_name = "DATE")]
    from: Option<ValueDate>,
    /// Day at whose end the balances stand [default: now]
    #[arg(long, value_name = "DATE")]
    to: Option<ValueDate>,
    /// Total the accounts by their values of this metadata key
    #[arg(long, value_name = "KEY")]
    group_by: Option<String>,
    /// If the archive cannot be read, show the figures without checking them against the journal
    #[arg(long)]
    allow_unchecked: bool,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let (context, key) = (CliContext::new(invocation)?, args.group_by.as_deref());
    app::block_on(async {
        let client = context.connect().await?;
        let report = if args.allow_unchecked {
            Box::pin(client.unchecked_trial_balance(args.from, args.to, key)).await?
        } else {
            Box::pin(client.trial_balance(args.from, args.to, key)).await?
        };
        let text = text(&report, key.unwrap_or_default());
        context.screen().show(&View { json: transcode::to_json(&report), text })?;
        if report.currencies.iter().all(|it| it.debit_balances == it.credit_balances) {
            return Ok(());
        }
        Err(Failure::verdict(Verdict::Violated, "the stored balances disagree with the journal"))
    })
}

fn text(report: &TrialBalance, key: &str) -> String {
    if report.currencies.is_empty() {
        return "the tenant has no accounts".to_owned();
    }
    let tables: Vec<_> = report.currencies.iter().map(|it| table(it, key)).collect();
    format!("{} to {}, by value date\n\n{}", report.from, report.to, tables.join("\n\n"))
}

fn table(section: &CurrencyTrialBalance, key: &str) -> String {
    let mut table = Table::new();
    let currency = section.currency_code.as_str();
    let header =
        [currency, "accounts", "opening", "debits", "credits", "debit balance", "credit balance"];
    table.load_style(presets::NOTHING).set_header(header);
    for line in &section.lines {
        let name = line.group.as_ref().map(|value| format!("{key}={}", value.escape_debug()));
        let closing = minor(line.closing_balance.as_ref());
        let size =
            Money { units_minor: closing.saturating_abs(), currency_code: currency.to_owned() };
        table.add_row([
            name.unwrap_or_else(|| line.kind.clone()),
            if line.accounts > 0 { line.accounts.to_string() } else { String::new() },
            money(line.opening_balance.as_ref()),
            money(line.debits.as_ref()),
            money(line.credits.as_ref()),
            money((closing < 0).then_some(&size)),
            money((closing >= 0).then_some(&size)),
        ]);
    }
    let verdict = if section.is_balanced {
        "total, balanced"
    } else if section.debit_balances == section.credit_balances {
        "total, NOT CHECKED"
    } else {
        "total, NOT BALANCED"
    };
    let totals =
        [&section.debits, &section.credits, &section.debit_balances, &section.credit_balances];
    let totals = totals.map(|total| money(total.as_ref()));
    table.add_row([verdict, "", ""].map(str::to_owned).into_iter().chain(totals));
    table.column_iter_mut().skip(1).for_each(|it| it.set_cell_alignment(CellAlignment::Right));
    table.trim_fmt()
}
