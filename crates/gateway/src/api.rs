//! The state behind the public services, and the steps by which they submit requests.

use std::sync::Arc;

use access::{Callbacks, TokenLimits};
use ledger::Command;
use runtime::Instant;
use tokio::sync::watch;
use tonic::{Request, Response, Status};
use wire::card_banks::CardBanks;
use wire::convert::{Banks, ChargeTariff, Intent, NewOrder, Refusal, ToIntent};
use wire::limits::{BATCH_READS_MAX, BATCH_REQUESTS_MAX};
use wire::proto::v1;
use wire::{Failure, status};

use crate::auth::{Access, Grant};
use crate::call::Caller;
use crate::cluster_check::Findings;
use crate::directory::Follower;
use crate::reads::Reads;
use crate::risk::RiskCheck;
use crate::router::{Halt, Router};
use crate::services::buckets::Merchants;
use crate::services::events::Watchers;
use crate::services::passwords::Passwords;
use crate::services::turn::Turns;
use crate::spare_keys::is_contested;
use crate::transactions::Resolver;
use crate::trial_balance::Reporter;

/// The state behind the public services. Each service is implemented on it.
#[derive(Debug)]
pub struct Api {
    pub access: Access,
    pub router: Arc<Router>,
    pub reads: Arc<Reads>,
    pub(crate) follower: Arc<Follower>,
    pub(crate) draining: watch::Sender<bool>,
    /// The banks whose cards can be repaid.
    pub banks: Banks,
    /// The client for card queries to those banks, if configured.
    pub card_banks: Option<Arc<dyn CardBanks>>,
    pub(crate) findings: Arc<Findings>,
    pub(crate) tariff: ChargeTariff,
    /// The keys that sign webhooks. Without them, webhooks are disabled.
    pub(crate) callbacks: Option<Callbacks>,
    /// Computes payment password proofs. Without it, payment passwords are disabled.
    pub(crate) passwords: Option<Passwords>,
    pub(crate) token_limits: Arc<TokenLimits>,
    /// See [`crate::Options::public_url`].
    pub(crate) public_url: String,
    /// The risk engine that checks payments before they are sent, if configured.
    pub(crate) risk: Option<RiskCheck>,
    pub(crate) has_test_clock: bool,
    /// The open event streams.
    pub(crate) watchers: Arc<Watchers>,
    /// A cache of merchants' buckets, filled as charges pass through this gateway.
    pub(crate) merchants: Merchants,
    /// Serializes full exports. A shard keeps only one whole cut, so concurrent exports would evict
    /// each other's.
    pub(crate) turns: Turns,
    pub(crate) reporter: Arc<Reporter>,
}

impl Api {
    /// Authorizes and submits the single request of a unary call.
    pub(crate) async fn one<T: ToIntent>(
        &self,
        call: Request<T>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.carry_out(grant.read(call.get_ref()), caller).await.map(Response::new)
    }

    /// Authorizes and submits a lending decision.
    pub(crate) async fn decide<T: ToIntent>(
        &self,
        call: Request<T>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_lender(&call)?;
        let intent = grant.read(call.get_ref()).map(|intent| grant.attribute(intent));
        self.carry_out(intent, caller).await.map(Response::new)
    }

