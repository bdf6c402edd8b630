//! Turns a command into its request, and quotes or sends it.

use app::exit::Failure;
use client::credit::{CreditActivityState, CreditAutopay, CreditRequest, LineId};
use client::{CardId, Client, Currency, Freshness};

use super::change::{Command, Part};
use super::flags::Card;
use super::read::ask;
use super::{servicing, view};
use crate::commands::bank_result::Progress;
use crate::commands::card;
use crate::commands::context::{CliContext, READ_BACK_MAX, Sent, read_money, told};
use crate::commands::omitted;
use crate::commands::views::Done;

pub(super) fn run(command: &Command, context: &CliContext<'_>) -> Result<(), Failure> {
    let (flags, is_quote) = command.flags();
    let line = &if matches!(command, Command::Open { .. } | Command::Pay { .. }) {
        flags.line.id(context)?
    } else {
        flags.line.sole(context)?
    };
    let wallet = async |client: Client| client.account(line.account, Freshness::Linearizable).await;
    let code = match &flags.currency {
        Some(code) => code,
        None => ask(context, wallet)?.currency.code(),
    };
    let (request, currency) =
        (request(command, line, code, context)?, Currency::from_code(code).ok());
    let request = request.no_wait(card_of(command).is_some_and(|card| card.wait.no_wait));
    let password = match command {
        Command::Autopay { password, .. }
        | Command::Convert { password, .. }
        | Command::Close { password, .. }
        | Command::Service(servicing::Command::RequestRestructuring { password, .. })
            if !is_quote =>
        {
            password.read(context)?
        }
        _ => String::new(),
    };
    app::block_on(async {
        if is_quote {
            let quote = context.connect().await?.credit_quote(&request).await;
            return context.screen().show(&view::quote(&quote.map_err(|why| told(why, currency))?));
        }
        let send = async |client: &Client, key: &str| {
            let client = client.with_payment_password(&password);
            client.credit(&request.with_key(key)).await
        };
        let sent = context.send_new(currency, &flags.key, send).await?;
        Box::pin(await_card(command, line, &sent, context)).await?;
        // The change has succeeded, so a failed read is not an error.
        let client = sent.client.clone().with_timeout(READ_BACK_MAX);
        let activity = client.credit_activity(line, sent.posted.transfer).await.ok();
        let after = client.credit_line(line).await.ok();
        context.screen().show(&view::changed(
            &Done::new("credit", &sent),
            activity.as_ref(),
            after.as_ref(),
        ))
    })
}

const fn card_of(command: &Command) -> Option<&Card> {
    if let Command::Draw { card, .. }
    | Command::Repay { card, .. }
    | Command::Settle { card, .. }
    | Command::Prepay { card, .. }
    | Command::Service(servicing::Command::PayOff { card, .. }) = command
    {
        Some(card)
    } else {
        None
    }
}

/// Waits for the bank, if the command has drawn money to a card.
async fn await_card(
    command: &Command,
    line: &LineId,
    sent: &Sent,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    let Command::Draw { card: card @ Card { name: Some(_), .. }, .. } = command else {
        return Ok(());
    };
    let id = sent.posted.transfer;
    let look = async || {
        Ok(match sent.client.credit_activity(line, id).await?.state() {
            CreditActivityState::Unspecified | CreditActivityState::Pending => Progress::Pending,
            CreditActivityState::Done => Progress::Paid,
            CreditActivityState::Failed | CreditActivityState::Bounced => Progress::Failed,
        })
    };
    card.wait.until_paid(&id.to_string(), sent, context, look).await
}

fn request(
    command: &Command,
    line: &LineId,
    currency: &str,
    context: &CliContext<'_>,
) -> Result<CreditRequest, Failure> {
    let money = |text: &String| read_money(text, currency);
    let optional = |text: &Option<String>| text.as_ref().map(money).transpose();
    let bound = |card| bound_card(card, line, context);
    Ok(match command {
        Command::Open { limit, bill_day, decision, .. } => {
            CreditRequest::open(line, money(limit)?, *bill_day, decision)
        }
        Command::Pay { payee, amount, confirmed, terms, .. } => {
            let pay =
                CreditRequest::pay(line, context.payee(payee)?, money(amount)?, terms.optional()?);
            if *confirmed { pay.confirmed() } else { pay }
        }
        Command::Draw { amount, card, terms, .. } => {
            CreditRequest::draw(line, money(amount)?, bound(card)?, terms.optional()?)
        }
        Command::Cancel { amount: Some(cash), .. } => {
            CreditRequest::cancel_draw(line, money(cash)?)
        }
        Command::Cancel { plan, .. } => CreditRequest::cancel_loan(line, plan.unwrap_or(0)),
        Command::Repay { amount, dearest_first, card, .. } => {
            let repay = CreditRequest::repay(line, money(amount)?, bound(card)?);
            if *dearest_first { repay.dearest_first() } else { repay }
        }
        Command::Autopay { part, card, replace, .. } => {
            if !replace && card.name.is_none() && !matches!(part, Part::Off) {
                check_no_autopay_card(line, context)?;
            }
            let autopay = match part {
                Part::Full => CreditAutopay::Full,
                Part::Minimum => CreditAutopay::Minimum,
                Part::Off => CreditAutopay::Off,
            };
            CreditRequest::autopay(line, autopay, bound(card)?)
        }
        Command::Convert { unbilled: Some(amount), charge, terms, .. } => {
            CreditRequest::convert_purchase(line, money(amount)?, *charge, terms.required()?)
        }
        Command::Convert { terms, .. } => CreditRequest::convert_bill(line, terms.required()?),
        Command::Settle { plan, at_most, card, .. } => {
            CreditRequest::settle(line, *plan, bound(card)?, optional(at_most)?)
        }
        Command::Prepay { plan, amount, at_most, lower_payment, card, .. } => {
            let prepay = CreditRequest::prepay(line, *plan, money(amount)?, bound(card)?);
            let prepay = prepay.at_most(optional(at_most)?);
            if *lower_payment { prepay.lower_payment() } else { prepay }
        }
        Command::Close { .. } => CreditRequest::close(line),
        Command::Limit { amount, decision, .. } => {
            CreditRequest::set_limit(line, money(amount)?, decision)
        }
        Command::Freeze { .. } => CreditRequest::set_frozen(line, true),
        Command::Unfreeze { .. } => CreditRequest::set_frozen(line, false),
        Command::Bounce { activity, .. } => CreditRequest::bounce(line, activity),
        Command::Restructure { waive, terms, .. } => {
            CreditRequest::restructure(line, terms.required()?, optional(waive)?)
        }
        Command::Accelerate { .. } => CreditRequest::accelerate(line),
        Command::WriteOff { .. } => CreditRequest::write_off(line),
        Command::Service(command) => command.request(line, currency, context)?,
    })
}

fn check_no_autopay_card(line: &LineId, context: &CliContext<'_>) -> Result<(), Failure> {
    let old = omitted::current(context, async |client: &Client| client.credit_line(line).await)?;
    let has_card =
        old.is_some_and(|it| it.autopay() != CreditAutopay::Off && !it.autopay_card.is_empty());
    omitted::check("the line's autopay", &[("--card", has_card)])
}

pub(super) fn bound_card(
    card: &Card,
    line: &LineId,
    context: &CliContext<'_>,
) -> Result<Option<CardId>, Failure> {
    let Some(name) = &card.name else { return Ok(None) };
    app::block_on(async {
        card::find(&context.connect().await?, line.account, name).await.map(Some)
    })
}
