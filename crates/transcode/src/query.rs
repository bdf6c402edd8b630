//! Reads a query string into a message.
//!
//! The fields of a nested message are parameters of their own, without a prefix. A list is a repeated parameter, and a map
//! is written `metadata[key]=value`.

use wire::convert::{Refusal, invalid};

use crate::field::{Field, Form};
use crate::records::{ENTRY_KEY, ENTRY_VALUE, Nested, put_bytes};
use crate::{rfc3339, text};

/// Maximum name-value pairs in a query: about three times what any route takes.
pub const PAIRS_MAX: usize = 32;

/// The prefix that marks an invalid field as a path or query parameter. A JSON pointer starts with
/// `/` instead.
pub const MARK: char = '?';

const CURSOR: &str = "cursor";

/// The field name under which an error reports a parameter.
#[must_use]
pub fn marked(name: &str) -> String {
    format!("{MARK}{}", invalid::excerpt(name))
}

#[derive(Debug)]
pub(crate) struct Parameter {
    /// The nested messages that lead to the field.
    parents: Vec<&'static Field>,
    pub(crate) field: &'static Field,
}

/// The parameters that stand for a field.
pub(crate) fn flatten(field: &'static Field) -> Vec<Parameter> {
    if field.children().is_empty() || !field.has_presence {
        return vec![Parameter { parents: Vec::new(), field }];
    }
    let mut nested: Vec<_> = field.children().iter().flat_map(flatten).collect();
    for parameter in &mut nested {
        parameter.parents.insert(0, field);
    }
    nested
}

pub(crate) fn read(message: &mut Vec<u8>, known: &[Parameter], query: &str) -> Result<(), Refusal> {
    let pairs: Vec<_> = url::form_urlencoded::parse(query.as_bytes()).collect();
    if pairs.len() > PAIRS_MAX {
        let why = format!("has {} parameters; send at most {PAIRS_MAX}", pairs.len());
        return Err(Refusal::field(marked("query"), why));
    }
    for (index, (name, text)) in pairs.iter().enumerate() {
        let keyed = name.strip_suffix(']').and_then(|name| name.split_once('['));
        let (base, key) = keyed.unwrap_or((name, ""));
        let found = known.iter().find(|Parameter { field, .. }| {
            field.parameter() == base && field.descriptor.is_map() == keyed.is_some()
        });
        let is_repeated = pairs.iter().take(index).any(|(earlier, _)| earlier == name);
        let stored = match found {
            None => Err(unknown(known)),
            Some(parameter) if is_repeated && !parameter.field.descriptor.is_list() => {
                Err("is repeated; send it once".to_owned())
            }
            Some(parameter) if text.is_empty() && !parameter.may_be_empty() => {
                Err("is empty; send a value, or leave the parameter out".to_owned())
            }
            Some(parameter) => parameter.store(message, key, text),
        };
        stored.map_err(|why| Refusal::field(marked(name), why))?;
    }
    Ok(())
}

fn unknown(known: &[Parameter]) -> String {
    let names = known.iter().map(|Parameter { field, .. }| {
        format!("{}{}", field.parameter(), if field.descriptor.is_map() { "[KEY]" } else { "" })
    });
    let names = names.reduce(|list, name| format!("{list}, {name}"));
    format!("unknown parameter; this route takes {}", names.as_deref().unwrap_or("none"))
}

impl Parameter {
    /// An empty filter would widen a list, up to every customer's rows. A required field is left for its method to refuse.
    fn may_be_empty(&self) -> bool {
        self.field.rule.required
            || self.field.descriptor.is_map()
            || self.field.parameter() == CURSOR
    }

    /// Each parameter gets its own records for its parents, because protobuf merges the parts of a message.
    fn store(&self, message: &mut Vec<u8>, key: &str, sent: &str) -> Result<(), String> {
        let Self { parents, field } = self;
        let sent = match (&field.form, sent) {
            (Form::Enum(..), "") => return Ok(()),
            (Form::Time, _) => &rfc3339::restore_plus(sent),
            _ => sent,
        };
        let mut open: Vec<_> = parents.iter().map(|it| Nested::open(it.number, message)).collect();
        let mut number = field.number;
        if field.descriptor.is_map() {
            open.push(Nested::open(number, message));
            put_bytes(ENTRY_KEY, key.as_bytes(), message);
            number = ENTRY_VALUE;
        }
        text::put(field, number, sent, message)?;
        open.into_iter().rev().for_each(|nested| nested.close(message));
        Ok(())
    }
}

/// The same query with another cursor.
#[must_use]
pub fn with_cursor(query: &str, cursor: &str) -> String {
    let kept = url::form_urlencoded::parse(query.as_bytes()).filter(|(name, _)| name != CURSOR);
    let mut next = url::form_urlencoded::Serializer::new(String::new());
    next.extend_pairs(kept).append_pair(CURSOR, cursor).finish()
}
