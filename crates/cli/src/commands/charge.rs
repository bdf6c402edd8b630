//! `paycore charge`: merchants charge, their customers pay, and what becomes of that.

mod pending;

use clap::Subcommand;
use client::{Charge, ChargeId, ChargeRequest, ChargeState, Client};
use ledger::{Currency, IdError};
use serde::Serialize;

use super::balance::freshness;
use super::context::{CliContext, read_money};
use super::views::{Amount, Done, units};
use app::Invocation;
use app::exit::Failure;
use app::options::{Connection, KeyArg};
use app::output::{Paint, Show, time};

/// Charge customers, pay charges, refund them, share them out
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Create(Create),
    Collect(Collect),
    Pay(Pay),
    /// Close a charge that nobody has paid: nobody can any more
    #[command(after_help = "Example:\n  paycore charge close chg_0192000000008500800000000deadb12")]
    Close(One),
    Refund(Refund),
    Share(Share),
    ReturnShare(ReturnShare),
    /// Let the merchant have what is left now, less the fee
    #[command(
        after_help = "Example:\n  paycore charge settle chg_0192000000008500800000000deadb12"
    )]
    Settle(One),
    Show(ShowOne),
    Pending(pending::Pending),
}

/// Charge somebody
///
/// The charge waits for its payment for 7 days. The merchant has the money on the next business day, less the fee.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore charge create acc_shop 30.00 --currency CNY")]
struct Create {
    /// Who is paid: an alias, or an id
    #[arg(value_name = "MERCHANT")]
    merchant: String,
    /// How much, such as 30.00
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// Its currency, by its code in ISO 4217
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// Let it wait until it is settled by hand, 30 days at the most: parts of it will be shared
    #[arg(long)]
    shared: bool,
    /// The merchant's own order number: he has one charge under it, and events and the trade bill show it
    #[arg(long, value_name = "NUMBER")]
    out_trade_no: Option<String>,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    reach: Connection,
}

/// Charge whoever shows you a payment code (`paycore code payer`)
///
/// He pays at once. When he cannot, the charge is closed.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore charge collect acc_shop paycore:payers/0192… 30.00 --currency CNY"
)]
struct Collect {
    /// Who is paid: an alias, or an id
    #[arg(value_name = "MERCHANT")]
    merchant: String,
    /// What the code says
    #[arg(value_name = "CODE")]
    code: String,
    /// How much, such as 30.00
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// Its currency, by its code in ISO 4217
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// Let it wait until it is settled by hand, 30 days at the most: parts of it will be shared
    #[arg(long)]
    shared: bool,
    /// The merchant's own order number: he has one charge under it, which a rejected payment closes
    #[arg(long, value_name = "NUMBER")]
    out_trade_no: Option<String>,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    reach: Connection,
}

/// Pay a charge
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore charge pay chg_0192000000008500800000000deadb12 acc_lin 30.00 --currency CNY"
)]
struct Pay {
    /// The charge
    #[arg(value_name = "CHARGE", value_parser = read_charge)]
    charge: ChargeId,
    /// Who pays: an alias, or an id
    #[arg(value_name = "PAYER")]
    payer: String,
    /// What the payer has agreed to: what the charge asks for, or it is refused
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// Its currency, by its code in ISO 4217
    #[arg(long, value_name = "CODE")]
    currency: String,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    reach: Connection,
}

#[derive(Debug, clap::Args)]
struct One {
    /// The charge
    #[arg(value_name = "CHARGE", value_parser = read_charge)]
    charge: ChargeId,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    reach: Connection,
}

/// Give a part of a payment back to whoever paid
///
/// In 50 parts at the most, within 365 days, and never more than was paid.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore charge refund chg_0192000000008500800000000deadb12 10.00 --currency CNY"
)]
struct Refund {
    /// The charge
    #[arg(value_name = "CHARGE", value_parser = read_charge)]
    charge: ChargeId,
    /// How much, such as 10.00
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// The charge's currency, by its code in ISO 4217: it says how many decimals there are
    #[arg(long, value_name = "CODE")]
    currency: String,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    reach: Connection,
}

