//! The `Repayments` service: card repayments, top-ups, withdrawals and bank reconciliation.

use ledger::{OrderId, Rejection, TenantId};
use products::repayment::{Bank, Body};
use runtime::Instant;
use tonic::{Code, Request, Response, Status};
use wire::convert::{
    Forbidden, Intent, NewClearing, NewCorrection, Refusal, bank_settlement, derived_repayment,
    key, late_payment, new_repayment, repayment_id, repayment_with_reference, unasked_payment,
    unasked_payment_beside,
};
use wire::proto::v1;
use wire::proto::v1::repayments_server::Repayments;
use wire::status;

use crate::api::{Api, refused, unknown};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::write::{Caller, OperatorWrite, Sign, WriteError, WriteResult};

/// What must hear against which account a payment that a restore may have lost is cleared.
enum LostPayment {
    /// See [`NewClearing::assign`].
    Doubted([Intent; 2]),
    /// See [`NewClearing::stop`].
    ByClock([Intent; 2]),
}

impl Api {
    /// Creates a repayment, then pays it.
    pub(crate) async fn create_repayment(
        &self,
        grant: &Grant,
        asked: &v1::CreateRepaymentRequest,
        mut caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let new = new_repayment(asked, grant.context(), &self.banks).map_err(refused)?;
        // A repayment to an unbound card bypasses the customer record, and so its limits and fees.
        if new.make.is_some() && grant.check_operates().is_err() {
            return Err(refused(Refusal::PermissionDenied(Forbidden::UnboundCard)));
        }
        // Only the operator can pay an unbound card, so audit the call even within the operator's
        // own tenant.
        if new.make.is_some() {
            caller.operator = Some(Box::new(OperatorWrite::new(grant, "CreateRepaymentRequest")));
        }
        // One key must not repay both a bound card and an unbound one.
        let (ledger::Request { key, tenant, .. }, bound_payer) = (&new.pay.request, new.pay.payer);
        let (key, tenant) = (*key, *tenant);
        let sign = || match bound_payer {
            Some(payer) => Sign::Created(vec![derived_repayment(tenant, key, payer)]),
            None => Sign::RepaidBoundCard,
        };
        let (has_card, deadline) = (!asked.from_card.is_empty(), caller.deadline);
        let posted = self.writer.make_and_pay_once(new, sign, caller).await?;
        let Some(payer) = bound_payer.filter(|_| has_card) else { return Ok(posted) };
        self.await_card(tenant, payer, posted, asked.no_wait, deadline).await
    }

    pub(crate) async fn top_up(
        &self,
        grant: &Grant,
        asked: &v1::CreateTopUpRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let intent = grant.read(asked).map_err(refused)?;
        self.router.take_turn(grant.tenant, crate::priority::of(&intent.request.command)).await?;
        let (payer, deadline) = (intent.payer, caller.deadline);
        let posted = self.writer.write(Ok(intent), caller).await?;
        let Some(payer) = payer else { return Ok(posted) };
        self.await_card(grant.tenant, payer, posted, asked.no_wait, deadline).await
    }

    /// Records a bank's result that the operator obtained manually.
    pub(crate) async fn resolve_repayment(
        &self,
        grant: &Grant,
        asked: &v1::ResolveRepaymentRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        grant.check_operates().map_err(refused)?;
        let deadline = caller.deadline;
        self.check_side(grant, asked, deadline).await?;
        let heard =
            self.writer.write(grant.read(asked).map(|it| grant.attribute(it)), caller).await?;
        if asked.verdict() == v1::BankVerdict::Paid {
            self.book_if_late(grant, asked, deadline).await?;
        }
        Ok(heard)
    }

    /// The ledger would ignore a verdict about a side that has no card.
    async fn check_side(
        &self,
        grant: &Grant,
        asked: &v1::ResolveRepaymentRequest,
        deadline: Instant,
    ) -> Result<(), Status> {
        let Ok(id) = repayment_id("name", &asked.name) else { return Ok(()) };
        let found = self.reads.own_order(grant.tenant, id.order(), ReadOptions::fresh(deadline));
        let Some(Body { terms, course: Some(_), .. }) = found.await?.as_ref().map(Body::of) else {
            return Ok(());
        };
        let why = match (asked.is_funding, &terms.from, &terms.to) {
            (true, None, _) => "is set, but no card funds this repayment; leave it out",
            (false, _, None) => {
                "is not set, but this payment only debits a card; set it (--funding)"
            }
            (true, Some(_), _) | (false, _, Some(_)) => return Ok(()),
        };
        Err(refused(Refusal::field("is_funding", why)))
    }

