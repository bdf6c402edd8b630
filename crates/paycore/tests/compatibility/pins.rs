//! Compares what the product offers now with what it offered in each release.
//!
//! A surface is a set of subjects (a route, a flag, a field), each with facts. A file in `released/VERSION/` has one subject
//! a line: `subject: fact; fact`. Every released subject and fact must still be there, and new ones may be added. Two kinds of fact
//! restrict the caller, so they may disappear but not appear:
//!
//! - `requires X` may not be added to a released subject. `requires at most N` and `requires at least N` may be loosened.
//! - `excludes SUBJECT` may not be added between two released subjects.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The folders in `released/`, oldest first.
const RELEASES: &[&str] = &["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0"];

/// When this variable names the newest release, a surface that passes is written to its folder.
const RECORD: &str = "PAYCORE_RECORD_PINS";

/// Subjects and their facts.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Surface(BTreeMap<String, BTreeSet<String>>);

/// Whether this run records the pins of a new release.
pub(crate) fn is_recording() -> bool {
    let Ok(release) = std::env::var(RECORD) else { return false };
    assert_eq!(release, newest(), "{RECORD} must name the last entry of RELEASES");
    true
}

/// The newest release.
pub(crate) fn newest() -> &'static str {
    RELEASES.last().expect("there is a release")
}

/// The text of a release's file. It is empty if the release has no such file.
pub(crate) fn read(release: &str, file: &str) -> String {
    match std::fs::read_to_string(folder(release).join(file)) {
        Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
        text => text.expect("the file of pins can be read"),
    }
}

fn folder(release: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compatibility/released").join(release)
}

impl Surface {
    /// Adds a subject with these facts.
    pub(crate) fn add<F: ToString>(&mut self, subject: &str, facts: impl IntoIterator<Item = F>) {
        assert!(!subject.contains(": "), "the subject `{subject}` contains a separator");
        let known = self.0.entry(subject.to_owned()).or_default();
        for fact in facts {
            let fact = fact.to_string();
            assert!(!fact.contains("; "), "the fact `{fact}` contains a separator");
            known.insert(fact);
        }
    }

    /// Fails if this surface breaks the one in any release's `file`.
    pub(crate) fn check(&self, file: &str) {
        for release in RELEASES {
            let breaks = self.breaks(&Self::parse(&read(release, file)));
            assert!(
                breaks.is_empty(),
                "released/{release}/{file} is broken (see docs/compatibility.md):\n  {}",
                breaks.join("\n  ")
            );
        }
        if is_recording() {
            let folder = folder(newest());
            std::fs::create_dir_all(&folder).expect("the release's folder can be created");
            std::fs::write(folder.join(file), self.to_string()).expect("the pins can be written");
        }
        assert!(!read(newest(), file).is_empty(), "released/{}/{file} is missing", newest());
    }

    /// Reads the text of a file of pins.
    pub(crate) fn parse(text: &str) -> Self {
        let mut surface = Self::default();
        for line in text.lines() {
            let (subject, facts) = line.split_once(": ").unwrap_or((line, ""));
            surface.add(subject, facts.split("; ").filter(|fact| !fact.is_empty()));
        }
        surface
    }

    /// Every way in which this surface breaks a released one.
    pub(crate) fn breaks(&self, released: &Self) -> Vec<String> {
        let mut breaks = Vec::new();
        for (subject, then) in &released.0 {
            let Some(now) = self.0.get(subject) else {
                breaks.push(format!("`{subject}` is gone"));
                continue;
            };
            for lost in then.difference(now).filter(|fact| !is_restriction(fact)) {
                breaks.push(format!("`{subject}` has lost `{lost}`; it now has `{}`", join(now)));
            }
            for new in now.difference(then).filter(|fact| is_restriction(fact)) {
                let is_allowed = match new.strip_prefix("excludes ") {
                    Some(other) => !released.0.contains_key(other),
                    None => then.iter().any(|old| is_looser(new, old)),
                };
                if !is_allowed {
                    breaks.push(format!("`{subject}` now {new}"));
                }
            }
        }
        breaks
    }
}

impl fmt::Display for Surface {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (subject, facts) in &self.0 {
            let separator = if facts.is_empty() { "" } else { ": " };
            writeln!(f, "{subject}{separator}{}", join(facts))?;
        }
        Ok(())
    }
}

fn join(facts: &BTreeSet<String>) -> String {
    facts.iter().map(String::as_str).collect::<Vec<_>>().join("; ")
}

fn is_restriction(fact: &str) -> bool {
    fact.starts_with("requires ") || fact.starts_with("excludes ")
}

fn is_looser(new: &str, old: &str) -> bool {
    let bounds = |prefix: &str| {
        let bound = |fact: &str| fact.strip_prefix(prefix)?.parse::<f64>().ok();
        bound(new).zip(bound(old))
    };
    bounds("requires at most ").is_some_and(|(new, old)| new >= old)
        || bounds("requires at least ").is_some_and(|(new, old)| new <= old)
}
