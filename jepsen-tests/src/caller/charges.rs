//! Calls that change and read charges.

use std::cell::RefCell;

use anyhow::Context;
use client::{Charge, ChargeId, ChargeRequest, ChargeState, Client, Error, Freshness, Posted};

use super::{Book, REQUEST_MAX, money};
use crate::history::{Answer, Call, ChargeSeen, ChargeStage};

impl Book {
    pub(super) fn charge(&self, name: &str) -> anyhow::Result<ChargeId> {
        self.charges.get(name).copied().with_context(|| format!("no charge {name}"))
    }

    /// The request of a charge call. `None` for any other call.
    fn charge_request(&mut self, call: &Call) -> anyhow::Result<Option<ChargeRequest>> {
        let request = match call {
            // This charge is settled on the merchant's request, not at midnight.
            Call::Charge { merchant, amount, .. } => {
                ChargeRequest::create(self.account(merchant)?, money(*amount)?, true)
            }
            Call::Pay { charge, payer, amount, .. } => {
                ChargeRequest::pay(self.charge(charge)?, self.account(payer)?, money(*amount)?)
            }
            Call::Close { charge, .. } => ChargeRequest::close(self.charge(charge)?),
            Call::Refund { charge, amount, .. } => {
                ChargeRequest::refund(self.charge(charge)?, money(*amount)?.amount)
            }
            Call::Share { charge, partner, amount, .. } => {
                let share = (self.account(partner)?, money(*amount)?.amount);
                ChargeRequest::share(self.charge(charge)?, &[share])
            }
            Call::ReturnShare { charge, partner, amount, .. } => {
                let partner = self.account(partner)?;
                ChargeRequest::return_share(self.charge(charge)?, partner, money(*amount)?)
            }
            Call::Settle { charge, .. } => ChargeRequest::settle(self.charge(charge)?),
            _ => return Ok(None),
        };
        let key = call.id().map(|id| self.key(id)).context("the write has no key")?;
        Ok(Some(request.with_key(key)))
    }
}

/// Executes a charge call. `None` for any other call.
pub(super) async fn change(
    client: &Client,
    book: &RefCell<Book>,
    call: &Call,
) -> anyhow::Result<Option<Result<Posted, Error>>> {
    let request = book.borrow_mut().charge_request(call)?;
    let Some(request) = request else { return Ok(None) };
    let told = client.clone().with_timeout(REQUEST_MAX).send_charge(&request).await;
    if let (Call::Charge { id, .. }, Ok(Posted { charge: Some(charge), .. })) = (call, &told) {
        book.borrow_mut().charges.insert(id.clone(), *charge);
    }
    Ok(Some(told))
}

pub(super) async fn read(
    client: &Client,
    book: &RefCell<Book>,
    name: &str,
) -> anyhow::Result<Result<Answer, Error>> {
    let id = book.borrow().charge(name)?;
    let told = client.charge(id, Freshness::Linearizable).await;
    Ok(told.map(|charge| Answer::ReadCharge(seen(&book.borrow(), name, &charge))))
}

fn seen(book: &Book, name: &str, charge: &Charge) -> ChargeSeen {
    ChargeSeen {
        charge: name.to_owned(),
        merchant: book.name(charge.merchant),
        amount: charge.amount,
        stage: match charge.state {
            ChargeState::Unpaid => ChargeStage::Unpaid,
            ChargeState::Closed => ChargeStage::Closed,
            ChargeState::Paid => ChargeStage::Paid,
            ChargeState::Settled => ChargeStage::Settled,
        },
        payer: charge.payer.map(|payer| book.name(payer)),
        refunded: charge.refunded,
        shared: charge.shared,
        fee: charge.fee,
    }
}
