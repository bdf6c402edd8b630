//! `paycore bank`: a real bank account, by its files.

mod listing;
mod view;

use std::path::PathBuf;

use app::Invocation;
use app::exit::{self, Failure, Verdict};
use bank_files::{Acceptance, Answer, BankFile, Filing, Mirror, Profile};
use clap::Subcommand;
use client::ValueDate;
use encoding_rs::Encoding;
use spreadsheet::Options;

use super::context::CliContext;

/// All files of a run are in memory at once.
const RUN_BYTES_MAX: u64 = 256 << 20;

/// Reconcile a real bank account with its statements, and pay out from it
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Check a bank's files and list their entries. Needs no cluster
    #[command(after_help = "Example:\n  paycore bank read examples/statement.sta")]
    Read(Files),
    Reconcile(Reconcile),
    Settle(Settle),
    Payout(Payout),
}

#[derive(Debug, clap::Args)]
struct Files {
    /// camt.052, camt.053, camt.054, MT940, pain.002 or WeChat Pay trade bill; up to 64 MiB each
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// Encoding of files without a byte order mark or XML declaration, such as windows-1252 or gb18030 [default: utf-8]
    #[arg(long, value_name = "NAME", value_parser = spreadsheet::parse_encoding)]
    encoding: Option<&'static Encoding>,
}

/// Match a bank's files with the books, book what they prove, and propose the rest
///
/// Files may repeat, overlap and come in any order. Exits with 1 if anything is proposed or in doubt, a payout is overdue, or the books and the bank differ.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore bank reconcile examples/statement.sta --profile examples/bank.toml"
)]
struct Reconcile {
    #[command(flatten)]
    files: Files,
    /// TOML file that names the bank account, its external account and the rules
    #[arg(long, value_name = "FILE")]
    profile: PathBuf,
    /// Book the proposals that an earlier run on these files has shown under this id
    #[arg(long, value_name = "LIST")]
    accept: Option<String>,
    /// Leave this entry's proposal open. Repeat it for several
    #[arg(long, value_name = "ID", requires = "accept")]
    except: Vec<String>,
}

/// Settle a finding of `bank reconcile`
///
/// Lists what is still open, and exits with 0 once this finding is settled.
#[derive(Debug, clap::Args)]
#[command(
    group(clap::ArgGroup::new("answer").required(true).multiple(true)),
    after_help = "Example:\n  paycore bank settle 2025-03-04.0001 --account acc_seller --profile examples/bank.toml"
)]
struct Settle {
    /// The finding's id
    #[arg(value_name = "ID")]
    id: String,
    /// Book the entry to this account, which confirms its sender. With --with, book the rest of its amount
    #[arg(long, value_name = "ACCOUNT", group = "answer")]
    account: Option<String>,
    /// A transfer, notified wire, payout or order that the entry is or includes, or an open entry that it reverses. Repeat it for several
    #[arg(long, value_name = "ID", group = "answer")]
    with: Vec<String>,
    /// Drop an entry that repeats another, accept a posting or a gap, or release a payout that the bank will not pay
    #[arg(long, group = "answer", conflicts_with_all = ["account", "with"])]
    dismiss: bool,
    /// TOML file that names the bank account and its external account
    #[arg(long, value_name = "FILE")]
    profile: PathBuf,
}

/// Hold the money of payouts to bank accounts, and write a pain.001 file for the bank
///
/// Each id is paid once. Running a file again adds its new rows, and shows the state of the others.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore bank payout examples/payouts.csv --profile examples/bank.toml --out outbox"
)]
struct Payout {
    /// CSV or .xlsx file with the columns id, payer, name, bank_account and amount, and optionally bic, memo, reference, address_street, address_postcode, address_town and address_country
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// TOML file that names the bank account and its external account
    #[arg(long, value_name = "FILE")]
    profile: PathBuf,
    /// Folder for the pain.001 file
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Day on which the bank is to pay, as YYYY-MM-DD [default: today]
    #[arg(long, value_name = "DATE")]
    date: Option<ValueDate>,
    /// Write a lost file again, with the same message id, if nothing shows that the bank has it
    #[arg(long)]
    rewrite: bool,
    #[command(flatten)]
    format: Options,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    match &args.command {
        Command::Read(files) => listing::show(&files.read()?, &invocation.screen),
        Command::Reconcile(args) => {
            app::block_on(Box::pin(reconcile(args, &CliContext::new(invocation)?)))
        }
        Command::Settle(args) => {
            app::block_on(Box::pin(settle(args, &CliContext::new(invocation)?)))
        }
        Command::Payout(args) => {
            app::block_on(Box::pin(payout(args, &CliContext::new(invocation)?)))
        }
    }
}

