//! Prints a request in one line.

use prost_reflect::{DynamicMessage, Value};

/// Fields that tell a reader nothing.
const OMITTED: [&str; 6] =
    ["idempotency_key", "currency_code", "reason", "decision_id", "statement", "items"];

pub(super) fn describe(call: &str, request: &[u8]) -> String {
    let name = format!("paycore.v1.{call}Request");
    let descriptor = crate::descriptors().get_message_by_name(&name).unwrap();
    format!("{call} {}", fields(&DynamicMessage::decode(descriptor, request).unwrap()))
}

fn fields(message: &DynamicMessage) -> String {
    let shown = message.fields().filter(|(field, _)| !OMITTED.contains(&field.name()));
    let shown = shown.map(|(field, value)| match value {
        Value::EnumNumber(number) => {
            field.kind().as_enum().unwrap().get_value(*number).unwrap().name().to_owned()
        }
        _ if matches!(field.name(), "name" | "account" | "units_minor") => text(value),
        _ => format!("{}={}", field.name(), text(value)),
    });
    shown.collect::<Vec<_>>().join(" ")
}

fn text(value: &Value) -> String {
    match value {
        Value::Message(message) => fields(message),
        Value::List(values) => values.iter().map(text).collect::<Vec<_>>().join(", "),
        Value::String(text) => text.clone(),
        Value::Bool(flag) => flag.to_string(),
        Value::U32(number) => number.to_string(),
        Value::I64(number) => number.to_string(),
        other => format!("{other:?}"),
    }
}
