//! `paycore card fee`: what a repayment or a withdrawal would cost.

use app::exit::Failure;

use crate::commands::api_view::{View, money};
use crate::commands::context::{CliContext, read_money};

/// Quote the fee of a card repayment or a withdrawal, and show the free quota
///
/// The quote is for a repayment that another card funds. Repaying from the account is free.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore card fee acc_lin 6000.00")]
pub(super) struct Fee {
    /// Account alias or id
    account: String,
    /// Amount in the account's currency; omit it to see only the quota
    amount: Option<String>,
    /// Quote a withdrawal instead of a repayment
    #[arg(long, requires = "amount")]
    withdrawal: bool,
}

pub(super) fn run(args: &Fee, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    let read = |text| read_money(text, super::currency_of(context, account)?.code());
    let amount = args.amount.as_deref().map(read).transpose()?.map(|money| money.amount);
    let quote = app::block_on(async {
        let client = context.connect().await?;
        Ok(match amount {
            Some(amount) if args.withdrawal => client.withdrawal_fee(account, amount).await?,
            amount => client.repayment_fee(account, amount).await?,
        })
    })?;
    let fee = amount.map(|_| format!("fee {}", money(quote.fee.as_ref())));
    let (left, quota) = (money(quote.free_left.as_ref()), money(quote.free_quota.as_ref()));
    let free = (!args.withdrawal).then(|| format!("{left} of this month's free {quota} left"));
    let text = fee.into_iter().chain(free).collect::<Vec<_>>().join(" · ");
    context.screen().show(&View { json: transcode::to_json(&quote), text })
}
