//! The command tree and its dispatch.

mod connection;
pub(crate) mod groups;
mod typed;

use std::process::ExitCode;
use std::sync::LazyLock;

use clap::error::ErrorKind;
use clap::{ColorChoice, CommandFactory, FromArgMatches, Parser, Subcommand};

use app::config::Flag;
use app::exit::{Failure, USAGE};
use app::options::{Connection, Global};
use app::{Invocation, Typed, bare_screen};
use cli::commands::{
    account, alias, asset, audit, balance, bank_account, bill, card, charge, clock, closure,
    cluster, code, config, credential, credit, directory, envelope, event, export, feed,
    get_transfer, hold, household, import, init, keys, list, local, log, lookup, multi_transfer,
    named_context, offer, password, pay, payee, payroll, period, read_all, refund, repayment,
    reverse, risk, score, service, service_order, statement, tables, tenants, transaction,
    transfer, treasury, trial_balance, unclaimed, wallet, webhook,
};

/// The release, the feature levels that it supports, and whether it has the tests' hooks.
static VERSION: LazyLock<String> = LazyLock::new(|| {
    let build = if ledger::Plant::ARE_BUILT_IN { ", test build" } else { "" };
    format!("{} (feature levels 1 to {}{build})", env!("CARGO_PKG_VERSION"), ledger::LEVEL_MAX)
});

/// A replicated double-entry ledger with exactly-once payments
#[derive(Debug, Parser)]
#[command(name = "paycore", version = VERSION.as_str())]
#[command(subcommand_required = true, arg_required_else_help = true)]
#[command(mut_subcommands(connection::add_flags))]
#[command(after_help = "Example:\n  paycore transfer acc_lin acc_wang 8.88 --currency CNY")]
pub(crate) struct Cli {
    #[command(flatten)]
    global: Global,
    #[command(subcommand)]
    command: Command,
    #[arg(skip)]
    connections: Vec<Connection>,
    #[arg(skip)]
    typed: Typed,
}

/// What can be asked for.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Account(account::Args),
    Alias(alias::Args),
    Asset(asset::Args),
    Audit(audit::Args),
    Balance(balance::Args),
    BankSim(bank::sim::Args),
    Bench(Box<loadtest::bench::Args>),
    Bill(bill::Args),
    Card(card::Args),
    Charge(charge::Args),
    Refund(refund::Args),
    Clock(clock::Args),
    Cluster(cluster::Args),
    Code(code::Args),
    Completions(crate::completions::Args),
    Config(config::Args),
    Context(named_context::Args),
    Credential(credential::Args),
    Credit(credit::Args),
    Customer(card::customer::Args),
    Demo(crate::demo::Args),
    Directory(directory::Args),
    Envelope(envelope::Args),
    Event(event::Args),
    Export(export::Args),
    Feed(feed::Args),
    Gateway(server::gateway::Args),
    GetTransfer(get_transfer::Args),
    Hold(hold::Args),
    Import(import::Args),
    Init(init::Args),
    Keys(keys::Args),
    List(list::Args),
    Local(local::Args),
    Log(log::Args),
    Lookup(lookup::Args),
    Man(crate::man::Args),
    MerchantKey(credential::MerchantKeyArgs),
    MultiTransfer(multi_transfer::Args),
    Node(server::node::Args),
    Offer(offer::Args),
    Password(password::Args),
    Pay(pay::Args),
    Household(household::Args),
    Risk(risk::Args),
    Payee(payee::Args),
    Payroll(payroll::Args),
    ReadAll(read_all::Args),
    Reference(crate::reference::Args),
    Repayment(repayment::Args),
    Reverse(reverse::Args),
    Sandbox(sandbox::Args),
    Service(service::Args),
    ServiceOrder(service_order::Args),
    Session(credential::SessionArgs),
    Period(period::Args),
    TrialBalance(trial_balance::Args),
    Statement(statement::Args),
    Tables(tables::Args),
    Tenants(tenants::Args),
    Transfer(transfer::Args),
    Bank(bank_account::Args),
    Treasury(treasury::Args),
    Unclaimed(unclaimed::Args),
    Verify(loadtest::verify::Args),
    Closure(closure::Args),
    Transaction(transaction::Args),
    Wallet(wallet::Args),
    Score(score::Args),
    Webhook(webhook::Args),
    Wechatpay(wechatpay::Args),
}

impl Command {
    /// The command's flags that override settings. `None` for a command that ignores the user's
    /// context file, such as `node`, which must start even if that file is broken.
    fn flags(&self, connections: &[Connection]) -> Option<Vec<Flag>> {
        match self {
            Self::Bench(args) => args.flags(),
            Self::Config(_) => Some(Vec::new()),
            Self::Import(args) => Some(args.flags()),
            Self::BankSim(args) if !args.connects() => None,
            _ if connections.is_empty() => None,
            _ => Some(connections.iter().flat_map(Connection::flags).collect()),
        }
    }
}

/// Parses the command line, runs the command, and returns the exit code.
pub(crate) fn main() -> ExitCode {
    let cli = match parse(std::env::args_os()) {
        Ok(cli) => cli,
        Err(error) => return shown(&error),
    };
    let flags = cli.command.flags(&cli.connections);
    let connection = cli.connections.last().cloned().unwrap_or_default();
    let invocation = match Invocation::gather(&cli.global, connection, flags, cli.typed) {
        Ok(invocation) => invocation,
        Err(failure) => {
            bare_screen(&cli.global).fail(&failure);
            return ExitCode::from(failure.exit());
        }
    };
    let result = dispatch(&cli.command, &invocation);
    invocation.unanswered.end(result.as_ref().err());
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            if !failure.message().is_empty() {
                invocation.screen.fail(&failure);
            }
            ExitCode::from(failure.exit())
        }
    }
}

