//! Refuses a write that has a field or an enum value which this release does not know.
//!
//! Protobuf skips an unknown field, so a write from a newer client would be executed with another meaning. The bytes of every write
//! are therefore compared with a schema, which the build script generates from the protos. A method counts as a write unless it is
//! known to be a read. Reads, responses and the messages between nodes stay lenient.
//!
//! The plain requests of [`session`](crate::session) need no such check, because their decoder accounts for every byte.

use prost::encoding::{WireType, decode_key, decode_varint};
use prost::{DecodeError, Message};
use tonic::{Request, Status};

use crate::convert::Refusal;
use crate::proto::v1;
use crate::status;

#[cfg(test)]
mod tests;

/// A request as a gateway receives it.
pub trait Incoming: Sized {
    /// Decodes the request.
    ///
    /// # Errors
    /// If it is malformed, or is a write with something unknown.
    fn read(bytes: &[u8]) -> Result<Self, Unreadable>;
}

/// The generated type of a method's request.
pub trait Described: Message + Default {
    /// `None` for a read.
    const SCHEMA: Option<&Schema>;
}

impl<T: Described> Incoming for T {
    fn read(bytes: &[u8]) -> Result<Self, Unreadable> {
        let request = Self::decode(bytes)?;
        Self::SCHEMA.map_or(Ok(()), |schema| schema.check(bytes))?;
        Ok(request)
    }
}

#[derive(Debug, thiserror::Error)]
pub enum Unreadable {
    #[error(transparent)]
    Malformed(#[from] DecodeError),
    #[error(transparent)]
    Unknown(#[from] Unknown),
}

impl From<Unreadable> for Status {
    fn from(unreadable: Unreadable) -> Self {
        match unreadable {
            // As from tonic's own decoder.
            Unreadable::Malformed(why) => Self::internal(why.to_string()),
            Unreadable::Unknown(unknown) => status::refusal(&unknown.refusal()),
        }
    }
}

/// A field or an enum value that this release does not know.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{member}")]
pub struct Unknown {
    /// Its place in the request, such as `amount.9`. A field's number stands for its name.
    path: String,
    member: Member,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
enum Member {
    #[error(
        "this gateway does not know field {1} of {0}; upgrade the gateway, or leave the field out"
    )]
    Field(&'static str, u32),
    #[error(
        "this gateway does not know value {1} of {0}; upgrade the gateway, or use another value"
    )]
    Value(&'static str, i64),
}

impl Unknown {
    #[cold]
    #[must_use]
    pub fn refusal(&self) -> Refusal {
        Refusal::field(self.path.clone(), self.to_string())
    }

