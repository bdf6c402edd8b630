//! `cli.md`: every command and argument.

use app::options::{Connection, KeyArg};
use clap::{Arg, Args as _, Command};

use super::page::Page;
use crate::command::groups::grouped;

const COLUMNS: [&str; 2] = ["Argument", "Description"];

pub(super) fn page(root: Command) -> Page {
    let mut root = root.disable_help_subcommand(true);
    root.build();
    // Flags that most commands take are described once.
    let mut shared = KeyArg::augment_args(Connection::augment_args(Command::new("shared")))
        .disable_help_flag(true);
    shared.build();

    let mut page = Page::new("Command-line reference");
    page.add(
        "`paycore help COMMAND` prints the same text. Results go to standard output and messages to standard error.\n\
         See also [exit codes](errors.md#exit-codes) and [settings](configuration.md#settings).",
    );
    let groups = grouped(&root);
    let index = groups.iter().map(|(heading, commands)| {
        let link = |command: &&Command| format!("[{0}](#paycore-{0})", command.get_name());
        [(*heading).to_owned(), commands.iter().map(link).collect::<Vec<_>>().join(", ")]
    });
    page.table(["Topic", "Commands"], index);
    page.add("## Global options\n\nEvery command accepts these.");
    page.table(COLUMNS, root.get_arguments().filter(|arg| arg.is_global_set()).map(row));
    page.add("## Shared options\n\nEach command lists which of these it accepts.");
    page.table(COLUMNS, shared.get_arguments().map(row));
    for (heading, commands) in groups {
        page.add(format!("## {heading}"));
        for command in commands {
            add_command(&mut page, "###", command, &shared);
        }
    }
    page
}

fn add_command(page: &mut Page, level: &str, command: &Command, shared: &Command) {
    page.add(format!("{level} {}", command.get_bin_name().unwrap_or_default()));
    page.add(command.get_long_about().or(command.get_about()).unwrap_or_default().to_string());
    for alias in command.get_visible_aliases() {
        page.add(format!("Alias: `{alias}`."));
    }
    if !command.has_subcommands() {
        let (usage, example) =
            (command.clone().render_usage(), command.get_after_help().unwrap_or_default());
        page.add(format!("```text\n{usage}\n\n{example}\n```"));
    }
    let (common, mut own): (Vec<_>, Vec<_>) = command
        .get_arguments()
        .filter(|arg| !arg.is_global_set() && !arg.is_hide_set() && arg.get_id() != "help")
        .partition(|arg| shared.get_arguments().any(|other| row(other) == row(arg)));
    own.sort_by_key(|arg| !arg.is_positional());
    page.table(COLUMNS, own.into_iter().map(row));
    if !common.is_empty() {
        let flags: Vec<_> = common.into_iter().filter_map(Arg::get_long).collect();
        page.add(format!("[Shared options](#shared-options): `--{}`.", flags.join("`, `--")));
    }
    for child in command.get_subcommands().filter(|child| !child.is_hide_set()) {
        add_command(page, "####", child, shared);
    }
}

fn row(arg: &Arg) -> [String; 2] {
    let mut names = vec![format!("`{arg}`")];
    names.extend(arg.get_short().map(|short| format!("`-{short}`")));
    names.extend(
        arg.get_visible_aliases().into_iter().flatten().map(|alias| format!("`--{alias}`")),
    );
    let mut text = arg.get_long_help().or(arg.get_help()).unwrap_or_default().to_string();
    if arg.get_action().takes_values() {
        text.extend(
            arg.get_default_values()
                .iter()
                .filter(|value| !value.is_empty())
                .map(|value| format!(" [default: {}]", value.display())),
        );
        text.extend(arg.get_possible_values().iter().filter(|value| !value.is_hide_set()).map(
            |value| {
                let help = value.get_help().map(|help| format!(": {help}")).unwrap_or_default();
                format!("<br>`{}`{help}", value.get_name())
            },
        ));
    }
    [names.join(", "), text]
}
