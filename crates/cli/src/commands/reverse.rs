//! `paycore reverse`: a transfer undone, whole, once.

use client::{Request, TransferId};

use super::context::CliContext;
use super::period::ValueDateArg;
use super::views::Done;
use app::Invocation;
use app::exit::Failure;
use app::options::{Connection, KeyArg};

/// Reverse a transfer in full
///
/// A transfer can be reversed only once.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore reverse tr_0-1042-3")]
pub struct Args {
    /// Transfer id
    #[arg(value_name = "TRANSFER", value_parser = read_transfer)]
    transfer: TransferId,
    /// Alias or id of an account that the transfer credited. Needed only below feature level 2
    #[arg(value_name = "CREDITED")]
    credited: Option<String>,
    #[command(flatten)]
    date: ValueDateArg,
    #[command(flatten)]
    key: KeyArg,
    /// How to connect to the cluster.
    #[command(flatten)]
    pub reach: Connection,
}

/// Runs the command.
pub fn run(args: &Args, around: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(around)?;
    let request = match &args.credited {
        Some(credited) => Request::reverse_transfer(args.transfer, context.account(credited)?),
        None => Request::reverse(args.transfer),
    };
    app::block_on(async {
        let sent = context.send(args.date.add_to(request), None, &args.key).await?;
        context.screen().show(&Done::new("reversed", &sent))
    })
}

pub(super) fn read_transfer(text: &str) -> Result<TransferId, String> {
    text.strip_prefix("transfers/")
        .unwrap_or(text)
        .parse()
        .map_err(|why: ledger::IdError| why.to_string())
}
