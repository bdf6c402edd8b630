//! The top-level help, with commands grouped by topic.

use std::fmt::Write as _;

use clap::Command;

const GROUPS: &[(&str, &[&str])] = &[
    (
        "Getting started",
        &["demo", "init", "local", "context", "config", "completions", "man", "reference"],
    ),
    (
        "Accounts",
        &[
            "account",
            "alias",
            "asset",
            "balance",
            "statement",
            "trial-balance",
            "period",
            "bill",
            "list",
        ],
    ),
    (
        "Transfers",
        &[
            "transfer",
            "transaction",
            "multi-transfer",
            "get-transfer",
            "hold",
            "reverse",
            "lookup",
            "import",
            "export",
            "bank",
        ],
    ),
    (
        "Payment products",
        &[
            "pay",
            "charge",
            "refund",
            "code",
            "envelope",
            "offer",
            "repayment",
            "payroll",
            "service-order",
            "household",
        ],
    ),
    ("Customers", &["wallet", "customer", "card", "password", "risk", "score", "closure"]),
    ("Wallet and checkout", &["session", "merchant-key", "credential", "payee"]),
    ("Credit", &["credit"]),
    ("Events", &["event", "feed", "webhook"]),
    ("Merchant onboarding", &["service", "sandbox"]),
    (
        "Administration",
        &["tenants", "keys", "tables", "treasury", "unclaimed", "audit", "read-all"],
    ),
    ("Cluster", &["node", "gateway", "cluster", "directory", "clock", "log"]),
    ("Testing", &["bench", "verify", "bank-sim", "wechatpay"]),
];

/// The visible subcommands by heading. Those in no group come last, under a heading of their own.
pub(crate) fn grouped(root: &Command) -> Vec<(&'static str, Vec<&Command>)> {
    let visible = || root.get_subcommands().filter(|command| !command.is_hide_set());
    let find = |name: &&str| visible().find(|command| command.get_name() == *name);
    let mut groups: Vec<(_, Vec<_>)> = GROUPS
        .iter()
        .map(|(heading, names)| (*heading, names.iter().filter_map(find).collect()))
        .collect();
    let has_no_group =
        |command: &&Command| GROUPS.iter().all(|(_, names)| !names.contains(&command.get_name()));
    groups.push(("Other commands", visible().filter(has_no_group).collect()));
    groups.retain(|(_, commands)| !commands.is_empty());
    groups
}

/// Replaces the flat list of commands in the help. clap has headings for flags only, so the list goes into the template.
pub(super) fn with_grouped_help(root: Command) -> Command {
    let (header, literal) = (root.get_styles().get_header(), root.get_styles().get_literal());
    let width = root.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    let mut template = "{about}\n\n{usage-heading} {usage}\n".to_owned();
    for (heading, commands) in grouped(&root) {
        let _ = writeln!(template, "\n{header}{heading}:{header:#}");
        for command in commands {
            let (name, about) = (command.get_name(), command.get_about().unwrap_or_default());
            let _ = writeln!(template, "  {literal}{name:width$}{literal:#}  {about}");
        }
    }
    let _ = write!(
        template,
        "\n{header}Options:{header:#}\n{{options}}{{after-help}}\n\n\
         Run `paycore help <COMMAND>` for a command's arguments and an example."
    );
    root.help_template(template)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_in_no_group_is_still_listed() {
        let root = Command::new("paycore")
            .subcommand(Command::new("lend").about("Lend money"))
            .subcommand(Command::new("demo").about("Run a demo"));
        let help = with_grouped_help(root).render_help().to_string();
        let list = "Getting started:\n  demo  Run a demo\n\nOther commands:\n  lend  Lend money\n";
        assert!(help.contains(list), "{help}");
    }
}
