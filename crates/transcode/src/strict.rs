//! Strict JSON for serde types: the rules of derived bodies, for the transfer and batch bodies that have types of their own.

use std::fmt;
use std::marker::PhantomData;

use serde::de::value::MapAccessDeserializer;
use serde::de::{
    DeserializeOwned, Deserializer, IgnoredAny, MapAccess, SeqAccess, Unexpected, Visitor,
};
use serde::{Deserialize, de};
use serde_path_to_error::{Path, Segment};
use wire::convert::{Refusal, invalid};

/// Maximum objects in a document. A full batch has three for each transfer, and 4 MiB of legs have 70,000.
const OBJECTS_MAX: usize = 100 << 10;

/// Maximum commas between values. A full batch whose transfers have 20 pairs of metadata each has 220,000.
const COMMAS_MAX: usize = 256 << 10;

/// Refuses a document of so many small values that they would take far more memory than their text.
pub(crate) fn check_size(bytes: &[u8]) -> Result<(), Refusal> {
    let fits = |objects, commas| objects <= OBJECTS_MAX && commas <= COMMAS_MAX;
    // This count includes the text of strings, but is nearly free.
    let count = |mark| memchr::memchr_iter(mark, bytes).count();
    if bytes.len() <= OBJECTS_MAX || fits(count(b'{'), count(b',')) {
        return Ok(());
    }
    let (mut objects, mut commas, mut is_text) = (0_usize, 0_usize, false);
    let mut bytes = bytes.iter();
    while let Some(byte) = bytes.next() {
        match (byte, is_text) {
            (b'"', _) => is_text = !is_text,
            (b'\\', true) => _ = bytes.next(),
            (b'{', false) => objects = objects.saturating_add(1),
            (b',', false) => commas = commas.saturating_add(1),
            _ => {}
        }
        if !fits(objects, commas) {
            let why = format!(
                "has over {OBJECTS_MAX} objects or {COMMAS_MAX} values; send fewer in one call"
            );
            return Err(Refusal::field("", why));
        }
    }
    Ok(())
}

/// Parses a whole document. An empty body counts as `{}`, so that the error names the missing
/// field.
pub fn read<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Refusal> {
    check_size(bytes)?;
    let mut json = serde_json::Deserializer::from_slice(match bytes {
        [] => b"{}",
        some => some,
    });
    let Object(read) = serde_path_to_error::deserialize(&mut json)
        .map_err(|why| wrong(why.path(), &why.inner().to_string()))?;
    json.end().map_err(|why| Refusal::field("", why.to_string()))?;
    Ok(read)
}

fn wrong(path: &Path, said: &str) -> Refusal {
    let mut pointer = String::new();
    for segment in path {
        match segment {
            Segment::Seq { index } => push(&mut pointer, &index.to_string()),
            Segment::Map { key } => push(&mut pointer, &invalid::excerpt(key)),
            Segment::Enum { variant } => push(&mut pointer, &invalid::excerpt(variant)),
            Segment::Unknown => {}
        }
    }
    // serde reports missing and duplicate fields on the enclosing object, and names the field only
    // in the message. An unknown field is already in the path.
    let named = ["missing field `", "duplicate field `"]
        .into_iter()
        .find_map(|kind| said.strip_prefix(kind)?.split('`').next());
    if let Some(named) = named {
        push(&mut pointer, named);
    }
    Refusal::field(pointer, without_sensitive_input(said))
}

/// Shortens or removes the input that serde quotes in its error messages.
pub(crate) fn without_sensitive_input(message: &str) -> String {
    let end = message.rfind(", expected ").max(message.rfind(", there are no fields"));
    let Some((found, expected)) = end.map(|end| message.split_at(end)) else {
        return message.to_owned();
    };
    // A string in place of an object is usually a body that was encoded twice, and may hold a password.
    if found.starts_with("invalid type: string") && expected.starts_with(", expected an object") {
        return format!("invalid type: string{expected}");
    }
    format!("{}{expected}", invalid::excerpt(found))
}

/// Appends a segment to a JSON pointer.
pub(crate) fn push(pointer: &mut String, segment: &str) {
    pointer.push('/');
    pointer.push_str(&segment.replace('~', "~0").replace('/', "~1"));
}

/// Parses a string whose errors never quote the input, because callers may send a card number there
/// by mistake.
pub fn quiet<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    String::deserialize(from).map_err(|_| de::Error::custom("expected a string"))
}

/// Accepts only a JSON object. A derived `Deserialize` would also accept an array of the fields'
/// values.
struct Object<T>(T);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Object<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_map(ObjectVisitor(PhantomData)).map(Self)
    }
}

struct ObjectVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for ObjectVisitor<T> {
    type Value = T;

    fn expecting(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<T, A::Error> {
        T::deserialize(MapAccessDeserializer::new(fields))
    }
}

/// Parses an optional object.
pub fn object<'de, T, D>(from: D) -> Result<Option<T>, D::Error>
where
    T: Deserialize<'de>,
    D: Deserializer<'de>,
{
    Ok(Option::<Object<T>>::deserialize(from)?.map(|Object(read)| read))
}

/// A list of objects that keeps at most `MAX + 1` of them, because many small items take far more
/// memory than their text. `count` shows whether there were too many.
#[derive(Debug)]
pub struct Bounded<T, const MAX: usize> {
    /// The first items.
    pub kept: Vec<T>,
    /// The total number of items.
    pub count: usize,
}

impl<T, const MAX: usize> Default for Bounded<T, MAX> {
    fn default() -> Self {
        Self { kept: Vec::new(), count: 0 }
    }
}

impl<'de, T: Deserialize<'de>, const MAX: usize> Deserialize<'de> for Bounded<T, MAX> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_seq(ListVisitor(PhantomData))
    }
}

