//! `paycore repayment send --full` and `--minimum`, which take the amount from the card's bill.
//!
//! A bill changes, for example by being repaid, but a key is valid for only one amount. So a given
//! key is looked up first, and its original amount is sent again. The ledger then replays the
//! outcome, or reports that the key was used for another card.

use client::{AccountId, Freshness, Money, Operation, Portion, RepaymentId, Subject};
use ledger::{AccountKind, Currency, Rejection};
use serde::Serialize;

use super::{Send, pay};
use crate::commands::card;
use crate::commands::context::{CliContext, told};
use crate::commands::views::{Amount, Done};
use app::block_on;
use app::exit::Failure;
use app::output::{Paint, Show, time};

/// The amount due on a bill.
#[derive(Debug, Serialize)]
pub(super) struct Billed {
    part: &'static str,
    amount: Amount,
    due_date: String,
    fetch_time: String,
}

#[derive(Debug, Serialize)]
pub(super) struct Repaid<'a> {
    /// Absent if nothing is due.
    #[serde(flatten)]
    pub(super) done: Option<Done>,
    /// Absent if the amount did not come from a bill.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) bill: Option<&'a Billed>,
}

impl Show for Repaid<'_> {
    fn text(&self, paint: Paint) -> String {
        self.done.as_ref().map_or_else(|| "nothing to repay".to_owned(), |done| done.text(paint))
    }
}

pub(super) fn repay(
    args: &Send,
    payer: AccountId,
    context: &CliContext<'_>,
) -> Result<(), Failure> {
    if args.card.contains('/') {
        return Err(Failure::usage(
            "BANK/TOKEN has no bill; pass an amount, or a bound card from `paycore card list`",
        ));
    }
    let again = |(money, portion): (Money, Option<Portion>)| {
        context.screen().say(format_args!(
            "this idempotency key already repaid {money}; nothing more is repaid"
        ));
        pay(args, payer, money, portion, None, context)
    };
    if let Some(before) = repaid_before(args, payer, context)? {
        return again(before);
    }
    let bill = block_on(async {
        let client = context.connect().await?;
        let card = card::find(&client, payer, &args.card).await?;
        Ok(client.card_bill((payer, card)).await?)
    })?;
    let (part, minor) = if args.full { ("full", bill.full) } else { ("minimum", bill.minimum) };
    let (amount, fetch_time) = (Amount::new(minor, bill.currency), time(bill.fetched_at));
    context.screen().say(format_args!("the bill's {part} amount is {amount}, as of {fetch_time}"));
    let billed = Billed { part, amount, due_date: bill.due_date, fetch_time };
    if minor <= 0 {
        return context.screen().show(&Repaid { done: None, bill: Some(&billed) });
    }
    let Err(failure) =
        pay(args, payer, money_of(minor, bill.currency)?, args.portion(), Some(&billed), context)
    else {
        return Ok(());
    };
    // An earlier attempt may have been in flight when the key was looked up.
    if failure.code() == Some(Rejection::KeyReused.code())
        && let Some(before) = repaid_before(args, payer, context)?
    {
        return again(before);
    }
    Err(failure)
}

/// The amount already repaid under the given key, if any.
///
/// # Errors
/// The key's rejection, if that was its outcome.
fn repaid_before(
    args: &Send,
    payer: AccountId,
    context: &CliContext<'_>,
) -> Result<Option<(Money, Option<Portion>)>, Failure> {
    let Some(key) = args.key.idempotency_key.as_deref() else { return Ok(None) };
    let found = block_on(async {
        let client = context.connect().await?;
        let posted = match client.outcome(Subject::Customer(payer), Operation::Act, key).await {
            Ok(posted) => ledger::Posted { transfer: posted.transfer, at: posted.at },
            Err(error) if error.code() == Some("OUTCOME_NOT_FOUND") => return Ok(None),
            Err(error) => {
                return Err(context
                    .in_currency_of(Subject::Customer(payer), told(error, None))
                    .await);
            }
        };
        let id = RepaymentId::from(posted.made(AccountKind::Repayment, payer.slot()));
        match client.repayment(id, Freshness::Linearizable).await {
            Ok(repayment) => money_of(repayment.amount, repayment.currency)
                .map(|money| Some((money, repayment.portion))),
            // The key was used for something that moved no money.
            Err(error) if error.code() == Some(Rejection::OrderNotFound.code()) => Ok(None),
            Err(error) => Err(error.into()),
        }
    });
    found.map_err(|failure| failure.with_key(key))
}

fn money_of(minor: i64, currency: Currency) -> Result<Money, Failure> {
    let money = Money::minor(u64::try_from(minor).unwrap_or(0), currency);
    money.map_err(|why| Failure::coded(why.code(), why.to_string()))
}
