//! Sends and reads offers. Accepting and returning them are ordinary requests.

use std::cell::RefCell;

use anyhow::Context;
use client::{Client, Error, Freshness, NewOffer, OfferId, OfferState, Posted};

use super::{Book, REQUEST_MAX, money};
use crate::history::{Answer, OfferSeen, OfferStage};

impl Book {
    pub(super) fn offer(&self, name: &str) -> anyhow::Result<OfferId> {
        self.offers.get(name).copied().with_context(|| format!("no offer {name}"))
    }
}

/// Creates and pays an offer in one call.
pub(super) async fn send(
    client: &Client,
    book: &RefCell<Book>,
    id: &str,
    from: &str,
    to: &str,
    amount: i64,
) -> anyhow::Result<Result<Posted, Error>> {
    let new = {
        let mut book = book.borrow_mut();
        let (from, to) = (book.account(from)?, book.account(to)?);
        NewOffer::new(from, to, money(amount)?).with_key(book.key(id))
    };
    let told = client.clone().with_timeout(REQUEST_MAX).send_offer(&new).await;
    if let Ok(Posted { offer: Some(offer), .. }) = &told {
        book.borrow_mut().offers.insert(id.to_owned(), *offer);
    }
    Ok(told)
}

pub(super) async fn read(
    client: &Client,
    book: &RefCell<Book>,
    name: &str,
) -> anyhow::Result<Result<Answer, Error>> {
    let id = book.borrow().offer(name)?;
    let told = client.offer(id, Freshness::Linearizable).await;
    Ok(told.map(|offer| {
        let book = book.borrow();
        Answer::ReadOffer(OfferSeen {
            offer: name.to_owned(),
            from: book.name(offer.sender),
            to: book.name(offer.receiver),
            amount: offer.amount,
            stage: match offer.state {
                OfferState::Unpaid => OfferStage::Unpaid,
                OfferState::Open => OfferStage::Open,
                OfferState::Accepted => OfferStage::Accepted,
                OfferState::Returned => OfferStage::Returned,
            },
        })
    }))
}
