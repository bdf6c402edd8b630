//! JSON schemas of messages.
//!
//! A message that travels both ways has two schemas, because the promises differ: a request's says what is refused, and a
//! response's says what is always there.

use std::collections::BTreeMap;

use prost_reflect::{EnumDescriptor, MessageDescriptor};
use serde_json::{Map, Value, json};
use wire::proto::v1::SchemaRule;

use crate::descriptors::{comment, option};
use crate::field::{Field, Form, Table, fields};
use crate::layout::{IfEmpty, Member, Source, members};

/// The largest amount, in minor units.
const MINOR_MAX: i64 = 1_000_000_000_000_000;

const ACCOUNT_PATTERN: &str = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$";

const AMOUNT: &str = "The amount with its currency, which must match. An alternative to `units_minor`: do not send both.";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    Request,
    Response,
}

/// The named schemas so far. Add all requests before the first response, because requests have
/// priority for names.
#[derive(Default)]
pub(crate) struct Schemas {
    pub(crate) named: Map<String, Value>,
    owners: BTreeMap<String, (MessageDescriptor, Direction)>,
}

impl Schemas {
    /// A reference to the schema of a request that has these fields.
    pub(crate) fn request(&mut self, message: &MessageDescriptor, allowed: &[&Field]) -> Value {
        let (name, is_new) = self.claim(message, Direction::Request);
        if is_new {
            let mut properties = Map::new();
            for field in allowed {
                properties.insert(field.name.clone(), self.property(field, Direction::Request));
                if field.takes_amount {
                    let money = self.field(Field::amount(), Direction::Request);
                    properties.insert("amount".to_owned(), with(money, "description", AMOUNT));
                }
            }
            let required =
                allowed.iter().filter(|field| field.rule.required && !field.takes_amount);
            let required: Vec<_> = required.map(|field| field.name.as_str()).collect();
            let schema = with(object(&properties, &required), "additionalProperties", false);
            self.define(&name, schema, &comment(&message.parent_file(), message.path()));
        }
        reference(&name)
    }

    /// A reference to the schema of a response.
    pub(crate) fn response(&mut self, message: &MessageDescriptor) -> Value {
        let (name, is_new) = self.claim(message, Direction::Response);
        if is_new {
            let schema = self.layout(members(Table::named(message.full_name())));
            self.define(&name, schema, &comment(&message.parent_file(), message.path()));
        }
        reference(&name)
    }

    /// The name of a message's schema, and whether the caller must define it.
    fn claim(&mut self, message: &MessageDescriptor, direction: Direction) -> (String, bool) {
        let rule: SchemaRule = option(&message.options(), "schema");
        let chosen = if direction == Direction::Request { rule.request } else { rule.response };
        let default = || message.name().trim_end_matches("Request").to_owned();
        let mut name = Some(chosen).filter(|name| !name.is_empty()).unwrap_or_else(default);
        let owner = (message.clone(), direction);
        while self.owners.get(&name).is_some_and(|other| *other != owner) {
            name.push_str("Object");
        }
        let is_new = self.owners.insert(name.clone(), owner).is_none();
        (name, is_new)
    }

    fn define(&mut self, name: &str, schema: Value, description: &str) -> Value {
        self.named.insert(name.to_owned(), with(schema, "description", description));
        reference(name)
    }

    fn layout(&mut self, members: &[Member]) -> Value {
        let (mut properties, mut required) = (Map::new(), Vec::new());
        for (name, source) in members {
            let schema = match source {
                Source::Field(field, IfEmpty::Null) => json!({
                    "oneOf": [self.field(field, Direction::Response), { "type": "null" }],
                    "description": format!("{} An empty value is `null`.", field.comment()),
                }),
                Source::Field(field, _) => self.property(field, Direction::Response),
                Source::HasMore(_) => {
                    json!({ "type": "boolean", "description": "Whether another page follows." })
                }
                Source::SpecVersion => {
                    json!({ "type": "string", "description": "The version of CloudEvents: `1.0`." })
                }
                Source::EventData(data) => {
                    let schema = self.layout(data);
                    self.define(
                        "EventData",
                        schema,
                        "An event's details. The fields present depend on its type.",
                    )
                }
            };
            properties.insert((*name).to_owned(), schema);
            if !matches!(source, Source::Field(_, IfEmpty::Omit)) {
                required.push(*name);
            }
        }
        object(&properties, &required)
    }

