//! The names that were given to accounts on this machine, in any cluster or tenant.
//!
//! A label never selects an account. It suggests a name to show, which the cluster must confirm, and it tells where a name
//! pointed before. Labels have their own file, because released CLIs refuse unknown keys in the context file.

use std::path::{Path, PathBuf};

use ledger::{AccountId, Time};

use crate::exit::Failure;

/// One line of the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Label {
    pub(super) alias: String,
    pub(super) account: AccountId,
    /// Distinguishes the account from one with the same id in another cluster.
    pub(super) opened_at: Option<Time>,
}

impl Label {
    fn parse(line: &str) -> Option<Self> {
        let mut words = line.split(' ');
        Some(Self {
            alias: words.next()?.to_owned(),
            account: words.next()?.parse().ok()?,
            opened_at: words.next().and_then(|ms| ms.parse().ok()).map(Time),
        })
    }

    fn line(&self) -> String {
        let opened_at = self.opened_at.map(|at| format!(" {}", at.0)).unwrap_or_default();
        format!("{} {}{opened_at}\n", self.alias, self.account)
    }
}

pub(super) fn path(context: &Path) -> PathBuf {
    context.with_added_extension("labels")
}

/// The labels of a context file, oldest first. Labels are optional, so unreadable ones are skipped.
pub(super) fn read(context: &Path) -> Vec<Label> {
    let text = crate::input::read_text(&path(context)).unwrap_or_default();
    text.lines().filter_map(Label::parse).collect()
}

/// Adds a label, drops the oldest beyond the limit, and returns all. The caller holds the context file's lock.
pub(super) fn add(context: &Path, label: Label) -> Result<Vec<Label>, Failure> {
    let mut labels = read(context);
    if !labels.contains(&label) {
        labels.push(label);
        labels.drain(..labels.len().saturating_sub(super::ALIASES_MAX));
        write(context, &labels)?;
    }
    Ok(labels)
}

/// Drops an account's labels, and returns the others. The caller holds the context file's lock.
pub(super) fn remove(context: &Path, account: AccountId) -> Result<Vec<Label>, Failure> {
    let mut labels = read(context);
    labels.retain(|label| label.account != account);
    write(context, &labels).map(|()| labels)
}

fn write(context: &Path, labels: &[Label]) -> Result<(), Failure> {
    let text: String = labels.iter().map(Label::line).collect();
    crate::replace_file::write(&path(context), &text)
}
