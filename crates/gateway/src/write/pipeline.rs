//! The stages of a write, in their order.

use std::iter::once;
use std::sync::Arc;

use group_commit::Priority;
use ledger::{Answer, Command, Feature};
use tokio::sync::oneshot;
use tonic::Status;
use wire::Failure;
use wire::convert::{Intent, Refusal};
use wire::proto::v1;
use wire::status::GatewayLimit;

use super::call::{Caller, Finished, Way};
use super::card_numbers::doubtful_card_key;
use super::error::{Halt, WriteError, Written};
use super::retries::is_contested;
use super::risk::RiskCheck;
use super::router::Router;
use super::signed;
use super::transactions::Transactions;
use crate::pool::TenantPermit;
use crate::priority::GATHERED_MAX;
use crate::reads::Reads;

/// Carries out writes.
#[derive(Debug)]
pub struct Writer {
    pub(super) router: Arc<Router>,
    pub(super) reads: Arc<Reads>,
    pub(super) risk: Option<RiskCheck>,
}

/// How requests come to the pipeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    /// The only request of a call.
    Single,
    /// Like `Single`, but the risk engine has judged it already, or has no say in it.
    Judged,
    /// The requests of a batch, or of a session's frame.
    Batch,
}

impl Writer {
    pub(crate) const fn new(
        router: Arc<Router>,
        reads: Arc<Reads>,
        risk: Option<RiskCheck>,
    ) -> Self {
        Self { router, reads, risk }
    }

    /// Carries out the only request of a call.
    pub async fn write(
        &self,
        intent: Result<Intent, Refusal>,
        caller: impl Into<Caller>,
    ) -> Written {
        self.single(intent?, caller.into(), Form::Single).await
    }

    /// Like [`Self::write`], without asking the risk engine.
    pub async fn send(&self, intent: Intent, caller: impl Into<Caller>) -> Written {
        self.single(intent, caller.into(), Form::Judged).await
    }

    /// Like [`Self::send`], for a caller that goes on after a rejection. Also returns the request as it was answered.
    pub(crate) async fn ask(
        &self,
        intent: Intent,
        caller: Caller,
    ) -> Result<(Intent, Answer), WriteError> {
        let mut requests = [self.with_tags(Ok(intent))];
        self.prepare(&mut requests, None, &caller, Form::Judged).await;
        let [request] = requests;
        let mut intent = request?;
        let finished = self.finish(self.router.send(caller, once(Ok(intent.clone())))).await?;
        intent.request.key = finished.spare_key().unwrap_or(intent.request.key);
        Ok((intent, finished.only_answer()?))
    }

    /// Carries out independent requests, and returns their outcomes in order.
    ///
    /// # Errors
    /// `OUTCOME_UNKNOWN` if the gateway stops first.
    pub async fn write_batch(
        &self,
        requests: Vec<Result<Intent, Halt>>,
        transactions: Option<Transactions<'_>>,
        caller: Caller,
    ) -> Result<Vec<v1::Outcome>, Status> {
        self.write_batch_with(None, requests, transactions, caller).await
    }

    /// Like [`Self::write_batch`], and drops `permit` once the requests count against the gateway's budget instead.
    ///
    /// # Errors
    /// As [`Self::write_batch`].
    pub async fn write_batch_with(
        &self,
        permit: Option<TenantPermit>,
        mut requests: Vec<Result<Intent, Halt>>,
        transactions: Option<Transactions<'_>>,
        caller: Caller,
    ) -> Result<Vec<v1::Outcome>, Status> {
        if requests.is_empty() {
            return Ok(Vec::new());
        }
        self.prepare(&mut requests, transactions, &caller, Form::Batch).await;
        let ((to, finished), is_bulk) = (oneshot::channel(), requests.len() > 1);
        let requests = requests.into_iter().map(|it| self.with_tags(it));
        self.router.submit(caller, requests, Way::Once(to), is_bulk);
        drop(permit);
        Ok(self.finish(finished).await?.outcomes())
    }

    /// Starts a session's frame. It arrives at `way` once it has its replies, and must then be [completed](Self::complete).
    /// `transactions` is `None` if no request of the frame needs a read. The risk engine has no say in a frame that `has_only_claims`.
    pub(crate) async fn start_frame(
        &self,
        requests: impl ExactSizeIterator<Item = Result<Intent, Halt>>,
        transactions: Option<Transactions<'_>>,
        has_only_claims: bool,
        caller: Caller,
        way: Way,
    ) {
        let is_bulk = requests.len() > GATHERED_MAX;
        let form = if has_only_claims { Form::Judged } else { Form::Batch };
        // The requests are still unread, so any of them may name a moved alias.
        let is_plain = transactions.is_none()
            && caller.moved_aliases.is_none()
            && !self.needs_preparing(&caller, form);
        if is_plain && (has_only_claims || !self.reads.directory_copy().has_fraud_reports()) {
            return self.router.submit(caller, requests.map(|it| self.with_tags(it)), way, is_bulk);
        }
        let mut requests: Vec<_> = requests.collect();
        if !is_plain || requests.iter().flatten().any(|it| self.may_pay_reported(it)) {
            // Boxed, so that plain frames do not carry its state.
            Box::pin(self.prepare(&mut requests, transactions, &caller, Form::Batch)).await;
        }
        self.router.submit(caller, requests.into_iter().map(|it| self.with_tags(it)), way, is_bulk);
    }

    pub(crate) const fn has_risk_engine(&self) -> bool {
        self.risk.is_some()
    }

