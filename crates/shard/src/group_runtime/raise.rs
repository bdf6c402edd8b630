//! Raises old data to the floor, which is the lowest feature level at which a group serves.
//!
//! The meta group's leader raises the level step by step, once every node runs a release that does
//! not serve below the floor. The shards hear of each step as of any other record. A shard's leader
//! then makes the oldest risk freezes the operator's, and begins to serve. Its history is indexed
//! while it serves (`backfill`).
//!
//! Invariants:
//! - Until it serves, a group takes only deliveries, nodes' reports and backups' cuts.
//! - Until then a shard's log time stands still, so no timer runs under old rules.
//! - Progress is read from the ledgers, so a new leader resumes wherever the last one stopped.

mod backfill;

use std::collections::BTreeSet;
use std::sync::Arc;

use consensus::Applied;
use consensus::failpoint::Operation;
use ledger::directory::{Name, Record};
use ledger::feature::{self, LEVEL_FLOOR};
use ledger::{AccountId, Batch, Command, Directory, Key, Ledger, Request, TenantId};

use super::{End, GroupRuntime};
use crate::account::AccountActor;

/// Freezes in one entry. That is far below an entry's limits.
const FREEZES_MAX: usize = 1_000;

/// The pause after a proposal that did not advance the raise.
const RETRY_MS: u64 = 200;

/// How often the leader logs what the raise waits for.
const REMIND_EVERY_MS: u64 = 10_000;

/// A leader term's progress towards serving.
#[derive(Debug, Default)]
pub(super) struct Raise {
    is_proposing: bool,
    retry_at_ms: u64,
    remind_at_ms: u64,
    /// The freezes that are still to be placed. `None` until every shard is at the floor.
    freezes: Option<Vec<Request>>,
}

impl<A: AccountActor> GroupRuntime<A> {
    /// Takes the next step, and ends the raise after the last.
    pub(super) fn continue_raise(&mut self) {
        let now_ms = self.now_ms();
        if self.raise.as_ref().is_none_or(|it| it.is_proposing || now_ms < it.retry_at_ms) {
            return;
        }
        let requests = if self.shards.any_ledger(|it| it.directory().level() < LEVEL_FLOOR) {
            self.gateways.note_old_data(now_ms);
            let Some(step) = self.next_step(now_ms) else { return };
            vec![step]
        } else {
            self.next_freezes()
        };
        if requests.is_empty() {
            self.raise = None;
        } else if !self.draining {
            self.propose_raise(requests);
        }
    }

    /// The request for the next level, if this is the meta group and every node is ready.
    fn next_step(&mut self, now_ms: u64) -> Option<Request> {
        let meta = self.is_meta().then_some(self.shard_count.meta())?;
        let (level, unready) = self
            .shards
            .with_ledger(meta, |it| (it.directory().level(), unready_nodes(it.directory())));
        let raise = self.raise.as_mut()?;
        if now_ms >= raise.remind_at_ms {
            raise.remind_at_ms = now_ms.saturating_add(REMIND_EVERY_MS);
            tracing::warn!(
                waits_for_nodes = ?unready,
                "the data is at feature level {level}, and is raised to {LEVEL_FLOOR} before it is served; \
                 its release cannot open it afterwards. Start every node with this release, or replace one \
                 that is lost with `paycore cluster replace-node`"
            );
        }
        let record = Record::Level(feature::step(level, LEVEL_FLOOR));
        let command = Command::Direct { books: AccountId::from_u128(0), name: Name::Level, record };
        // A rejection is final for its key, so each attempt has its own.
        let key = Key::from_digest(runtime::random_bits().to_le_bytes());
        unready.is_empty().then_some(Request { key, tenant: TenantId(0), command })
    }

    fn next_freezes(&mut self) -> Vec<Request> {
        let Self { raise: Some(raise), shards, group, .. } = self else { return Vec::new() };
        let of = |shard| shards.with_ledger(shard, Ledger::unattributed_freezes);
        let all = raise.freezes.get_or_insert_with(|| group.id().shards().flat_map(of).collect());
        all.iter().take(FREEZES_MAX).cloned().collect()
    }

    fn propose_raise(&mut self, requests: Vec<Request>) {
        let batch = Batch::new(self.log_now(), requests).and_then(|batch| batch.encode());
        let batch = batch.expect("the requests of a raise fit an entry");
        if let Some(raise) = &mut self.raise {
            raise.is_proposing = true;
        }
        let (group, leader_term) = (Arc::clone(&self.group), self.leader_terms);
        self.work(async move {
            End::Raised { leader_term, applied: group.propose(batch.into()).await.ok() }
        });
    }

    pub(super) fn raised(&mut self, leader_term: u64, applied: Option<&Applied>) {
        let (now_ms, is_own) = (self.now_ms(), leader_term == self.leader_terms);
        let Some(raise) = self.raise.as_mut().filter(|_| is_own) else { return };
        raise.is_proposing = false;
        let is_posted = |applied: &Applied| {
            let mut answers = applied.decided.answers.iter().filter_map(|it| it.now());
            answers.all(|answer| answer.outcome.is_ok())
        };
        if !applied.is_some_and(is_posted) {
            raise.retry_at_ms = now_ms.saturating_add(RETRY_MS);
        }
        let Some(applied) = applied else { return };
        Operation::RaiseApplied.reached();
        if let Some(freezes) = &mut raise.freezes {
            freezes.drain(..freezes.len().min(FREEZES_MAX));
        }
        self.follow_timers(leader_term, applied);
    }
}

/// The nodes that have not reported a release with a floor. An older one would go on serving by its own rules.
fn unready_nodes(directory: &Directory) -> BTreeSet<u64> {
    let is_ready = |node: &u64| matches!(directory.get(&Name::Node(*node)), Some(Record::Node(it)) if it.is_retired || it.level_max > LEVEL_FLOOR);
    let members = directory.placements().flat_map(|(_, it)| it.voters.iter().chain(&it.learners));
    members
        .copied()
        .chain(directory.nodes().map(|(node, _)| node))
        .filter(|it| !is_ready(it))
        .collect()
}
