//! Reads a value from text: a path segment, a query parameter or a JSON string.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use prost::encoding::message;
use wire::convert::invalid;

use crate::field::{Field, Form};
use crate::records::put_bytes;
use crate::rfc3339;

/// Appends the value as a record. `number` is the field's own, or that of a value in a map's entry.
pub(crate) fn put(field: &Field, number: u32, text: &str, to: &mut Vec<u8>) -> Result<(), String> {
    let wrong =
        |cause: &str, expected: &str| invalid::text(text, &format!("is not {cause}"), expected);
    let integer = |kind: &str| wrong(&format!("{kind} integer"), "a number such as 100");
    let unsigned = || text.parse::<u64>().map_err(|_| integer("an unsigned 64-bit"));
    match &field.form {
        Form::Text => put_bytes(number, text.as_bytes(), to),
        Form::Bool => {
            let value: bool = text.parse().map_err(|_| wrong("a boolean", "true or false"))?;
            field.put_unsigned(number, value.into(), to);
        }
        Form::I32 => {
            let value: i32 = text.parse().map_err(|_| integer("a 32-bit"))?;
            field.put_signed(number, value.into(), to);
        }
        Form::I64 => field.put_signed(number, text.parse().map_err(|_| integer("a 64-bit"))?, to),
        Form::U32 => {
            let value: u32 = text.parse().map_err(|_| integer("an unsigned 32-bit"))?;
            field.put_unsigned(number, value.into(), to);
        }
        Form::U64 => field.put_unsigned(number, unsigned()?, to),
        Form::Duration => put_milliseconds(number, unsigned()?, to),
        Form::Time => message::encode(number, &rfc3339::read(text)?, to),
        Form::Bytes => match BASE64_STANDARD.decode(text) {
            Ok(bytes) => put_bytes(number, &bytes, to),
            Err(_) => return Err(wrong("base64", "the standard alphabet with padding")),
        },
        Form::Enum(_, values) => {
            let found = values.iter().find(|(_, name)| name.eq_ignore_ascii_case(text));
            let (value, _) = found.ok_or_else(|| {
                let allowed = &field.rule.allowed;
                let names = values.iter().map(|(_, name)| name);
                let names = names
                    .filter(|name| allowed.is_empty() || allowed.contains(name))
                    .map(String::as_str);
                let names: Vec<_> = names.filter(|name| *name != "unspecified").collect();
                wrong("a known value", &format!("one of {}", names.join(", ")))
            })?;
            field.put_signed(number, (*value).into(), to);
        }
        Form::Object(_) => return Err(wrong("an object", "a JSON body")),
    }
    Ok(())
}

pub(crate) fn put_milliseconds(number: u32, ms: u64, to: &mut Vec<u8>) {
    let duration = prost_types::Duration::try_from(std::time::Duration::from_millis(ms));
    message::encode(number, &duration.expect("2^64 milliseconds are fewer than 2^63 seconds"), to);
}
