//! `paycore transfer`: moves money from one account to another.

use client::{Leg, Money, Request};

use super::annotation::AnnotationArgs;
use super::context::{CliContext, read_money};
use super::period::ValueDateArg;
use super::views::{Done, Line, units};
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;

/// Move money from one account to another
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore transfer acc_lin acc_wang 8.88 --currency CNY")]
pub struct Args {
    /// Payer's account alias or id
    #[arg(value_name = "DEBIT")]
    debit: String,
    /// Payee's account alias or id
    #[arg(value_name = "CREDIT")]
    credit: String,
    /// Amount, such as 8.88
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// ISO 4217 currency code, such as CNY
    #[arg(long, value_name = "CODE")]
    currency: String,
    #[command(flatten)]
    annotation: AnnotationArgs,
    #[command(flatten)]
    date: ValueDateArg,
    #[command(flatten)]
    key: KeyArg,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let (debit, credit) = (context.account(&args.debit)?, context.account(&args.credit)?);
    let Money { amount, currency } = read_money(&args.amount, &args.currency)?;
    app::block_on(async {
        let request = Request::transfer(debit, credit, Money { amount, currency });
        let request = args.annotation.add_to(request)?;
        let sent = context.send(args.date.add_to(request), Some(currency), &args.key).await?;
        let legs = [Leg { debit, credit, amount }];
        let postings = Line::read_back(&context, &sent, currency, &legs).await;
        let done = Done::new("transferred", &sent).with_amount(units(amount), currency);
        context.screen().show(&done.with_postings(postings))
    })
}
