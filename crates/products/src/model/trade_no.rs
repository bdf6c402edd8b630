//! A merchant's own number for an order: its characters, and its place in terms and events.

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

use crate::stored::{Version2, has_more};

/// Whether a text can be a merchant's order number 商户订单号: 1 to 32 letters, digits and `_-|*`.
#[must_use]
pub fn is_trade_no(text: &str) -> bool {
    is_number(text, 32)
}

/// None of these characters needs quoting in CSV.
pub(crate) fn is_number(text: &str, bytes_max: usize) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_-|*".contains(&byte);
    (1..=bytes_max).contains(&text.len()) && text.bytes().all(is_allowed)
}

/// What follows terms or an event: the order number, and then the version byte and a value if there
/// is one. It borrows the number, so that a payment copies none.
pub(crate) struct Numbered<'a, T>(pub(crate) &'a str, pub(crate) Option<T>);

impl<T: Encode> Encode for Numbered<'_, T> {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        match self {
            Self("", None) => Ok(()),
            Self(number, None) => number.encode(encoder),
            Self(number, Some(value)) => (number, Version2, value).encode(encoder),
        }
    }
}

pub(crate) fn decode_numbered<D: Decoder, T: Decode<D::Context>>(
    decoder: &mut D,
) -> Result<(String, Option<T>), DecodeError> {
    if !has_more(decoder) {
        return Ok((String::new(), None));
    }
    let number = String::decode(decoder)?;
    if !has_more(decoder) {
        return Ok((number, None));
    }
    let (Version2, value) = Decode::decode(decoder)?;
    Ok((number, Some(value)))
}
