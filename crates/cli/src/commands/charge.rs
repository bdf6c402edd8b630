//! `paycore charge`: creates charges, acts on them and shows them.

mod pending;

use std::time::Duration;

use clap::Subcommand;
use client::{ChargeDetails, ChargeId, ChargeRequest, ChargeState, Client, Freshness, RefundId};
use ledger::{Currency, IdError};
use serde::Serialize;

use super::annotation::{AnnotationArgs, AnnotationView};
use super::balance::freshness;
use super::context::{CliContext, READ_BACK_MAX, Sent, read_currency, read_money};
use super::views::{Amount, Done, units};
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use app::output::{Format, Paint, Show, duration, time};

/// Create, pay, refund, share and settle merchant charges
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
    /// Close an unpaid charge so that it can no longer be paid
    #[command(after_help = "Example:\n  paycore charge close chg_0192000000008500800000000deadb12")]
    Close(One),
    Refund(Refund),
    Share(Share),
    ReturnShare(ReturnShare),
    /// Settle a charge now: pay the merchant the remainder, less the fee
    #[command(
        after_help = "Example:\n  paycore charge settle chg_0192000000008500800000000deadb12"
    )]
    Settle(One),
    Show(ShowOne),
    Find(Find),
    Pending(pending::Pending),
}

/// Create a charge for a customer to pay
///
/// A paid charge is settled to the merchant on the next business day, less the fee.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore charge create acc_shop 30.00 --currency CNY")]
struct Create {
    /// Merchant's account alias or id
    #[arg(value_name = "MERCHANT")]
    merchant: String,
    /// Amount, such as 30.00
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// ISO 4217 currency code, such as CNY
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// Hold the funds for profit sharing until `paycore charge settle`, for at most 30 days
    #[arg(long)]
    shared: bool,
    /// Merchant's order number, unique per merchant; appears in events and the trade bill
    #[arg(long, value_name = "NUMBER")]
    out_trade_no: Option<String>,
    /// Time until the unpaid charge expires, such as 15m; at most 30d [default: 7d]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    expires_in: Option<Duration>,
    /// Send it as a household bill to this link; --expires-in then counts from the due date, and is 30d by default
    #[arg(long, value_name = "LINK", requires = "due")]
    bill_link: Option<String>,
    /// Due date of the bill, such as 2027-01-31
    #[arg(long, value_name = "DATE", requires = "bill_link")]
    due: Option<client::ValueDate>,
    #[command(flatten)]
    annotation: AnnotationArgs,
    #[command(flatten)]
    key: KeyArg,
}

/// Charge a customer's payment code
///
/// The code comes from `paycore code payer`. The customer pays immediately. If the payment is rejected, the charge is
/// closed.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore charge collect acc_shop paycore:payers/0192… 30.00 --currency CNY"
)]
struct Collect {
    /// Merchant's account alias or id
    #[arg(value_name = "MERCHANT")]
    merchant: String,
    /// Text of the scanned payment code
    #[arg(value_name = "CODE")]
    code: String,
    /// Amount, such as 30.00
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// ISO 4217 currency code, such as CNY
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// Hold the funds for profit sharing until `paycore charge settle`, for at most 30 days
    #[arg(long)]
    shared: bool,
    /// Merchant's order number, unique per merchant; a rejected payment closes its charge
    #[arg(long, value_name = "NUMBER")]
    out_trade_no: Option<String>,
    #[command(flatten)]
    annotation: AnnotationArgs,
    #[command(flatten)]
    key: KeyArg,
}

/// Pay a charge
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore charge pay chg_0192000000008500800000000deadb12 acc_lin 30.00 --currency CNY"
)]
struct Pay {
    /// Charge id
    #[arg(value_name = "CHARGE", value_parser = read_charge)]
    charge: ChargeId,
    /// Payer's account alias or id
    #[arg(value_name = "PAYER")]
    payer: String,
    /// Amount the payer agreed to; must equal the charge's amount
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// ISO 4217 currency code, such as CNY
    #[arg(long, value_name = "CODE")]
    currency: String,
    #[command(flatten)]
    key: KeyArg,
}

#[derive(Debug, clap::Args)]
struct One {
    /// Charge id
    #[arg(value_name = "CHARGE", value_parser = read_charge)]
    charge: ChargeId,
    #[command(flatten)]
    key: KeyArg,
}

/// Refund all or part of a charge
///
/// A charge allows up to 50 refunds within 365 days. Their total cannot exceed the amount paid. --reason gives the
/// refund a reason of up to 80 bytes.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore charge refund chg_0192000000008500800000000deadb12 10.00 --currency CNY"
)]
struct Refund {
    /// Charge id
    #[arg(value_name = "CHARGE", value_parser = read_charge)]
    charge: ChargeId,
    /// Amount to refund, such as 10.00
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// ISO 4217 code of the charge's currency
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// Merchant's refund number; it refunds once, whatever the idempotency key
    #[arg(long, value_name = "NUMBER")]
    out_refund_no: Option<String>,
    #[command(flatten)]
    annotation: AnnotationArgs,
    #[command(flatten)]
    key: KeyArg,
}

