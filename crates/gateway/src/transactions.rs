//! Turns requests about transactions into commands, for single calls, batches and sessions alike.
//!
//! Unlike other requests, they may need reads first: of the feature level, of the transaction that they name, or of the order that an
//! earlier attempt gave the legs.

mod leg_order;

use futures::future::BoxFuture;
use futures::{StreamExt, stream};
use ledger::{Feature, Rejection, Slot, TransactionAction};
use runtime::Instant;
use tonic::Status;
use wire::Failure;
use wire::convert::{self, BareIndexes, Intent, Refusal, ReversalRequest};
use wire::proto::v1;
use wire::proto::v1::request::Command;
use wire::status::Said;

use self::leg_order::has_several_payers;
use crate::auth::Grant;
use crate::reads::Reads;
use crate::router::{Halt, Router};

/// Requests of one batch that are resolved at once, so that it cannot fill a shard's queue of reads.
const RESOLVING_MAX: usize = 32;

/// Converts the transactions of one call.
#[derive(Debug)]
pub struct Resolver<'a> {
    pub(crate) reads: &'a Reads,
    pub(crate) router: &'a Router,
    pub(crate) grant: &'a Grant,
    pub(crate) deadline: Instant,
}

/// Why a request did not become a command.
pub(crate) enum Unresolved {
    Halted(Halt),
    /// A read failed.
    Unread(Status),
}

impl From<Refusal> for Unresolved {
    fn from(refusal: Refusal) -> Self {
        Self::Halted(Halt::Refused(refusal))
    }
}

impl From<Rejection> for Unresolved {
    fn from(rejection: Rejection) -> Self {
        Self::Halted(Halt::Rejected(rejection))
    }
}

impl From<Status> for Unresolved {
    fn from(status: Status) -> Self {
        Self::Unread(status)
    }
}

impl From<Unresolved> for Status {
    fn from(why: Unresolved) -> Self {
        match why {
            Unresolved::Halted(halt) => halt.into(),
            Unresolved::Unread(status) => status,
        }
    }
}

/// A batch's transactions with their places, from [`v1::Request::transaction`] of each request.
pub(crate) fn placed<'a>(all: impl Iterator<Item = Option<&'a Command>>) -> Vec<(usize, Command)> {
    all.enumerate().filter_map(|(place, command)| Some((place, command?.clone()))).collect()
}

impl Resolver<'_> {
    /// Puts a batch's transactions at their places among its `intents`, unless the rate limit has refused them.
    pub fn resolve_all<'a>(
        &'a self,
        mut transactions: Vec<(usize, Command)>,
        intents: &'a mut [Result<Intent, Halt>],
    ) -> BoxFuture<'a, ()> {
        transactions
            .retain(|(place, _)| !matches!(intents.get(*place), Some(Err(Halt::Failed(_)))));
        Box::pin(async move {
            let mut resolved = stream::iter(transactions)
                .map(|(place, command)| async move { (place, self.resolve(command).await) })
                .buffer_unordered(RESOLVING_MAX);
            while let Some((place, result)) = resolved.next().await {
                let Some(intent) = intents.get_mut(place) else { continue };
                *intent = result.map_err(|why| match why {
                    Unresolved::Halted(halt) => halt,
                    Unresolved::Unread(status) => {
                        Halt::Failed(Said::read(&status).failure().unwrap_or(Failure::NoLeader))
                    }
                });
            }
        })
    }

    async fn resolve(&self, command: Command) -> Result<Intent, Unresolved> {
        match command {
            Command::CreateTransaction(request) => self.create(&request).await,
            Command::PostTransaction(request) => self.post(&request).await,
            Command::VoidTransaction(request) => self.void(&request).await,
            Command::ReverseTransaction(request) => {
                Box::pin(self.reverse(*request, Rejection::TransactionNotFound)).await
            }
            other => Ok(self.grant.read(&v1::Request { command: Some(other) })?),
        }
    }

    pub(crate) async fn create(
        &self,
        request: &v1::CreateTransactionRequest,
    ) -> Result<Intent, Unresolved> {
        let intent = convert::new_transaction(request, self.grant.context(), self.router.shards())?;
        let intent = self.in_force(intent).await?;
        let intent = self.reads.note_empty_share(request, intent, self.deadline).await?;
        if has_several_payers(&intent, request.legs.len()) {
            // Boxed, so that other transactions do not carry the state of these steps.
            return Ok(Box::pin(self.in_first_order(intent, request.legs.len())).await?);
        }
        Ok(intent)
    }

    pub(crate) async fn post(
        &self,
        request: &v1::PostTransactionRequest,
    ) -> Result<Intent, Unresolved> {
        let v1::PostTransactionRequest { idempotency_key: key, name, amount, legs } = request;
        let (tenant, shards) = (self.grant.tenant, self.router.shards());
        let mut intent =
            convert::end_transaction(TransactionAction::Post, key, name, tenant, shards)?;
        if amount.is_some() || !legs.is_empty() {
            self.require(Feature::FlexibleLegs, &intent).await?;
            let reader = self.reads.transfers(tenant, self.deadline);
            let held = reader.first_legs(convert::transaction_id(name)?).await?;
            let held = held.ok_or(Rejection::TransactionNotFound)?;
            let context = self.grant.context();
            intent = convert::post_part(request, &held, context, shards)?;
            let indexes = BareIndexes::of_post(request);
            self.reads.check_indexes(context, indexes, &intent, self.deadline).await??;
        }
        self.in_force(intent).await
    }

    pub(crate) async fn void(
        &self,
        request: &v1::VoidTransactionRequest,
    ) -> Result<Intent, Unresolved> {
        let v1::VoidTransactionRequest { idempotency_key: key, name } = request;
        let (tenant, shards) = (self.grant.tenant, self.router.shards());
        let intent = convert::end_transaction(TransactionAction::Void, key, name, tenant, shards)?;
        self.in_force(intent).await
    }

    pub(crate) async fn reverse(
        &self,
        request: v1::ReverseTransactionRequest,
        if_missing: Rejection,
    ) -> Result<Intent, Unresolved> {
        let request = ReversalRequest::read(request)?;
        let reader = self.reads.transfers(self.grant.tenant, self.deadline);
        let original = reader.reversible(request.original, if_missing).await??;
        let context = self.grant.context();
        let intent = request.intent(&original, context, self.router.shards())?;
        self.reads.check_indexes(context, request.bare_indexes(), &intent, self.deadline).await??;
        self.in_force(intent).await
    }

    /// Checks the level before a request is sent, because a node of an earlier release could not read it.
    pub(crate) async fn in_force(&self, intent: Intent) -> Result<Intent, Unresolved> {
        if let ledger::Command::Transaction { action, .. } = intent.request.command.bare() {
            self.require(action.feature(), &intent).await?;
        }
        Ok(intent)
    }

    async fn require(&self, feature: Feature, intent: &Intent) -> Result<(), Unresolved> {
        let slot = Slot::of(intent.request.command.subject());
        if !self.reads.has(feature, &[slot], self.deadline).await? {
            return Err(Unresolved::Halted(Halt::Failed(Failure::LevelTooLow)));
        }
        Ok(())
    }
}
