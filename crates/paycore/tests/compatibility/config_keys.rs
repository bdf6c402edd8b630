//! The keys of configuration files and of published tables, with their types.
//!
//! The keys are read off the types that parse these files. A [`Probe`] poses as a document that has one key, and reports what the
//! type expects to find there.

use std::fmt;

use app::config::{Settings, Topology};
use products::tables;
use serde::de::value::{MapDeserializer, SeqDeserializer};
use serde::de::{self, DeserializeOwned, Deserializer, IntoDeserializer, Visitor};
use serde_json::{Map, Value, json};

use crate::pins::Surface;

/// In a path, the step into the items of an array.
const ITEM: &str = "[]";

#[test]
fn released_keys_keep_their_types() {
    let mut surface = Surface::default();
    add_key::<Topology>(&mut surface, "topology", &[]);
    add_key::<Settings>(&mut surface, "settings", &[]);
    add_key::<wechatpay::Config>(&mut surface, "wechatpay", &[]);
    add_key::<tables::Authorizations>(&mut surface, "table authorizations", &[]);
    add_key::<tables::BankDays>(&mut surface, "table bank_days", &[]);
    add_key::<tables::Cards>(&mut surface, "table cards", &[]);
    add_key::<tables::Charges>(&mut surface, "table charges", &[]);
    add_key::<tables::CreditProduct>(&mut surface, "table credit", &[]);
    add_key::<tables::Payments>(&mut surface, "table payments", &[]);
    add_key::<tables::ScoreTable>(&mut surface, "table score", &[]);
    surface.check("config.txt");
}

/// Adds the key at `path` and all keys below it. Returns the smallest value that the key accepts.
fn add_key<T: DeserializeOwned>(surface: &mut Surface, file: &str, path: &[&str]) -> Value {
    let subject = [&[file], path].concat().join(".").replace(".[]", ITEM);
    let probe = |table: &Map<String, Value>| T::deserialize(Probe { path, table }).err().unwrap();
    let mut add_below = |step: &str| add_key::<T>(surface, file, &[path, &[step]].concat());
    let (facts, smallest) = match probe(&Map::new()) {
        Expected::Scalar(name, smallest) => (vec![name.to_owned()], smallest),
        Expected::OneOf(values) => {
            (values.iter().map(|value| format!("{value:?}")).collect(), json!(values[0]))
        }
        Expected::Array => {
            add_below(ITEM);
            (vec!["array".to_owned()], json!([]))
        }
        Expected::Table { keys, .. } => {
            let all: Map<_, _> = keys.iter().map(|key| ((*key).into(), add_below(key))).collect();
            let mut required = Map::new();
            while let Expected::Table { missing: Some(key), .. } = probe(&required) {
                assert!(required.insert(key.clone(), all[&key].clone()).is_none());
            }
            let facts = required.keys().map(|key| format!("requires {key}"));
            (facts.chain(["table".to_owned()]).collect(), Value::Object(required))
        }
        Expected::Unknown(why) => panic!("{subject}: {why}"),
    };
    surface.add(&subject, facts);
    smallest
}

/// What a type expects at a key. It travels as the error that ends deserialization.
#[derive(Debug)]
enum Expected {
    /// The name of the type, and a value of it.
    Scalar(&'static str, Value),
    OneOf(&'static [&'static str]),
    Array,
    /// All keys, and the first required one that the probe's table lacks.
    Table {
        keys: &'static [&'static str],
        missing: Option<String>,
    },
    Unknown(String),
}

impl fmt::Display for Expected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl std::error::Error for Expected {}

impl de::Error for Expected {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self::Unknown(message.to_string())
    }
}

/// A document that has only the key at `path`. If a table is expected there, it offers `table`.
#[derive(Clone, Copy)]
struct Probe<'a> {
    path: &'a [&'a str],
    table: &'a Map<String, Value>,
}

macro_rules! scalars {
    ($($method:ident $name:literal $value:literal,)*) => {$(
        fn $method<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Expected> {
            Err(Expected::Scalar($name, json!($value)))
        }
    )*};
}

impl<'de> Deserializer<'de> for Probe<'_> {
    type Error = Expected;

    scalars! {
        deserialize_bool "boolean" false,
        deserialize_u8 "integer" 1,
        deserialize_u16 "integer" 1,
        deserialize_u32 "integer" 1,
        deserialize_u64 "integer" 1,
        deserialize_i32 "integer" 1,
        deserialize_i64 "integer" 1,
        deserialize_f64 "float" 1.0,
        deserialize_str "string" "a",
        deserialize_string "string" "a",
    }

    serde::forward_to_deserialize_any! {
        i8 i16 f32 char bytes byte_buf unit unit_struct newtype_struct tuple tuple_struct map
        identifier ignored_any
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Expected> {
        Err(Expected::Scalar("other", Value::Null))
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Expected> {
        visitor.visit_some(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Expected> {
        let (_item, path) = self.path.split_first().ok_or(Expected::Array)?;
        visitor.visit_seq(SeqDeserializer::new([Self { path, ..self }].into_iter()))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        values: &'static [&'static str],
        _: V,
    ) -> Result<V::Value, Expected> {
        Err(Expected::OneOf(values))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        keys: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Expected> {
        if let Some((key, path)) = self.path.split_first() {
            let entries = [(*key, Self { path, ..self })];
            return visitor.visit_map(MapDeserializer::new(entries.into_iter()));
        }
        let refusal = Value::Object(self.table.clone()).deserialize_map(visitor).err();
        let missing = refusal.map(|refusal| {
            let refusal = refusal.to_string();
            let key = refusal.strip_prefix("missing field `").expect(&refusal);
            key.trim_end_matches('`').to_owned()
        });
        Err(Expected::Table { keys, missing })
    }
}

impl IntoDeserializer<'_, Expected> for Probe<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}
