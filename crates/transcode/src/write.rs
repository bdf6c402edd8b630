//! Writes a message as JSON, straight from its encoded bytes.
//!
//! One pass finds the value of each field. The members are then written in the order of their layout. The text equals what
//! `serde_json` would write, but the names of members are not searched for escapes.

use std::collections::BTreeMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use prost::encoding::WireType;
use prost::{Message, Name};

use crate::field::{Cardinality, Field, FieldSet, Form, Table};
use crate::layout::{IfEmpty, Member, Source, members, next_cursor};
use crate::message::AnyMessage;
use crate::records::{ENTRY_KEY, ENTRY_VALUE, Malformed, Raw, records, values};
use crate::rfc3339;

/// Any `paycore.v1` message, as the HTTP API shows it.
///
/// # Panics
/// If the type is not from the public package.
#[must_use]
pub fn to_json<T: Name>(message: &T) -> serde_json::Value {
    Json::of(message).to_value().expect("a message fits its own descriptor")
}

/// A message as the HTTP API shows it, with its fields in their declared order.
#[derive(Clone, Debug)]
pub struct Json(pub AnyMessage);

impl Json {
    #[must_use]
    pub fn of<T: Name>(message: &T) -> Self {
        Self(AnyMessage::of(message))
    }

    /// Appends the JSON.
    ///
    /// # Errors
    /// If the bytes do not fit their type.
    pub fn write(&self, to: &mut Vec<u8>) -> Result<(), Malformed> {
        // Usually enough for the names of the members too.
        to.reserve(self.0.bytes.len().saturating_mul(3));
        write_message(self.0.table, &self.0.bytes, to)
    }

    /// # Errors
    /// As [`Self::write`].
    pub fn to_vec(&self) -> Result<Vec<u8>, Malformed> {
        let mut text = Vec::new();
        self.write(&mut text).map(|()| text)
    }

    /// # Errors
    /// As [`Self::write`].
    pub fn to_value(&self) -> Result<serde_json::Value, Malformed> {
        serde_json::from_slice(&self.to_vec()?).map_err(|_| Malformed)
    }

    /// The cursor of the next page, if this is a page and more rows follow.
    #[must_use]
    pub fn next_page(&self) -> Option<String> {
        let Self(page) = self;
        let cursor = page.text_of(next_cursor(&page.table.fields)?)?;
        let has_more = page.table.field_named("has_more").map(|_| page.has("has_more"));
        has_more.unwrap_or(!cursor.is_empty()).then(|| cursor.to_owned())
    }
}

fn write_message(table: &Table, bytes: &[u8], to: &mut Vec<u8>) -> Result<(), Malformed> {
    write_object(&Scanned::new(table, bytes)?, members(table), to)
}

/// A message whose records have been found.
struct Scanned<'a> {
    bytes: &'a [u8],
    /// The last value of each field.
    last: Vec<Option<Raw<'a>>>,
    /// The fields that have several records.
    repeated: FieldSet,
}

impl<'a> Scanned<'a> {
    fn new(table: &Table, bytes: &'a [u8]) -> Result<Self, Malformed> {
        let (mut last, mut repeated) = (vec![None; table.fields.len()], FieldSet::default());
        for record in records(bytes) {
            let (number, raw) = record?;
            if let Some(field) = table.field(number)
                && last.get_mut(field.place).and_then(|last| last.replace(raw)).is_some()
            {
                repeated.insert(field);
            }
        }
        Ok(Self { bytes, last, repeated })
    }

    fn last(&self, field: &Field) -> Option<Raw<'a>> {
        *self.last.get(field.place)?
    }

    fn has(&self, field: &Field) -> bool {
        self.last(field).is_some_and(|raw| field.is_set_by(raw))
    }
}

fn write_object(message: &Scanned, members: &[Member], to: &mut Vec<u8>) -> Result<(), Malformed> {
    to.push(b'{');
    for (name, source) in members {
        if matches!(source, Source::Field(field, IfEmpty::Omit) if !message.has(field)) {
            continue;
        }
        write_plain(name.as_bytes(), to);
        to.push(b':');
        match source {
            Source::Field(field, IfEmpty::Null) if !message.has(field) => to.extend(b"null"),
            Source::Field(field, _) => write_field(field, message, to)?,
            Source::HasMore(cursor) => write_bool(message.has(cursor), to),
            Source::SpecVersion => write_plain(b"1.0", to),
            Source::EventData(data) => write_object(message, data, to)?,
        }
        to.push(b',');
    }
    close(b'}', to);
    Ok(())
}

/// Ends an object or a list, each of whose items is followed by a comma.
fn close(bracket: u8, to: &mut Vec<u8>) {
    to.pop_if(|last| *last == b',');
    to.push(bracket);
}