    /// Books a payment that a bank made without a request.
    pub(crate) async fn write_down_payment(
        &self,
        grant: &Grant,
        asked: &v1::WriteDownPaymentRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        grant.check_operates().map_err(refused)?;
        let intent = unasked_payment(asked, grant.context(), &self.banks);
        let booked = self.writer.write(intent.map(|it| grant.attribute(it)), caller.clone()).await;
        let lost = repayment_with_reference(&asked.reference, asked.is_funding);
        let Some(id) = lost.filter(|_| booked.is_rejected(Rejection::OrderExists)) else {
            return Ok(booked?);
        };
        let (context, fresh) = (grant.context(), ReadOptions::fresh(caller.deadline));
        let taken = self.reads.own_order(context.tenant, id, fresh).await?;
        match unasked_payment_beside(asked, context, &self.banks, taken.as_ref())
            .map_err(refused)?
        {
            Some(book) => Ok(self.writer.send(grant.attribute(book), caller).await?),
            None => Ok(booked?),
        }
    }

    /// Books the difference between a bank's file and a repayment to suspense.
    pub(crate) async fn correct_repayment(
        &self,
        grant: &Grant,
        asked: &v1::CorrectRepaymentRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        grant.check_operates().map_err(refused)?;
        let (context, fresh) = (grant.context(), ReadOptions::fresh(caller.deadline));
        let new = NewCorrection::read(asked, context, &self.banks).map_err(refused)?;
        let (booked, ..) = self.reads.order(context, new.repayment, fresh).await?;
        let first = match self.reads.order(context, new.first, fresh).await {
            Ok((first, ..)) => Some(first),
            Err(status) if status.code() == Code::NotFound => None,
            Err(status) => return Err(status),
        };
        let make =
            new.after(&booked, first.as_ref()).map_err(|why| status::rejection(&why, false))?;
        Ok(self.writer.send(grant.attribute(make), caller).await?)
    }

    /// Books a bank's settlement of one side of a day.
    pub(crate) async fn settle_bank_day(
        &self,
        grant: &Grant,
        asked: &v1::SettleBankDayRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        grant.check_operates().map_err(refused)?;
        let now = self.now(caller.deadline).await?;
        let intent = bank_settlement(asked, &self.banks, now);
        Ok(self.writer.write(intent.map(|it| grant.attribute(it)), caller).await?)
    }

    /// Takes a bank's payment out of suspense.
    pub(crate) async fn clear_suspense(
        &self,
        grant: &Grant,
        asked: &v1::ClearSuspenseRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        grant.check_operates().map_err(refused)?;
        let new = NewClearing::read(asked, grant.context(), &self.banks).map_err(refused)?;
        let (lost, [make, clear]) = self.clearing(&new, caller.deadline).await?;
        let case = (make.request.tenant, OrderId::from_u128(make.request.command.subject()));
        let made = self.writer.send(grant.attribute(make), caller.deadline).await;
        made.or_ignore(Rejection::OrderExists)?;
        // This comes before the money, which a protected or empty wallet may not give yet.
        let attributed = |intents: [Intent; 2]| intents.map(|it| grant.attribute(it));
        match lost {
            Some(LostPayment::Doubted(assign)) => {
                if let Some(paid) =
                    self.assign(attributed(assign), case, &clear, caller.deadline).await?
                {
                    return Ok(v1::Posted {
                        resource: wire::convert::repayment_name(case.1.into()),
                        ..paid
                    });
                }
            }
            Some(LostPayment::ByClock(stop)) => {
                self.stop_repeats(attributed(stop), case, caller.deadline).await?;
            }
            None => {}
        }
        let cleared = self.writer.send(grant.attribute(clear), caller.clone()).await;
        if let Some(pay) = new.by_closure(case.1)
            && cleared.is_rejected(Rejection::AccountClosed)
        {
            let paid = self.writer.send(grant.attribute(pay), caller).await;
            return Ok(paid.or_missing(Rejection::AccountClosed)?);
        }
        Ok(cleared?)
    }

    /// Tells a lost payment's doubt whose it is, unless the case has been cleared. Returns the outcome if what the
    /// doubt held has paid the case, so that `clear` must not follow.
    async fn assign(
        &self,
        intents: [Intent; 2],
        (tenant, case): (TenantId, OrderId),
        clear: &Intent,
        deadline: Instant,
    ) -> Result<Option<v1::Posted>, Status> {
        if self.reads.is_known(&clear.request.scoped_key(), deadline).await? {
            return Ok(None);
        }
        let is_open = || async move {
            let read = self.reads.order(tenant.into(), case, ReadOptions::fresh(deadline)).await;
            read.map(|(case, ..)| case.ended_at.is_none() && case.due.is_none())
        };
        let was_open = is_open().await?;
        for intent in intents {
            if !was_open && !self.reads.is_known(&intent.request.scoped_key(), deadline).await? {
                continue;
            }
            let assigned = self.writer.send(intent, deadline).await;
            if !assigned.is_rejected(Rejection::OrderNotFound) {
                let assigned = assigned?;
                return Ok((!is_open().await?).then_some(assigned));
            }
        }
        Ok(None)
    }

