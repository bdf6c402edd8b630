//! The bytes of an event.

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

use super::kind::WholeEvent;
use crate::model::trade_no::{Numbered, decode_numbered};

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
