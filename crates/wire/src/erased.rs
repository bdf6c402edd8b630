//! Unary gRPC calls on encoded bytes.
//!
//! tonic's framing, limits and trailers are generic in the message types, so they would be compiled once for each method, in each
//! crate that calls or serves it. The build script routes the public package's unary methods through this module. tonic then
//! sees one message type, at the price of one copy. The gateway's busiest servers and the cluster's own calls keep their types.

use bytes::{Buf, BufMut, Bytes};
use futures::future::{BoxFuture, ready};
use prost::encoding::{DecodeContext, WireType};
use prost::{DecodeError, Message};
use tonic::server::UnaryService;
use tonic::{Request, Response, Status};

use crate::additions::FindAdditions;
use crate::proto::v1;
use crate::strict::{Described, Incoming, UnknownItems};

/// The request type of a public unary method, which identifies that method. The build script
/// implements this trait from the protos.
pub trait Unary: Message + FindAdditions {
    type Response: Message + Default + Clone;
    /// The method's gRPC path.
    const PATH: &str;
}

/// Like [`Unary`], for a method that answers with a stream.
pub trait Streamed: Message + FindAdditions {
    type Response: Message + Default + 'static;
    /// The method's gRPC path.
    const PATH: &str;
}

include!(concat!(env!("OUT_DIR"), "/methods.rs"));

/// Any message, encoded.
#[derive(Clone, Debug, Default)]
pub struct Encoded(pub(crate) Bytes);

impl Encoded {
    pub fn of(message: &impl Message) -> Self {
        Self(message.encode_to_vec().into())
    }

    /// Decodes the message, with the same error as tonic's own decoder.
    pub fn read<T: Message + Default>(&self) -> Result<T, Status> {
        T::decode(&*self.0).map_err(|why| Status::internal(why.to_string()))
    }
}

impl From<Vec<u8>> for Encoded {
    fn from(bytes: Vec<u8>) -> Self {
        Self(bytes.into())
    }
}

impl Message for Encoded {
    fn encode_raw(&self, buffer: &mut impl BufMut) {
        buffer.put_slice(&self.0);
    }

    fn encoded_len(&self) -> usize {
        self.0.len()
    }

    fn merge(&mut self, mut buffer: impl Buf) -> Result<(), DecodeError> {
        self.0 = buffer.copy_to_bytes(buffer.remaining());
        Ok(())
    }

    fn merge_field(
        &mut self,
        _: u32,
        _: WireType,
        _: &mut impl Buf,
        _: DecodeContext,
    ) -> Result<(), DecodeError> {
        unreachable!("`merge` takes the whole message, and no message has this type as a field")
    }

    fn clear(&mut self) {
        self.0.clear();
    }
}

type Reply = Result<Response<Encoded>, Status>;

pub(crate) fn request(request: Request<impl Message>) -> Request<Encoded> {
    request.map(|message| Encoded::of(&message))
}

pub(crate) fn response<T: Message + Default>(reply: Reply) -> Result<Response<T>, Status> {
    let (metadata, encoded, extensions) = reply?.into_parts();
    Ok(Response::from_parts(metadata, encoded.read()?, extensions))
}

/// A server's method.
pub(crate) struct Method(Box<dyn FnMut(Request<Encoded>) -> BoxFuture<'static, Reply> + Send>);

impl Method {
    pub(crate) fn of<T, S>(mut method: S) -> Self
    where
        T: Described,
        S: UnaryService<T, Response: Message, Future: Send + 'static> + Send + 'static,
    {
        Self(Box::new(move |request| {
            let (metadata, mut extensions, Encoded(bytes)) = request.into_parts();
            match T::read(&bytes) {
                Ok(message) => {
                    if let Some(items) = UnknownItems::find(T::SCHEMA, &bytes) {
                        extensions.insert(items);
                    }
                    encode_reply(method.call(Request::from_parts(metadata, extensions, message)))
                }
                Err(why) => Box::pin(ready(Err(why.into()))),
            }
        }))
    }
}

/// Methods with the same response type share one instance of this.
fn encode_reply<T: Message>(
    reply: impl Future<Output = Result<Response<T>, Status>> + Send + 'static,
) -> BoxFuture<'static, Reply> {
    Box::pin(async { Ok(reply.await?.map(|message| Encoded::of(&message))) })
}

impl UnaryService<Encoded> for Method {
    type Response = Encoded;
    type Future = BoxFuture<'static, Reply>;

    fn call(&mut self, request: Request<Encoded>) -> Self::Future {
        self.0(request)
    }
}
