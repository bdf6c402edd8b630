//! Reads a JSON body into a message, in one pass. Unknown and repeated fields are refused, and so is a fraction such as `1.0`.

use std::collections::HashMap;
use std::fmt;

use prost_reflect::{DynamicMessage, MapKey, MessageDescriptor, Value};
use serde::Deserialize;
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use wire::convert::{Refusal, invalid};
use wire::proto::v1;

use crate::amount::SentAmount;
use crate::field::{Field, Form, fields};
use crate::{strict, text};

/// Reads a body that may contain only the `allowed` fields of a message. An empty body is read as
/// `{}`.
pub(crate) fn read(
    message: MessageDescriptor,
    allowed: &[&'static Field],
    bytes: &[u8],
) -> Result<(DynamicMessage, Vec<SentAmount>), Refusal> {
    strict::check_size(bytes)?;
    let mut json =
        serde_json::Deserializer::from_slice(if bytes.is_empty() { b"{}" } else { bytes });
    let mut state = State::default();
    let read = json.deserialize_map(Object { state: &mut state, message, allowed });
    match read.and_then(|message| json.end().map(|()| message)) {
        Ok(message) => Ok((message, state.amounts)),
        Err(why) => {
            Err(Refusal::field(state.pointer(), strict::without_sensitive_input(&why.to_string())))
        }
    }
}

/// Reads a body inside another document, whose reader knows the place of an error.
pub(crate) fn read_nested<'de, D: Deserializer<'de>>(
    message: MessageDescriptor,
    allowed: &[&'static Field],
    from: D,
) -> Result<(DynamicMessage, Vec<SentAmount>), D::Error> {
    let mut state = State::default();
    let message = from.deserialize_map(Object { state: &mut state, message, allowed })?;
    Ok((message, state.amounts))
}

#[derive(Default)]
struct State {
    /// The keys and indexes that lead to the value being read. An error leaves them in place.
    path: Vec<String>,
    amounts: Vec<SentAmount>,
}

impl State {
    fn pointer(&self) -> String {
        let mut pointer = String::new();
        for segment in &self.path {
            strict::push(&mut pointer, &invalid::excerpt(segment));
        }
        pointer
    }
}

/// Reads a message.
struct Object<'a> {
    state: &'a mut State,
    message: MessageDescriptor,
    allowed: &'a [&'static Field],
}

impl<'de> Visitor<'de> for Object<'_> {
    type Value = DynamicMessage;

    fn expecting(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<DynamicMessage, A::Error> {
        let Self { state, message, allowed } = self;
        let mut message = DynamicMessage::new(message);
        let units = allowed.iter().find(|field| field.takes_amount());
        let (mut keys, mut set, mut amount) = (Vec::new(), Vec::new(), None);
        while let Some(key) = map.next_key::<String>()? {
            state.path.push(key.clone());
            if keys.contains(&key) {
                return Err(Error::custom(format!("duplicate field `{key}`")));
            }
            if let Some(field) = allowed.iter().find(|field| field.name == key) {
                if let Some(value) = map.next_value_seed(Member { state, field })? {
                    field.set(&mut message, value).map_err(A::Error::custom)?;
                    set.push(&field.name);
                }
            } else if key == "amount" && units.is_some() {
                amount = map.next_value_seed(Member { state, field: Field::amount() })?;
            } else {
                return Err(Error::custom(unknown(&key, allowed)));
            }
            keys.extend(state.path.pop());
        }
        if let (Some(Value::Message(money)), Some(units)) = (amount, units) {
            let money: v1::Money = money.transcode_to().map_err(A::Error::custom)?;
            units.set(&mut message, Value::I64(money.units_minor)).map_err(A::Error::custom)?;
            let has_both = set.contains(&&units.name);
            state.amounts.push(SentAmount { parent: state.pointer(), money, has_both });
        }
        for field in allowed.iter().filter(|field| !set.contains(&&field.name)) {
            if let Err(why) = fill_absent(&mut message, field) {
                state.path.push(field.name.clone());
                return Err(Error::custom(why));
            }
        }
        Ok(message)
    }
}

fn unknown(key: &str, allowed: &[&Field]) -> String {
    let mut names: Vec<_> = allowed.iter().map(|field| field.name.as_str()).collect();
    names.extend(allowed.iter().any(|field| field.takes_amount()).then_some("amount"));
    if names.is_empty() {
        return format!("unknown field `{key}`, there are no fields");
    }
    format!("unknown field `{key}`, expected one of `{}`", names.join("`, `"))
}

