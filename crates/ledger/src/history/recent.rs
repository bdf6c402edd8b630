//! History that is still in memory: outcomes, journal rows, events, ended holds and orders, and
//! reversals.
//!
//! These records never change. They are appended to an open *chunk*, which is later frozen, written
//! to a volume and evicted. A lookup tries the open chunk and then the frozen ones. A record that
//! is in neither may be in a volume.
//!
//! Outcomes, ended holds and ended orders that pass the retention cut-off while still in memory are
//! removed. Their keys can then be reused without appearing twice in a volume.

use std::collections::VecDeque;
use std::num::NonZeroU32;
use std::ops::RangeInclusive;
use std::sync::Arc;

use hashbrown::HashMap;

use crate::accounts::hold::Hold;
use crate::collections::index::{Index, Place};
use crate::collections::list::List;
use crate::collections::prefetch::{Depth, prefetch};
use crate::collections::series::Series;
use crate::collections::small_bytes::SmallBytes;
use crate::collections::table::Table;
use crate::hash::{self, Fixed};
use crate::history::children::{Child, ChildScan, Direction, SharedValue};
use crate::history::cold::{
    ColdName, ColdValue, Incoming, KeptOutcome, child_part, event_part, event_reference_part,
    incoming_part, outcome_part, posting_part, posting_reference_part, value_hash,
};
use crate::history::frozen::HistoryBytes;
use crate::history::journal::{LinePlace, Links, Remote, Row};
use crate::history::references::is_pass_through;
use crate::history::retention::Retention;
use crate::model::account_kind::AccountKind;
use crate::model::event::{Event, EventKey, EventPlace};
use crate::model::id::{AccountId, HoldId, OrderId, TenantId, Time, TransferId};
use crate::model::key::{Key, Operation, ScopedKey};
use crate::model::posting::{JournalKind, PostingKey};
use crate::orders::order::Order;
use crate::protocol::child::{Parent, Sequence};
use crate::protocol::outcome::Outcome;

/// How many rows to scan backwards for an account's line.
const ROWS_NEAR: usize = 4_096;

/// A key with its outcome, laid out without padding because there are millions.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OutcomeRow {
    key: Key,
    subject: u128,
    fingerprint: u128,
    outcome: Outcome,
    at: Time,
    tenant: TenantId,
    operation: Operation,
}

impl OutcomeRow {
    const fn new(scoped: ScopedKey, kept: KeptOutcome) -> Self {
        let ScopedKey { key, subject, tenant, operation } = scoped;
        let KeptOutcome { fingerprint, outcome, at } = kept;
        Self { key, subject, fingerprint, outcome, at, tenant, operation }
    }

    pub(crate) const fn scoped(&self) -> ScopedKey {
        let Self { key, subject, tenant, operation, .. } = *self;
        ScopedKey { key, subject, tenant, operation }
    }

    pub(crate) const fn kept(&self) -> KeptOutcome {
        let Self { fingerprint, outcome, at, .. } = *self;
        KeptOutcome { fingerprint, outcome, at }
    }

    #[inline(always)]
    fn digest(&self) -> u128 {
        outcome_part(&self.scoped(), &self.kept())
    }
}

/// The outcomes of one chunk, in order of execution, and an index of them.
#[derive(Clone, Debug)]
struct Outcomes {
    rows: List<OutcomeRow>,
    /// Rows before this one are past retention.
    first: usize,
    index: Index,
    /// The latest timestamp among the keys that have one.
    newest: Option<Time>,
}

impl Outcomes {
    /// Preallocates the index for `expected` keys, to avoid rehashing.
    fn new(expected: usize) -> Self {
        Self { rows: List::new(), first: 0, index: Index::new(expected), newest: None }
    }

    /// Whether a key with this timestamp, or with none, may be here. A new key is nearly always
    /// newer than a frozen chunk, which saves a cache miss on its index.
    fn may_have(&self, made: Option<Time>) -> bool {
        made <= self.newest
    }

    /// The outcome of a key. `place` is the key's hash.
    #[inline(always)]
    fn get(&self, scoped: &ScopedKey, place: Place) -> Option<KeptOutcome> {
        if !self.may_have(scoped.key.time()) {
            return None;
        }
        let is_it = |row| self.row(row).is_some_and(|row| row.scoped() == *scoped);
        let row = self.index.find(place, is_it)?;
        self.row(row).map(OutcomeRow::kept)
    }

