//! `paycore event`: what has happened to an account and to its orders, and where that is sent.

use std::time::Duration;

use clap::{Subcommand, value_parser};
use client::{
    Client, Endpoint, EndpointRequest, EndpointState, Event, EventFilter, EventId, IdError,
};
use futures::{StreamExt, TryStreamExt};
use ledger::Currency;
use serde::Serialize;
use wire::limits::PAGE_SIZE_MAX;

use super::balance::freshness;
use super::context::{CliContext, interrupted};
use super::views::{Amount, Done};
use app::Invocation;
use app::exit::Failure;
use app::options::{Connection, KeyArg};
use app::output::{Paint, Show, time};

/// How long until a stream that broke is begun anew.
const PAUSE: Duration = Duration::from_secs(1);

/// See what happens to an account and to its orders, and have it sent somewhere
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    List(List),
    Watch(Watch),
    Send(Send),
    /// Have events sent no longer
    #[command(after_help = "Example:\n  paycore event stop acc_shop")]
    Stop(One),
    /// Show where events are sent, and how the last ones went
    #[command(after_help = "Example:\n  paycore event endpoint acc_shop")]
    Endpoint(Look),
    /// Show what events are signed and sealed with, to whoever receives them
    #[command(after_help = "Example:\n  paycore event secret acc_shop")]
    Secret(Look),
    /// Sign with a new secret; the one before it signs too, for a day
    #[command(after_help = "Example:\n  paycore event rotate acc_shop")]
    Rotate(One),
    Replay(Replay),
}

/// List an account's events, the oldest first
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore event list acc_shop --limit 50")]
struct List {
    /// The account: an alias, or an id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// How many at the most
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = value_parser!(u32).range(1..=i64::from(PAGE_SIZE_MAX)))]
    limit: u32,
    /// Only those after this one
    #[arg(long, value_name = "EVENT", value_parser = read_event)]
    after: Option<EventId>,
    /// Leave out the account's postings
    #[arg(long)]
    without_postings: bool,
    #[command(flatten)]
    reach: Connection,
}

/// Show an account's events as they happen, until interrupted
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore event watch acc_shop")]
struct Watch {
    /// The account: an alias, or an id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Only those after this one; from the first on, when absent
    #[arg(long, value_name = "EVENT", value_parser = read_event)]
    after: Option<EventId>,
    /// End after so many
    #[arg(long, value_name = "N")]
    count: Option<u32>,
    #[command(flatten)]
    reach: Connection,
}

/// Have an account's events sent to an address
///
/// Each is a POST, signed as Standard Webhooks has it, and sent again for a day until it is answered with 2xx. A new address gets events
/// from now on; one that was stopped also gets those that it has missed.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore event send acc_shop https://shop.example/paycore")]
struct Send {
    /// The account: an alias, or an id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Where to
    #[arg(value_name = "URL")]
    url: String,
    /// Leave out the account's postings: where it has many, what else it is to hear waits behind them
    #[arg(long)]
    without_postings: bool,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    reach: Connection,
}

#[derive(Debug, clap::Args)]
struct One {
    /// The account: an alias, or an id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    reach: Connection,
}

#[derive(Debug, clap::Args)]
struct Look {
    /// The account: an alias, or an id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    #[command(flatten)]
    reach: Connection,
}

/// Send events once more
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore event replay acc_shop --after evt_0-1042-0-1766356000000"
)]
struct Replay {
    /// The account: an alias, or an id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Those after this one; all, when absent
    #[arg(long, value_name = "EVENT", value_parser = read_event)]
    after: Option<EventId>,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    reach: Connection,
}

impl Args {
    /// The flags that say how to connect to the cluster.
    pub const fn reach(&self) -> &Connection {
        match &self.command {
            Command::List(args) => &args.reach,
            Command::Watch(args) => &args.reach,
            Command::Send(args) => &args.reach,
            Command::Stop(args) | Command::Rotate(args) => &args.reach,
            Command::Endpoint(args) | Command::Secret(args) => &args.reach,
            Command::Replay(args) => &args.reach,
        }
    }
}

