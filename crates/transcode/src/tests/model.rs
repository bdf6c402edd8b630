//! The JSON of a decoded message, by reflection.

use std::collections::BTreeMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use prost_reflect::{DynamicMessage, ReflectMessage, Value};
use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};

use crate::field::{Form, Table, fields};
use crate::layout::{IfEmpty, Member, Source, members};

pub(super) struct Shown<'a> {
    message: &'a DynamicMessage,
    /// `None` in a body, which has the fields that are set, and those that may not be left out.
    members: Option<&'static [Member]>,
}

impl<'a> Shown<'a> {
    pub(super) fn response(message: &'a DynamicMessage) -> Self {
        Self { message, members: Some(members(Table::named(message.descriptor().full_name()))) }
    }

    pub(super) const fn body(message: &'a DynamicMessage) -> Self {
        Self { message, members: None }
    }
}

impl Serialize for Shown<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let (message, mut object) = (self.message, to.serialize_map(None)?);
        let Some(members) = self.members else {
            for field in fields(&message.descriptor()) {
                let value = message.get_field(&field.descriptor);
                let is_scalar = !field.has_presence && value.as_list().is_none();
                if is_scalar || field.rule.required || message.has_field(&field.descriptor) {
                    object.serialize_entry(&field.name, &Typed(&value, &field.form, true))?;
                }
            }
            return object.end();
        };
        for (name, source) in members {
            match source {
                Source::Field(field, if_empty) => {
                    if *if_empty == IfEmpty::Default || message.has_field(&field.descriptor) {
                        let value = message.get_field(&field.descriptor);
                        object.serialize_entry(name, &Typed(&value, &field.form, false))?;
                    } else if *if_empty == IfEmpty::Null {
                        object.serialize_entry(name, &())?;
                    }
                }
                Source::HasMore(cursor) => {
                    object.serialize_entry(name, &message.has_field(&cursor.descriptor))?;
                }
                Source::SpecVersion => object.serialize_entry(name, "1.0")?,
                Source::EventData(data) => {
                    object.serialize_entry(name, &Self { message, members: Some(data) })?;
                }
            }
        }
        object.end()
    }
}

/// A value, its type, and whether it is in a body.
struct Typed<'a>(&'a Value, &'a Form, bool);

impl Serialize for Typed<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let Self(value, form, is_body) = *self;
        match (value, form) {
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
            (Value::List(items), _) => {
                to.collect_seq(items.iter().map(|it| Self(it, form, is_body)))
            }
            (Value::Map(pairs), _) => {
                let pairs = pairs.iter().map(|(key, it)| (key.as_str(), Self(it, form, is_body)));
                to.collect_map(pairs.collect::<BTreeMap<_, _>>())
            }
            (Value::Message(time), Form::Time) => {
                to.collect_str(&time.transcode_to::<prost_types::Timestamp>().unwrap())
            }
            (Value::Message(span), Form::Duration) => {
                let span: prost_types::Duration = span.transcode_to().unwrap();
                let ms = span.seconds.saturating_mul(1_000);
                ms.saturating_add((span.nanos / 1_000_000).into()).serialize(to)
            }
            (Value::Message(message), _) if is_body => Shown::body(message).serialize(to),
            (Value::Message(message), _) => Shown::response(message).serialize(to),
            (Value::F32(_) | Value::F64(_) | Value::EnumNumber(_), _) => unreachable!(),
        }
    }
}

pub(super) fn currency_of(message: &DynamicMessage) -> Option<String> {
    if let Some(code) = message.get_field_by_name("currency_code") {
        return code.as_str().map(str::to_owned);
    }
    let money = message.descriptor().fields().find(|field| {
        field.kind().as_message().is_some_and(|kind| kind.full_name() == "paycore.v1.Money")
    })?;
    currency_of(message.get_field(&money).as_message()?)
}
