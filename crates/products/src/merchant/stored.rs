//! The bytes of a charge, of its terms and of its events.

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

use super::{Body, NewCharge};
use crate::model::trade_no::{Numbered, decode_numbered};
use crate::stored::{self, Version2, layout};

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
