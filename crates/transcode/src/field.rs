//! The JSON name and type of each field.

use std::collections::HashMap;
use std::sync::LazyLock;

use prost_reflect::{
    DynamicMessage, EnumDescriptor, FieldDescriptor, Kind, MessageDescriptor, Value,
};
use wire::proto::v1::FieldRule;

use crate::descriptors::{POOL, comment, option, snake_case};

#[derive(Debug)]
pub(crate) struct Field {
    pub(crate) descriptor: FieldDescriptor,
    pub(crate) rule: FieldRule,
    /// Its name in a JSON object.
    pub(crate) name: String,
    /// The JSON type. For a list or a map, this is the type of the values.
    pub(crate) form: Form,
}

/// The JSON type of a value.
#[derive(Debug)]
pub(crate) enum Form {
    Bool,
    I32,
    I64,
    U32,
    U64,
    Text,
    /// Base64.
    Bytes,
    /// RFC 3339.
    Time,
    /// Whole milliseconds.
    Duration,
    /// With each value's number and JSON name.
    Enum(EnumDescriptor, Vec<(i32, String)>),
    Object(MessageDescriptor),
}

static FIELDS: LazyLock<HashMap<String, Vec<Field>>> = LazyLock::new(|| {
    let public = POOL.all_messages().filter(|message| message.package_name() == "paycore.v1");
    public.map(|message| (message.full_name().to_owned(), read_fields(&message))).collect()
});

/// A message's fields, in the order of their declaration.
pub(crate) fn fields(message: &MessageDescriptor) -> &'static [Field] {
    FIELDS.get(message.full_name()).map_or(&[], Vec::as_slice)
}

fn read_fields(message: &MessageDescriptor) -> Vec<Field> {
    let declared = message.descriptor_proto().field.iter();
    declared.filter_map(|field| message.get_field_by_name(field.name())).map(Field::new).collect()
}

impl Field {
    fn new(descriptor: FieldDescriptor) -> Self {
        let rule: FieldRule = option(&descriptor.options(), "field");
        let form = Form::of(descriptor.kind());
        let name = match descriptor.name() {
            _ if !rule.name.is_empty() => rule.name.clone(),
            "page_size" => "limit".to_owned(),
            "page_token" => "cursor".to_owned(),
            "next_page_token" => "next_cursor".to_owned(),
            name if matches!(form, Form::Duration) => format!("{name}_ms"),
            name => name.to_owned(),
        };
        Self { descriptor, rule, name, form }
    }

    /// The `amount` that may stand for a `units_minor`. It is read and described like a transfer's.
    pub(crate) fn amount() -> &'static Self {
        let mut transfer = FIELDS.get("paycore.v1.TransferRequest").into_iter().flatten();
        transfer.find(|field| field.name == "amount").expect("a transfer has an amount")
    }

    /// Sets the field, unless another field of its `oneof` is set.
    pub(crate) fn set(&self, message: &mut DynamicMessage, value: Value) -> Result<(), String> {
        if let Some(oneof) = self.descriptor.containing_oneof()
            && let Some(other) = fields(self.descriptor.parent_message()).iter().find(|other| {
                other.name != self.name
                    && other.descriptor.containing_oneof().as_ref() == Some(&oneof)
                    && message.has_field(&other.descriptor)
            })
        {
            return Err(format!("cannot be combined with `{}`; send exactly one", other.name));
        }
        message.try_set_field(&self.descriptor, value).map_err(|why| why.to_string())
    }

    /// Its name in a query: `since_time` is `since`.
    pub(crate) fn parameter(&self) -> &str {
        let is_time = matches!(self.form, Form::Time);
        self.name.strip_suffix("_time").filter(|_| is_time).unwrap_or(&self.name)
    }

    /// The nested fields, if this field is a message.
    pub(crate) fn children(&self) -> &'static [Self] {
        if let Form::Object(message) = &self.form { fields(message) } else { &[] }
    }

    /// Whether a request may send `amount: {amount, currency}` instead.
    pub(crate) fn takes_amount(&self) -> bool {
        self.name == "units_minor"
            && self.descriptor.parent_message().get_field_by_name("amount").is_none()
    }

    pub(crate) fn comment(&self) -> String {
        comment(&self.descriptor.parent_file(), self.descriptor.path())
    }
}

impl Form {
    fn of(kind: Kind) -> Self {
        match kind {
            Kind::Bool => Self::Bool,
            Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Self::I32,
            Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Self::I64,
            Kind::Uint32 | Kind::Fixed32 => Self::U32,
            Kind::Uint64 | Kind::Fixed64 => Self::U64,
            Kind::String => Self::Text,
            Kind::Bytes => Self::Bytes,
            Kind::Float | Kind::Double => panic!("the public API has no floating-point fields"),
            Kind::Enum(descriptor) => {
                let prefix = format!("{}_", snake_case(descriptor.name()).to_uppercase());
                let short = |name: &str| name.strip_prefix(&prefix).unwrap_or(name).to_lowercase();
                let values = descriptor
                    .values()
                    .map(|value| (value.number(), short(value.name())))
                    .collect();
                Self::Enum(descriptor, values)
            }
            Kind::Message(entry) if entry.is_map_entry() => {
                assert_eq!(
                    entry.map_entry_key_field().kind(),
                    Kind::String,
                    "JSON keys are strings"
                );
                Self::of(entry.map_entry_value_field().kind())
            }
            Kind::Message(message) => match message.full_name() {
                "google.protobuf.Timestamp" => Self::Time,
                "google.protobuf.Duration" => Self::Duration,
                _ => Self::Object(message),
            },
        }
    }
}
