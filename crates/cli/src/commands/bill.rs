//! `paycore bill`: an account's monthly totals and daily bills.

use std::fs::File;
use std::io::Write;
use std::path::PathBuf;

use clap::{Subcommand, ValueEnum};
use client::credit::CreditTotal;
use client::{BillKind, JournalKind, Side, StatementSummary};
use futures::TryStreamExt;
use products::BusinessDate;
use serde::Serialize;

use super::api_view::{field, id};
use super::context::CliContext;
use super::repayment::word_of_kind;
use super::statement::reason;
use super::views::Amount;
use app::Invocation;
use app::exit::Failure;
use app::output::{Paint, Screen, Show};

/// Show monthly totals and download daily bills
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Month(Month),
    Download(Download),
}

/// Show an account's totals for a month
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore bill month acc_lin 2026-12")]
struct Month {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Month, such as 2026-12
    #[arg(value_name = "YYYY-MM", value_parser = read_month)]
    month: BusinessDate,
}

/// Download the bill of a past day as CSV
///
/// Every download of a bill is identical, except for text that was erased since. The output file appears only when the download is complete.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore bill download acc_shop 2026-12-20 --kind trade --out trade.csv"
)]
struct Download {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Business day, such as 2026-12-20
    #[arg(value_name = "DATE")]
    date: BusinessDate,
    /// Kind of bill
    #[arg(long, value_enum, default_value_t = Kind::Funds)]
    kind: Kind,
    /// Output file [default: standard output]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Kind {
    /// Activity on a merchant's charges
    Trade,
    /// Postings on the account, newest first
    Funds,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Month(args) => {
            let account = context.account(&args.account)?;
            app::block_on(async {
                let client = context.connect().await?;
                client.day_offset().await?.adopt();
                let month = (args.month.start(), args.month.month().next().day(1).start());
                let (summary, credit) = client.summary_with_credit(account, month).await?;
                context.screen().show(&SummaryView::new(&summary, &credit))
            })
        }
        Command::Download(args) => download(args, &context),
    }
}

fn download(args: &Download, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    let (date, kind) = (
        args.date.to_string(),
        match args.kind {
            Kind::Trade => BillKind::Trade,
            Kind::Funds => BillKind::Funds,
        },
    );
    app::block_on(async {
        let client = context.connect().await?;
        let mut parts = std::pin::pin!(client.bill(account, (&date, kind)).await?);
        let partial = args.out.as_ref().map(|out| out.with_added_extension("partial"));
        let mut file = match &partial {
            Some(path) => {
                Some(File::create(path).map_err(|why| Failure::io(path.display(), &why))?)
            }
            None => None,
        };
        if let (Some(file), Some(out)) = (&file, &args.out)
            && let Err(why) = app::replace_file::copy_permissions(out, file)
        {
            context.screen().warn(format_args!("{}: cannot keep its owner: {why}", out.display()));
        }
        let mut end = None;
        while let Some(part) = parts.try_next().await? {
            match file.as_mut().zip(partial.as_ref()) {
                Some((file, path)) => file
                    .write_all(part.csv.as_bytes())
                    .map_err(|why| Failure::io(path.display(), &why))?,
                None => print(*context.screen(), part.csv).await?,
            }
            end = part.end;
        }
        let Some((rows, sha256)) = end else {
            return Err(Failure::coded("NO_LEADER", "the download was interrupted; run it again"));
        };
        if let (Some(partial), Some(out)) = (&partial, &args.out) {
            std::fs::rename(partial, out).map_err(|why| Failure::io(out.display(), &why))?;
        }
        context.screen().say(format_args!("{rows} rows, SHA-256 {sha256}"));
        Ok(())
    })
}

/// Writes to standard output on another thread, so that the connection answers pings while a slow pipe blocks.
async fn print(screen: Screen, text: String) -> Result<(), Failure> {
    let written = tokio::task::spawn_blocking(move || screen.write(text.as_bytes())).await;
    written.map_err(|why| Failure::internal(why.to_string()))?
}

/// The month's first day.
fn read_month(text: &str) -> Result<BusinessDate, String> {
    format!("{text}-01").parse().map_err(|_| "not a month; write it as 2026-12".to_owned())
}

#[derive(Debug, Serialize)]
struct SummaryView {
    opening: Amount,
    closing: Amount,
    lines: Vec<LineView>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    credit: Vec<CreditView>,
}

/// One kind of activity on one credit line.
#[derive(Debug, Serialize)]
struct CreditView {
    line: String,
    kind: String,
    count: u64,
    amount: Amount,
}

/// The total of one journal kind on the debit or the credit side.
#[derive(Debug, Serialize)]
struct LineView {
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    repayment_kind: Option<&'static str>,
    side: &'static str,
    count: u64,
    amount: Amount,
}

impl SummaryView {
    fn new(summary: &StatementSummary, credit: &[CreditTotal]) -> Self {
        let amount = |minor| Amount::new(minor, summary.currency);
        let lines = summary.lines.iter().map(|line| LineView {
            kind: match line.kind {
                JournalKind::Opening => "opening",
                JournalKind::Transfer => "transfer",
                JournalKind::Post => "post",
                JournalKind::Reversal => "reversal",
                JournalKind::Return => "return",
                JournalKind::Envelope => "envelope",
                JournalKind::Offer => "offer",
                JournalKind::Repayment => "repayment",
                JournalKind::Charge => "charge",
                JournalKind::Refund => "refund",
                JournalKind::Unclaimed => "unclaimed",
            },
            repayment_kind: line.repayment_kind.map(word_of_kind),
            side: match line.side {
                Side::Debit => "debit",
                Side::Credit => "credit",
            },
            count: line.count,
            amount: amount(line.amount),
        });
        let (opening, closing) = (amount(summary.opening), amount(summary.closing));
        let credit = credit.iter().map(|total| CreditView {
            line: total.line.clone(),
            kind: field(&transcode::to_json(total), "kind").to_owned(),
            count: total.count,
            amount: amount(client::credit::minor(total.amount.as_ref())),
        });
        Self { opening, closing, lines: lines.collect(), credit: credit.collect() }
    }
}

impl Show for SummaryView {
    fn text(&self, paint: Paint) -> String {
        let mut lines = vec![format!("before     {}", self.opening)];
        for LineView { kind, repayment_kind, side, count, amount } in &self.lines {
            let kind = reason(kind, *repayment_kind);
            let sign = if *side == "debit" { '-' } else { '+' };
            lines.push(format!("{kind:<10} {sign}{amount} in {count}"));
        }
        lines.push(format!("after      {}", paint.bold(&self.closing.to_string())));
        for CreditView { line, kind, count, amount } in &self.credit {
            lines.push(format!("on {}: {kind} {amount} in {count}", id(line)));
        }
        lines.join("\n")
    }
}
