//! `paycore customer`: a customer's identity, level and limits. The same commands are also available under `paycore card`.

use clap::Subcommand;

use super::{Identify, Level, Limit, List};
use crate::commands::context::CliContext;
use app::Invocation;
use app::exit::Failure;

/// Manage a customer's identity class, level and limits
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show a customer's limits, usage and cards
    #[command(after_help = "Example:\n  paycore customer show acc_lin")]
    Show(List),
    #[command(
        after_help = "Example:\n  paycore customer identity acc_lin --class 2 --name-checked"
    )]
    Identity(Identify),
    #[command(after_help = "Example:\n  paycore customer level acc_lin 3")]
    Level(Level),
    #[command(after_help = "Example:\n  paycore customer limit acc_lin 5000.00")]
    Limit(Limit),
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Show(args) => super::list(args, &context),
        Command::Identity(args) => super::set_identity(args, &context),
        Command::Level(args) => super::set_level(args, &context),
        Command::Limit(args) => super::set_limit(args, &context),
    }
}
