//! The public gRPC service: every method is a door to the router or to the reads, which the HTTP door shares.

use std::sync::Arc;

use ledger::Command;
use tokio::sync::watch;
use tonic::metadata::MetadataMap;
use tonic::{Request, Response, Status, Streaming};
use wire::convert::{Banks, ChargeTariff, Intent, NewOrder, Refusal, ToIntent};
use wire::limits::BATCH_REQUESTS_MAX;
use wire::proto::gateway::payments_server::Payments;
use wire::proto::v1;
use wire::session::Frame;
use wire::{Failure, status};

use crate::auth::{Access, Grant};
use crate::call::Caller;
use crate::callbacks::Callbacks;
use crate::deadline;
use crate::directory::Follower;
use crate::in_process::Outer;
use crate::reads::Reads;
use crate::risk::{PROOF, RiskDesk};
use crate::router::{Halt, Router};
use crate::services::buckets::Merchants;
use crate::services::customers::CardBanks;
use crate::services::events::Watchers;
use crate::services::passwords::Passwords;
use crate::session::{self, Answers, read_all};
use crate::trace::About;
use crate::unread;

/// The state behind the public services. Each service is implemented on it.
#[derive(Debug)]
pub(crate) struct Api {
    pub(crate) access: Access,
    pub(crate) router: Arc<Router>,
    pub(crate) reads: Arc<Reads>,
    pub(crate) follower: Arc<Follower>,
    pub(crate) draining: watch::Receiver<bool>,
    /// The banks whose cards can be repaid.
    pub(crate) banks: Arc<Banks>,
    /// Who asks those banks about cards, if anybody here does.
    pub(crate) card_banks: Option<Arc<dyn CardBanks>>,
    /// What merchants agree to.
    pub(crate) tariff: ChargeTariff,
    /// What events are signed with that are sent to endpoints; they are sent nowhere, when absent.
    pub(crate) callbacks: Option<Callbacks>,
    /// Makes proofs of payment passwords; nobody has one, when absent.
    pub(crate) passwords: Option<Passwords>,
    /// Who judges payments before they are made, if anybody does.
    pub(crate) risk: Option<RiskDesk>,
    /// Whether the cluster has a test clock.
    pub(crate) has_test_clock: bool,
    /// Who watches events.
    pub(crate) watchers: Arc<Watchers>,
    /// Who has buckets, as far as anybody has charged here.
    pub(crate) merchants: Merchants,
}

impl Api {
    /// Carries out the one request of a call.
    pub(crate) async fn one<T: ToIntent>(
        &self,
        call: Request<T>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.moving(&call)?;
        self.carry_out(grant.read(call.get_ref()), caller).await.map(Response::new)
    }

    /// Who asks for one change, and what he is owed.
    pub(crate) fn moving<T>(&self, call: &Request<T>) -> Result<(Grant, Caller), Status> {
        let grant = self.mover(call)?;
        grant.charge_one().map_err(status::rate_limited)?;
        Ok((grant, self.caller(call.metadata(), method::<T>)))
    }

    /// Carries one request out.
    pub(crate) async fn carry_out(
        &self,
        intent: Result<Intent, Refusal>,
        caller: impl Into<Caller>,
    ) -> Result<v1::Posted, Status> {
        let (mut intent, caller) = (intent.map_err(refused)?, caller.into());
        if let Some(transfer) = intent.unresolved_reversal() {
            let key = intent.request.scoped_key();
            // Boxed, so that other calls do not carry its state.
            let payee =
                Box::pin(self.reads.transfers(key.tenant, caller.deadline).payee(key, transfer));
            intent.resolve_reversal(payee.await?);
        }
        let intent = self.judged(intent, &caller).await?;
        self.send(intent, caller).await
    }

