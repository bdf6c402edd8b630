//! Turns requests about transactions into commands, for single calls, batches and sessions alike.
//!
//! Unlike other requests, they may need reads first: of the feature level, of the transaction that they name, or of the order that an
//! earlier attempt gave the legs.

mod leg_indexes;
mod leg_order;

use futures::future::BoxFuture;
use futures::{StreamExt, stream};
use ledger::{Rejection, TransactionAction};
use runtime::Instant;
use wire::convert::{self, BareIndexes, Intent, ReversalRequest};
use wire::proto::v1;
use wire::proto::v1::request::Command;

use self::leg_order::has_several_payers;
use super::error::{Halt, WriteError};
use super::pipeline::Writer;
use super::router::Router;
use crate::auth::Grant;
use crate::reads::Reads;

/// Requests of one batch that are resolved at once, so that it cannot fill a shard's queue of reads.
const RESOLVING_MAX: usize = 32;

/// Converts the transactions of one call.
#[derive(Debug)]
pub(crate) struct Resolver<'a> {
    writer: &'a Writer,
    reads: &'a Reads,
    router: &'a Router,
    grant: &'a Grant,
    deadline: Instant,
}

/// A batch's transactions, with their places among its requests.
#[derive(Debug)]
pub struct Transactions<'a> {
    pub grant: &'a Grant,
    pub placed: Vec<(usize, Command)>,
}

impl<'a> Transactions<'a> {
    /// Takes [`v1::Request::transaction`] of each request.
    pub(crate) fn among<'b>(
        all: impl Iterator<Item = Option<&'b Command>>,
        grant: &'a Grant,
    ) -> Self {
        let placed = all.enumerate().filter_map(|(place, it)| Some((place, it?.clone()))).collect();
        Self { grant, placed }
    }
}

impl Writer {
    pub(crate) fn resolver<'a>(&'a self, grant: &'a Grant, deadline: Instant) -> Resolver<'a> {
        Resolver { writer: self, reads: &self.reads, router: &self.router, grant, deadline }
    }

    /// Puts a batch's transactions at their places among its `intents`, unless the rate limit has refused them.
    pub(super) fn resolve_transactions<'a>(
        &'a self,
        Transactions { grant, mut placed }: Transactions<'a>,
        intents: &'a mut [Result<Intent, Halt>],
        deadline: Instant,
    ) -> BoxFuture<'a, ()> {
        placed.retain(|(place, _)| !matches!(intents.get(*place), Some(Err(Halt::Failed(_)))));
        Box::pin(async move {
            let resolver = &self.resolver(grant, deadline);
            let mut resolved = stream::iter(placed)
                .map(|(place, command)| async move { (place, resolver.resolve(command).await) })
                .buffer_unordered(RESOLVING_MAX);
            while let Some((place, result)) = resolved.next().await {
                if let Some(intent) = intents.get_mut(place) {
                    *intent = result.map_err(Halt::from);
                }
            }
        })
    }
}

impl Resolver<'_> {
    async fn resolve(&self, command: Command) -> Result<Intent, WriteError> {
        match command {
            Command::CreateTransaction(request) => self.create(&request).await,
            Command::PostTransaction(request) => self.post(&request).await,
            Command::VoidTransaction(request) => self.void(&request),
            Command::ReverseTransaction(request) => {
                Box::pin(self.reverse(*request, Rejection::TransactionNotFound)).await
            }
            other => Ok(self.grant.read(&v1::Request { command: Some(other) })?),
        }
    }

    pub(super) async fn create(
        &self,
        request: &v1::CreateTransactionRequest,
    ) -> Result<Intent, WriteError> {
        let intent = convert::new_transaction(request, self.grant.context(), self.router.shards())?;
        let gap = convert::first_empty_share(request);
        let intent = leg_indexes::note_renumbering(gap, intent);
        if has_several_payers(&intent, request.legs.len()) {
            // Boxed, so that other transactions do not carry the state of these steps.
            return Box::pin(self.in_first_order(intent, request.legs.len())).await;
        }
        Ok(intent)
    }

    pub(crate) async fn post(
        &self,
        request: &v1::PostTransactionRequest,
    ) -> Result<Intent, WriteError> {
        let v1::PostTransactionRequest { idempotency_key: key, name, amount, legs, .. } = request;
        let (tenant, shards) = (self.grant.tenant, self.router.shards());
        let mut intent =
            convert::end_transaction(TransactionAction::Post, key, name, tenant, shards)?;
        if amount.is_some() || !legs.is_empty() {
            let reader = self.reads.transfers(tenant, self.deadline);
            let held = reader.first_legs(convert::transaction_id(name)?).await?;
            let held = held.ok_or(Rejection::TransactionNotFound)?;
            let context = self.grant.context();
            intent = convert::post_part(request, &held, context, shards)?;
            let indexes = BareIndexes::of_post(request);
            self.reads.check_indexes(context, indexes, held.len(), &intent, self.deadline).await?;
            // A key keeps the outcome that it has (A4).
            if let Some(refusal) = convert::omitted_leg(request, held.len())
                && !self.reads.is_known(&intent.request.scoped_key(), self.deadline).await?
            {
                return Err(refusal.into());
            }
        }
        Ok(intent)
    }

    pub(crate) fn void(&self, request: &v1::VoidTransactionRequest) -> Result<Intent, WriteError> {
        let v1::VoidTransactionRequest { idempotency_key: key, name } = request;
        let (tenant, shards) = (self.grant.tenant, self.router.shards());
        Ok(convert::end_transaction(TransactionAction::Void, key, name, tenant, shards)?)
    }

    pub(crate) async fn reverse(
        &self,
        request: v1::ReverseTransactionRequest,
        if_missing: Rejection,
    ) -> Result<Intent, WriteError> {
        let request = ReversalRequest::read(request)?;
        let reader = self.reads.transfers(self.grant.tenant, self.deadline);
        let original = reader.reversible(request.original, if_missing).await??;
        let context = self.grant.context();
        let intent = request.intent(&original, context, self.router.shards())?;
        let (indexes, legs) = (request.bare_indexes(), original.legs.len());
        self.reads.check_indexes(context, indexes, legs, &intent, self.deadline).await?;
        Ok(intent)
    }
}
