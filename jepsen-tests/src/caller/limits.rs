//! Sets customers' limits, makes payments under them, and reads their counters.

use std::cell::RefCell;
use std::time::Duration;

use anyhow::Context;
use client::{Client, CustomerRequest, Error, Freshness, NewPayment, Posted, Rejection};

use super::{Book, REQUEST_MAX, money};
use crate::history::{Answer, CustomerSeen};

/// Sets a customer's own daily limit, with retries.
pub(crate) async fn set_limit(
    client: &Client,
    book: &RefCell<Book>,
    name: &str,
    day_max: i64,
) -> anyhow::Result<()> {
    let account = book.borrow().account(name)?;
    let request = CustomerRequest::limit(account, Some(money(day_max)?.amount));
    let client = client.clone().with_timeout(Duration::from_secs(30));
    client.change_customer(&request).await.with_context(|| format!("limiting {name}"))?;
    Ok(())
}

/// Pays a shop, by its account id or by its static QR code.
pub(super) async fn spend(
    client: &Client,
    book: &RefCell<Book>,
    id: &str,
    from: &str,
    to: &str,
    amount: i64,
    is_scanned: bool,
) -> anyhow::Result<Result<Posted, Error>> {
    let new = {
        let mut book = book.borrow_mut();
        let (from, to) = (book.account(from)?, book.account(to)?);
        let payee = if is_scanned { format!("paycore:accounts/{to}") } else { to.to_string() };
        NewPayment::new(from, payee, money(amount)?).with_key(book.key(id))
    };
    let client = super::customers::signing(client, &book.borrow(), from)?;
    Ok(client.with_timeout(REQUEST_MAX).pay(&new).await)
}

pub(super) async fn read(
    client: &Client,
    book: &RefCell<Book>,
    name: &str,
) -> anyhow::Result<Result<Answer, Error>> {
    let id = book.borrow().account(name)?;
    let told = client.customer(id, Freshness::Linearizable).await;
    Ok(told.map(|customer| {
        let (paid, at_ms) = (customer.paid, customer.position.time.0);
        Answer::ReadCustomer(CustomerSeen { account: name.to_owned(), paid, at_ms })
    }))
}

/// The remaining allowance in a limit rejection, or the remaining attempts after a wrong password.
pub(super) fn left(error: &Error) -> Option<i64> {
    let Some(Rejection::LimitExceeded { left, .. } | Rejection::PasswordWrong { left }) =
        error.rejection()
    else {
        return None;
    };
    i64::try_from(left).ok()
}
