//! Sets up and uses customers' cards, payment codes, passwords and device keys.

use std::cell::RefCell;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::Context;
use client::{
    ChargeRequest, Client, CustomerRequest, Device, Error, NewCard, NewDeviceKey, NewRepayment,
    PasswordRequest, Posted, Time,
};
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, KeyPair as _};

use super::{Book, REQUEST_MAX, money};
use crate::history::{Call, Route};
use crate::hosts::bank;

/// Test card numbers: every customer's debit card and credit card.
const DEBIT_CARD: &str = "4111111111111111";
const CREDIT_CARD: &str = "5555555555554444";

/// Every customer's password, and a wrong one.
const RIGHT: &str = "834159";
const WRONG: &str = "123456";

/// The password that replaces [`RIGHT`], to end a device key.
const NEW: &str = "592047";

/// How long a signature lasts.
const SIGNED_FOR_MS: u64 = 120_000;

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

/// Gives a protected wallet a password and a device key.
pub(crate) async fn enrol_device(
    client: &Client,
    book: &RefCell<Book>,
    name: &str,
) -> anyhow::Result<()> {
    set_password(client, book, name).await?;
    let (algorithm, random) = (&ECDSA_P256_SHA256_ASN1_SIGNING, SystemRandom::new());
    let stored = EcdsaKeyPair::generate_pkcs8(algorithm, &random).ok();
    let pair = stored.and_then(|it| EcdsaKeyPair::from_pkcs8(algorithm, it.as_ref(), &random).ok());
    let pair = pair.context("generating a device key")?;
    let public = pair.public_key().as_ref().to_vec();
    let new = NewDeviceKey::new(book.borrow().account(name)?, RIGHT, &public);
    let key = client.clone().with_timeout(PREPARED_MAX).create_device_key(&new).await;
    let key = key.with_context(|| format!("enrolling the device of {name}"))?.name;
    let sign = move |message: &[u8]| {
        pair.sign(&random, message).map(|it| it.as_ref().to_vec()).unwrap_or_default()
    };
    book.borrow_mut()
        .devices
        .insert(name.to_owned(), (key.clone(), Device::new(key, public, sign)));
    Ok(())
}

/// A client that signs with the payer's device key, if there is one.
pub(super) fn signing(client: &Client, book: &Book, payer: &str) -> anyhow::Result<Client> {
    let Some((_, device)) = book.devices.get(payer) else { return Ok(client.clone()) };
    let now_ms = u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis())?;
    let expires = now_ms.saturating_add(book.ahead_ms).saturating_add(SIGNED_FOR_MS);
    Ok(client.with_device(&device.clone().expiring_at(Time(expires))))
}

/// Executes a card, code, password or device call. `None` for any other call.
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
    if let Call::RevokeDevice { id, account, by_password } = call {
        let key = book.borrow_mut().key(id);
        if *by_password {
            let request =
                PasswordRequest::set(book.borrow().account(account)?, Some(RIGHT), Some(NEW));
            return Ok(Some(client.ask_password(&request.with_key(key)).await));
        }
        let (name, _) = book.borrow().devices.get(account).cloned().context("no device key")?;
        return Ok(Some(client.revoke_device_key(&name, &key).await));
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
            let request = CustomerRequest::top_up((account, debit), amount).no_wait(true);
            client.change_customer(&request.with_key(key)).await
        }
        Route::Withdrawal => {
            let request = CustomerRequest::withdraw((account, debit), amount);
            client.change_customer(&request.with_key(key)).await
        }
        Route::CardToCard => {
            let new = NewRepayment::new(account, credit.to_string(), amount).from_card(debit);
            client.send_repayment(&new.no_wait(true).with_key(key)).await
        }
    };
    let told = match told {
        Err(error) => started(client, error).await,
        posted @ Ok(_) => posted,
    };
    if let Ok(Posted { repayment: Some(repayment), .. }) = &told {
        book.borrow_mut().repayments.insert(id.to_owned(), *repayment);
    }
    Ok(told)
}

/// A retry reports a decline that is known by then. The history has the debit's start, and reads its end separately.
async fn started(client: &Client, error: Error) -> Result<Posted, Error> {
    let Error::Rejected { metadata, .. } = &error else { return Err(error) };
    let value = |name: &str| metadata.iter().find(|it| it.0 == name)?.1.rsplit('/').next();
    let repayment = value("payment").and_then(|it| it.parse().ok());
    let transfer = value("transfer").and_then(|it| it.parse().ok());
    let Some((repayment, transfer)) = repayment.zip(transfer) else { return Err(error) };
    let read = client.repayment(repayment, client::Freshness::Linearizable).await;
    let unread = || Error::Unknown { message: "the declined debit cannot be read".to_owned() };
    let at = read.ok().and_then(|it| it.paid_at).ok_or_else(unread)?;
    Ok(Posted {
        transfer,
        at,
        replayed: true,
        repayment: Some(repayment),
        account: None,
        hold: None,
        envelope: None,
        offer: None,
        charge: None,
        card: None,
        share: None,
    })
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
