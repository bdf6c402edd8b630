//! `paycore wallet authorize`.

use std::time::Duration;

use app::exit::Failure;
use app::options::KeyArg;
use app::output::duration;
use clap::ValueEnum;
use client::credit::LineId;
use client::{AccountId, AuthorizedPayment, Money, NewAuthorization, Verification};

use super::view::View;
use crate::commands::card;
use crate::commands::context::{CliContext, read_currency, read_money, told};
use crate::commands::credit::flags::Terms;
use crate::commands::envelope::named_share;

/// Verify the payer and authorize payments, each once
///
/// Then make each payment with its usual command. A PAYEE is an account, a charge id, the text of a QR code,
/// `card:CARD` (repay or withdraw to it), `top-up:CARD`, `credit:PRODUCT` (repay it), `offer:ACCOUNT` or `envelope`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore wallet authorize acc_mei acc_shop 8.88 --currency CNY")]
pub(super) struct Args {
    /// Alias or id of the paying account
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// A payee and the exact amount; up to 64 pairs
    #[arg(value_names = ["PAYEE", "AMOUNT"], num_args = 2.., required = true)]
    payments: Vec<String>,
    /// ISO 4217 currency code, such as CNY
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// How the payer was verified. You attest all but the password, after `paycore wallet enable`
    #[arg(long, value_enum, default_value = "password")]
    method: Method,
    /// The --idempotency-key that the payment will have. Required for an offer, an envelope or a printed code
    #[arg(long, value_name = "KEY")]
    order_key: Option<String>,
    /// A share of the envelope, as in its --for, such as acc_wang=5.20; repeat for each receiver
    #[arg(long = "receiver", value_name = "RECEIVER=AMOUNT")]
    receivers: Vec<String>,
    /// Let the line of this product pay, such as pay-later, in exactly the instalments of --periods
    #[arg(long, value_name = "PRODUCT")]
    credit: Option<String>,
    #[command(flatten)]
    terms: Terms,
    /// Time until it expires; the default is the maximum
    #[arg(long = "for", value_name = "TIME", value_parser = duration, default_value = "5m")]
    lasts: Duration,
    #[command(flatten)]
    key: KeyArg,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Method {
    /// The payment password, read from standard input
    Password,
    /// A one-time code
    OneTimeCode,
    /// Face recognition
    Face,
    /// A fingerprint
    Fingerprint,
}

pub(super) fn run(args: &Args, context: &CliContext<'_>) -> Result<(), Failure> {
    let (pairs, rest) = args.payments.as_chunks();
    if let [payee] = rest {
        return Err(Failure::usage(format!("`{payee}` has no amount; write PAYEE AMOUNT pairs")));
    }
    let payer = context.account(&args.account)?;
    let order_key = args.order_key.as_deref().unwrap_or_default();
    let line = args.credit.as_ref().map(|product| LineId::new(payer, product));
    let plan = args.terms.optional()?;
    if plan.is_some() && line.is_none() {
        return Err(Failure::usage("--periods needs a line; add --credit pay-later, for example"));
    }
    let mut shares = Vec::with_capacity(args.receivers.len());
    for named in &args.receivers {
        let (receiver, amount) = named_share(named, context)?;
        shares.push((receiver, read_money(&amount, &args.currency)?));
    }
    let mut payments = Vec::with_capacity(pairs.len());
    for [payee, amount] in pairs {
        let amount = read_money(amount, &args.currency)?;
        let payment = payment(payer, payee, amount, order_key, context)?.with_receivers(&shares);
        payments.push(match &line {
            Some(line) => payment.on_credit(line, plan),
            None => payment,
        });
    }
    let password;
    let verification = match args.method {
        Method::Password => {
            password = context.read_secret("the password")?;
            Verification::Password(&password)
        }
        Method::OneTimeCode => Verification::OneTimeCode,
        Method::Face => Verification::Face,
        Method::Fingerprint => Verification::Fingerprint,
    };
    let currency = read_currency(&args.currency)?;
    let key = args.key.idempotency_key.clone().unwrap_or_else(client::new_key);
    let new =
        NewAuthorization::new(payer, verification, payments).expiring_in(args.lasts).with_key(&key);
    app::block_on(async {
        let made = context.connect().await?.authorize(&new).await;
        let made = made.map_err(|error| told(error, Some(currency)).with_key(&key))?;
        context.screen().show(&View::bound(&made))
    })
}

fn payment(
    payer: AccountId,
    payee: &str,
    amount: Money,
    order_key: &str,
    context: &CliContext<'_>,
) -> Result<AuthorizedPayment, Failure> {
    let card =
        |name| app::block_on(async { card::find(&context.connect().await?, payer, name).await });
    let is_name = payee.contains(['/', ':'])
        || ["chg_", "card_", "rep_", "tr_"].iter().any(|prefix| payee.starts_with(prefix));
    let payment = match payee.split_once(':') {
        Some(("card", name)) => AuthorizedPayment::to(card(name)?, amount),
        Some(("credit", product)) => AuthorizedPayment::to(LineId::new(payer, product), amount),
        Some(("top-up", name)) => AuthorizedPayment::top_up(card(name)?, amount),
        Some(("offer", name)) => {
            AuthorizedPayment::offer(context.account(name)?, amount, order_key)
        }
        _ if payee == "envelope" => AuthorizedPayment::envelope(amount, order_key),
        _ if is_name => AuthorizedPayment::to(payee, amount),
        _ => AuthorizedPayment::to(context.account(payee)?, amount),
    };
    Ok(payment.with_order_key(order_key))
}
