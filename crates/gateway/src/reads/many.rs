//! The reads of a batch or of a session's frame.

use futures::future::join_all;
use group_commit::{Lane, Priority};
use ledger::TenantId;
use runtime::Instant;
use wire::Failure;
use wire::session::{Query, Read, ReadResult};

use super::{ReadOptions, Reads};
use crate::api::refused;
use crate::auth::Grant;
use crate::budget::Permit;
use crate::turnstile;

/// The budget charge of a read, in bytes: a usual result.
const READ_BYTES: usize = 512;

/// One result for each read, in order. They count against the budget until they are dropped.
#[derive(Debug)]
pub struct ReadResults {
    pub results: Vec<ReadResult>,
    _held: Permit,
}

impl Reads {
    /// Counts reads against the rate limit and the budget, and answers them.
    pub async fn many(&self, grant: &Grant, reads: &[Read], deadline: Instant) -> ReadResults {
        let (tenant, cost) = (grant.tenant, reads.len().saturating_mul(turnstile::READ));
        let lane = Lane::new(Priority::View, tenant.0);
        let has_turn = reads.is_empty() || self.router.turnstile.pass(lane, cost).await.is_ok();
        let now = Instant::now();
        let admitted = grant.charge(reads.len());
        let mut permit = self.router.permit();
        let mut results = Vec::with_capacity(reads.len());
        let mut missing = Vec::new();
        for (place, read) in reads.iter().enumerate() {
            results.push(match read.to_query(grant.context()) {
                _ if place >= admitted => Some(Failure::RateLimited.into()),
                Err(refusal) => Some(refused(refusal).into()),
                Ok(_) if !has_turn || !permit.grow(tenant, lane.priority, READ_BYTES) => {
                    self.router.meter().shed(lane.priority, 1);
                    Some(Failure::Overloaded.into())
                }
                Ok(query) => self.cached(tenant, query, now).or_else(|| {
                    missing.push((query, place));
                    None
                }),
            });
        }
        // Equal reads share one answer.
        missing.sort_unstable();
        let runs: Vec<_> = missing.chunk_by(|one, next| one.0 == next.0).collect();
        let mut asks = Vec::with_capacity(runs.len());
        asks.extend(
            runs.iter().filter_map(|run| Some(self.fetch(tenant, run.first()?.0, deadline))),
        );
        for (answer, run) in join_all(asks).await.into_iter().zip(runs) {
            for ((_, place), answer) in run.iter().zip(std::iter::repeat_n(answer, run.len())) {
                *results.get_mut(*place).expect("every read has a place") = Some(answer);
            }
        }
        let results = results.into_iter().map(|result| result.expect("it was found or fetched"));
        ReadResults { results: results.collect(), _held: permit }
    }

    fn cached(&self, tenant: TenantId, query: Query, now: Instant) -> Option<ReadResult> {
        let Query::Envelope { id, stale_ok: true } = query else { return None };
        self.envelope_views.find(tenant, id, now).map(ReadResult::View)
    }

    async fn fetch(&self, tenant: TenantId, query: Query, deadline: Instant) -> ReadResult {
        let result = match query {
            Query::Envelope { id, stale_ok } => self
                .fetch_view(tenant, id, ReadOptions { stale_ok, deadline })
                .await
                .map(ReadResult::View),
            Query::Account { id, stale_ok } => self
                .shown_account(tenant, id, ReadOptions { stale_ok, deadline })
                .await
                .map(ReadResult::from),
        };
        result.unwrap_or_else(ReadResult::from)
    }
}
