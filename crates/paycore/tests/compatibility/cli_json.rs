//! The shape of every command's JSON output: each field's path and type.
//!
//! Five tests run all commands against real clusters. A command's shape is the union over its runs, so a test runs a command
//! again, or waits for a state, to bring out optional fields.

mod archive;
mod files;
mod operations;
mod payments;
mod products;
mod recorder;
mod script;
mod setup;

use std::collections::BTreeSet;
use std::sync::LazyLock;

use crate::pins;

/// Commands that print no JSON: servers, a download of CSV, and generated documentation.
const WITHOUT_JSON: [&str; 10] = [
    "bank-sim",
    "bill download",
    "completions",
    "demo",
    "feed nats",
    "gateway",
    "man",
    "node",
    "reference",
    "wechatpay",
];

/// A new cluster is at the newest level, so this command cannot succeed there. It prints the same type as `tenants put`.
const CANNOT_SUCCEED: &str = "directory raise-level";

/// Released commands that now need an amount or `--all`. Their arguments have no pin, but their JSON has.
const WITH_NEW_ARGUMENTS: [&str; 3] = ["credit refund", "credit waive", "service-order return"];

/// Read at run time, so that a recording sees the commands that it has just pinned.
static COMMANDS: LazyLock<String> = LazyLock::new(|| pins::read("cli.txt"));

/// The released commands that can be run, without the program's name.
fn released_commands() -> impl Iterator<Item = &'static str> {
    let lines = COMMANDS.lines().filter_map(|line| line.strip_prefix("paycore ")?.split_once(": "));
    let commands = lines.filter(|(_, facts)| facts.split("; ").any(|fact| fact == "command"));
    commands.map(|(command, _)| command).chain(WITH_NEW_ARGUMENTS)
}

/// A script that stops running a pinned command fails its own check, so it is enough that the pins name every command.
#[test]
fn every_released_command_has_its_json_pinned() {
    let files = ["archive", "payments", "operations", "products", "setup"]
        .map(|part| pins::read(&format!("json-{part}.txt")));
    let pinned =
        files.iter().flat_map(|file| file.lines()).filter_map(|line| line.split_once(" ."));
    let exempt = WITHOUT_JSON.into_iter().chain([CANNOT_SUCCEED]);
    let covered: BTreeSet<&str> = pinned.map(|(command, _)| command).chain(exempt).collect();
    let uncovered: Vec<_> = released_commands().filter(|name| !covered.contains(name)).collect();
    assert!(uncovered.is_empty(), "no script runs {uncovered:?}");
}
