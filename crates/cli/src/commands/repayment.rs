//! `paycore repayment`: credit cards, repaid from an account.

mod bill;
mod list;
mod reconcile;
mod suspense;

use std::time::Duration;

use clap::Subcommand;
use client::{
    AccountId, Client, Freshness, Money, NewRepayment, Portion, Repayment, RepaymentId,
    RepaymentKind, RepaymentStage, RepaymentState,
};
use ledger::{IdError, Time};
use products::BusinessDate;
use serde::Serialize;

use self::bill::{Billed, Repaid};
use super::balance::freshness;
use super::context::{CliContext, Sent, read_money, told};
use super::views::{Amount, Done, units};
use app::Invocation;
use app::exit::Failure;
use app::options::{Connection, KeyArg};
use app::output::{Paint, Show, time};

/// How often a repayment is looked at whose end is waited for.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// Repay credit cards
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Send(Send),
    Show(ShowOne),
    List(list::Args),
    Resolve(Resolve),
    Reconcile(reconcile::Args),
    Suspense(suspense::Args),
    Clear(Clear),
}

/// Repay a credit card
///
/// The account pays at once. The card's bank is then asked until it has said for certain what it did: either the card is repaid, or the
/// money goes back.
///
/// With --full or --minimum the bank is asked for the card's bill first. Repeated with its --idempotency-key the command shows what was repaid
/// under that key, whatever the bill says by then; under a new key it repays what the bank still asks for, which may not count a repayment
/// that is under way.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore repayment send acc_lin sim/tok_lin 600.00 --currency CNY"
)]
struct Send {
    /// Who pays: an alias, or an id
    #[arg(value_name = "PAYER")]
    payer: String,
    /// Which card: one of the account's (`paycore card list`), by its label or its name, or any as BANK/TOKEN: what its bank calls it, and
    /// never its number. That form skips the customer's limits and fees, and is for operators only
    #[arg(value_name = "CARD")]
    card: String,
    /// How much, such as 600.00
    #[arg(value_name = "AMOUNT", required_unless_present_any = ["full", "minimum"], requires = "currency")]
    amount: Option<String>,
    /// Its currency, by its code in ISO 4217
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// All of the card's bill, instead of an amount
    #[arg(long, conflicts_with_all = ["amount", "currency", "minimum"])]
    full: bool,
    /// The least that the card's bill asks for, instead of an amount
    #[arg(long, conflicts_with_all = ["amount", "currency"])]
    minimum: bool,
    /// The amount is a part of what the card's bill asks for: that is kept with the repayment
    #[arg(long, requires = "amount", conflicts_with_all = ["full", "minimum"])]
    partial: bool,
    /// The amount is the payer's own, whatever the bill asks for: that is kept with the repayment
    #[arg(long, requires = "amount", conflicts_with_all = ["full", "minimum", "partial"])]
    free: bool,
    /// Another of the account's cards that pays, by its label or its name; the account does, when absent
    #[arg(long, value_name = "CARD")]
    from: Option<String>,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    reach: Connection,
}

impl Send {
    /// How the payer came to the amount, if he says so.
    fn portion(&self) -> Option<Portion> {
        let said = [
            (self.full, Portion::Full),
            (self.minimum, Portion::Minimum),
            (self.partial, Portion::Partial),
            (self.free, Portion::Free),
        ];
        said.into_iter().find_map(|(is_so, portion)| is_so.then_some(portion))
    }
}

/// Show how far a repayment is
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore repayment show rep_0192000000008400800000000deadb12 --wait"
)]
struct ShowOne {
    /// The repayment
    #[arg(value_name = "REPAYMENT", value_parser = read_repayment)]
    repayment: RepaymentId,
    /// Wait until its bank has said what it did
    #[arg(long, conflicts_with = "stale_ok")]
    wait: bool,
    /// Take an answer that may lag behind; its position says how far it goes
    #[arg(long)]
    stale_ok: bool,
    #[command(flatten)]
    reach: Connection,
}

/// Say what a card's bank has told you
///
/// For a bank that answers no inquiry. If it has not paid, the payer has his money back at once: so it must be certain that it never will.
/// Before the bank's cut-off --not-paid is rejected (BANK_MAY_STILL_PAY). What the bank has said for certain before stays so. Operators only.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore repayment resolve rep_0192000000008400800000000deadb12 --not-paid"
)]
#[group(id = "verdict", required = true, args = ["paid", "not_paid"])]
struct Resolve {
    /// The repayment
    #[arg(value_name = "REPAYMENT", value_parser = read_repayment)]
    repayment: RepaymentId,
    /// It is the bank that was asked for the money, and not the one that was to be paid
    #[arg(long)]
    funding: bool,
    /// The bank has made the payment
    #[arg(long)]
    paid: bool,
    /// The bank has not, and never will
    #[arg(long)]
    not_paid: bool,
    #[command(flatten)]
    reach: Connection,
}

