//! `paycore card plan`, `cancel-plan` and `share-reminder`.

use app::exit::Failure;
use client::{AccountId, CardDetails, CardId, CardRequest, Client, Freshness, PlanEntryState};
use products::BusinessDate;

use super::{AT_DEFAULT, One, change_card, currency_of, find, read_time};
use crate::commands::context::{CliContext, read_money};
use crate::commands::omitted;
use crate::commands::password::Password;

/// Plan several dated repayments of a card
///
/// A card has one plan, so list all its dates. `paycore card list` shows the state of each entry.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore card plan acc_lin visa 2027-01-08=600.00 2027-01-22=400.00"
)]
pub(super) struct Plan {
    #[command(flatten)]
    pub(super) one: One,
    /// Up to 12 repayments within the next 400 days, such as 2027-01-08=600.00
    #[arg(value_name = "DATE=AMOUNT", required = true, value_parser = read_entry)]
    entries: Vec<(BusinessDate, String)>,
    /// Time of day, at the cluster's day offset. Returning to the default needs --replace
    #[arg(long, value_name = "HH:MM", default_value = "09:00", value_parser = read_time)]
    at: (u32, u32),
    /// Pay from this card instead of the balance, at the fee in force on each day
    #[arg(long, value_name = "CARD")]
    from: Option<String>,
    /// Cancel the scheduled repayments whose dates are not listed, and reset --at and --from. Without it, leaving one out is refused
    #[arg(long)]
    replace: bool,
    #[command(flatten)]
    password: Password,
}

/// Share a card's bill reminders with other accounts
///
/// Each gets a card.owes_shared event whenever the customer is reminded; see `paycore card remind`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore card share-reminder acc_lin visa acc_wang")]
pub(super) struct Share {
    #[command(flatten)]
    pub(super) one: One,
    /// Up to four accounts
    #[arg(value_name = "WITH", required_unless_present = "stop")]
    with: Vec<String>,
    /// Stop sharing with the accounts that are not listed. Without it, leaving one out is refused
    #[arg(long)]
    replace: bool,
    /// Stop sharing
    #[arg(long, conflicts_with = "with")]
    stop: bool,
}

pub(super) fn set(args: &Plan, context: &CliContext<'_>) -> Result<(), Failure> {
    let (account, card) = resolve(&args.one.account, &args.one.card, context)?;
    let from = args.from.as_ref().map(|from| resolve(&args.one.account, from, context));
    let from = from.transpose()?.map(|(_, from)| from);
    let (currency, (hour, minute)) = (currency_of(context, account)?, args.at);
    let ms = u64::from(hour.saturating_mul(60).saturating_add(minute)).saturating_mul(60_000);
    app::block_on(async { Ok(context.connect().await?.day_offset().await?) })?.adopt();
    if !args.replace
        && !omitted::is_retry(context, account, &args.one.key)?
        && let Some(old) = details((account, card), context)?
    {
        let scheduled =
            old.plan.iter().filter(|it| matches!(it.state, PlanEntryState::Scheduled(_)));
        let mut times = scheduled.map(|entry| entry.at);
        let is_moved = times.any(|at| at != BusinessDate::at(at).start().plus_ms(ms));
        omitted::check("the card's plan", &[("--at", args.at == AT_DEFAULT && is_moved)])?;
    }
    let entries = args.entries.iter().map(|(date, amount)| {
        read_money(amount, currency.code()).map(|amount| (date.start().plus_ms(ms), amount))
    });
    let request = CardRequest::plan((account, card), entries.collect::<Result<Vec<_>, _>>()?, from);
    let request = request.replace(args.replace);
    let password = args.password.read(context)?;
    super::finish("planned", Some(currency), &args.one.key, context, async |client, key| {
        client.with_payment_password(&password).change_card(&request.with_key(key)).await
    })
}

pub(super) fn cancel(args: &One, context: &CliContext<'_>) -> Result<(), Failure> {
    let card = resolve(&args.account, &args.card, context)?;
    change_card("cancelled", CardRequest::cancel_plan(card), &args.key, context)
}

pub(super) fn share(
    Share { one, with, replace, stop }: &Share,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    let card = resolve(&one.account, &one.card, context)?;
    let accounts = with.iter().map(|name| context.account(name)).collect::<Result<Vec<_>, _>>()?;
    if !replace && !stop {
        let shared = details(card, context)?.into_iter().flat_map(|card| card.reminder_accounts);
        let omitted = shared.filter(|account| !accounts.contains(account));
        check_none_omitted("the reminders are also shared with", omitted)?;
    }
    let what = if *stop { "stopped" } else { "shared" };
    change_card(what, CardRequest::share_reminder(card, accounts), &one.key, context)
}

pub(super) fn details(
    (account, card): (AccountId, CardId),
    context: &CliContext<'_>,
) -> Result<Option<CardDetails>, Failure> {
    let found = omitted::current(context, async |client: &Client| {
        client.customer_cards(account, Freshness::Linearizable).await
    })?;
    Ok(found.and_then(|(_, cards)| cards.bound.into_iter().find(|bound| bound.card.id == card)))
}

fn check_none_omitted(
    what: &str,
    omitted: impl Iterator<Item = impl ToString>,
) -> Result<(), Failure> {
    let omitted: Vec<String> = omitted.map(|it| it.to_string()).collect();
    if omitted.is_empty() {
        return Ok(());
    }
    Err(Failure::usage(format!(
        "{what} {}; list them too, or add --replace to drop them",
        omitted.join(", ")
    )))
}

pub(super) fn resolve(
    account: &str,
    card: &str,
    context: &CliContext<'_>,
) -> Result<(AccountId, CardId), Failure> {
    let account = context.account(account)?;
    app::block_on(async { Ok((account, find(&context.connect().await?, account, card).await?)) })
}

fn read_entry(text: &str) -> Result<(BusinessDate, String), &'static str> {
    let entry =
        text.split_once('=').and_then(|(date, amount)| Some((date.parse().ok()?, amount.into())));
    entry.ok_or("not a date and an amount; write it as 2027-01-08=600.00")
}
