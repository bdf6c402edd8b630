//! `paycore tables`: fees and limits, each with the time at which it takes effect.

mod changes;
mod publish;

use clap::Subcommand;
use client::Client;
use jiff::Timestamp;
use serde::Serialize;
use wire::proto::v1;

use super::context::CliContext;
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use app::output::{Paint, Show};

/// Publish and show fees and limits
///
/// Only operators publish a table, at least an hour before it takes effect.
///
/// - cards: fees and limits for card repayments and withdrawals
/// - payments: limits for payments by code and from a balance
/// - charges: the merchant fee and the cap on profit sharing
/// - score: Pay Score's weights, points and thresholds
/// - bank_days: the banks' cut-off time and holidays
/// - authorizations: daily limits for payments whose verification the tenant attests
/// - limit_currencies: the conversion of these limits to other currencies
/// - credit.NAME: the prices and rules of a credit product
///
/// `paycore tables show NAME` prints a table with all its values.
/// Tables with other names are stored for your own programs.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Publish a table, and show every value that changes
    #[command(
        after_help = "Example:\n  paycore tables publish cards --effective 2027-01-01T00:00:00+08:00 --set withdrawal.fee_ppm=2000"
    )]
    Publish(publish::Args),
    /// Withdraw a table, up to an hour before it takes effect
    #[command(
        after_help = "Example:\n  paycore tables withdraw cards --effective 2027-01-01T00:00:00+08:00"
    )]
    Withdraw {
        /// Table name
        #[arg(value_name = "NAME")]
        name: String,
        /// Effective time that it was published with
        #[arg(long, value_name = "TIME")]
        effective: Timestamp,
        #[command(flatten)]
        key: KeyArg,
    },
    /// Show the table in force now, or at another time
    ///
    /// Values that the published table leaves out are shown with their built-in defaults.
    #[command(after_help = "Example:\n  paycore tables show cards --at 2026-12-31T23:59:59+08:00")]
    Show {
        /// Table name
        #[arg(value_name = "NAME")]
        name: String,
        /// Time to show, with a time zone [default: now]
        #[arg(long, value_name = "TIME")]
        at: Option<Timestamp>,
    },
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Publish(args) => app::block_on(publish::run(args, &context)),
        Command::Withdraw { name, effective, key, .. } => {
            let (name, at) = (name.clone(), app::system_time(*effective).into());
            let ask = |client: Client, idempotency_key| async move {
                let effective_time = Some(at);
                let request = v1::WithdrawTableRequest { idempotency_key, name, effective_time };
                client.withdraw_table(request).await
            };
            context.change(key, ask)
        }
        Command::Show { name, at, .. } => app::block_on(async {
            let at_time = at.map(|at| app::system_time(at).into());
            let request = v1::GetTableRequest { name: name.clone(), at_time };
            let table = context.connect().await?.table(request).await;
            let table = table.map_err(|why| match publish::near_miss(name) {
                Some(near) if why.code() == Some("TABLE_NOT_FOUND") => {
                    Failure::from(why).with_hint(format!("did you mean `{near}`?"))
                }
                _ => why.into(),
            })?;
            let found = Found::new(table);
            context.screen().say(format_args!("{}", found.origin()));
            context.screen().show(&found)
        }),
    }
}

#[derive(Serialize)]
struct Found {
    name: String,
    is_built_in: bool,
    effective_time: String,
    version: u64,
    content: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    applied_content: String,
}

impl Found {
    fn new(table: v1::Table) -> Self {
        let v1::Table { name, effective_time, version, content, is_built_in, applied_content } =
            table;
        let effective_time = when(effective_time.as_ref());
        Self { name, is_built_in, effective_time, version, content, applied_content }
    }

    /// Where its values come from.
    fn origin(&self) -> String {
        if self.is_built_in {
            return "built in: no published table is in force at that time".to_owned();
        }
        let is_whole = self.applied_content.is_empty();
        let rest = if is_whole { "" } else { "; values that it leaves out are built in" };
        format!("published, and in force from {}{rest}", self.effective_time)
    }
}

impl Show for Found {
    fn text(&self, _paint: Paint) -> String {
        let is_whole = self.applied_content.is_empty();
        let all = if is_whole { &self.content } else { &self.applied_content };
        all.trim_end().to_owned()
    }
}

/// Formats a protobuf timestamp, or `-` if there is none.
pub(super) fn when(at: Option<&prost_types::Timestamp>) -> String {
    let read = at.and_then(wire::convert::read_time);
    read.map_or_else(|| "-".to_owned(), app::output::time)
}
