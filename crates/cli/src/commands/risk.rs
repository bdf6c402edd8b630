//! `paycore risk`: rules, their findings, and reports of fraud.

mod backtest;
mod lists;

use std::path::{Path, PathBuf};

use app::exit::Failure;
use app::options::KeyArg;
use app::{Invocation, block_on};
use clap::{Subcommand, ValueEnum};
use client::TransferId;
use client::risk::{ReportedPayment, RiskMode};
use products::risk::{DEFAULT_RULES, Rules};
use transcode::to_json;

use super::api_view::View;
use super::context::CliContext;
use super::reverse::read_transfer;

/// Screen protected wallets' payments with rules, and report fraud
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Print the rule file that is in force
    #[command(after_help = "Example:\n  paycore risk rules")]
    Rules {
        /// Print the built-in rules instead
        #[arg(long)]
        default: bool,
    },
    /// Replace the rules with a file, on every shard
    #[command(after_help = "Example:\n  paycore risk publish wallet.rules")]
    Publish {
        /// Rule file
        file: PathBuf,
        /// Only check the file, without a cluster
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        key: KeyArg,
    },
    /// Let the rules stop payments, or only flag them
    #[command(after_help = "Example:\n  paycore risk mode flag")]
    Mode {
        /// New mode. Without it, the present one is printed
        #[arg(value_enum)]
        mode: Option<Mode>,
        #[command(flatten)]
        key: KeyArg,
    },
    Backtest(backtest::Args),
    Findings(lists::Findings),
    Counts(lists::Counts),
    Report(Report),
    /// Withdraw the reports of a transfer, or dismiss a customer's request for one
    #[command(after_help = "Example:\n  paycore risk withdraw tr_0-1042-3")]
    Withdraw {
        /// Transfer id
        #[arg(value_parser = read_transfer)]
        transfer: TransferId,
        #[command(flatten)]
        key: KeyArg,
    },
    Reports(lists::Reports),
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Mode {
    /// Stop nothing
    Flag,
    /// Apply the verdicts
    Enforce,
}

/// Report a payment as fraud, so that the rules see it in other payments to its payee
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore risk report tr_0-1042-3")]
struct Report {
    /// Transfer id. For a card payment, take it from the wallet's statement
    #[arg(value_parser = read_transfer)]
    transfer: TransferId,
    /// Alias or id of the payer, if the transfer has several
    #[arg(long, value_name = "ACCOUNT")]
    payer: Option<String>,
    /// Alias or id of the payee, if the transfer has several
    #[arg(long, value_name = "ACCOUNT")]
    payee: Option<String>,
    /// Only ask the tenant to report it, as the payer's wallet does
    #[arg(long, requires = "payer")]
    request: bool,
    #[command(flatten)]
    key: KeyArg,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Rules { default: true } => {
            let json = serde_json::json!({ "text": DEFAULT_RULES });
            context.screen().show(&View { json, text: DEFAULT_RULES.trim_end().to_owned() })
        }
        Command::Rules { default: false } => {
            let rules = block_on(async { Ok(context.connect().await?.risk_rules().await?) })?;
            context
                .screen()
                .show(&View { json: to_json(&rules), text: rules.text.trim_end().to_owned() })
        }
        Command::Publish { file, dry_run, key } => publish(file, *dry_run, key, &context),
        Command::Mode { mode: None, .. } => {
            let rules = block_on(async { Ok(context.connect().await?.risk_rules().await?) })?;
            let mode = if rules.mode() == RiskMode::Enforce { "enforce" } else { "flag" };
            context
                .screen()
                .show(&View { json: serde_json::json!({ "mode": mode }), text: mode.to_owned() })
        }
        Command::Mode { mode: Some(mode), key } => {
            let mode = match mode {
                Mode::Flag => RiskMode::Flag,
                Mode::Enforce => RiskMode::Enforce,
            };
            context.change(key, |client, key| async move { client.set_risk_mode(mode, &key).await })
        }
        Command::Backtest(backtest) => backtest.run(context.screen()),
        Command::Findings(findings) => findings.run(&context),
        Command::Counts(counts) => counts.run(&context),
        Command::Report(report) => report.run(&context),
        Command::Withdraw { transfer, key } => context.change(key, |client, key| async move {
            client.withdraw_fraud_report(*transfer, &key).await
        }),
        Command::Reports(reports) => reports.run(&context),
    }
}

/// Reads a rule file, and returns its text too.
fn read_rules(path: &Path) -> Result<(String, Rules), Failure> {
    let text = app::input::read_text(path).map_err(|why| Failure::io(path.display(), &why))?;
    let rules =
        Rules::parse(&text).map_err(|why| Failure::usage(format!("{}, {why}", path.display())))?;
    Ok((text, rules))
}

fn publish(
    file: &Path,
    is_dry_run: bool,
    key: &KeyArg,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    let (text, rules) = read_rules(file)?;
    if is_dry_run {
        let names: Vec<_> = rules.names().map(|(name, _)| name).collect();
        let text = format!(
            "{} is valid; rules: {}",
            file.display(),
            if names.is_empty() { "none".to_owned() } else { names.join(", ") }
        );
        return context.screen().show(&View { json: serde_json::json!({ "rules": names }), text });
    }
    let screen = context.screen();
    context.change(key, |client, key| async move {
        let posted = client.publish_risk_rules(&text, &key).await?;
        if client.risk_rules().await.is_ok_and(|it| it.mode() == RiskMode::Flag) {
            screen.say(format_args!(
                "the rules only flag payments until you run `paycore risk mode enforce`"
            ));
        }
        Ok(posted)
    })
}

impl Report {
    fn run(&self, context: &CliContext<'_>) -> Result<(), Failure> {
        let account =
            |name: &Option<String>| name.as_deref().map(|it| context.account(it)).transpose();
        let (transfer, payer, payee) =
            (self.transfer, account(&self.payer)?, account(&self.payee)?);
        context.change(&self.key, |client, key| async move {
            match payer.filter(|_| self.request) {
                Some(wallet) => client.request_fraud_report(wallet, transfer, payee, &key).await,
                None => client.report_fraud(ReportedPayment { transfer, payer, payee }, &key).await,
            }
        })
        .map_err(|failure| match failure.code() {
            Some("TRANSFER_NOT_FOUND") => failure.with_hint("report a transfer that one of your accounts has paid; for a card payment, `paycore statement` of the wallet shows it"),
            Some(_) | None => failure,
        })
    }
}
