//! The deadlines of dormant orders, in a hierarchical timing wheel.
//!
//! A deadline is filed under its hour. When that begins, it moves to its minute, then to its second and
//! its millisecond. Its order is neither read nor woken until it is due.
//!
//! Each such *period* has a stack of deadlines. The top page is in memory, and the pages below are child
//! records, so memory grows with the periods and not with the orders. A deadline stays filed when its
//! order is woken early, and is skipped if the order has another one by then.

use std::collections::BTreeMap;
use std::sync::Arc;

use bincode::{Decode, Encode};

use crate::history::fetched::Fetched;
use crate::ledger::{Ledger, TIMERS_PER_BATCH_MAX};
use crate::model::id::{OrderId, Time};
use crate::protocol::batch::{Batch, Role};
use crate::protocol::child::{Family, Parent};
use crate::{codec, hash};

/// An hour, a minute and a second.
const PERIODS_MS: [u64; 3] = [60 * 60 * 1_000, 60 * 1_000, 1_000];

/// Deadlines per page. A page takes 4 KiB, so a year with deadlines in every hour takes at most 36
/// MB.
const PAGE_DEADLINES: usize = 128;

/// The deadlines processed per millisecond of log time while there are requests. Each costs a disk
/// read and as much work as dozens of transfers, so a per-request budget would overload a shard
/// that is only half busy.
const WAKES_PER_MS: usize = 1;

/// A large entry takes one more deadline per this many requests, which hardly lengthens it.
const REQUESTS_PER_WAKE: usize = 16;

/// After this long without an entry, a shard counts as idle. It is half of a leader's tick.
const IDLE_MS: usize = 10;

/// The minimum budget of an empty entry, so that it is worth its sync.
const EMPTY_ENTRY_WAKES_MIN: usize = 8;

pub(crate) type Deadline = (Time, OrderId);

/// One period's deadlines.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub(crate) struct Stack {
    pages_below: u32,
    top: Vec<Deadline>,
}

impl Stack {
    fn part(&self, start: Time, deadline: &Deadline) -> u128 {
        hash::part(&(start, self.pages_below, deadline))
    }
}

/// The stacks, by the start of their periods. None is empty.
#[derive(Clone, Debug, Default)]
pub(crate) struct Deadlines {
    periods: BTreeMap<Time, Arc<Stack>>,
    digest: u128,
}

impl Deadlines {
    pub(crate) const fn digest(&self) -> u128 {
        self.digest
    }

    pub(crate) fn periods(&self) -> impl Iterator<Item = (&Time, &Arc<Stack>)> {
        self.periods.iter()
    }

    pub(crate) fn first_period(&self) -> Option<Time> {
        self.periods.keys().next().copied()
    }

    /// Sets the stack of a period that has none.
    pub(crate) fn put(&mut self, start: Time, stack: Stack) {
        let parts = stack.top.iter().map(|deadline| stack.part(start, deadline));
        self.digest = parts.fold(self.digest, u128::wrapping_add);
        self.periods.insert(start, Arc::new(stack));
    }

    fn push(&mut self, start: Time, deadline: Deadline) {
        let stack = Arc::make_mut(self.periods.entry(start).or_default());
        self.digest = self.digest.wrapping_add(stack.part(start, &deadline));
        stack.top.push(deadline);
    }

    /// Pops all but the first `left` deadlines off a top page. Removes the stack if none remain.
    fn pop(&mut self, start: Time, left: usize) -> Vec<Deadline> {
        let stack = Arc::make_mut(self.periods.entry(start).or_default());
        let popped = stack.top.split_off(left);
        let parts = popped.iter().map(|deadline| stack.part(start, deadline));
        self.digest = parts.fold(self.digest, u128::wrapping_sub);
        if left == 0 {
            self.periods.remove(&start);
        }
        popped
    }
}

/// What one entry takes off a stack.
struct Portion<'a> {
    start: Time,
    /// How many deadlines stay on the top page.
    left: usize,
    taken: &'a [Deadline],
    /// The page that becomes the top.
    next_page: Option<u32>,
}

