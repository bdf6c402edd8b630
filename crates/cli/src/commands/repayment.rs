//! `paycore repayment`: credit card repayments and bank reconciliation.

mod bill;
mod list;
mod reconcile;
mod recover;
mod suspense;

use std::time::Duration;

use clap::Subcommand;
use client::{
    AccountId, Client, Freshness, Money, NewRepayment, Portion, Repayment, RepaymentId,
    RepaymentKind, RepaymentStage, RepaymentState, Subject,
};
use ledger::{IdError, Time};
use products::BusinessDate;
use serde::Serialize;

use self::bill::{Billed, Repaid};
use super::balance::freshness;
use super::bank_result::WaitArg;
use super::context::{CliContext, Sent, read_money, told};
use super::views::{Amount, Done, units};
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use app::output::{Paint, Show, time};

/// The polling interval of `--wait`.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// Repay credit cards and reconcile with banks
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
    Recover(recover::Args),
    Suspense(suspense::Args),
    Clear(Clear),
}

/// Repay a credit card
///
/// The account is debited immediately. The bank is then queried until it gives a final result: either the card is
/// repaid or the money is returned, and then the command exits with 3.
///
/// --full and --minimum fetch the card's bill first. A retry with the same --idempotency-key shows the original
/// repayment, even if the bill has changed. A new key repays what the bank currently reports as due, and is refused
/// while another repayment of the card is under way.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore repayment send acc_lin sim/tok_lin 600.00 --currency CNY"
)]
struct Send {
    /// Payer's account alias or id
    #[arg(value_name = "PAYER")]
    payer: String,
    /// Label or resource name of a bound card (see `paycore card list`). Operators can also give BANK/TOKEN, which
    /// bypasses the customer's limits and fees; TOKEN is the bank's token, and a card number is refused
    #[arg(value_name = "CARD")]
    card: String,
    /// Amount, such as 600.00
    #[arg(value_name = "AMOUNT", required_unless_present_any = ["full", "minimum"], requires = "currency")]
    amount: Option<String>,
    /// ISO 4217 currency code, such as CNY
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// Repay the full bill instead of AMOUNT
    #[arg(long, conflicts_with_all = ["amount", "currency", "minimum"])]
    full: bool,
    /// Repay the minimum due instead of AMOUNT
    #[arg(long, conflicts_with_all = ["amount", "currency"])]
    minimum: bool,
    /// Record AMOUNT as a partial repayment of the bill
    #[arg(long, requires = "amount", conflicts_with_all = ["full", "minimum"])]
    partial: bool,
    /// Record AMOUNT as chosen by the payer, independent of the bill
    #[arg(long, requires = "amount", conflicts_with_all = ["full", "minimum", "partial"])]
    free: bool,
    /// Pay with another bound card (label or resource name) instead of the balance
    #[arg(long, value_name = "CARD")]
    from: Option<String>,
    #[command(flatten)]
    wait: WaitArg,
    #[command(flatten)]
    key: KeyArg,
}

impl Send {
    /// The portion of the bill that the flags select, if any.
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

/// Show a repayment's status
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore repayment show rep_0192000000008400800000000deadb12 --wait"
)]
struct ShowOne {
    /// Repayment id
    #[arg(value_name = "REPAYMENT", value_parser = read_repayment)]
    repayment: RepaymentId,
    /// Wait for the bank's final result
    #[arg(long, conflicts_with = "stale_ok")]
    wait: bool,
    /// Allow a stale read; the result includes its log position
    #[arg(long)]
    stale_ok: bool,
}

/// Record a bank's result manually
///
/// Use this when the bank does not answer status queries. --not-paid refunds the payer immediately, so confirm first
/// that the bank will never pay. It is rejected with BANK_MAY_STILL_PAY before the bank's cut-off. A final result
/// already received from the bank is not changed. Operators only.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore repayment resolve rep_0192000000008400800000000deadb12 --not-paid"
)]
#[command(group = clap::ArgGroup::new("verdict").required(true).multiple(true).args(["paid", "not_paid"]))]
struct Resolve {
    /// Repayment id
    #[arg(value_name = "REPAYMENT", value_parser = read_repayment)]
    repayment: RepaymentId,
    /// Resolve the debit of the funding card instead of the payment to the receiving card
    #[arg(long)]
    funding: bool,
    /// The bank made the payment
    #[arg(long)]
    paid: bool,
    /// The bank did not make the payment and never will
    #[arg(long)]
    not_paid: bool,
}

