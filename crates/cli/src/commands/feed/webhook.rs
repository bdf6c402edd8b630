//! `paycore feed webhook`: manages the endpoint that receives a whole tenant's events.

use clap::Subcommand;
use client::feed::{
    EndpointHeader, ReplayTenantEventsRequest, SetTenantEndpointRequest, TenantEndpoint,
};
use jiff::Timestamp;
use serde_json::Value;

use crate::commands::api_view::{View, field};
use crate::commands::context::CliContext;
use crate::commands::webhook::views::SecretView;
use crate::commands::webhook::{HeaderFlags, OldKeys};
use app::exit::Failure;
use app::options::KeyArg;

/// Deliver the tenant's events as webhooks
#[derive(Debug, clap::Args)]
pub(super) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Send the tenant's events to a URL
    ///
    /// A new endpoint receives events from now on. A stopped one also receives those that it missed. The filter and the header
    /// are kept unless you change them, but another URL needs the header again.
    #[command(
        after_help = "Example:\n  paycore feed webhook set https://shop.example/paycore --type 'charge.*'"
    )]
    Set(Set),
    /// Show the endpoint, its latest deliveries and why any failed
    #[command(after_help = "Example:\n  paycore feed webhook show")]
    Show,
    /// Show the signing secret and the encryption key
    #[command(after_help = "Example:\n  paycore feed webhook secret")]
    Secret,
    /// Create new keys, and end the previous ones at once or after 24 hours
    #[command(after_help = "Example:\n  paycore feed webhook rotate --keep-old-keys")]
    Rotate(Rotate),
    /// Deliver past events again
    #[command(
        after_help = "Example:\n  paycore feed webhook replay --since 2026-12-01T00:00:00+08:00"
    )]
    Replay(Replay),
    /// Stop deliveries until the endpoint is set again
    #[command(after_help = "Example:\n  paycore feed webhook stop")]
    Stop(Change),
}

#[derive(Debug, clap::Args)]
struct Change {
    #[command(flatten)]
    key: KeyArg,
}

#[derive(Debug, clap::Args)]
struct Rotate {
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    old_keys: OldKeys,
}

#[derive(Debug, clap::Args)]
struct Set {
    /// The receiver's public https URL
    #[arg(value_name = "URL")]
    url: String,
    /// Only events of this type, such as charge.paid or charge.*; may be repeated
    #[arg(long = "type", value_name = "TYPE")]
    types: Vec<String>,
    /// Deliver all types again
    #[arg(long, conflicts_with = "types")]
    clear_filter: bool,
    #[command(flatten)]
    header: HeaderFlags,
    #[command(flatten)]
    change: Change,
}

#[derive(Debug, clap::Args)]
struct Replay {
    /// Start at this time, such as 2026-12-01T00:00:00+08:00
    #[arg(long, value_name = "TIME")]
    since: Timestamp,
    #[command(flatten)]
    change: Change,
}

pub(super) fn run(args: &Args, context: &CliContext<'_>) -> Result<(), Failure> {
    let result = match &args.command {
        Command::Set(Set { url, types, clear_filter, header, change }) => {
            let (clear_header, clear_filter) = (header.clear_header, *clear_filter);
            let header = header.read(url)?.map(|(name, value)| EndpointHeader { name, value });
            let (url, types) = (url.clone(), types.clone());
            context.change(&change.key, |client, idempotency_key| async move {
                let request = SetTenantEndpointRequest {
                    idempotency_key,
                    url,
                    types,
                    header,
                    clear_header,
                    clear_filter,
                };
                client.set_tenant_endpoint(request).await
            })
        }
        Command::Show => app::block_on(async {
            context.screen().show(&view(&context.connect().await?.tenant_endpoint().await?))
        }),
        Command::Secret => app::block_on(async {
            let secret = context.connect().await?.tenant_endpoint_secret().await?;
            let (signing_secrets, sealing_keys) = (secret.signing, secret.sealing);
            context.screen().show(&SecretView { signing_secrets, sealing_keys })
        }),
        Command::Rotate(rotate) => context.change(&rotate.change.key, |client, key| async move {
            if rotate.old_keys.revoke_old_keys {
                client.revoke_tenant_endpoint_keys(&key).await
            } else {
                client.rotate_tenant_endpoint_secret(&key).await
            }
        }),
        Command::Replay(Replay { since, change }) => {
            let since_time = Some(app::system_time(*since).into());
            context.change(&change.key, |client, idempotency_key| async move {
                let request = ReplayTenantEventsRequest { idempotency_key, since_time };
                client.replay_tenant_events(request).await
            })
        }
        Command::Stop(change) => context.change(&change.key, |client, key| async move {
            client.stop_tenant_endpoint(&key).await
        }),
    };
    result.map_err(|failure| match failure.code() {
        Some("ORDER_NOT_FOUND") => failure
            .saying("this tenant has no webhook endpoint")
            .with_hint("create one with `paycore feed webhook set URL`"),
        Some(_) | None => failure,
    })
}

fn view(endpoint: &TenantEndpoint) -> View {
    let json = transcode::to_json(endpoint);
    let types = if endpoint.types.is_empty() { "all".to_owned() } else { endpoint.types.join(" ") };
    let mut lines = vec![
        format!("endpoint   {}", endpoint.url),
        format!("state      {}", field(&json, "state")),
        format!("types      {types}"),
    ];
    if endpoint.is_incomplete {
        lines.push("The last change has not reached every shard. Repeat it.".to_owned());
    }
    if endpoint.resume_time.is_some() {
        lines.push(format!("paused     until {} (Retry-After)", field(&json, "resume_time")));
    }
    if endpoint.retry_count > 0 {
        lines.push(format!("retries    {} waiting", endpoint.retry_count));
    }
    if endpoint.given_up_count > 0 {
        let since = field(&json, "given_up_since_time");
        let replay = format!("paycore feed webhook replay --since {since}");
        lines.push(format!("given up   {}; to send again: {replay}", endpoint.given_up_count));
    }
    let rows = |name: &str| json.get(name).and_then(Value::as_array).into_iter().flatten();
    for (row, delivery) in rows("deliveries").zip(&endpoint.deliveries) {
        let result = match delivery.status {
            0 => format!("failed ({})", field(row, "failure")),
            status => format!("HTTP {status}"),
        };
        let (time, end) =
            (field(row, "time"), if delivery.is_given_up { ", given up" } else { "" });
        lines
            .push(format!("{time} {} · attempt {}: {result}{end}", delivery.event, delivery.tries));
    }
    for row in rows("retries") {
        lines.push(format!("{} {} · scheduled", field(row, "next_time"), field(row, "event")));
    }
    View { text: lines.join("\n"), json }
}
