//! The connection flags, which are added to every command that is not listed as an exception.
//!
//! They are not clap globals. A global would also be accepted before the command's name and by
//! commands that never connect, and would clash with the `--timeout` and `--endpoint` that some
//! commands define for themselves.

use app::options::Connection;
use clap::{ArgMatches, Args as _, Command, FromArgMatches as _};

/// Commands that do not call a gateway, or have flags of their own for it. An entry covers its subcommands.
const EXCEPTIONS: &[&str] = &[
    "audit verify",
    "bank read",
    "bench",
    "cluster",
    "completions",
    "config",
    "context",
    "credit quote",
    "demo",
    "gateway",
    "import",
    "init",
    "local",
    "log",
    "man",
    "node",
    "reference",
    "risk backtest",
    "sandbox",
    "verify",
];

/// Adds the flags to a top-level command and its subcommands, wherever one can be run.
pub(super) fn add_flags(command: Command) -> Command {
    let path = command.get_name().to_owned();
    // Build the flags on a scratch command and copy them, because `augment_args` also overwrites
    // the description.
    add_at(command, &path, &Connection::augment_args(Command::new("connection")))
}

fn add_at(mut command: Command, path: &str, flags: &Command) -> Command {
    if EXCEPTIONS.contains(&path) {
        return command;
    }
    if !command.is_subcommand_required_set() {
        command = command.args(flags.get_arguments()).groups(flags.get_groups());
    }
    command.mut_subcommands(|sub| {
        let path = format!("{path} {}", sub.get_name());
        add_at(sub, &path, flags)
    })
}

/// The connection flags of each command and subcommand that takes them, outermost first. For
/// example, both `audit` and `audit log` do.
pub(super) fn read_flags(
    mut command: &Command,
    mut matches: &ArgMatches,
) -> Result<Vec<Connection>, clap::Error> {
    let mut connections = Vec::new();
    while let Some((name, inner)) = matches.subcommand()
        && let Some(sub) = command.find_subcommand(name)
    {
        if sub.get_groups().any(|group| Connection::group_id().as_ref() == Some(group.get_id())) {
            connections.push(Connection::from_arg_matches(inner)?);
        }
        (command, matches) = (sub, inner);
    }
    Ok(connections)
}
