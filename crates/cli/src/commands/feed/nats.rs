//! `paycore feed nats`: publishes the feed to a JetStream stream, and keeps no state outside NATS.
//!
//! After any error the command starts again from what NATS has now, as a restart would.

mod checkpoint;
mod connection;
mod interruption;
mod publisher;

use std::time::Duration;

use app::exit::Failure;
use backon::{BackoffBuilder, ExponentialBuilder};
use serde_json::json;
use wire::lists::FeedPart;

use self::connection::{Connection, Servers};
use self::interruption::Interruption;
use self::publisher::Publisher;
use super::Selection;
use crate::commands::api_view::View;
use crate::commands::context::CliContext;

/// The pauses after errors. They start again once something has been published.
const PAUSES: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(200))
    .with_max_delay(PAUSE_MAX)
    .without_max_times();
const PAUSE_MAX: Duration = Duration::from_secs(10);

/// Publish the tenant's events to NATS JetStream until interrupted
///
/// Each event is published as a CloudEvent to PREFIX.SUBJECT.CHANGE, such as paycore.charge.paid, with its id as Nats-Msg-Id.
/// A restart resumes after the last published event; --since and --cursor set only where a new stream starts. The feed publishes only
/// directly after its own last message. Each part of a divided feed needs a --stream and a --subject of its own.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore feed nats --nats-url nats://127.0.0.1:4222")]
pub(super) struct Args {
    #[command(flatten)]
    servers: Servers,
    /// The stream, which is created if it is missing
    #[arg(long, value_name = "NAME", default_value = "PAYCORE", value_parser = name)]
    stream: String,
    /// The first token of every subject
    #[arg(long, value_name = "PREFIX", default_value = "paycore", value_parser = name)]
    subject: String,
    /// Start after this cursor, and publish only its part of the feed; a part needs it at every start
    #[arg(long, value_name = "CURSOR", conflicts_with = "since", value_parser = cursor)]
    cursor: Option<String>,
    /// Also publish memos, metadata and reasons, which an erasure cannot remove from NATS
    #[arg(long)]
    with_text: bool,
    /// Print the cursor at which the stream ends, and publish nothing; stop its feed first
    #[arg(long)]
    show_cursor: bool,
    #[command(flatten)]
    selection: Selection,
}

impl Args {
    fn part(&self) -> FeedPart {
        self.cursor.as_deref().and_then(FeedPart::of).unwrap_or(FeedPart::WHOLE)
    }
}

fn name(text: &str) -> Result<String, &'static str> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    let is_name = (1..=64).contains(&text.len()) && text.bytes().all(is_allowed);
    is_name.then(|| text.to_owned()).ok_or("use 1 to 64 letters, digits, `-` or `_`")
}

fn cursor(text: &str) -> Result<String, &'static str> {
    FeedPart::of(text).map(|_| text.to_owned()).ok_or("use a cursor from `paycore feed divide`")
}

pub(super) async fn run(args: &Args, context: &CliContext<'_>) -> Result<(), Failure> {
    if args.show_cursor {
        return Box::pin(show_cursor(args, context)).await;
    }
    let (stream, subject, screen) = (&args.stream, &args.subject, context.screen());
    let client = context.connect().await?;
    let mut nats = Connection::open(&args.servers).await?;
    let (mut pauses, mut has_started) = (PAUSES.build(), false);
    loop {
        let result: Result<(), Interruption> = Box::pin(async {
            let mut publisher = Publisher::open(args, nats.jetstream(&args.servers).await?).await?;
            if !std::mem::replace(&mut has_started, true) {
                screen.say(format_args!("publishing {subject}.> to stream {stream}"));
            }
            let result = publisher.run(&client, screen).await;
            if publisher.has_worked {
                pauses = PAUSES.build();
            }
            result
        })
        .await;
        nats.check_permissions()?;
        let pause = pauses.next().unwrap_or(PAUSE_MAX);
        match result {
            Err(Interruption::Temporary(why)) if has_started => {
                screen.warn(format_args!("{why}; resuming in {pause:.1?}"));
            }
            result => return result.map_err(Failure::from),
        }
        tokio::time::sleep(pause).await;
    }
}

async fn show_cursor(args: &Args, context: &CliContext<'_>) -> Result<(), Failure> {
    let jetstream = Connection::open(&args.servers).await?.jetstream(&args.servers).await?;
    let stream = &args.stream;
    // A publisher would create a stream that is missing.
    if let Err(why) = jetstream.get_stream(stream).await {
        return Err(Failure::config(format!("cannot open the NATS stream {stream}: {why}")));
    }
    let cursor = Publisher::open(args, jetstream).await?.cursor().await?.ok_or_else(|| {
        Failure::config(format!("the NATS stream {stream} has neither a message nor a checkpoint"))
    })?;
    context.screen().show(&View { json: json!({ "cursor": cursor }), text: cursor })
}
