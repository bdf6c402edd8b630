//! Holds back the answer of a call that debits a card, until the bank has paid or declined.
//!
//! The key's outcome says only that the bank is being asked. The result is in an order, and is read from there, so a retry with the
//! same key goes on waiting and `no_wait` is no part of what the key stands for.

use std::time::Duration;

use backon::{BackoffBuilder, ExponentialBuilder};
use ledger::{
    AccountId, AccountKind, Order, OrderId, Rejection, ServiceOrderState, Slot, TenantId, Time,
};
use products::{repayment, service_order};
use runtime::{Instant, sleep};
use tonic::Status;
use wire::convert::{self, counter_name, read_time, transfer_id};
use wire::proto::v1;
use wire::proto::v1::outcome::Result as Outcome;
use wire::{Failure, status};

use crate::api::{Api, refused, unknown};
use crate::auth::Grant;
use crate::reads::ReadOptions;

/// A slow bank thus costs a waiting call five reads a second.
const PAUSES: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(5))
    .with_max_delay(Duration::from_millis(200))
    .without_max_times();

impl Api {
    /// Waits for the debit that a posted request has started for this payer. With `no_wait`, only a retry looks, and only once.
    ///
    /// # Errors
    /// `PAYMENT_DECLINED` if it has failed, and `OUTCOME_UNKNOWN` if the deadline comes first.
    pub(crate) async fn await_card(
        &self,
        tenant: TenantId,
        payer: AccountId,
        posted: v1::Posted,
        no_wait: bool,
        deadline: Instant,
    ) -> Result<v1::Posted, Status> {
        let debit = debit_of(&posted, payer.slot()).ok_or_else(unknown)?;
        let result = |order: &Order, _| repayment::is_debited(order);
        Box::pin(self.await_order(tenant, debit, result, posted, no_wait, deadline)).await
    }

    /// Like [`Self::await_card`], for the open attempt to collect a service order.
    pub(super) async fn await_collection(
        &self,
        tenant: TenantId,
        name: &str,
        posted: v1::Posted,
        no_wait: bool,
        deadline: Instant,
    ) -> Result<v1::Posted, Status> {
        let id = convert::service_order_id("name", name).map_err(refused)?.order();
        Box::pin(self.await_order(tenant, id, is_collected, posted, no_wait, deadline)).await
    }

    /// The outcome of a customer's key as its call would give it.
    pub(super) async fn with_card_result(
        &self,
        grant: &Grant,
        asked: &v1::LookupOutcomeRequest,
        outcome: v1::Outcome,
        deadline: Instant,
    ) -> Result<v1::Outcome, Status> {
        let Some(Outcome::Posted(posted)) = &outcome.result else { return Ok(outcome) };
        let key = convert::scoped_key(asked, grant.context()).map_err(refused)?;
        let record = OrderId::from_u128(key.subject);
        let is_customer =
            key.operation == ledger::Operation::Act && record.kind() == Some(AccountKind::Customer);
        let Some(id) = debit_of(posted, record.slot()).filter(|_| is_customer) else {
            return Ok(outcome);
        };
        let made = self.reads.own_order(grant.tenant, id, ReadOptions::fresh(deadline)).await?;
        let debit = made.filter(|order| repayment::Body::of(order).terms.from.is_some());
        match debit.as_ref().map(repayment::is_debited) {
            None | Some(Some(true)) => Ok(outcome),
            Some(Some(false)) => Ok(declined(id, posted).into()),
            Some(None) => Err(under_way(id)),
        }
    }

    async fn await_order(
        &self,
        tenant: TenantId,
        id: OrderId,
        result: fn(&Order, Time) -> Option<bool>,
        posted: v1::Posted,
        no_wait: bool,
        deadline: Instant,
    ) -> Result<v1::Posted, Status> {
        // The request is in the log, so a failed read leaves its result unknown.
        let look = || async move {
            let read = self.reads.order(tenant.into(), id, ReadOptions::fresh(deadline)).await;
            read.ok().and_then(|(order, now, _)| result(&order, now))
        };
        if no_wait {
            let has_failed = posted.replayed && look().await == Some(false);
            return if has_failed {
                Err(status::rejected(declined(id, &posted)))
            } else {
                Ok(posted)
            };
        }
        for pause in PAUSES.build() {
            let is_draining = *self.draining.borrow();
            if is_draining || deadline.saturating_duration_since(Instant::now()) <= pause {
                break;
            }
            sleep(pause).await;
            match look().await {
                Some(true) => return Ok(posted),
                Some(false) => return Err(status::rejected(declined(id, &posted))),
                None => {}
            }
        }
        Err(under_way(id))
    }
}

/// The repayment that a request has created in a slot, if it has created one.
fn debit_of(posted: &v1::Posted, slot: Slot) -> Option<OrderId> {
    let transfer = transfer_id("transfer", &posted.transfer).ok()?;
    let at = read_time(posted.post_time.as_ref()?)?;
    Some(ledger::Posted { transfer, at }.made(AccountKind::Repayment, slot))
}

/// The customer has paid even while the money waits in the order for a frozen merchant.
fn is_collected(order: &Order, now: Time) -> Option<bool> {
    let body = service_order::Body::read(order)?;
    let is_paid = body.paid_by.is_some() || body.state(now) == ServiceOrderState::Done;
    (is_paid || !body.is_collecting()).then_some(is_paid)
}

fn id_of(order: OrderId) -> String {
    counter_name(order.payee()).rsplit('/').next().unwrap_or_default().to_owned()
}

fn declined(order: OrderId, posted: &v1::Posted) -> v1::Rejected {
    let id = id_of(order);
    v1::Rejected {
        code: Rejection::PaymentDeclined.code().to_owned(),
        message: format!("the payment of {id} was declined or returned"),
        metadata: [("payment".to_owned(), id), ("transfer".to_owned(), posted.transfer.clone())]
            .into(),
        replayed: posted.replayed,
    }
}

fn under_way(order: OrderId) -> Status {
    let cause = format!("{} is under way, and the bank has not answered", id_of(order));
    status::failure_because(Failure::OutcomeUnknown, &cause)
}
