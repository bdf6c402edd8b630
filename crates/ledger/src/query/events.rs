//! An account's events: its reports and its postings, merged into one sequence.
//!
//! Reports are stored as records. A posting's event is built from the posting on each read, so a
//! transfer writes no extra record. The report of an envelope's share is built the same way, and
//! stores only its key.

use std::collections::VecDeque;
use std::ops::RangeInclusive;

use crate::history::journal::Posting;
use crate::ledger::Ledger;
use crate::model::event::{Event, EventFilter, EventKey, EventPlace};
use crate::model::id::{AccountId, OrderId, TenantId};
use crate::model::posting::PostingKey;
use crate::orders::order::Order;
use crate::query::lists::{Slice, Window};

/// Scanning this many rows sequentially costs about as much as following one link.
const ROWS_PER_JUMP: usize = 8;

impl Ledger {
    /// Up to `limit` of an account's events in memory after a place, oldest first. Those in volumes
    /// are all older.
    #[must_use]
    pub fn events(
        &self,
        account: AccountId,
        after: EventPlace,
        filter: EventFilter,
        limit: usize,
    ) -> Vec<(EventPlace, Event)> {
        let reports = self.recent.events(account, after).take(limit);
        let read =
            |(place, stored)| (place, self.recent_event(EventKey { account, place }, stored));
        let mut events: Vec<_> = reports.map(read).collect();
        if filter == EventFilter::All {
            let postings = self.postings_from(after.next().first_posting(account), limit);
            events.extend(postings.iter().map(|posting| self.event_of(posting)));
            events.sort_by_key(|(place, _)| *place);
            events.truncate(limit);
        }
        events
    }

    /// The events in memory for a range of one account's keys, in the window's order and up to its
    /// limit.
    #[must_use]
    pub fn reports(&self, keys: RangeInclusive<EventKey>, window: Window) -> Slice<Event> {
        let account = keys.start().account;
        window.take(self.recent.events_in(keys).map(|(place, stored)| {
            let event = self.recent_event(EventKey { account, place }, stored);
            (place.position(event.at), event)
        }))
    }

    /// One event, if it is in memory.
    #[must_use]
    pub fn recent_report(&self, key: EventKey) -> Option<Event> {
        let (_, stored) = self.recent.events_in(key..=key).next()?;
        Some(self.recent_event(key, stored))
    }

    #[must_use]
    pub fn event_of(&self, posting: &Posting) -> (EventPlace, Event) {
        let what = self.products.posted(posting, posting.transfer(self.books.shard)).into();
        let order = OrderId::from_u128(posting.key.account.to_u128());
        (EventPlace::of_posting(posting.key), Event { order, at: posting.at, what })
    }

    /// Up to `limit` of an account's postings in memory from `first` on, oldest first.
    ///
    /// Following the account's links backwards is slow if it has many lines, and scanning all rows
    /// forwards is slow if it has few. So both searches run alternately until one finishes.
    #[must_use]
    pub fn postings_from(&self, first: PostingKey, limit: usize) -> Vec<Posting> {
        let account = first.account;
        let mut back = self.lines_from(self.last_line(&account)).take_while(|it| it.key >= first);
        let mut rows = self.recent.rows_from((first.index, first.position));
        let (mut found_back, mut found) = (VecDeque::new(), Vec::new());
        while found.len() < limit {
            let Some(older) = back.next() else { return found_back.into() };
            found_back.push_front(older);
            found_back.truncate(limit);

            for (row, links) in rows.by_ref().take(ROWS_PER_JUMP) {
                let debit = (row.debit == account).then(|| row.debit_posting(links));
                let credit = (row.credit == account).then(|| row.credit_posting(links));
                found.extend(debit.into_iter().chain(credit).filter(|it| it.key >= first));
            }
        }
        found.truncate(limit);
        found
    }

    /// The shard's webhook endpoints after an id, in the order of their ids.
    pub fn endpoints(&self, after: Option<OrderId>) -> impl Iterator<Item = &Order> {
        self.orders.endpoints(after)
    }

    /// Notifies the leader of a new posting, if the account or its tenant has a webhook endpoint
    /// for postings.
    #[inline(always)]
    pub(crate) fn note_posting(&mut self, account: AccountId, tenant: TenantId) {
        if self.orders.is_any_followed() {
            self.note_followed(account, tenant);
        }
    }

    #[inline(never)]
    fn note_followed(&mut self, account: AccountId, tenant: TenantId) {
        if self.orders.is_followed(&account) {
            self.output.reported.push((tenant, account));
        }
        let all = (tenant, AccountId::all_of(tenant));
        if self.orders.is_followed(&all.1) && self.output.reported.last() != Some(&all) {
            self.output.reported.push(all);
        }
    }
}
