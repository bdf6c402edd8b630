//! Unclaimed money: what an order paid to an account that could not take it.
//!
//! It waits in an order of the ledger's own, whose body is the receiver. While he is frozen or full it stays his, and is offered again each
//! day. If he can never take it, the operator may release it to another account. That ends the order, so it is paid once.

use bincode::{Decode, Encode};

use crate::account::AccountKind;
use crate::amount::Amount;
use crate::codec;
use crate::id::{AccountId, OrderId};
use crate::ledger::Ledger;
use crate::order::{Order, Payout, Step};
use crate::rejection::Rejection;

/// What the operator asks of unclaimed money. Encoded: it only grows at the end (A10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// To pay all of it to this account.
    Release(AccountId),
}

impl Action {
    /// As a command carries it.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        codec::put_hot(self, &mut bytes);
        bytes
    }
}

impl Ledger {
    /// The orders that hold unclaimed money, in the order of their ids, from behind `after` on.
    pub fn unclaimed(&self, after: OrderId) -> impl Iterator<Item = &Order> {
        self.orders.unclaimed(after)
    }
}

/// Whom an action pays.
#[must_use]
pub fn payee(action: &[u8]) -> Option<AccountId> {
    codec::get_hot(action).ok().map(|Action::Release(payee)| payee)
}

/// Who could not take the money of an unclaimed order.
#[must_use]
pub fn receiver(order: &Order) -> Option<AccountId> {
    codec::get_hot(&order.body).ok()
}

pub(crate) fn ask(order: &Order, action: &[u8]) -> Result<Step, Rejection> {
    let receiver = payee(action).ok_or(Rejection::InvalidCommand)?;
    if order.ended_at.is_some() {
        return Err(Rejection::OrderNotFound);
    }
    // A release must not be a way around a freeze.
    if order.due.is_some() {
        return Err(Rejection::UnclaimedStillOwed);
    }
    if AccountKind::reserves(receiver) || OrderId::of_payee(receiver).is_some() {
        return Err(Rejection::AccountNotFound);
    }
    let pays = vec![Payout { receiver, amount: Amount::from_minor(order.balance)? }];
    Ok(Step { pays, insists: true, ends: true, ..Step::default() })
}