impl Files {
    fn read(&self) -> Result<Vec<BankFile>, Failure> {
        let bytes = self.files.iter().filter_map(|path| path.metadata().ok()).map(|it| it.len());
        app::input::check_size(bytes.sum(), RUN_BYTES_MAX)
            .map_err(|why| Failure::io("the files together", &why))?;
        self.files.iter().map(|path| BankFile::read(path, self.encoding)).collect()
    }
}

async fn reconcile(args: &Reconcile, context: &CliContext<'_>) -> Result<(), Failure> {
    let (profile, files) = (Profile::load(&args.profile)?, args.files.read()?);
    let resolve = |name: &str| context.account(name);
    let mirror = Mirror::open(context.connect().await?, &profile, &resolve).await?;
    let acceptance = args.accept.as_deref().map(|list| Acceptance { list, except: &args.except });
    let report = Box::pin(bank_files::reconcile(&mirror, &profile, &files, acceptance, &resolve))
        .await
        .map_err(resumable)?;
    context.screen().show(&view::reconciliation(&report, mirror.currency))?;
    if !report.is_reconciled() {
        let hint = match &report.proposals {
            Some(list) => format!(
                "review the proposals, and run the same files with --accept {list}; answer other findings with `paycore bank settle`"
            ),
            None if report.findings.is_empty() => "the cause is before these files: run the earlier ones again, or book the opening balance with --value-date".to_owned(),
            None => "resolve what is listed, or answer it with `paycore bank settle`".to_owned(),
        };
        return Err(
            Failure::verdict(Verdict::Violated, "the books and the bank differ").with_hint(hint)
        );
    }
    Ok(())
}

async fn settle(args: &Settle, context: &CliContext<'_>) -> Result<(), Failure> {
    let profile = Profile::load(&args.profile)?;
    let resolve = |name: &str| context.account(name);
    let mirror = Mirror::open(context.connect().await?, &profile, &resolve).await?;
    let account = args.account.as_deref().map(resolve).transpose()?;
    let answer = if args.dismiss {
        Answer::Dismiss
    } else {
        Answer::Is { with: args.with.clone(), account }
    };
    let report = Box::pin(bank_files::settle(&mirror, &profile, &args.id, &answer, &resolve))
        .await
        .map_err(resumable)?;
    context.screen().show(&view::reconciliation(&report, mirror.currency))?;
    if report.findings.iter().any(|it| it.id.as_ref() == Some(&args.id)) {
        let cause = format!("{} is not settled", args.id);
        return Err(
            Failure::new(exit::REJECTED, cause).with_hint("remove the cause that is listed")
        );
    }
    Ok(())
}

async fn payout(args: &Payout, context: &CliContext<'_>) -> Result<(), Failure> {
    let profile = Profile::load(&args.profile)?;
    let resolve = |name: &str| context.account(name);
    let mirror = Mirror::open(context.connect().await?, &profile, &resolve).await?;
    let table = bank_files::read_payouts(&args.file, &args.format, &mirror, &resolve)?;
    context.screen().say(format_args!("read as {}", table.detected));
    let filing = Filing { folder: &args.out, date: args.date, rewrites: args.rewrite };
    let report = Box::pin(bank_files::pay_out(&mirror, &profile, &table, &filing))
        .await
        .map_err(resumable)?;
    for warning in &report.warnings {
        context.screen().warn(format_args!("{warning}"));
    }
    context.screen().show(&view::payouts(&report, mirror.currency))?;
    if let Some(order) = report.interrupted.first() {
        let cause = format!("another run began to write {order}.xml, which is not in this folder");
        return Err(Failure::verdict(Verdict::Violated, cause)
            .with_hint("if the bank has not got it, run the same command with --rewrite"));
    }
    if report.payouts.iter().any(|payout| payout.error.is_some()) {
        return Err(Failure::new(
            exit::REJECTED,
            "some payouts could not be held, and are in no file",
        )
        .with_hint(
            "send any file that was written; fix the cause, then run the same command again",
        ));
    }
    Ok(())
}

fn resumable(failure: Failure) -> Failure {
    match failure.exit() {
        exit::TEMPORARY | exit::UNKNOWN => {
            failure.with_hint("the run is incomplete; run the same command again")
        }
        _ => failure,
    }
}