    #[inline]
    fn insert(&mut self, row: OutcomeRow) {
        let place = Place::of(&row.scoped());
        self.newest = self.newest.max(row.key.time());
        let number = u32::try_from(self.rows.push(row)).expect("a chunk is far below 2^32 rows");
        self.index.insert(place, number);
    }

    /// Removes the leading rows that are past retention, and returns their contribution to the
    /// digest.
    fn forget(&mut self, retention: &Retention) -> u128 {
        let end = self.rows.partition_point(|row| retention.forgets(row.at));
        let forgotten = self.iter().take(end.saturating_sub(self.first));
        let digest = forgotten.fold(0_u128, |sum, row| sum.wrapping_add(row.digest()));
        self.first = end;
        digest
    }

    fn iter(&self) -> impl Iterator<Item = &OutcomeRow> {
        self.rows.iter().skip(self.first)
    }

    fn row(&self, number: u32) -> Option<&OutcomeRow> {
        let number = usize::try_from(number).expect("32 bits fit");
        self.rows.get(number).filter(|_| number >= self.first)
    }
}

fn cold_part(name: ColdName, value: ColdValue) -> u128 {
    hash::part(&(name, value))
}

fn order_part(order: &Order) -> u128 {
    cold_part(ColdName::Order(order.id), ColdValue::Order(order.clone()))
}

/// Payments from other shards, by their transfer ids there. Each shard's arrive in id order, so
/// they need no index. Any that arrive out of order go into `others`.
#[derive(Clone, Debug, Default)]
struct Arrivals {
    /// By the sender's number.
    in_order: Vec<ArrivalsFrom>,
    others: HashMap<TransferId, Incoming, Fixed>,
}

#[derive(Clone, Debug, Default)]
struct ArrivalsFrom {
    /// A copy of the last row's id, which saves a cache miss.
    last: Option<TransferId>,
    rows: List<(TransferId, Incoming)>,
}

impl Arrivals {
    fn insert(&mut self, transfer: TransferId, incoming: Incoming) {
        let shard = usize::from(transfer.shard);
        if self.in_order.len() <= shard {
            self.in_order.resize_with(shard.saturating_add(1), ArrivalsFrom::default);
        }
        if let Some(before) =
            self.in_order.get_mut(shard).filter(|before| before.last < Some(transfer))
        {
            before.last = Some(transfer);
            before.rows.push((transfer, incoming));
        } else {
            self.others.insert(transfer, incoming);
        }
    }

    fn get(&self, transfer: &TransferId) -> Option<&Incoming> {
        let in_order = self.in_order.get(usize::from(transfer.shard)).and_then(
            |ArrivalsFrom { rows: arrived, .. }| {
                let number = arrived.partition_point(|(name, _)| name < transfer);
                arrived
                    .get(number)
                    .filter(|(name, _)| name == transfer)
                    .map(|(_, incoming)| incoming)
            },
        );
        self.others.get(transfer).or(in_order)
    }

    fn len(&self) -> usize {
        let in_order = self.in_order.iter().map(|from| from.rows.len());
        in_order.fold(self.others.len(), usize::saturating_add)
    }

    fn iter(&self) -> impl Iterator<Item = (TransferId, &Incoming)> {
        let others = self.others.iter().map(|(transfer, incoming)| (*transfer, incoming));
        let is_newest =
            |(transfer, _): &&(TransferId, Incoming)| !self.others.contains_key(transfer);
        let in_order = self.in_order.iter().flat_map(|from| from.rows.iter()).filter(is_newest);
        in_order.map(|(transfer, incoming)| (*transfer, incoming)).chain(others)
    }
}

/// The history between two freezes.
#[derive(Clone, Debug)]
pub(crate) struct Chunk {
    pub(crate) number: u64,
    pub(crate) first_row: u64,
    pub(crate) rows: List<Row>,
    /// How many of them precede [`crate::Feature::DerivedPostings`].
    pub(crate) whole_rows: usize,
    reverses: HashMap<(u64, u16), TransferId, Fixed>,
    pub(crate) holds: HashMap<HoldId, Hold, Fixed>,
    pub(crate) orders: Table<Order>,
    pub(crate) reversals: HashMap<TransferId, TransferId, Fixed>,
    /// `None` is a reference.
    pub(crate) events: Series<AccountId, EventPlace, Option<Event>>,
    pub(crate) children: Series<Parent, Sequence, SmallBytes>,
    incoming: Arrivals,
    /// The remote accounts that `Row::remote` refers to.
    remotes: List<Remote>,
    pub(crate) multi_leg_journals: usize,
    pub(crate) times: Option<(Time, Time)>,
    pub(crate) digest: u128,
    outcomes: Outcomes,
    /// The lengths of the orders', events' and children's values.
    value_bytes: usize,
}

