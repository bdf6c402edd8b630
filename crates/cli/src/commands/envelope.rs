//! `paycore envelope`: sends, claims and shows red envelopes.

use std::time::Duration;

use clap::Subcommand;
use client::{
    AccountId, Client, EnvelopeId, EnvelopeShare, EnvelopeState, Freshness, Money, NewEnvelope,
    Request, Split,
};
use ledger::IdError;
use serde::Serialize;

use super::annotation::{AnnotationView, MetadataArgs};
use super::balance::freshness;
use super::bank_result::WaitArg;
use super::context::{CliContext, read_money};
use super::views::{Amount, Done, units};
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use app::output::{Paint, Show, duration, one_line, time};

/// Send and claim red envelopes
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Send(Send),
    Claim(Claim),
    Show(ShowOne),
}

/// Send a red envelope
///
/// Each share is between 0.01 and 200.00. Unclaimed money returns to the sender after 24 hours.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore envelope send acc_lin --total 88.88 --shares 10 --random"
)]
struct Send {
    /// Sender's account alias or id
    #[arg(value_name = "SENDER")]
    sender: String,
    /// Total amount in the sender's currency, such as 88.88
    #[arg(long, value_name = "AMOUNT")]
    total: String,
    /// Number of shares, 1 to 100
    #[arg(long, value_name = "N", required_unless_present = "for_whom")]
    shares: Option<u32>,
    /// Split the total randomly instead of equally
    #[arg(long)]
    random: bool,
    /// Reserve a share for a named receiver, such as acc_wang=5.20; repeat for each receiver
    #[arg(long = "for", value_name = "RECEIVER=AMOUNT", conflicts_with_all = ["shares", "random"])]
    for_whom: Vec<String>,
    /// Pay with this card of the sender (label or resource name); shares can be claimed once the bank has paid
    #[arg(long, value_name = "CARD")]
    card: Option<String>,
    /// Apply the limits of class 1 also to a sender without an owner, a password, an identity or a daily limit
    #[arg(long)]
    within_limits: bool,
    /// Time until the envelope expires, such as 10m; at most 24h [default: 24h]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    expires_in: Option<Duration>,
    /// Greeting (祝福语) for the receivers, up to 256 bytes
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    greeting: String,
    #[command(flatten)]
    metadata: MetadataArgs,
    #[command(flatten)]
    wait: WaitArg,
    #[command(flatten)]
    key: KeyArg,
}

/// Claim a share of an envelope
///
/// Each receiver gets one share. Claiming again shows the same share and pays nothing.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore envelope claim env_0192000000008100800000000deadb12 acc_wang"
)]
struct Claim {
    /// Envelope id
    #[arg(value_name = "ENVELOPE", value_parser = read_envelope)]
    envelope: EnvelopeId,
    /// Receiver's account alias or id
    #[arg(value_name = "RECEIVER")]
    receiver: String,
    #[command(flatten)]
    key: KeyArg,
}

/// Show an envelope and its claims
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore envelope show env_0192000000008100800000000deadb12")]
struct ShowOne {
    /// Envelope id
    #[arg(value_name = "ENVELOPE", value_parser = read_envelope)]
    envelope: EnvelopeId,
    /// Allow a stale read; the result includes its log position
    #[arg(long)]
    stale_ok: bool,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Send(args) => send(args, &context),
        Command::Claim(args) => claim(args, &context),
        Command::Show(ShowOne { envelope, stale_ok, .. }) => app::block_on(async {
            let client = context.connect().await?;
            let envelope = client.annotated_envelope(*envelope, freshness(*stale_ok)).await?;
            context.screen().show(&EnvelopeView::new(&envelope, &context))
        }),
    }
}

fn send(args: &Send, context: &CliContext<'_>) -> Result<(), Failure> {
    let sender = context.account(&args.sender)?;
    let named = args.for_whom.iter().map(|named| named_share(named, context));
    let named: Vec<(AccountId, String)> = named.collect::<Result<_, _>>()?;
    app::block_on(async {
        // Parsing the amount needs the account's currency.
        let account = context.connect().await?.account(sender, Freshness::Linearizable).await?;
        let money = |written: &str| read_money(written, account.currency.code());
        let Money { amount, currency } = money(&args.total)?;
        let split = match (args.shares, args.random) {
            (Some(shares), true) => Split::Lucky(shares),
            (Some(shares), false) => Split::Even(shares),
            (None, _) => {
                let share =
                    |(receiver, amount): &(_, String)| Ok((*receiver, money(amount)?.amount));
                Split::Directed(named.iter().map(share).collect::<Result<_, Failure>>()?)
            }
        };
        let new = NewEnvelope::new(sender, Money { amount, currency }, split)
            .with_greeting(&args.greeting)
            .with_metadata(args.metadata.pairs()?);
        let new = if args.within_limits { new.within_limits() } else { new };
        let new = match args.expires_in {
            Some(ttl) => new.expiring_in(ttl),
            None => new,
        };
        let new = match &args.card {
            Some(card) => {
                new.from_card(super::card::find(&context.connect().await?, sender, card).await?)
            }
            None => new,
        };
        let new = new.no_wait(args.wait.no_wait);
        let send =
            async |client: &Client, key: &str| client.send_envelope(&new.with_key(key)).await;
        let sent = context.send_new(currency, &args.key, send).await?;
        context.screen().show(&Done::new("sent", &sent).with_amount(units(amount), currency))
    })
}

