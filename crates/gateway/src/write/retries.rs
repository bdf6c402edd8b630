//! What happens when one idempotency key meets more than one request.
//!
//! The ledger answers `KEY_REUSED` to any request that differs from the first under its key and scope. In two cases that is too
//! strict, and in the others it is not strict enough:
//!
//! | Case | What the gateway does |
//! | --- | --- |
//! | A session or a merchant key used the key first | Sends the request again under a [spare](ledger::ScopedKey::spare) key |
//! | A transaction's retry lists its legs in another order | Sends it again in the first order (`transactions/leg_order.rs`) |
//! | A call pays in one of two scopes, by its source of funds | Has the ledger check the other scope too (`other_scope.rs`) |
//! | A payment or a draw comes from the wallet or one of its credit lines | Checks the other sources too (`credit_sources.rs`) |
//! | The payer's alias has moved to another account | Looks for the key under the former accounts (`moved_aliases.rs`) |
//!
//! **Spare keys.** The gateway names the credential in its request, and the ledger [marks](ledger::ScopedKey::mark) the key. Another caller's
//! payment gets a spare only if the key was rejected, since a tenant may be completing its customer's payment in another form. All
//! callers share one spare for payments. For other requests each kind of caller has its own, whatever the key's outcome.
//!
//! Invariant: every decision here rests on marks and outcomes, which are final. So each retry takes the path of the first attempt, and
//! at most one of a key's payments moves money.

use std::iter::once;

use futures::{StreamExt, stream};
use ledger::{AccountKind, Command, CredentialKind, Key, Operation, OrderId, Rejection};
use products::credit::order::{self as credit, Servicing};
use products::{merchant, service_order};
use runtime::Instant;
use tonic::Status;
use wire::convert::{self, Intent};
use wire::proto::v1;

use super::call::{Caller, Finished, Sender};
use super::error::{Halt, WriteError, WriteResult, Written};
use super::pipeline::Writer;
use super::risk::{DebtPayment, parts};
use crate::auth::Grant;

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
        || returns_goods(intent)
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

/// A session's request to return goods changes no debt, so it must not block the return itself.
fn returns_goods(intent: &Intent) -> bool {
    matches!(intent.request.command.bare(), Command::Act { order, action }
        if service_order::is_service_order(*order)
            && matches!(service_order::Action::read(action), Ok(service_order::Action::Return(_))))
}

impl Writer {
    /// Sends again those of a call's requests whose key another caller has taken, or another source of funds has rejected.
    pub(super) async fn use_spare_keys(&self, finished: &mut Finished) {
        let (caller, reused) = finished.take_reused();
        let unmasked = finished.take_unmasked();
        let (caller, unmasked) = (&caller, &unmasked);
        let mut retries = stream::iter(reused)
            .map(|(place, intent)| async move {
                match self.replay_unmasked(unmasked.get(&place), caller.deadline).await {
                    None => (place, self.send_again(intent, caller).await),
                    replayed => (place, replayed),
                }
            })
            .buffered(AT_ONCE);
        while let Some((place, retry)) = retries.next().await {
            if let Some((key, retry)) = retry {
                finished.replace(place, key, retry);
            }
        }
    }

    /// `None` if `KEY_REUSED` stands.
    async fn send_again(&self, mut intent: Intent, caller: &Caller) -> Option<(Key, Finished)> {
        let request = match self.pass_rejected_source(&mut intent, caller.deadline).await {
            Ok(false) => return self.send_as_spare(intent, caller).await,
            Ok(true) => Ok(intent.clone()),
            Err(status) => Err(Halt::unread(&status)),
        };
        let retry = self.router.send(caller.deadline, once(request)).await.ok()?;
        if retry.has_reused_keys() {
            return self.send_as_spare(intent, caller).await;
        }
        Some((intent.request.key, retry))
    }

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
        if let Some(used) = reads.used_spare(key, sender, deadline).await? {
            return Ok(Some(used));
        }
        if !is_payment(intent) {
            // Under each caller's own spare, one signature could give several authorizations.
            if attached.is_some_and(|it| it.signature.is_some()) {
                return Ok(None);
            }
            return Ok(reads
                .is_taken_by_another(&key, sender, deadline)
                .await?
                .then(|| key.spare(sender.credential).key));
        }
        if returns_goods(intent)
            && reads.is_known(&key.mark(CredentialKind::Session), deadline).await?
        {
            return Ok(Some(key.spare(None).key));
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

    /// Sends a request whose key stands for a claim or a record. `None` if a different request has had that key.
    pub(crate) async fn write_once(
        &self,
        intent: Intent,
        deadline: Instant,
    ) -> Result<Option<v1::Posted>, WriteError> {
        let written = self.send(intent, deadline).await;
        if written.is_rejected(Rejection::KeyReused) { Ok(None) } else { written.map(Some) }
    }

    /// Replays the one of several requests that has used their common key.
    pub(crate) async fn replay_one_of(
        &self,
        candidates: impl IntoIterator<Item = Intent>,
        deadline: Instant,
    ) -> Written {
        for intent in candidates {
            if let Some(posted) = self.write_once(intent, deadline).await? {
                return Ok(posted);
            }
        }
        Err(Rejection::KeyReused.into())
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
}
