//! What happens when one idempotency key meets more than one request.
//!
//! The ledger answers `KEY_REUSED` to any request that differs from the first under its key and scope. In two cases that is too
//! strict, and in one it is not strict enough:
//!
//! | Case | What the gateway does |
//! | --- | --- |
//! | A session or a merchant key used the key first | Sends the request again under a [spare](ScopedKey::spare) key |
//! | A transaction's retry lists its legs in another order | Sends it again in the first order (`transactions/leg_order.rs`) |
//! | A call pays in one of two scopes, by its source of funds | Has the ledger check the [other scope](Writer::pay_once) too |
//!
//! **Spare keys.** The gateway names the credential in its request, and the ledger [marks](ScopedKey::mark) the key. Another caller's
//! payment gets a spare only if the key was rejected, since a tenant may be completing its customer's payment in another form. All
//! callers share one spare for payments. For other requests each kind of caller has its own, whatever the key's outcome.
//!
//! Invariant: every decision here rests on marks and outcomes, which are final. So each retry takes the path of the first attempt, and
//! at most one of a key's payments moves money.

use std::iter::once;

use futures::{StreamExt, stream};
use ledger::{
    AccountId, AccountKind, Command, Feature, Key, Operation, OrderId, Rejection, ScopedKey, Slot,
    TenantId,
};
use products::credit::order::{self as credit, Servicing};
use products::{merchant, repayment};
use runtime::Instant;
use tonic::{Code, Status};
use wire::Failure;
use wire::convert::{self, Intent};
use wire::proto::v1;

use super::call::{Caller, Finished, Sender};
use super::error::{Halt, WriteError, WriteResult, Written};
use super::pipeline::Writer;
use super::risk::{DebtPayment, parts};
use crate::auth::Grant;
use crate::reads::ReadOptions;

/// How many requests of a batch are sent again at a time.
const AT_ONCE: usize = 64;

/// Whether a key's scope can hold both a credential's request and one that may get a spare.
#[inline]
pub(crate) const fn is_contested(operation: Operation) -> bool {
    matches!(operation, Operation::Freeze | Operation::Act | Operation::Transfer)
}

/// Whether two forms of the request could both move money.
fn is_payment(intent: &Intent) -> bool {
    let command = &intent.request.command;
    command.operation() == Operation::Transfer
        || command.is_denial()
        || !parts(intent).is_empty()
        || DebtPayment::of(intent).is_some()
        || matches!(command.bare(), Command::Act { order, action } if pays_back(*order, action))
}

/// Refunds, and what repays or reschedules credit. The risk engine does not judge them.
fn pays_back(order: OrderId, action: &[u8]) -> bool {
    use credit::Action::{
        CancelDraw, CancelLoan, ConvertBill, ConvertPurchase, Prepay, Repay, Service, Settle,
    };
    if credit::is_line(order) {
        return matches!(
            credit::Action::read(action),
            Some((
                Repay { .. }
                    | Prepay { .. }
                    | Settle { .. }
                    | Service(Servicing::PayOff { .. })
                    | CancelDraw(_)
                    | CancelLoan(_)
                    | ConvertPurchase { .. }
                    | ConvertBill(_),
                _
            ))
        );
    }
    order.kind() == Some(AccountKind::Charge)
        && matches!(
            ledger::codec::get_hot(action),
            Ok(merchant::Action::Refund(_) | merchant::Action::RefundWith(_))
        )
}

impl Writer {
    /// Sends again those of a call's requests whose key another caller has taken.
    pub(super) async fn use_spare_keys(&self, finished: &mut Finished) {
        let (caller, reused) = finished.take_reused();
        let caller = &caller;
        let mut retries = stream::iter(reused)
            .map(|(place, intent)| async move { (place, self.send_as_spare(intent, caller).await) })
            .buffered(AT_ONCE);
        while let Some((place, retry)) = retries.next().await {
            if let Some((key, retry)) = retry {
                finished.replace(place, key, retry);
            }
        }
    }

    /// `None` if `KEY_REUSED` stands.
    async fn send_as_spare(&self, mut intent: Intent, caller: &Caller) -> Option<(Key, Finished)> {
        let spare = self.spare_key(&intent, caller.sender?, caller.deadline).await.transpose()?;
        let key = *spare.as_ref().unwrap_or(&intent.request.key);
        intent.request.key = key;
        let has_verdict =
            matches!(intent.request.command.detached(), Command::Allow(_) | Command::Deny { .. });
        let request = match spare {
            Err(status) => Err(Halt::unread(&status)),
            Ok(_) if has_verdict => Ok(intent),
            // A challenged or held payment was sent only to replay its key. Under the spare it would pay.
            Ok(_) => self.judge(intent, caller).await,
        };
        let mut retry = self.router.send(caller.deadline, once(request)).await.ok()?;
        if retry.has_splits() {
            self.reads.explain_splits(&mut retry).await;
        }
        Some((key, retry))
    }