struct ListVisitor<T, const MAX: usize>(PhantomData<T>);

impl<'de, T: Deserialize<'de>, const MAX: usize> Visitor<'de> for ListVisitor<T, MAX> {
    type Value = Bounded<T, MAX>;

    fn expecting(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "a list of at most {MAX}")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Self::Value, A::Error> {
        let mut read = Bounded::default();
        while read.kept.len() <= MAX {
            let Some(Object(next)) = list.next_element()? else {
                read.count = read.kept.len();
                return Ok(read);
            };
            read.kept.push(next);
        }
        read.count = read.kept.len();
        while list.next_element::<IgnoredAny>()?.is_some() {
            read.count = read.count.saturating_add(1);
        }
        Ok(read)
    }
}

/// Parses an integer of minor units. `1.0` is refused like `1.5`, because a decimal point suggests
/// major units.
pub fn minor<'de, D: Deserializer<'de>>(from: D) -> Result<i64, D::Error> {
    from.deserialize_i64(MinorVisitor)
}

/// Like [`minor`], for an optional field.
pub fn optional_minor<'de, D: Deserializer<'de>>(from: D) -> Result<Option<i64>, D::Error> {
    #[derive(Deserialize)]
    struct Minor(#[serde(deserialize_with = "minor")] i64);
    Ok(Option::<Minor>::deserialize(from)?.map(|Minor(units)| units))
}

struct MinorVisitor;

impl Visitor<'_> for MinorVisitor {
    type Value = i64;

    fn expecting(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str("a whole number of minor units, written as an integer")
    }

    fn visit_i64<E: de::Error>(self, units: i64) -> Result<i64, E> {
        Ok(units)
    }

    fn visit_u64<E: de::Error>(self, units: u64) -> Result<i64, E> {
        i64::try_from(units).map_err(|_| E::invalid_value(Unexpected::Unsigned(units), &self))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Default, Deserialize)]
    #[serde(default, deny_unknown_fields)]
    struct Order {
        #[serde(deserialize_with = "minor")]
        units: i64,
        #[serde(deserialize_with = "optional_minor")]
        tip: Option<i64>,
        lines: Bounded<Order, 2>,
    }

    fn check(json: &str, pointer: &str, said: &str) {
        let refusal = read::<Order>(json.as_bytes()).unwrap_err();
        let [violation] = &refusal.violations()[..] else { panic!("{refusal}") };
        assert_eq!(violation.field, pointer, "{json}");
        assert!(violation.description.contains(said), "{json}: {}", violation.description);
    }

    #[test]
    fn errors_have_a_json_pointer() {
        check(r#"{"units":1.0}"#, "/units", "floating point `1.0`, expected a whole number");
        check(r#"{"units":1e3}"#, "/units", "expected a whole number of minor units");
        check(r#"{"units":"1"}"#, "/units", "string \"1\", expected a whole number");
        check(r#"{"units":null}"#, "/units", "expected a whole number");
        check(r#"{"units":9223372036854775808}"#, "/units", "expected a whole number");
        check(r#"{"tip":0.5}"#, "/tip", "expected a whole number");
        check(r#"{"unit":1}"#, "/unit", "unknown field `unit`, expected one of `units`");
        check(r#"{"a/b~c":1}"#, "/a~1b~0c", "unknown field");
        check(r#"{"units":1,"units":2}"#, "/units", "duplicate field");
        check(r#"{"lines":[{"lines":[],"lines":[]}]}"#, "/lines/0/lines", "duplicate field");
        check(r#"{"lines":[{},{"units":true}]}"#, "/lines/1/units", "boolean `true`");
        check(r#"{"lines":[{},{"unit":1}]}"#, "/lines/1/unit", "unknown field");
        check(r#"{"lines":{}}"#, "/lines", "expected a list of at most 2");
        check(r#"{"lines":[[]]}"#, "/lines/0", "invalid type: sequence, expected an object");
        check(r#"[1,2,[]]"#, "", "invalid type: sequence, expected an object");
        check("[1", "", "");
        check(r#"{"units":1} 2"#, "", "trailing characters");
        check("nonsense", "", "expected");
    }

    #[test]
    fn only_marks_outside_strings_count_towards_the_size() {
        for (item, most) in [("{},", OBJECTS_MAX), ("0,", COMMAS_MAX)] {
            let (full, over) = (item.repeat(most), item.repeat(most + 1));
            assert_eq!(
                check_size(format!(r#"["\"{over}",{}]"#, &full[item.len()..]).as_bytes()),
                Ok(())
            );
            check(&format!(r#"{{"lines":["\\",{over}0]}}"#), "", "send fewer in one call");
        }
    }

    #[test]
    fn valid_input_is_parsed_and_lists_are_bounded() {
        let order: Order = read(b"").unwrap();
        assert_eq!((order.units, order.tip, order.lines.count), (0, None, 0));
        let order: Order = read(br#"{"units":-1,"tip":null,"lines":[{},{"tip":7}]}"#).unwrap();
        assert_eq!((order.units, order.tip), (-1, None));
        assert_eq!((order.lines.count, order.lines.kept[1].tip), (2, Some(7)));
        let order: Order = read(br#"{"lines":[{},{},{},{},{}]}"#).unwrap();
        assert_eq!((order.lines.count, order.lines.kept.len()), (5, 3));
    }
}