impl Ledger {
    /// Files a future deadline under the longest period that has not begun.
    pub(super) fn file_deadline(&mut self, deadline @ (due, _): Deadline) {
        let starts =
            PERIODS_MS.map(|ms| Time(due.0.saturating_sub(due.0.checked_rem(ms).unwrap_or(0))));
        let start = starts.into_iter().find(|start| *start > self.now).unwrap_or(due);
        let full = self.deadlines.periods.get(&start).filter(|it| it.top.len() >= PAGE_DEADLINES);
        if let Some(number) = full.map(|stack| stack.pages_below) {
            let top = self.deadlines.pop(start, 0);
            self.add_child(page(start, number), &super::encode(&top));
            self.deadlines
                .put(start, Stack { pages_below: number.saturating_add(1), top: Vec::new() });
        }
        self.deadlines.push(start, deadline);
    }

    /// How many deadlines a batch may take. Must be called before log time advances to the batch's.
    pub(crate) fn wake_budget(&self, batch: &Batch) -> usize {
        let (requests, budget) = (batch.requests().len(), self.timer_budget(batch));
        let elapsed_ms =
            usize::try_from(batch.at().0.saturating_sub(self.now.0)).unwrap_or(IDLE_MS);
        let paced = elapsed_ms.min(IDLE_MS).saturating_mul(WAKES_PER_MS);
        let wanted = match (self.role(batch), requests) {
            (Role::Round, _) => 0,
            (_, 0) if elapsed_ms >= IDLE_MS => TIMERS_PER_BATCH_MAX,
            (_, 0) => paced.max(EMPTY_ENTRY_WAKES_MIN),
            _ => paced.saturating_add(requests / REQUESTS_PER_WAKE).max(1),
        };
        wanted.min(budget)
    }

    /// The deadlines that an entry takes, up to its budget and oldest period first. It takes none
    /// while the due orders in memory have a backlog.
    fn due_portions(&self, now: Time, mut budget: usize) -> Vec<Portion<'_>> {
        let mut portions = Vec::new();
        for (&start, stack) in self.deadlines.periods.range(..=now) {
            if budget == 0
                || portions.is_empty() && self.orders.has_more_due(TIMERS_PER_BATCH_MAX, now)
            {
                break;
            }
            let left = stack.top.len().saturating_sub(budget);
            let taken = stack.top.get(left..).unwrap_or_default();
            let next_page = stack.pages_below.checked_sub(1).filter(|_| left == 0);
            portions.push(Portion { start, left, taken, next_page });
            budget = budget.saturating_sub(taken.len());
            if next_page.is_some() {
                break;
            }
        }
        portions
    }

    /// What [`Self::wake_due`] reads.
    pub(super) fn due_dormant_orders(&self, batch: &Batch) -> Vec<Parent> {
        let (mut parents, now) = (Vec::new(), self.now.max(batch.at()));
        for Portion { start, taken, next_page, .. } in
            self.due_portions(now, self.wake_budget(batch))
        {
            let due = taken.iter().filter(|(due, _)| *due <= now);
            parents.extend(due.flat_map(|(_, id)| [id.dormant(), id.dormant_watcher()]));
            parents.extend(next_page.map(|number| page(start, number)));
        }
        parents
    }

    /// Must run before the entry changes any order, so that it takes the portions that were fetched.
    pub(super) fn wake_due(&mut self, budget: usize, fetched: &Fetched) {
        let portions = self.due_portions(self.now, budget).into_iter();
        let portions: Vec<_> = portions.map(|it| (it.start, it.left, it.next_page)).collect();
        for (start, left, next_page) in portions {
            for (due, id) in self.deadlines.pop(start, left) {
                if due > self.now {
                    self.file_deadline((due, id));
                } else if let Some(dormant) = self.read_dormant(id.dormant(), fetched)
                    && dormant.order.due == Some(due)
                {
                    self.wake(dormant);
                    self.wake_at(id.dormant_watcher(), fetched);
                }
            }
            if let Some(number) = next_page {
                let below = self.newest_child(page(start, number), fetched);
                let top =
                    below.and_then(|it| codec::get_cold(it).ok()).expect("the ledger wrote it");
                self.deadlines.put(start, Stack { pages_below: number, top });
            }
        }
    }
}

fn page(start: Time, number: u32) -> Parent {
    Parent { family: Family::DEADLINES, owner: u128::from(start.0) << 32 | u128::from(number) }
}
