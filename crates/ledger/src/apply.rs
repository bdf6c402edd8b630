//! Applying a log entry. Money moves here and nowhere else (A2).
//!
//! An entry is one *step* of each shard that it concerns: log time advances, the requests run in order, and then a bounded amount of
//! due work follows. From feature level 3 on, the shards of a group take that step together (`joint_step`).
//!
//! | Module | Job |
//! | --- | --- |
//! | `missing` | Names the records to read from disk before the step |
//! | `request` | The phases of one request: replay, admit, execute, record |
//! | `commands` | Finds the rule for each command |
//! | `creation`, `transaction`, `resume` | Requests that create their envelope first, span the group's shards, or waited for a lending cap |

mod commands;
mod creation;
pub(crate) mod joint_step;
mod lookahead;
mod missing;
mod request;
mod resume;
mod transaction;

use std::collections::BTreeSet;

use crate::accounts::funding::Funding;
use crate::apply::lookahead::Lookahead;
use crate::directory::LevelUnknown;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::amount::Currency;
use crate::model::id::{OrderId, Time};
use crate::orders::mailbox::Round;
#[cfg(feature = "planted")]
use crate::plant::Plant;
use crate::protocol::batch::Batch;
use crate::protocol::outcome::Decided;

/// The state that `begin_step` passes to `end_step`.
pub(crate) struct OpenStep {
    requests: usize,
    timer_budget: usize,
    funding: Vec<(Currency, Funding)>,
    filed: BTreeSet<(Time, OrderId)>,
    round: Round,
    orders_digest: u128,
}

impl Ledger {
    /// [`Self::try_apply`] for a log that this build wrote itself, as in tests and benchmarks.
    ///
    /// # Panics
    /// Whenever [`Self::try_apply`] panics or returns an error.
    pub fn apply(&mut self, index: u64, batch: &Batch, fetched: &Fetched) -> Decided {
        self.try_apply(index, batch, fetched)
            .expect("the log has only levels that this build knows")
    }

    /// Applies one committed batch. Returns one answer per request, in order, and the final
    /// outcomes of earlier pending requests.
    ///
    /// # Errors
    /// If a request raises the feature level above what this release knows. Nothing after that
    /// request is applied, now or later, and the replica must stop.
    ///
    /// # Panics
    /// If the index does not increase, if `fetched` was read for another state, or if a control
    /// account differs from the sum of its open orders (I5). The replica must stop instead of
    /// answering.
    pub fn try_apply(
        &mut self,
        index: u64,
        batch: &Batch,
        fetched: &Fetched,
    ) -> Result<Decided, LevelUnknown> {
        let step = self.begin_step(index, batch, fetched)?;
        let mut answers = Vec::with_capacity(step.requests);
        let lookahead = Lookahead::of(batch.requests(), self);
        for ((request, fingerprint), position) in batch.items().zip(0_u16..) {
            lookahead.prefetch(position, |_| Some(self));
            answers.push(self.apply_once(position, request, fingerprint, fetched, None));
            self.unknown_level.map_or(Ok(()), Err)?;
        }
        let decided = self.end_step(step, answers.len(), fetched);
        Ok(Decided { answers, ..decided })
    }

    /// Advances log time, and does the work that precedes the requests.
    pub(crate) fn begin_step(
        &mut self,
        index: u64,
        batch: &Batch,
        fetched: &Fetched,
    ) -> Result<OpenStep, LevelUnknown> {
        self.unknown_level.map_or(Ok(()), Err)?;
        assert!(index > self.index, "entry {index} after entry {}", self.index);
        assert_eq!(
            fetched.evictions, self.evictions,
            "records left memory between fetch and apply"
        );
        self.index = index;
        let orders_digest = self.orders.digest();
        let (timer_budget, wake_budget) = (self.timer_budget(batch), self.wake_budget(batch));
        let last_step_at = self.now;
        // A new leader may stamp a time before that of an entry it has not applied yet (A7).
        self.now = self.now.max(batch.at());
        #[cfg(feature = "planted")]
        if Plant::WallClock.is_on() {
            self.now = self.now.plus_ms(crate::plant::wall_clock_ms());
        }
        self.retention.passes(self.now, index);
        let funding = self.funding_due();
        self.roll_day();
        self.cuts.pass(self.now);
        self.expire_cut_image();
        self.begin_blocks();
        if !self.unindexed.is_empty() {
            self.index_dated_postings(last_step_at, fetched);
        }
        let filed = self.wake_orders(batch, wake_budget, fetched);
        Ok(OpenStep {
            requests: batch.requests().len(),
            timer_budget,
            funding,
            filed,
            round: self.mailbox.begin_round(),
            orders_digest,
        })
    }

    /// Does the work that follows the requests, which have used `positions` positions. The caller
    /// fills in the answers.
    pub(crate) fn end_step(
        &mut self,
        step: OpenStep,
        positions: usize,
        fetched: &Fetched,
    ) -> Decided {
        let OpenStep { requests, timer_budget, funding, filed, round, orders_digest } = step;
        self.migrate(requests);
        self.expire_due();
        self.time_out_transactions();
        let settled = self.settle_due(timer_budget, positions, round, fetched);
        let steps = requests.saturating_add(settled.into());
        let settled = settled.saturating_add(self.sleep_orders(steps, &filed));
        self.send_due_heartbeat();
        self.report_due_lending();
        self.answer_peers();
        self.answer_meta();
        self.post_funding(&funding);
        self.flush_blocks();
        self.total_changes.flush(&mut self.totals);
        // Most steps change neither side of this comparison.
        if (self.total_changes.take_has_others() || self.orders.digest() != orders_digest)
            && let Err(violation) = self.audit_controls()
        {
            panic!("entry {}: {violation}", self.index);
        }
        self.live_index.flush();
        let (sent_to, can_wait) = self.channels.take_sent_to();
        std::mem::take(&mut self.output).into_decided(sent_to, can_wait, settled)
    }
}
