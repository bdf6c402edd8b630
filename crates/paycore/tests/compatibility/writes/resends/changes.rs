//! Changes each field of a request, by its descriptor, so that a new field is tried without a new row.

use std::collections::HashMap;

use protox::prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MapKey, ReflectMessage, Value};

use crate::writes::script::KEY;

/// Copies of a message that each differ in one field, with that field's path. Fields with a `fixed` name stay.
pub(super) fn changes(message: &DynamicMessage, fixed: &[String]) -> Vec<(String, DynamicMessage)> {
    let mut changes = Vec::new();
    let descriptor = message.descriptor();
    for field in descriptor.fields() {
        let name = field.name();
        if [KEY, "name"].contains(&name) || fixed.iter().any(|it| it == name) {
            continue;
        }
        for (path, value) in other_values(message, &field, fixed) {
            let mut changed = message.clone();
            changed.set_field(&field, value);
            changes.push((format!("{name}{path}"), changed));
        }
        if message.has_field(&field) && !is_required(&field) {
            let mut changed = message.clone();
            changed.clear_field(&field);
            changes.push((format!("{name} left out"), changed));
        }
    }
    changes
}

fn is_required(field: &FieldDescriptor) -> bool {
    let options = field.options();
    let mut rules = options.extensions().filter_map(|(_, rule)| rule.as_message());
    rules.any(|rule| rule.has_field_by_name("required"))
}

fn other_values(
    message: &DynamicMessage,
    field: &FieldDescriptor,
    fixed: &[String],
) -> Vec<(String, Value)> {
    let inside = |inner: &DynamicMessage| {
        let changed = changes(inner, fixed).into_iter();
        changed.map(|(path, it)| (format!(".{path}"), Value::Message(it))).collect::<Vec<_>>()
    };
    let whole = |value| vec![(String::new(), value)];
    match message.get_field(field).into_owned() {
        Value::Map(_) => {
            let pair = (MapKey::String("attempt".to_owned()), Value::String("2".to_owned()));
            whole(Value::Map(HashMap::from([pair])))
        }
        Value::List(items) if items.is_empty() => whole(Value::List(vec![example(field)])),
        Value::List(items) => {
            let firsts = items[0].as_message().map(inside).unwrap_or_default().into_iter();
            let with = |(path, first)| (path, Value::List([&[first], &items[1..]].concat()));
            let reversed = Value::List(items.iter().rev().cloned().collect());
            let reversed = (items.len() > 1).then(|| (" reversed".to_owned(), reversed));
            firsts.map(with).chain(reversed).collect()
        }
        _ if !message.has_field(field) => whole(example(field)),
        Value::Message(inner) => inside(&inner),
        Value::Bool(flag) => whole(Value::Bool(!flag)),
        Value::I32(number) => whole(Value::I32(number + 1)),
        Value::I64(number) => whole(Value::I64(number + 1)),
        Value::U32(number) => whole(Value::U32(number + 1)),
        Value::U64(number) => whole(Value::U64(number + 1)),
        Value::EnumNumber(number) => whole(Value::EnumNumber(if number == 1 { 2 } else { 1 })),
        Value::String(text) if text.starts_with("$card") => whole(Value::String("$other".into())),
        Value::String(_) | Value::Bytes(_) | Value::F32(_) | Value::F64(_) => whole(example(field)),
    }
}

/// A plausible value for a field or for an item of it, which no row uses.
fn example(field: &FieldDescriptor) -> Value {
    let text = match (field.kind(), field.name()) {
        (Kind::Message(descriptor), _) => {
            let mut message = DynamicMessage::new(descriptor.clone());
            let has_required = descriptor.fields().any(|it| is_required(&it));
            let needed = descriptor.fields().enumerate();
            for (_, inner) in
                needed.filter(|(at, it)| if has_required { is_required(it) } else { *at == 0 })
            {
                let value = example(&inner);
                message.set_field(
                    &inner,
                    if inner.is_list() { Value::List(vec![value]) } else { value },
                );
            }
            return Value::Message(message);
        }
        (Kind::Bool, _) => return Value::Bool(true),
        (Kind::Enum(_), _) => return Value::EnumNumber(1),
        (Kind::Int32, _) => return Value::I32(3),
        (Kind::Int64, _) => return Value::I64(30),
        (Kind::Uint32, _) => return Value::U32(3),
        (Kind::Uint64, _) => return Value::U64(30),
        (Kind::String, "currency_code") => "CNY",
        (Kind::String, "password") => "834159",
        (Kind::String, "percent") => "100",
        (Kind::String, name) if name.ends_with("card") => "$card",
        (Kind::String, name) if name.ends_with("account") || name == "payee" => "$c",
        (Kind::String, name) if name.ends_with("date") => "2026-11-15",
        (Kind::String, _) => "other",
        (kind, name) => panic!("add an example for {name}, a {kind:?}"),
    };
    Value::String(text.to_owned())
}
