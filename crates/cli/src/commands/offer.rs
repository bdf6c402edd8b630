//! `paycore offer`: transfers that the receiver must accept.

use clap::Subcommand;
use client::{Client, NewOffer, OfferId, OfferState, Request};
use ledger::IdError;
use serde::Serialize;

use super::balance::freshness;
use super::context::{CliContext, read_money};
use super::views::{Amount, Done, units};
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use app::output::{Paint, Show, time};

/// Send transfers that the receiver must accept
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Send(Send),
    Accept(Accept),
    Return(Return),
    Show(ShowOne),
}

/// Send money for the receiver to accept
///
/// The money returns to the sender if it is not accepted within 24 hours.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore offer send acc_lin acc_wang 20.00 --currency CNY")]
struct Send {
    /// Sender's account alias or id
    #[arg(value_name = "SENDER")]
    sender: String,
    /// Receiver's account alias or id
    #[arg(value_name = "RECEIVER")]
    receiver: String,
    /// Amount, such as 20.00
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// ISO 4217 currency code, such as CNY
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// Apply the limits of class 1 also to a sender without an owner, a password, an identity or a daily limit
    #[arg(long)]
    within_limits: bool,
    #[command(flatten)]
    key: KeyArg,
}

/// Accept an offer
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore offer accept off_0192000000008300800000000deadb12 acc_wang"
)]
struct Accept {
    /// Offer id
    #[arg(value_name = "OFFER", value_parser = read_offer)]
    offer: OfferId,
    /// Alias or id of the receiver named in the offer
    #[arg(value_name = "RECEIVER")]
    receiver: String,
    #[command(flatten)]
    key: KeyArg,
}

/// Return an offer's money to its sender
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore offer return off_0192000000008300800000000deadb12")]
struct Return {
    /// Offer id
    #[arg(value_name = "OFFER", value_parser = read_offer)]
    offer: OfferId,
    #[command(flatten)]
    key: KeyArg,
}

/// Show an offer
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore offer show off_0192000000008300800000000deadb12")]
struct ShowOne {
    /// Offer id
    #[arg(value_name = "OFFER", value_parser = read_offer)]
    offer: OfferId,
    /// Allow a stale read; the result includes its log position
    #[arg(long)]
    stale_ok: bool,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Send(args) => send(args, &context),
        Command::Accept(args) => {
            let receiver = context.account(&args.receiver)?;
            answer("accepted", Request::accept_offer(args.offer, receiver), &args.key, &context)
        }
        Command::Return(args) => {
            answer("returned", Request::return_offer(args.offer), &args.key, &context)
        }
        Command::Show(ShowOne { offer, stale_ok, .. }) => app::block_on(async {
            let client = context.connect().await?;
            let offer = client.offer(*offer, freshness(*stale_ok)).await?;
            context.screen().show(&OfferView::new(&offer, &context))
        }),
    }
}

fn send(args: &Send, context: &CliContext<'_>) -> Result<(), Failure> {
    let (sender, receiver) = (context.account(&args.sender)?, context.account(&args.receiver)?);
    let money = read_money(&args.amount, &args.currency)?;
    let new = NewOffer::new(sender, receiver, money);
    let new = if args.within_limits { new.within_limits() } else { new };
    app::block_on(async {
        let send = async |client: &Client, key: &str| client.send_offer(&new.with_key(key)).await;
        let sent = context.send_new(money.currency, &args.key, send).await?;
        let done = Done::new("offered", &sent);
        context.screen().show(&done.with_amount(units(money.amount), money.currency))
    })
}

fn answer(
    what: &'static str,
    request: Request,
    key: &KeyArg,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    app::block_on(async {
        let sent = context.send(request, None, key).await?;
        context.screen().show(&Done::new(what, &sent))
    })
}

pub(super) fn read_offer(text: &str) -> Result<OfferId, String> {
    text.strip_prefix("offers/").unwrap_or(text).parse().map_err(|why: IdError| why.to_string())
}

#[derive(Debug, Serialize)]
struct OfferView {
    offer: String,
    sender_account: String,
    receiver_account: String,
    amount: Amount,
    state: &'static str,
    expire_time: String,
    position: u64,
    #[serde(skip)]
    names: [String; 2],
}

impl OfferView {
    fn new(offer: &client::Offer, context: &CliContext<'_>) -> Self {
        let state = match offer.state {
            OfferState::Unpaid => "unpaid",
            OfferState::Open => "open",
            OfferState::Accepted => "accepted",
            OfferState::Returned => "returned",
        };
        Self {
            offer: offer.id.to_string(),
            sender_account: offer.sender.to_string(),
            receiver_account: offer.receiver.to_string(),
            amount: Amount::new(offer.amount, offer.currency),
            state,
            expire_time: time(offer.expires_at),
            position: offer.position.index,
            names: [offer.sender, offer.receiver].map(|account| context.name(account)),
        }
    }
}

impl Show for OfferView {
    fn text(&self, paint: Paint) -> String {
        let [sender, receiver] = &self.names;
        let until = match self.state {
            "open" | "unpaid" => format!(", until {}", self.expire_time),
            _ => String::new(),
        };
        [
            format!("offer      {}", paint.bold(&self.offer)),
            format!("from       {sender}"),
            format!("to         {receiver}"),
            format!("amount     {}", self.amount),
            format!("state      {}{until}", self.state),
        ]
        .join("\n")
    }
}
