//! `paycore transaction`: legs that are posted whole or not at all.

pub(super) mod portion;
pub(super) mod view;

use std::time::Duration;

use app::Invocation;
use app::exit::Failure;
use app::options::KeyArg;
use clap::Subcommand;
use client::{Client, Exchange, NewPost, NewTransaction, Request, TransferId};

use self::portion::{Portion, with_leg_hint};
use super::annotation::AnnotationArgs;
use super::context::{CliContext, read_currency, read_money};
use super::period::ValueDateArg;
use super::reverse::{Part, read_transfer};

/// Move money between many accounts at once: all legs are posted, or none
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Post or hold up to 64 legs, in any currencies
    #[command(
        after_help = "Example:\n  paycore transaction create --leg acc_lin:acc_wang:72.00:CNY --leg acc_wang_usd:acc_lin_usd:10.00:USD"
    )]
    Create {
        /// One leg, as DEBIT:CREDIT:AMOUNT or DEBIT:CREDIT:AMOUNT:CURRENCY. Repeat in the order of posting. An amount such as ..50.00 takes as much as there is, up to 50.00
        #[arg(long = "leg", value_name = "LEG", required = true)]
        legs: Vec<String>,
        /// Currency of the legs that name none, such as CNY
        #[arg(long, value_name = "CODE")]
        currency: Option<String>,
        #[command(flatten)]
        options: Options,
    },
    /// Divide an amount between payees by percentages
    #[command(
        after_help = "Example:\n  paycore transaction split acc_lin 99.99 --currency CNY --share acc_shop:97.5 --share acc_fees:2.5"
    )]
    Split {
        #[command(flatten)]
        payment: Payment,
        /// One share, as PAYEE:PERCENT. The percentages must add up to 100
        #[arg(long = "share", value_name = "SHARE", required = true)]
        shares: Vec<String>,
        #[command(flatten)]
        options: Options,
    },
    /// Exchange one currency for another, through two liquidity accounts
    #[command(
        after_help = "Example:\n  paycore transaction exchange acc_lin 100.00 --currency CNY --to acc_lin_usd --target-currency USD --rate 0.1385 --source-liquidity acc_fx_cny --target-liquidity acc_fx_usd"
    )]
    Exchange {
        #[command(flatten)]
        payment: Payment,
        #[command(flatten)]
        terms: ExchangeTerms,
        #[command(flatten)]
        options: Options,
    },
    /// Post a held transaction, or post a part and release the rest
    #[command(after_help = "Example:\n  paycore transaction post tr_0-1042-3")]
    Post {
        #[command(flatten)]
        change: Change,
        /// Amount to post, divided among the legs in proportion. They must all have the same payer
        #[arg(long, value_name = "AMOUNT", conflicts_with = "legs")]
        amount: Option<String>,
        /// Amount to post of one leg, as INDEX:AMOUNT:DEBIT:CREDIT, or 0:AMOUNT if it is the only one. Legs count from 0. Repeat it for every leg
        #[arg(long = "leg", value_name = "LEG")]
        legs: Vec<String>,
        /// Post nothing of the legs that --leg does not name
        #[arg(long, requires = "legs")]
        release_other_legs: bool,
    },
    /// Release a held transaction
    #[command(after_help = "Example:\n  paycore transaction void tr_0-1042-3")]
    Void(Change),
    /// Reverse a transaction, whole or in part
    #[command(
        after_help = "Example:\n  paycore transaction reverse tr_0-1042-3 --amount 20.00 --memo 'One cup was broken'"
    )]
    Reverse {
        #[command(flatten)]
        change: Change,
        #[command(flatten)]
        part: Part,
    },
    /// Show a transaction: its state, its legs and what has been reversed
    #[command(after_help = "Example:\n  paycore transaction show tr_0-1042-3")]
    Show(Target),
}

#[derive(Debug, clap::Args)]
struct Payment {
    /// Alias or id of the paying account
    #[arg(value_name = "DEBIT")]
    debit: String,
    /// Amount in major units, such as 8.88
    #[arg(value_name = "AMOUNT")]
    amount: String,
    /// Currency of the amount, such as CNY
    #[arg(long, value_name = "CODE")]
    currency: String,
}

#[derive(Debug, clap::Args)]
struct ExchangeTerms {
    /// Alias or id of the receiving account
    #[arg(long, value_name = "ACCOUNT")]
    to: String,
    /// Currency of the receiving account
    #[arg(long, value_name = "CODE")]
    target_currency: String,
    /// Units of the target currency for one unit of the payer's. The result is rounded down
    #[arg(long, value_name = "RATE")]
    rate: String,
    /// Account that receives the payer's currency
    #[arg(long, value_name = "ACCOUNT")]
    source_liquidity: String,
    /// Account that pays the target currency
    #[arg(long, value_name = "ACCOUNT")]
    target_liquidity: String,
}

#[derive(Debug, clap::Args)]
struct Options {
    /// Hold the transaction for this long instead of posting it, such as 15m or 7d
    #[arg(long, value_name = "TIME", value_parser = app::output::duration)]
    hold: Option<Duration>,
    /// Show the legs that would be posted, or the rejection, and change nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    annotation: AnnotationArgs,
    #[command(flatten)]
    date: ValueDateArg,
    #[command(flatten)]
    key: KeyArg,
}

