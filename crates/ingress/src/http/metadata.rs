//! Reads a `metadata` object strictly. A plain map would keep only the last value of a repeated key.

use std::fmt;

use ledger::METADATA_PAIRS_MAX;
use serde::de::{Deserializer, Error, MapAccess, Visitor};
use wire::convert::{Metadata, invalid};

/// The most pairs that are parsed. This is well above the metadata limit, so that a few pairs too
/// many fail only their own request and not a whole batch.
const READ_PAIRS_MAX: usize = 1_000;

pub(super) fn pairs<'de, D: Deserializer<'de>>(from: D) -> Result<Metadata, D::Error> {
    from.deserialize_map(Pairs)
}

struct Pairs;

impl<'de> Visitor<'de> for Pairs {
    type Value = Metadata;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object of strings")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Metadata, A::Error> {
        let mut pairs = Metadata::new();
        while let Some((key, value)) = map.next_entry::<String, String>()? {
            if pairs.contains_key(&key) {
                return Err(Error::custom(invalid::text(&key, "is repeated", "each key once")));
            }
            if pairs.len() == READ_PAIRS_MAX {
                let why = format!("has too many pairs; send at most {METADATA_PAIRS_MAX}");
                return Err(Error::custom(why));
            }
            pairs.insert(key, value);
        }
        Ok(pairs)
    }
}
