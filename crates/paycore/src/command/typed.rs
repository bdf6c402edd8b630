//! Reduces a command line to what it asks for, so that a rerun with other output or connection flags counts as the same.

use app::Typed;
use clap::{ArgMatches, Command};

/// Arguments that say how a request travels or is shown. The tenant and the context count by their effective values instead.
const INCIDENTAL: &[&str] = &[
    "api_key", "ca", "config", "context", "endpoint", "no_color", "no_wait", "output", "proof",
    "quiet", "reason", "tenant", "timeout",
];

pub(super) fn read(mut command: &Command, mut matches: &ArgMatches) -> Typed {
    let mut typed = Typed::default();
    while let Some((name, inner)) = matches.subcommand()
        && let Some(sub) = command.find_subcommand(name)
    {
        typed.words.push(sub.get_name().to_owned());
        for id in sub.get_arguments().map(|arg| arg.get_id().as_str()) {
            let values = inner.try_get_raw(id).ok().flatten().into_iter().flatten();
            let mut values = values.map(|value| value.to_string_lossy().into_owned());
            if id == "idempotency_key" {
                typed.idempotency_key = values.next();
            } else if !INCIDENTAL.contains(&id) {
                typed.words.extend(values.map(|value| format!("{id}={value}")));
            }
        }
        (command, matches) = (sub, inner);
    }
    typed
}
