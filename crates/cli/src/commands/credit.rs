//! `paycore credit`: consumer credit.

mod quote;
mod schedule;

use app::Invocation;
use app::exit::Failure;

/// Calculate instalment plans
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    Quote(quote::Args),
}

/// Runs the command.
///
/// # Errors
/// When a term is invalid.
pub fn run(args: &Args, around: &Invocation) -> Result<(), Failure> {
    let Command::Quote(args) = &args.command;
    quote::run(args, around)
}