impl Chunk {
    fn new(number: u64, first_row: u64, outcomes: usize) -> Self {
        Self {
            number,
            first_row,
            rows: List::new(),
            whole_rows: 0,
            reverses: HashMap::with_hasher(Fixed),
            holds: HashMap::with_hasher(Fixed),
            orders: Table::new(),
            reversals: HashMap::with_hasher(Fixed),
            events: Series::new(),
            children: Series::new(),
            incoming: Arrivals::default(),
            remotes: List::new(),
            multi_leg_journals: 0,
            times: None,
            digest: 0,
            outcomes: Outcomes::new(outcomes),
            value_bytes: 0,
        }
    }

    /// Approximate memory use. Maps and indexes are assumed to be half full.
    fn bytes(&self) -> usize {
        let records = [
            (self.rows.len(), size_of::<Row>()),
            (self.remotes.len(), size_of::<Remote>()),
            (self.incoming.len(), size_of::<(TransferId, Incoming)>()),
            (self.outcomes.rows.len(), size_of::<(OutcomeRow, [u64; 2])>()),
            (self.holds.len(), size_of::<[(HoldId, Hold); 2]>()),
            (self.orders.len(), size_of::<(Order, [u64; 4])>()),
            (self.reversals.len(), size_of::<[TransferId; 8]>()),
        ];
        let bytes = records.into_iter().map(|(count, each)| count.saturating_mul(each));
        bytes.chain([self.events.bytes(), self.children.bytes(), self.value_bytes]).sum()
    }

    /// An upper bound on its filter items, given the ledger's number of accounts.
    pub(crate) fn filter_items_max(&self, accounts: usize) -> usize {
        let with_postings = self.rows.len().saturating_mul(2).min(accounts);
        let others = [
            self.multi_leg_journals,
            self.outcomes.rows.len(),
            self.holds.len(),
            self.orders.len(),
            self.reversals.len(),
            self.events.keys_len(),
            self.children.keys_len(),
            self.incoming.len(),
        ];
        others.into_iter().fold(with_postings, usize::saturating_add)
    }

    /// The retained outcomes, in execution order.
    pub(crate) fn outcomes(&self) -> impl Iterator<Item = &OutcomeRow> {
        self.outcomes.iter()
    }

    pub(crate) fn outcomes_len(&self) -> usize {
        self.outcomes.rows.len().saturating_sub(self.outcomes.first)
    }

    /// One of [`Self::outcomes`], by position.
    pub(crate) fn outcome_at(&self, place: usize) -> Option<&OutcomeRow> {
        self.outcomes.rows.get(self.outcomes.first.checked_add(place)?)
    }

    #[inline(always)]
    pub(crate) fn links(&self, row: &Row) -> Links {
        Links { reverses: self.reverses(row), remote: self.remote(row).copied() }
    }

    #[inline(always)]
    pub(crate) fn reverses(&self, row: &Row) -> Option<TransferId> {
        match row.kind {
            JournalKind::Reversal => self.reverses.get(&(row.index, row.position)).copied(),
            JournalKind::Opening
            | JournalKind::Transfer
            | JournalKind::Post
            | JournalKind::Return
            | JournalKind::Order
            | JournalKind::Transaction
            | JournalKind::Refund => None,
        }
    }

    #[inline(always)]
    pub(crate) fn remote(&self, row: &Row) -> Option<&Remote> {
        self.remotes.get(usize::try_from(row.remote?.get()).ok()?.checked_sub(1)?)
    }

    /// Payments from other shards, by their transfer ids there, in arbitrary order.
    pub(crate) fn incoming(&self) -> impl Iterator<Item = (TransferId, &Incoming)> {
        self.incoming.iter()
    }

    pub(crate) fn incoming_len(&self) -> usize {
        self.incoming.len()
    }

