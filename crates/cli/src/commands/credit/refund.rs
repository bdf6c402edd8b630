//! `paycore credit refund`: a merchant undoes a purchase that has no charge.

use app::exit::Failure;
use app::options::KeyArg;
use client::credit::PurchaseRefund;
use client::{Client, TransferId};

use super::read::ask;
use crate::commands::context::{CliContext, read_money};
use crate::commands::views::Done;

/// Refund a credit purchase that paid one of your accounts without a charge
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore credit refund tr_0-57-0 100")]
pub(super) struct Args {
    /// The purchase's transfer, which is also its id in `paycore credit statement`
    transfer: TransferId,
    /// Amount, such as 100.00
    amount: Option<String>,
    /// Refund all that was not refunded
    #[arg(long, conflicts_with = "amount", required_unless_present = "amount")]
    all: bool,
    #[command(flatten)]
    key: KeyArg,
}

pub(super) fn run(args: &Args, context: &CliContext<'_>) -> Result<(), Failure> {
    let purchase = ask(context, async |it| it.get_transfer(args.transfer).await)?;
    let currency = purchase.legs.first().map(|leg| leg.amount.currency);
    let code = currency.map_or("", |currency| currency.code());
    let amount = args.amount.as_ref().map(|text| read_money(text, code)).transpose()?;
    let refund = PurchaseRefund::new(args.transfer, amount);
    app::block_on(async {
        let send = async |client: &Client, key: &str| {
            client.refund_credit_purchase(&refund.with_key(key)).await
        };
        let sent = context.send_new(currency, &args.key, send).await?;
        context.screen().show(&Done::new("refund", &sent))
    })
}
