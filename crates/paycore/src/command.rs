//! The command tree and its dispatch.

mod connection;
pub(crate) mod groups;

use std::process::ExitCode;
use std::sync::LazyLock;

use clap::error::ErrorKind;
use clap::{ColorChoice, CommandFactory, FromArgMatches, Parser, Subcommand};

use app::config::Flag;
use app::exit::{Failure, USAGE};
use app::options::{Connection, Global};
use app::{Invocation, bare_screen};
use cli::commands::{
    account, alias, asset, audit, balance, bill, card, charge, clock, closure, cluster, code,
    config, credential, credit, directory, envelope, event, feed, get_transfer, hold, import, init,
    keys, list, local, log, lookup, multi_transfer, named_context, offer, password, pay, payee,
    payroll, period, read_all, refund, repayment, reverse, score, service, service_order,
    statement, tables, tenants, transaction, transfer, treasury, unclaimed, wallet, webhook,
};

/// The release, and the feature levels whose data it opens.
static VERSION: LazyLock<String> = LazyLock::new(|| {
    format!("{} (feature levels 1 to {})", env!("CARGO_PKG_VERSION"), ledger::LEVEL_MAX)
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
    Statement(statement::Args),
    Tables(tables::Args),
    Tenants(tenants::Args),
    Transfer(transfer::Args),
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
    /// The command's own flags that are settings too; `None` for a command that has nothing to do with a person's
    /// context: a node must start whatever its operator called his accounts.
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

/// Reads the command line, does what it says, and gives the exit code.
pub(crate) fn main() -> ExitCode {
    let cli = match parse(std::env::args_os()) {
        Ok(cli) => cli,
        Err(error) => return shown(&error),
    };
    let flags = cli.command.flags(&cli.connections);
    let connection = cli.connections.last().cloned().unwrap_or_default();
    let around = match Invocation::gather(&cli.global, connection, flags) {
        Ok(around) => around,
        Err(failure) => {
            bare_screen(&cli.global).fail(&failure);
            return ExitCode::from(failure.exit());
        }
    };
    match dispatch(&cli.command, &around) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            if !failure.message().is_empty() {
                around.screen.fail(&failure);
            }
            ExitCode::from(failure.exit())
        }
    }
}

fn dispatch(command: &Command, around: &Invocation) -> Result<(), Failure> {
    match command {
        Command::Account(args) => account::run(args, around),
        Command::Alias(args) => alias::run(args, around),
        Command::Asset(args) => asset::run(args, around),
        Command::Audit(args) => audit::run(args, around),
        Command::Balance(args) => balance::run(args, around),
        Command::BankSim(args) => bank::sim::run(args, around),
        Command::Bench(args) => loadtest::bench::run(args, around),
        Command::Bill(args) => bill::run(args, around),
        Command::Card(args) => card::run(args, around),
        Command::Refund(args) => refund::run(args, around),
        Command::Charge(args) => charge::run(args, around),
        Command::Clock(args) => clock::run(args, around),
        Command::Cluster(args) => cluster::run(args, around),
        Command::Code(args) => code::run(args, around),
        Command::Completions(args) => crate::completions::run(args, Cli::command(), &around.screen),
        Command::Config(args) => config::run(args, around),
        Command::Context(args) => named_context::run(args, around),
        Command::Customer(args) => card::customer::run(args, around),
        Command::Demo(args) => crate::demo::run(args, around),
        Command::Directory(args) => directory::run(args, around),
        Command::Envelope(args) => envelope::run(args, around),
        Command::Event(args) => event::run(args, around),
        Command::Feed(args) => feed::run(args, around),
        Command::Gateway(args) => server::gateway::run(args, around),
        Command::GetTransfer(args) => get_transfer::run(args, around),
        Command::Hold(args) => hold::run(args, around),
        Command::Import(args) => import::run(args, around),
        Command::Init(args) => init::run(args, around),
        Command::Keys(args) => keys::run(args, around),
        Command::Credit(args) => credit::run(args, around),
        Command::List(args) => list::run(args, around),
        Command::Local(args) => local::run(args, around),
        Command::Log(args) => log::run(args, around),
        Command::Lookup(args) => lookup::run(args, around),
        Command::Man(args) => crate::man::run(args, Cli::command(), &around.screen),
        Command::MultiTransfer(args) => multi_transfer::run(args, around),
        Command::Node(args) => server::node::run(args, around),
        Command::Offer(args) => offer::run(args, around),
        Command::Password(args) => password::run(args, around),
        Command::Pay(args) => pay::run(args, around),
        Command::Payroll(args) => payroll::run(args, around),
        Command::ReadAll(args) => read_all::run(args, around),
        Command::Reference(args) => crate::reference::run(args, Cli::command(), &around.screen),
        Command::Repayment(args) => repayment::run(args, around),
        Command::Reverse(args) => reverse::run(args, around),
        Command::Sandbox(args) => sandbox::run(args, around),
        Command::ServiceOrder(args) => service_order::run(args, around),
        Command::Service(args) => service::run(args, around),
        Command::Period(args) => period::run(args, around),
        Command::Statement(args) => statement::run(args, around),
        Command::Tables(args) => tables::run(args, around),
        Command::Tenants(args) => tenants::run(args, around),
        Command::Transfer(args) => transfer::run(args, around),
        Command::Treasury(args) => treasury::run(args, around),
        Command::Unclaimed(args) => unclaimed::run(args, around),
        Command::Verify(args) => loadtest::verify::run(args, around),
        Command::Transaction(args) => transaction::run(args, around),
        Command::Closure(args) => closure::run(args, around),
        Command::Score(args) => score::run(args, around),
        Command::Credential(args) => credential::run(args, around),
        Command::MerchantKey(args) => credential::run_merchant_key(args, around),
        Command::Payee(args) => payee::run(args, around),
        Command::Session(args) => credential::run_session(args, around),
        Command::Wallet(args) => wallet::run(args, around),
        Command::Webhook(args) => webhook::run(args, around),
        Command::Wechatpay(args) => wechatpay::run(args, around),
    }
}

fn parse(args: impl IntoIterator<Item = std::ffi::OsString>) -> Result<Cli, clap::Error> {
    let args: Vec<_> = args.into_iter().collect();
    // What clap writes itself, help and errors, is coloured before the flag has been read.
    let color = if args.iter().any(|arg| arg == "--no-color") {
        ColorChoice::Never
    } else {
        ColorChoice::Auto
    };
    let mut root = groups::with_grouped_help(Cli::command()).color(color);
    let matches = root.try_get_matches_from_mut(args)?;
    let connections = connection::read_flags(&root, &matches)?;
    Ok(Cli { connections, ..Cli::from_arg_matches(&matches)? })
}

/// Help and version are what was asked for; anything else is bad usage.
fn shown(error: &clap::Error) -> ExitCode {
    // A closed pipe is nobody to complain to.
    drop(error.print());
    let was_asked_for = matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion);
    if was_asked_for { ExitCode::SUCCESS } else { ExitCode::from(USAGE) }
}

#[cfg(test)]
mod released;
#[cfg(test)]
mod tests;
