//! Walks a message's bytes without decoding them, to find what is unknown and to weigh the lists.

use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};

use crate::convert::Refusal;
use crate::limits::MESSAGE_BYTES_MAX;

/// The memory that lists may take for each byte of the size limit. The bytes themselves and their texts take two more.
const LIST_BYTES_PER_BYTE: usize = 6;

/// The lists of a shorter message cannot take much memory.
const WEIGHED_BYTES_MIN: usize = 1 << 10;

/// Far deeper than any message nests. Only a node's batch of reads could contain itself.
const DEPTH_MAX: u8 = 16;

/// The fields of a message.
#[derive(Debug)]
pub struct Schema {
    pub(super) name: &'static str,
    pub(super) fields: &'static [Field],
}

#[derive(Debug)]
pub(super) struct Field {
    pub(super) number: u32,
    pub(super) name: &'static str,
    /// The size of a decoded item if the field is a list or a map, and otherwise 0.
    pub(super) item_bytes: usize,
    pub(super) content: Content,
}

#[derive(Debug)]
pub(super) enum Content {
    Scalar,
    /// A list of numbers, which may be packed.
    Numbers,
    Enum {
        name: &'static str,
        values: &'static [i32],
    },
    /// A message, or the entry of a map.
    Message(&'static Schema),
    /// An item of a batch, whose unknown members are left to [`UnknownItems`](super::UnknownItems).
    Items(&'static Schema),
}

/// The memory that the rest of a message's lists may take.
#[derive(Debug)]
pub(crate) struct Budget(usize);

impl Budget {
    pub(super) const fn of(bytes_max: usize) -> Self {
        Self(bytes_max.saturating_mul(LIST_BYTES_PER_BYTE))
    }

    /// A list grows by doubling, so it may have room for twice its items.
    fn spend(&mut self, field: &Field, items: usize) -> Result<(), Box<Objection>> {
        let bytes = field.item_bytes.saturating_mul(items).saturating_mul(2);
        self.0 = self.0.checked_sub(bytes).ok_or_else(|| field.objection(Cause::TooManyItems))?;
        Ok(())
    }
}

impl Default for Budget {
    fn default() -> Self {
        Self::of(MESSAGE_BYTES_MAX)
    }
}

/// What is wrong with a request's bytes, and where.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Objection {
    /// The place in the request, such as `amount.9`. An unknown field's number stands for its name.
    path: String,
    pub(super) cause: Cause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Cause {
    #[error(
        "this gateway does not know field {1} of {0}; upgrade the gateway, or leave the field out"
    )]
    UnknownField(&'static str, u32),
    #[error(
        "this gateway does not know value {1} of {0}; upgrade the gateway, or use another value"
    )]
    UnknownValue(&'static str, i64),
    #[error("has too many items, together with the call's other lists; send fewer in one call")]
    TooManyItems,
    #[error("is nested more than {DEPTH_MAX} deep; send its parts side by side")]
    TooDeep,
}

impl Objection {
    #[cold]
    #[must_use]
    pub fn refusal(&self) -> Refusal {
        Refusal::field(self.path.clone(), self.cause.to_string())
    }
}

impl Field {
    #[cold]
    fn objection(&self, cause: Cause) -> Box<Objection> {
        Box::new(Objection { path: self.name.to_owned(), cause })
    }

    #[cold]
    fn around(&self, mut inner: Box<Objection>) -> Box<Objection> {
        inner.path = format!("{}.{}", self.name, inner.path);
        inner
    }

    #[inline(always)]
    fn take<'a>(&self, wire_type: WireType, bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
        // prost reads the entry of a map as length-delimited, whatever its key says.
        let is_message = matches!(self.content, Content::Message(_));
        take_value(if is_message { WireType::LengthDelimited } else { wire_type }, bytes)
    }
}

/// The first unknown member of a message, or else why it must not be decoded at all.
type Scanned = Result<Option<Box<Objection>>, Box<Objection>>;

impl Schema {
    /// Searches at any depth. It stops at a malformed field, where the decoder fails too.
    pub(crate) fn scan(&self, bytes: &[u8], budget: &mut Budget) -> Scanned {
        self.scan_within(bytes, budget, DEPTH_MAX)
    }

