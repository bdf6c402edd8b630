//! The bytes of a charge, of its terms and of its events.

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

use super::{Body, NewCharge};
use crate::event::WholeEvent;
use crate::stored::{self, Version2, has_more, layout};

layout! {
    Body { terms, until, paid, fee_taken, partners }
    then { out_trade_no }
    then { funded }
    then Version2(has_details) { ttl_ms, paid_at, deposit, lender }
    then { transfers }
    numbered { 2: bill, 1: is_unannounced }
}

/// Reads one field of a stored body. It must stay last in the layout: then an ordinary charge, which
/// is listed at each of its steps, need not be decoded.
pub(super) fn is_unannounced(body: &[u8]) -> bool {
    body.ends_with(&[1, u8::from(true)]) && Body::read(body).is_unannounced
}

/// What follows terms or an event: the order number, and then the version byte and a value if there
/// is one. It borrows the number, so that a payment copies none.
pub(super) struct Numbered<'a, T>(pub(super) &'a str, pub(super) Option<T>);

impl<T: Encode> Encode for Numbered<'_, T> {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        match self {
            Self("", None) => Ok(()),
            Self(number, None) => number.encode(encoder),
            Self(number, Some(value)) => (number, Version2, value).encode(encoder),
        }
    }
}

fn decode_numbered<D: Decoder, T: Decode<D::Context>>(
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

impl Encode for NewCharge {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        (self.terms, Numbered(&self.out_trade_no, self.ttl_ms)).encode(encoder)?;
        stored::encode_numbered(1, &self.bill, encoder)
    }
}

impl<C> Decode<C> for NewCharge {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let terms = Decode::decode(decoder)?;
        let (out_trade_no, ttl_ms) = decode_numbered(decoder)?;
        Ok(Self { terms, out_trade_no, ttl_ms, bill: stored::decode_numbered(1, decoder)? })
    }
}

impl Encode for WholeEvent {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        (self.kind, Numbered(&self.number, self.details.as_ref())).encode(encoder)
    }
}

impl<C> Decode<C> for WholeEvent {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let kind = Decode::decode(decoder)?;
        let (number, details) = decode_numbered(decoder)?;
        Ok(Self { kind, number, details })
    }
}