    /// The rows of one transfer.
    pub(crate) fn legs(&self, index: u64, position: u16) -> impl Iterator<Item = &Row> {
        let at = (index, position);
        let first = self.rows.partition_point(|row| (row.index, row.position) < at);
        (first..)
            .map_while(|number| self.rows.get(number))
            .take_while(move |row| (row.index, row.position) == at)
    }

    fn is_empty(&self) -> bool {
        self.outcomes.rows.len() == 0
            && self.rows.len() == 0
            && self.holds.is_empty()
            && self.orders.len() == 0
            && self.reversals.is_empty()
            && self.events.len() == 0
            && self.children.len() == 0
    }

    fn has_forgotten(&self, retention: &Retention) -> bool {
        self.times.is_some_and(|(first, _)| retention.forgets(first))
    }

    /// Removes the outcomes, holds and orders that are past retention, and returns their
    /// contribution to the digest. Postings and events stay, because apply no longer looks them up.
    fn forget(&mut self, retention: &Retention) -> u128 {
        let mut digest = self.outcomes.forget(retention);
        self.holds.retain(|id, hold| {
            let is_forgotten = hold.ended_at.is_some_and(|at| retention.forgets(at));
            if is_forgotten {
                digest =
                    digest.wrapping_add(cold_part(ColdName::Hold(*id), ColdValue::Hold(*hold)));
            }
            !is_forgotten
        });
        let is_forgotten = |order: &&Order| order.ended_at.is_some_and(|at| retention.forgets(at));
        let ids: Vec<_> = self.orders.values().filter(is_forgotten).map(|it| it.id).collect();
        for order in ids.iter().filter_map(|id| self.orders.remove(id)) {
            digest = digest.wrapping_add(order_part(&order));
        }
        self.digest = self.digest.wrapping_sub(digest);
        digest
    }

    fn count(&mut self, at: Time, part: u128) {
        self.digest = self.digest.wrapping_add(part);
        let first = self.times.map_or(at, |(first, _)| first);
        self.times = Some((first, at));
    }
}

#[derive(Debug)]
pub(crate) struct Recent {
    frozen: VecDeque<Arc<Chunk>>,
    open: Chunk,
    /// The number of lines written to customers' accounts, including evicted ones.
    lines: u64,
}

impl Recent {
    pub(crate) fn new() -> Self {
        Self { frozen: VecDeque::new(), open: Chunk::new(0, 0, 0), lines: 0 }
    }

    pub(crate) const fn lines(&self) -> u64 {
        self.lines
    }

    pub(crate) fn outcome(&self, scoped: &ScopedKey) -> Option<KeptOutcome> {
        let place = Place::of(scoped);
        if let Some(kept) = self.open.outcomes.get(scoped, place) {
            return Some(kept);
        }
        if self.frozen.is_empty() {
            return None;
        }
        self.frozen.iter().rev().find_map(|chunk| chunk.outcomes.get(scoped, place))
    }

    /// Prefetches the index slots of some keys. Those with a timestamp rarely need a frozen chunk.
    #[inline]
    pub(crate) fn prefetch(&self, keys: &[Place], have_times: bool) {
        self.open.outcomes.index.prefetch(keys);
        if !have_times {
            self.frozen.iter().for_each(|chunk| chunk.outcomes.index.prefetch(keys));
        }
    }

    #[inline(always)]
    pub(crate) fn prefetch_events(&self, account: Place, depth: Depth) {
        self.open.events.prefetch(account, depth);
    }

    #[inline(always)]
    pub(crate) fn prefetch_arrivals(&self, from: u16, depth: Depth) {
        let Some(arrivals) = self.open.incoming.in_order.get(usize::from(from)) else { return };
        match depth {
            Depth::Slot => {}
            Depth::Row => prefetch(arrivals),
            Depth::Behind => arrivals.rows.prefetch_end(),
        }
    }

    pub(crate) fn hold(&self, hold: &HoldId) -> Option<&Hold> {
        self.chunks().find_map(|chunk| chunk.holds.get(hold))
    }

    pub(crate) fn order(&self, order: &OrderId) -> Option<&Order> {
        self.chunks().find_map(|chunk| chunk.orders.get(order))
    }

    pub(crate) fn reversal(&self, transfer: &TransferId) -> Option<&TransferId> {
        self.chunks().find_map(|chunk| chunk.reversals.get(transfer))
    }