    /// Like [`Self::scan`], for a message that may have unknown members.
    pub(super) fn weigh(&self, bytes: &[u8], mut budget: Budget) -> Result<(), Refusal> {
        if bytes.len() < WEIGHED_BYTES_MIN || self.fields.is_empty() {
            return Ok(());
        }
        self.scan(bytes, &mut budget).map(drop).map_err(|objection| objection.refusal())
    }

    fn scan_within(&self, mut bytes: &[u8], budget: &mut Budget, depth: u8) -> Scanned {
        let mut unknown = None;
        while let Some((number, wire_type)) = take_key(&mut bytes) {
            let Some(field) = self.field(number) else {
                unknown = unknown.or_else(|| Some(self.unknown_field(number)));
                if skip_field(wire_type, number, &mut bytes, DecodeContext::default()).is_err() {
                    break;
                }
                continue;
            };
            let Some(value) = field.take(wire_type, &mut bytes) else { break };
            if field.item_bytes > 0 {
                let is_packed = matches!(field.content, Content::Numbers | Content::Enum { .. });
                budget.spend(field, if is_packed { value.len() } else { 1 })?;
            }
            match field.content {
                Content::Scalar | Content::Numbers => {}
                Content::Enum { name, values } => {
                    let is_known = |sent| i32::try_from(sent).is_ok_and(|it| values.contains(&it));
                    unknown = unknown.or_else(|| {
                        let sent = varints(value).find(|sent| !is_known(*sent))?;
                        Some(field.objection(Cause::UnknownValue(name, sent)))
                    });
                }
                Content::Message(schema) | Content::Items(schema) => {
                    let depth =
                        depth.checked_sub(1).ok_or_else(|| field.objection(Cause::TooDeep))?;
                    let inner =
                        schema.scan_within(value, budget, depth).map_err(|it| field.around(it))?;
                    if let (Some(inner), None, Content::Message(_)) =
                        (inner, &unknown, &field.content)
                    {
                        unknown = Some(field.around(inner));
                    }
                }
            }
        }
        Ok(unknown)
    }

    /// The items of a batch that has been decoded, each with its schema.
    pub(super) fn items<'a>(
        &'a self,
        bytes: &'a [u8],
    ) -> impl Iterator<Item = (&'static Self, &'a [u8])> {
        let is_batch = self.fields.iter().any(|field| matches!(field.content, Content::Items(_)));
        let mut bytes = if is_batch { bytes } else { &[] };
        let fields = std::iter::from_fn(move || {
            let (number, wire_type) = take_key(&mut bytes)?;
            let field = self.field(number)?;
            Some((field, field.take(wire_type, &mut bytes)?))
        });
        fields.filter_map(|(field, value)| {
            if let Content::Items(item) = field.content { Some((item, value)) } else { None }
        })
    }

    #[inline]
    fn field(&self, number: u32) -> Option<&'static Field> {
        // Most fields are numbered from 1, without gaps.
        let usual = self.fields.get((number as usize).wrapping_sub(1));
        let has_number = |field: &&Field| field.number == number;
        usual.filter(has_number).or_else(|| self.fields.iter().rfind(has_number))
    }

    #[cold]
    fn unknown_field(&self, number: u32) -> Box<Objection> {
        let cause = Cause::UnknownField(self.name, number);
        Box::new(Objection { path: number.to_string(), cause })
    }
}

/// Reads the key of a text or a number below field 16 directly, because nearly every key is one.
#[inline(always)]
fn take_key(bytes: &mut &[u8]) -> Option<(u32, WireType)> {
    let (key, rest) = bytes.split_first()?;
    let wire_type = match (key >> 3, key & 7) {
        (1..16, 0) => WireType::Varint,
        (1..16, 2) => WireType::LengthDelimited,
        _ => return decode_key(bytes).ok(),
    };
    *bytes = rest;
    Some(((key >> 3).into(), wire_type))
}

/// Consumes a field's value, and returns it without its length.
#[inline(always)]
pub(crate) fn take_value<'a>(wire_type: WireType, bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    if let (WireType::LengthDelimited, [length @ 0..0x80, rest @ ..]) = (wire_type, *bytes) {
        *bytes = rest;
        return bytes.split_off(..usize::from(*length));
    }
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
