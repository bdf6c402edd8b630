//! Makes a call pay once, although its source of funds decides the scope of its key.
//!
//! A payment from a balance is a transfer of its payer. One from a card, or within limits, is an action of the payer's customer
//! record. Each names the other's key, and the ledger refuses it if that is in use. Only then does the gateway read whether that use
//! was the same call.

use ledger::{
    AccountId, AccountKind, Operation, OrderId, Rejection, Request, ScopedKey, Slot, TenantId,
};
use products::repayment;
use runtime::Instant;
use tonic::{Code, Status};
use wire::Failure;
use wire::convert::{self, Intent};

use super::call::{Caller, Sender};
use super::error::{WriteError, WriteResult, Written};
use super::pipeline::Writer;
use crate::reads::ReadOptions;

impl Writer {
    /// Sends a judged payment, unless the same call has used its key in the other scope. `sign` tells whether it was this call.
    pub(super) async fn pay_once(
        &self,
        mut pay: Intent,
        sign: impl FnOnce() -> Sign,
        caller: Caller,
    ) -> Written {
        let (key, [transfer, action]) =
            (pay.request.scoped_key(), scopes(&pay.request, payer(&pay)));
        let other = if key == transfer { action } else { transfer };
        // A denial cannot name the other key.
        let is_guarded = !pay.request.command.is_denial();
        if is_guarded {
            let mut guarded = pay.clone();
            guarded.request.attach(|it| it.other_key = Some(other));
            let written = self.send(guarded, caller.clone()).await;
            if !written.is_rejected(Rejection::KeyReused) {
                return written;
            }
        }
        // Boxed, so that other payments do not carry the state of these reads.
        Box::pin(async move {
            let (reads, deadline, spare) = (&self.reads, caller.deadline, other.spare(None));
            if !reads.is_known(&other, deadline).await? {
                return if is_guarded {
                    Err(Rejection::KeyReused.into())
                } else {
                    self.send(pay, caller).await
                };
            }
            // If a credential was rejected there, the call may yet pay under the spare. This read comes first, so that either the
            // next one or the ledger sees such a payment.
            if is_guarded && !reads.is_known(&spare, deadline).await? {
                pay.request.attach(|it| it.other_key = Some(spare));
            }
            if self.is_used_otherwise(key, other, &sign(), &caller).await? {
                return Err(Rejection::KeyReused.into());
            }
            self.send(pay, caller).await
        })
        .await
    }

    /// Whether the key is new in its own scope, and belongs to the same call in the other.
    async fn is_used_otherwise(
        &self,
        key: ScopedKey,
        other: ScopedKey,
        sign: &Sign,
        caller: &Caller,
    ) -> Result<bool, WriteError> {
        let (reads, deadline) = (&self.reads, caller.deadline);
        let sender = caller.sender.unwrap_or(Sender::API_KEY);
        if reads.is_known(&reads.payment_key(key, sender, deadline).await?, deadline).await? {
            return Ok(false);
        }
        // Another caller's rejection counts for nothing, but any caller may have paid under the spare.
        let (own, spare) = (reads.payment_key(other, sender, deadline).await?, other.spare(None));
        Ok(self.shows(sign, key, own, deadline).await?
            || (own != spare && self.shows(sign, key, spare, deadline).await?))
    }

    /// Whether the use of `other` has the sign of the call that `key` belongs to.
    async fn shows(
        &self,
        sign: &Sign,
        key: ScopedKey,
        other: ScopedKey,
        deadline: Instant,
    ) -> Result<bool, WriteError> {
        let reads = &self.reads;
        let Some(reply) = reads.find_reply(&other, deadline).await? else { return Ok(false) };
        Ok(match (sign, reply.answer().map(|answer| answer.outcome)) {
            // A denial creates nothing, so it cannot be told from that of another call.
            (_, Some(Err(Rejection::RiskDenied))) => true,
            // A payment that is sent with its creation takes that along to a spare key.
            (Sign::Created(orders), _) => self.has_created(orders, [key, other], deadline).await?,
            (Sign::PaidOffer(offer), Some(Ok(posted))) => {
                let paid =
                    reads.transfers(key.tenant, deadline).paid_orders(posted.transfer).await?;
                let alike = |it: &OrderId| OrderId::in_slot(it.to_u128(), offer.slot());
                paid.iter().map(alike).any(|it| it == *offer || it == offer.spare())
            }
            (Sign::RepaidBoundCard, Some(Ok(posted))) => {
                let made = posted.made(AccountKind::Repayment, Slot::of(key.subject));
                self.is_repayment(key.tenant, made, deadline).await?
            }
            (Sign::PaidOffer(_) | Sign::RepaidBoundCard, Some(Err(_))) => false,
            (Sign::PaidOffer(_) | Sign::RepaidBoundCard, None) => {
                return Err(Failure::PeerBehind.into());
            }
        })
    }

    async fn has_created(
        &self,
        orders: &[OrderId],
        keys: [ScopedKey; 2],
        deadline: Instant,
    ) -> Result<bool, Status> {
        for order in orders.iter().flat_map(|order| [*order, order.spare()]) {
            for key in keys {
                let creation =
                    ScopedKey { subject: order.to_u128(), operation: Operation::Make, ..key };
                if self.reads.is_known(&creation, deadline).await? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    async fn is_repayment(
        &self,
        tenant: TenantId,
        id: OrderId,
        deadline: Instant,
    ) -> Result<bool, Status> {
        match self.reads.order(tenant.into(), id, ReadOptions::fresh(deadline)).await {
            Ok((order, ..)) => {
                Ok(repayment::Body::of(&order).terms.kind == repayment::Kind::Repayment)
            }
            Err(status) if status.code() == Code::NotFound => Ok(false),
            Err(status) => Err(status),
        }
    }
}

/// What shows that a key's use in the other scope was the same call, and not another payment of that payer.
#[derive(Debug)]
pub(crate) enum Sign {
    /// The key has created one of these orders, or its spare.
    Created(Vec<OrderId>),
    /// It has paid this offer, its spare, or its like for a receiver in another slot.
    PaidOffer(OrderId),
    /// It has started the repayment of a bound card.
    RepaidBoundCard,
}

/// The account that a payment of either scope debits.
pub(super) fn payer(pay: &Intent) -> AccountId {
    pay.payer.unwrap_or_else(|| AccountId::from_u128(pay.request.command.subject()))
}

/// A request's key as a transfer of `payer`, and as an action of its customer record.
pub(super) fn scopes(&Request { key, tenant, .. }: &Request, payer: AccountId) -> [ScopedKey; 2] {
    let customer = convert::customer_of(tenant, payer);
    [(payer.to_u128(), Operation::Transfer), (customer.to_u128(), Operation::Act)]
        .map(|(subject, operation)| ScopedKey { key, subject, tenant, operation })
}