    pub(crate) fn incoming(&self, transfer: &TransferId) -> Option<&Incoming> {
        self.chunks().find_map(|chunk| chunk.incoming.get(transfer))
    }

    /// The rows of one transfer, if memory has them.
    pub(crate) fn legs(&self, transfer: &TransferId) -> Vec<Row> {
        let legs = |chunk: &Chunk| {
            let legs: Vec<Row> = chunk.legs(transfer.index, transfer.position).copied().collect();
            (!legs.is_empty()).then_some(legs)
        };
        self.chunks().find_map(legs).unwrap_or_default()
    }

    /// A row of history by its number, while memory has it.
    pub(crate) fn row(&self, number: u64) -> Option<(&Row, Links)> {
        let chunk = self.chunks().find(|chunk| chunk.first_row <= number)?;
        let inside = number.checked_sub(chunk.first_row)?;
        let row = chunk.rows.get(usize::try_from(inside).ok()?)?;
        Some((row, chunk.links(row)))
    }

    /// The newest row, unless it is frozen.
    #[inline]
    pub(crate) fn last_row(&self) -> Option<(&Row, Links)> {
        self.open.rows.last().map(|row| (row, self.open.links(row)))
    }

    /// The rows from a log index and position on, as far as memory has them.
    pub(crate) fn rows_from(&self, place: (u64, u16)) -> impl Iterator<Item = (&Row, Links)> {
        let first = self.first_at(|row| (row.index, row.position) >= place);
        let numbers = first.map_or(self.next_row(), |(number, _)| number)..self.next_row();
        numbers.map_while(|number| self.row(number))
    }

    /// An account's newest line in memory before a position in its statement. It is found through
    /// the line at that position, or by a short backward scan. On `None`, the account has few lines
    /// there, and the caller follows the links from its newest line.
    pub(crate) fn line_before(&self, before: &PostingKey) -> Option<LinePlace> {
        let PostingKey { account, index, position, line } = *before;
        let (number, chunk) =
            self.first_at(|row| (row.index, row.position) >= (index, position))?;
        let inside = usize::try_from(number.checked_sub(chunk.first_row)?).ok()?;
        let mut same = (inside..)
            .map_while(|row| chunk.rows.get(row))
            .take_while(|row| (row.index, row.position) == (index, position));
        let own = same.find(|row| row.leg == line / 2);
        let own = own.filter(|row| account == if line % 2 == 1 { row.credit } else { row.debit });
        if let Some(row) = own {
            return Some(row.line_before(line % 2 == 1));
        }
        // The account can have earlier lines in the same journal, so the search starts after their legs.
        let is_earlier = |row: &Row| {
            (row.index, row.position) == (index, position) && row.leg < line.div_ceil(2)
        };
        let mut number = number;
        while self.row(number).is_some_and(|(row, _)| is_earlier(row)) {
            number = number.saturating_add(1);
        }
        if self.row(number.wrapping_sub(1)).is_none() {
            // Earlier lines are in volumes.
            return Some(LinePlace::NOWHERE);
        }
        let near = (0..number).rev().take(ROWS_NEAR);
        near.map_while(|number| self.row(number)).zip((0..number).rev()).find_map(
            |((row, _), number)| {
                if row.credit == account {
                    Some(LinePlace::credit(number))
                } else {
                    (row.debit == account).then_some(LinePlace::debit(number))
                }
            },
        )
    }

    /// The log position of the first row in memory at or after a log time, and whether any rows
    /// precede it.
    pub(crate) fn place_at(&self, at: Time) -> Option<((u64, u16), bool)> {
        let (number, chunk) = self.first_at(|row| row.at >= at)?;
        let inside = usize::try_from(number.checked_sub(chunk.first_row)?).ok()?;
        let row = chunk.rows.get(inside)?;
        Some(((row.index, row.position), self.row(number.wrapping_sub(1)).is_some()))
    }

    /// The number and chunk of the first row for which `is_after` is true. The predicate must be
    /// monotonic.
    fn first_at(&self, is_after: impl Fn(&Row) -> bool) -> Option<(u64, &Chunk)> {
        let chunks = self.frozen.iter().map(Arc::as_ref).chain([&self.open]);
        chunks.into_iter().find_map(|chunk| {
            let inside = chunk.rows.partition_point(|row| !is_after(row));
            let number = chunk.first_row.saturating_add(u64::try_from(inside).ok()?);
            (inside < chunk.rows.len()).then_some((number, chunk))
        })
    }