/// Share part of a paid charge with other accounts
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore charge share chg_0192000000008500800000000deadb12 acc_wang=5.00 --currency CNY"
)]
struct Share {
    /// Charge id
    #[arg(value_name = "CHARGE", value_parser = read_charge)]
    charge: ChargeId,
    /// Receivers and their amounts, up to 50
    #[arg(value_name = "ACCOUNT=AMOUNT", required = true, num_args = 1..=50)]
    shares: Vec<String>,
    /// ISO 4217 code of the charge's currency
    #[arg(long, value_name = "CODE")]
    currency: String,
    #[command(flatten)]
    key: KeyArg,
}

/// Return all or part of a share to the merchant
///
/// The merchant receives it at settlement, or immediately if the charge is already settled.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore charge return-share chg_0192000000008500800000000deadb12 acc_wang 5.00 --currency CNY"
)]
struct ReturnShare {
    /// Charge id
    #[arg(value_name = "CHARGE", value_parser = read_charge)]
    charge: ChargeId,
    /// Alias or id of the account that received the share
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Amount to return, such as 5.00
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// ISO 4217 code of the charge's currency
    #[arg(long, value_name = "CODE")]
    currency: String,
    #[command(flatten)]
    key: KeyArg,
}

/// Show a charge
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore charge show chg_0192000000008500800000000deadb12")]
struct ShowOne {
    /// Charge id
    #[arg(value_name = "CHARGE", value_parser = read_charge)]
    charge: ChargeId,
    /// Allow a stale read; the result includes its log position
    #[arg(long)]
    stale_ok: bool,
}

/// Find a charge by the merchant's order number
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore charge find acc_shop A-1001")]
struct Find {
    /// Merchant's account alias or id
    #[arg(value_name = "MERCHANT")]
    merchant: String,
    /// The charge's --out-trade-no
    #[arg(value_name = "NUMBER")]
    out_trade_no: String,
    /// Allow a stale read; the result includes its log position
    #[arg(long)]
    stale_ok: bool,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Create(args) => create(args, &context),
        Command::Collect(args) => {
            let merchant = context.account(&args.merchant)?;
            let money = read_money(&args.amount, &args.currency)?;
            let number = args.out_trade_no.as_deref().unwrap_or_default();
            let request =
                ChargeRequest::collect(merchant, money, &args.code).with_out_trade_no(number);
            let request = if args.shared { request.shared() } else { request };
            let request = annotated(request, &args.annotation)?;
            let moved = Some((units(money.amount), money.currency));
            send("collected", request, moved, &args.key, &context)
        }
        Command::Pay(args) => {
            let payer = context.account(&args.payer)?;
            let money = read_money(&args.amount, &args.currency)?;
            let request = ChargeRequest::pay(args.charge, payer, money);
            let moved = Some((units(money.amount), money.currency));
            send("paid", request, moved, &args.key, &context)
        }
        Command::Close(args) => {
            send("closed", ChargeRequest::close(args.charge), None, &args.key, &context)
        }
        Command::Settle(args) => {
            send("settled", ChargeRequest::settle(args.charge), None, &args.key, &context)
        }
        Command::Refund(args) => refund(args, &context),
        Command::Share(args) => {
            let shares =
                args.shares.iter().map(|share| read_share(share, &args.currency, &context));
            let shares = shares.collect::<Result<Vec<_>, Failure>>()?;
            let currency = read_currency(&args.currency)?;
            send("shared", ChargeRequest::share(args.charge, &shares), None, &args.key, &context)
                .map_err(|failure| failure.in_currency(currency))
        }
        Command::ReturnShare(args) => {
            let partner = context.account(&args.account)?;
            let money = read_money(&args.amount, &args.currency)?;
            let request = ChargeRequest::return_share(args.charge, partner, money);
            let moved = Some((units(money.amount), money.currency));
            send("returned", request, moved, &args.key, &context)
        }
        Command::Find(args) => find(args, &context),
        Command::Pending(args) => pending::run(args, &context),
        Command::Show(args) => app::block_on(async {
            let client = context.connect().await?;
            let charge = client.charge_details(args.charge, freshness(args.stale_ok)).await?;
            context.screen().show(&ChargeView::new(&charge, &context))
        }),
    }
}

fn annotated(request: ChargeRequest, args: &AnnotationArgs) -> Result<ChargeRequest, Failure> {
    Ok(request.with_memo(&args.memo).with_metadata(args.metadata()?))
}

