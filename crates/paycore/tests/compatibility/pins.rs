//! Compares what the product offers now with what it offered in the last release.
//!
//! A surface is a set of subjects (a route, a flag, a field), each with facts. A file in `released/VERSION/` has one subject
//! a line: `subject: fact; fact`. Every released subject and fact must still be there, and new ones may be added. Two kinds of fact
//! restrict the caller, so they may disappear but not appear:
//!
//! - `requires X` may not be added to a released subject. `requires at most N` and `requires at least N` may be loosened.
//! - `excludes SUBJECT` may not be added between two released subjects.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};

/// The last release, and its folder in `released/`.
const RELEASE: &str = "0.5.0";

/// When this variable names the release, a surface that passes is written to its folder.
const RECORD: &str = "PAYCORE_RECORD_PINS";

/// Subjects and their facts.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Surface(BTreeMap<String, BTreeSet<String>>);

/// Whether this run records the pins of a new release.
pub(crate) fn is_recording() -> bool {
    let Ok(release) = std::env::var(RECORD) else { return false };
    assert_eq!(release, RELEASE, "{RECORD} must name the release in pins.rs");
    true
}

/// The text of a file of pins.
pub(crate) fn read(file: &str) -> String {
    std::fs::read_to_string(path(file)).expect("the file of pins can be read")
}

fn path(file: &str) -> PathBuf {
    let released = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compatibility/released");
    released.join(RELEASE).join(file)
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

    /// Fails if this surface breaks the released one in `file`.
    pub(crate) fn check(&self, file: &str) {
        let breaks = self.breaks(&Self::parse(&read(file)));
        assert!(
            breaks.is_empty(),
            "released/{RELEASE}/{file} is broken (see contributing/pins.md):\n  {}",
            breaks.join("\n  ")
        );
        if is_recording() {
            std::fs::write(path(file), self.to_string()).expect("the pins can be written");
        }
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
