//! Protobuf over gRPC, with the checks of [`strict`](crate::strict).

use std::marker::PhantomData;

use bytes::Buf;
use prost::Message;
use tonic::Status;
use tonic::codec::{BufferSettings, Codec, DecodeBuf, Decoder};
use tonic_prost::ProstEncoder;

use crate::status;
use crate::strict::{Incoming, Weighed};

/// The initial size of each of a call's two buffers: room for a transfer. With tonic's default of 8
/// KiB, a few hundred open calls evict everything else from the CPU caches.
const BUFFER_BYTES: usize = 256;

/// A stream's messages are buffered up to this size before they are sent, as in tonic's default.
const GATHER_BYTES: usize = 32 << 10;

/// A gateway's codec, with small initial buffers. It encodes `T` and decodes `U`.
#[derive(Debug)]
pub(crate) struct SmallCodec<T, U>(PhantomData<(T, U)>);

impl<T, U> Default for SmallCodec<T, U> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<T, U> Codec for SmallCodec<T, U>
where
    T: Message + Send + 'static,
    U: Incoming + Send + 'static,
{
    type Encode = T;
    type Decode = U;
    type Encoder = ProstEncoder<T>;
    type Decoder = RequestDecoder<U>;

    fn encoder(&mut self) -> Self::Encoder {
        ProstEncoder::new(BufferSettings::new(BUFFER_BYTES, GATHER_BYTES))
    }

    fn decoder(&mut self) -> Self::Decoder {
        RequestDecoder(PhantomData)
    }
}

#[derive(Debug)]
pub(crate) struct RequestDecoder<U>(PhantomData<U>);

impl<U: Incoming> Decoder for RequestDecoder<U> {
    type Item = U;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<U>, Status> {
        let length = buffer.remaining();
        let request = U::read(buffer.chunk().get(..length).expect("tonic's buffer is contiguous"));
        buffer.advance(length);
        Ok(Some(request?))
    }

    fn buffer_settings(&self) -> BufferSettings {
        BufferSettings::new(BUFFER_BYTES, GATHER_BYTES)
    }
}

/// The codec of calls to nodes. It is tonic's own, except that it weighs a message's lists first.
#[derive(Debug)]
pub(crate) struct WeighingCodec<T, U>(PhantomData<(T, U)>);

impl<T, U> Default for WeighingCodec<T, U> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<T: Message + 'static, U: Weighed + 'static> Codec for WeighingCodec<T, U> {
    type Encode = T;
    type Decode = U;
    type Encoder = ProstEncoder<T>;
    type Decoder = WeighingDecoder<U>;

    fn encoder(&mut self) -> Self::Encoder {
        ProstEncoder::new(BufferSettings::default())
    }

    fn decoder(&mut self) -> Self::Decoder {
        WeighingDecoder(PhantomData)
    }
}

#[derive(Debug)]
pub(crate) struct WeighingDecoder<U>(PhantomData<U>);

impl<U: Weighed> Decoder for WeighingDecoder<U> {
    type Item = U;
    type Error = Status;

    /// Decodes from the buffer itself, so that `Bytes` fields share it.
    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<U>, Status> {
        U::weigh(buffer.chunk()).map_err(|refusal| status::refusal(&refusal))?;
        U::decode(buffer).map(Some).map_err(|why| Status::internal(why.to_string()))
    }
}
