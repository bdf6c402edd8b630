//! The feed's messages as a gateway sends them. Their events stay as the nodes encoded them.

use bytes::Bytes;
use prost::Message;

/// A [`FeedItem`](crate::proto::v1::FeedItem).
#[derive(Clone, PartialEq, Eq, Message)]
pub struct EncodedItem {
    #[prost(bytes = "bytes", optional, tag = "1")]
    pub event: Option<Bytes>,
    #[prost(string, tag = "2")]
    pub cursor: String,
}

/// A [`FeedBatch`](crate::proto::v1::FeedBatch).
#[derive(Clone, PartialEq, Eq, Message)]
pub struct EncodedBatch {
    #[prost(bytes = "bytes", repeated, tag = "1")]
    pub events: Vec<Bytes>,
    #[prost(string, tag = "2")]
    pub cursor: String,
}

#[derive(Message)]
struct EventType {
    #[prost(string, tag = "2")]
    name: String,
}

/// The `type` of an encoded [`Event`](crate::proto::v1::Event). `None` if the event is malformed.
#[must_use]
pub fn event_type(event: &[u8]) -> Option<String> {
    EventType::decode(event).ok().map(|it| it.name)
}