#[derive(Debug, clap::Args)]
struct Target {
    /// Transaction id
    #[arg(value_name = "TRANSACTION", value_parser = read_transfer)]
    id: TransferId,
}

#[derive(Debug, clap::Args)]
struct Change {
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    target: Target,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let context = CliContext::new(invocation)?;
    let new = NewTransaction::default();
    match &args.command {
        Command::Create { legs, currency, options } => {
            let new = legs
                .iter()
                .try_fold(new, |new, leg| add_leg(new, leg, currency.as_deref(), &context))?;
            create(new, options, &context)
        }
        Command::Split { payment, shares, options } => {
            let shares = shares.iter().map(|share| {
                let usage = || {
                    Failure::usage(format!(
                        "--share `{share}` has no percentage; write PAYEE:PERCENT"
                    ))
                };
                let (payee, percent) = share.split_once(':').ok_or_else(usage)?;
                Ok((context.account(payee)?, percent.trim_end_matches('%')))
            });
            let shares = shares.collect::<Result<Vec<_>, Failure>>()?;
            let amount = read_money(&payment.amount, &payment.currency)?;
            create(new.split(context.account(&payment.debit)?, amount, &shares), options, &context)
        }
        Command::Exchange { payment, terms, options } => {
            let exchange = Exchange {
                debit: context.account(&payment.debit)?,
                credit: context.account(&terms.to)?,
                amount: read_money(&payment.amount, &payment.currency)?,
                target_currency: read_currency(&terms.target_currency)?,
                rate: terms.rate.clone(),
                source_liquidity: context.account(&terms.source_liquidity)?,
                target_liquidity: context.account(&terms.target_liquidity)?,
            };
            create(new.exchange(exchange), options, &context)
        }
        Command::Post { change, amount, legs, release_other_legs } => {
            let what = NewPost::default();
            let what = if *release_other_legs { what.release_other_legs() } else { what };
            post(change, what, amount.as_deref(), legs, &context)
        }
        Command::Void(Change { key, target }) => app::block_on(async {
            let sent = context.send(Request::void_transaction(target.id), None, key).await?;
            context.screen().show(&view::written("voided", target.id, &sent, &context).await)
        }),
        Command::Reverse { change, part } => part.reverse(change.target.id, &change.key, &context),
        Command::Show(target) => app::block_on(async {
            let transaction = context.connect().await?.transaction(target.id).await?;
            context.screen().show(&view::whole(&transaction, &context))
        }),
    }
}

fn add_leg(
    new: NewTransaction,
    leg: &str,
    currency: Option<&str>,
    context: &CliContext<'_>,
) -> Result<NewTransaction, Failure> {
    let parts: Vec<&str> = leg.split(':').collect();
    let named = if let [.., _, _, _, code] = parts[..] { Some(code) } else { currency };
    let Some(((&[debit, credit, amount], [] | [_]), currency)) =
        parts.split_first_chunk().zip(named)
    else {
        return Err(Failure::usage(format!(
            "--leg `{leg}` is not a leg; write DEBIT:CREDIT:AMOUNT:CURRENCY, or DEBIT:CREDIT:AMOUNT with --currency"
        )));
    };
    let (debit, credit) = (context.account(debit)?, context.account(credit)?);
    Ok(match amount.strip_prefix("..") {
        Some(most) => new.leg_up_to(debit, credit, read_money(most, currency)?),
        None => new.leg(debit, credit, read_money(amount, currency)?),
    })
}

fn create(new: NewTransaction, options: &Options, context: &CliContext<'_>) -> Result<(), Failure> {
    let new = new.memo(&options.annotation.memo).metadata(options.annotation.metadata()?);
    let new = options.hold.into_iter().fold(new, NewTransaction::hold);
    let new = options.date.value_date.into_iter().fold(new, NewTransaction::value_date);
    app::block_on(async {
        if options.dry_run {
            let legs = context.connect().await?.check_transaction(&new).await?;
            return context.screen().show(&view::dry_run(legs, context));
        }
        let send =
            async |client: &Client, key: &str| Box::pin(client.create_transaction(&new, key)).await;
        let sent = context.send_new(None, &options.key, send).await?;
        let what = if options.hold.is_some() { "held" } else { "posted" };
        context.screen().show(&view::written(what, sent.posted.transfer, &sent, context).await)
    })
}

fn post(
    change: &Change,
    what: NewPost,
    amount: Option<&str>,
    legs: &[String],
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    let id = change.target.id;
    app::block_on(async {
        let mut portion = Portion::default();
        if amount.is_some() || !legs.is_empty() {
            let read = context.connect().await?.transaction(id).await?;
            // A retry names the legs as they were held.
            let held = if read.held_legs.is_empty() { &read.legs } else { &read.held_legs };
            let amounts = held.iter().filter_map(|leg| leg.amount.as_ref());
            let codes: Vec<_> = amounts.map(|it| it.currency_code.as_str()).collect();
            portion = Portion::read(amount, legs, &codes, context)?;
        }
        let what = portion.add_to(what, NewPost::amount, NewPost::leg, NewPost::leg_between);
        let request = Request::post_transaction(id, what);
        let sent =
            context.send(request, portion.currency(), &change.key).await.map_err(with_leg_hint)?;
        context.screen().show(&view::written("posted", id, &sent, context).await)
    })
}