    /// Does nothing if the case has been cleared, perhaps against another account.
    async fn stop_repeats(
        &self,
        [make, stop]: [Intent; 2],
        (tenant, case): (TenantId, OrderId),
        deadline: Instant,
    ) -> Result<(), Status> {
        let (case, ..) =
            self.reads.order(tenant.into(), case, ReadOptions::fresh(deadline)).await?;
        if case.ended_at.is_some() {
            return Ok(());
        }
        // The record may exist, or the account may not be able to have one.
        let made = self.writer.send(make, deadline).await;
        if made.rejection().is_none() {
            made?;
        }
        let stopped = self.writer.send(stop, deadline).await;
        match stopped.rejection() {
            // Such an account has no cards.
            Some(Rejection::OrderNotFound | Rejection::AccountErased) => Ok(()),
            _ => Ok(stopped.map(drop)?),
        }
    }

    /// Finds the order that booked a payment to suspense. That order has ended, so the read cannot
    /// go stale.
    async fn clearing(
        &self,
        new: &NewClearing,
        deadline: Instant,
    ) -> Result<(Option<LostPayment>, [Intent; 2]), Status> {
        for &(tenant, id) in &new.bookings {
            match self.reads.order(tenant.into(), id, ReadOptions::fresh(deadline)).await {
                Ok((booked, now, position)) => {
                    if let Some(intents) = new.after(&booked, now) {
                        let directory = self.reads.directory_copy();
                        let lost = if directory.card_gates().next().is_some() {
                            new.assign(&booked).map(LostPayment::Doubted)
                        } else {
                            let restored = directory.restored_by_clock(position.index, now);
                            new.stop(&booked, restored, now).map(LostPayment::ByClock)
                        };
                        return Ok((lost, intents));
                    }
                }
                Err(status) if status.code() == Code::NotFound => {}
                Err(status) => return Err(status),
            }
        }
        Err(status::rejection(&Rejection::OrderNotFound, false))
    }

    /// Books a payment that the bank confirmed after its repayment had ended. An ended repayment
    /// never changes, so the read cannot go stale.
    async fn book_if_late(
        &self,
        grant: &Grant,
        asked: &v1::ResolveRepaymentRequest,
        deadline: Instant,
    ) -> Result<(), Status> {
        let key = key(&asked.idempotency_key).map_err(refused)?;
        let id = repayment_id("name", &asked.name).map_err(refused)?.order();
        let side = if asked.is_funding { Bank::Payers } else { Bank::Cards };
        // The verdict is already in the log, so any later failure must be `OUTCOME_UNKNOWN`.
        let read = self.reads.order(grant.context(), id, ReadOptions::fresh(deadline)).await;
        let (order, ..) = read.map_err(|_| unknown())?;
        let Some(book) = late_payment(key, &order, side) else { return Ok(()) };
        let booked = self.writer.send(grant.attribute(book), deadline).await;
        match booked.or_ignore(Rejection::OrderExists) {
            Ok(()) => Ok(()),
            Err(rejected @ WriteError::Rejected { .. }) => Err(rejected.into()),
            Err(_) => Err(unknown()),
        }
    }
}

#[tonic::async_trait]
impl Repayments for Api {
    async fn create_repayment(
        &self,
        call: Request<v1::CreateRepaymentRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.create_repayment(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn create_top_up(
        &self,
        call: Request<v1::CreateTopUpRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.top_up(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn create_withdrawal(
        &self,
        call: Request<v1::CreateWithdrawalRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn resolve_repayment(
        &self,
        call: Request<v1::ResolveRepaymentRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.resolve_repayment(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn write_down_payment(
        &self,
        call: Request<v1::WriteDownPaymentRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.write_down_payment(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn correct_repayment(
        &self,
        call: Request<v1::CorrectRepaymentRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.correct_repayment(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn clear_suspense(
        &self,
        call: Request<v1::ClearSuspenseRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.clear_suspense(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn list_suspense(
        &self,
        call: Request<v1::ListSuspenseRequest>,
    ) -> Result<Response<v1::ListSuspenseResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.suspense(&grant, call.get_ref(), deadline).await.map(Response::new)
    }

    async fn settle_bank_day(
        &self,
        call: Request<v1::SettleBankDayRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.settle_bank_day(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn recover_cards(
        &self,
        call: Request<v1::RecoverCardsRequest>,
    ) -> Result<Response<v1::RecoverCardsResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_write(&call)?;
        self.recover(&grant, call.get_ref(), deadline).await.map(Response::new)
    }

    async fn list_repayments(
        &self,
        call: Request<v1::ListRepaymentsRequest>,
    ) -> Result<Response<v1::ListRepaymentsResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let page = self.reads.repayments(grant.context(), call.get_ref(), &self.banks, deadline);
        page.await.map(Response::new)
    }

    async fn get_card_fee(
        &self,
        call: Request<v1::GetCardFeeRequest>,
    ) -> Result<Response<v1::CardFee>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.card_fee(&grant, call.get_ref(), deadline).await.map(Response::new)
    }

    async fn get_repayment(
        &self,
        call: Request<v1::GetRepaymentRequest>,
    ) -> Result<Response<v1::Repayment>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let asked = call.into_inner();
        let found = self.reads.repayment(grant.context(), &asked, &self.banks, deadline).await?;
        Ok(Response::new(found))
    }
}
