//! `paycore event`: lists and streams events. It also has other names for the webhook commands.

use std::time::Duration;

use clap::{Subcommand, value_parser};
use client::{Annotated, Event, EventFilter, EventId};
use futures::{StreamExt, TryStreamExt};
use ledger::Currency;
use serde::Serialize;
use wire::limits::PAGE_SIZE_MAX;

use super::annotation::AnnotationView;
use super::context::{CliContext, interrupted};
use super::views::Amount;
use super::webhook;
use app::Invocation;
use app::exit::Failure;
use app::output::{Paint, Show, time};

/// The wait before a broken stream is reopened.
const PAUSE: Duration = Duration::from_secs(1);

/// List or stream an account's events
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    List(List),
    Watch(Watch),
    /// Same as `paycore webhook set`
    #[command(after_help = "Example:\n  paycore event send acc_shop https://shop.example/paycore")]
    Send(webhook::Set),
    /// Same as `paycore webhook show`
    #[command(after_help = "Example:\n  paycore event endpoint acc_shop")]
    Endpoint(webhook::Read),
    /// Same as `paycore webhook secret`
    #[command(after_help = "Example:\n  paycore event secret acc_shop")]
    Secret(webhook::Read),
    /// Same as `paycore webhook rotate`
    #[command(after_help = "Example:\n  paycore event rotate acc_shop --keep-old-keys")]
    Rotate(webhook::Rotate),
    /// Same as `paycore webhook replay`
    #[command(
        after_help = "Example:\n  paycore event replay acc_shop --after evt_0-1042-0-1766356000000"
    )]
    Replay(webhook::Replay),
    /// Same as `paycore webhook stop`
    #[command(after_help = "Example:\n  paycore event stop acc_shop")]
    Stop(webhook::Change),
}

/// List an account's events, oldest first
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore event list acc_shop --limit 50")]
struct List {
    /// Account id or alias
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Maximum number of results
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = value_parser!(u32).range(1..=i64::from(PAGE_SIZE_MAX)))]
    limit: u32,
    /// Start after this event
    #[arg(long, value_name = "EVENT")]
    after: Option<EventId>,
    /// Omit postings
    #[arg(long)]
    without_postings: bool,
}

/// Stream an account's events until interrupted
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore event watch acc_shop")]
struct Watch {
    /// Account id or alias
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Start after this event [default: from the first event]
    #[arg(long, value_name = "EVENT")]
    after: Option<EventId>,
    /// Exit after this many events
    #[arg(long, value_name = "N")]
    count: Option<u32>,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::List(args) => list(args, &context),
        Command::Watch(args) => watch(args, &context),
        Command::Send(args) => webhook::set(args, &context),
        Command::Stop(args) => webhook::stop(args, &context),
        Command::Rotate(args) => webhook::rotate(args, &context),
        Command::Replay(args) => webhook::replay(args, &context),
        Command::Endpoint(args) => webhook::show(args, &context),
        Command::Secret(args) => webhook::secret(args, &context),
    }
}

fn list(args: &List, context: &CliContext<'_>) -> Result<(), Failure> {
    let List { account: named, limit, after, without_postings, .. } = args;
    let (account, filter) = (context.account(named)?, EventFilter::new(*without_postings));
    app::block_on(async {
        let events =
            context.connect().await?.annotated_events(account, *after, (filter, *limit)).await?;
        let data = events.iter().map(|event| EventView::new(event, context)).collect();
        context.screen().show(&EventsView { data })?;
        let is_full = usize::try_from(*limit).is_ok_and(|limit| events.len() == limit);
        if let Some(id) = events.last().filter(|_| is_full).map(|event| event.id) {
            let flag = if *without_postings { " --without-postings" } else { "" };
            let more =
                format_args!("more: paycore event list {named} --limit {limit} --after {id}{flag}");
            context.screen().say(more);
        }
        Ok(())
    })
}

