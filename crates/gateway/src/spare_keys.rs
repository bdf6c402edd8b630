//! Keeps a session or a merchant key from blocking another caller's request by using its idempotency key first.
//!
//! The gateway names the credential in the request, and the ledger [marks](ScopedKey::mark) the key. If another caller's request then
//! gets `KEY_REUSED`, it is sent again under that caller's [spare](ScopedKey::spare) key. A mark and its key's outcome are both final,
//! so every retry takes the same path.
//!
//! A payment gets no spare. A tenant completes its customer's challenged payment under the same key, and that must pay once even if
//! the two requests differ. Nor does a customer gain anything by blocking a payment, which needs the customer's authorization anyway.

use futures::{StreamExt, stream};
use ledger::{Answer, Command, CredentialKind, Feature, Operation, Rejection, ScopedKey, Slot};
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{Intent, Refusal};
use wire::status::Said;
use wire::{Failure, Reply};

use crate::api::Api;
use crate::call::{Finished, Sender};
use crate::reads::Reads;
use crate::risk::{DebtPayment, parts};

/// How many requests of a batch are sent again at a time.
const AT_ONCE: usize = 64;

/// Whether a key's scope can hold both a credential's request and one that may get a spare.
#[inline]
pub(crate) const fn is_contested(operation: Operation) -> bool {
    matches!(operation, Operation::Freeze | Operation::Act)
}

fn is_payment(intent: &Intent) -> bool {
    matches!(intent.request.command, Command::Deny { .. })
        || !parts(intent).is_empty()
        || DebtPayment::of(intent).is_some()
}

impl Api {
    /// Names the sender's restricted credential in a request, if it has one.
    pub(crate) async fn name_credential(
        &self,
        intent: &mut Intent,
        sender: Sender,
        deadline: Instant,
    ) -> Result<(), Status> {
        let slots = [Slot::of(intent.request.command.subject())];
        if sender.credential.is_some()
            && self.reads.has(Feature::RestrictedCredentials, &slots, deadline).await?
        {
            intent.request.attach(|it| it.credential = sender.credential);
        }
        Ok(())
    }

    /// Of the requests at these places, sends again those whose key another caller has taken.
    pub(crate) async fn use_spare_keys(
        &self,
        finished: &mut Finished,
        mut sent: Vec<(usize, Intent)>,
        sender: Sender,
        deadline: Instant,
    ) {
        sent.retain(|(place, intent)| finished.is_key_reused(*place) && !is_payment(intent));
        let replies: Vec<_> = stream::iter(sent)
            .map(|(place, intent)| async move {
                (place, self.send_as_spare(intent, sender, deadline).await)
            })
            .buffered(AT_ONCE)
            .collect()
            .await;
        for (place, reply) in replies {
            if let Some(reply) = reply {
                finished.replace(place, reply);
            }
        }
    }

    /// `None` if the sender itself has reused the key.
    async fn send_as_spare(
        &self,
        mut intent: Intent,
        sender: Sender,
        deadline: Instant,
    ) -> Option<Reply> {
        let key = intent.request.scoped_key();
        match self.reads.is_taken_by_another(&key, sender, deadline).await {
            Ok(true) => intent.request.key = key.spare(sender.credential).key,
            Ok(false) => return None,
            Err(why) => {
                return Some(Reply::Failure(
                    Said::read(&why).failure().unwrap_or(Failure::NoLeader),
                ));
            }
        }
        let finished = self.router.send(deadline, std::iter::once(Ok::<_, Refusal>(intent))).await;
        let reply = finished.ok().and_then(|finished| finished.reply(0));
        Some(reply.unwrap_or(Reply::Failure(Failure::OutcomeUnknown)))
    }
}

impl Reads {
    /// The key that has the outcome of the sender's request: its spare, if it has used that.
    pub(crate) async fn own_key(
        &self,
        key: ScopedKey,
        sender: Sender,
        deadline: Instant,
    ) -> Result<ScopedKey, Status> {
        let spare = key.spare(sender.credential);
        let is_used = is_contested(key.operation) && self.is_known(&spare, deadline).await?;
        Ok(if is_used { spare } else { key })
    }

    async fn is_taken_by_another(
        &self,
        key: &ScopedKey,
        sender: Sender,
        deadline: Instant,
    ) -> Result<bool, Status> {
        for kind in CredentialKind::ALL {
            if self.is_known(&key.mark(kind), deadline).await? {
                return Ok(sender.credential != Some(kind));
            }
        }
        // A denied payment names no credential, so it leaves no mark.
        match self.kept_reply(key, deadline).await {
            Ok(Reply::Answer(Answer { outcome, .. })) => Ok(outcome == Err(Rejection::RiskDenied)),
            Err(why) if why.code() != Code::NotFound => Err(why),
            Ok(_) | Err(_) => Ok(false),
        }
    }
}
