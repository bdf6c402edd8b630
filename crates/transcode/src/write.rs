//! Writes a message as JSON.

use std::collections::BTreeMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use prost::Name;
use prost_reflect::{DynamicMessage, ReflectMessage, Value};
use serde::ser::{Error, SerializeMap};
use serde::{Serialize, Serializer};

use crate::descriptors::to_dynamic;
use crate::field::Form;
use crate::layout::{IfEmpty, Member, Source, members, next_cursor};

/// Any `paycore.v1` message, as the HTTP API shows it.
///
/// # Panics
/// If the type is not from the public package.
#[must_use]
pub fn to_json<T: Name>(message: &T) -> serde_json::Value {
    serde_json::json!(Json::of(message))
}

/// A message that serializes as the HTTP API shows it, with its fields in their declared order.
#[derive(Clone, Debug)]
pub struct Json(pub DynamicMessage);

impl Json {
    #[must_use]
    pub fn of<T: Name>(message: &T) -> Self {
        Self(to_dynamic(message))
    }

    /// The cursor of the next page, if this is a page and more rows follow.
    #[must_use]
    pub fn next_page(&self) -> Option<String> {
        let cursor = self.0.get_field(&next_cursor(&self.0.descriptor())?.descriptor);
        let cursor = cursor.as_str()?;
        let has_more = self.0.get_field_by_name("has_more").and_then(|value| value.as_bool());
        has_more.unwrap_or(!cursor.is_empty()).then(|| cursor.to_owned())
    }
}

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        Object(&self.0, &members(&self.0.descriptor())).serialize(to)
    }
}

struct Object<'a>(&'a DynamicMessage, &'a [Member]);

impl Serialize for Object<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let Self(message, members) = *self;
        let mut object = to.serialize_map(None)?;
        for (name, source) in members {
            match source {
                Source::Field(field, if_empty) => {
                    if *if_empty == IfEmpty::Default || message.has_field(&field.descriptor) {
                        let value = message.get_field(&field.descriptor);
                        object.serialize_entry(name, &Typed(&value, &field.form))?;
                    } else if *if_empty == IfEmpty::Null {
                        object.serialize_entry(name, &())?;
                    }
                }
                Source::HasMore(cursor) => {
                    object.serialize_entry(name, &message.has_field(&cursor.descriptor))?;
                }
                Source::SpecVersion => object.serialize_entry(name, "1.0")?,
                Source::EventData(data) => object.serialize_entry(name, &Object(message, data))?,
            }
        }
        object.end()
    }
}

struct Typed<'a>(&'a Value, &'a Form);

impl Serialize for Typed<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match (self.0, self.1) {
            (Value::Bool(value), _) => value.serialize(to),
            (Value::I32(value), _) => value.serialize(to),
            (Value::I64(value), _) => value.serialize(to),
            (Value::U32(value), _) => value.serialize(to),
            (Value::U64(value), _) => value.serialize(to),
            (Value::String(value), _) => value.serialize(to),
            (Value::Bytes(value), _) => BASE64_STANDARD.encode(value).serialize(to),
            (Value::EnumNumber(number), Form::Enum(_, values)) => {
                let found = values.iter().find(|(known, _)| known == number);
                found.map_or("unspecified", |(_, name)| name).serialize(to)
            }
            (Value::List(items), form) => {
                to.collect_seq(items.iter().map(|item| Typed(item, form)))
            }
            (Value::Map(pairs), form) => {
                let pairs = pairs
                    .iter()
                    .filter_map(|(key, value)| Some((key.as_str()?, Typed(value, form))));
                pairs.collect::<BTreeMap<_, _>>().serialize(to)
            }
            (Value::Message(time), Form::Time) => {
                let time: prost_types::Timestamp = time.transcode_to().map_err(S::Error::custom)?;
                to.collect_str(&time)
            }
            (Value::Message(span), Form::Duration) => {
                let span: prost_types::Duration = span.transcode_to().map_err(S::Error::custom)?;
                let ms = span.seconds.saturating_mul(1_000);
                ms.saturating_add((span.nanos / 1_000_000).into()).serialize(to)
            }
            (Value::Message(message), _) => {
                Object(message, &members(&message.descriptor())).serialize(to)
            }
            (Value::F32(_) | Value::F64(_) | Value::EnumNumber(_), _) => {
                Err(S::Error::custom("the value does not have its field's type"))
            }
        }
    }
}
