//! How many due orders a step runs.
//!
//! A request waits for its whole entry, and for the entries before it. So an entry's timer work is in proportion to its requests,
//! and the shards of a group share it. An empty entry is proposed only when no request waits.
//!
//! **Invariant:** a budget follows from the entry, its group and the replicated state.

use crate::feature::Feature;
use crate::ledger::{Ledger, TIMERS_PER_BATCH_MAX};
use crate::model::id::Time;
use crate::protocol::batch::{Batch, Role};

/// What a shard runs at least beside requests.
const DUE_MIN: usize = 8;

/// The most that those minimums add up to in one entry. Every shard of the largest group still gets some.
const DUE_MIN_PER_ENTRY: usize = 128;

/// The number of orders that a request usually makes due.
const DUE_PER_REQUEST: usize = 2;

fn beside(requests: usize, minimum: usize) -> usize {
    requests.saturating_mul(DUE_PER_REQUEST).saturating_add(minimum).min(TIMERS_PER_BATCH_MAX)
}

fn share(all: usize, shards: usize) -> usize {
    all.checked_div(shards).unwrap_or(all)
}

impl Ledger {
    /// The most due orders that a batch's step runs. Must be called before that step changes any order.
    pub(crate) fn timer_budget(&self, batch: &Batch) -> usize {
        let own = batch.requests().len();
        match self.role(batch) {
            Role::Whole if own == 0 => TIMERS_PER_BATCH_MAX,
            Role::Idle { due_shards } => share(TIMERS_PER_BATCH_MAX, due_shards),
            // A shard without requests seldom takes a step, so it gets as much as the average one.
            Role::Requests { all, shards } => {
                beside(own.max(share(all, shards)), share(DUE_MIN_PER_ENTRY, shards).min(DUE_MIN))
            }
            // Due orders send messages, so a backlog would grow with each round.
            Role::Round if self.orders.first_due(self.now.max(batch.at())).is_some() => 0,
            Role::Whole | Role::Round => beside(own, DUE_MIN),
        }
    }

    pub(crate) fn role(&self, batch: &Batch) -> Role {
        if self.has(Feature::SharedTimers) { batch.role() } else { Role::Whole }
    }

    /// Whether a step at a time has an order to run or to wake.
    pub(crate) fn has_due_orders(&self, at: Time) -> bool {
        let deadlines = [self.orders.next_deadline(), self.deadlines.first_period()];
        deadlines.into_iter().flatten().any(|due| due <= self.now.max(at))
    }
}