    #[cold]
    fn within(self, field: &Field) -> Self {
        Self { path: format!("{}.{}", field.name, self.path), ..self }
    }
}

/// The fields of a message.
#[derive(Debug)]
pub struct Schema {
    name: &'static str,
    fields: &'static [Field],
}

#[derive(Debug)]
struct Field {
    number: u32,
    name: &'static str,
    content: Content,
}

#[derive(Debug)]
enum Content {
    Scalar,
    Enum {
        name: &'static str,
        values: &'static [i32],
    },
    /// A message, or the entry of a map.
    Message(&'static Schema),
    /// An item of a batch, which is left to [`UnknownItems`].
    Items(&'static Schema),
}

impl Schema {
    /// Finds the first unknown member, at any depth. The bytes must have been decoded, because this stops at a malformed field.
    pub(crate) fn check(&self, mut bytes: &[u8]) -> Result<(), Unknown> {
        while let Some((field, value)) = self.next_field(&mut bytes)? {
            match field.content {
                Content::Scalar | Content::Items(_) => {}
                Content::Message(schema) => schema.check(value).map_err(|it| it.within(field))?,
                Content::Enum { name, values } => {
                    let is_known = |sent| i32::try_from(sent).is_ok_and(|it| values.contains(&it));
                    if let Some(sent) = varints(value).find(|sent| !is_known(*sent)) {
                        let member = Member::Value(name, sent);
                        return Err(Unknown { path: field.name.to_owned(), member });
                    }
                }
            }
        }
        Ok(())
    }

    /// Consumes a field, and returns it with its value.
    #[inline]
    fn next_field<'a>(
        &self,
        bytes: &mut &'a [u8],
    ) -> Result<Option<(&'static Field, &'a [u8])>, Unknown> {
        if bytes.is_empty() {
            return Ok(None);
        }
        let Ok((number, wire_type)) = decode_key(bytes) else { return Ok(None) };
        let Some(field) = self.fields.iter().find(|field| field.number == number) else {
            let member = Member::Field(self.name, number);
            return Err(Unknown { path: number.to_string(), member });
        };
        // prost reads the entry of a map as length-delimited, whatever its key says.
        let is_message = matches!(field.content, Content::Message(_));
        let wire_type = if is_message { WireType::LengthDelimited } else { wire_type };
        Ok(take_value(wire_type, bytes).map(|value| (field, value)))
    }
}

/// Consumes a field's value, and returns it without its length.
#[inline]
pub(crate) fn take_value<'a>(wire_type: WireType, bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = match wire_type {
        WireType::Varint => bytes.iter().position(|byte| *byte < 0x80)?.checked_add(1)?,
        WireType::LengthDelimited => usize::try_from(decode_varint(bytes).ok()?).ok()?,
        WireType::ThirtyTwoBit => 4,
        WireType::SixtyFourBit => 8,
        WireType::StartGroup | WireType::EndGroup => return None,
    };
    bytes.split_off(..length)
}

/// The numbers of a single or a packed value.
fn varints(mut value: &[u8]) -> impl Iterator<Item = i64> {
    std::iter::from_fn(move || {
        (!value.is_empty()).then(|| decode_varint(&mut value).ok())?.map(u64::cast_signed)
    })
}

/// The items of a batch that have something unknown, with their places. It reaches the batch's method as a request extension.
#[derive(Clone, Debug, Default)]
pub struct UnknownItems(Vec<(usize, Unknown)>);

impl UnknownItems {
    /// `None` if there are none.
    pub(crate) fn find(batch: &Schema, mut bytes: &[u8]) -> Option<Self> {
        batch.fields.iter().find(|field| matches!(field.content, Content::Items(_)))?;
        let fields = std::iter::from_fn(|| batch.next_field(&mut bytes).ok()?);
        let checked = fields.filter_map(|(field, value)| {
            if let Content::Items(item) = field.content { Some(item.check(value)) } else { None }
        });
        let found = checked.enumerate().filter_map(|(place, it)| Some((place, it.err()?)));
        Some(Self(found.collect())).filter(|found| !found.0.is_empty())
    }

    /// Empties these items of a call. The method then refuses them, and every outcome keeps its place.
    #[must_use]
    pub fn take<T, I: Default>(call: &mut Request<T>, items: fn(&mut T) -> &mut Vec<I>) -> Self {
        let unknown: Self = call.extensions_mut().remove().unwrap_or_default();
        let items = items(call.get_mut());
        for (place, _) in &unknown.0 {
            *items.get_mut(*place).expect("both were read from the same bytes") = I::default();
        }
        unknown
    }

    /// Gives the emptied items the true reason for their refusal.
    pub fn explain(self, outcomes: &mut [v1::Outcome]) {
        for (place, unknown) in self.0 {
            *outcomes.get_mut(place).expect("every item has an outcome") =
                v1::Outcome::from(&status::refusal(&unknown.refusal()));
        }
    }
}

#[allow(non_upper_case_globals, reason = "generated")]
pub(crate) mod schemas {
    use super::{Content, Described, Field, Schema};
    use crate::proto::v1;

    include!(concat!(env!("OUT_DIR"), "/schemas.rs"));
}
