//! `paycore list`: a tenant's objects across all shards.

pub mod flags;
mod objects;
mod transactions;
mod transfers;

use app::Invocation;
use app::exit::Failure;

use super::context::CliContext;

/// List accounts, transfers, transactions, holds, charges, refunds, envelopes or events
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore list charges --state unpaid --account acc_shop")]
pub struct Args {
    #[command(subcommand)]
    list: List,
}

#[derive(Debug, clap::Subcommand)]
enum List {
    Accounts(objects::Accounts),
    Transfers(transfers::Transfers),
    Transactions(transactions::Transactions),
    Holds(objects::Holds),
    Charges(objects::Charges),
    Refunds(objects::Refunds),
    Envelopes(objects::Envelopes),
    Events(objects::Events),
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.list {
        List::Accounts(args) => args.run(&context),
        List::Transfers(args) => args.run(&context),
        List::Transactions(args) => args.run(&context),
        List::Holds(args) => args.run(&context),
        List::Charges(args) => args.run(&context),
        List::Refunds(args) => args.run(&context),
        List::Envelopes(args) => args.run(&context),
        List::Events(args) => args.run(&context),
    }
}