/// Prints events as they arrive, and resumes a broken stream after the last one.
fn watch(args: &Watch, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    app::block_on(async {
        let client = context.connect().await?;
        let (mut after, mut left) = (args.after, args.count.unwrap_or(u32::MAX));
        let mut told = Some(client.watch_annotated_events(account, after).await?.boxed());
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
                context.screen().stream(&EventView::new(&event, context))?;
                continue;
            }
            // The gateway may be restarting. Only a permanent error ends the command.
            let broken = event.err();
            tokio::time::sleep(PAUSE).await;
            let again = match broken.filter(|why| !why.is_retryable()) {
                Some(why) => Err(why),
                None => client.watch_annotated_events(account, after).await,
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

#[derive(Debug, Serialize)]
pub(super) struct EventView {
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
    refund: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    out_refund_no: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    returned_fee: Option<Amount>,
    #[serde(skip_serializing_if = "Option::is_none")]
    net: Option<Amount>,
    #[serde(skip_serializing_if = "Option::is_none")]
    counter_account: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    balance: Option<Amount>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value_date: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    credit: Option<serde_json::Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    service_order: Option<serde_json::Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pay_score: Option<serde_json::Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    abnormal_order: Option<serde_json::Value>,
    #[serde(flatten)]
    annotation: AnnotationView,
    #[serde(skip)]
    payer: Option<String>,
}

impl EventView {
    pub(super) fn new(event: &Annotated<Event>, context: &CliContext<'_>) -> Self {
        let sum = |sum: Option<(i64, Currency)>| {
            sum.map(|(minor, currency)| Amount::new(minor, currency))
        };
        let refund = event.refund();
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
            refund: refund.map(|refund| refund.id.to_string()),
            out_refund_no: refund.and_then(|refund| refund.out_refund_no.clone()),
            reason: refund.map(|refund| refund.reason.clone()).filter(|reason| !reason.is_empty()),
            returned_fee: sum(refund.map(|refund| refund.returned_fee)),
            net: sum(refund.map(|refund| refund.net)),
            counter_account: event.counter.clone(),
            balance: sum(event.balance),
            value_date: event.value_date().map(|date| date.to_string()),
            credit: event.credit().map(transcode::to_json),
            service_order: event.service_order().map(transcode::to_json),
            pay_score: event.pay_score().map(transcode::to_json),
            abnormal_order: event.abnormal_order().map(transcode::to_json),
            annotation: AnnotationView::of(event),
            payer: event.payer.map(|payer| context.name(payer)),
        }
    }
}

impl Show for EventView {
    fn text(&self, paint: Paint) -> String {
        // Shorten `paycore.charge.paid.v1` to `charge.paid`.
        let word = self.r#type.trim_start_matches("paycore.").trim_end_matches(".v1");
        let amount = self.amount.as_ref().map(|amount| format!(" · {amount}")).unwrap_or_default();
        let payer = self.payer.as_ref().map(|payer| format!(" by {payer}")).unwrap_or_default();
        let owed = self.minimum.as_ref().zip(self.due_date.as_ref());
        let owed = owed.map(|(least, due)| format!(", minimum {least}, due {due}"));
        let Self { time, subject, id, .. } = self;
        let owed = owed.unwrap_or_default();
        let balance = self.balance.as_ref().map(|it| format!(", balance {it}")).unwrap_or_default();
        let date =
            self.value_date.as_ref().map(|it| format!(", value date {it}")).unwrap_or_default();
        let refund = self.out_refund_no.as_ref().or(self.refund.as_ref());
        let refund = refund.map(|it| format!(", refund {it}")).unwrap_or_default();
        let day = self.credit.as_ref().and_then(|credit| credit.get("days_past_due"));
        let day = day.or_else(|| self.service_order.as_ref()?.get("overdue_day"));
        let day = day.map(|day| format!(" · day {day}")).unwrap_or_default();
        let memo = self.annotation.brief().map(|it| format!(" · {it}")).unwrap_or_default();
        format!(
            "{time} {} {subject}{day}{amount}{balance}{date}{owed}{payer}{refund}{memo} · {id}",
            paint.bold(word)
        )
    }
}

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
