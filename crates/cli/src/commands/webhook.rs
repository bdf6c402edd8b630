//! `paycore webhook`: manages the endpoint that receives an account's events.

pub(super) mod views;

use std::path::{Path, PathBuf};

use clap::Subcommand;
use client::{Client, EndpointRequest, EventFilter, EventId};

use self::views::{EndpointView, SecretView};
use super::balance::freshness;
use super::context::CliContext;
use super::views::Done;
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;

/// Deliver an account's events as webhooks
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Send an account's events to a URL
    ///
    /// Each event is posted with a Standard Webhooks signature, and retried for 30 days until the receiver returns 2xx.
    /// A new endpoint receives events from now on. A stopped one also receives those that it missed. The filter and the header
    /// are kept unless you change them, but another URL needs the header again.
    #[command(after_help = "Example:\n  paycore webhook set acc_shop https://shop.example/paycore")]
    Set(Set),
    /// Show the endpoint, its latest deliveries and why any failed
    #[command(after_help = "Example:\n  paycore webhook show acc_shop")]
    Show(Read),
    /// Show the signing secret and the encryption key
    #[command(after_help = "Example:\n  paycore webhook secret acc_shop")]
    Secret(Read),
    /// Create new keys, and end the previous ones at once or after 24 hours
    #[command(after_help = "Example:\n  paycore webhook rotate acc_shop --keep-old-keys")]
    Rotate(Rotate),
    /// Deliver past events again
    #[command(
        after_help = "Example:\n  paycore webhook replay acc_shop --after evt_0-1042-0-1766356000000"
    )]
    Replay(Replay),
    /// Stop deliveries until the endpoint is set again
    #[command(after_help = "Example:\n  paycore webhook stop acc_shop")]
    Stop(Change),
}

#[derive(Debug, clap::Args)]
pub(super) struct Set {
    /// Account id or alias
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// The receiver's public https URL
    #[arg(value_name = "URL")]
    url: String,
    /// Omit postings, which can delay a busy account's other events
    #[arg(long)]
    without_postings: bool,
    /// Deliver postings again
    #[arg(long, conflicts_with = "without_postings")]
    clear_filter: bool,
    #[command(flatten)]
    header: HeaderFlags,
    #[command(flatten)]
    key: KeyArg,
}

#[derive(Debug, clap::Args)]
pub(super) struct HeaderFlags {
    /// Header for every delivery, as 'NAME: VALUE', for a receiver on loopback
    #[arg(long, value_name = "HEADER")]
    header: Option<String>,
    /// Read the header from a file. It is stored encrypted
    #[arg(long, value_name = "FILE", conflicts_with = "header")]
    header_file: Option<PathBuf>,
    /// Remove the header
    #[arg(long, conflicts_with_all = ["header", "header_file"])]
    pub(super) clear_header: bool,
}

impl HeaderFlags {
    pub(super) fn read(&self, url: &str) -> Result<Option<(String, String)>, Failure> {
        if self.header.is_some() {
            app::options::check_secret_argument("--header", [url], "pass --header-file")?;
        }
        let from_file = self.header_file.as_deref().map(read_header).transpose()?;
        let Some(header) = from_file.as_ref().or(self.header.as_ref()) else { return Ok(None) };
        // The message does not repeat the header, which is probably a credential.
        let (name, value) = header.split_once(':').ok_or_else(|| {
            Failure::usage("the header has no colon")
                .with_hint("write it as 'Authorization: Bearer TOKEN'")
        })?;
        Ok(Some((name.to_owned(), value.trim().to_owned())))
    }
}

#[derive(Debug, clap::Args)]
pub(super) struct Change {
    /// Account id or alias
    #[arg(value_name = "ACCOUNT")]
    account: String,
    #[command(flatten)]
    key: KeyArg,
}

#[derive(Debug, clap::Args)]
pub(super) struct Rotate {
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    old_keys: OldKeys,
}

#[derive(Debug, clap::Args)]
#[group(required = true, multiple = false)]
pub(super) struct OldKeys {
    /// Keep the previous keys in use for 24 hours, because none has leaked
    #[arg(long)]
    keep_old_keys: bool,
    /// Retire all earlier keys at once, because one has leaked
    #[arg(long)]
    pub(super) revoke_old_keys: bool,
}

