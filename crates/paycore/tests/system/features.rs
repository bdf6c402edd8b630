//! Rules name features, and only codecs know layouts.

#![allow(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

use std::path::{Path, PathBuf};

use ledger::Feature;

/// The files that may compare levels: at most one in a crate.
const COMPARING: [&str; 4] = [
    "ledger/src/feature.rs",
    "products/src/loan/line/raise.rs",
    "cli/src/commands/cluster/level.rs",
    "shard/src/gateway_level.rs",
];

fn crates() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_owned()
}

/// Each line of code in the crates, with its file. Tests and comments are left out.
fn code(directory: &Path) -> Vec<(String, String)> {
    let mut lines = Vec::new();
    for entry in std::fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        let name = path.strip_prefix(crates()).unwrap().to_str().unwrap();
        if path.file_stem().is_some_and(|stem| stem == "tests") {
            continue;
        }
        if path.is_dir() {
            lines.extend(code(&path));
        } else if name.ends_with(".rs") {
            let text = std::fs::read_to_string(&path).unwrap();
            let text = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
            let code = text.lines().map(|line| line.split("//").next().unwrap());
            lines.extend(code.map(|line| (name.to_owned(), line.trim().to_owned())));
        }
    }
    lines
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

fn compares_levels(line: &str) -> bool {
    let is_level = |operand: &str| {
        words(operand).any(|it| matches!(it, "level" | "level_max") || it.starts_with("LEVEL_"))
    };
    let is_numbered =
        |word: &str| word.strip_prefix("LEVEL_").is_some_and(|it| it.parse::<u32>().is_ok());
    let tokens: Vec<_> = line.split(' ').collect();
    let is_ordered = tokens.windows(3).any(|three| {
        matches!(three, [left, "<" | "<=" | ">" | ">=", right] if is_level(left) || is_level(right))
    });
    is_ordered || words(line).any(is_numbered)
}

#[test]
fn rules_do_not_compare_levels() {
    let mut lines = code(&crates());
    // A customer's trust level is not a feature level, and the floor is no rule.
    let is_exempt = |line: &str| {
        line.starts_with("pub use")
            || line.contains("Action::Trust")
            || line.contains("LEVEL_FLOOR")
    };
    lines.retain(|(_, line)| compares_levels(line) && !is_exempt(line));
    let (allowed, others): (Vec<_>, Vec<_>) =
        lines.into_iter().partition(|(file, _)| COMPARING.contains(&file.as_str()));
    assert!(others.is_empty(), "ask for a `Feature` instead: {others:#?}");
    assert!(!allowed.is_empty());
}

#[test]
fn only_codecs_know_layouts() {
    let mut lines = code(&crates());
    let is_layout = |word: &str| matches!(word, "Appended" | "Level2" | "Level3");
    lines.retain(|(_, line)| line.starts_with("layout!") || words(line).any(is_layout));
    let (codecs, others): (Vec<_>, Vec<_>) =
        lines.into_iter().partition(|(file, _)| file.ends_with("/stored.rs"));
    assert!(others.is_empty(), "move these to a stored.rs: {others:#?}");
    assert!(!codecs.is_empty());
}

#[test]
fn features_are_listed_in_the_order_of_their_levels() {
    assert!(Feature::ALL.is_sorted_by_key(|feature| feature.level()));
}

/// A feature added to a released level would change how that release's logs are replayed.
#[test]
fn released_levels_keep_their_features() {
    let count = |level| Feature::ALL.iter().filter(|feature| feature.level() == level).count();
    assert_eq!(
        [2, 3, 4, 5].map(count),
        [25, 33, 32, 24],
        "a new feature needs a level above these"
    );
}