fn fill_absent(message: &mut DynamicMessage, field: &Field) -> Result<(), String> {
    // The method cannot tell a valid 0 from a field that was left out.
    if field.rule.required && field.rule.min == Some(0) {
        return Err("missing; send it even if it is 0".to_owned());
    }
    match field.rule.if_absent.as_str() {
        "" => Ok(()),
        default => field.set(message, text::parse(field, default)?),
    }
}

/// Reads a field's value, or `None` for a `null` where the field may be absent.
struct Member<'a> {
    state: &'a mut State,
    field: &'static Field,
}

impl<'de> DeserializeSeed<'de> for Member<'_> {
    type Value = Option<Value>;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Self::Value, D::Error> {
        let Field { descriptor, form, rule, .. } = self.field;
        // A string is never null: an empty one can have a meaning, such as removing a password.
        let is_nullable = descriptor.supports_presence()
            || self.field.takes_amount()
            || (matches!(form, Form::Enum(..)) && rule.if_absent.is_empty());
        if descriptor.is_list() {
            from.deserialize_seq(self)
        } else if descriptor.is_map() {
            from.deserialize_map(self)
        } else if is_nullable {
            from.deserialize_option(self)
        } else {
            self.visit_some(from)
        }
    }
}

impl<'de> Visitor<'de> for Member<'_> {
    type Value = Option<Value>;

    fn expecting(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str(if self.field.descriptor.is_list() { "a list" } else { "an object" })
    }

    fn visit_none<E: Error>(self) -> Result<Self::Value, E> {
        Ok(None)
    }

    fn visit_some<D: Deserializer<'de>>(self, from: D) -> Result<Self::Value, D::Error> {
        Single { state: self.state, field: self.field }.deserialize(from).map(Some)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Self::Value, A::Error> {
        let Self { state, field } = self;
        // The list is bounded because many small items take far more memory than their text.
        let max = field.rule.max.and_then(|max| usize::try_from(max).ok()).unwrap_or(usize::MAX);
        let mut items = Vec::new();
        while items.len() <= max {
            state.path.push(items.len().to_string());
            let item = list.next_element_seed(Single { state, field })?;
            state.path.pop();
            // The message could not tell an empty list from an absent one.
            if item.is_none()
                && items.is_empty()
                && field.rule.min > Some(0)
                && !field.rule.required
            {
                return Err(Error::custom(
                    "is empty; send at least one item, or leave the field out",
                ));
            }
            let Some(item) = item else { return Ok(Some(Value::List(items))) };
            items.push(item);
        }
        Err(Error::custom(format!("has too many items; send at most {max}")))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let Self { state, field } = self;
        let mut pairs = HashMap::new();
        while let Some(key) = map.next_key::<String>()? {
            state.path.push(key.clone());
            let value = map.next_value_seed(Single { state, field })?;
            if pairs.insert(MapKey::String(key), value).is_some() {
                return Err(Error::custom("is repeated; send it once"));
            }
            state.path.pop();
        }
        Ok(Some(Value::Map(pairs)))
    }
}

/// Reads one value of a field's type.
struct Single<'a> {
    state: &'a mut State,
    field: &'static Field,
}

impl<'de> DeserializeSeed<'de> for Single<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Value, D::Error> {
        let Self { state, field } = self;
        match &field.form {
            Form::Bool => bool::deserialize(from).map(Value::Bool),
            Form::I32 => i32::deserialize(from).map(Value::I32),
            Form::I64 if field.descriptor.name().ends_with("_minor") => {
                strict::minor(from).map(Value::I64)
            }
            Form::I64 => i64::deserialize(from).map(Value::I64),
            Form::U32 => u32::deserialize(from).map(Value::U32),
            Form::U64 => u64::deserialize(from).map(Value::U64),
            Form::Duration => u64::deserialize(from).map(text::milliseconds),
            Form::Text if field.rule.sensitive => strict::quiet(from).map(Value::String),
            Form::Text | Form::Bytes | Form::Time | Form::Enum(..) => {
                text::parse(field, &String::deserialize(from)?).map_err(Error::custom)
            }
            Form::Object(message) => {
                let allowed: Vec<_> = fields(message).iter().collect();
                let object = Object { state, message: message.clone(), allowed: &allowed };
                from.deserialize_map(object).map(Value::Message)
            }
        }
    }
}
