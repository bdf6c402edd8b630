//! Finds the outcome of an idempotency key, also where a [retry](crate::write) has put it under another.

use std::sync::Arc;

use ledger::{CredentialKind, Operation, Order, OrderId, Rejection, ScopedKey, Slot};
use runtime::Instant;
use strum::IntoEnumIterator as _;
use tonic::{Code, Status};
use wire::Reply;
use wire::convert::{self, Refusal, TenantContext};
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{OrderQuestion, OutcomeQuestion};
use wire::proto::v1;

use super::{Ask, ReadOptions, Reads, read, sixteen};
use crate::api::refused;
use crate::write::{Sender, is_contested};

impl Reads {
    pub(crate) async fn outcome(
        &self,
        context: TenantContext<'_>,
        sender: Sender,
        asked: &v1::LookupOutcomeRequest,
        deadline: Instant,
    ) -> Result<v1::Outcome, Status> {
        let scoped = convert::scoped_key(asked, context).map_err(refused)?;
        let (own, reply) = if scoped.operation == Operation::Transfer {
            self.transfer_reply(scoped, sender, deadline).await?
        } else {
            let spare = scoped.spare(sender.credential);
            let is_used = is_contested(scoped.operation) && self.is_known(&spare, deadline).await?;
            let own = if is_used { spare } else { scoped };
            (own, self.final_reply(&own, deadline).await?)
        };
        // Such a key was used up by the same call in another scope, where it may have paid.
        if scoped.operation == Operation::Transfer && is_fence(reply) {
            return Err(refused(Refusal::OutcomeNotFound));
        }
        // A credential's rejection says nothing of the sender's own call, which may have paid from another source of funds.
        if own == scoped
            && rejection(reply).is_some()
            && let Some(other) = other_scope(asked, context)
            && self.is_marked_by_another(&scoped, sender, deadline).await?
            && self.find_reply(&other, deadline).await?.is_some_and(|it| !is_fence(it))
            && !self.is_marked_by_another(&other, sender, deadline).await?
        {
            return Err(refused(Refusal::OutcomeNotFound));
        }
        Ok(match self.explain_stored(own, reply, deadline).await? {
            Some(rejected) => rejected.into(),
            None => convert::outcome(&reply, None),
        })
    }

    /// The outcome of a payer's key, and the key that has it. That of a transaction which was resent in another order is with the
    /// payer who came first originally.
    async fn transfer_reply(
        &self,
        scoped: ScopedKey,
        sender: Sender,
        deadline: Instant,
    ) -> Result<(ScopedKey, Reply), Status> {
        let forwarding = convert::forwarding_id(&scoped);
        let (mut own, mut answer) =
            self.own_answer(scoped, Some(forwarding), sender, deadline).await?;
        let bookmark: Option<Order> = match &answer {
            Some(Answer::Order(bytes)) => Some(read(ledger::codec::get_hot(bytes).ok())?),
            Some(Answer::Outcome(_)) if is_fence(read_reply(answer.as_ref())?) => {
                self.own_order(scoped.tenant, forwarding, ReadOptions::fresh(deadline)).await?
            }
            Some(_) | None => None,
        };
        if let Some(bookmark) = bookmark {
            let subject = read(convert::forwarded_to(&bookmark))?.to_u128();
            (own, answer) =
                self.own_answer(ScopedKey { subject, ..scoped }, None, sender, deadline).await?;
            // The transaction may never have run, while that payer used the key for something else.
            if let Some(Ok(posted)) = read_reply(answer.as_ref())?.answer().map(|it| it.outcome) {
                let legs =
                    self.transfers(scoped.tenant, deadline).first_legs(posted.transfer).await?;
                if !legs.iter().flatten().any(|leg| leg.debit.to_u128() == scoped.subject) {
                    answer = None;
                }
            }
        }
        Ok((own, read_reply(answer.as_ref())?))
    }

    /// Like [`Self::ask_outcome`], but prefers the sender's own payment to another caller's rejection.
    async fn own_answer(
        &self,
        key: ScopedKey,
        otherwise: Option<OrderId>,
        sender: Sender,
        deadline: Instant,
    ) -> Result<(ScopedKey, Option<Answer>), Status> {
        let answer = self.ask_outcome(&key, otherwise, deadline).await?;
        if matches!(answer, Some(Answer::Outcome(_)))
            && rejection(read_reply(answer.as_ref())?).is_some()
            && self.is_marked_by_another(&key, sender, deadline).await?
            && let Some(own) = self.ask_outcome(&key.spare(None), otherwise, deadline).await?
        {
            return Ok((key.spare(None), Some(own)));
        }
        Ok((key, answer))
    }

