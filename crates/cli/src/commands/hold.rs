//! `paycore hold`: places, posts, voids and shows holds.

use std::time::Duration;

use clap::Subcommand;
use client::{HoldId, Money, Request};
use ledger::IdError;

use super::annotation::{AnnotationArgs, AnnotationView};
use super::balance::freshness;
use super::context::{CliContext, read_money};
use super::views::{Done, HoldView, units};
use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use app::output::duration;

/// Reserve funds, then post or release them
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Place(Place),
    Post(Post),
    Void(Void),
    Show(Show),
}

/// Reserve funds for a later payment
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore hold place acc_lin acc_shop 30.00 --currency CNY --for 15m"
)]
struct Place {
    /// Payer's account alias or id
    #[arg(value_name = "DEBIT")]
    debit: String,
    /// Payee's account alias or id
    #[arg(value_name = "CREDIT")]
    credit: String,
    /// Amount to reserve, such as 30.00
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// ISO 4217 currency code, such as CNY
    #[arg(long, value_name = "CODE")]
    currency: String,
    /// Time until the hold expires, such as 15m or 7d; at most 400d
    #[arg(long = "for", value_name = "TIME", value_parser = duration)]
    lasts: Duration,
    /// Hold id [default: derived from the idempotency key]
    #[arg(long, value_name = "ID", value_parser = read_hold)]
    id: Option<HoldId>,
    #[command(flatten)]
    annotation: AnnotationArgs,
    #[command(flatten)]
    key: KeyArg,
}

/// Pay all or part of a hold to its payee
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore hold post hold_019200000000700080000000deadb123 --amount 21.50 --release-rest"
)]
struct Post {
    /// Hold id
    #[arg(value_name = "HOLD", value_parser = read_hold)]
    hold: HoldId,
    /// Amount in the hold's currency [default: the remaining amount]
    #[arg(long, value_name = "AMOUNT")]
    amount: Option<String>,
    /// Release the remainder after posting
    #[arg(long)]
    release_rest: bool,
    #[command(flatten)]
    key: KeyArg,
}

/// Release a hold's remaining funds
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore hold void hold_019200000000700080000000deadb123")]
struct Void {
    /// Hold id
    #[arg(value_name = "HOLD", value_parser = read_hold)]
    hold: HoldId,
    #[command(flatten)]
    key: KeyArg,
}

/// Show a hold
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore hold show hold_019200000000700080000000deadb123")]
struct Show {
    /// Hold id
    #[arg(value_name = "HOLD", value_parser = read_hold)]
    hold: HoldId,
    /// Allow a stale read; the result includes its log position
    #[arg(long)]
    stale_ok: bool,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    match &args.command {
        Command::Place(args) => place(args, &context),
        Command::Post(args) => post(args, &context),
        Command::Void(Void { hold, key, .. }) => app::block_on(async {
            let sent = context.send(Request::void_hold(*hold), None, key).await?;
            context.screen().show(&Done::new("voided", &sent))
        }),
        Command::Show(Show { hold, stale_ok, .. }) => app::block_on(async {
            let hold = context.connect().await?.annotated_hold(*hold, freshness(*stale_ok)).await?;
            context.screen().show(&AnnotationView::of(&hold).below(HoldView::new(&hold, &context)))
        }),
    }
}

fn place(args: &Place, context: &CliContext<'_>) -> Result<(), Failure> {
    let (debit, credit) = (context.account(&args.debit)?, context.account(&args.credit)?);
    let money = read_money(&args.amount, &args.currency)?;
    let mut request =
        args.annotation.add_to(Request::place_hold(debit, credit, money, args.lasts))?;
    if let Some(id) = args.id {
        request = request.with_hold(id);
    }
    let Money { amount, currency } = money;
    app::block_on(async {
        let sent = context.send(request, Some(currency), &args.key).await?;
        context.screen().show(&Done::new("held", &sent).with_amount(units(amount), currency))
    })
}

fn post(args: &Post, context: &CliContext<'_>) -> Result<(), Failure> {
    app::block_on(async {
        let money = match &args.amount {
            None => None,
            Some(written) => {
                // Parsing the amount needs the hold's currency.
                let hold = context.connect().await?.hold(args.hold, freshness(false)).await?;
                Some(read_money(written, hold.currency.code())?)
            }
        };
        let amount = money.map(|money| money.amount);
        let request = Request::post_hold(args.hold, amount, args.release_rest);
        let sent = context.send(request, money.map(|money| money.currency), &args.key).await?;
        let mut done = Done::new("posted", &sent);
        if let Some(Money { amount, currency }) = money {
            done = done.with_amount(units(amount), currency);
        }
        context.screen().show(&done)
    })
}

pub(super) fn read_hold(text: &str) -> Result<HoldId, String> {
    text.strip_prefix("holds/").unwrap_or(text).parse().map_err(|why: IdError| why.to_string())
}