    pub async fn carry_out(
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

    /// Runs the risk check on a request's payments, and returns the request to send.
    pub(crate) async fn judged(&self, intent: Intent, caller: &Caller) -> Result<Intent, Status> {
        let Some(risk) = &self.risk else { return Ok(intent) };
        // Boxed, because this future would otherwise enlarge every call, even without a risk
        // engine.
        let judged = Box::pin(risk.judge(vec![Ok(intent)], caller.proof.as_ref(), caller.deadline))
            .await
            .pop();
        judged.unwrap_or(Err(Halt::Failed(Failure::RiskHeld))).map_err(Status::from)
    }

    /// Sends a request to its shard without asking the risk engine.
    pub async fn send(&self, mut intent: Intent, caller: Caller) -> Result<v1::Posted, Status> {
        if self.reads.needs_fitting(&intent.request) {
            intent = Box::pin(self.fitted(intent, caller.deadline)).await?;
        }
        if let Some(operator) = &caller.operator {
            Box::pin(operator.attach(&mut intent, &self.reads, caller.deadline)).await?;
        }
        let order = match intent.request.command.bare() {
            Command::Act { order, .. } => Some(*order),
            _ => None,
        };
        let (deadline, mut copy) = (caller.deadline, None);
        if let Some(sender) = caller.sender
            && is_contested(intent.request.command.operation())
        {
            if sender.credential.is_some() {
                Box::pin(self.name_credential(&mut intent, sender, deadline)).await?;
            }
            copy = Some((sender, vec![(0, intent.clone())]));
        }
        let finished = self.router.send(caller, std::iter::once(Ok::<_, Refusal>(intent)));
        let mut finished = finished.await.map_err(|_| unknown())?;
        if let Some((sender, sent)) = copy.filter(|_| finished.is_key_reused(0)) {
            Box::pin(self.use_spare_keys(&mut finished, sent, sender, deadline)).await;
        }
        if finished.has_splits() {
            Box::pin(self.reads.explain_splits(&mut finished)).await;
        }
        finished.posted().map_err(|why| match order {
            Some(order) => status::naming(order, why),
            None => why,
        })
    }

    /// Converts a request to the form that the cluster's feature level accepts.
    pub(crate) async fn fitted(&self, intent: Intent, deadline: Instant) -> Result<Intent, Status> {
        let mut intents = [Ok(intent)];
        self.reads.fit_to_level(&mut intents, deadline).await;
        let [intent] = intents;
        intent.map_err(Status::from)
    }

    /// Creates an order, then pays it. The payment's risk check runs first, so a blocked payment
    /// creates no order. A retry with the same key resumes after the last completed step. An unpaid
    /// order expires at no cost.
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

    /// Submits a batch of independent requests.
    pub async fn carry_out_all(
        &self,
        requests: impl ExactSizeIterator<Item = Result<Intent, impl Into<Halt>>>,
        caller: impl Into<Caller>,
    ) -> Result<Vec<v1::Outcome>, Status> {
        let requests = requests.map(|read| read.map_err(Into::into)).collect();
        self.carry_out_batch(requests, caller.into()).await
    }

    /// [`Self::carry_out_all`] without a copy of the requests.
    pub async fn carry_out_batch(
        &self,
        mut requests: Vec<Result<Intent, Halt>>,
        caller: Caller,
    ) -> Result<Vec<v1::Outcome>, Status> {
        if requests.is_empty() {
            return Ok(Vec::new());
        }
        self.reads.fit_to_level(&mut requests, caller.deadline).await;
        self.reads.resolve_reversals(&mut requests, caller.deadline).await;
        if let Some(risk) = &self.risk {
            requests = risk.judge(requests, caller.proof.as_ref(), caller.deadline).await;
        }
        if let Some(operator) = &caller.operator {
            Box::pin(operator.attach_all(&mut requests, &self.reads, caller.deadline)).await;
        }
        let (deadline, sender) = (caller.deadline, caller.sender);
        let privileged = privileged_copies(&requests);
        let finished = self.router.send(caller, requests.into_iter());
        let mut finished = finished.await.map_err(|_| unknown())?;
        if let Some(sender) = sender.filter(|_| !privileged.is_empty()) {
            Box::pin(self.use_spare_keys(&mut finished, privileged, sender, deadline)).await;
        }
        if finished.has_splits() {
            Box::pin(self.reads.explain_splits(&mut finished)).await;
        }
        Ok(finished.outcomes())
    }

    /// Converts a caller's requests about transactions.
    #[must_use]
    pub fn resolver<'a>(&'a self, grant: &'a Grant, deadline: Instant) -> Resolver<'a> {
        Resolver { reads: &self.reads, router: &self.router, grant, deadline }
    }

    /// Turns true when the gateway starts to drain.
    pub(crate) fn draining(&self) -> watch::Receiver<bool> {
        self.draining.subscribe()
    }

    /// Completes when the gateway starts to drain or is dropped.
    pub fn until_draining(&self) -> impl Future<Output = ()> + use<> {
        let mut draining = self.draining();
        async move { drop(draining.wait_for(|draining| *draining).await) }
    }

    /// Refuses new requests, and tells streams to answer what is in flight and end.
    pub fn drain(&self) {
        self.router.drain();
        self.draining.send_replace(true);
    }
}

/// A batch's freezes and lending decisions, with their places. Copying its other requests would slow every batch.
fn privileged_copies(requests: &[Result<Intent, Halt>]) -> Vec<(usize, Intent)> {
    let mut copies = Vec::new();
    for (place, request) in requests.iter().enumerate() {
        if let Ok(intent) = request
            && intent.request.command.attachments().is_some_and(|it| it.attribution.is_some())
            && is_contested(intent.request.command.operation())
        {
            copies.push((place, intent.clone()));
        }
    }
    copies
}

/// The gRPC status of an invalid or forbidden request.
#[expect(clippy::needless_pass_by_value, reason = "`map_err` passes the error by value")]
pub fn refused(refusal: Refusal) -> Status {
    status::refusal(&refusal)
}

/// The status for a request whose reply did not arrive before the gateway stopped.
pub(crate) fn unknown() -> Status {
    status::failure(Failure::OutcomeUnknown, None)
}

/// Checks the size of a batch.
pub fn check_batch(requests: usize) -> Result<(), Refusal> {
    match requests {
        1..=BATCH_REQUESTS_MAX => Ok(()),
        _ => Err(Refusal::BatchTooLarge(requests)),
    }
}

/// Checks the size of a batch or a frame that may have reads.
pub fn check_batch_with_reads(requests: usize, reads: usize) -> Result<(), Refusal> {
    if reads == 0 {
        return check_batch(requests);
    }
    for (field, count) in [("reads", reads), ("requests", requests)] {
        if count > BATCH_READS_MAX {
            let why =
                format!("has {count} items; send at most {BATCH_READS_MAX} in a batch with reads");
            return Err(Refusal::field(field, why));
        }
    }
    Ok(())
}
