//! `paycore card verify` and `confirm`: binding a card whose holder the bank has verified.

use app::exit::Failure;
use client::{CardRequest, Freshness};

use super::{Bind, One, change_card, find, read_card};
use crate::commands::context::CliContext;

pub(super) fn start(args: &Bind, context: &CliContext<'_>) -> Result<(), Failure> {
    let card = read_card(args, context)?;
    let request = CardRequest::verify(card, context.read_secret("the holder's name")?);
    change_card("requested", request, &args.key, context)?;
    let next = "enter it with `paycore card confirm` within five minutes";
    context.screen().say(format_args!("the bank has sent the holder a code; {next}"));
    Ok(())
}

pub(super) fn confirm(args: &One, context: &CliContext<'_>) -> Result<(), Failure> {
    let account = context.account(&args.account)?;
    let card = app::block_on(async {
        let client = context.connect().await?;
        let (_, cards) = client.customer_cards(account, Freshness::Linearizable).await?;
        if let Some(pending) = cards.verification.filter(|pending| pending.label == args.card) {
            return Ok(pending.card);
        }
        // On a retry, the card is already bound.
        let hint = "its verification may have ended; start another with `paycore card verify`";
        find(&client, account, &args.card).await.map_err(|failure| failure.with_hint(hint))
    })?;
    let request = CardRequest::confirm((account, card), context.read_secret("the code")?);
    change_card("bound", request, &args.key, context)
}
