//! Makes refunds, and looks up their outcomes. Both follow the steps of a [`FundedRefund`].

use std::ops::ControlFlow;

use ledger::{
    AccountId, AccountKind, Answer, Buckets, OrderId, Posted, Rejection, ScopedKey, TransferId,
};
use products::merchant::Body;
use runtime::Instant;
use tonic::Status;
use wire::convert::{self, FundedRefund, FundingStep, Intent, NewRefund, RefundId};
use wire::proto::v1;
use wire::{Reply, status};

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::reads::{Reads, read};
use crate::write::{Caller, WriteError};

impl Api {
    /// Refunds all or part of a charge, on any shard.
    pub(crate) async fn refund_charge(
        &self,
        grant: &Grant,
        asked: &v1::RefundChargeRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let new = NewRefund::read(asked, grant.context()).map_err(refused)?;
        let (charge, deadline) = (new.charge, caller.deadline);
        let merchant = self.claim_number(grant, &new, deadline).await?;
        let (refund, first) = self.writer.ask(new.into_intent(merchant), caller).await?;
        let key = refund.request.scoped_key();
        let last = self.fund(&refund, first, deadline).await?;
        let Answer { outcome, replayed } = self.reads.original(&key, last, deadline).await?;
        let posted = outcome.map_err(|why| status::rejection(&why, replayed))?;

        // A refund that began at level 1 has no record. The money has moved, so a failed read is no error.
        let id = RefundId::new(charge, posted.transfer);
        let is_new = first.outcome.is_ok() && !replayed;
        let is_recorded =
            merchant.is_some() || is_new || self.reads.refund_record(id, deadline).await.is_ok();
        let resource = if is_recorded { convert::refund_name(id) } else { String::new() };
        Ok(v1::Posted { resource, ..convert::posted(&posted, replayed, None) })
    }

    /// The merchant of a numbered refund. A shard knows only the numbers of its own charges, so a
    /// merchant with buckets binds the number to the charge first.
    async fn claim_number(
        &self,
        grant: &Grant,
        new: &NewRefund,
        deadline: Instant,
    ) -> Result<Option<AccountId>, Status> {
        if !new.is_numbered() {
            return Ok(None);
        }
        let found =
            self.reads.order(grant.context(), new.charge.order(), ReadOptions::fresh(deadline));
        let (charge, ..) = found.await?;
        let merchant = Body::of(&charge).terms.merchant;
        if merchant.buckets() != Buckets::ONE {
            let claim = new.claim(merchant).map_err(refused)?;
            let claimed = self.writer.write_once(claim, deadline).await.map_err(|why| match why {
                WriteError::Rejected { why, .. } => why.into(),
                other => other,
            });
            claimed?.ok_or(WriteError::from(Rejection::RefundNoConflict))?;
        }
        Ok(Some(merchant))
    }

    /// Runs any steps that follow the charge's first answer.
    async fn fund(
        &self,
        refund: &Intent,
        mut answer: Answer,
        deadline: Instant,
    ) -> Result<Answer, Status> {
        let key = refund.request.scoped_key();
        let funding = self.reads.funding(&key, &answer, deadline).await?;
        let Some(mut funding) = funding else { return Ok(answer) };
        loop {
            let next = match funding.after(answer) {
                ControlFlow::Break(last) => return Ok(last),
                ControlFlow::Continue(FundingStep::Pay(mut transfer)) => {
                    // This step moves the money, so it is recorded even if no other follows.
                    if let Some(attached) = refund.request.command.attachments() {
                        let record = attached.operator_write.clone();
                        let signature = attached.signature;
                        transfer
                            .request
                            .attach(|it| (it.operator_write, it.signature) = (record, signature));
                    }
                    *transfer
                }
                ControlFlow::Continue(FundingStep::Ask(ScopedKey { key, .. })) => {
                    let mut again = refund.clone();
                    again.request.key = key;
                    // The money is in the charge, and must not be left there by a signature that expires now.
                    again.request.attach(|it| it.signature = None);
                    again
                }
            };
            answer = self.answer(next, deadline).await?;
        }
    }

    async fn answer(&self, intent: Intent, deadline: Instant) -> Result<Answer, Status> {
        Ok(self.writer.ask(intent, deadline.into()).await?.1)
    }
}

impl Reads {
    /// The outcome of a key. For a refund it is that of its last step, and there is none until all
    /// steps are done.
    pub(crate) async fn final_reply(
        &self,
        key: &ScopedKey,
        deadline: Instant,
    ) -> Result<Reply, Status> {
        let first = self.kept_reply(key, deadline).await?;
        let Reply::Answer(mut answer) = first else { return Ok(first) };
        if let Some(mut funding) = self.funding(key, &answer, deadline).await? {
            answer = loop {
                let reply = match funding.after(answer) {
                    ControlFlow::Break(last) => break last,
                    ControlFlow::Continue(step) => self.kept_reply(&step.key(), deadline).await?,
                };
                let Reply::Answer(next) = reply else { return Ok(reply) };
                answer = next;
            };
        }
        self.original(key, answer, deadline).await.map(Reply::Answer)
    }

    async fn funding(
        &self,
        key: &ScopedKey,
        first: &Answer,
        deadline: Instant,
    ) -> Result<Option<FundedRefund>, Status> {
        let id = OrderId::from_u128(key.subject);
        if !FundedRefund::may_follow(first) || id.kind() != Some(AccountKind::Charge) {
            return Ok(None);
        }
        let (charge, ..) = self.order(key.tenant.into(), id, ReadOptions::fresh(deadline)).await?;
        Ok(FundedRefund::of(&charge, *key))
    }

    /// Turns the answer to a repeated refund number into a replay of the first refund.
    async fn original(
        &self,
        key: &ScopedKey,
        answer: Answer,
        deadline: Instant,
    ) -> Result<Answer, Status> {
        let Err(Rejection::RefundExists { index, position }) = answer.outcome else {
            return Ok(answer);
        };
        let charge = OrderId::from_u128(key.subject);
        let position = read(u16::try_from(position).ok())?;
        let transfer = TransferId { shard: self.shard_of_charge(charge), index, position };
        let (_, child) =
            self.refund_record(RefundId::new(charge.into(), transfer), deadline).await?;
        Ok(Answer { outcome: Ok(Posted { transfer, at: child.sequence.at }), replayed: true })
    }
}