fn write_field(field: &Field, message: &Scanned, to: &mut Vec<u8>) -> Result<(), Malformed> {
    let all = || values(message.bytes, field.number);
    match field.cardinality {
        // Protobuf merges a nested message that comes in parts.
        Cardinality::Single if field.form.is_message() && message.repeated.contains(field) => {
            let parts: Vec<_> = all().map(Raw::bytes).collect::<Result<_, _>>()?;
            write_value(field, Raw::Bytes(&parts.concat()), to)
        }
        Cardinality::Single => write_value(field, message.last(field).unwrap_or(field.empty()), to),
        Cardinality::List => write_list(field, all(), to),
        Cardinality::Map => write_map(field, all(), to),
    }
}

fn write_list<'a>(
    field: &Field,
    values: impl Iterator<Item = Raw<'a>>,
    to: &mut Vec<u8>,
) -> Result<(), Malformed> {
    to.push(b'[');
    let mut write_item = |item| write_value(field, item, to).map(|()| to.push(b','));
    for value in values {
        match value {
            Raw::Bytes(mut packed) if field.wire_type != WireType::LengthDelimited => {
                while !packed.is_empty() {
                    write_item(Raw::take(field.wire_type, &mut packed)?)?;
                }
            }
            item => write_item(item)?,
        }
    }
    close(b']', to);
    Ok(())
}

/// Writes the pairs in the order of their keys.
fn write_map<'a>(
    field: &Field,
    entries: impl Iterator<Item = Raw<'a>>,
    to: &mut Vec<u8>,
) -> Result<(), Malformed> {
    let mut pairs = BTreeMap::new();
    for entry in entries {
        let (mut key, mut value) = (&[][..], field.empty());
        for record in records(entry.bytes()?) {
            match record? {
                (ENTRY_KEY, raw) => key = raw.bytes()?,
                (ENTRY_VALUE, raw) => value = raw,
                _ => {}
            }
        }
        pairs.insert(key, value);
    }
    to.push(b'{');
    for (key, value) in pairs {
        write_text(key, to)?;
        to.push(b':');
        write_value(field, value, to)?;
        to.push(b',');
    }
    close(b'}', to);
    Ok(())
}

/// Writes one value of a field's type.
fn write_value(field: &Field, raw: Raw<'_>, to: &mut Vec<u8>) -> Result<(), Malformed> {
    match &field.form {
        Form::Bool => write_bool(raw.number()? != 0, to),
        Form::I32 => write_integer(low(field.integer(raw)?).cast_signed(), to),
        Form::I64 => write_integer(field.integer(raw)?.cast_signed(), to),
        Form::U32 => write_integer(low(raw.number()?), to),
        Form::U64 => write_integer(raw.number()?, to),
        Form::Text => write_text(raw.bytes()?, to)?,
        Form::Bytes => write_plain(BASE64_STANDARD.encode(raw.bytes()?).as_bytes(), to),
        Form::Time => write_plain(rfc3339::time_text(decode(raw)?).as_bytes(), to),
        Form::Duration => {
            let span: prost_types::Duration = decode(raw)?;
            let ms = span.seconds.saturating_mul(1_000);
            write_integer(ms.saturating_add((span.nanos / 1_000_000).into()), to);
        }
        Form::Enum(_, values) => {
            let number = low(raw.number()?).cast_signed();
            let found = values.iter().find(|(known, _)| *known == number);
            write_plain(found.map_or("unspecified", |(_, name)| name).as_bytes(), to);
        }
        Form::Object(_) => write_message(field.table().ok_or(Malformed)?, raw.bytes()?, to)?,
    }
    Ok(())
}

fn write_bool(value: bool, to: &mut Vec<u8>) {
    to.extend_from_slice(if value { b"true" } else { b"false" });
}

fn write_integer(value: impl itoa::Integer, to: &mut Vec<u8>) {
    to.extend_from_slice(itoa::Buffer::new().format(value).as_bytes());
}

fn write_text(text: &[u8], to: &mut Vec<u8>) -> Result<(), Malformed> {
    let is_special = |byte: &u8| !(b' '..=b'~').contains(byte) | (*byte == b'"') | (*byte == b'\\');
    // Without an early exit, the compiler checks many bytes at once.
    if text.iter().fold(false, |any, byte| any | is_special(byte)) {
        return serde_json::to_writer(to, Raw::Bytes(text).text()?).map_err(|_| Malformed);
    }
    write_plain(text, to);
    Ok(())
}

/// Writes a string that needs no escape.
#[inline]
fn write_plain(text: &[u8], to: &mut Vec<u8>) {
    to.push(b'"');
    to.extend_from_slice(text);
    to.push(b'"');
}

fn decode<T: Message + Default>(raw: Raw<'_>) -> Result<T, Malformed> {
    T::decode(raw.bytes()?).map_err(|_| Malformed)
}

#[expect(clippy::cast_possible_truncation, reason = "protobuf reads a 32-bit field like this")]
const fn low(number: u64) -> u32 {
    number as u32
}
