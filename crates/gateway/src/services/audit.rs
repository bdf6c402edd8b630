//! The `Admin` service: the live audit, the full export, and unclaimed funds.
//!
//! The gateway starts a cut on one shard, and then reads each shard's part once it is finished. It
//! keeps no state. The shards drop an abandoned cut by themselves.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ledger::{AccountId, CUT_MS_MAX, Command, Cut, Request as Asked, TenantId};
use runtime::{Instant, sleep};
use tonic::{Request, Response, Status};
use wire::convert::{Intent, audit, wanted_currency};
use wire::proto::v1;
use wire::proto::v1::admin_server::Admin;
use wire::{Failure, status};

use crate::api::{Api, refused, respond};
use crate::deadline;
use crate::services::read_all::{Pieces, Walk};

/// The polling interval for unfinished parts. A cut takes a few log entries and cross-shard
/// messages.
const LOOK_EVERY: Duration = Duration::from_millis(10);

#[tonic::async_trait]
impl Admin for Api {
    type ReadAllStream = Pieces;

    async fn audit(
        &self,
        call: Request<v1::AuditRequest>,
    ) -> Result<Response<v1::AuditResponse>, Status> {
        self.check_operator(&call)?;
        let (cut, parts) = self.cut_totals(deadline::of_call(call.metadata())).await?;
        let found = audit(cut, &parts);
        if !found.discrepancies.is_empty() {
            tracing::error!(cut, found = found.discrepancies.len(), "the books do not add up");
        }
        Ok(Response::new(found))
    }

    async fn read_all(
        &self,
        call: Request<v1::ReadAllRequest>,
    ) -> Result<Response<Pieces>, Status> {
        self.check_operator(&call)?;
        let wanted = wanted_currency(call.get_ref()).map_err(refused)?;
        let deadline = deadline::of_call(call.metadata());
        let turn = self.turns.take(deadline).await;
        let turn = turn.ok_or_else(|| status::failure(Failure::DeadlinePassed, None))?;
        let until_cut = cut_deadline(deadline);
        let cut = self.begin_cut(until_cut, |books, cut| Command::WholeCut { books, cut }).await?;
        let parts = self.gather_cut(cut, until_cut).await?;
        let (reads, shards) = (Arc::clone(&self.reads), self.router.shards());
        let walk = Walk::new(reads, shards, cut, parts, wanted, deadline);
        Ok(Response::new(walk.pieces(turn)))
    }

    async fn list_unclaimed(
        &self,
        call: Request<v1::ListUnclaimedRequest>,
    ) -> Result<Response<v1::ListUnclaimedResponse>, Status> {
        self.check_operator(&call)?;
        let deadline = deadline::of_call(call.metadata());
        self.reads.unclaimed(call.get_ref(), deadline).await.map(Response::new)
    }

    async fn release_unclaimed(
        &self,
        call: Request<v1::ReleaseUnclaimedRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let grant = self.authenticate(&call)?;
        grant.check_operates().map_err(refused)?;
        let intent = grant.attribute(grant.read(call.get_ref()).map_err(refused)?);
        respond(self.writer.send(intent, deadline::of_call(call.metadata())).await)
    }
}

/// Shards drop a cut after `CUT_MS_MAX`, whatever the caller's deadline.
pub(super) fn cut_deadline(asked: Instant) -> Instant {
    let longest = Instant::now().checked_add(Duration::from_millis(CUT_MS_MAX));
    longest.map_or(asked, |longest| asked.min(longest))
}

impl Api {
    fn check_operator<T>(&self, call: &Request<T>) -> Result<(), Status> {
        self.authenticate(call)?.check_operates().map_err(refused)
    }

    /// The number of a new cut, and each shard's totals in it.
    pub(super) async fn cut_totals(
        &self,
        deadline: Instant,
    ) -> Result<(u64, BTreeMap<u16, Cut>), Status> {
        let deadline = cut_deadline(deadline);
        let cut = self.begin_cut(deadline, |books, cut| Command::Cut { books, cut }).await?;
        Ok((cut, self.gather_cut(cut, deadline).await?))
    }

    /// Starts a cut on the first shard. The current time serves as its id, so that ids increase.
    pub(super) async fn begin_cut(
        &self,
        deadline: Instant,
        command: fn(AccountId, u64) -> Command,
    ) -> Result<u64, Status> {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let cut = u64::try_from(since.as_micros()).unwrap_or(u64::MAX);
        let books = AccountId::in_slot(0, self.router.shards().first_slot(0));
        let request = Asked {
            key: wire::convert::untimed_key(),
            tenant: TenantId(0),
            command: command(books, cut),
        };
        let intent = Intent::from(request);
        self.writer.send(intent, deadline).await?;
        Ok(cut)
    }

    /// Reads every shard's part, once it is finished.
    async fn gather_cut(&self, cut: u64, deadline: Instant) -> Result<BTreeMap<u16, Cut>, Status> {
        let shards = self.router.shards();
        let mut parts = BTreeMap::new();
        while parts.len() < usize::from(shards.count()) {
            if Instant::now() >= deadline {
                return Err(status::failure(Failure::DeadlinePassed, None));
            }
            for shard in
                (0..shards.count()).filter(|shard| !parts.contains_key(shard)).collect::<Vec<_>>()
            {
                let part = self.reads.cut(shards.first_slot(shard), cut, deadline).await?;
                if let Some(part) = part.filter(Cut::is_finished) {
                    parts.insert(shard, part);
                }
            }
            if parts.len() < usize::from(shards.count()) {
                sleep(LOOK_EVERY).await;
            }
        }
        Ok(parts)
    }
}
