//! `paycore balance`: an account's current or past balance.

use client::{Freshness, Time, ValueDate};
use jiff::Timestamp;
use serde::Serialize;

use super::context::CliContext;
use super::views::Amount;
use app::Invocation;
use app::exit::Failure;
use app::output::{Paint, Show, time};

/// Show an account's posted, held and available balance
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore balance acc_lin")]
pub struct Args {
    /// Account alias or id
    #[arg(value_name = "ACCOUNT")]
    account: String,
    /// Show the balance at a past time, such as 2026-12-01T00:00:00+08:00
    #[arg(long, value_name = "TIME", conflicts_with = "stale_ok")]
    at: Option<Timestamp>,
    /// Show the balances at the end of a day such as 2026-11-30, by value date and as booked
    #[arg(long, value_name = "DATE", conflicts_with_all = ["at", "stale_ok"])]
    on: Option<ValueDate>,
    /// Allow a stale read; the result includes its log position
    #[arg(long)]
    stale_ok: bool,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let account = context.account(&args.account)?;
    if let Some(date) = args.on {
        return app::block_on(async {
            let read = context.connect().await?.day_balances(account, date).await?;
            context.screen().show(&OnDay {
                account: account.to_string(),
                date: date.to_string(),
                value_balance: Amount::new(read.value, read.currency),
                booked_balance: Amount::new(read.booked, read.currency),
            })
        });
    }
    if let Some(at) = args.at {
        let at = Time(u64::try_from(at.as_millisecond()).unwrap_or(0));
        return app::block_on(async {
            let (minor, currency, since) = context.connect().await?.balance_at(account, at).await?;
            let (balance, since) = (Amount::new(minor, currency), since.map(time));
            context.screen().show(&Then { account: account.to_string(), balance, since })
        });
    }
    app::block_on(async {
        let read = context.connect().await?.account(account, freshness(args.stale_ok)).await?;
        let amount = |minor: i64| Amount::new(minor, read.currency);
        context.screen().show(&Balance {
            account: account.to_string(),
            balance: amount(read.posted),
            held: amount(read.held),
            available: amount(read.available),
            version: read.version,
            position: read.position.index,
            log_time: time(read.position.time),
        })
    })
}

pub(super) const fn freshness(stale_ok: bool) -> Freshness {
    if stale_ok { Freshness::StaleOk } else { Freshness::Linearizable }
}

/// An account's balance at a past time.
#[derive(Debug, Serialize)]
struct Then {
    account: String,
    balance: Amount,
    /// When the balance last changed before that time.
    #[serde(skip_serializing_if = "Option::is_none")]
    since: Option<String>,
}

impl Show for Then {
    fn text(&self, paint: Paint) -> String {
        let since = self.since.as_ref().map(|since| format!(" since {since}")).unwrap_or_default();
        format!("balance {}{since}", paint.bold(&self.balance.to_string()))
    }
}

#[derive(Debug, Serialize)]
struct OnDay {
    account: String,
    date: String,
    value_balance: Amount,
    booked_balance: Amount,
}

impl Show for OnDay {
    fn text(&self, paint: Paint) -> String {
        let value = paint.bold(&self.value_balance.to_string());
        format!("by value date {value} · as booked {} · end of {}", self.booked_balance, self.date)
    }
}

#[derive(Debug, Serialize)]
struct Balance {
    account: String,
    balance: Amount,
    held: Amount,
    available: Amount,
    version: u64,
    position: u64,
    log_time: String,
}

impl Show for Balance {
    fn text(&self, paint: Paint) -> String {
        let available = paint.bold(&self.available.to_string());
        format!("available {available} · balance {} · held {}", self.balance, self.held)
    }
}