/// Pay parts of a payment to others
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore charge share chg_0192000000008500800000000deadb12 acc_wang=5.00 --currency CNY"
)]
struct Share {
    /// The charge
    #[arg(value_name = "CHARGE", value_parser = read_charge)]
    charge: ChargeId,
    /// For whom, and how much
    #[arg(value_name = "ACCOUNT=AMOUNT", required = true, num_args = 1..=50)]
    shares: Vec<String>,
    /// The charge's currency, by its code in ISO 4217: it says how many decimals there are
    #[arg(long, value_name = "CODE")]
    currency: String,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    reach: Connection,
}

/// Give a share back, or a part of it
///
/// The merchant has it when he is settled with, or at once when he was before.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore charge return-share chg_0192000000008500800000000deadb12 acc_wang 5.00 --currency CNY"
)]
struct ReturnShare {
    /// The charge
    #[arg(value_name = "CHARGE", value_parser = read_charge)]
    charge: ChargeId,
    /// Who has the share: an alias, or an id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// How much of it, such as 5.00
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// The charge's currency, by its code in ISO 4217
    #[arg(long, value_name = "CODE")]
    currency: String,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    reach: Connection,
}

/// Show a charge
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore charge show chg_0192000000008500800000000deadb12")]
struct ShowOne {
    /// The charge
    #[arg(value_name = "CHARGE", value_parser = read_charge)]
    charge: ChargeId,
    /// Take an answer that may lag behind; its position says how far it goes
    #[arg(long)]
    stale_ok: bool,
    #[command(flatten)]
    reach: Connection,
}

impl Args {
    /// The flags that say how to connect to the cluster.
    pub const fn reach(&self) -> &Connection {
        match &self.command {
            Command::Create(args) => &args.reach,
            Command::Collect(args) => &args.reach,
            Command::Pay(args) => &args.reach,
            Command::Close(args) | Command::Settle(args) => &args.reach,
            Command::Refund(args) => &args.reach,
            Command::Share(args) => &args.reach,
            Command::ReturnShare(args) => &args.reach,
            Command::Show(args) => &args.reach,
            Command::Pending(args) => &args.reach,
        }
    }
}

/// Runs the command.
pub fn run(args: &Args, around: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(around)?;
    match &args.command {
        Command::Create(args) => {
            let merchant = context.account(&args.merchant)?;
            let money = read_money(&args.amount, &args.currency)?;
            let number = args.out_trade_no.as_deref().unwrap_or_default();
            let request =
                ChargeRequest::create(merchant, money, args.shared).with_out_trade_no(number);
            let moved = Some((units(money.amount), money.currency));
            send("charged", (request, moved), &args.key, &context)
        }
        Command::Collect(args) => {
            let merchant = context.account(&args.merchant)?;
            let money = read_money(&args.amount, &args.currency)?;
            let number = args.out_trade_no.as_deref().unwrap_or_default();
            let request =
                ChargeRequest::collect(merchant, money, &args.code).with_out_trade_no(number);
            let request = if args.shared { request.shared() } else { request };
            let moved = Some((units(money.amount), money.currency));
            send("collected", (request, moved), &args.key, &context)
        }
        Command::Pay(args) => {
            let payer = context.account(&args.payer)?;
            let money = read_money(&args.amount, &args.currency)?;
            let request = ChargeRequest::pay(args.charge, payer, money);
            let moved = Some((units(money.amount), money.currency));
            send("paid", (request, moved), &args.key, &context)
        }
        Command::Close(args) => {
            send("closed", (ChargeRequest::close(args.charge), None), &args.key, &context)
        }
        Command::Settle(args) => {
            send("settled", (ChargeRequest::settle(args.charge), None), &args.key, &context)
        }
        Command::Refund(args) => {
            let money = read_money(&args.amount, &args.currency)?;
            let request = ChargeRequest::refund(args.charge, money.amount);
            let moved = Some((units(money.amount), money.currency));
            send("refunded", (request, moved), &args.key, &context)
        }
        Command::Share(args) => {
            let shares =
                args.shares.iter().map(|share| read_share(share, &args.currency, &context));
            let shares = shares.collect::<Result<Vec<_>, Failure>>()?;
            send("shared", (ChargeRequest::share(args.charge, &shares), None), &args.key, &context)
        }
        Command::ReturnShare(args) => {
            let partner = context.account(&args.account)?;
            let money = read_money(&args.amount, &args.currency)?;
            let request = ChargeRequest::return_share(args.charge, partner, money);
            let moved = Some((units(money.amount), money.currency));
            send("returned", (request, moved), &args.key, &context)
        }
        Command::Pending(args) => pending::run(args, &context),
        Command::Show(args) => app::block_on(async {
            let client = context.connect().await?;
            let charge = client.charge(args.charge, freshness(args.stale_ok)).await?;
            context.screen().show(&ChargeView::new(&charge, &context))
        }),
    }
}

