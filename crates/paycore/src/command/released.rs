//! The released command line: commands, flags, positional arguments and their values. Help text is not pinned.

#[path = "../../tests/compatibility/pins.rs"]
mod pins;

use std::collections::BTreeSet;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, ArgAction, Command, CommandFactory as _, value_parser};

use super::Cli;
use pins::Surface;

#[test]
fn released_commands_keep_their_arguments() {
    let mut root = Cli::command();
    root.build();
    let mut surface = Surface::default();
    add_command(&mut surface, "paycore", &root);
    surface.check("cli.txt");
}

fn add_command(surface: &mut Surface, path: &str, command: &Command) {
    let is_runnable = !command.is_subcommand_required_set();
    surface.add(path, is_runnable.then_some("command"));
    let required = missing_flags(command, &[]);
    surface.add(path, &required);
    for arg in command.get_arguments() {
        // Recorded once, at the root. A check looks everywhere, so that a flag may become global.
        let is_inherited = (arg.is_global_set() || arg.get_id() == "help") && path != "paycore";
        if is_inherited && pins::is_recording() {
            continue;
        }
        if arg.is_positional() && arg.is_required_set() {
            surface.add(path, [format!("requires {}", name(arg))]);
        }
        let excluded = command.get_arguments().filter(|other| conflict(command, arg, other));
        let mut facts = facts(arg);
        facts.extend(excluded.map(|other| format!("excludes {path} {}", name(other))));
        if !arg.is_positional() {
            let value = arg.get_action().takes_values().then(|| "x".to_owned());
            let words: Vec<String> = [name(arg)].into_iter().chain(value).collect();
            facts.extend(missing_flags(command, &words).difference(&required).cloned());
        }
        // Every spelling is a subject of its own, so that a released name may become an alias.
        let aliases = arg.get_all_aliases().into_iter().flatten().map(|alias| format!("--{alias}"));
        for spelling in aliases.chain([name(arg)]) {
            surface.add(&format!("{path} {spelling}"), &facts);
        }
    }
    for sub in command.get_subcommands().filter(|sub| sub.get_name() != "help") {
        for spelling in sub.get_all_aliases().chain([sub.get_name()]) {
            add_command(surface, &format!("{path} {spelling}"), sub);
        }
    }
}

fn name(arg: &Arg) -> String {
    let long = arg.get_long().map(|long| format!("--{long}"));
    let position = arg.get_index().map(|index| format!("<{index}>"));
    let short = arg.get_short().map(|short| format!("-{short}"));
    long.or(position).or(short).unwrap()
}

fn facts(arg: &Arg) -> Vec<String> {
    let shorts = arg.get_all_short_aliases().into_iter().flatten().chain(arg.get_short());
    let mut facts: Vec<String> = shorts.map(|short| format!("short -{short}")).collect();
    facts.extend(arg.get_env().map(|name| format!("env {}", name.display())));
    facts.extend(arg.get_value_delimiter().map(|delimiter| format!("split at {delimiter:?}")));
    let count = arg.get_num_args().unwrap();
    let claims = [
        (count.min_values() == 0, "switch"),
        (count.takes_values(), "value"),
        (count.max_values() > 1 || matches!(arg.get_action(), ArgAction::Append), "repeats"),
        (arg.is_global_set(), "global"),
        (arg.is_last_set(), "requires -- before it"),
    ];
    facts.extend(claims.into_iter().filter(|(holds, _)| *holds).map(|(_, fact)| fact.to_owned()));
    if count.takes_values() {
        for value in arg.get_possible_values() {
            facts.extend(value.get_name_and_aliases().map(|name| format!("{name:?}")));
        }
        let defaults = arg.get_default_values().iter();
        facts.extend(defaults.map(|value| format!("default {}", value.display())));
    }
    facts
}

fn conflict(command: &Command, one: &Arg, other: &Arg) -> bool {
    let declares = |a: &Arg, b: &Arg| command.get_arg_conflicts_with(a).contains(&b);
    let share_a_choice = command.get_groups().any(|group| {
        let has = |arg: &Arg| group.get_args().any(|id| id == arg.get_id());
        has(one) && has(other) && !group.clone().is_multiple()
    });
    one != other && (declares(one, other) || declares(other, one) || share_a_choice)
}

/// The flags that the parser requires in addition to `words`. This runs the parser, because clap
/// has no getters for conditional requirements.
fn missing_flags(command: &Command, words: &[String]) -> BTreeSet<String> {
    let lenient = command.clone().no_binary_name(true).mut_args(|arg| {
        if arg.get_action().takes_values() { arg.value_parser(value_parser!(String)) } else { arg }
    });
    let error = lenient.try_get_matches_from(words).err();
    let error = error.filter(|error| error.kind() == ErrorKind::MissingRequiredArgument);
    let Some(ContextValue::Strings(missing)) =
        error.as_ref().and_then(|error| error.get(ContextKind::InvalidArg))
    else {
        return BTreeSet::new();
    };
    // Each reads `--flag <VALUE>`, `<--one|--other>` or `<POSITIONAL>`.
    let requirement = |usage: &String| match usage.split(' ').next() {
        Some(flag) if flag.starts_with('-') => Some(format!("requires {flag}")),
        _ => usage.contains('|').then(|| "requires one of a group".to_owned()),
    };
    missing.iter().filter_map(requirement).collect()
}
