//! `paycore feed nats`: publishes the feed to a JetStream stream, and keeps no state outside NATS.
//!
//! Each message carries the feed's cursor, so the stream's last message says exactly where to resume. Messages are pipelined,
//! and each names the sequence and id that it must follow: if one is lost, NATS refuses those behind it, and no gap opens.
//! A checkpoint in a key-value bucket takes over when retention has removed the last message.

use std::fmt::Display;
use std::path::PathBuf;
use std::time::Duration;

use async_nats::ConnectOptions;
use async_nats::jetstream::message::PublishMessage;
use async_nats::jetstream::stream::RawMessageErrorKind;
use async_nats::jetstream::{self, kv, stream};
use client::Client;
use client::feed::FeedItem;
use futures::StreamExt;
use url::Url;

use super::Selection;
use crate::commands::context::CliContext;
use app::exit::Failure;
use app::options::Connection;

/// Messages that await their acknowledgement.
const IN_FLIGHT_MAX: usize = 500;

/// The pause after an error doubles from the first value to the second.
const PAUSE_MIN: Duration = Duration::from_millis(200);
const PAUSE_MAX: Duration = Duration::from_secs(10);

/// The exit code for an unreachable NATS server, which is that of every temporary failure.
const TEMPORARY: u8 = 75;

const CURSOR_HEADER: &str = "Paycore-Cursor";
const BUCKET: &str = "paycore_feed";

/// Publish the tenant's events to NATS JetStream until interrupted
///
/// Each event is published as a CloudEvent to PREFIX.SUBJECT.CHANGE, such as paycore.charge.paid, with its id as Nats-Msg-Id.
/// A restart resumes after the last published event; --since applies only to a new stream. Run one feed for each stream, and let
/// nothing else publish there.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore feed nats --nats-url nats://127.0.0.1:4222")]
pub(super) struct Args {
    /// The NATS server, as nats://HOST:PORT or tls://HOST:PORT, with USER:PASSWORD@ or TOKEN@ if it needs them
    #[arg(long, value_name = "URL", env = "NATS_URL", hide_env_values = true)]
    nats_url: String,
    /// CA certificate of the NATS server [default: the system's]
    #[arg(long, value_name = "FILE")]
    nats_ca: Option<PathBuf>,
    /// The stream, which is created if it is missing
    #[arg(long, value_name = "NAME", default_value = "PAYCORE", value_parser = name)]
    stream: String,
    /// The first token of every subject
    #[arg(long, value_name = "PREFIX", default_value = "paycore", value_parser = name)]
    subject: String,
    #[command(flatten)]
    selection: Selection,
    #[command(flatten)]
    pub(super) reach: Connection,
}

fn name(text: &str) -> Result<String, &'static str> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    let is_name = (1..=64).contains(&text.len()) && text.bytes().all(is_allowed);
    is_name.then(|| text.to_owned()).ok_or("use 1 to 64 letters, digits, `-` or `_`")
}

/// Why publishing stopped.
enum Interruption {
    /// Starting again from the stream's last message may help.
    Temporary(String),
    Permanent(Failure),
}

fn from_nats(error: impl Display) -> Interruption {
    Interruption::Temporary(format!("NATS: {error}"))
}

pub(super) async fn run(args: &Args, context: &CliContext<'_>) -> Result<(), Failure> {
    let client = context.connect().await?;
    let mut publisher = Publisher::open(args).await?;
    let (stream, subject) = (&args.stream, &args.subject);
    context.screen().say(format_args!("publishing {subject}.> to stream {stream}"));
    let mut pause = PAUSE_MIN;
    loop {
        let before = publisher.acknowledged;
        let why = match publisher.publish(&client).await {
            Ok(()) => return Ok(()),
            Err(Interruption::Permanent(failure)) => return Err(failure),
            Err(Interruption::Temporary(why)) => why,
        };
        let has_advanced = publisher.acknowledged > before;
        pause = if has_advanced { PAUSE_MIN } else { pause.saturating_mul(2).min(PAUSE_MAX) };
        context.screen().warn(format_args!("{why}; resuming in {pause:?}"));
        tokio::time::sleep(pause).await;
    }
}

struct Publisher<'a> {
    args: &'a Args,
    jetstream: jetstream::Context,
    stream: stream::Stream,
    checkpoints: kv::Store,
    acknowledged: u64,
}

impl<'a> Publisher<'a> {
    /// Connects, and creates the stream and the bucket if they are missing.
    async fn open(args: &'a Args) -> Result<Self, Failure> {
        let jetstream = jetstream::new(connect(args).await?);
        let failed = |what: &str, why: &dyn Display| {
            Failure::new(TEMPORARY, format!("cannot open the NATS {what}: {why}"))
                .with_hint("the server needs JetStream: nats-server --jetstream")
        };
        let subjects = vec![format!("{}.>", args.subject)];
        let config = stream::Config { name: args.stream.clone(), subjects, ..Default::default() };
        let stream = jetstream.get_or_create_stream(config).await;
        let stream = stream.map_err(|why| failed("stream", &why))?;
        let bucket = bucket_stream(stream.cached_info().config.num_replicas);
        jetstream.get_or_create_stream(bucket).await.map_err(|why| failed("bucket", &why))?;
        let checkpoints = jetstream.get_key_value(BUCKET).await;
        let checkpoints = checkpoints.map_err(|why| failed("bucket", &why))?;
        Ok(Self { args, jetstream, stream, checkpoints, acknowledged: 0 })
    }

