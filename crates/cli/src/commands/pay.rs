//! `paycore pay`: payments that count against their payer's limits, by name, by a code, or from a card.

use client::{Client, NewPayment};

use super::bank_result::WaitArg;
use super::context::{CliContext, read_money};
use super::views::{Done, units};
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;

/// Pay an account, charge or QR code within the payer's limits
///
/// Unlike `paycore transfer`, this applies the customer's limits. By default, static codes allow 500 a day, and other
/// codes 1,000 a day or 5,000 with --confirmed. An unverified customer can pay 1,000 in total from the balance (see
/// `paycore customer identity`).
///
/// A payment by card is tracked as a repayment. The command waits for the bank, and exits with 3 if it declines.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore pay acc_lin chg_0192000000008500800000000deadb12 30.00 --currency CNY --card salary"
)]
pub struct Args {
    /// Payer's account alias or id
    #[arg(value_name = "PAYER")]
    payer: String,
    /// Account, @handle, +phone number, charge id, or text of a QR code (`paycore:…`, see `paycore code`)
    #[arg(value_name = "PAYEE")]
    payee: String,
    /// Amount, such as 30.00
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// ISO 4217 currency code, such as CNY
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// Pay with this card of the payer (label or resource name) instead of the balance
    #[arg(long, value_name = "CARD")]
    card: Option<String>,
    /// The payer confirmed the payment, for example by fingerprint. Does not replace `paycore password check`
    #[arg(long)]
    confirmed: bool,
    #[command(flatten)]
    wait: WaitArg,
    #[command(flatten)]
    key: KeyArg,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let payer = context.account(&args.payer)?;
    let money = read_money(&args.amount, &args.currency)?;
    let payee = if args.payee.starts_with(['@', '+']) {
        app::block_on(async {
            Ok(context.connect().await?.find_payee(&args.payee).await?.account)
        })?
    } else {
        context.payee(&args.payee)?
    };
    let new = NewPayment::new(payer, payee, money).no_wait(args.wait.no_wait);
    let new = if args.confirmed { new.confirmed() } else { new };
    app::block_on(async {
        let new = match &args.card {
            Some(card) => {
                new.from_card(super::card::find(&context.connect().await?, payer, card).await?)
            }
            None => new,
        };
        let pay = async |client: &Client, key: &str| client.pay(&new.with_key(key)).await;
        let sent = context.send_new(money.currency, &args.key, pay).await?;
        let done = Done::new("paid", &sent).with_amount(units(money.amount), money.currency);
        context.screen().show(&done)
    })
}