    /// What is left of a request once its payments are judged.
    pub(crate) async fn judged(&self, intent: Intent, caller: &Caller) -> Result<Intent, Status> {
        let Some(risk) = &self.risk else { return Ok(intent) };
        let about = (caller.proof.as_ref(), caller.deadline);
        // On the heap: every call would be as large as this, and be copied so, whether or not there is an engine.
        let judged = Box::pin(risk.judge(vec![Ok(intent)], about)).await.pop();
        judged.unwrap_or(Err(Halt::Failed(Failure::RiskHeld))).map_err(Status::from)
    }

    pub(crate) async fn send(&self, intent: Intent, caller: Caller) -> Result<v1::Posted, Status> {
        let finished = self.router.send(caller, std::iter::once(Ok::<_, Refusal>(intent)));
        finished.await.map_err(|_| unknown())?.posted()
    }

    /// Makes an order, then pays it. Whatever ends it between the two, a repetition goes on where it ended; what nobody pays is over
    /// after a while, and has cost nothing. Nothing is made whose payment is not allowed yet.
    pub(crate) async fn make_and_pay(
        &self,
        NewOrder { make, pay }: NewOrder,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let pay = self.judged(pay, &caller).await?;
        let is_denied = matches!(pay.request.command, Command::Deny { .. });
        if let Some(make) = make.filter(|_| !is_denied) {
            self.send(make, caller.deadline.into()).await?;
        }
        self.send(pay, caller).await
    }

    /// Carries many requests out, each by itself.
    pub(crate) async fn carry_out_all(
        &self,
        requests: impl ExactSizeIterator<Item = Result<Intent, impl Into<Halt>>>,
        caller: impl Into<Caller>,
    ) -> Result<Vec<v1::Outcome>, Status> {
        let caller = caller.into();
        let mut requests: Vec<_> = requests.map(|read| read.map_err(Into::into)).collect();
        self.reads.resolve_reversals(&mut requests, caller.deadline).await;
        if let Some(risk) = &self.risk {
            requests = risk.judge(requests, (caller.proof.as_ref(), caller.deadline)).await;
        }
        let finished = self.router.send(caller, requests.into_iter());
        Ok(finished.await.map_err(|_| unknown())?.outcomes())
    }

    /// Who asks for a change.
    pub(crate) fn mover<T>(&self, call: &Request<T>) -> Result<Grant, Status> {
        let grant = self.access.grant_call(call).map_err(refused)?;
        grant.check_moves().map_err(refused)?;
        Ok(grant)
    }

    /// Who asks a question: a question counts as a request.
    pub(crate) fn reader<T>(&self, call: &Request<T>) -> Result<(Grant, Caller), Status> {
        let grant = self.access.grant_call(call).map_err(refused)?;
        grant.charge_one().map_err(status::rate_limited)?;
        Ok((grant, self.caller(call.metadata(), method::<T>)))
    }

    /// Admits only an operator, and gives the call's deadline.
    pub(crate) fn operator<T>(
        &self,
        call: &Request<T>,
    ) -> Result<(Grant, runtime::Instant), Status> {
        let (grant, caller) = self.reader(call)?;
        grant.check_operates().map_err(refused)?;
        Ok((grant, caller.deadline))
    }

    /// What a call that was let in is owed. Nobody else's is traced.
    pub(crate) fn caller(&self, metadata: &MetadataMap, name: impl FnOnce() -> String) -> Caller {
        let said = |name: &str| metadata.get(name).and_then(|said| said.to_str().ok());
        let trace = match Outer::current() {
            Some(outer) => outer.trace,
            None => self.router.sampling().begin(said, || About::rpc(name())),
        };
        let proof = said(PROOF).map(Arc::from);
        Caller { deadline: deadline::of_call(metadata), trace, proof }
    }
}

/// The full name of the method that takes this message.
pub(crate) fn method<T>() -> String {
    let message = std::any::type_name::<T>().rsplit("::").next().unwrap_or_default();
    transcode::method_taking(message).unwrap_or_else(|| message.to_owned())
}

#[expect(clippy::needless_pass_by_value, reason = "it is what `map_err` hands over")]
pub(crate) fn refused(refusal: Refusal) -> Status {
    status::refusal(&refusal)
}