    /// The key under which the sender's payment runs: the spare, if another caller's credential was rejected under this one.
    pub(crate) async fn payment_key(
        &self,
        key: ScopedKey,
        sender: Sender,
        deadline: Instant,
    ) -> Result<ScopedKey, Status> {
        // A refund that still waits for its funding has no final reply.
        let is_rejected = match self.final_reply(&key, deadline).await {
            Err(status) if status.code() == Code::NotFound => false,
            reply => rejection(reply?).is_some(),
        };
        let is_free = is_rejected && self.is_marked_by_another(&key, sender, deadline).await?;
        Ok(if is_free { key.spare(None) } else { key })
    }

    /// Whether a key that is in use is not the sender's. A denied payment need not have left a mark.
    pub(crate) async fn is_taken_by_another(
        &self,
        key: &ScopedKey,
        sender: Sender,
        deadline: Instant,
    ) -> Result<bool, Status> {
        Ok(self.is_marked_by_another(key, sender, deadline).await?
            || self.find_reply(key, deadline).await?.and_then(rejection)
                == Some(Rejection::RiskDenied))
    }

    async fn is_marked_by_another(
        &self,
        key: &ScopedKey,
        sender: Sender,
        deadline: Instant,
    ) -> Result<bool, Status> {
        for kind in CredentialKind::iter() {
            if sender.credential != Some(kind) && self.is_known(&key.mark(kind), deadline).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether a key has an outcome, or may have one soon.
    pub(crate) async fn is_known(
        &self,
        key: &ScopedKey,
        deadline: Instant,
    ) -> Result<bool, Status> {
        Ok(self.ask_outcome(key, None, deadline).await?.is_some())
    }

    /// The stored outcome of a key, or `OUTCOME_UNKNOWN` while it is pending.
    pub(crate) async fn find_reply(
        &self,
        key: &ScopedKey,
        deadline: Instant,
    ) -> Result<Option<Reply>, Status> {
        let answer = self.ask_outcome(key, None, deadline).await?;
        answer.is_some().then(|| read_reply(answer.as_ref())).transpose()
    }

    /// Like [`Self::find_reply`], for a key that must be in use.
    pub(crate) async fn kept_reply(
        &self,
        key: &ScopedKey,
        deadline: Instant,
    ) -> Result<Reply, Status> {
        read_reply(self.ask_outcome(key, None, deadline).await?.as_ref())
    }

    /// The key's outcome, or else the order `otherwise`, which must be on the same shard.
    async fn ask_outcome(
        &self,
        scoped: &ScopedKey,
        otherwise: Option<OrderId>,
        deadline: Instant,
    ) -> Result<Option<Answer>, Status> {
        let mut bytes = Vec::new();
        ledger::codec::put_hot(scoped, &mut bytes);
        let tenant = scoped.tenant.0;
        let otherwise = otherwise.map(|id| OrderQuestion { order: sixteen(id.to_u128()), tenant });
        let question = Question::Outcome(OutcomeQuestion { scoped_key: bytes.into(), otherwise });
        let link = if scoped.operation == Operation::Direct {
            Arc::clone(self.router.meta())
        } else {
            self.link(Slot::of(scoped.subject))
        };
        Ok(self.ask(Ask { link, stale_ok: false, question, deadline }).await?.answer)
    }
}

/// The key in the payer's other scope of payments, if the lookup is in one of the two.
fn other_scope(asked: &v1::LookupOutcomeRequest, context: TenantContext<'_>) -> Option<ScopedKey> {
    let mut other = asked.clone();
    other.set_operation(match asked.operation() {
        v1::Operation::Transfer => v1::Operation::ChangeCustomer,
        v1::Operation::ChangeCustomer => v1::Operation::Transfer,
        _ => return None,
    });
    convert::scoped_key(&other, context).ok()
}

fn rejection(reply: Reply) -> Option<Rejection> {
    reply.answer()?.outcome.err()
}

/// A transfer's key is fenced by a payment to oneself, and the ledger's own fences have the same outcome. A caller's own such request cannot be told from that, and has moved nothing.
pub(crate) fn is_fence(reply: Reply) -> bool {
    rejection(reply) == Some(Rejection::SameAccount)
}

fn read_reply(answer: Option<&Answer>) -> Result<Reply, Status> {
    match answer {
        Some(Answer::Outcome(bytes)) => {
            let bytes = <&[u8; wire::reply::REPLY_BYTES]>::try_from(bytes.as_ref()).ok();
            read(bytes.and_then(|bytes| wire::reply::get(bytes).ok()))
        }
        None => Err(refused(Refusal::OutcomeNotFound)),
        Some(_) => read(None),
    }
}