    async fn spare_key(
        &self,
        intent: &Intent,
        sender: Sender,
        deadline: Instant,
    ) -> Result<Option<Key>, Status> {
        let (request, reads) = (&intent.request, &self.reads);
        let (key, attached) = (request.scoped_key(), request.command.attachments());
        if !sender.may_use_spare || !is_contested(key.operation) {
            return Ok(None);
        }
        let own = key.spare(sender.credential);
        // What counts as a payment has grown, and a retry must find the spare that an earlier release used.
        if key.operation != Operation::Transfer && reads.is_known(&own, deadline).await? {
            return Ok(Some(own.key));
        }
        if !is_payment(intent) {
            return Ok(reads.is_taken_by_another(&key, sender, deadline).await?.then_some(own.key));
        }
        // An envelope's id follows from the key, so the key stays with the envelope that it has created.
        if let Some(made) = attached.and_then(|it| Some(it.creation.as_ref()?.scoped_key(request)))
            && reads.is_known(&made, deadline).await?
            && !reads.is_known(&made.spare(None), deadline).await?
        {
            return Ok(None);
        }
        Ok(Some(reads.payment_key(key, sender, deadline).await?.key).filter(|it| *it != key.key))
    }

    /// Creates a transaction. A batch leaves out the retry in the first order, and answers `KEY_REUSED`.
    pub(crate) async fn create_transaction(
        &self,
        grant: &Grant,
        request: &v1::CreateTransactionRequest,
        caller: Caller,
    ) -> Written {
        let deadline = caller.deadline;
        let resolver = self.resolver(grant, deadline);
        let intent = resolver.create(request).await?;
        let key = intent.request.scoped_key();
        let written = self.write(Ok(intent), caller).await;
        if written.is_rejected(Rejection::KeyReused) {
            let intent = convert::new_transaction(request, grant.context(), self.router.shards())?;
            if let Some(replay) = Box::pin(resolver.as_made(key, intent)).await? {
                return Box::pin(self.send(replay, deadline)).await;
            }
        }
        written
    }

    /// Sends a judged payment, unless the same call has used its key in the other scope.
    ///
    /// A payment from a balance is a transfer of its payer. One from a card, or within limits, is an action of the payer's customer
    /// record. The ledger only sees that the other scope has the key, so `sign` must tell whether that was this call.
    pub(crate) async fn pay_once(
        &self,
        mut pay: Intent,
        sign: impl FnOnce() -> Sign,
        caller: Caller,
    ) -> Written {
        let (key, other) = (pay.request.scoped_key(), in_other_scope(&pay));
        // A denial cannot name the other key.
        let mut is_guarded =
            self.reads.is_proven(Feature::OtherScopes) && !pay.request.command.is_denial();
        if is_guarded {
            let mut guarded = pay.clone();
            guarded.request.attach(|it| it.other_key = Some(other));
            match self.send(guarded, caller.clone()).await {
                // The payer's shard may not have heard of the raise yet.
                Err(WriteError::Failed(Failure::LevelTooLow)) => is_guarded = false,
                written if written.is_rejected(Rejection::KeyReused) => {}
                written => return written,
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
                let slot = Slot::of(key.subject);
                // Below that level a transfer cannot be read. Refusing is then the safe answer.
                !reads.has(Feature::Journals, &[slot], deadline).await? || {
                    let paid =
                        reads.transfers(key.tenant, deadline).paid_orders(posted.transfer).await?;
                    paid.iter().any(|it| OrderId::in_slot(it.to_u128(), offer.slot()) == *offer)
                }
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
        for order in orders {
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
    /// The key has created one of these orders.
    Created(Vec<OrderId>),
    /// It has paid this offer, or its like for a receiver in another slot.
    PaidOffer(OrderId),
    /// It has started the repayment of a bound card.
    RepaidBoundCard,
}

fn in_other_scope(Intent { request, payer, .. }: &Intent) -> ScopedKey {
    let key = request.scoped_key();
    if let Some(payer) = payer {
        return ScopedKey { subject: payer.to_u128(), operation: Operation::Transfer, ..key };
    }
    let customer = convert::customer_of(key.tenant, AccountId::from_u128(key.subject));
    ScopedKey { subject: customer.to_u128(), operation: Operation::Act, ..key }
}
