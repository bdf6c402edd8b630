//! Configuration errors, with their location and a suggested fix.

use std::path::Path;

use figment::error::{Error, Kind};
use toml::de::{DeTable, DeValue};

/// Minimum Jaro-Winkler similarity for a suggestion. It is high enough that `port` is not suggested
/// for `path`, and low enough to match a swapped or missing letter.
const ALIKE: f64 = 0.75;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{place}: {what}")]
pub struct Problem {
    place: String,
    what: String,
}

impl Problem {
    /// `place` is a file, a line, a key or an environment variable.
    pub fn new(place: impl Into<String>, what: impl Into<String>) -> Self {
        Self { place: place.into(), what: what.into() }
    }

    /// Converts a figment error in a file, and adds the line and column of its key.
    pub fn in_file(file: &Path, text: &str, error: &Error) -> Self {
        let key = key_of(error);
        let what = what(error, key.as_deref());
        match key.and_then(|key| position_of(text, &key)) {
            Some((line, column)) => {
                Self::new(format!("{}:{line}", file.display()), format!("column {column}: {what}"))
            }
            None => Self::new(file.display().to_string(), what),
        }
    }

    /// Converts a TOML syntax error, with its line and column.
    pub fn in_toml(file: &Path, text: &str, error: &toml::de::Error) -> Self {
        let offset = error.span().map_or(0, |span| span.start);
        let (line, column) = crate::input::position(text, offset);
        Self::new(
            format!("{}:{line}", file.display()),
            format!("column {column}: {}", error.message()),
        )
    }

    /// Converts a figment error in the layer named `place`.
    pub fn in_layer(place: String, error: &Error) -> Self {
        Self::new(place, what(error, key_of(error).as_deref()))
    }
}

/// Checks the TOML syntax. This runs before figment, whose errors have no positions.
pub fn check_toml(file: &Path, text: &str) -> Result<(), Problem> {
    text.parse::<toml::Table>().map(drop).map_err(|why| Problem::in_toml(file, text, &why))
}

/// The name in `known` that is most similar to `written`, if any is close enough.
pub fn nearest<'a>(written: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    known
        .into_iter()
        .map(|name| (strsim::jaro_winkler(written, name), name))
        .filter(|(likeness, _)| *likeness >= ALIKE)
        .max_by(|(one, _), (other, _)| one.total_cmp(other))
        .map(|(_, name)| name)
}

/// The dotted key that an error refers to, such as `consensus.heartbeat_ms`.
pub(crate) fn key_of(error: &Error) -> Option<String> {
    let mut path = error.path.clone();
    if let Kind::UnknownField(field, _) = &error.kind
        && path.last() != Some(field)
    {
        path.push(field.clone());
    }
    if let Kind::MissingField(field) = &error.kind {
        path.push(field.to_string());
    }
    (!path.is_empty()).then(|| path.join("."))
}

/// Describes an error for the user.
fn what(error: &Error, key: Option<&str>) -> String {
    let key = key.unwrap_or("it");
    match &error.kind {
        Kind::UnknownField(field, known) => {
            format!("unknown key `{key}`{}", meant(field, known, "valid keys"))
        }
        Kind::UnknownVariant(found, known) => {
            format!("`{key}` is `{found}`{}", meant(found, known, "values"))
        }
        Kind::MissingField(_) => format!("`{key}` is missing"),
        Kind::InvalidType(found, expected) | Kind::InvalidValue(found, expected) => {
            format!("`{key}`: found {found}; write {}", plain_type(expected))
        }
        Kind::Message(message) if error.path.is_empty() => message.trim_end().to_owned(),
        other => format!("`{key}`: {other}"),
    }
}

/// A Rust type, as serde names it, in the terms of a TOML file.
fn plain_type(expected: &str) -> &str {
    match expected {
        "u8" => "a whole number from 0 to 255",
        "u16" => "a whole number from 0 to 65535",
        "u32" => "a whole number from 0 to 4294967295",
        "u64" | "usize" => "a whole number, 0 or more",
        "f64" => "a number",
        "a boolean" => "true or false",
        "path string" => "a path in quotes",
        "a sequence" => "an array, or [[double brackets]] around the section's name",
        table if table.starts_with("struct ") => "a [section] with keys",
        other => other,
    }
}

fn meant(written: &str, known: &[&str], what: &str) -> String {
    match nearest(written, known.iter().copied()) {
        Some(name) => format!("; did you mean `{name}`?"),
        None => format!("; {what}: {}", known.join(", ")),
    }
}

/// The line and column of the last part of a dotted key. Figment keeps no positions, so the text is parsed again.
fn position_of(text: &str, key: &str) -> Option<(usize, usize)> {
    let root = DeValue::Table(DeTable::parse(text).ok()?.into_inner());
    let (mut value, mut offset) = (&root, 0);
    for part in key.split('.') {
        (value, offset) = if let DeValue::Table(table) = value {
            let (name, inner) = table.iter().find(|(name, _)| name.get_ref() == part)?;
            (inner.get_ref(), name.span().start)
        } else {
            let item = value.get(part.parse::<usize>().ok()?)?;
            (item.get_ref(), item.span().start)
        };
    }
    Some(crate::input::position(text, offset))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_similar_name_is_suggested() {
        let known = ["heartbeat_ms", "election_min_ms", "election_max_ms"];
        assert_eq!(nearest("heartbeet_ms", known), Some("heartbeat_ms"));
        assert_eq!(nearest("election_mx_ms", known), Some("election_max_ms"));
        assert_eq!(nearest("colour", known), None);
    }

    #[test]
    fn a_key_is_found_in_its_own_table() {
        let text = "name = 1\n[a]\nid = 1\n[[nodes]]\nid = 2\n[[nodes]]\nid = 3\n[b]\n";
        assert_eq!(position_of(text, "name"), Some((1, 1)));
        assert_eq!(position_of(text, "a.id"), Some((3, 1)));
        assert_eq!(position_of(text, "nodes.0.id"), Some((5, 1)));
        assert_eq!(position_of(text, "nodes.1.id"), Some((7, 1)));
        assert_eq!(position_of(text, "b"), Some((8, 2)), "an unknown table");
        assert_eq!(position_of(text, "nodes.2.id"), None);
        assert_eq!(position_of(text, "b.id"), None);
    }
}
