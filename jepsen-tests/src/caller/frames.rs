//! Sends several calls as one batch, or as one frame of a session.

use std::cell::RefCell;

use anyhow::Context;
use client::{Client, Freshness, ReadRequest, ReadResult, Session};

use super::{Book, Ended, REQUEST_MAX, account_seen, changed, failed};
use crate::history::{Answer, Call, End};

/// The way that several calls take together.
pub(crate) enum Carrier {
    Batch(Box<Client>),
    Session(Session),
}

impl Carrier {
    pub(crate) fn batch(client: &Client) -> Self {
        Self::Batch(Box::new(client.clone().with_timeout(REQUEST_MAX)))
    }

    pub(crate) fn session(client: &Client) -> Self {
        Self::Session(client.clone().with_timeout(REQUEST_MAX).session())
    }

    pub(crate) async fn write(
        &self,
        book: &RefCell<Book>,
        calls: &[Call],
    ) -> anyhow::Result<Vec<Ended>> {
        let request = |call| book.borrow_mut().request(call)?.context("not a single request");
        let requests = calls.iter().map(request).collect::<anyhow::Result<Vec<_>>>()?;
        let told = match self {
            Self::Batch(client) => client.send_batch(&requests).await,
            Self::Session(session) => session.send(&requests).await?.await,
        };
        Ok(calls.iter().zip(told).map(|(call, told)| changed(call, told)).collect())
    }

    pub(crate) async fn read(
        &self,
        book: &RefCell<Book>,
        accounts: &[String],
    ) -> anyhow::Result<Vec<Ended>> {
        let read = |name: &String| {
            Ok(ReadRequest::Account(book.borrow().account(name)?, Freshness::Linearizable))
        };
        let reads = accounts.iter().map(read).collect::<anyhow::Result<Vec<_>>>()?;
        let told = match self {
            Self::Batch(client) => client.read_batch(&reads).await,
            Self::Session(session) => session.read(&reads).await?.await,
        };
        let end = |told| match told {
            Ok(ReadResult::Account(it)) => {
                Ok(End::Ok(Answer::Read(account_seen(&book.borrow(), &it))))
            }
            Ok(other) => anyhow::bail!("the read of an account got {other:?}"),
            Err(error) => Ok(failed(&error, false)),
        };
        told.into_iter().map(|told| Ok((end(told)?, String::new()))).collect()
    }
}
