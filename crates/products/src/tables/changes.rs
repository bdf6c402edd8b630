//! What one version of a table changes against another.
//!
//! A version is a whole table, and inherits nothing. So the gateway and the CLI compare it with its neighbours before it is published.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{CARDS, CREDIT_PREFIX, Cards, CreditProduct};

/// A value that differs between two versions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Such as `withdrawal.fee_ppm`.
    pub path: String,
    pub from: Value,
    pub to: Value,
}

/// Adds the defaults inside nested objects to a table's [applied](super::applied) values.
#[must_use]
pub fn complete(name: &str, applied: Value) -> Value {
    fn reread<T: DeserializeOwned + Serialize>(values: &Value) -> Option<Value> {
        serde_json::to_value(T::deserialize(values).ok()?).ok()
    }
    let completed = match name {
        CARDS => reread::<Cards>(&applied),
        _ if name.starts_with(CREDIT_PREFIX) => reread::<CreditProduct>(&applied),
        _ => None,
    };
    completed.unwrap_or(applied)
}

/// Every value that differs between two [complete] tables. An object that changes its keys counts as one value.
#[must_use]
pub fn changes(before: &Value, after: &Value) -> Vec<Change> {
    match (before.as_object(), after.as_object()) {
        (Some(old), Some(new))
            if old.len() == new.len() && old.keys().all(|key| new.contains_key(key)) =>
        {
            let pairs = old.iter().filter_map(|(key, from)| Some((key, from, new.get(key)?)));
            pairs.flat_map(|(key, from, to)| under(key, changes(from, to))).collect()
        }
        _ => whole(before, after),
    }
}

/// The changes that a table makes only because its `written` content leaves them out.
#[must_use]
pub fn resets(before: &Value, after: &Value, written: &Value) -> Vec<Change> {
    let Some((old, written)) = before.as_object().zip(written.as_object()) else {
        return Vec::new();
    };
    let pairs = old.iter().filter_map(|(key, from)| Some((key, from, after.get(key)?)));
    let of_key = |(key, from, to): (&String, &Value, &Value)| {
        under(key, written.get(key).map_or_else(|| whole(from, to), |it| resets(from, to, it)))
    };
    pairs.flat_map(of_key).collect()
}

fn whole(from: &Value, to: &Value) -> Vec<Change> {
    let change = || Change { path: String::new(), from: from.clone(), to: to.clone() };
    (from != to).then(change).into_iter().collect()
}

fn under(key: &str, mut changes: Vec<Change>) -> Vec<Change> {
    for Change { path, .. } in &mut changes {
        *path = if path.is_empty() { key.to_owned() } else { format!("{key}.{path}") };
    }
    changes
}

impl Change {
    /// The changed value in another table. Null if that lacks it.
    #[must_use]
    pub fn value_in<'a>(&self, table: &'a Value) -> &'a Value {
        self.path.split('.').try_fold(table, |it, key| it.get(key)).unwrap_or(&Value::Null)
    }
}
