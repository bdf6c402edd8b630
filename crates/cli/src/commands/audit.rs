//! `paycore audit`: checks that the books of the whole cluster balance, while payments continue.

mod credit;
mod export;
mod log;
mod verify;

use std::time::{Duration, Instant};

use client::{Audit, AuditSum, Client};
use serde::Serialize;

use self::credit::CreditBooks;
use super::context::CliContext;
use super::views::Amount;
use app::Invocation;
use app::exit::{Failure, Verdict};
use app::output::{Paint, Show, duration};

/// The shortest time between two audits.
const EVERY_MIN: Duration = Duration::from_millis(100);

/// Check that the books balance across all shards
///
/// Takes a consistent snapshot without stopping payments. Checks each shard's trial balance, and that what each pair of
/// shards owe each other matches the money in transit between them. Exits with 1 on a mismatch.
///
/// The subcommands list privileged actions, and export and verify the books of past days.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore audit --every 1s --for 1m")]
pub struct Args {
    #[command(subcommand)]
    command: Option<Command>,
    /// Repeat the audit at this interval
    #[arg(long, value_name = "TIME", value_parser = duration, requires = "length")]
    every: Option<Duration>,
    /// Keep repeating for this long
    #[arg(long = "for", value_name = "TIME", value_parser = duration, requires = "every", id = "length")]
    length: Option<Duration>,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    Log(log::Log),
    Seals(log::Seals),
    Export(export::Export),
    Verify(verify::Verify),
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    match &args.command {
        None => check(args, invocation),
        Some(_) if args.every.is_some() => {
            Err(Failure::usage("--every repeats plain `paycore audit`; omit it with a subcommand"))
        }
        Some(Command::Log(log)) => log.run(invocation),
        Some(Command::Seals(seals)) => seals.run(invocation),
        Some(Command::Export(export)) => export.run(invocation),
        Some(Command::Verify(verify)) => verify.run(invocation),
    }
}

fn check(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    app::block_on(async {
        let client = context.connect().await?;
        let (Some(every), Some(length)) = (args.every, args.length) else {
            return audit(&client, &context).await;
        };
        let began = Instant::now();
        let mut turns = tokio::time::interval(every.max(EVERY_MIN));
        while began.elapsed() < length {
            turns.tick().await;
            audit(&client, &context).await?;
        }
        Ok(())
    })
}

async fn audit(client: &Client, context: &CliContext<'_>) -> Result<(), Failure> {
    let began = Instant::now();
    let books = client.audit_books().await?;
    let audit = Audit::read(&books).ok_or(client::Error::Unreadable("audit"))?;
    let mut found = Found::new(&audit, began.elapsed());
    for ((shown, sum), sent) in found.sums.iter_mut().zip(&audit.sums).zip(&books.sums) {
        let amount = |minor| Amount::new(minor, sum.currency);
        shown.overdrawn = (sent.overdrawn_minor > 0).then(|| amount(sent.overdrawn_minor));
        shown.income = sent.income.map(|income| Income {
            collected: amount(income.collected_minor),
            paid_out: amount(income.paid_out_minor),
            payable: amount(income.payable_minor),
        });
        shown.credit = sent.credit.map(|credit| CreditBooks::new(&credit, sum.currency));
    }
    let shown = context.screen().stream(&found);
    match audit.discrepancies.len() {
        0 => shown,
        found => Err(Failure::verdict(
            Verdict::Violated,
            format!("the books do not balance; discrepancies: {found}"),
        )),
    }
}

#[derive(Debug, Serialize)]
pub(super) struct Found {
    cut: u64,
    shards: usize,
    ms: u64,
    sums: Vec<Sum>,
    discrepancies: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Sum {
    customers: Amount,
    under_way: Amount,
    suspense: Amount,
    orders: Amount,
    banks: Amount,
    fees: Amount,
    opening: Amount,
    reserve: Amount,
    #[serde(skip_serializing_if = "Option::is_none")]
    uncovered: Option<Amount>,
    #[serde(skip_serializing_if = "Option::is_none")]
    credit: Option<CreditBooks>,
    #[serde(skip_serializing_if = "Option::is_none")]
    overdrawn: Option<Amount>,
    #[serde(skip_serializing_if = "Option::is_none")]
    income: Option<Income>,
}

#[derive(Debug, Serialize)]
struct Income {
    collected: Amount,
    paid_out: Amount,
    payable: Amount,
}

impl Found {
    pub(super) fn new(audit: &Audit, took: Duration) -> Self {
        Self {
            cut: audit.cut,
            shards: audit.shards,
            ms: u64::try_from(took.as_millis()).unwrap_or(u64::MAX),
            sums: audit.sums.iter().map(Sum::new).collect(),
            discrepancies: audit.discrepancies.clone(),
        }
    }
}

impl Sum {
    fn new(sum: &AuditSum) -> Self {
        let amount = |minor| Amount::new(minor, sum.currency);
        Self {
            customers: amount(sum.customers),
            under_way: amount(sum.under_way),
            suspense: amount(sum.suspense),
            orders: amount(sum.orders),
            banks: amount(sum.banks),
            fees: amount(sum.fees),
            opening: amount(sum.opening),
            reserve: amount(sum.reserve),
            uncovered: (sum.uncovered() > 0).then(|| amount(sum.uncovered())),
            credit: None,
            overdrawn: None,
            income: None,
        }
    }
}

impl Show for Found {
    fn text(&self, paint: Paint) -> String {
        let Self { cut, shards, ms, sums, discrepancies } = self;
        let sound = discrepancies.is_empty();
        let word = if sound { paint.good("BALANCED") } else { paint.bad("OFF") };
        let mut text = format!("{word} cut {cut} over {shards} shards in {ms} ms");
        for sum in sums {
            let Sum {
                customers, under_way, suspense, orders, banks, fees, opening, reserve, ..
            } = sum;
            text.push_str(&format!(
                "\n  customers {customers} · in transit {under_way} · suspense {suspense} · in orders {orders} · at banks {banks} · fees {fees} · opening {opening} · settled into the reserve {reserve}"
            ));
            text.extend(sum.credit.as_ref().map(CreditBooks::text));
            if let Some(Income { collected, paid_out, payable }) = &sum.income {
                text.push_str(&format!("\n  operator's income: collected {collected} · paid out {paid_out} · payable {payable}"));
            }
            if let Some(overdrawn) = &sum.overdrawn {
                text.push_str(&format!("\n  {overdrawn} created by overdraft and external accounts, outside the reserve"));
            }
            if let Some(uncovered) = &sum.uncovered {
                text.push_str(&format!("\n  {uncovered} of what customers are owed is not covered until suspense is collected or the day's loans are funded"));
            }
        }
        for found in discrepancies {
            text.push_str(&format!("\n  {found}"));
        }
        text
    }
}
