//! Payments that create their own charge: by a merchant's printed code, or by the payer's code.
//!
//! The charge's id follows from the key, so a retry finds it, and so may another caller with the same key. A rejected payment closes
//! its own charge, and never another request's.

use std::time::Duration;

use ledger::{OrderId, Plant, Rejection, ScopedKey};
use products::merchant::{self, State};
use runtime::Instant;
use tonic::Status;
use wire::convert::{Intent, Made, NewOrder, given_up};
use wire::proto::v1;
use wire::{Failure, status};

use super::call::{Caller, Sender};
use super::error::{WriteError, WriteResult, Written};
use crate::api::Api;
use crate::reads::ReadOptions;

/// The charge of a printed code, after an earlier call under the same key has not paid it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LeftOver {
    /// Another caller's payment was rejected. This one takes the spare charge.
    Anothers,
    /// It is closed, so a card must not be debited for it.
    Closed,
}

impl Api {
    /// Makes a customer's payment, with its charge if it has one.
    pub(crate) async fn pay_charge(
        &self,
        mut order: NewOrder,
        sender: Sender,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        // The mark tells other callers whose charge it is, should the payment be rejected.
        if let Some(make) = &mut order.make {
            sender.mark(make);
        }
        let (paid, close) = self.charge_and_pay("payee", order, caller).await?;
        // With a reused key, the charge belongs to an earlier request. If closing fails, the charge
        // stays unpaid like any other.
        if paid.rejection().is_some_and(|why| why != Rejection::KeyReused) {
            drop(self.close_unpaid(close).await);
        }
        Ok(paid?)
    }

    /// Charges a payer's code. The code is the payment's idempotency key, and has one attempt for all callers.
    pub(crate) async fn collect_by_code(
        &self,
        order: NewOrder,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let caller = caller.without_spare_key();
        let (paid, close) = self.charge_and_pay("merchant_account", order, caller).await?;
        if paid.rejection().is_some() && !Plant::LeaveChargeOpen.is_on() {
            self.close_unpaid(close).await?;
        }
        if paid.is_rejected(Rejection::KeyReused) {
            return Err(status::rejection(&Rejection::CodeExpired, false));
        }
        Ok(paid?)
    }

    /// Creates a charge if needed, and pays it. Returns the payment's result and the request that
    /// closes the charge. The outer error concerns the charge.
    async fn charge_and_pay(
        &self,
        merchant_field: &'static str,
        order: NewOrder,
        caller: Caller,
    ) -> Result<(Written, Option<Intent>), Status> {
        let (close, NewOrder { make, pay }) = (given_up(&order), order.clone());
        // The charge is created and closed even for a denied payment. Another code may have paid it
        // already, and the caller must learn that.
        let pay = self.writer.judge(pay, &caller).await?;
        let mut is_reused = false;
        if let Some(make) = make.filter(|_| !caller.can_only_replay()) {
            self.check_merchant(merchant_field, &make, caller.deadline).await?;
            let creation = make.request.scoped_key();
            let made = self.writer.send(make, caller.deadline).await;
            is_reused = made.is_rejected(Rejection::KeyReused);
            let key = pay.request.scoped_key();
            let existed = is_reused || made.as_ref().is_ok_and(|it| it.replayed);
            let left = if existed { self.left_over(&creation, &pay, &caller).await? } else { None };
            if left == Some(LeftOver::Closed) {
                return Err(status::rejection(&Rejection::OrderNotPayable, false));
            }
            if left == Some(LeftOver::Anothers) {
                // The same request has the other caller's outcome.
                if self.reads.is_known(&key, caller.deadline).await? {
                    let paid = self.writer.send(pay, caller.clone().without_spare_key()).await;
                    if !paid.is_rejected(Rejection::KeyReused) {
                        return Ok((paid, close));
                    }
                }
                let spare = order.into_spare();
                return Box::pin(self.charge_and_pay(merchant_field, spare, caller)).await;
            }
            // The tariff may have changed since the first attempt, so the creation no longer
            // matches its key. A retry must still replay the payment's outcome.
            if !is_reused || !self.reads.is_known(&key, caller.deadline).await? {
                made?;
            }
        }
        let caller = if is_reused { caller.without_spare_key() } else { caller };
        let paid = self.writer.send(pay, caller).await;
        // This is not a retry. The charge belongs to another request, and must not be closed.
        if is_reused && paid.is_rejected(Rejection::KeyReused) {
            return Err(status::rejection(&Rejection::KeyReused, false));
        }
        Ok((paid, close))
    }

    /// What an earlier call under the key has left of the charge, if that changes how `pay` goes on.
    async fn left_over(
        &self,
        creation: &ScopedKey,
        pay: &Intent,
        caller: &Caller,
    ) -> Result<Option<LeftOver>, Status> {
        let (reads, deadline, key) = (&self.reads, caller.deadline, pay.request.scoped_key());
        let sender = caller.sender.unwrap_or(Sender::API_KEY);
        let is_anothers = reads.is_taken_by_another(creation, sender, deadline).await?;
        if !is_anothers && !matches!(pay.made, Some(Made::RepaymentIn(_))) {
            return Ok(None);
        }
        let (id, fresh) = (OrderId::from_u128(creation.subject), ReadOptions::fresh(deadline));
        let (charge, now, _) = reads.order(creation.tenant.into(), id, fresh).await?;
        let own = reads.payment_key(key, sender, deadline).await?;
        Ok(match merchant::Body::of(&charge).state(&charge, now) {
            State::Closed if is_anothers => Some(LeftOver::Anothers),
            State::Unpaid if is_anothers && own != key => Some(LeftOver::Anothers),
            State::Closed if !reads.is_known(&own, deadline).await? => Some(LeftOver::Closed),
            State::Closed | State::Unpaid | State::Paid | State::Settled => None,
        })
    }

    /// Closes a charge whose payment was rejected. Fails with `CHARGE_PAID` if it was paid, for
    /// example by another code under the same key, and with `OUTCOME_UNKNOWN` if the close has no
    /// outcome.
    async fn close_unpaid(&self, close: Option<Intent>) -> Result<(), Status> {
        let soon = Instant::now().checked_add(Duration::from_secs(1));
        let Some((close, soon)) = close.zip(soon) else { return Ok(()) };
        let closed = self.writer.send(close, soon).await;
        match closed {
            Err(paid @ WriteError::Rejected { why: Rejection::ChargePaid, .. }) => Err(paid.into()),
            Ok(_) | Err(WriteError::Rejected { .. }) => Ok(()),
            Err(_) => Err(status::failure(Failure::OutcomeUnknown, None)),
        }
    }
}
