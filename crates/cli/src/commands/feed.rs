//! `paycore feed`: all events of a tenant.

mod divide;
mod nats;
mod webhook;

use clap::Subcommand;
use client::feed::{FeedItem, WatchFeedRequest};
use futures::TryStreamExt;
use jiff::Timestamp;
use serde_json::json;

use super::api_view::{View, field, id, money};
use super::context::{CliContext, interrupted};
use app::Invocation;
use app::exit::Failure;

/// Follow all events of a tenant, or send them to NATS or a webhook
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Watch(Watch),
    Divide(divide::Args),
    Nats(nats::Args),
    Webhook(webhook::Args),
}

/// Stream the tenant's events until interrupted
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore feed watch --type 'charge.*' -o jsonl")]
struct Watch {
    /// Continue after this cursor, from `feed divide` or from beside an event in JSON output
    #[arg(long, value_name = "CURSOR", conflicts_with = "since")]
    cursor: Option<String>,
    #[command(flatten)]
    selection: Selection,
    /// Exit after this many events
    #[arg(long, value_name = "N")]
    count: Option<u64>,
}

#[derive(Debug, clap::Args)]
struct Selection {
    /// Start at this time, such as 2026-12-01T00:00:00+08:00 [default: from the first event]
    #[arg(long, value_name = "TIME")]
    since: Option<Timestamp>,
    /// Only events of this type, such as charge.paid or charge.*; may be repeated
    #[arg(long = "type", value_name = "TYPE")]
    types: Vec<String>,
}

impl Selection {
    fn request(&self, cursor: Option<String>) -> WatchFeedRequest {
        WatchFeedRequest {
            cursor: cursor.unwrap_or_default(),
            since_time: self.since.map(|time| app::system_time(time).into()),
            types: self.types.clone(),
        }
    }
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Watch(args) => until_interrupted(watch(args, &context)),
        Command::Divide(args) => app::block_on(divide::run(args, &context)),
        Command::Nats(args) => until_interrupted(nats::run(args, &context)),
        Command::Webhook(args) => webhook::run(args, &context),
    }
}

fn until_interrupted(work: impl Future<Output = Result<(), Failure>>) -> Result<(), Failure> {
    let work = Box::pin(work);
    app::block_on(async {
        tokio::select! {
            result = work => result,
            () = interrupted() => Ok(()),
        }
    })
}

async fn watch(args: &Watch, context: &CliContext<'_>) -> Result<(), Failure> {
    let mut feed = context.connect().await?.feed(args.selection.request(args.cursor.clone()));
    let mut left = args.count.unwrap_or(u64::MAX);
    while left > 0
        && let Some(FeedItem { event, cursor }) = feed.try_next().await?
    {
        let Some(event) = event else { continue };
        let shown = transcode::to_json(&event);
        let kind = event.r#type.trim_start_matches("paycore.").trim_end_matches(".v1");
        let amount = money(event.amount.as_ref());
        let parts = [field(&shown, "time"), kind, id(&event.account), &amount, &event.id];
        let text = parts.into_iter().filter(|it| !it.is_empty()).collect::<Vec<_>>().join(" · ");
        let json = json!({ "event": shown, "cursor": cursor });
        context.screen().stream(&View { json, text })?;
        left = left.saturating_sub(1);
    }
    Ok(())
}