/// Say whose a bank's payment in suspense is
///
/// What the bank took in without being asked is paid to the account. What it paid out unasked, or although the payer had his money back, is
/// taken from the account with --collect. Each payment is cleared whole, and once. Operators only.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore repayment clear sim by-hand-1 acc_lin --collect")]
struct Clear {
    /// The bank, as the topology names it
    #[arg(value_name = "BANK")]
    bank: String,
    /// The payment, as `paycore repayment suspense` lists it
    #[arg(value_name = "REFERENCE")]
    reference: String,
    /// Whose it is: an alias, or an id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// The bank has paid the money out, and the account pays for it
    #[arg(long)]
    collect: bool,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    reach: Connection,
}

impl Args {
    /// The flags that say how to connect to the cluster.
    pub const fn reach(&self) -> &Connection {
        match &self.command {
            Command::Send(args) => &args.reach,
            Command::Show(args) => &args.reach,
            Command::List(args) => &args.reach,
            Command::Resolve(args) => &args.reach,
            Command::Reconcile(args) => &args.reach,
            Command::Suspense(args) => &args.reach,
            Command::Clear(args) => &args.reach,
        }
    }
}

/// Runs the command.
pub fn run(args: &Args, around: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(around)?;
    match &args.command {
        Command::Send(args) => send(args, &context),
        Command::Show(args) => app::block_on(async {
            let client = context.connect().await?;
            let repayment = look(&client, args).await?;
            context.screen().show(&RepaymentView::new(&repayment, &context))
        }),
        Command::Resolve(args) => app::block_on(async {
            let client = context.connect().await?;
            let resolved = client.resolve_repayment((args.repayment, args.funding), args.paid);
            resolved.await.map_err(|error| told(error, None))?;
            let repayment = client.repayment(args.repayment, Freshness::Linearizable).await?;
            context.screen().show(&RepaymentView::new(&repayment, &context))
        }),
        Command::List(args) => list::run(args, &context),
        Command::Reconcile(args) => reconcile::run(args, around),
        Command::Suspense(_) => suspense::run(around),
        Command::Clear(args) => {
            let whose = (context.account(&args.account)?, args.collect);
            app::block_on(async {
                let clear = async |client: &Client, key: &str| {
                    client.clear_suspense((&args.bank, &args.reference), whose, key).await
                };
                let sent = context.send_new(None, &args.key, clear).await?;
                context.screen().show(&Done::new("cleared", &sent))
            })
        }
    }
}

fn send(args: &Send, context: &CliContext<'_>) -> Result<(), Failure> {
    let payer = context.account(&args.payer)?;
    if args.full || args.minimum {
        return bill::repay(args, payer, context);
    }
    let (Some(amount), Some(currency)) = (&args.amount, &args.currency) else {
        return Err(Failure::usage("say how much: an amount and --currency, --full or --minimum"));
    };
    pay(args, (payer, read_money(amount, currency)?, args.portion()), None, context)
}

/// Sends the repayment, and shows it with the bill that has said how much, if one has.
fn pay(
    args: &Send,
    (payer, money, portion): (AccountId, Money, Option<Portion>),
    bill: Option<&Billed>,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    app::block_on(async {
        let card = if args.card.contains('/') {
            args.card.clone()
        } else {
            super::card::find(&context.connect().await?, payer, &args.card).await?.to_string()
        };
        let new = NewRepayment::new(payer, card, money);
        let new = match portion {
            Some(portion) => new.with_portion(portion),
            None => new,
        };
        let new = match &args.from {
            Some(from) => {
                new.from_card(super::card::find(&context.connect().await?, payer, from).await?)
            }
            None => new,
        };
        let send =
            async |client: &Client, key: &str| client.send_repayment(&new.with_key(key)).await;
        let sent = context.send_new(money.currency, &args.key, send).await?;
        let done = Done::new("sent", &sent).with_amount(units(money.amount), money.currency);
        context.screen().show(&Repaid { done: Some(done), bill })?;
        if let Some(date) = later_date(&sent).await {
            let late = format_args!("the card's bank counts it on {date}: today it is too late");
            context.screen().warn(late);
        }
        Ok(())
    })
}

/// The day on which a card's bank counts a repayment, when that is not the day on which it was sent. What was sent stays so, whether anybody
/// can read it or not.
async fn later_date(sent: &Sent) -> Option<String> {
    let id = sent.posted.repayment?;
    let repayment = sent.client.repayment(id, Freshness::Linearizable).await.ok()?;
    let today = BusinessDate::at(repayment.paid_at?).to_string();
    Some(repayment.value_date).filter(|date| *date > today)
}

