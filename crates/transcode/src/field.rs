//! The fields of each message, with their JSON names and types. These tables are prepared once, so that a call asks the
//! descriptors for next to nothing.

use std::collections::HashMap;
use std::fmt;
use std::sync::{LazyLock, OnceLock};

use prost::encoding::WireType;
use prost_reflect::{EnumDescriptor, FieldDescriptor, Kind, MessageDescriptor};
use wire::proto::v1::FieldRule;

use crate::descriptors::{POOL, comment, option, snake_case};
use crate::records::{Malformed, Raw, put_number};

/// The fields of one message.
pub(crate) struct Table {
    pub(crate) descriptor: MessageDescriptor,
    /// Its place in [`tables`].
    pub(crate) place: usize,
    /// In the order of their declaration.
    pub(crate) fields: Vec<Field>,
    /// The place of each field, by its number.
    places: Vec<Option<usize>>,
}

#[derive(Debug)]
pub(crate) struct Field {
    pub(crate) descriptor: FieldDescriptor,
    pub(crate) rule: FieldRule,
    /// Its name in a JSON object.
    pub(crate) name: String,
    pub(crate) number: u32,
    /// Its place in its table.
    pub(crate) place: usize,
    pub(crate) cardinality: Cardinality,
    /// The JSON type. For a list or a map, this and the wire type are those of the values.
    pub(crate) form: Form,
    pub(crate) wire_type: WireType,
    is_zigzag: bool,
    /// Whether an empty value differs from an absent one.
    pub(crate) has_presence: bool,
    /// The index of its `oneof`.
    pub(crate) oneof: Option<i32>,
    /// Whether a request may send `amount: {amount, currency}` instead.
    pub(crate) takes_amount: bool,
    /// Found at its first use, because tables refer to each other.
    table: OnceLock<&'static Table>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cardinality {
    Single,
    List,
    Map,
}

/// Some fields of one table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct FieldSet(u128);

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

static TABLES: LazyLock<Vec<Table>> = LazyLock::new(|| {
    let public = POOL.all_messages().filter(|message| message.package_name() == "paycore.v1");
    public.enumerate().map(|(place, message)| Table::new(message, place)).collect()
});

static BY_NAME: LazyLock<HashMap<&str, &Table>> =
    LazyLock::new(|| tables().iter().map(|table| (table.descriptor.full_name(), table)).collect());

/// The table of every public message.
pub(crate) fn tables() -> &'static [Table] {
    &TABLES
}

/// A message's fields, in the order of their declaration.
pub(crate) fn fields(message: &MessageDescriptor) -> &'static [Field] {
    &Table::named(message.full_name()).fields
}

impl Table {
    fn new(descriptor: MessageDescriptor, place: usize) -> Self {
        let declared = descriptor.descriptor_proto().field.iter();
        let declared = declared.filter_map(|field| descriptor.get_field_by_name(field.name()));
        let fields: Vec<_> = declared.zip(0..).map(|(it, place)| Field::new(it, place)).collect();
        assert!(fields.len() <= FieldSet::FIELDS_MAX, "{} has too many fields", descriptor.name());
        let numbers = 0..=fields.iter().map(|field| field.number).max().unwrap_or(0);
        let places = numbers.map(|number| fields.iter().position(|it| it.number == number));
        Self { descriptor, place, places: places.collect(), fields }
    }

    pub(crate) fn named(full_name: &str) -> &'static Self {
        BY_NAME.get(full_name).expect("the message is public")
    }

    #[inline]
    pub(crate) fn field(&self, number: u32) -> Option<&Field> {
        self.fields.get((*self.places.get(number as usize)?)?)
    }

    /// A field by its name in the proto file.
    pub(crate) fn field_named(&self, name: &str) -> Option<&Field> {
        self.field(self.descriptor.get_field_by_name(name)?.number())
    }

    pub(crate) fn among(&self, set: FieldSet) -> impl Iterator<Item = &Field> {
        self.fields.iter().filter(move |field| set.contains(field))
    }
}

/// The fields are left out, because a table may lead back to itself.
impl fmt::Debug for Table {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str(self.descriptor.full_name())
    }
}

impl FieldSet {
    pub(crate) const ALL: Self = Self(u128::MAX);
    const FIELDS_MAX: usize = u128::BITS as usize;

    pub(crate) const fn contains(self, field: &Field) -> bool {
        self.0 & (1 << field.place) != 0
    }

    /// Returns whether the field is new.
    pub(crate) const fn insert(&mut self, field: &Field) -> bool {
        let is_new = !self.contains(field);
        self.0 |= 1 << field.place;
        is_new
    }
}

