//! A checkpoint pairs a stream sequence number with the feed's cursor at that point. It is kept in
//! a key-value bucket.
//!
//! The bucket outlives a deleted stream, so a checkpoint also records its stream's creation time.

use async_nats::jetstream::Context;
use async_nats::jetstream::message::PublishMessage;
use async_nats::jetstream::stream::{Config, DiscardPolicy, Info, RawMessageErrorKind, Stream};

use super::interruption::Interruption;

const BUCKET: &str = "paycore_feed";
const CREATED_HEADER: &str = "Paycore-Stream-Created";

pub(super) struct Checkpoint {
    jetstream: Context,
    bucket: Stream,
    subject: String,
    stream_created_ns: i128,
}

impl Checkpoint {
    /// Creates the bucket if it is missing.
    pub(super) async fn open(jetstream: Context, stream: &Info) -> Result<Self, Interruption> {
        let name = format!("KV_{BUCKET}");
        // `create_key_value` would create the same bucket, but fails on NATS 2.9.
        let config = Config {
            name: name.clone(),
            subjects: vec![format!("$KV.{BUCKET}.>")],
            max_messages_per_subject: 1,
            discard: DiscardPolicy::New,
            allow_rollup: true,
            deny_delete: true,
            num_replicas: stream.config.num_replicas,
            ..Default::default()
        };
        let bucket = jetstream.get_or_create_stream(config).await;
        Ok(Self {
            jetstream,
            bucket: bucket.map_err(|why| Interruption::of_open(&name, &why))?,
            subject: format!("$KV.{BUCKET}.{}", stream.config.name),
            stream_created_ns: stream.created.unix_timestamp_nanos(),
        })
    }

    pub(super) async fn save(&self, sequence: u64, cursor: &str) -> Result<(), Interruption> {
        let message = PublishMessage::build()
            .payload(format!("{sequence} {cursor}").into())
            .header(CREATED_HEADER, self.stream_created_ns.to_string().as_str());
        let saved =
            async { self.jetstream.send_publish(self.subject.clone(), message).await?.await };
        let bucket = &self.bucket.cached_info().config;
        saved.await.map(drop).map_err(|why| Interruption::of_publish(bucket, &why))
    }

    /// The saved sequence and cursor, unless they belong to an earlier stream with the same name.
    pub(super) async fn load(&self) -> Result<Option<(u64, String)>, Interruption> {
        let saved = match self.bucket.get_last_raw_message_by_subject(&self.subject).await {
            Ok(saved) => saved,
            Err(why) if why.kind() == RawMessageErrorKind::NoMessageFound => return Ok(None),
            Err(why) => return Err(Interruption::of_nats(why)),
        };
        let is_current = match saved.headers.get(CREATED_HEADER) {
            Some(created) => created.as_str() == self.stream_created_ns.to_string(),
            // Release 0.2.0 writes no header.
            None => saved.time.unix_timestamp_nanos() >= self.stream_created_ns,
        };
        let text = String::from_utf8_lossy(&saved.payload);
        let parts = text.split_once(' ').filter(|_| is_current);
        Ok(parts.and_then(|(sequence, cursor)| Some((sequence.parse().ok()?, cursor.to_owned()))))
    }
}
