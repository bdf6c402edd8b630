//! `paycore treasury`: caps, merchants' fee rates, and payouts of income.

use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use clap::Subcommand;
use client::{Client, LendingCap, OverdraftCap, TenantId};
use serde_json::json;

use super::api_view::View;
use super::context::{Asked, CliContext, read_bound, read_currency, read_money};
use super::views::Amount;

/// Grant overdraft and lending caps, set merchants' fee rates, and pay out income
///
/// Every change needs an admin key. `paycore audit` shows the income that can be paid out.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Cap(Cap),
    /// List the tenant's overdraft and lending caps, and how much of each is in use
    #[command(after_help = "Example:\n  paycore treasury caps")]
    Caps,
    Fee(Fee),
    Payout(Payout),
}

/// Set the most that a tenant's overdraft limits may add up to, or that it may lend
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore treasury cap 7 50000.00 --currency CNY --overdraft")]
struct Cap {
    /// The tenant's number; 0 is the operator
    #[arg(value_name = "TENANT")]
    number: u32,
    /// The cap, such as 50000.00, or 0
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// ISO 4217 currency code
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// Set the cap on the sum of the tenant's overdraft limits. It is the operator's only cap
    #[arg(long, conflicts_with = "lending")]
    overdraft: bool,
    /// Set the cap on what the tenant's credit lines have out. 0 stops new lending
    #[arg(long)]
    lending: bool,
    #[command(flatten)]
    key: KeyArg,
}

/// Show, set or remove a merchant's own fee rate
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore treasury fee acc_shop --ppm 3800")]
struct Fee {
    /// The merchant's account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// The rate for new charges, in parts per million: 3800 is 0.38%
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(..=1_000_000))]
    ppm: Option<u32>,
    /// Return to the rate of the `charges` table
    #[arg(long, conflicts_with = "ppm")]
    remove: bool,
    #[command(flatten)]
    key: KeyArg,
}

/// Pay collected fees and interest into an account
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore treasury payout acc_operator 120.00 --currency CNY")]
struct Payout {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Amount, such as 120.00
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// ISO 4217 currency code
    #[arg(long, value_name = "CODE")]
    currency: String,
    #[command(flatten)]
    key: KeyArg,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Cap(Cap { number, amount, currency, overdraft, lending, key }) => {
            if !overdraft && !lending && *number != 0 {
                return Err(Failure::usage(format!(
                    "tenant {number} has two caps; add --overdraft or --lending"
                )));
            }
            let currency = read_currency(currency)?;
            let cap = read_bound(amount, currency)?;
            let set = context.change(key, |client: Client, key| async move {
                if *lending {
                    client.set_lending_cap(TenantId(*number), currency, cap, &key).await
                } else {
                    client.set_overdraft_cap(TenantId(*number), currency, cap, &key).await
                }
            });
            set.map_err(|failure| failure.in_currency(currency))
        }
        Command::Caps => app::block_on(async {
            let client = context.connect().await?;
            let (overdraft, lending) =
                (client.overdraft_caps().await?, client.lending_caps().await?);
            context.screen().show(&caps(&overdraft, &lending))
        }),
        Command::Fee(args) => fee(args, &context),
        Command::Payout(Payout { account, amount, currency, key, .. }) => {
            let (payee, money) = (context.account(account)?, read_money(amount, currency)?);
            let pay =
                async |client: &Client, key: &str| client.pay_out_income(payee, money, key).await;
            let sent = app::block_on(context.send_new(money.currency, key, pay))?;
            context.screen().show(&Asked {
                transfer: sent.posted.transfer.to_string(),
                replayed: sent.posted.replayed,
                idempotency_key: sent.key,
            })
        }
    }
}

fn caps(overdraft: &[OverdraftCap], lending: &[LendingCap]) -> View {
    let mut lines = Vec::new();
    let mut row = |kind: &str, cap: Option<i64>, used: i64, currency| {
        let (cap, used) = (cap.map(|cap| Amount::new(cap, currency)), Amount::new(used, currency));
        lines.push(cap.as_ref().map_or_else(
            || format!("{kind}: {used} in use, without a cap"),
            |cap| format!("{kind}: {used} of {cap} in use"),
        ));
        json!({ "cap": cap, "used": used })
    };
    let overdraft: Vec<_> =
        overdraft.iter().map(|it| row("overdrafts", Some(it.cap), it.used, it.currency)).collect();
    let lending: Vec<_> =
        lending.iter().map(|it| row("lending", it.cap, it.used, it.currency)).collect();
    let text = if lines.is_empty() { "no caps".to_owned() } else { lines.join("\n") };
    View { json: json!({ "caps": overdraft, "lending_caps": lending }), text }
}

fn fee(args: &Fee, context: &CliContext<'_>) -> Result<(), Failure> {
    let merchant = context.account(&args.account)?;
    if args.ppm.is_some() || args.remove {
        return context.change(&args.key, |client: Client, key| async move {
            client.set_merchant_fee(merchant, args.ppm, &key).await
        });
    }
    app::block_on(async {
        let ppm = context.connect().await?.merchant_fee(merchant).await?;
        let text = ppm.map_or_else(
            || "the rate of the `charges` table applies".to_owned(),
            |ppm| format!("{ppm} ppm"),
        );
        context.screen().show(&View { json: json!({ "fee_ppm": ppm }), text })
    })
}
