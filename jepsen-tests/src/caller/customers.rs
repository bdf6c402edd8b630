//! Sets up and uses customers' cards, payment codes and passwords.

use std::cell::RefCell;
use std::time::Duration;

use anyhow::Context;
use client::{
    ChargeRequest, Client, CustomerRequest, Error, NewCard, NewRepayment, PasswordRequest, Posted,
};

use super::{Book, REQUEST_MAX, money};
use crate::history::{Call, Route};
use crate::hosts::bank;

/// Test card numbers: every customer's debit card and credit card.
const DEBIT_CARD: &str = "4111111111111111";
const CREDIT_CARD: &str = "5555555555554444";

/// Every customer's password, and a wrong one.
const RIGHT: &str = "834159";
const WRONG: &str = "123456";

/// The timeout of a customer's setup.
const PREPARED_MAX: Duration = Duration::from_secs(30);

pub(crate) async fn bind_cards(
    client: &Client,
    book: &RefCell<Book>,
    name: &str,
) -> anyhow::Result<()> {
    let (account, client) =
        (book.borrow().account(name)?, client.clone().with_timeout(PREPARED_MAX));
    let bind = async |number| {
        let bound = client.bind_card(&NewCard::new(account, bank::NAME, number)).await;
        let bound = bound.with_context(|| format!("binding a card of {name}"))?;
        bound.card.map(|(_, card)| card).context("the bound card has no id")
    };
    let cards = (bind(DEBIT_CARD).await?, bind(CREDIT_CARD).await?);
    book.borrow_mut().cards.insert(name.to_owned(), cards);
    Ok(())
}

pub(crate) async fn set_password(
    client: &Client,
    book: &RefCell<Book>,
    name: &str,
) -> anyhow::Result<()> {
    let request = PasswordRequest::set(book.borrow().account(name)?, None, Some(RIGHT));
    let set = client.clone().with_timeout(PREPARED_MAX).ask_password(&request).await;
    set.map(drop).with_context(|| format!("giving {name} a password"))
}

/// Executes a card, code or password call. `None` for any other call.
pub(super) async fn change(
    client: &Client,
    book: &RefCell<Book>,
    call: &Call,
) -> anyhow::Result<Option<Result<Posted, Error>>> {
    let client = client.clone().with_timeout(REQUEST_MAX);
    if let Call::Move { id, account, route, amount } = call {
        return move_money(&client, book, id, account, *amount, *route).await.map(Some);
    }
    if let Call::Guess { account, is_right } = call {
        let password = if *is_right { RIGHT } else { WRONG };
        let request = PasswordRequest::check(book.borrow().account(account)?, password);
        return Ok(Some(client.ask_password(&request).await));
    }
    let Call::Collect { id, code, payer, merchant, amount } = call else { return Ok(None) };
    let text = match shown(&client, book, code, payer).await? {
        Ok(text) => text,
        Err(why) => return Ok(Some(Err(why))),
    };
    let request = {
        let mut book = book.borrow_mut();
        ChargeRequest::collect(book.account(merchant)?, money(*amount)?, text)
            .with_key(book.key(id))
    };
    Ok(Some(client.send_charge(&request).await))
}

async fn move_money(
    client: &Client,
    book: &RefCell<Book>,
    id: &str,
    name: &str,
    amount: i64,
    route: Route,
) -> anyhow::Result<Result<Posted, Error>> {
    let (account, (debit, credit), key) = {
        let mut book = book.borrow_mut();
        let cards = book.cards.get(name).copied().with_context(|| format!("no cards of {name}"))?;
        (book.account(name)?, cards, book.key(id))
    };
    let amount = money(amount)?;
    let told = match route {
        Route::TopUp => {
            let request = CustomerRequest::top_up((account, debit), amount);
            client.change_customer(&request.with_key(key)).await
        }
        Route::Withdrawal => {
            let request = CustomerRequest::withdraw((account, debit), amount);
            client.change_customer(&request.with_key(key)).await
        }
        Route::CardToCard => {
            let new = NewRepayment::new(account, credit.to_string(), amount).from_card(debit);
            client.send_repayment(&new.with_key(key)).await
        }
    };
    if let Ok(Posted { repayment: Some(repayment), .. }) = &told {
        book.borrow_mut().repayments.insert(id.to_owned(), *repayment);
    }
    Ok(told)
}

/// A code's text, issued on first use. Two codes issued in the same millisecond are identical, so a
/// duplicate is requested again.
async fn shown(
    client: &Client,
    book: &RefCell<Book>,
    code: &str,
    payer: &str,
) -> anyhow::Result<Result<String, Error>> {
    let payer = book.borrow().account(payer)?;
    loop {
        if let Some(text) = book.borrow().codes.get(code) {
            return Ok(Ok(text.clone()));
        }
        let made = match client.payment_code(payer).await {
            Ok(made) => made.code,
            Err(why) => return Ok(Err(why)),
        };
        let mut book = book.borrow_mut();
        if book.code_texts.insert(made.clone()) {
            book.codes.entry(code.to_owned()).or_insert(made);
        }
    }
}
