//! Reads a risk engine's answer, with one byte of memory for each item.

use std::fmt::{self, Formatter};

use gateway::Verdict;
use serde::de::value::StrDeserializer;
use serde::de::{Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

/// The verdicts in their order. `None` stands for an item that is no known verdict.
pub(super) fn verdicts(body: &[u8]) -> serde_json::Result<Vec<Option<Verdict>>> {
    #[derive(Deserialize)]
    struct Answer {
        verdicts: Vec<Item>,
    }
    let Answer { verdicts } = serde_json::from_slice(body)?;
    Ok(verdicts.into_iter().map(|item| item.0).collect())
}

/// An untagged enum would first copy an unknown item, at up to 32 times its size.
struct Item(Option<Verdict>);

impl<'de> Deserialize<'de> for Item {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(Self(None))
    }
}

impl<'de> Visitor<'de> for Item {
    type Value = Self;

    fn expecting(&self, out: &mut Formatter<'_>) -> fmt::Result {
        out.write_str("a verdict")
    }

    fn visit_str<E: Error>(self, word: &str) -> Result<Self, E> {
        Ok(Self(Verdict::deserialize(StrDeserializer::<E>::new(word)).ok()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<Self, A::Error> {
        IgnoredAny.visit_seq(items).map(|_| self)
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<Self, A::Error> {
        IgnoredAny.visit_map(fields).map(|_| self)
    }

    fn visit_unit<E: Error>(self) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_bool<E: Error>(self, _: bool) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_i64<E: Error>(self, _: i64) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_u64<E: Error>(self, _: u64) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_f64<E: Error>(self, _: f64) -> Result<Self, E> {
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::super::RESPONSE_BYTES_MAX;
    use super::*;

    #[test]
    fn an_item_that_is_no_verdict_spoils_no_other() {
        let body =
            br#"{"verdicts":["deny","allow_by_default",null,true,-1,1,0.5,[1],{"a":1},"allow"]}"#;
        let read = verdicts(body).unwrap();
        assert_eq!((read[0], read[9]), (Some(Verdict::Deny), Some(Verdict::Allow)));
        assert_eq!(read[1..9], [None; 8]);
    }

    #[test]
    fn the_worst_answers_take_less_memory_than_their_text() {
        let count = RESPONSE_BYTES_MAX / 2 - 16;
        let zeros = vec!["0"; count].join(",");
        for (list, items) in [(format!("[{zeros}]"), count), (format!("[[{zeros}]]"), 1)] {
            let read = verdicts(format!(r#"{{"verdicts":{list}}}"#).as_bytes()).unwrap();
            assert_eq!(read.len(), items);
            assert!(read.capacity() * size_of::<Item>() <= RESPONSE_BYTES_MAX);
        }
    }
}