#[derive(Debug, clap::Args)]
pub(super) struct Read {
    /// Account id or alias
    #[arg(value_name = "ACCOUNT")]
    account: String,
}

#[derive(Debug, clap::Args)]
pub(super) struct Replay {
    /// Account id or alias
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Start after this event. Required unless --all is given
    #[arg(long, value_name = "EVENT")]
    after: Option<EventId>,
    /// Start at the account's first event
    #[arg(long, conflicts_with = "after")]
    all: bool,
    #[command(flatten)]
    key: KeyArg,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Set(args) => set(args, &context),
        Command::Show(args) => show(args, &context),
        Command::Secret(args) => secret(args, &context),
        Command::Rotate(args) => rotate(args, &context),
        Command::Replay(args) => replay(args, &context),
        Command::Stop(args) => stop(args, &context),
    }
}

pub(super) fn set(args: &Set, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    let request = if args.without_postings || args.clear_filter {
        EndpointRequest::set_for(account, &args.url, EventFilter::new(args.without_postings))
    } else {
        EndpointRequest::set(account, &args.url)
    };
    let request = match args.header.read(&args.url)? {
        Some((name, value)) => request.with_header(Some((&name, &value))),
        None if args.header.clear_header => request.with_header(None),
        None => request,
    };
    change("webhook set", &request, &args.account, &args.key, context)
}

fn read_header(path: &Path) -> Result<String, Failure> {
    app::input::read_text(path).map_err(|why| Failure::io(path.display(), &why))
}

pub(super) fn stop(args: &Change, context: &CliContext<'_>) -> Result<(), Failure> {
    let request = EndpointRequest::stop(context.account(&args.account)?);
    change("webhook stopped", &request, &args.account, &args.key, context)
}

pub(super) fn rotate(args: &Rotate, context: &CliContext<'_>) -> Result<(), Failure> {
    let Change { account, key } = &args.change;
    let make = if args.old_keys.revoke_old_keys {
        EndpointRequest::revoke_keys
    } else {
        EndpointRequest::rotate
    };
    change("keys rotated", &make(context.account(account)?), account, key, context)
}

pub(super) fn replay(args: &Replay, context: &CliContext<'_>) -> Result<(), Failure> {
    if args.after.is_none() && !args.all {
        let hint = "name an event, or pass --all to deliver the account's whole history again";
        return Err(Failure::usage("--after is missing").with_hint(hint));
    }
    let request = EndpointRequest::replay(context.account(&args.account)?, args.after);
    change("replay scheduled", &request, &args.account, &args.key, context)
}

pub(super) fn show(args: &Read, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    app::block_on(async {
        let details = context.connect().await?.endpoint_details(account, freshness(false)).await;
        let details = details.map_err(|error| explain(error.into(), &args.account))?;
        context.screen().show(&EndpointView::new(&details))
    })
}

pub(super) fn secret(args: &Read, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    app::block_on(async {
        let secret = context.connect().await?.endpoint_secret(account).await;
        let secret = secret.map_err(|error| explain(error.into(), &args.account))?;
        context
            .screen()
            .show(&SecretView { signing_secrets: secret.signing, sealing_keys: secret.sealing })
    })
}

fn change(
    what: &'static str,
    request: &EndpointRequest,
    account: &str,
    key: &KeyArg,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    app::block_on(async {
        let send = async |client: &Client, key: &str| {
            client.change_endpoint(&request.clone().with_key(key)).await
        };
        let sent = context.send_new(None, key, send).await;
        let sent = sent.map_err(|failure| explain(failure, account))?;
        context.screen().show(&Done::new(what, &sent))
    })
}

/// The ledger stores an endpoint as an order, so a missing one is `ORDER_NOT_FOUND`.
fn explain(failure: Failure, account: &str) -> Failure {
    if failure.code() != Some("ORDER_NOT_FOUND") {
        return failure;
    }
    failure
        .saying(format!("{account} has no webhook endpoint"))
        .with_hint(format!("create one with `paycore webhook set {account} URL`"))
}
