//! Unclaimed money: an order's payout that its receiver's account could not accept.
//!
//! The money waits in a built-in order whose body is the receiver. While that account is frozen or
//! at its balance limit, the credit is retried daily. If it can never succeed, the operator may
//! release the money to another account. That ends the order, so the money is paid once.
//!
//! An envelope's share that can never be credited waits a day for that. Its body also names the order that acts then. For a closed
//! account that is this order itself, which pays the share as a refund, so that it reaches a wallet's closure. Any other share goes
//! back to the sender. Its envelope may be only on disk by then, so the order sends it a message, for which the ledger fetches it.
//!
//! A refund to a closed wallet waits here only until the wallet's closure has taken it: see `accounts/closing.rs`.

use bincode::{Decode, Encode};

use crate::accounts::isolation::OPERATOR;
use crate::directory::LEVEL_FIRST;
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::amount::{Amount, Currency};
use crate::model::id::{AccountId, OrderId, Time, TransferId};
use crate::model::slots::Slot;
use crate::orders::movement::{Movement, Payout};
use crate::orders::order::{Order, RETRY_MS};
use crate::orders::product::{Input, Links, Present, Product, Trigger};
use crate::orders::step::{Effect, Step};
use crate::protocol::audit::{AuditAction, Privileged};
use crate::protocol::rejection::Rejection;
use crate::{codec, hash};

/// An operator's action on unclaimed money. The enum is encoded, so new variants go at the end
/// (A10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// Pays all of it to this account.
    Release(AccountId),
}

impl Action {
    /// The bytes for a command's `action` field.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        codec::put_hot(self, &mut bytes);
        bytes
    }
}

impl Ledger {
    /// The orders that hold unclaimed money, in id order, starting after `after`.
    pub fn unclaimed(&self, after: OrderId) -> impl Iterator<Item = &Order> {
        self.orders.unclaimed(after)
    }

    /// Keeps a refused payout in an order of its own, in a slot of this shard.
    pub(crate) fn keep_unclaimed(
        &mut self,
        transfer: TransferId,
        leg: u8,
        slot: Slot,
        currency: Currency,
        Payout { receiver, amount }: Payout,
        why: Rejection,
    ) -> OrderId {
        let mut name = Vec::with_capacity(24);
        codec::put_hot(&(transfer, leg), &mut name);
        let mut body = Vec::with_capacity(16);
        codec::put_hot(&receiver, &mut body);
        let id = OrderId::new(AccountKind::Unclaimed, hash::fingerprint(&name), slot);
        let (balance, due, body) = (amount.minor(), retry_at(why, self.now), body.into());
        self.orders.put(Order { balance, due, body, ..Order::new(id, OPERATOR, currency) });
        id
    }

    /// Gives the money in `kept` a deadline, if it is a share of `from` that can never be credited.
    pub(crate) fn schedule_return(&mut self, kept: OrderId, from: OrderId, why: Rejection) {
        if from.kind() == Some(AccountKind::Envelope)
            && self.has(Feature::DeliverableGifts)
            && let Some(order) = self.orders.get(&kept).filter(|it| it.due.is_none()).cloned()
        {
            let mut body = order.body.to_vec();
            codec::put_hot(if why == Rejection::AccountClosed { &kept } else { &from }, &mut body);
            let due = Some(self.now.plus_ms(RETRY_MS));
            self.orders.put(Order { due, body: body.into(), ..order });
        }
    }

    /// The step that refunds a share to the sender of its envelope. As with a release, its receiver's freeze holds it.
    pub(crate) fn return_of_share(&self, kept: &Order, envelope: &Order) -> Option<Step> {
        if self.freezes_unclaimed(receiver(kept)?) {
            return None;
        }
        let sender = self.products.of(envelope.id)?.person(Some(envelope), Input::Action(&[]))?;
        let all = Payout { receiver: sender, amount: Amount::from_minor(kept.balance).ok()? };
        Some(Step::END.post(Movement::refund([all])))
    }
}

/// The payee of an encoded action.
#[must_use]
pub fn payee(action: &[u8]) -> Option<AccountId> {
    codec::get_hot(action).ok().map(|Action::Release(payee)| payee)
}

/// The intended receiver of an unclaimed order.
#[must_use]
pub fn receiver(order: &Order) -> Option<AccountId> {
    codec::peek_hot(&order.body).ok()
}

