//! `paycore pay`: payments that count against their payer's limits, by name, by a code, or from a card.

use client::{Client, NewPayment};

use super::context::{CliContext, read_money};
use super::views::{Done, units};
use app::Invocation;
use app::exit::Failure;
use app::options::{Connection, KeyArg};

/// Pay somebody, a charge, or what a code asks for, within the payer's limits
///
/// A transfer moves money and asks nothing; this is what a customer's own application does. By printed codes 500 may be paid in a day, by others
/// 1,000, or 5,000 when he has confirmed it. Out of his account somebody of whom nothing is known may pay 1,000 and no more (`paycore card
/// identity`). What a card pays is a repayment, which says what has become of it (`paycore repayment show rep_… --wait`).
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore pay acc_lin chg_0192000000008500800000000deadb12 30.00 --currency CNY --card salary"
)]
pub struct Args {
    /// Who pays: an alias, or an id
    #[arg(value_name = "PAYER")]
    payer: String,
    /// Who is paid: an account, a charge, or what a code says (`paycore:…`, see `paycore code`)
    #[arg(value_name = "PAYEE")]
    payee: String,
    /// How much, such as 30.00
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// Its currency, by its code in ISO 4217
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// One of the payer's cards that pays, by its label or its name; his account does, when absent
    #[arg(long, value_name = "CARD")]
    card: Option<String>,
    /// The payer has confirmed it, by a fingerprint for instance. It replaces no payment password (`paycore password check`)
    #[arg(long)]
    confirmed: bool,
    #[command(flatten)]
    key: KeyArg,
    /// How to connect to the cluster.
    #[command(flatten)]
    pub reach: Connection,
}

/// Runs the command.
pub fn run(args: &Args, around: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(around)?;
    let payer = context.account(&args.payer)?;
    let money = read_money(&args.amount, &args.currency)?;
    // Charges and codes are named by ids alone.
    let is_charge = ["chg_", "charges/"].iter().any(|first| args.payee.starts_with(first));
    let is_account = !args.payee.contains(':') && !is_charge;
    let payee =
        if is_account { context.account(&args.payee)?.to_string() } else { args.payee.clone() };
    let new = NewPayment::new(payer, payee, money);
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
        let what = if args.card.is_some() { "asked for" } else { "paid" };
        let done = Done::new(what, &sent).with_amount(units(money.amount), money.currency);
        context.screen().show(&done)
    })
}