/// Assign a payment in suspense to an account
///
/// Money that the bank collected unexpectedly is credited to the account. With --collect, money that the bank paid out
/// unexpectedly, or after the payer was refunded, is debited from the account. Each payment is cleared once, in full.
/// Operators only.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore repayment clear sim by-hand-1 acc_lin --collect")]
struct Clear {
    /// Bank, as named in the topology
    #[arg(value_name = "BANK")]
    bank: String,
    /// Payment reference from `paycore repayment suspense`
    #[arg(value_name = "REFERENCE")]
    reference: String,
    /// Alias or id of the account to credit or debit
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Debit the account for money that the bank paid out
    #[arg(long)]
    collect: bool,
    #[command(flatten)]
    key: KeyArg,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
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
        Command::Reconcile(args) => reconcile::run(args, invocation),
        Command::Recover(args) => recover::run(args, &context),
        Command::Suspense(_) => suspense::run(invocation),
        Command::Clear(args) => {
            let whose = (context.account(&args.account)?, args.collect);
            app::block_on(async {
                let clear = async |client: &Client, key: &str| {
                    client.clear_suspense((&args.bank, &args.reference), whose, key).await
                };
                match context.send_new(None, &args.key, clear).await {
                    Ok(sent) => context.screen().show(&Done::new("cleared", &sent)),
                    Err(why) => {
                        let why = context.in_currency_of(Subject::Account(whose.0), why).await;
                        Err(explain_clearing(why))
                    }
                }
            })
        }
    }
}

/// The codes speak of the order that books a clearing, which the operator never sees.
fn explain_clearing(why: Failure) -> Failure {
    match why.code() {
        Some("ORDER_NOT_FOUND") => why.saying("no such case can be cleared").with_hint(
            "see `paycore repayment suspense`. A payment to a card needs --collect, a debit must not have it, and a case can be cleared for 399 days",
        ),
        Some("ORDER_NOT_PAYABLE" | "RETURNED") => why.with_hint(
            "the case may be cleared already; check that `paycore repayment suspense` still lists it",
        ),
        _ => why,
    }
}

fn send(args: &Send, context: &CliContext<'_>) -> Result<(), Failure> {
    let payer = context.account(&args.payer)?;
    if args.full || args.minimum {
        return bill::repay(args, payer, context);
    }
    let (Some(amount), Some(currency)) = (&args.amount, &args.currency) else {
        return Err(Failure::usage(
            "the amount is missing; pass AMOUNT with --currency, or --full, or --minimum",
        ));
    };
    pay(args, payer, read_money(amount, currency)?, args.portion(), None, context)
}

/// Sends the repayment and prints it, with the bill if that determined the amount.
fn pay(
    args: &Send,
    payer: AccountId,
    money: Money,
    portion: Option<Portion>,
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
        let new = new.no_wait(args.wait.no_wait);
        let send =
            async |client: &Client, key: &str| client.send_repayment(&new.with_key(key)).await;
        let sent = context.send_new(money.currency, &args.key, send).await?;
        args.wait.repayment(&sent, context).await?;
        let done = Done::new("sent", &sent).with_amount(units(money.amount), money.currency);
        context.screen().show(&Repaid { done: Some(done), bill })?;
        if let Some(date) = later_date(&sent).await {
            let late = format_args!(
                "today's cut-off has passed; the card's bank counts the repayment on {date}"
            );
            context.screen().warn(late);
        }
        Ok(())
    })
}

/// The repayment's value date at the bank, if it is later than the day of payment. A failed read is
/// ignored, because the repayment was already sent.
async fn later_date(sent: &Sent) -> Option<String> {
    let id = sent.posted.repayment?;
    let repayment = sent.client.repayment(id, Freshness::Linearizable).await.ok()?;
    sent.client.day_offset().await.ok()?.adopt();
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
            let next = "contact the bank, then run `paycore repayment resolve`";
            lines.push(format!("manual     since {since}: {next}"));
        }
        for (place, stage) in progress.enumerate() {
            let title = if place == 0 { "progress" } else { "" };
            lines.push(format!("{title:<10} {stage}"));
        }
        lines.join("\n")
    }
}
