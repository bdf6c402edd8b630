//! `paycore read-all`: exports all accounts, holds and money in transit from one consistent cut.
//!
//! Records are written as they arrive, so memory use does not grow with the number of accounts.
//! With `-o json`, the document is complete and valid only if the command succeeds.

use std::time::{Duration, Instant};

use client::{Account, ChannelMoney, Client, Found, Hold, Overdraft, Piece, Summary};
use futures::StreamExt;
use ledger::Currency;
use serde::Serialize;
use strum::{EnumIter, IntoEnumIterator as _, IntoStaticStr};

use super::audit;
use super::context::{CliContext, read_currency};
use super::views::{AccountView, Amount, HoldView};
use app::Invocation;
use app::exit::{Failure, Verdict};
use app::output::{Format, Show};

/// Export a consistent snapshot of all accounts and holds
///
/// Streams accounts, active holds, money in transit between shards and an audit summary, without stopping payments.
/// Exits with 1 if the books do not balance. Operators only. The snapshot lasts one minute; use --timeout 60s for a
/// large cluster.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore read-all --currency CNY --timeout 60s -o jsonl")]
pub struct Args {
    /// Export only this currency
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let currency = args.currency.as_deref().map(read_currency).transpose()?;
    app::block_on(async {
        let client = context.connect().await?;
        read_all(&client, &context, currency).await
    })
}

async fn read_all(
    client: &Client,
    context: &CliContext<'_>,
    currency: Option<Currency>,
) -> Result<(), Failure> {
    let began = Instant::now();
    let pieces = client.read_all_with_overdrafts(currency).await?;
    let mut pieces = std::pin::pin!(pieces);
    let mut page = Writer { context, list: None };
    while let Some(piece) = pieces.next().await {
        let (piece, overdrafts) = piece?;
        match piece {
            Piece::Accounts(accounts) => {
                let view = |found: &Found<Account>| {
                    account(found, overdrafts.get(&found.record.id).copied(), context)
                };
                page.write(List::Accounts, accounts.iter().map(view))?;
            }
            Piece::Holds(holds) => {
                page.write(List::Holds, holds.iter().map(|found| hold(found, context)))?;
            }
            Piece::Channels(channels) => {
                page.write(List::Channels, channels.iter().map(ChannelView::new))?;
            }
            Piece::Summary(summary) => {
                let shown = page.finish(&SummaryView::new(&summary, began.elapsed()));
                return match summary.audit.discrepancies.len() {
                    0 => shown,
                    found => {
                        let message = format!("the books do not balance; discrepancies: {found}");
                        Err(Failure::verdict(Verdict::Violated, message))
                    }
                };
            }
        }
    }
    Err(Failure::internal("the export ended before its summary; run it again"))
}

/// The lists of an export, in output order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "snake_case", const_into_str)]
enum List {
    Accounts,
    Holds,
    Channels,
}

impl List {
    const fn name(self) -> &'static str {
        self.into_str()
    }
}

trait Row: Serialize {
    fn text(&self) -> String;
}

/// Streams the lists in the requested format.
struct Writer<'a> {
    context: &'a CliContext<'a>,
    /// The list that is open in a JSON document, and whether it has a row.
    list: Option<(List, bool)>,
}

impl Writer<'_> {
    fn write(&mut self, list: List, rows: impl Iterator<Item = impl Row>) -> Result<(), Failure> {
        let screen = self.context.screen();
        let rows: Vec<String> = match screen.format() {
            Format::Table => rows.map(|row| row.text()).collect(),
            Format::Jsonl | Format::Json => {
                rows.map(|row| json(&row)).collect::<Result<_, Failure>>()?
            }
        };
        if screen.format() == Format::Json {
            self.open(list)?;
        }
        if rows.is_empty() {
            return Ok(());
        }
        match (screen.format(), &mut self.list) {
            (Format::Json, Some((_, has_rows))) => {
                let comma = if std::mem::replace(has_rows, true) { "," } else { "" };
                screen.line(&format!("{comma}{}", rows.join(",\n")))
            }
            (Format::Table | Format::Jsonl | Format::Json, _) => screen.line(&rows.join("\n")),
        }
    }

    /// Closes the open JSON list and opens `list`, writing any lists in between as empty.
    fn open(&mut self, list: List) -> Result<(), Failure> {
        if self.list.is_some_and(|(open, _)| open == list) {
            return Ok(());
        }
        let is_done = |known: &List| self.list.is_some_and(|(open, _)| *known <= open);
        let mut text = String::from(if self.list.is_some() { "]" } else { "{" });
        let missing = List::iter().filter(|known| !is_done(known));
        let missing: Vec<List> = missing.filter(|known| *known <= list).collect();
        for (place, known) in missing.iter().enumerate() {
            if self.list.is_some() || place > 0 {
                text.push(',');
            }
            text.push_str(&format!("\"{}\":[", known.name()));
            if *known != list {
                text.push(']');
            }
        }
        self.list = Some((list, false));
        self.context.screen().line(&text)
    }

    fn finish(&mut self, summary: &SummaryView) -> Result<(), Failure> {
        let screen = self.context.screen();
        match screen.format() {
            Format::Table => screen.line(&summary.text(screen.paint())),
            Format::Jsonl => screen.line(&json(summary)?),
            Format::Json => {
                self.open(List::Channels)?;
                screen.line(&format!("],\"summary\":{}}}", json(summary)?))
            }
        }
    }
}