fn create(args: &Create, context: &CliContext<'_>) -> Result<(), Failure> {
    let merchant = context.account(&args.merchant)?;
    let money = read_money(&args.amount, &args.currency)?;
    let number = args.out_trade_no.as_deref().unwrap_or_default();
    let request = ChargeRequest::create(merchant, money, args.shared).with_out_trade_no(number);
    let request = match args.expires_in {
        Some(ttl) => request.expiring_in(ttl),
        None => request,
    };
    let request = match args.bill_link.as_ref().zip(args.due) {
        Some((link, due)) => request.for_bill_link(link, due),
        None => request,
    };
    let request = annotated(request, &args.annotation)?;
    app::block_on(async {
        let send =
            async |client: &Client, key: &str| client.send_charge(&request.with_key(key)).await;
        let sent = context.send_new(money.currency, &args.key, send).await?;
        let url = checkout_url(&sent).await;
        let done = Done::new("charged", &sent).with_amount(units(money.amount), money.currency);
        context.screen().show(&done.with_checkout_url(url.clone()))?;
        // The URL goes to standard error, because it repeats the charge id that scripts search
        // standard output for.
        if let Some(url) = url.filter(|_| context.screen().format() == Format::Table) {
            context.screen().say(format_args!("pay at {url}"));
        }
        Ok(())
    })
}

/// The charge exists whether or not this read succeeds.
async fn checkout_url(sent: &Sent) -> Option<String> {
    let client = sent.client.clone().with_timeout(READ_BACK_MAX);
    client.charge_details(sent.posted.charge?, Freshness::Linearizable).await.ok()?.checkout_url
}

fn refund(args: &Refund, context: &CliContext<'_>) -> Result<(), Failure> {
    let money = read_money(&args.amount, &args.currency)?;
    let request = annotated(ChargeRequest::refund(args.charge, money.amount), &args.annotation)?
        .with_out_refund_no(args.out_refund_no.as_deref().unwrap_or_default())
        .with_reason(context.credentials().reason.as_deref().unwrap_or_default());
    app::block_on(async {
        let send =
            async |client: &Client, key: &str| client.send_charge(&request.with_key(key)).await;
        let sent = context.send_new(money.currency, &args.key, send).await?;
        // A refund at feature level 1 has no record, and so no id.
        let refund = sent.client.refund(RefundId::new(args.charge, sent.posted.transfer)).await;
        let done = Done::new("refunded", &sent).with_amount(units(money.amount), money.currency);
        context.screen().show(&done.with_refund(refund.ok().map(|refund| refund.id)))
    })
}

fn find(args: &Find, context: &CliContext<'_>) -> Result<(), Failure> {
    let (merchant, freshness) = (context.account(&args.merchant)?, freshness(args.stale_ok));
    app::block_on(async {
        let client = context.connect().await?;
        let charge = client.find_charge(merchant, &args.out_trade_no, freshness).await?;
        context.screen().show(&ChargeView::new(&charge, context))
    })
}

fn send(
    what: &'static str,
    request: ChargeRequest,
    moved: Option<(i64, Currency)>,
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
        Failure::usage(format!("share `{text}` is not ACCOUNT=AMOUNT; write acc_wang=5.00"))
    })?;
    Ok((context.account(account)?, read_money(amount, currency)?.amount))
}

pub(super) fn read_charge(text: &str) -> Result<ChargeId, String> {
    text.strip_prefix("charges/").unwrap_or(text).parse().map_err(|why: IdError| why.to_string())
}

#[derive(Debug, Serialize)]
pub(super) struct ChargeView {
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
    #[serde(skip_serializing_if = "Option::is_none")]
    create_time: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pay_time: Option<String>,
    expire_time: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    ttl_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    checkout_url: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    transfers: Vec<String>,
    #[serde(flatten)]
    annotation: AnnotationView,
    position: u64,
    #[serde(skip)]
    names: (String, Option<String>),
}

impl ChargeView {
    pub(super) fn new(details: &ChargeDetails, context: &CliContext<'_>) -> Self {
        let charge = &details.charge;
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
            create_time: details.created_at.map(time),
            pay_time: details.paid_at.map(time),
            expire_time: time(charge.expires_at),
            ttl_ms: details.created_at.map(|at| charge.expires_at.0.saturating_sub(at.0)),
            checkout_url: details.checkout_url.clone(),
            transfers: details.transfers.iter().map(ToString::to_string).collect(),
            annotation: AnnotationView::new(&details.memo, &details.metadata),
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
        let mut lines = vec![
            format!("charge     {}", paint.bold(&self.charge)),
            format!("for        {merchant}{}", number.unwrap_or_default()),
            format!("amount     {}", self.amount),
            format!("state      {state}"),
            format!("refunded   {}", self.refunded),
            format!("shared     {}", self.shared),
            format!("fee        {}", self.fee),
        ];
        lines.extend(self.create_time.as_ref().map(|at| format!("created    {at}")));
        lines.extend(self.pay_time.as_ref().map(|at| format!("paid       {at}")));
        lines.extend(self.checkout_url.as_ref().map(|url| format!("checkout   {url}")));
        lines.extend(self.transfers.iter().map(|transfer| format!("transfer   {transfer}")));
        lines.extend(self.annotation.lines());
        lines.join("\n")
    }
}
