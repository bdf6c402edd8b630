//! Finds the texts of the manual, and separates a page's prose from its code.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use crate::support::BINARY;

/// A Markdown file, or another text that users read.
pub(super) struct Page {
    /// The path from the repository's root, or the command that prints the text.
    pub(super) name: String,
    pub(super) text: String,
}

pub(super) struct Block<'a> {
    /// What follows the opening fence, such as `sh`.
    pub(super) info: &'a str,
    pub(super) lines: Vec<&'a str>,
}

pub(super) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().unwrap()
}

impl Page {
    pub(super) fn read(name: &str) -> Self {
        let text = std::fs::read_to_string(root().join(name));
        Self { name: name.to_owned(), text: text.unwrap_or_else(|why| panic!("{name}: {why}")) }
    }

    /// The lines outside code blocks, and the blocks.
    pub(super) fn split(&self) -> (Vec<&str>, Vec<Block<'_>>) {
        let (mut prose, mut blocks) = (Vec::new(), Vec::new());
        let mut lines = self.text.lines();
        while let Some(line) = lines.next() {
            if let Some(info) = line.trim().strip_prefix("```") {
                let lines = lines.by_ref().take_while(|line| line.trim() != "```").collect();
                blocks.push(Block { info, lines });
            } else {
                prose.push(line);
            }
        }
        (prose, blocks)
    }
}

/// The Markdown files below a directory, sorted by name.
pub(super) fn below(directory: &str) -> Vec<Page> {
    let mut pages = Vec::new();
    for entry in std::fs::read_dir(root().join(directory)).unwrap().map(Result::unwrap) {
        let name = format!("{directory}/{}", entry.file_name().to_string_lossy());
        if entry.file_type().unwrap().is_dir() {
            pages.extend(below(&name));
        } else if name.ends_with(".md") {
            pages.push(Page::read(&name));
        }
    }
    pages.sort_by(|one, other| one.name.cmp(&other.name));
    pages
}

/// Every Markdown file of the project.
pub(super) fn all() -> Vec<Page> {
    let top = ["README.md", "README.zh-CN.md", "ARCHITECTURE.md", "CHANGELOG.md"].map(Page::read);
    let directories = [
        "bench",
        "cluster-config",
        "contributing",
        "crates",
        "deploy",
        "docs",
        "examples",
        "jepsen-tests",
    ];
    top.into_iter().chain(directories.into_iter().flat_map(below)).collect()
}

/// The `--help` of every command.
pub(super) static HELP: LazyLock<Vec<Page>> = LazyLock::new(|| {
    let (mut pages, mut commands) = (Vec::new(), vec!["paycore".to_owned()]);
    while let Some(command) = commands.pop() {
        let words = command.split(' ').skip(1);
        let output = Command::new(BINARY).env_clear().args(words).arg("--help").output().unwrap();
        assert!(output.status.success(), "{command} --help: {output:?}");
        let text = String::from_utf8(output.stdout).unwrap();
        if let Some((_, below_usage)) = text.split_once("<COMMAND>\n") {
            let names = below_usage.lines().filter_map(listed_command);
            commands.extend(names.map(|name| format!("{command} {name}")));
        }
        pages.push(Page { name: format!("{command} --help"), text });
    }
    assert!(pages.len() > 100, "only {} commands were found in the help", pages.len());
    pages
});

fn listed_command(line: &str) -> Option<&str> {
    let (name, _summary) = line.strip_prefix("  ")?.split_once("  ")?;
    let is_name = name.starts_with(char::is_lowercase) && !name.contains(' ');
    (is_name && name != "help").then_some(name)
}

/// A line without its `code spans`.
pub(super) fn without_code(line: &str) -> String {
    line.split('`').step_by(2).collect::<Vec<_>>().join(" ")
}

/// Fails with every problem, so that one run shows them all.
#[track_caller]
pub(super) fn assert_none(problems: &[String]) {
    assert!(problems.is_empty(), "{} problems:\n{}", problems.len(), problems.join("\n"));
}