/// Runs the command.
pub fn run(args: &Args, around: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(around)?;
    match &args.command {
        Command::List(args) => list(args, &context),
        Command::Watch(args) => watch(args, &context),
        Command::Send(args) => {
            let account = context.account(&args.account)?;
            let filter = EventFilter::new(args.without_postings);
            let set = EndpointRequest::set_for(account, &args.url, filter);
            send("sent", &set, (&args.account, &args.key), &context)
        }
        Command::Stop(args) => {
            let account = context.account(&args.account)?;
            send("stopped", &EndpointRequest::stop(account), (&args.account, &args.key), &context)
        }
        Command::Rotate(args) => {
            let account = context.account(&args.account)?;
            send("changed", &EndpointRequest::rotate(account), (&args.account, &args.key), &context)
        }
        Command::Replay(args) => {
            let account = context.account(&args.account)?;
            let request = EndpointRequest::replay(account, args.after);
            send("replay asked for", &request, (&args.account, &args.key), &context)
        }
        Command::Endpoint(args) => {
            let account = context.account(&args.account)?;
            app::block_on(async {
                let client = context.connect().await?;
                let endpoint = client.endpoint(account, freshness(false)).await;
                let endpoint = endpoint.map_err(|error| nowhere(error.into(), &args.account))?;
                context.screen().show(&EndpointView::new(&endpoint))
            })
        }
        Command::Secret(args) => {
            let account = context.account(&args.account)?;
            app::block_on(async {
                let secret = context.connect().await?.endpoint_secret(account).await;
                let secret = secret.map_err(|error| nowhere(error.into(), &args.account))?;
                let (signing_secrets, sealing_keys) = (secret.signing, secret.sealing);
                context.screen().show(&SecretView { signing_secrets, sealing_keys })
            })
        }
    }
}

fn list(args: &List, context: &CliContext<'_>) -> Result<(), Failure> {
    let List { account: named, limit, after, without_postings, .. } = args;
    let (account, filter) = (context.account(named)?, EventFilter::new(*without_postings));
    app::block_on(async {
        let events = context.connect().await?.events_of(account, *after, (filter, *limit)).await?;
        let data = events.iter().map(|event| EventView::new(event, context)).collect();
        context.screen().show(&EventsView { data })?;
        let is_full = usize::try_from(*limit).is_ok_and(|limit| events.len() == limit);
        if let Some(Event { id, .. }) = events.last().filter(|_| is_full) {
            let flag = if *without_postings { " --without-postings" } else { "" };
            let more =
                format_args!("more: paycore event list {named} --limit {limit} --after {id}{flag}");
            context.screen().say(more);
        }
        Ok(())
    })
}

fn send(
    what: &'static str,
    request: &EndpointRequest,
    (account, key): (&str, &KeyArg),
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    app::block_on(async {
        let change = async |client: &Client, key: &str| {
            client.change_endpoint(&request.clone().with_key(key)).await
        };
        let sent = context.send_new(None, key, change).await;
        let sent = sent.map_err(|failure| nowhere(failure, account))?;
        context.screen().show(&Done::new(what, &sent))
    })
}

/// Shows events as they come. A stream that breaks is begun anew where it broke.
fn watch(args: &Watch, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    app::block_on(async {
        let client = context.connect().await?;
        let (mut after, mut left) = (args.after, args.count.unwrap_or(u32::MAX));
        let mut told = Some(client.watch_events(account, after).await?.boxed());
        while left > 0 {
            let next = async {
                match &mut told {
                    Some(events) => events.try_next().await,
                    None => Ok(None),
                }
            };
            let event = tokio::select! {
                event = next => event,
                () = interrupted() => return Ok(()),
            };
            if let Ok(Some(event)) = event {
                after = Some(event.id);
                left = left.saturating_sub(1);
                context.screen().show(&EventView::new(&event, context))?;
                continue;
            }
            // Its gateway may be starting anew; what lasts is no reason to go on.
            let broken = event.err();
            tokio::time::sleep(PAUSE).await;
            let again = match broken.filter(|why| !why.is_retryable()) {
                Some(why) => Err(why),
                None => client.watch_events(account, after).await,
            };
            told = match again {
                Ok(events) => Some(events.boxed()),
                Err(why) if why.is_retryable() => None,
                Err(why) => return Err(why.into()),
            };
        }
        Ok(())
    })
}

/// An account whose events are sent nowhere has no endpoint.
fn nowhere(failure: Failure, account: &str) -> Failure {
    if failure.code() != Some("ORDER_NOT_FOUND") {
        return failure;
    }
    failure
        .saying("its events are sent nowhere".to_owned())
        .with_hint(format!("`paycore event send {account} https://…` sends them somewhere"))
}

fn read_event(text: &str) -> Result<EventId, String> {
    text.parse().map_err(|why: IdError| why.to_string())
}

/// An event as it is shown.
#[derive(Debug, Serialize)]
struct EventView {
    id: String,
    r#type: String,
    subject: String,
    time: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    amount: Option<Amount>,
    #[serde(skip_serializing_if = "Option::is_none")]
    payer_account: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    refunded: Option<Amount>,
    #[serde(skip_serializing_if = "Option::is_none")]
    shared: Option<Amount>,
    #[serde(skip_serializing_if = "Option::is_none")]
    fee: Option<Amount>,
    #[serde(skip_serializing_if = "Option::is_none")]
    minimum: Option<Amount>,
    #[serde(skip_serializing_if = "Option::is_none")]
    due_date: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    out_trade_no: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    counter_account: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    balance: Option<Amount>,
    #[serde(skip)]
    payer: Option<String>,
}

