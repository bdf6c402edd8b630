//! Protobuf's wire format. A message is a row of records, and each has a field's number and one value.

use prost::encoding::{WireType, decode_varint, encode_key, encode_varint};

/// The field numbers in the entry of a map.
pub(crate) const ENTRY_KEY: u32 = 1;
pub(crate) const ENTRY_VALUE: u32 = 2;

/// Bytes that are not a message of their type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a message does not fit its descriptor")]
pub struct Malformed;

/// A record's value, before its field gives it a type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Raw<'a> {
    Number(u64),
    /// A text, bytes, a message, or a packed list of numbers.
    Bytes(&'a [u8]),
}

impl<'a> Raw<'a> {
    pub(crate) const fn number(self) -> Result<u64, Malformed> {
        if let Self::Number(number) = self { Ok(number) } else { Err(Malformed) }
    }

    pub(crate) const fn bytes(self) -> Result<&'a [u8], Malformed> {
        if let Self::Bytes(bytes) = self { Ok(bytes) } else { Err(Malformed) }
    }

    pub(crate) fn text(self) -> Result<&'a str, Malformed> {
        str::from_utf8(self.bytes()?).map_err(|_| Malformed)
    }

    /// Consumes one value.
    #[inline(always)]
    pub(crate) fn take(wire_type: WireType, bytes: &mut &'a [u8]) -> Result<Self, Malformed> {
        let raw = match wire_type {
            WireType::Varint => take_varint(bytes).map(Self::Number),
            WireType::LengthDelimited => {
                let length = take_varint(bytes).and_then(|it| usize::try_from(it).ok());
                length.and_then(|length| bytes.split_off(..length)).map(Self::Bytes)
            }
            WireType::ThirtyTwoBit => {
                take_array(bytes).map(|it| Self::Number(u32::from_le_bytes(it).into()))
            }
            WireType::SixtyFourBit => take_array(bytes).map(u64::from_le_bytes).map(Self::Number),
            WireType::StartGroup | WireType::EndGroup => None,
        };
        raw.ok_or(Malformed)
    }
}

/// Nearly every key and length is one byte.
#[inline(always)]
fn take_varint(bytes: &mut &[u8]) -> Option<u64> {
    let [small @ ..0x80, rest @ ..] = *bytes else { return decode_varint(bytes).ok() };
    *bytes = rest;
    Some((*small).into())
}

fn take_array<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}

/// A message's records, as field numbers and values. The caller must stop at an error.
pub(crate) const fn records(bytes: &[u8]) -> Records<'_> {
    Records(bytes)
}

pub(crate) struct Records<'a>(&'a [u8]);

impl<'a> Iterator for Records<'a> {
    type Item = Result<(u32, Raw<'a>), Malformed>;

    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        if self.0.is_empty() { None } else { Some(take_record(&mut self.0)) }
    }
}

#[inline(always)]
fn take_record<'a>(bytes: &mut &'a [u8]) -> Result<(u32, Raw<'a>), Malformed> {
    let key = take_varint(bytes).ok_or(Malformed)?;
    let number = u32::try_from(key >> 3).map_err(|_| Malformed)?;
    let wire_type = WireType::try_from(key & 7).map_err(|_| Malformed)?;
    Ok((number, Raw::take(wire_type, bytes)?))
}

/// The values of one field, in order. They end where the bytes are malformed.
pub(crate) fn values(bytes: &[u8], number: u32) -> impl Iterator<Item = Raw<'_>> {
    let records = records(bytes).map_while(Result::ok);
    records.filter_map(move |(found, raw)| (found == number).then_some(raw))
}

pub(crate) fn put_number(number: u32, wire_type: WireType, value: u64, to: &mut Vec<u8>) {
    encode_key(number, wire_type, to);
    match wire_type {
        WireType::ThirtyTwoBit => to.extend(value.to_le_bytes().into_iter().take(4)),
        WireType::SixtyFourBit => to.extend(value.to_le_bytes()),
        _ => encode_varint(value, to),
    }
}

pub(crate) fn put_bytes(number: u32, bytes: &[u8], to: &mut Vec<u8>) {
    encode_key(number, WireType::LengthDelimited, to);
    encode_varint(bytes.len() as u64, to);
    to.extend_from_slice(bytes);
}

/// A nested message whose length is not known yet.
#[must_use]
pub(crate) struct Nested {
    length_at: usize,
}

impl Nested {
    /// Leaves one byte for the length, which is enough for most messages.
    pub(crate) fn open(number: u32, to: &mut Vec<u8>) -> Self {
        encode_key(number, WireType::LengthDelimited, to);
        let length_at = to.len();
        to.push(0);
        Self { length_at }
    }

    pub(crate) fn close(self, to: &mut Vec<u8>) {
        let Some([first, message @ ..]) = to.get_mut(self.length_at..) else {
            unreachable!("`open` left a byte there")
        };
        if let Ok(length @ ..0x80) = u8::try_from(message.len()) {
            *first = length;
        } else {
            let mut length = Vec::new();
            encode_varint(message.len() as u64, &mut length);
            to.splice(self.length_at..=self.length_at, length);
        }
    }
}