    /// Publishes from where the stream ends, until something fails.
    async fn publish(&mut self, client: &Client) -> Result<(), Interruption> {
        let mut sequence = self.stream.get_info().await.map_err(from_nats)?.state.last_sequence;
        let request = self.args.selection.request(self.cursor_at(sequence).await?);
        let mut batches = client.feed(request).ready_chunks(IN_FLIGHT_MAX);
        while let Some(batch) = batches.next().await {
            let batch = batch.into_iter().collect::<Result<Vec<_>, _>>().map_err(|error| {
                if error.is_retryable() {
                    Interruption::Temporary(format!("paycore: {error}"))
                } else {
                    Interruption::Permanent(error.into())
                }
            })?;
            sequence = self.publish_batch(&batch, sequence).await?;
        }
        Ok(())
    }

    /// Publishes behind a sequence, and returns the stream's new last one.
    async fn publish_batch(&mut self, batch: &[FeedItem], last: u64) -> Result<u64, Interruption> {
        let (mut acks, mut sequence, mut previous) = (Vec::new(), last, None);
        for FeedItem { event, cursor } in batch {
            let Some(event) = event else { continue };
            let body = serde_json::to_vec(&transcode::Json::of(event)).map_err(from_nats)?;
            let mut message = PublishMessage::build()
                .payload(body.into())
                .header("Content-Type", "application/cloudevents+json")
                .header(CURSOR_HEADER, cursor.as_str())
                .message_id(&event.id)
                .expected_last_sequence(sequence);
            if let Some(previous) = previous.replace(&event.id) {
                message = message.expected_last_message_id(previous);
            }
            let kind = event.r#type.trim_start_matches("paycore.").trim_end_matches(".v1");
            let sent =
                self.jetstream.send_publish(format!("{}.{kind}", self.args.subject), message);
            acks.push((sent.await.map_err(from_nats)?, cursor));
            sequence = sequence.saturating_add(1);
        }
        for (ack, cursor) in acks {
            let ack = ack.await.map_err(from_nats)?;
            self.acknowledged = self.acknowledged.saturating_add(1);
            if ack.duplicate {
                // It took no sequence, so NATS refuses the rest of the batch.
                self.save(ack.sequence, cursor).await?;
                return Err(from_nats("the stream already had an event"));
            }
        }
        if let Some(item) = batch.last() {
            self.save(sequence, &item.cursor).await?;
        }
        Ok(sequence)
    }

    async fn save(&self, sequence: u64, cursor: &str) -> Result<(), Interruption> {
        let value = format!("{sequence} {cursor}");
        self.checkpoints.put(&self.args.stream, value.into()).await.map(drop).map_err(from_nats)
    }

    /// The cursor that belongs to the stream's last sequence. An empty, new stream starts afresh.
    async fn cursor_at(&self, last: u64) -> Result<Option<String>, Interruption> {
        let saved = self.checkpoints.get(&self.args.stream).await.map_err(from_nats)?;
        let saved = saved.and_then(|bytes| {
            let (sequence, cursor) = str::from_utf8(&bytes).ok()?.split_once(' ')?;
            Some((sequence.parse::<u64>().ok()?, cursor.to_owned()))
        });
        // A checkpoint ahead of the stream is from before the stream was deleted, or lost its tail.
        let saved = saved.filter(|(sequence, _)| *sequence <= last);
        if last == 0 || saved.as_ref().is_some_and(|(sequence, _)| *sequence == last) {
            return Ok(saved.map(|(_, cursor)| cursor));
        }
        match self.stream.get_raw_message(last).await {
            Ok(message) => match message.headers.get(CURSOR_HEADER) {
                Some(cursor) => Ok(Some(cursor.as_str().to_owned())),
                None => Err(Interruption::Permanent(
                    Failure::usage(format!("message {last} of the stream is not from a feed"))
                        .with_hint("give the feed a stream of its own with --stream and --subject"),
                )),
            },
            Err(why) if why.kind() == RawMessageErrorKind::NoMessageFound => {
                Ok(saved.map(|(_, cursor)| cursor))
            }
            Err(why) => Err(from_nats(why)),
        }
    }
}

/// The stream behind the key-value bucket. `create_key_value` would make the same, but fails on NATS 2.9.
fn bucket_stream(num_replicas: usize) -> stream::Config {
    stream::Config {
        name: format!("KV_{BUCKET}"),
        subjects: vec![format!("$KV.{BUCKET}.>")],
        max_messages_per_subject: 1,
        discard: stream::DiscardPolicy::New,
        allow_rollup: true,
        deny_delete: true,
        num_replicas,
        ..Default::default()
    }
}

async fn connect(args: &Args) -> Result<async_nats::Client, Failure> {
    // The error does not repeat the URL, which may hold a password.
    let url = Url::parse(&args.nats_url).ok();
    let url = url.filter(|url| matches!(url.scheme(), "nats" | "tls") && url.has_host());
    let url = url.ok_or_else(|| {
        Failure::usage("--nats-url is not a NATS URL").with_hint("write nats://127.0.0.1:4222")
    })?;
    let decode = |text: &str| percent_encoding::percent_decode_str(text).decode_utf8_lossy().into();
    let mut options = match (url.username(), url.password()) {
        ("", _) => ConnectOptions::new(),
        (token, None) => ConnectOptions::with_token(decode(token)),
        (user, Some(password)) => {
            ConnectOptions::with_user_and_password(decode(user), decode(password))
        }
    };
    if let Some(ca) = &args.nats_ca {
        options = options.add_root_certificates(ca.clone()).require_tls(true);
    }
    options.name("paycore feed").connect(url.as_str()).await.map_err(|why| {
        let host = url.host_str().unwrap_or_default();
        Failure::new(TEMPORARY, format!("cannot connect to NATS at {host}: {why}"))
    })
}