    pub(crate) fn next_row(&self) -> u64 {
        let rows = u64::try_from(self.open.rows.len()).expect("a length fits");
        self.open.first_row.saturating_add(rows)
    }

    pub(crate) fn digest(&self) -> u128 {
        self.chunks().fold(0, |sum: u128, chunk| sum.wrapping_add(chunk.digest))
    }

    #[inline]
    pub(crate) fn keep_outcome(&mut self, scoped: ScopedKey, kept: KeptOutcome) {
        let row = OutcomeRow::new(scoped, kept);
        self.open.count(kept.at, row.digest());
        self.open.outcomes.insert(row);
    }

    pub(crate) fn keep_hold(&mut self, at: Time, hold: Hold) {
        self.open.count(at, cold_part(ColdName::Hold(hold.id), ColdValue::Hold(hold)));
        self.open.holds.insert(hold.id, hold);
    }

    pub(crate) fn keep_order(&mut self, at: Time, order: Order) {
        self.open.count(at, order_part(&order));
        self.open.value_bytes = self.open.value_bytes.saturating_add(order.body.len());
        self.open.orders.put(order);
    }

    pub(crate) fn keep_reversal(&mut self, at: Time, transfer: TransferId, by: TransferId) {
        self.open.count(at, cold_part(ColdName::Reversal(transfer), ColdValue::Reversal(by)));
        self.open.reversals.insert(transfer, by);
    }

    pub(crate) fn keep_event(&mut self, key: EventKey, event: Event) {
        self.open.count(event.at, event_part(&key, &event));
        self.open.value_bytes = self.open.value_bytes.saturating_add(event.what.len());
        self.open.events.insert(key.account, key.place, Some(event));
    }

    pub(crate) fn keep_event_reference(&mut self, at: Time, key: EventKey) {
        self.open.count(at, event_reference_part(&key));
        self.open.events.insert(key.account, key.place, None);
    }

    /// An account's events in memory after a place, oldest first.
    pub(crate) fn events(
        &self,
        account: AccountId,
        after: EventPlace,
    ) -> impl Iterator<Item = (EventPlace, Option<&Event>)> {
        let [first, last] = [after, EventPlace { index: u64::MAX, number: u32::MAX }]
            .map(|place| EventKey { account, place });
        self.events_in(first..=last).filter(move |(place, _)| *place != after)
    }

    /// The events in a range of one account's keys, oldest first.
    pub(crate) fn events_in(
        &self,
        keys: RangeInclusive<EventKey>,
    ) -> impl DoubleEndedIterator<Item = (EventPlace, Option<&Event>)> {
        let (first, last) = keys.into_inner();
        let chunks = self.frozen.iter().map(Arc::as_ref).chain([&self.open]);
        chunks
            .flat_map(move |chunk| chunk.events.range(first.account, first.place, last.place))
            .map(|(place, event)| (place, event.as_ref()))
    }

    pub(crate) fn keep_child(&mut self, now: Time, key: (Parent, Sequence), value: &[u8]) {
        self.count_child(now, key, value.len(), value_hash(value));
        self.open.children.insert(key.0, key.1, value.into());
    }

    pub(crate) fn keep_shared_child(
        &mut self,
        now: Time,
        key: (Parent, Sequence),
        SharedValue { bytes, hash }: &SharedValue,
    ) {
        self.count_child(now, key, bytes.len(), *hash);
        self.open.children.insert(key.0, key.1, SmallBytes::Shared(Arc::clone(bytes)));
    }

    #[inline(always)]
    fn count_child(&mut self, now: Time, key: (Parent, Sequence), len: usize, hash: u64) {
        self.open.count(now, child_part(key.0, key.1, hash));
        self.open.value_bytes = self.open.value_bytes.saturating_add(len);
    }

    pub(crate) fn newest_child(&self, parent: Parent) -> Option<&[u8]> {
        self.chunks().find_map(|chunk| chunk.children.last(&parent).map(|value| &**value))
    }

