//! Runs the files in `scripts/`, which have one command a line. A command may be followed by:
//!
//! | Suffix | Meaning |
//! | --- | --- |
//! | `< TEXT` | A line for its standard input |
//! | `? /a/0 /b=text` | Repeat it until each JSON pointer has a value, or has this text |
//! | `> FIELD` | Later lines can use this field of its output as `$FIELD`. A nested one is `a/b`. It comes last |

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value;

use super::recorder::Recorder;

/// Runs `scripts/{name}.txt`, with these variables set.
pub(super) fn run(cli: &mut Recorder, name: &str, variables: &[(&str, &str)]) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compatibility/cli_json/scripts");
    let script = std::fs::read_to_string(folder.join(format!("{name}.txt"))).unwrap();
    let mut variables: BTreeMap<&str, String> =
        variables.iter().map(|&(name, value)| (name, value.to_owned())).collect();
    for line in script.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (command, field) = line.split_once(" > ").unwrap_or((line, ""));
        let words = command.split(' ').map(|word| match word.strip_prefix('$') {
            Some(name) => variables[name].as_str(),
            None => word,
        });
        let printed = run_command(cli, &words.collect::<Vec<_>>().join(" "));
        if !field.is_empty() {
            let value = printed.pointer(&format!("/{field}")).and_then(Value::as_str);
            variables.insert(field, value.expect(line).to_owned());
        }
    }
}

fn run_command(cli: &mut Recorder, command: &str) -> Value {
    if let Some((words, conditions)) = command.split_once(" ? ") {
        cli.wait(words, |printed| conditions.split(' ').all(|one| holds(one, printed)))
    } else if let Some((words, input)) = command.split_once(" < ") {
        cli.run_with_input(words, &format!("{input}\n"))
    } else {
        cli.run(command)
    }
}

fn holds(condition: &str, printed: &Value) -> bool {
    match condition.split_once('=') {
        Some((pointer, text)) => printed.pointer(pointer).is_some_and(|value| value == text),
        None => printed.pointer(condition).is_some_and(|value| !value.is_null()),
    }
}
