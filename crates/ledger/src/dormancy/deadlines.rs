//! The deadlines of dormant orders, by the hour.
//!
//! Each hour has a stack of order ids. Its top page is in memory, and the pages below are child
//! records, so memory grows with the hours and not with the orders. An id stays on its stack when
//! the order is woken early, and is skipped later.

use std::collections::BTreeMap;
use std::sync::Arc;

use bincode::{Decode, Encode};

use crate::batch::Batch;
use crate::children::{Family, Parent};
use crate::commands::due_beside;
use crate::fetched::Fetched;
use crate::id::{OrderId, Time};
use crate::ledger::Ledger;
use crate::order::Order;
use crate::{codec, hash};

pub(super) const HOUR_MS: u64 = 60 * 60 * 1_000;

/// Ids in a page: 2 KiB, or at most 18 MB for a year in which every hour has deadlines.
const PAGE_IDS: usize = 128;

/// One hour's ids.
#[derive(Clone, Debug, Default, Hash, Encode, Decode)]
pub(crate) struct Stack {
    pages_below: u32,
    top: Vec<OrderId>,
}

/// The stacks, by the start of their hours. None is empty.
#[derive(Clone, Debug, Default)]
pub(crate) struct Deadlines {
    hours: BTreeMap<Time, Arc<Stack>>,
    digest: u128,
}

impl Deadlines {
    pub(crate) const fn digest(&self) -> u128 {
        self.digest
    }

    pub(crate) fn hours(&self) -> impl Iterator<Item = (&Time, &Arc<Stack>)> {
        self.hours.iter()
    }

    pub(super) fn first_hour(&self) -> Option<Time> {
        self.hours.keys().next().copied()
    }

    pub(crate) fn put(&mut self, hour: Time, stack: Stack) {
        if !stack.top.is_empty() {
            self.digest = self.digest.wrapping_add(hash::part(&(hour, &stack)));
            self.hours.insert(hour, Arc::new(stack));
        }
    }

    fn take(&mut self, hour: Time) -> Stack {
        let Some(stack) = self.hours.remove(&hour) else { return Stack::default() };
        self.digest = self.digest.wrapping_sub(hash::part(&(hour, &stack)));
        Arc::unwrap_or_clone(stack)
    }
}

impl Ledger {
    pub(super) fn file_deadline(&mut self, order: &Order) {
        let Some(hour) = hour_of(order) else { return };
        let mut stack = self.deadlines.take(hour);
        if stack.top.len() >= PAGE_IDS {
            self.add_child(page(hour, stack.pages_below), &super::encode(&stack.top));
            stack = Stack { pages_below: stack.pages_below.saturating_add(1), top: Vec::new() };
        }
        stack.top.push(order.id);
        self.deadlines.put(hour, stack);
    }

    /// The first stack whose hour has come, and how many ids of its top a batch leaves there.
    fn due_stack(&self, batch: &Batch) -> Option<(Time, &Stack, usize)> {
        let (hour, stack) = self.deadlines.hours.first_key_value()?;
        let left = stack.top.len().saturating_sub(due_beside(batch.requests().len()));
        (*hour <= self.now.max(batch.at())).then_some((*hour, stack, left))
    }

    /// What [`Self::wake_due`] reads.
    pub(super) fn due_sleepers(&self, batch: &Batch) -> Vec<Parent> {
        let Some((hour, stack, left)) = self.due_stack(batch) else { return Vec::new() };
        let below = stack.pages_below.checked_sub(1).filter(|_| left == 0);
        let orders =
            stack.top.iter().skip(left).flat_map(|id| [id.dormant(), id.dormant_watcher()]);
        orders.chain(below.map(|number| page(hour, number))).collect()
    }

    pub(super) fn wake_due(&mut self, batch: &Batch, fetched: &Fetched) {
        let Some((hour, _, left)) = self.due_stack(batch) else { return };
        let mut stack = self.deadlines.take(hour);
        for id in stack.top.drain(left..) {
            if self.sleeper(id.dormant(), fetched).as_ref().and_then(hour_of) == Some(hour) {
                self.wake(id.dormant(), fetched);
                self.wake(id.dormant_watcher(), fetched);
            }
        }
        if let Some(number) = stack.pages_below.checked_sub(1).filter(|_| left == 0) {
            let below = self.newest_child(page(hour, number), fetched);
            let top = below.and_then(|ids| codec::get_cold(ids).ok()).expect("the ledger wrote it");
            stack = Stack { pages_below: number, top };
        }
        self.deadlines.put(hour, stack);
    }
}

fn hour_of(order: &Order) -> Option<Time> {
    order.due.map(|due| Time(due.0.saturating_sub(due.0 % HOUR_MS)))
}

fn page(hour: Time, number: u32) -> Parent {
    Parent { family: Family::DEADLINES, owner: u128::from(hour.0) << 32 | u128::from(number) }
}
