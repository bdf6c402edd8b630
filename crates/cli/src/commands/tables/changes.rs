//! Edits and compares tables. A value is named by its path, such as `withdrawal.fee_ppm` or `day_max_minor.0`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use app::config::nearest;
use serde::Serialize;
use serde_json::{Map, Value};

/// One value that differs between two tables. It is null where a table lacks it.
#[derive(Debug, Serialize)]
pub(super) struct Change {
    name: String,
    from: Value,
    to: Value,
    /// Whether it changes because the new table leaves it out.
    pub(super) is_omitted: bool,
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [from, to] = [&self.from, &self.to]
            .map(|value| if value.is_null() { "not set".to_owned() } else { value.to_string() });
        let note =
            if self.is_omitted && !self.from.is_null() { " (left out of the file)" } else { "" };
        write!(f, "{}: {from} -> {to}{note}", self.name)
    }
}

/// Compares what applies before and after `written` is published.
pub(super) fn between(before: &Value, after: &Value, written: &Value) -> Vec<Change> {
    let [before, after, written] = [before, after, written].map(leaves);
    let names: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    let changes = names.into_iter().map(|name| {
        let [from, to] =
            [&before, &after].map(|table| table.get(name).copied().cloned().unwrap_or_default());
        Change { name: name.clone(), from, to, is_omitted: !written.contains_key(name) }
    });
    changes.filter(|change| change.from != change.to).collect()
}

/// Every value that is not an object, by its path.
fn leaves(table: &Value) -> BTreeMap<String, &Value> {
    let Value::Object(fields) = table else { return [(String::new(), table)].into() };
    let nested = fields.iter().flat_map(|(name, value)| {
        leaves(value).into_iter().map(move |(path, leaf)| {
            (if path.is_empty() { name.clone() } else { format!("{name}.{path}") }, leaf)
        })
    });
    nested.collect()
}

/// Checks that a table names only values that the built-in table has.
pub(super) fn check_names(table: &Value, built_in: &Value) -> Result<(), String> {
    let known = leaves(built_in);
    let is_known =
        |name: &String| name.is_empty() || known.contains_key(name) || built_in.get(name).is_some();
    let Some(name) = leaves(table).into_keys().find(|name| !is_known(name)) else { return Ok(()) };
    let names: Vec<&str> = known.keys().map(String::as_str).collect();
    Err(match nearest(&name, names.iter().copied()) {
        Some(near) => format!("unknown value `{name}`; did you mean `{near}`?"),
        None => format!("unknown value `{name}`; the table has {}", names.join(", ")),
    })
}

/// Checks that a table has a whole number wherever the built-in table has one.
pub(super) fn check_numbers(table: &Value, built_in: &Value) -> Result<(), String> {
    let known = leaves(built_in);
    let is_whole = |value: &Value| {
        value.is_u64()
            || value
                .as_array()
                .is_some_and(|list| !list.is_empty() && list.iter().all(Value::is_u64))
    };
    for (name, value) in leaves(table) {
        if let Some(example) = known.get(&name).filter(|known| is_whole(known) && !is_whole(value))
        {
            return Err(format!(
                "`{name}` is {value}; write whole numbers without quotes, such as {example}"
            ));
        }
    }
    Ok(())
}

/// Sets one value, and creates the objects on its path. `None` if the path leads through a number or past the end of a list.
pub(super) fn set(mut table: &mut Value, path: &str, value: &Value) -> Option<()> {
    for name in path.split('.') {
        if table.is_null() {
            *table = Map::new().into();
        }
        table = if table.is_array() {
            table.get_mut(name.parse::<usize>().ok()?)?
        } else {
            table.as_object_mut()?.entry(name).or_insert(Value::Null)
        };
    }
    table.clone_from(value);
    Some(())
}