impl EventView {
    fn new(event: &Event, context: &CliContext<'_>) -> Self {
        let sum = |sum: Option<(i64, Currency)>| {
            sum.map(|(minor, currency)| Amount::new(minor, currency))
        };
        Self {
            id: event.id.to_string(),
            r#type: event.kind.clone(),
            subject: event.subject.clone(),
            time: time(event.at),
            amount: sum(event.amount),
            payer_account: event.payer.map(|payer| payer.to_string()),
            refunded: sum(event.refunded),
            shared: sum(event.shared),
            fee: sum(event.fee),
            minimum: sum(event.minimum),
            due_date: event.due_date.clone(),
            out_trade_no: event.out_trade_no.clone(),
            counter_account: event.counter.clone(),
            balance: sum(event.balance),
            payer: event.payer.map(|payer| context.name(payer)),
        }
    }
}

impl Show for EventView {
    fn text(&self, paint: Paint) -> String {
        // `paycore.charge.paid.v1` is for programs.
        let word = self.r#type.trim_start_matches("paycore.").trim_end_matches(".v1");
        let amount = self.amount.as_ref().map(|amount| format!(" · {amount}")).unwrap_or_default();
        let payer = self.payer.as_ref().map(|payer| format!(" by {payer}")).unwrap_or_default();
        let owed = self.minimum.as_ref().zip(self.due_date.as_ref());
        let owed = owed.map(|(least, due)| format!(", {least} at the least, until {due}"));
        let Self { time, subject, id, .. } = self;
        let owed = owed.unwrap_or_default();
        let balance = self.balance.as_ref().map(|it| format!(", balance {it}")).unwrap_or_default();
        format!("{time} {} {subject}{amount}{balance}{owed}{payer} · {id}", paint.bold(word))
    }
}

/// Events as they are shown.
#[derive(Debug, Serialize)]
struct EventsView {
    data: Vec<EventView>,
}

impl Show for EventsView {
    fn text(&self, paint: Paint) -> String {
        if self.data.is_empty() {
            return "no events".to_owned();
        }
        self.data.iter().map(|event| event.text(paint)).collect::<Vec<_>>().join("\n")
    }

    fn lines(&self) -> serde_json::Result<Vec<String>> {
        self.data.iter().map(serde_json::to_string).collect()
    }
}

/// An event that was sent, or is to be sent again.
#[derive(Debug, Serialize)]
struct Sending {
    event: String,
    time: String,
    tries: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<u32>,
    is_given_up: bool,
}

/// An endpoint as it is shown.
#[derive(Debug, Serialize)]
struct EndpointView {
    account: String,
    url: String,
    state: &'static str,
    without_postings: bool,
    retries: Vec<Sending>,
    deliveries: Vec<Sending>,
}

impl EndpointView {
    fn new(endpoint: &Endpoint) -> Self {
        let state = match endpoint.state {
            EndpointState::On => "on",
            EndpointState::Off => "off",
            EndpointState::Gone => "gone",
        };
        let retries = endpoint.retries.iter().map(|retry| Sending {
            event: retry.event.to_string(),
            time: time(retry.next),
            tries: retry.tries,
            status: None,
            is_given_up: false,
        });
        let deliveries = endpoint.deliveries.iter().map(|delivery| Sending {
            event: delivery.event.to_string(),
            time: time(delivery.at),
            tries: delivery.tries,
            status: Some(delivery.status),
            is_given_up: delivery.is_given_up,
        });
        Self {
            account: endpoint.account.to_string(),
            url: endpoint.url.clone(),
            state,
            without_postings: endpoint.filter == EventFilter::WithoutPostings,
            retries: retries.collect(),
            deliveries: deliveries.collect(),
        }
    }
}

impl Show for EndpointView {
    fn text(&self, paint: Paint) -> String {
        let filter = if self.without_postings { ", without postings" } else { "" };
        let mut lines = vec![
            format!("endpoint   {}", paint.bold(&self.url)),
            format!("state      {}{filter}", self.state),
        ];
        for Sending { event, time, tries, status, is_given_up } in &self.deliveries {
            let said = match status {
                Some(0) | None => "no answer".to_owned(),
                Some(status) => status.to_string(),
            };
            let end = if *is_given_up { ", given up" } else { "" };
            lines.push(format!("{time} {event} · try {tries}: {said}{end}"));
        }
        for Sending { event, time, tries, .. } in &self.retries {
            lines.push(format!("{time} {event} · sent again, after {tries} tries"));
        }
        lines.join("\n")
    }
}

/// An endpoint's secrets as they are shown.
#[derive(Serialize)]
struct SecretView {
    signing_secrets: Vec<String>,
    sealing_keys: Vec<String>,
}

impl Show for SecretView {
    fn text(&self, _: Paint) -> String {
        let signing = self.signing_secrets.iter().map(|secret| format!("signing    {secret}"));
        let sealing = self.sealing_keys.iter().map(|key| format!("sealing    {key}"));
        signing.chain(sealing).collect::<Vec<_>>().join("\n")
    }
}