fn send(
    what: &'static str,
    (request, moved): (ChargeRequest, Option<(i64, Currency)>),
    key: &KeyArg,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    app::block_on(async {
        let send =
            async |client: &Client, key: &str| client.send_charge(&request.with_key(key)).await;
        let currency = moved.map(|(_, currency)| currency);
        let sent = context.send_new(currency, key, send).await?;
        let done = Done::new(what, &sent);
        let done = match moved {
            Some((minor, currency)) => done.with_amount(minor, currency),
            None => done,
        };
        context.screen().show(&done)
    })
}

fn read_share(
    text: &str,
    currency: &str,
    context: &CliContext<'_>,
) -> Result<(client::AccountId, client::Amount), Failure> {
    let (account, amount) = text.split_once('=').ok_or_else(|| {
        Failure::usage(format!("`{text}` says not who gets how much: write acc_wang=5.00"))
    })?;
    Ok((context.account(account)?, read_money(amount, currency)?.amount))
}

pub(super) fn read_charge(text: &str) -> Result<ChargeId, String> {
    text.strip_prefix("charges/").unwrap_or(text).parse().map_err(|why: IdError| why.to_string())
}

/// A charge as it is shown.
#[derive(Debug, Serialize)]
struct ChargeView {
    charge: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    out_trade_no: Option<String>,
    merchant_account: String,
    amount: Amount,
    state: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    payer_account: Option<String>,
    refunded: Amount,
    shared: Amount,
    fee: Amount,
    expire_time: String,
    position: u64,
    #[serde(skip)]
    names: (String, Option<String>),
}

impl ChargeView {
    fn new(charge: &Charge, context: &CliContext<'_>) -> Self {
        let state = match charge.state {
            ChargeState::Unpaid => "unpaid",
            ChargeState::Closed => "closed",
            ChargeState::Paid => "paid",
            ChargeState::Settled => "settled",
        };
        let amount = |minor| Amount::new(minor, charge.currency);
        Self {
            charge: charge.id.to_string(),
            out_trade_no: charge.out_trade_no.clone(),
            merchant_account: charge.merchant.to_string(),
            amount: amount(charge.amount),
            state,
            payer_account: charge.payer.map(|payer| payer.to_string()),
            refunded: amount(charge.refunded),
            shared: amount(charge.shared),
            fee: amount(charge.fee),
            expire_time: time(charge.expires_at),
            position: charge.position.index,
            names: (context.name(charge.merchant), charge.payer.map(|payer| context.name(payer))),
        }
    }
}

impl Show for ChargeView {
    fn text(&self, paint: Paint) -> String {
        let (merchant, payer) = &self.names;
        let state = match payer {
            Some(payer) => format!("{}, by {payer}", self.state),
            None if self.state == "unpaid" => format!("unpaid, until {}", self.expire_time),
            None => self.state.to_owned(),
        };
        let number = self.out_trade_no.as_ref().map(|number| format!(", order {number}"));
        [
            format!("charge     {}", paint.bold(&self.charge)),
            format!("for        {merchant}{}", number.unwrap_or_default()),
            format!("amount     {}", self.amount),
            format!("state      {state}"),
            format!("refunded   {}", self.refunded),
            format!("shared     {}", self.shared),
            format!("fee        {}", self.fee),
        ]
        .join("\n")
    }
}
