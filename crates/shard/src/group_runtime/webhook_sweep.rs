//! A leader's passes over each shard's webhook endpoints, a few in each tick.
//!
//! The first pass of a term starts every endpoint, because the previous leader may have died with
//! events unsent. Every pass counts the retries for the metrics.

use ledger::{AccountId, OrderId, TenantId};
use products::endpoint::{Body, LATE_MAX, State};

use super::GroupRuntime;
use super::shards::ShardDuties;
use crate::account::AccountActor;
use crate::meter::WebhookBacklog;

/// About 3,000 endpoints a second, and too few at a time to delay a payment.
const ENDPOINTS_PER_TICK: usize = 64;

/// The pause between two passes. It is shorter than a typical scrape interval.
const REST_MS: u64 = 5_000;

/// How often the log names the endpoint with the most retries.
const WARNING_MS: u64 = 5 * 60 * 1_000;

/// The passes of one leader term. Times are by the replica's clock.
#[derive(Debug, Default)]
pub(super) struct Sweep {
    pass: Pass,
    has_started_all: bool,
    next_pass_ms: u64,
    next_warning_ms: u64,
}

#[derive(Debug, Default)]
struct Pass {
    after: Option<OrderId>,
    retries: u64,
    backlogged: u64,
    largest: Option<(u64, TenantId, AccountId)>,
}

impl Pass {
    fn count(&mut self, tenant: TenantId, body: &Body) {
        let retries = if body.state == State::On { body.retry_count() } else { 0 };
        self.retries = self.retries.saturating_add(retries);
        if retries >= LATE_MAX as u64 {
            self.backlogged = self.backlogged.saturating_add(1);
            self.largest = self.largest.max(Some((retries, tenant, body.account)));
        }
    }
}

/// An endpoint's account as the log shows it: `all` for a tenant's endpoint.
pub(super) fn account_label(account: AccountId) -> String {
    if account.is_all() { "all".to_owned() } else { account.to_string() }
}

impl<A: AccountActor> GroupRuntime<A> {
    pub(super) fn continue_webhook_sweep(&mut self, shard: u16, now_ms: u64) {
        let ShardDuties { replica, external_calls, webhook_sweep: sweep, .. } =
            &mut self.shards[shard];
        let must_wait = !sweep.has_started_all && external_calls.is_crowded();
        if self.outbound.external_calls.is_none() || now_ms < sweep.next_pass_ms || must_wait {
            return;
        }
        let mut visited = Vec::new();
        replica.with_ledger(|ledger| {
            for endpoint in ledger.endpoints(sweep.pass.after).take(ENDPOINTS_PER_TICK) {
                sweep.pass.count(endpoint.tenant, &Body::of(endpoint));
                visited.push(endpoint.id);
            }
        });
        sweep.pass.after = visited.last().copied();
        if !sweep.has_started_all {
            self.take_external_calls(shard, &visited);
        }
        if visited.len() < ENDPOINTS_PER_TICK {
            self.end_webhook_pass(shard, now_ms);
        }
    }

    fn end_webhook_pass(&mut self, shard: u16, now_ms: u64) {
        let sweep = &mut self.shards[shard].webhook_sweep;
        let Pass { retries, backlogged, largest, .. } = std::mem::take(&mut sweep.pass);
        (sweep.has_started_all, sweep.next_pass_ms) = (true, now_ms.saturating_add(REST_MS));
        self.meter.webhook_backlog(shard, WebhookBacklog { retries, endpoints: backlogged });
        if let Some((retries, tenant, account)) = largest
            && now_ms >= sweep.next_warning_ms
        {
            sweep.next_warning_ms = now_ms.saturating_add(WARNING_MS);
            let account = account_label(account);
            tracing::warn!(tenant = tenant.0, %account, retries, "a webhook endpoint has a backlog");
        }
        self.repeat_lost_rounds(shard, now_ms);
    }
}