async fn look(client: &Client, args: &ShowOne) -> Result<Repayment, Failure> {
    loop {
        let freshness: Freshness = freshness(args.stale_ok);
        let repayment = client.repayment(args.repayment, freshness).await?;
        let is_over = match repayment.state {
            RepaymentState::Unpaid | RepaymentState::UnderWay => false,
            RepaymentState::Done | RepaymentState::Refunded => true,
        };
        if is_over || !args.wait {
            return Ok(repayment);
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

fn read_repayment(text: &str) -> Result<RepaymentId, String> {
    let id = text.strip_prefix("repayments/").unwrap_or(text);
    id.parse().map_err(|why: IdError| why.to_string())
}

/// What a person calls it.
pub(super) const fn word_of_kind(kind: RepaymentKind) -> &'static str {
    match kind {
        RepaymentKind::Repayment => "repayment",
        RepaymentKind::Withdrawal => "withdrawal",
        RepaymentKind::TopUp => "top-up",
        RepaymentKind::Payment => "payment",
        RepaymentKind::Unasked => "unasked",
        RepaymentKind::Refund => "refund",
        RepaymentKind::Clearing => "clearing",
        RepaymentKind::Unlisted => "unlisted",
        RepaymentKind::Settlement => "settlement",
    }
}

/// A stage that a repayment has reached.
#[derive(Debug, Serialize)]
struct StageView {
    stage: &'static str,
    reach_time: String,
}

impl StageView {
    fn new((stage, at): &(RepaymentStage, Time)) -> Self {
        let stage = match stage {
            RepaymentStage::Funding => "funding",
            RepaymentStage::NotFunded => "not funded",
            RepaymentStage::UnderWay => "under way",
            RepaymentStage::Paying => "paying",
            RepaymentStage::Done => "done",
            RepaymentStage::Refunded => "refunded",
        };
        Self { stage, reach_time: time(*at) }
    }
}

/// A repayment as it is shown.
#[derive(Debug, Serialize)]
struct RepaymentView {
    repayment: String,
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    payer_account: Option<String>,
    #[serde(skip_serializing_if = "String::is_empty")]
    card: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    from_card: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    payee: String,
    amount: Amount,
    #[serde(skip_serializing_if = "Option::is_none")]
    portion: Option<&'static str>,
    fee: Amount,
    state: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pay_time: Option<String>,
    #[serde(skip_serializing_if = "String::is_empty")]
    value_date: String,
    progress: Vec<StageView>,
    inquiries: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    manual_time: Option<String>,
    position: u64,
    #[serde(skip)]
    payer: String,
}

impl RepaymentView {
    fn new(repayment: &Repayment, context: &CliContext<'_>) -> Self {
        let state = match repayment.state {
            RepaymentState::Unpaid => "unpaid",
            RepaymentState::UnderWay => "under way",
            RepaymentState::Done => "done",
            RepaymentState::Refunded => "refunded",
        };
        Self {
            kind: word_of_kind(repayment.kind),
            from_card: repayment.from_card.clone(),
            payee: repayment.payee.clone(),
            fee: Amount::new(repayment.fee, repayment.currency),
            repayment: repayment.id.to_string(),
            payer_account: repayment.payer.map(|payer| payer.to_string()),
            card: repayment.card.clone(),
            amount: Amount::new(repayment.amount, repayment.currency),
            portion: repayment.portion.map(|portion| match portion {
                Portion::Full => "full",
                Portion::Minimum => "minimum",
                Portion::Partial => "partial",
                Portion::Free => "free",
            }),
            state,
            pay_time: repayment.paid_at.map(time),
            value_date: repayment.value_date.clone(),
            progress: repayment.progress.iter().map(StageView::new).collect(),
            inquiries: repayment.inquiries,
            manual_time: repayment.manual_since.map(time),
            position: repayment.position.index,
            payer: repayment.payer.map_or_else(|| "nobody".to_owned(), |payer| context.name(payer)),
        }
    }
}

impl Show for RepaymentView {
    fn text(&self, paint: Paint) -> String {
        let paid = self.pay_time.as_ref().map(|at| format!(", paid {at}")).unwrap_or_default();
        let portion = self.portion.map(|portion| format!(" ({portion})")).unwrap_or_default();
        let counted = match self.value_date.as_str() {
            "" => String::new(),
            date => format!(", counted {date}"),
        };
        let account =
            |card: &String| if card.is_empty() { self.payer.clone() } else { card.clone() };
        let progress = self
            .progress
            .iter()
            .map(|StageView { stage, reach_time }| format!("{reach_time}  {stage}"));
        let mut lines = vec![
            format!("{:<10} {}", self.kind, paint.bold(&self.repayment)),
            format!("from       {}", account(&self.from_card)),
            format!(
                "to         {}",
                account(if self.payee.is_empty() { &self.card } else { &self.payee })
            ),
            format!("amount     {}{portion}, fee {}", self.amount, self.fee),
            format!(
                "state      {}{paid}{counted}, bank asked {} times",
                self.state, self.inquiries
            ),
        ];
        if let Some(since) = &self.manual_time {
            let next = "somebody has to ask its bank, and `paycore repayment resolve` it";
            lines.push(format!("manual     since {since}: {next}"));
        }
        for (place, stage) in progress.enumerate() {
            let title = if place == 0 { "progress" } else { "" };
            lines.push(format!("{title:<10} {stage}"));
        }
        lines.join("\n")
    }
}