    /// Refuses a whole frame. Under overload that must be cheap, so its requests are not even read.
    pub(crate) fn shed_frame(
        &self,
        requests: usize,
        priority: Priority,
        limit: GatewayLimit,
        caller: Caller,
        way: Way,
    ) {
        self.router.open(caller, requests, way).shed_all(priority, limit);
    }

    /// Submits the simulator's own requests, which need no other stage.
    #[cfg(feature = "simulated")]
    pub(crate) fn submit_raw(
        &self,
        requests: Vec<ledger::Request>,
        deadline: runtime::Instant,
    ) -> oneshot::Receiver<Finished> {
        let intent = |request: ledger::Request| Ok(Intent::from(request));
        self.router.send(deadline, requests.into_iter().map(intent))
    }

    /// Runs the risk check ahead of the other stages, and returns the request to [send](Self::send).
    pub(crate) async fn judge(&self, intent: Intent, caller: &Caller) -> Result<Intent, Halt> {
        let Some(risk) = &self.risk else { return Ok(intent) };
        let mut requests = [Ok(intent)];
        // Boxed, because this future would otherwise enlarge every call, even without a risk engine.
        Box::pin(risk.judge(&mut requests, caller)).await;
        let [judged] = requests;
        judged
    }

    /// A single call is a batch of one.
    async fn single(&self, intent: Intent, caller: Caller, form: Form) -> Written {
        let order = match intent.request.command.bare() {
            Command::Act { order, .. } => Some(*order),
            _ => None,
        };
        let needs_read = intent.unresolved_reversal().is_some()
            || names_freeze(&intent)
            || doubtful_card_key(&intent).is_some()
            || self.promise(&intent).is_some()
            || self.may_pay_reported(&intent);
        let mut requests = [self.with_tags(Ok(intent))];
        if needs_read || self.needs_preparing(&caller, form) {
            // Boxed, so that other calls do not carry its state.
            Box::pin(self.prepare(&mut requests, None, &caller, form)).await;
        }
        self.finish(self.router.send(caller, requests.into_iter())).await?.posted(order)
    }

    /// Attaches the tags of a request's metadata.
    #[inline]
    fn with_tags(&self, mut request: Result<Intent, Halt>) -> Result<Intent, Halt> {
        if let Ok(Intent { request, .. }) = &mut request
            && request.annotation().is_some_and(|it| !it.metadata().is_empty())
        {
            self.reads.pair_tags.attach(request);
        }
        request
    }

    /// Whether [`Self::prepare`] could change a request that needs no read.
    #[inline]
    fn needs_preparing(&self, caller: &Caller, form: Form) -> bool {
        (self.risk.is_some() && form != Form::Judged)
            || caller.operator.is_some()
            || caller.signature.is_some()
            || caller.names_moved_alias()
            || caller.sender.is_some_and(|sender| sender.credential.is_some())
    }

    /// The stages before the log.
    async fn prepare(
        &self,
        requests: &mut [Result<Intent, Halt>],
        transactions: Option<Transactions<'_>>,
        caller: &Caller,
        form: Form,
    ) {
        let deadline = caller.deadline;
        if requests.iter().flatten().any(|it| doubtful_card_key(it).is_some()) {
            Box::pin(self.refuse_doubtful_cards(requests, deadline)).await;
        }
        if let Some(transactions) = transactions {
            self.resolve_transactions(transactions, requests, deadline).await;
        }
        self.reads.resolve_reversals(requests, deadline).await;
        if requests.iter().flatten().any(names_freeze)
            && let Err(why) = Box::pin(self.reads.require(Feature::FreezeOrders, deadline)).await
        {
            let named = requests.iter_mut().filter(|it| it.as_ref().is_ok_and(names_freeze));
            named.for_each(|it| *it = Err(Halt::unread(&why)));
        }
        if requests.iter().flatten().any(|it| self.promise(it).is_some()) {
            Box::pin(self.check_payees(requests, deadline)).await;
        }
        if caller.names_moved_alias() {
            Box::pin(self.check_former_accounts(requests, caller)).await;
        }
        if let Some(risk) = self.risk.as_ref().filter(|_| form != Form::Judged) {
            Box::pin(risk.judge(requests, caller)).await;
        }
        if requests.iter().flatten().any(|it| self.may_pay_reported(it)) {
            Box::pin(self.name_reported_payees(requests, deadline)).await;
        }
        if let Some(operator) = &caller.operator {
            operator.attach(requests, form);
        }
        if let Some(signature) = caller.signature() {
            signed::attach(requests, signature);
        }
        if let Some(sender) = caller.sender {
            // Another caller may want these keys too.
            let intents = requests.iter_mut().flatten();
            intents
                .filter(|it| is_contested(it.request.command.operation()))
                .for_each(|it| sender.mark(it));
        }
    }

    /// Waits for a call's replies, and completes it.
    async fn finish(&self, replies: oneshot::Receiver<Finished>) -> Result<Finished, WriteError> {
        // The sender is dropped only when the gateway stops.
        let mut finished = replies.await.map_err(|_| Failure::OutcomeUnknown)?;
        self.complete(&mut finished).await;
        Ok(finished)
    }

    /// The stages after the log.
    pub(crate) async fn complete(&self, finished: &mut Finished) {
        for (tenant, envelope) in finished.ended_envelopes() {
            self.router.ended.note(tenant, envelope);
        }
        if finished.has_splits() {
            Box::pin(self.reads.explain_splits(finished)).await;
        }
        if finished.has_reused_keys() {
            Box::pin(self.use_spare_keys(finished)).await;
        }
    }
}

/// Whether a request has a freeze's reference, which needs its feature level.
#[inline]
fn names_freeze(intent: &Intent) -> bool {
    intent.request.command.freeze_reference().is_some()
}
