//! `paycore credit`: consumer credit.

mod application;
mod change;
mod export;
pub(super) mod flags;
mod import;
mod lending;
mod loan_file;
mod quote;
mod read;
mod refund;
mod schedule;
mod send;
mod servicing;
mod view;

use app::Invocation;
use app::exit::Failure;

use super::context::CliContext;

/// Grant, use and repay credit lines, and quote instalments
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    #[command(flatten)]
    Change(Box<change::Command>),
    #[command(flatten)]
    Read(Box<read::Command>),
    #[command(flatten)]
    Application(Box<application::Command>),
    Refund(Box<refund::Args>),
    Quote(Box<quote::Args>),
    #[command(flatten)]
    Lending(Box<lending::Command>),
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    match &args.command {
        Command::Change(command) => send::run(command, &CliContext::new(invocation)?),
        Command::Read(command) => command.run(&CliContext::new(invocation)?),
        Command::Application(command) => command.run(&CliContext::new(invocation)?),
        Command::Refund(args) => refund::run(args, &CliContext::new(invocation)?),
        Command::Quote(args) => quote::run(args, invocation),
        Command::Lending(command) => command.run(&CliContext::new(invocation)?),
    }
}