/// Parses a share such as `acc_wang=5.20`.
pub(super) fn named_share(
    text: &str,
    context: &CliContext<'_>,
) -> Result<(AccountId, String), Failure> {
    let (receiver, amount) = text.split_once('=').ok_or_else(|| {
        Failure::coded("INVALID_FIELD", format!("`{text}` is not RECEIVER=AMOUNT"))
            .with_hint("write it like acc_wang=5.20".to_owned())
    })?;
    Ok((context.account(receiver)?, amount.to_owned()))
}

fn claim(args: &Claim, context: &CliContext<'_>) -> Result<(), Failure> {
    let receiver = context.account(&args.receiver)?;
    app::block_on(async {
        let request = Request::claim_envelope(args.envelope, receiver);
        let sent = context.send(request, None, &args.key).await?;
        // Read the envelope for its currency. The claim has succeeded even if this read fails.
        let envelope =
            sent.client.annotated_envelope(args.envelope, Freshness::Linearizable).await.ok();
        let mut done = Done::new("claimed", &sent);
        if let (Some(share), Some(envelope)) = (sent.posted.share, &envelope) {
            done = done.with_amount(units(share), envelope.currency);
        }
        let envelope = envelope.map(|envelope| EnvelopeView::new(&envelope, context));
        context.screen().show(&Claimed { done, envelope })
    })
}

pub(super) fn read_envelope(text: &str) -> Result<EnvelopeId, String> {
    text.strip_prefix("envelopes/").unwrap_or(text).parse().map_err(|why: IdError| why.to_string())
}

/// A claim, and the envelope after it.
#[derive(Debug, Serialize)]
struct Claimed {
    #[serde(flatten)]
    done: Done,
    #[serde(skip_serializing_if = "Option::is_none")]
    envelope: Option<EnvelopeView>,
}

impl Show for Claimed {
    fn text(&self, paint: Paint) -> String {
        let left = self.envelope.as_ref().map(|envelope| format!("\n  {}", envelope.left()));
        let greeting = self.envelope.as_ref().and_then(|envelope| envelope.greeting.as_ref());
        let greeting = greeting.map(|text| format!("\n  {}", one_line(text))).unwrap_or_default();
        self.done.text(paint) + &greeting + &left.unwrap_or_default()
    }
}

#[derive(Debug, Serialize)]
pub(super) struct EnvelopeView {
    envelope: String,
    sender_account: String,
    amount: Amount,
    remaining: Amount,
    share_count: u32,
    state: &'static str,
    expire_time: String,
    shares: Vec<ShareView>,
    position: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    greeting: Option<String>,
    #[serde(flatten)]
    metadata: AnnotationView,
    #[serde(skip)]
    sender: String,
}

#[derive(Debug, Serialize)]
struct ShareView {
    account: String,
    amount: Amount,
    is_luckiest: bool,
    #[serde(skip)]
    name: String,
}

impl EnvelopeView {
    pub(super) fn new(
        envelope: &client::Annotated<client::Envelope>,
        context: &CliContext<'_>,
    ) -> Self {
        let amount = |minor: i64| Amount::new(minor, envelope.currency);
        let state = match envelope.state {
            EnvelopeState::Unpaid => "unpaid",
            EnvelopeState::Open => "open",
            EnvelopeState::Empty => "empty",
            EnvelopeState::Expired => "expired",
        };
        let share = |share: &EnvelopeShare| ShareView {
            account: share.receiver.to_string(),
            amount: amount(share.amount),
            is_luckiest: share.is_luckiest,
            name: context.name(share.receiver),
        };
        Self {
            envelope: envelope.id.to_string(),
            sender_account: envelope.sender.to_string(),
            amount: amount(envelope.amount),
            remaining: amount(envelope.remaining),
            share_count: envelope.share_count,
            state,
            expire_time: time(envelope.expires_at),
            shares: envelope.shares.iter().map(share).collect(),
            position: envelope.position.index,
            greeting: Some(envelope.memo.clone()).filter(|greeting| !greeting.is_empty()),
            metadata: AnnotationView::new("", &envelope.metadata),
            sender: context.name(envelope.sender),
        }
    }

    /// A summary of what is left, and of the largest share so far.
    fn left(&self) -> String {
        let claimed = self.shares.len();
        let luckiest = self.shares.iter().find(|share| share.is_luckiest);
        let luckiest =
            luckiest.map(|best| format!(", luckiest {} with {}", best.name, best.amount));
        let (remaining, count) = (self.remaining, self.share_count);
        format!("{remaining} left, {claimed} of {count} claimed{}", luckiest.unwrap_or_default())
    }
}

impl Show for EnvelopeView {
    fn text(&self, paint: Paint) -> String {
        let mut lines = vec![
            format!("envelope   {}", paint.bold(&self.envelope)),
            format!("from       {}", self.sender),
            format!("amount     {}", self.amount),
            format!("state      {}, until {}", self.state, self.expire_time),
            format!("shares     {}", self.left()),
        ];
        let share = |share: &ShareView| format!("  {:>10}  {}", share.amount, share.name);
        lines.extend(self.shares.iter().map(share));
        lines.extend(self.greeting.as_ref().map(|text| format!("greeting   {}", one_line(text))));
        lines.extend(self.metadata.lines());
        lines.join("\n")
    }
}
