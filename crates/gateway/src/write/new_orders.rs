//! Calls that create an order and pay it: envelopes, offers, repayments and refunds of purchases.
//!
//! The order's id follows from the key. The payment's risk check runs first, so a blocked payment creates no order. A retry with the
//! same key resumes after the last completed step, and an unpaid order expires at no cost.
//!
//! If another caller's rejected payment has left the key's order behind, a call with other terms creates its own under the
//! [spare id](ledger::OrderId::spare).

use ledger::{AccountId, Rejection, Request};
use tonic::Status;
use wire::convert::{EnvelopeShard, Intent, NewAuthorization, NewOrder, Refusal};

use super::call::{Caller, Sender};
use super::error::{WriteError, WriteResult, Written};
use super::other_scope::{Sign, payer, scopes};
use super::pipeline::Writer;
use crate::reads::read;

impl Writer {
    pub(crate) async fn make_and_pay(&self, new: NewOrder, caller: Caller) -> Written {
        let pay = self.make_for_payment(new, &caller).await?;
        self.send(pay, caller).await
    }

    /// Like [`Self::make_and_pay`], for a payment whose key has [two scopes](Self::pay_once).
    pub(crate) async fn make_and_pay_once(
        &self,
        new: NewOrder,
        sign: impl FnOnce() -> Sign,
        caller: Caller,
    ) -> Written {
        let pay = self.make_for_payment(new, &caller).await?;
        self.pay_once(pay, sign, caller).await
    }

    /// Creates the order, and returns the judged payment.
    async fn make_for_payment(
        &self,
        NewOrder { make, pay }: NewOrder,
        caller: &Caller,
    ) -> Result<Intent, WriteError> {
        let pay = self.judge(pay, caller).await?;
        if let Some(make) =
            make.filter(|_| !pay.request.command.is_denial() && !caller.can_only_replay())
        {
            self.send(make, caller.deadline).await?;
        }
        Ok(pay)
    }

    pub(crate) async fn send_offer(&self, new: NewOrder, caller: Caller) -> Written {
        let send = async |new: NewOrder| {
            let offer = read(new.id())?;
            self.make_and_pay_once(new, || Sign::PaidOffer(offer), caller.clone()).await
        };
        let sent = send(new.clone()).await;
        if self.needs_spare_order(&sent, &new.pay.request, payer(&new.pay), &caller).await? {
            return Box::pin(send(new.into_spare())).await;
        }
        sent
    }

    /// Creates the orders that an authorization names.
    pub(crate) async fn make_authorized(
        &self,
        new: &mut NewAuthorization,
        caller: &Caller,
    ) -> Result<(), WriteError> {
        for make in new.orders.clone().into_iter().filter(|_| !caller.can_only_replay()) {
            let mut made = self.send(make.clone(), caller.deadline).await;
            if self.needs_spare_order(&made, &make.request, new.owner.account, caller).await?
                && let Some(spare) = new.use_spare_offer(&make)
            {
                made = self.send(spare, caller.deadline).await;
            }
            made?;
        }
        Ok(())
    }

    /// Sends the envelope `local`, which is on its sender's shard. `on` builds its requests for either shard.
    pub(crate) async fn send_envelope(
        &self,
        local: NewOrder,
        on: impl Fn(EnvelopeShard) -> Result<NewOrder, Refusal>,
        caller: Caller,
    ) -> Written {
        let sent = self.pay_envelope(local, &on, caller.clone()).await;
        if !sent.is_rejected(Rejection::KeyReused) {
            return sent;
        }
        // Boxed, so that other sends do not carry its state.
        Box::pin(async {
            let on = |shard| on(shard).map(NewOrder::into_spare);
            let local = on(EnvelopeShard::OfSender)?;
            if !self
                .needs_spare_order(&sent, &local.pay.request, payer(&local.pay), &caller)
                .await?
            {
                return sent;
            }
            self.pay_envelope(local, on, caller).await
        })
        .await
    }

    /// One request creates and pays an envelope, unless an [earlier release](super::old_keys) has created it on its key's shard.
    async fn pay_envelope(
        &self,
        local: NewOrder,
        on: impl Fn(EnvelopeShard) -> Result<NewOrder, Refusal>,
        caller: Caller,
    ) -> Written {
        use EnvelopeShard::{OfKey, OfSender};
        let deadline = caller.deadline;
        let id = |shard| on(shard).ok()?.id();
        let sign = || Sign::Created([OfSender, OfKey].into_iter().filter_map(id).collect());
        let (sent, other_form) = if !self.reads.has_only_local_envelopes()
            && Box::pin(self.is_sent(on(OfKey)?.make.as_ref(), deadline)).await?
        {
            (Box::pin(self.make_and_pay_once(on(OfKey)?, sign, caller)).await, OfSender)
        } else {
            let mut pay = self.judge(local.pay, &caller).await?;
            // A denial takes no creation, so a blocked payment creates no envelope.
            if let Some(make) = &local.make {
                pay.request.create_first(&make.request.command);
            }
            (self.pay_once(pay, sign, caller).await, OfKey)
        };
        if sent.is_rejected(Rejection::KeyReused) {
            return Box::pin(self.replay(on(other_form)?, deadline)).await;
        }
        sent
    }

    /// Whether `request` met `KEY_REUSED` because another caller's payment was rejected under its key, in either scope of `payer`.
    async fn needs_spare_order(
        &self,
        written: &Written,
        request: &Request,
        payer: AccountId,
        caller: &Caller,
    ) -> Result<bool, Status> {
        if written.is_rejected(Rejection::KeyReused) {
            let sender = caller.sender.unwrap_or(Sender::API_KEY);
            for key in scopes(request, payer) {
                if self.reads.payment_key(key, sender, caller.deadline).await? != key {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}
