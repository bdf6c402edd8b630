//! Reads a JSON body straight into an encoded message, in one pass. Unknown and repeated fields are refused, and so is a
//! fraction such as `1.0`.

use std::borrow::Cow;
use std::collections::HashSet;
use std::fmt;

use prost::Message;
use serde::Deserialize;
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use wire::convert::{Refusal, invalid};
use wire::proto::v1;

use crate::amount::SentAmount;
use crate::field::{Cardinality, Field, FieldSet, Form, Table};
use crate::records::{ENTRY_KEY, ENTRY_VALUE, Nested, put_bytes};
use crate::{strict, text};

/// Room for a usual request, with its key and its path.
const BYTES_USUAL: usize = 256;

/// Reads a body that may contain only the `allowed` fields of a message. An empty body is read as
/// `{}`.
pub(crate) fn read(
    table: &'static Table,
    allowed: FieldSet,
    bytes: &[u8],
) -> Result<(Vec<u8>, Vec<SentAmount>), Refusal> {
    strict::check_size(bytes)?;
    let mut json =
        serde_json::Deserializer::from_slice(if bytes.is_empty() { b"{}" } else { bytes });
    let mut state = State::new();
    let read = json.deserialize_map(Object { state: &mut state, table, allowed });
    match read.and_then(|()| json.end()) {
        Ok(()) => Ok((state.message, state.amounts)),
        Err(why) => {
            Err(Refusal::field(state.pointer(), strict::without_sensitive_input(&why.to_string())))
        }
    }
}

/// Reads a body inside another document, whose reader knows the place of an error.
pub(crate) fn read_nested<'de, D: Deserializer<'de>>(
    table: &'static Table,
    allowed: FieldSet,
    from: D,
) -> Result<(Vec<u8>, Vec<SentAmount>), D::Error> {
    let mut state = State::new();
    from.deserialize_map(Object { state: &mut state, table, allowed })?;
    Ok((state.message, state.amounts))
}

struct State<'de> {
    /// The records so far.
    message: Vec<u8>,
    /// The steps that lead to the value being read. An error leaves them in place.
    path: Vec<Step<'de>>,
    amounts: Vec<SentAmount>,
}

enum Step<'de> {
    Key(Cow<'de, str>),
    Index(usize),
}

impl State<'_> {
    fn new() -> Self {
        Self { message: Vec::with_capacity(BYTES_USUAL), path: Vec::new(), amounts: Vec::new() }
    }

    fn pointer(&self) -> String {
        let mut pointer = String::new();
        for step in &self.path {
            match step {
                Step::Key(key) => strict::push(&mut pointer, &invalid::excerpt(key)),
                Step::Index(index) => strict::push(&mut pointer, &index.to_string()),
            }
        }
        pointer
    }
}

/// Reads a string, which is copied only if it has an escape.
struct Text;

impl<'de> DeserializeSeed<'de> for Text {
    type Value = Cow<'de, str>;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Self::Value, D::Error> {
        from.deserialize_str(self)
    }
}

impl<'de> Visitor<'de> for Text {
    type Value = Cow<'de, str>;

    fn expecting(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str("a string")
    }

    fn visit_borrowed_str<E: Error>(self, text: &'de str) -> Result<Self::Value, E> {
        Ok(text.into())
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Self::Value, E> {
        Ok(text.to_owned().into())
    }
}

/// Reads a message.
struct Object<'a, 'de> {
    state: &'a mut State<'de>,
    table: &'static Table,
    allowed: FieldSet,
}

impl<'de> Visitor<'de> for Object<'_, 'de> {
    type Value = ();