    fn property(&mut self, field: &Field, direction: Direction) -> Value {
        with(self.field(field, direction), "description", field.comment())
    }

    /// The schema of a field, without its description.
    pub(crate) fn field(&mut self, field: &Field, direction: Direction) -> Value {
        let single = self.single(field, direction);
        let (mut schema, keywords) = if field.descriptor.is_list() {
            (json!({ "type": "array", "items": single }), ["minItems", "maxItems"])
        } else if field.descriptor.is_map() {
            (
                json!({ "type": "object", "additionalProperties": single }),
                ["minProperties", "maxProperties"],
            )
        } else if matches!(field.form, Form::Text | Form::Bytes) {
            (single, ["minLength", "maxLength"])
        } else {
            (single, ["minimum", "maximum"])
        };
        if direction == Direction::Request {
            let (min, max) = match field.descriptor.name() {
                "units_minor" => (Some(1), Some(MINOR_MAX)),
                "page_size" => (Some(0), None),
                _ => (None, None),
            };
            for (keyword, bound) in
                keywords.into_iter().zip([field.rule.min.or(min), field.rule.max.or(max)])
            {
                if let Some(bound) = bound {
                    schema = with(schema, keyword, bound);
                }
            }
        }
        schema
    }

    fn single(&mut self, field: &Field, direction: Direction) -> Value {
        let is_request = direction == Direction::Request;
        match &field.form {
            Form::Bool => json!({ "type": "boolean" }),
            Form::I32 => json!({ "type": "integer", "format": "int32" }),
            Form::I64 => json!({ "type": "integer", "format": "int64" }),
            // Tenant numbers use all 32 bits, and `int32` is signed.
            Form::U32 if is_request && field.name == "tenant" => {
                json!({ "type": "integer", "format": "int64", "minimum": 0, "maximum": u32::MAX })
            }
            Form::U32 => json!({ "type": "integer", "format": "int32", "minimum": 0 }),
            Form::U64 | Form::Duration => {
                json!({ "type": "integer", "format": "int64", "minimum": 0 })
            }
            Form::Text if is_request && !field.rule.pattern.is_empty() => {
                json!({ "type": "string", "pattern": field.rule.pattern })
            }
            Form::Text if is_request && field.name.ends_with("account") => {
                json!({ "type": "string", "pattern": ACCOUNT_PATTERN })
            }
            Form::Text => json!({ "type": "string" }),
            Form::Bytes => json!({ "type": "string", "contentEncoding": "base64" }),
            Form::Time => json!({ "type": "string", "format": "date-time" }),
            Form::Enum(descriptor, values) => {
                self.choice(descriptor, values, &field.rule.enum_schema)
            }
            Form::Object(message) if is_request => {
                self.request(message, &fields(message).iter().collect::<Vec<_>>())
            }
            Form::Object(message) => self.response(message),
        }
    }

    fn choice(
        &mut self,
        descriptor: &EnumDescriptor,
        values: &[(i32, String)],
        alias: &str,
    ) -> Value {
        let file = descriptor.parent_file();
        let (mut names, mut lines) =
            (Vec::new(), vec![comment(&file, descriptor.path()), String::new()]);
        for (value, (number, name)) in descriptor.values().zip(values) {
            if *number != 0 || alias.is_empty() {
                names.push(name);
                lines.push(format!("- `{name}`: {}", comment(&file, value.path())));
            }
        }
        let name = if alias.is_empty() { descriptor.name() } else { alias };
        self.define(name, json!({ "type": "string", "enum": names }), &lines.join("\n"))
    }
}

fn object(properties: &Map<String, Value>, required: &[&str]) -> Value {
    let schema = json!({ "type": "object", "properties": properties });
    if required.is_empty() { schema } else { with(schema, "required", required) }
}

fn reference(name: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

/// A JSON object with one more member.
pub(crate) fn with(mut object: Value, name: &str, value: impl Into<Value>) -> Value {
    if let Some(members) = object.as_object_mut() {
        members.insert(name.to_owned(), value.into());
    }
    object
}