/// When its receiver is next offered the money. `None` if that account can never take it.
#[must_use]
pub fn retry_time(order: &Order) -> Option<Time> {
    order.due.filter(|_| heir(order).is_none())
}

/// The order that passes a share on at its deadline.
fn heir(order: &Order) -> Option<OrderId> {
    codec::get_hot::<(AccountId, OrderId)>(&order.body).ok().map(|(_, heir)| heir)
}

pub(crate) struct Unclaimed;

impl Product for Unclaimed {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        match trigger {
            Trigger::Asked(action) => release(order, action, present),
            Trigger::Due => retry(order, present),
            Trigger::Made { .. }
            | Trigger::Paid { .. }
            | Trigger::Told(_)
            | Trigger::Received { .. }
            | Trigger::Undelivered { .. }
            | Trigger::Refused(_)
            | Trigger::Spent { .. } => Err(Rejection::InvalidCommand),
        }
    }

    fn level(&self, input: Input<'_>) -> u32 {
        let Input::Action(action) = input else { return LEVEL_FIRST };
        match codec::get_hot(action) {
            Ok(Action::Release(_)) | Err(_) => LEVEL_FIRST,
        }
    }

    fn recipients(&self, input: Input<'_>, each: &mut dyn FnMut(AccountId)) {
        if let Input::Action(action) = input {
            payee(action).into_iter().for_each(each);
        }
    }

    /// Money with no retry scheduled does not keep its receiver's account open.
    fn links(&self, order: &Order) -> Links {
        Links { awaits: retry_time(order).and_then(|_| receiver(order)), ..Links::default() }
    }

    fn person(&self, order: Option<&Order>, _: Input<'_>) -> Option<AccountId> {
        receiver(order?)
    }

    fn privileged(&self, order: &Order, input: Input<'_>, _: bool) -> Option<Privileged> {
        let Input::Action(action) = input else { return None };
        let Action::Release(account) = codec::get_hot(action).ok()?;
        Some(AuditAction::Suspense.on(order.id.to_string(), format!("released to {account}")))
    }
}

/// Only a temporary refusal is retried. A closed account stays closed, and a missing id might later
/// be opened by a different owner.
fn retry_at(why: Rejection, now: Time) -> Option<Time> {
    matches!(why, Rejection::AccountFrozen | Rejection::BalanceLimit).then(|| now.plus_ms(RETRY_MS))
}

fn retry(order: &Order, present: Present<'_>) -> Result<Step, Rejection> {
    if let Some(envelope) = heir(order).filter(|it| *it != order.id) {
        let ask = Effect::Send(envelope, Vec::new());
        return Ok(Step::wait(present.now.plus_ms(RETRY_MS)).with(ask));
    }
    let receiver = receiver(order).ok_or(Rejection::AccountNotFound)?;
    let all = [Payout { receiver, amount: Amount::from_minor(order.balance)? }];
    if heir(order).is_some() {
        return Ok(Step::END.post(Movement::refund(all)));
    }
    let all = Movement::pay(all);
    Ok(match present.ledger.check_credits(order, &all) {
        Ok(()) => Step::END.post(all),
        Err(why) => Step::wait(retry_at(why, present.now)),
    })
}

fn release(order: &Order, action: &[u8], present: Present<'_>) -> Result<Step, Rejection> {
    let owner = receiver(order);
    let receiver = payee(action).ok_or(Rejection::InvalidCommand)?;
    if order.ended_at.is_some() {
        return Err(Rejection::OrderNotFound);
    }
    // A release must not be a way around a freeze.
    if retry_time(order).is_some() {
        return Err(Rejection::UnclaimedStillOwed);
    }
    if owner.is_some_and(|owner| present.ledger.freezes_unclaimed(owner)) {
        return Err(Rejection::AccountFrozen);
    }
    if AccountKind::reserves(receiver) || OrderId::of_payee(receiver).is_some() {
        return Err(Rejection::AccountNotFound);
    }
    let all = [Payout { receiver, amount: Amount::from_minor(order.balance)? }];
    // As a refund it reaches the closure of a closed wallet.
    let is_owners = owner == Some(receiver) && present.has(Feature::LateRefunds);
    let all = if is_owners { Movement::refund(all) } else { Movement::pay(all) };
    Ok(Step::END.post(all.strict()))
}