/// The gateway stopped before it heard.
fn unknown() -> Status {
    status::failure(Failure::OutcomeUnknown, None)
}

#[tonic::async_trait]
impl Payments for Api {
    type SessionStream = Answers;

    async fn open_account(
        &self,
        call: Request<v1::OpenAccountRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn freeze_account(
        &self,
        call: Request<v1::FreezeAccountRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn unfreeze_account(
        &self,
        call: Request<v1::UnfreezeAccountRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn close_account(
        &self,
        call: Request<v1::CloseAccountRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn transfer(
        &self,
        call: Request<v1::TransferRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn multi_transfer(
        &self,
        call: Request<v1::MultiTransferRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn reverse_transfer(
        &self,
        call: Request<v1::ReverseTransferRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn place_hold(
        &self,
        call: Request<v1::PlaceHoldRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn post_hold(
        &self,
        call: Request<v1::PostHoldRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn void_hold(
        &self,
        call: Request<v1::VoidHoldRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn submit_batch(
        &self,
        call: Request<v1::SubmitBatchRequest>,
    ) -> Result<Response<v1::SubmitBatchResponse>, Status> {
        let grant = self.mover(&call)?;
        let caller = self.caller(call.metadata(), method::<v1::SubmitBatchRequest>);
        let requests = call.into_inner().requests;
        check_batch(requests.len()).map_err(refused)?;
        let outcomes = self.carry_out_all(read_all(&grant, requests), caller).await?;
        Ok(Response::new(v1::SubmitBatchResponse { outcomes }))
    }

    async fn session(&self, call: Request<Streaming<Frame>>) -> Result<Response<Answers>, Status> {
        let caller = (self.access.clone(), self.mover(&call)?);
        let proof = call.metadata().get(PROOF).and_then(|said| said.to_str().ok()).map(Arc::from);
        let risk = self.risk.clone().map(|desk| (desk, proof));
        let (router, frames) = (Arc::clone(&self.router), call.into_inner());
        let reads = Some(Arc::clone(&self.reads));
        let answers = session::open((router, risk, reads), caller, frames, self.draining.clone());
        Ok(Response::new(unread::limit(answers, Failure::OutcomeUnknown)))
    }

    async fn get_account(
        &self,
        call: Request<v1::GetAccountRequest>,
    ) -> Result<Response<v1::Account>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.reader(&call)?;
        self.reads.account(grant.behalf(), &call.into_inner(), deadline).await.map(Response::new)
    }

    async fn get_hold(
        &self,
        call: Request<v1::GetHoldRequest>,
    ) -> Result<Response<v1::Hold>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.reader(&call)?;
        self.reads.hold(grant.behalf(), &call.into_inner(), deadline).await.map(Response::new)
    }

    async fn list_postings(
        &self,
        call: Request<v1::ListPostingsRequest>,
    ) -> Result<Response<v1::ListPostingsResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.reader(&call)?;
        self.reads.statement(grant.behalf(), &call.into_inner(), deadline).await.map(Response::new)
    }

    async fn batch_list_postings(
        &self,
        call: Request<v1::BatchListPostingsRequest>,
    ) -> Result<Response<v1::BatchListPostingsResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.reader(&call)?;
        self.reads.statements(&grant, &call.into_inner(), deadline).await.map(Response::new)
    }

    async fn lookup_outcome(
        &self,
        call: Request<v1::LookupOutcomeRequest>,
    ) -> Result<Response<v1::Outcome>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.reader(&call)?;
        self.reads.outcome(grant.behalf(), &call.into_inner(), deadline).await.map(Response::new)
    }
}

/// Whether so many requests may come at once.
pub(crate) fn check_batch(requests: usize) -> Result<(), Refusal> {
    match requests {
        1..=BATCH_REQUESTS_MAX => Ok(()),
        _ => Err(Refusal::BatchTooLarge(requests)),
    }
}
