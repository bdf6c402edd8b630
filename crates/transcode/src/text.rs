//! Reads a value from text: a path segment, a query parameter or a JSON string.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use prost_reflect::Value;
use wire::convert::invalid;

use crate::descriptors::to_dynamic;
use crate::field::{Field, Form};
use crate::rfc3339;

pub(crate) fn parse(field: &Field, text: &str) -> Result<Value, String> {
    let wrong =
        |cause: &str, expected: &str| invalid::text(text, &format!("is not {cause}"), expected);
    let integer = |kind: &str| wrong(&format!("{kind} integer"), "a number such as 100");
    match &field.form {
        Form::Text => Ok(Value::String(text.to_owned())),
        Form::Bool => {
            text.parse().map(Value::Bool).map_err(|_| wrong("a boolean", "true or false"))
        }
        Form::I32 => text.parse().map(Value::I32).map_err(|_| integer("a 32-bit")),
        Form::I64 => text.parse().map(Value::I64).map_err(|_| integer("a 64-bit")),
        Form::U32 => text.parse().map(Value::U32).map_err(|_| integer("an unsigned 32-bit")),
        Form::U64 => text.parse().map(Value::U64).map_err(|_| integer("an unsigned 64-bit")),
        Form::Duration => text.parse().map(milliseconds).map_err(|_| integer("an unsigned 64-bit")),
        Form::Time => rfc3339::read(text).map(|time| Value::Message(to_dynamic(&time))),
        Form::Bytes => match BASE64_STANDARD.decode(text) {
            Ok(bytes) => Ok(Value::Bytes(bytes.into())),
            Err(_) => Err(wrong("base64", "the standard alphabet with padding")),
        },
        Form::Enum(_, values) => {
            let found = values.iter().find(|(_, name)| name.eq_ignore_ascii_case(text));
            found.map(|(number, _)| Value::EnumNumber(*number)).ok_or_else(|| {
                let allowed = &field.rule.allowed;
                let names = values.iter().map(|(_, name)| name);
                let names = names
                    .filter(|name| allowed.is_empty() || allowed.contains(name))
                    .map(String::as_str);
                let names: Vec<_> = names.filter(|name| *name != "unspecified").collect();
                wrong("a known value", &format!("one of {}", names.join(", ")))
            })
        }
        Form::Object(_) => Err(wrong("an object", "a JSON body")),
    }
}

pub(crate) fn milliseconds(ms: u64) -> Value {
    let duration = prost_types::Duration::try_from(std::time::Duration::from_millis(ms));
    Value::Message(to_dynamic(&duration.expect("2^64 milliseconds are fewer than 2^63 seconds")))
}
