//! Decodes parcels. It counts their items first, because an empty one takes two bytes to send, and up to 150 to hold.

use std::iter;

use bytes::Buf;
use prost::Message;
use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};
use tonic::Status;
use tonic::codec::{BufferSettings, Codec, DecodeBuf, Decoder};
use tonic_prost::ProstEncoder;

use super::proto::Parcel;

/// Maximum messages and bodies of a parcel. A sender counts six bytes for a body, so a full parcel has far fewer.
const ITEMS_MAX: usize = 512 << 10;

/// The field numbers of `Parcel.messages` and `Message.bodies`.
const MESSAGES: u32 = 2;
const BODIES: u32 = 5;

#[derive(Debug, Default)]
pub(crate) struct ParcelCodec(());

impl Codec for ParcelCodec {
    type Encode = Parcel;
    type Decode = Parcel;
    type Encoder = ProstEncoder<Parcel>;
    type Decoder = Self;

    fn encoder(&mut self) -> Self::Encoder {
        ProstEncoder::new(BufferSettings::default())
    }

    fn decoder(&mut self) -> Self {
        Self(())
    }
}

impl Decoder for ParcelCodec {
    type Item = Parcel;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Parcel>, Status> {
        if has_too_many_items(buffer.chunk()) {
            return Err(Status::invalid_argument("the parcel has too many messages or bodies"));
        }
        Parcel::decode(buffer).map(Some).map_err(|why| Status::internal(why.to_string()))
    }
}

fn has_too_many_items(parcel: &[u8]) -> bool {
    let messages = values(parcel, MESSAGES);
    let mut items = messages.flat_map(|message| iter::once(message).chain(values(message, BODIES)));
    parcel.len() / 2 > ITEMS_MAX && items.nth(ITEMS_MAX).is_some()
}

/// The values of a length-delimited field. They end at a malformed field, where the decoder fails too.
fn values(mut bytes: &[u8], wanted: u32) -> impl Iterator<Item = &[u8]> {
    iter::from_fn(move || {
        while !bytes.is_empty() {
            let (number, wire_type) = decode_key(&mut bytes).ok()?;
            if (number, wire_type) == (wanted, WireType::LengthDelimited) {
                let length = usize::try_from(decode_varint(&mut bytes).ok()?).ok()?;
                return bytes.split_off(..length);
            }
            skip_field(wire_type, number, &mut bytes, DecodeContext::default()).ok()?;
        }
        None
    })
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::super::proto;
    use super::*;

    #[test]
    fn a_parcel_has_no_more_items_than_a_sender_packs() {
        let is_refused = |messages, bodies| {
            let (head, bodies) = (vec![0; 200].into(), vec![Bytes::new(); bodies]);
            let messages = vec![proto::Message { head, bodies, ..Default::default() }; messages];
            has_too_many_items(&Parcel { greeting: None, messages }.encode_to_vec())
        };
        assert!(!is_refused(2, ITEMS_MAX / 2 - 1));
        assert!(is_refused(2, ITEMS_MAX / 2));
    }
}