#[expect(clippy::too_many_lines, reason = "one line for each command")]
fn dispatch(command: &Command, invocation: &Invocation) -> Result<(), Failure> {
    match command {
        Command::Account(args) => account::run(args, invocation),
        Command::Alias(args) => alias::run(args, invocation),
        Command::Asset(args) => asset::run(args, invocation),
        Command::Audit(args) => audit::run(args, invocation),
        Command::Balance(args) => balance::run(args, invocation),
        Command::BankSim(args) => bank::sim::run(args, invocation),
        Command::Bench(args) => loadtest::bench::run(args, invocation),
        Command::Bill(args) => bill::run(args, invocation),
        Command::Card(args) => card::run(args, invocation),
        Command::Refund(args) => refund::run(args, invocation),
        Command::Charge(args) => charge::run(args, invocation),
        Command::Clock(args) => clock::run(args, invocation),
        Command::Cluster(args) => cluster::run(args, invocation),
        Command::Code(args) => code::run(args, invocation),
        Command::Completions(args) => {
            crate::completions::run(args, Cli::command(), &invocation.screen)
        }
        Command::Config(args) => config::run(args, invocation),
        Command::Context(args) => named_context::run(args, invocation),
        Command::Customer(args) => card::customer::run(args, invocation),
        Command::Demo(args) => crate::demo::run(args, invocation),
        Command::Directory(args) => directory::run(args, invocation),
        Command::Envelope(args) => envelope::run(args, invocation),
        Command::Event(args) => event::run(args, invocation),
        Command::Export(args) => export::run(args, invocation),
        Command::Feed(args) => feed::run(args, invocation),
        Command::Gateway(args) => server::gateway::run(args, invocation),
        Command::GetTransfer(args) => get_transfer::run(args, invocation),
        Command::Hold(args) => hold::run(args, invocation),
        Command::Import(args) => import::run(args, invocation),
        Command::Init(args) => init::run(args, invocation),
        Command::Keys(args) => keys::run(args, invocation),
        Command::Credit(args) => credit::run(args, invocation),
        Command::List(args) => list::run(args, invocation),
        Command::Local(args) => local::run(args, invocation),
        Command::Log(args) => log::run(args, invocation),
        Command::Lookup(args) => lookup::run(args, invocation),
        Command::Man(args) => crate::man::run(args, Cli::command(), &invocation.screen),
        Command::MultiTransfer(args) => multi_transfer::run(args, invocation),
        Command::Node(args) => server::node::run(args, invocation),
        Command::Offer(args) => offer::run(args, invocation),
        Command::Password(args) => password::run(args, invocation),
        Command::Pay(args) => pay::run(args, invocation),
        Command::Payroll(args) => payroll::run(args, invocation),
        Command::ReadAll(args) => read_all::run(args, invocation),
        Command::Reference(args) => crate::reference::run(args, Cli::command(), &invocation.screen),
        Command::Repayment(args) => repayment::run(args, invocation),
        Command::Reverse(args) => reverse::run(args, invocation),
        Command::Sandbox(args) => sandbox::run(args, invocation),
        Command::ServiceOrder(args) => service_order::run(args, invocation),
        Command::Service(args) => service::run(args, invocation),
        Command::Period(args) => period::run(args, invocation),
        Command::TrialBalance(args) => trial_balance::run(args, invocation),
        Command::Statement(args) => statement::run(args, invocation),
        Command::Tables(args) => tables::run(args, invocation),
        Command::Tenants(args) => tenants::run(args, invocation),
        Command::Transfer(args) => transfer::run(args, invocation),
        Command::Bank(args) => bank_account::run(args, invocation),
        Command::Treasury(args) => treasury::run(args, invocation),
        Command::Unclaimed(args) => unclaimed::run(args, invocation),
        Command::Verify(args) => loadtest::verify::run(args, invocation),
        Command::Transaction(args) => transaction::run(args, invocation),
        Command::Closure(args) => closure::run(args, invocation),
        Command::Score(args) => score::run(args, invocation),
        Command::Credential(args) => credential::run(args, invocation),
        Command::MerchantKey(args) => credential::run_merchant_key(args, invocation),
        Command::Risk(args) => risk::run(args, invocation),
        Command::Household(args) => household::run(args, invocation),
        Command::Payee(args) => payee::run(args, invocation),
        Command::Session(args) => credential::run_session(args, invocation),
        Command::Wallet(args) => wallet::run(args, invocation),
        Command::Webhook(args) => webhook::run(args, invocation),
        Command::Wechatpay(args) => wechatpay::run(args, invocation),
    }
}

fn parse(args: impl IntoIterator<Item = std::ffi::OsString>) -> Result<Cli, clap::Error> {
    let args: Vec<_> = args.into_iter().collect();
    // clap prints help and errors before `--no-color` is parsed, so look for it first.
    let color = if args.iter().any(|arg| arg == "--no-color") {
        ColorChoice::Never
    } else {
        ColorChoice::Auto
    };
    let mut root = groups::with_grouped_help(Cli::command()).color(color);
    let matches = root.try_get_matches_from_mut(args)?;
    let connections = connection::read_flags(&root, &matches)?;
    Ok(Cli { connections, typed: typed::read(&root, &matches), ..Cli::from_arg_matches(&matches)? })
}

/// Prints clap's output. Help and version exit with success, and anything else is a usage error.
fn shown(error: &clap::Error) -> ExitCode {
    // Ignore a closed pipe.
    drop(error.print());
    let was_asked_for = matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion);
    if was_asked_for { ExitCode::SUCCESS } else { ExitCode::from(USAGE) }
}

#[cfg(test)]
mod released;
#[cfg(test)]
mod tests;
