//! Views of an envelope through the gateways' caches, while it is claimed and after it has ended.
//!
//! A stale view may have any position, but must show the envelope as it was there. A linearizable
//! read must also be as new as everything acknowledged before it.

use std::collections::BTreeMap;

use ledger::{AccountId, OrderId, Outcome, Slot, Time};
use runtime::simulated;
use wire::convert::{account_name, envelope_name, timestamp};
use wire::proto::gateway::envelopes_server::Envelopes;
use wire::proto::gateway::payments_server::Payments;
use wire::proto::v1::read::Query;
use wire::proto::v1::read_result::Result as Answer;
use wire::proto::v1::{self, EnvelopeState};
use wire::session::{Read, SubmitBatchRequest};

use super::Client;
use crate::oracle::Floor;
use crate::rng::Rng;
use crate::session::Session;

/// How often a viewer looks. Its pauses average a sixth of the lifetime, so the last looks are late.
const LOOKS: u64 = 8;

impl Client {
    /// Collects views from batches and from single calls.
    pub(super) async fn watch(&self, order: OrderId, ttl_ms: u64) -> Vec<v1::Envelope> {
        let (mut session, mut views) = (self.session.clone(), Vec::new());
        if !session.has_gateways() {
            return views;
        }
        session.rng = Rng::of(session.rng.draw(), "viewer");
        for _ in 0..LOOKS {
            let account = session.rng.pick(&self.accounts).expect("a run has accounts");
            views.extend(read_batch(&mut session, order, account).await);
            let asked =
                v1::GetEnvelopeRequest { name: envelope_name(order.into()), stale_ok: true };
            // A replica that is behind may not know the envelope.
            let view = session.call(asked, |api, call| api.get_envelope(call)).await;
            views.extend(view.map(|view| view.to_message()));
            simulated::sleep(session.rng.time(0, ttl_ms / 3)).await;
        }
        views
    }

    /// Compares views with the outcomes of all claims on the envelope.
    pub(super) fn check_views(
        &self,
        order: OrderId,
        views: &[v1::Envelope],
        claims: &[(AccountId, Outcome)],
    ) {
        let given = self.oracle().shares();
        for view in views {
            let position = floor(view.position);
            let claimed = claims.iter().filter(|(_, outcome)| {
                outcome.is_ok_and(|posted| posted.transfer.index <= position.index)
            });
            let claimed: BTreeMap<_, _> = claimed
                .map(|(to, _)| {
                    (account_name(*to), given.get(&(order, *to)).copied().map(i64::from))
                })
                .collect();
            let shown = view
                .shares
                .iter()
                .map(|it| (it.account.clone(), it.amount.as_ref().map(|money| money.units_minor)));
            let (now, expiry) = (timestamp(position.time), view.expire_time.unwrap_or_default());
            let is_expired = (expiry.seconds, expiry.nanos) <= (now.seconds, now.nanos);
            let is_empty = u32::try_from(claimed.len()) == Ok(view.share_count);
            let is_state_right = match view.state() {
                EnvelopeState::Empty => is_empty,
                EnvelopeState::Expired => !is_empty && is_expired,
                EnvelopeState::Open | EnvelopeState::Unpaid => !is_empty && !is_expired,
                EnvelopeState::Unspecified => false,
            };
            self.expect(is_state_right && shown.collect::<BTreeMap<_, _>>() == claimed, || {
                format!("view: {order} had given {claimed:?}, and showed {view:?}")
            });
        }
    }
}

/// Makes a stale view and two linearizable reads, which travel together if they share a group.
async fn read_batch(
    session: &mut Session,
    order: OrderId,
    account: AccountId,
) -> Vec<v1::Envelope> {
    let view = |stale_ok| {
        Query::GetEnvelope(v1::GetEnvelopeRequest { name: envelope_name(order.into()), stale_ok })
    };
    let balance =
        Query::GetAccount(v1::GetAccountRequest { name: account_name(account), stale_ok: false });
    let reads = [view(true), view(false), balance].map(|query| v1::Read { query: Some(query) });
    let before = |slot: Slot| {
        let shard = session.cluster.plan.shards.shard(slot);
        Some((shard, session.oracle.floor(shard)))
    };
    let floors = [None, before(order.slot()), before(account.slot())];
    let batch = SubmitBatchRequest { requests: Vec::new(), reads: reads.map(Read::Message).into() };
    let answer = session.call(batch, |api, call| api.submit_batch(call)).await;
    let answer: v1::SubmitBatchResponse =
        answer.expect("a batch is never rejected").read().expect("a gateway encoded it");
    let mut views = Vec::new();
    for (result, before) in answer.results.into_iter().zip(floors) {
        let position = match result.result {
            Some(Answer::Envelope(view)) => {
                let position = view.position;
                views.push(view);
                position
            }
            Some(Answer::Account(account)) => account.position,
            Some(Answer::Rejected(rejected)) if before.is_some() => {
                session.oracle.report_violation(format!(
                    "view: {order} or {account} is missing: {}",
                    rejected.code
                ));
                continue;
            }
            Some(Answer::Rejected(_) | Answer::Failed(_)) | None => continue,
        };
        if let Some((shard, before)) = before {
            session.oracle.saw(shard, before, floor(position));
        }
    }
    views
}

fn floor(position: Option<v1::Position>) -> Floor {
    let v1::Position { index, log_time } = position.unwrap_or_default();
    let time = log_time.unwrap_or_default();
    let ms = time.seconds.saturating_mul(1_000).saturating_add((time.nanos / 1_000_000).into());
    Floor { index, time: Time(ms.unsigned_abs()) }
}