    pub(crate) fn children(&self, scan: &ChildScan) -> Vec<Child> {
        let (mut found, limit) = (Vec::new(), usize::from(scan.limit));
        for chunk in self.chunks() {
            let range = chunk.children.range(scan.parent, scan.after, scan.before);
            let range = range.filter(|(sequence, _)| ![scan.after, scan.before].contains(sequence));
            let all = range.map(|(sequence, value)| Child { sequence, value: value.to_shared() });
            match scan.direction {
                Direction::OldestFirst => scan.merge(&mut found, all.take(limit)),
                Direction::NewestFirst => scan.merge(&mut found, all.rev().take(limit)),
            }
        }
        found
    }

    pub(crate) fn keep_incoming(&mut self, transfer: TransferId, incoming: Incoming) {
        self.open.count(incoming.at, incoming_part(&transfer, &incoming));
        self.open.incoming.insert(transfer, incoming);
    }

    #[inline(always)]
    pub(crate) fn keep_row(&mut self, mut row: Row, links: Links, has_references: bool) {
        if !has_references {
            self.open.whole_rows = self.open.rows.len().saturating_add(1);
        }
        let debit = if has_references && is_pass_through(row.debit) {
            posting_reference_part(&row.key(false))
        } else {
            posting_part(&row.debit_posting(links))
        };
        let credit = if has_references && is_pass_through(row.credit) {
            posting_reference_part(&row.key(true))
        } else {
            posting_part(&row.credit_posting(links))
        };
        self.open.count(row.at, debit.wrapping_add(credit));
        for side in [row.debit, row.credit] {
            self.lines = self.lines.wrapping_add(u64::from(!AccountKind::reserves(side)));
        }
        if let Some(transfer) = links.reverses {
            self.open.reverses.insert((row.index, row.position), transfer);
        }
        if let Some(remote) = links.remote {
            self.open.remotes.push(remote);
            let number = u32::try_from(self.open.remotes.len());
            row.remote = NonZeroU32::new(number.expect("a chunk is far below 2^32 rows"));
        }
        self.open.rows.push(row);
    }

    /// Adds a multi-leg journal's extra record to the digest and the counts.
    pub(crate) fn keep_legs(&mut self, at: Time, name: ColdName, value: ColdValue) {
        self.open.count(at, cold_part(name, value));
        self.open.multi_leg_journals = self.open.multi_leg_journals.saturating_add(1);
    }

    /// Freezes the open chunk, and returns the chunks for the next volume.
    pub(crate) fn freeze(&mut self) -> Vec<Arc<Chunk>> {
        // The next one will hold about as much as this one.
        let outcomes = self.open.outcomes.rows.len();
        let next = Chunk::new(self.open.number.saturating_add(1), self.next_row(), outcomes);
        let full = std::mem::replace(&mut self.open, next);
        if !full.is_empty() {
            self.frozen.push_back(Arc::new(full));
        }
        self.frozen.iter().cloned().collect()
    }

    /// Drops the frozen chunks up to `number`, and returns their contribution to the digest.
    pub(crate) fn evict(&mut self, number: u64) -> u128 {
        let mut digest = 0_u128;
        while let Some(chunk) = self.frozen.front().filter(|chunk| chunk.number <= number) {
            digest = digest.wrapping_add(chunk.digest);
            self.frozen.pop_front();
        }
        digest
    }

    /// Removes the records that are past retention, and returns their contribution to the digest.
    /// An image that is being written is not affected.
    pub(crate) fn forget(&mut self, retention: &Retention) -> u128 {
        let mut digest = self.open.forget(retention);
        for chunk in self.frozen.iter_mut().filter(|chunk| chunk.has_forgotten(retention)) {
            digest = digest.wrapping_add(Arc::make_mut(chunk).forget(retention));
        }
        digest
    }

    pub(crate) fn bytes(&self) -> HistoryBytes {
        let frozen: usize = self.frozen.iter().map(|chunk| chunk.bytes()).sum();
        HistoryBytes { open: self.open.bytes() as u64, frozen: frozen as u64 }
    }

    pub(crate) fn oldest(&self) -> Option<Time> {
        self.chunks().filter_map(|chunk| chunk.times).map(|(first, _)| first).min()
    }

    pub(crate) const fn open_number(&self) -> u64 {
        self.open.number
    }

    /// Continues the chunk numbering of an image.
    pub(crate) fn begin_at(&mut self, number: u64) {
        self.open.number = number;
    }

    /// Newest first.
    fn chunks(&self) -> impl Iterator<Item = &Chunk> {
        std::iter::once(&self.open).chain(self.frozen.iter().rev().map(Arc::as_ref))
    }
}
