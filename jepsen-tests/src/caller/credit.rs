//! Opens, uses and reads credit lines.

use std::cell::RefCell;
use std::time::Duration;

use anyhow::Context;
use client::credit::{CreditRequest, LineId, minor};
use client::{Client, Error, Posted};

use super::{Book, REQUEST_MAX, money};
use crate::history::{Answer, LineSeen};

pub(crate) async fn open_line(
    client: &Client,
    book: &RefCell<Book>,
    borrower: &str,
    limit: i64,
) -> anyhow::Result<()> {
    let request = CreditRequest::open(line(book, borrower)?, money(limit)?, 1, "jepsen");
    let client = client.clone().with_timeout(Duration::from_secs(30));
    client.credit(&request).await.with_context(|| format!("opening the line of {borrower}"))?;
    Ok(())
}

pub(super) async fn buy(
    client: &Client,
    book: &RefCell<Book>,
    (id, borrower, shop, amount): (&str, &str, &str, i64),
) -> anyhow::Result<Result<Posted, Error>> {
    let code = format!("paycore:accounts/{}", book.borrow().account(shop)?);
    let request = CreditRequest::pay(line(book, borrower)?, code, money(amount)?, None);
    let request = request.with_key(book.borrow_mut().key(id));
    Ok(client.clone().with_timeout(REQUEST_MAX).credit(&request).await)
}

pub(super) async fn read(
    client: &Client,
    book: &RefCell<Book>,
    borrower: &str,
) -> anyhow::Result<Result<Answer, Error>> {
    Ok(client.credit_line(line(book, borrower)?).await.map(|line| {
        let [principal, held, available] =
            [line.principal, line.held, line.available].map(|money| minor(money.as_ref()));
        Answer::ReadLine(LineSeen { principal, held, available })
    }))
}

fn line(book: &RefCell<Book>, borrower: &str) -> anyhow::Result<LineId> {
    book.borrow().account(borrower).map(LineId::pay_later)
}