impl<'a> FromIterator<&'a Field> for FieldSet {
    fn from_iter<I: IntoIterator<Item = &'a Field>>(fields: I) -> Self {
        Self(fields.into_iter().fold(0, |bits, field| bits | (1 << field.place)))
    }
}

impl Field {
    fn new(descriptor: FieldDescriptor, place: usize) -> Self {
        let rule: FieldRule = option(&descriptor.options(), "field");
        let (cardinality, kind) = match descriptor.kind() {
            Kind::Message(entry) if entry.is_map_entry() => {
                let key = entry.map_entry_key_field().kind();
                assert_eq!(key, Kind::String, "JSON keys are strings");
                (Cardinality::Map, entry.map_entry_value_field().kind())
            }
            kind if descriptor.is_list() => (Cardinality::List, kind),
            kind => (Cardinality::Single, kind),
        };
        let (wire_type, is_zigzag) =
            (kind.wire_type(), matches!(kind, Kind::Sint32 | Kind::Sint64));
        let form = Form::of(kind);
        let name = match descriptor.name() {
            _ if !rule.name.is_empty() => rule.name.clone(),
            "page_size" => "limit".to_owned(),
            "page_token" => "cursor".to_owned(),
            "next_page_token" => "next_cursor".to_owned(),
            name if matches!(form, Form::Duration) => format!("{name}_ms"),
            name => name.to_owned(),
        };
        let has_amount = descriptor.parent_message().get_field_by_name("amount").is_some();
        Self {
            number: descriptor.number(),
            has_presence: descriptor.supports_presence(),
            oneof: descriptor.field_descriptor_proto().oneof_index,
            takes_amount: name == "units_minor" && !has_amount,
            table: OnceLock::new(),
            descriptor,
            rule,
            name,
            place,
            cardinality,
            form,
            wire_type,
            is_zigzag,
        }
    }

    /// The `amount` that may stand for a `units_minor`. It is read and described like a transfer's.
    pub(crate) fn amount() -> &'static Self {
        let transfer = Table::named("paycore.v1.TransferRequest");
        transfer.field_named("amount").expect("a transfer has an amount")
    }

    /// Its name in a query: `since_time` is `since`.
    pub(crate) fn parameter(&self) -> &str {
        let is_time = matches!(self.form, Form::Time);
        self.name.strip_suffix("_time").filter(|_| is_time).unwrap_or(&self.name)
    }

    /// The table of its values, if they are objects.
    pub(crate) fn table(&self) -> Option<&'static Table> {
        let Form::Object(message) = &self.form else { return None };
        Some(self.table.get_or_init(|| Table::named(message.full_name())))
    }

    /// The nested fields, if this field is a message.
    pub(crate) fn children(&self) -> &'static [Self] {
        self.table().map_or(&[], |table| &table.fields)
    }

    /// Its value if it has no record.
    pub(crate) fn empty(&self) -> Raw<'static> {
        if self.wire_type == WireType::LengthDelimited { Raw::Bytes(&[]) } else { Raw::Number(0) }
    }

    /// Whether the field counts as set if this is its last record.
    pub(crate) fn is_set_by(&self, raw: Raw<'_>) -> bool {
        self.has_presence
            || self.cardinality != Cardinality::Single
            || !matches!(raw, Raw::Number(0) | Raw::Bytes([]))
    }

    /// A signed value, in two's complement.
    pub(crate) fn integer(&self, raw: Raw<'_>) -> Result<u64, Malformed> {
        let number = raw.number()?;
        Ok(if self.is_zigzag { (number >> 1) ^ (number & 1).wrapping_neg() } else { number })
    }

    pub(crate) fn put_signed(&self, number: u32, value: i64, to: &mut Vec<u8>) {
        let value = if self.is_zigzag { (value << 1) ^ (value >> 63) } else { value };
        self.put_unsigned(number, value.cast_unsigned(), to);
    }

    pub(crate) fn put_unsigned(&self, number: u32, value: u64, to: &mut Vec<u8>) {
        put_number(number, self.wire_type, value, to);
    }

    pub(crate) fn comment(&self) -> String {
        comment(&self.descriptor.parent_file(), self.descriptor.path())
    }
}

impl Form {
    pub(crate) const fn is_message(&self) -> bool {
        matches!(self, Self::Time | Self::Duration | Self::Object(_))
    }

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
            Kind::Message(message) => match message.full_name() {
                "google.protobuf.Timestamp" => Self::Time,
                "google.protobuf.Duration" => Self::Duration,
                _ => Self::Object(message),
            },
        }
    }
}
