//! An envelope that is encoded once and shown to many callers.

use std::sync::Arc;

use bytes::{Buf, BufMut};
use ledger::{Annotation, Order, Time};
use prost::encoding::{DecodeContext, WireType, message};
use prost::{DecodeError, Message};

use crate::convert;
use crate::proto::v1;

/// The number of `Envelope.position`.
const POSITION: u32 = 10;

/// An encoded [`v1::Envelope`]. Clones share the bytes.
#[derive(Clone, Debug)]
pub struct EnvelopeView {
    /// Every field but the position.
    fields: Arc<[u8]>,
    pub position: v1::Position,
    /// Whether the envelope has ended, so that the view is also true at every later position.
    pub is_final: bool,
}

impl EnvelopeView {
    #[must_use]
    pub fn new(order: &Order, annotation: &Annotation, now: Time, position: v1::Position) -> Self {
        let (greeting, metadata) = convert::annotation_fields(annotation);
        let shown = v1::Envelope { greeting, metadata, ..convert::envelope(order, now, position) };
        // A read that waited for the disk can find an order that is newer than its position.
        Self::of(shown, order.ended_at.is_some_and(|ended| ended <= now))
    }

    #[must_use]
    pub fn of(mut envelope: v1::Envelope, is_final: bool) -> Self {
        let position = envelope.position.take().unwrap_or_default();
        Self { fields: envelope.encode_to_vec().into(), position, is_final }
    }

    /// The size of the shared bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.fields.len()
    }

    #[must_use]
    pub fn to_message(&self) -> v1::Envelope {
        let fields = v1::Envelope::decode(&*self.fields).expect("`of` encoded an envelope");
        v1::Envelope { position: Some(self.position), ..fields }
    }
}

impl Message for EnvelopeView {
    fn encode_raw(&self, buffer: &mut impl BufMut) {
        buffer.put_slice(&self.fields);
        message::encode(POSITION, &self.position, buffer);
    }

    fn encoded_len(&self) -> usize {
        self.fields.len().saturating_add(message::encoded_len(POSITION, &self.position))
    }

    fn merge_field(
        &mut self,
        _: u32,
        _: WireType,
        _: &mut impl Buf,
        _: DecodeContext,
    ) -> Result<(), DecodeError> {
        unreachable!("a gateway only encodes views")
    }

    fn clear(&mut self) {
        unreachable!("a gateway only encodes views")
    }
}