    fn expecting(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let Self { state, table, allowed } = self;
        let units = table.among(allowed).find(|field| field.takes_amount);
        let (mut sent, mut set, mut amount) = (FieldSet::default(), FieldSet::default(), None);
        while let Some(key) = map.next_key_seed(Text)? {
            state.path.push(Step::Key(key.clone()));
            let duplicate = || Error::custom(format!("duplicate field `{key}`"));
            if let Some(field) = table.among(allowed).find(|field| field.name == key) {
                if !sent.insert(field) {
                    return Err(duplicate());
                }
                if map.next_value_seed(Member { state, field })? {
                    check_alone(table, field, set).map_err(A::Error::custom)?;
                    set.insert(field);
                }
            } else if key != "amount" || units.is_none() {
                return Err(Error::custom(unknown(&key, table, allowed)));
            } else if amount.is_some() {
                return Err(duplicate());
            } else {
                amount = Some(read_amount(state, &mut map)?);
            }
            state.path.pop();
        }
        if let (Some(money), Some(units)) = (amount.flatten(), units) {
            check_alone(table, units, set).map_err(A::Error::custom)?;
            units.put_signed(units.number, money.units_minor, &mut state.message);
            let has_both = set.contains(units);
            state.amounts.push(SentAmount { parent: state.pointer(), money, has_both });
        }
        for field in table.among(allowed).filter(|field| !set.contains(field)) {
            if let Err(why) = fill_absent(field, &mut state.message) {
                state.path.push(Step::Key(field.name.as_str().into()));
                return Err(Error::custom(why));
            }
        }
        Ok(())
    }
}

/// Reads the `amount` that stands for a `units_minor`, and keeps it out of the message. `None` for a `null`.
fn read_amount<'de, A: MapAccess<'de>>(
    state: &mut State<'de>,
    map: &mut A,
) -> Result<Option<v1::Money>, A::Error> {
    let start = state.message.len();
    map.next_value_seed(Member { state, field: Field::amount() })?;
    let transfer = v1::TransferRequest::decode(state.message.split_off(start).as_slice());
    Ok(transfer.map_err(A::Error::custom)?.amount)
}

/// Refuses a field if another field of its `oneof` is set.
fn check_alone(table: &Table, field: &Field, set: FieldSet) -> Result<(), String> {
    let Some(oneof) = field.oneof else { return Ok(()) };
    match table.among(set).find(|other| other.oneof == Some(oneof) && other.place != field.place) {
        Some(other) => Err(format!("cannot be combined with `{}`; send exactly one", other.name)),
        None => Ok(()),
    }
}

fn unknown(key: &str, table: &Table, allowed: FieldSet) -> String {
    let mut names: Vec<_> = table.among(allowed).map(|field| field.name.as_str()).collect();
    names.extend(table.among(allowed).any(|field| field.takes_amount).then_some("amount"));
    if names.is_empty() {
        return format!("unknown field `{key}`, there are no fields");
    }
    format!("unknown field `{key}`, expected one of `{}`", names.join("`, `"))
}

fn fill_absent(field: &Field, message: &mut Vec<u8>) -> Result<(), String> {
    // The method cannot tell a valid 0 from a field that was left out.
    if field.rule.required && field.rule.min == Some(0) {
        return Err("missing; send it even if it is 0".to_owned());
    }
    match field.rule.if_absent.as_str() {
        "" => Ok(()),
        default => text::put(field, field.number, default, message),
    }
}

/// Reads a field's value. It yields `false` for a `null` where the field may be absent.
struct Member<'a, 'de> {
    state: &'a mut State<'de>,
    field: &'static Field,
}

impl<'de> DeserializeSeed<'de> for Member<'_, 'de> {
    type Value = bool;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<bool, D::Error> {
        let Field { cardinality, form, rule, has_presence, takes_amount, .. } = self.field;
        // A string is never null: an empty one can have a meaning, such as removing a password.
        let is_nullable = *has_presence
            || *takes_amount
            || (matches!(form, Form::Enum(..)) && rule.if_absent.is_empty());
        match cardinality {
            Cardinality::List => from.deserialize_seq(self),
            Cardinality::Map => from.deserialize_map(self),
            Cardinality::Single if is_nullable => from.deserialize_option(self),
            Cardinality::Single => self.visit_some(from),
        }
    }
}

impl<'de> Visitor<'de> for Member<'_, 'de> {
    type Value = bool;

    fn expecting(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_list = self.field.cardinality == Cardinality::List;
        to.write_str(if is_list { "a list" } else { "an object" })
    }

    fn visit_none<E: Error>(self) -> Result<bool, E> {
        Ok(false)
    }

    fn visit_some<D: Deserializer<'de>>(self, from: D) -> Result<bool, D::Error> {
        let Self { state, field } = self;
        Single { state, field, number: field.number }.deserialize(from).map(|()| true)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<bool, A::Error> {
        let Self { state, field } = self;
        // The list is bounded because many small items, once decoded, take far more memory than their text.
        let max = field.rule.max.and_then(|max| usize::try_from(max).ok()).unwrap_or(usize::MAX);
        for index in 0..=max {
            state.path.push(Step::Index(index));
            let item = list.next_element_seed(Single { state, field, number: field.number })?;
            state.path.pop();
            // The message could not tell an empty list from an absent one.
            if item.is_none() && index == 0 && field.rule.min > Some(0) && !field.rule.required {
                return Err(Error::custom(
                    "is empty; send at least one item, or leave the field out",
                ));
            }
            if item.is_none() {
                return Ok(true);
            }
        }
        Err(Error::custom(format!("has too many items; send at most {max}")))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<bool, A::Error> {
        let Self { state, field } = self;
        let mut keys = HashSet::new();
        while let Some(key) = map.next_key_seed(Text)? {
            state.path.push(Step::Key(key.clone()));
            let entry = Nested::open(field.number, &mut state.message);
            put_bytes(ENTRY_KEY, key.as_bytes(), &mut state.message);
            map.next_value_seed(Single { state, field, number: ENTRY_VALUE })?;
            entry.close(&mut state.message);
            if !keys.insert(key) {
                return Err(Error::custom("is repeated; send it once"));
            }
            state.path.pop();
        }
        Ok(true)
    }
}

/// Reads one value of a field's type, as a record with this number.
struct Single<'a, 'de> {
    state: &'a mut State<'de>,
    field: &'static Field,
    number: u32,
}

impl<'de> DeserializeSeed<'de> for Single<'_, 'de> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<(), D::Error> {
        let Self { state, field, number } = self;
        let to = &mut state.message;
        match &field.form {
            Form::Bool => field.put_unsigned(number, bool::deserialize(from)?.into(), to),
            Form::I32 => field.put_signed(number, i32::deserialize(from)?.into(), to),
            Form::I64 if field.descriptor.name().ends_with("_minor") => {
                field.put_signed(number, strict::minor(from)?, to);
            }
            Form::I64 => field.put_signed(number, i64::deserialize(from)?, to),
            Form::U32 => field.put_unsigned(number, u32::deserialize(from)?.into(), to),
            Form::U64 => field.put_unsigned(number, u64::deserialize(from)?, to),
            Form::Duration => text::put_milliseconds(number, u64::deserialize(from)?, to),
            Form::Text if field.rule.sensitive => {
                put_bytes(number, strict::quiet(from)?.as_bytes(), to);
            }
            Form::Text | Form::Bytes | Form::Time | Form::Enum(..) => {
                text::put(field, number, &Text.deserialize(from)?, to).map_err(D::Error::custom)?;
            }
            Form::Object(_) => {
                let table = field.table().expect("an object has a table");
                let nested = Nested::open(number, to);
                from.deserialize_map(Object { state, table, allowed: FieldSet::ALL })?;
                nested.close(&mut state.message);
            }
        }
        Ok(())
    }
}
