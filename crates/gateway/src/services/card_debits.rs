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

/// `None` until the bank has answered.
type Verdict = Option<Result<(), Rejection>>;

impl Api {
    /// Waits for the debit that a posted request has started for this payer. With `no_wait`, only a retry looks, and only once.
    ///
    /// # Errors
    /// `PAYMENT_DECLINED` or `KEPT_IN_WALLET` if it has failed, and `OUTCOME_UNKNOWN` if the deadline comes first.
    pub(crate) async fn await_card(
        &self,
        tenant: TenantId,
        payer: AccountId,
        posted: v1::Posted,
        no_wait: bool,
        deadline: Instant,
    ) -> Result<v1::Posted, Status> {
        let debit = debit_of(&posted, payer.slot()).ok_or_else(unknown)?;
        let result = |order: &Order, _| debit_result(order);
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
        match debit.as_ref().map(debit_result) {
            None | Some(Some(Ok(()))) => Ok(outcome),
            Some(Some(Err(why))) => Ok(failed(why, id, posted).into()),
            Some(None) => Err(under_way(id)),
        }
    }

    async fn await_order(
        &self,
        tenant: TenantId,
        id: OrderId,
        result: fn(&Order, Time) -> Verdict,
        posted: v1::Posted,
        no_wait: bool,
        deadline: Instant,
    ) -> Result<v1::Posted, Status> {
        // The request is in the log, so a failed read leaves its result unknown.
        let look = || async move {
            let read = self.reads.order(tenant.into(), id, ReadOptions::fresh(deadline)).await;
            read.ok().map(|(order, now, _)| (result(&order, now), is_stranded(&order)))
        };
        if no_wait {
            let verdict = if posted.replayed { look().await.and_then(|it| it.0) } else { None };
            return match verdict {
                Some(Err(why)) => Err(status::rejected(failed(why, id, &posted))),
                Some(Ok(())) | None => Ok(posted),
            };
        }
        let mut waits = false;
        for pause in PAUSES.build() {
            let is_draining = *self.draining.borrow();
            if is_draining || deadline.saturating_duration_since(Instant::now()) <= pause {
                break;
            }
            sleep(pause).await;
            match look().await {
                Some((Some(Ok(())), _)) => return Ok(posted),
                Some((Some(Err(why)), _)) => {
                    return Err(status::rejected(failed(why, id, &posted)));
                }
                Some((None, is_stranded)) => waits = is_stranded,
                None => {}
            }
        }
        Err(if waits { stranded(id) } else { under_way(id) })
    }
}

/// The repayment that a request has created in a slot, if it has created one.
fn debit_of(posted: &v1::Posted, slot: Slot) -> Option<OrderId> {
    let transfer = transfer_id("transfer", &posted.transfer).ok()?;
    let at = read_time(posted.post_time.as_ref()?)?;
    Some(ledger::Posted { transfer, at }.made(AccountKind::Repayment, slot))
}

fn debit_result(order: &Order) -> Verdict {
    if repayment::is_debited(order)? {
        return Some(Ok(()));
    }
    let is_kept = repayment::Body::of(order).is_kept_after_restore();
    Some(Err(if is_kept { Rejection::KeptInWallet } else { Rejection::PaymentDeclined }))
}

/// The customer has paid even while the money waits in the order for a frozen merchant.
fn is_collected(order: &Order, now: Time) -> Verdict {
    let body = service_order::Body::read(order)?;
    let is_paid = body.paid_by.is_some() || body.state(now) == ServiceOrderState::Done;
    let result = if is_paid { Ok(()) } else { Err(Rejection::PaymentDeclined) };
    (is_paid || !body.is_collecting()).then_some(result)
}

fn id_of(order: OrderId) -> String {
    counter_name(order.payee()).rsplit('/').next().unwrap_or_default().to_owned()
}

fn failed(why: Rejection, order: OrderId, posted: &v1::Posted) -> v1::Rejected {
    let id = id_of(order);
    let message = if why == Rejection::PaymentDeclined {
        format!("the payment of {id} was declined or returned")
    } else {
        why.to_string()
    };
    v1::Rejected {
        code: why.code().to_owned(),
        message,
        metadata: [("payment".to_owned(), id), ("transfer".to_owned(), posted.transfer.clone())]
            .into(),
        replayed: posted.replayed,
    }
}

fn under_way(order: OrderId) -> Status {
    let cause = format!("{} is under way, and the bank has not answered", id_of(order));
    status::failure_because(Failure::OutcomeUnknown, &cause)
}

fn is_stranded(order: &Order) -> bool {
    order.id.kind() == Some(AccountKind::Repayment)
        && repayment::Body::of(order).awaited().is_some()
}

fn stranded(order: OrderId) -> Status {
    let cause = format!(
        "the bank has made {}, but a restore has lost its wallet, line or payee; create that again under its first key",
        id_of(order)
    );
    status::failure_because(Failure::OutcomeUnknown, &cause)
}