fn json(record: &impl Serialize) -> Result<String, Failure> {
    serde_json::to_string(record)
        .map_err(|why| Failure::internal(format!("cannot encode the result as JSON: {why}")))
}

/// A record with its shard and tenant. `type` distinguishes the lines of a stream.
#[derive(Debug, Serialize)]
struct RecordView<T> {
    r#type: &'static str,
    shard: u16,
    tenant: u32,
    #[serde(flatten)]
    record: T,
    #[serde(skip)]
    text: String,
}

impl<T: Serialize> Row for RecordView<T> {
    fn text(&self) -> String {
        self.text.clone()
    }
}

fn account(
    found: &Found<Account>,
    overdraft: Option<Overdraft>,
    context: &CliContext<'_>,
) -> RecordView<AccountView> {
    let Found { shard, tenant, record } = found;
    let amount = |minor| Amount::new(minor, record.currency);
    let frozen = if record.freezes.is_empty() { "" } else { " · frozen" };
    let closed = if record.closed { " · closed" } else { "" };
    let limit = overdraft.map(|it| format!(" · limit {}", amount(it.limit))).unwrap_or_default();
    let view = AccountView::new(record, overdraft, context.alias_of(record.id));
    let text = format!(
        "{} · shard {shard} · tenant {} · {} · balance {} · held {}{limit} · available {} · version {}{frozen}{closed}",
        context.name(record.id),
        tenant.0,
        view.kind(),
        amount(record.posted),
        amount(record.held),
        amount(record.available),
        record.version,
    );
    RecordView { r#type: "account", shard: *shard, tenant: tenant.0, record: view, text }
}

fn hold(found: &Found<Hold>, context: &CliContext<'_>) -> RecordView<HoldView> {
    let Found { shard, tenant, record } = found;
    let text = format!(
        "{} · shard {shard} · tenant {} · from {} to {} · remaining {}",
        record.id,
        tenant.0,
        context.name(record.debit),
        context.name(record.credit),
        Amount::new(record.remaining, record.currency),
    );
    let record = HoldView::new(record, context);
    RecordView { r#type: "hold", shard: *shard, tenant: tenant.0, record, text }
}

#[derive(Debug, Serialize)]
struct ChannelView {
    r#type: &'static str,
    from: u16,
    to: u16,
    arriving: Amount,
    returning: Amount,
}

impl ChannelView {
    fn new(channel: &ChannelMoney) -> Self {
        let amount = |minor| Amount::new(minor, channel.currency);
        Self {
            r#type: "channel",
            from: channel.from,
            to: channel.to,
            arriving: amount(channel.arriving),
            returning: amount(channel.returning),
        }
    }
}

impl Row for ChannelView {
    fn text(&self) -> String {
        let Self { from, to, arriving, returning, .. } = self;
        format!("channel {from}>{to} · arriving {arriving} · returning {returning}")
    }
}

#[derive(Debug, Serialize)]
struct SummaryView {
    r#type: &'static str,
    accounts: u64,
    holds: u64,
    #[serde(flatten)]
    audit: audit::Found,
}

impl SummaryView {
    fn new(summary: &Summary, took: Duration) -> Self {
        let Summary { accounts, holds, audit } = summary;
        let audit = audit::Found::new(audit, took);
        Self { r#type: "summary", accounts: *accounts, holds: *holds, audit }
    }
}

impl Show for SummaryView {
    fn text(&self, paint: app::output::Paint) -> String {
        let Self { accounts, holds, audit, .. } = self;
        format!("{accounts} accounts and {holds} holds\n{}", audit.text(paint))
    }
}
