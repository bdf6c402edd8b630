//! The open orders in memory, with indexes by deadline and by the accounts that must stay open for
//! them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use hashbrown::hash_map::Entry;
use hashbrown::{HashMap, HashSet};

use crate::accounts::account::Account;
use crate::accounts::buckets::Unsettled;
use crate::collections::index::Place;
use crate::collections::prefetch::{Depth, prefetch_start};
use crate::collections::table::{Page, Record, Table};
use crate::hash::{self, Fixed};
use crate::history::children::SharedValue;
use crate::model::account_kind::AccountKind;
use crate::model::amount::{Amount, Currency};
use crate::model::id::{AccountId, OrderId, TenantId, Time};
use crate::orders::order::Order;
use crate::orders::product::{FundedPayment, Links, NoProducts, Products, RefundWatch};
use crate::protocol::message::privacy::KeyId;

/// An order with its cached digest contribution, so that a change need not rehash the old state.
#[derive(Clone, Debug)]
pub(crate) struct StoredOrder {
    pub(crate) order: Order,
    part: u64,
}

impl Record for StoredOrder {
    type Id = OrderId;

    fn id(&self) -> OrderId {
        self.order.id
    }
}

/// An envelope's encrypted annotation as it is stored, and the id of its key. The key itself may be erased at any time.
#[derive(Debug)]
pub(crate) struct Greeting {
    pub(crate) value: SharedValue,
    pub(crate) key: KeyId,
}

/// An account that orders may still pay, with those orders' tenant and kind.
type Awaited = (AccountId, TenantId, AccountKind);

/// The number and total balance of the orders for each such account. It takes memory per account,
/// not per order.
type Counts = HashMap<Awaited, Unsettled, Fixed>;

/// The open orders. All indexes are derived from the table.
#[derive(Debug)]
pub(crate) struct Orders {
    open: Table<StoredOrder>,
    by_deadline: BTreeSet<(Time, OrderId)>,
    linked: Linked,
    /// The orders that hold unclaimed money, so that listing them scans no others.
    unclaimed: BTreeSet<OrderId>,
    /// The webhook endpoints, for the same reason. They never end or become dormant.
    endpoints: BTreeSet<OrderId>,
    /// The orders that may become dormant, by deadline.
    idle: BTreeSet<(Time, OrderId)>,
    /// The orders that stay awake for pending requests, with the number of those. Derived from the
    /// channels.
    pinned: HashMap<OrderId, u32, Fixed>,
    /// A cache of the orders known to have no annotation, which saves volume lookups. It may differ
    /// between replicas.
    unannotated: HashSet<OrderId, Fixed>,
    /// A cache for the claims of open envelopes. It may differ between replicas too.
    greetings: HashMap<OrderId, Greeting, Fixed>,
    products: &'static dyn Products,
    digest: u128,
    /// Total balances in minor units, summed from the orders independently of the postings.
    balances: Balances,
}

/// The indexes over the open orders' [`Links`].
#[derive(Debug, Default, PartialEq)]
struct Linked {
    awaited: Counts,
    watching: BTreeSet<(RefundWatch, OrderId)>,
    grouped: BTreeSet<(u128, OrderId)>,
    funding: BTreeSet<(FundedPayment, OrderId)>,
    followed: HashSet<AccountId, Fixed>,
    /// Spares the other accounts the hash from which a record's id derives.
    with_record: HashSet<AccountId, Fixed>,
}

impl Linked {
    /// Replaces the entries of one order.
    fn update(&mut self, products: &dyn Products, before: Option<&Order>, after: Option<&Order>) {
        let Some(order) = before.or(after) else { return };
        let Some(product) = products.of(order.id) else { return };
        let [old, new] =
            [before, after].map(|it| it.map_or_else(Links::default, |it| product.links(it)));
        let awaited = |(account, it): (_, &Order)| ((account, it.tenant, it.kind()), it.balance);
        change(
            &mut self.awaited,
            old.awaits.zip(before).map(awaited),
            new.awaits.zip(after).map(awaited),
        );
        if let Some(watch) = old.watches {
            self.watching.remove(&(watch, order.id));
        }
        if old.group != new.group {
            if let Some(name) = old.group {
                self.grouped.remove(&(name, order.id));
            }
            self.grouped.extend(new.group.map(|name| (name, order.id)));
        }
        if old.record_of != new.record_of {
            if let Some(account) = old.record_of {
                self.with_record.remove(&account);
            }
            self.with_record.extend(new.record_of);
        }
        if let Some(payment) = old.funds {
            self.funding.remove(&(payment, order.id));
        }
        if let Some(payment) = new.funds {
            self.funding.insert((payment, order.id));
        }
        if let Some(account) = old.follows {
            self.followed.remove(&account);
        }
        self.watching.extend(new.watches.map(|watch| (watch, order.id)));
        self.followed.extend(new.follows);
    }
}

type Balances = BTreeMap<(Currency, AccountKind), i128>;

/// Adds or subtracts an order's balance and receivables.
fn count_balance(balances: &mut Balances, order: &Order, count: fn(i128, i128) -> i128) {
    order.count_debt(balances, count);
    if order.balance > 0 {
        let sum = balances.entry((order.currency, order.kind())).or_default();
        *sum = count(*sum, order.balance.into());
    }
}

impl Orders {
    pub(crate) fn new() -> Self {
        Self {
            open: Table::new(),
            by_deadline: BTreeSet::new(),
            linked: Linked::default(),
            unclaimed: BTreeSet::new(),
            endpoints: BTreeSet::new(),
            idle: BTreeSet::new(),
            pinned: HashMap::default(),
            unannotated: HashSet::default(),
            greetings: HashMap::default(),
            products: &NoProducts,
            digest: 0,
            balances: Balances::new(),
        }
    }

    pub(crate) fn set_products(&mut self, products: &'static dyn Products) {
        self.products = products;
        self.linked = self.link_all();
        self.idle = self.all_idle();
    }

    fn all_idle(&self) -> BTreeSet<(Time, OrderId)> {
        self.values().filter(|order| self.is_idle(order)).map(idle_key).collect()
    }

    fn is_idle(&self, order: &Order) -> bool {
        let product = self.products.of(order.id);
        product.filter(|product| order.balance == 0 && product.may_sleep(order)).is_some_and(
            |product| {
                let Links { awaits, follows, group, watches, .. } = product.links(order);
                (awaits.is_none() || product.of_account().is_some())
                    && follows.is_none()
                    && group.is_none()
                    && !self.pinned.contains_key(&order.id)
                    && watches.is_none_or(|it| !it.is_pending && !self.open.contains(&it.of))
            },
        )
    }

    /// Keeps an order awake until [`Self::unpin`].
    pub(crate) fn pin(&mut self, id: OrderId) {
        let pins = self.pinned.entry(id).or_default();
        *pins = pins.saturating_add(1);
        if let Some(key) = self.get(&id).map(idle_key) {
            self.idle.remove(&key);
        }
    }

    pub(crate) fn unpin(&mut self, id: OrderId) {
        if let Some(pins) = self.pinned.remove(&id).filter(|pins| *pins > 1) {
            self.pinned.insert(id, pins.saturating_sub(1));
        }
        self.idle.extend(self.get(&id).filter(|order| self.is_idle(order)).map(idle_key));
    }

    pub(crate) fn is_known_unannotated(&self, id: &OrderId) -> bool {
        self.unannotated.contains(id)
    }

    /// Caches whether an order has an annotation, while the order is in memory.
    pub(crate) fn note_annotated(&mut self, id: OrderId, is_annotated: bool) {
        if is_annotated {
            self.unannotated.remove(&id);
        } else if self.open.contains(&id) {
            self.unannotated.insert(id);
        }
    }

    #[inline]
    pub(crate) fn greeting(&self, id: &OrderId) -> Option<&Greeting> {
        self.greetings.get(id)
    }

    /// Caches an envelope's greeting while it is open.
    pub(crate) fn note_greeting(&mut self, id: OrderId, greeting: Greeting) {
        if self.open.contains(&id) {
            self.greetings.insert(id, greeting);
        }
    }

    /// Updates which watchers may sleep, after the watched order has entered or left memory.
    fn review_watchers(&mut self, of: OrderId) {
        let first = RefundWatch { of, to: AccountId::from_u128(0), is_pending: false };
        let later = self.linked.watching.range((first, OrderId::from_u128(0))..);
        for (_, id) in later.take_while(|(watch, _)| watch.of == of) {
            let Some(StoredOrder { order, .. }) = self.open.get(id) else { continue };
            if self.is_idle(order) {
                self.idle.insert(idle_key(order));
            } else {
                self.idle.remove(&idle_key(order));
            }
        }
    }

    /// An order that may become dormant, and is not due by a time.
    pub(crate) fn idle_beyond(&self, time: Time) -> Option<&Order> {
        self.idle.last().filter(|(due, _)| *due > time).and_then(|(_, id)| self.get(id))
    }

    pub(crate) const fn len(&self) -> usize {
        self.open.len()
    }

    fn link_all(&self) -> Linked {
        let mut linked = Linked::default();
        self.values().for_each(|order| linked.update(self.products, None, Some(order)));
        linked
    }

    #[inline]
    pub(crate) fn is_followed(&self, account: &AccountId) -> bool {
        self.linked.followed.contains(account)
    }

    #[inline]
    pub(crate) fn has_record(&self, account: &AccountId) -> bool {
        self.linked.with_record.contains(account)
    }

    /// The accounts that have a record, in an order that differs between replicas.
    pub(crate) fn with_records(&self) -> impl Iterator<Item = AccountId> {
        self.linked.with_record.iter().copied()
    }

    pub(crate) fn is_any_followed(&self) -> bool {
        !self.linked.followed.is_empty()
    }

    pub(crate) fn group(&self, name: u128) -> impl Iterator<Item = &Order> {
        let all = (name, OrderId::from_u128(0))..=(name, OrderId::from_u128(u128::MAX));
        self.linked.grouped.range(all).filter_map(|(_, id)| self.get(id))
    }

    #[inline]
    pub(crate) fn is_funding(&self, payment: FundedPayment) -> bool {
        let funding = &self.linked.funding;
        let all = (payment, OrderId::from_u128(0))..=(payment, OrderId::from_u128(u128::MAX));
        !funding.is_empty() && funding.range(all).next().is_some()
    }

    /// The order that is notified when order `of` refunds account `to`.
    pub(crate) fn watcher(&self, of: OrderId, to: AccountId) -> Option<OrderId> {
        let first = (RefundWatch { of, to, is_pending: false }, OrderId::from_u128(0));
        let (watch, id) = self.linked.watching.range(first..).next()?;
        (watch.of == of && watch.to == to).then_some(*id)
    }

    /// Whether open orders of a kind may still pay an account.
    pub(crate) fn await_account(&self, account: &Account, kind: AccountKind) -> bool {
        // Unclaimed funds belong to the operator's tenant.
        let is_own = kind == AccountKind::Unclaimed;
        let tenant = if is_own { TenantId(0) } else { account.tenant };
        self.linked.awaited.contains_key(&(account.id, tenant, kind))
    }

    pub(crate) fn unsettled(&self, awaited: &Awaited) -> Unsettled {
        self.linked.awaited.get(awaited).copied().unwrap_or_default()
    }

    pub(crate) fn get(&self, id: &OrderId) -> Option<&Order> {
        self.open.get(id).map(|kept| &kept.order)
    }

    #[inline(always)]
    pub(crate) fn prefetch(&self, id: Place, depth: Depth) {
        self.open.prefetch(id, depth);
        if depth == Depth::Behind
            && let Some(kept) = self.open.likely_row(id).and_then(|row| self.open.in_row(row))
        {
            prefetch_start(&kept.order.body);
        }
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &Order> {
        self.open.values().map(|kept| &kept.order)
    }

    /// The orders' total balance by currency and kind, in minor units.
    pub(crate) const fn balances(&self) -> &Balances {
        &self.balances
    }

    pub(crate) fn unclaimed(&self, after: OrderId) -> impl Iterator<Item = &Order> {
        let ids = self.unclaimed.range((Bound::Excluded(after), Bound::Unbounded));
        ids.filter_map(|id| self.get(id))
    }

    pub(crate) fn endpoints(&self, after: Option<OrderId>) -> impl Iterator<Item = &Order> {
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.endpoints.range((start, Bound::Unbounded)).filter_map(|id| self.get(id))
    }

    pub(crate) fn image(&mut self) -> Vec<Arc<Page<StoredOrder>>> {
        self.open.image()
    }

    pub(crate) fn put(&mut self, order: Order) {
        let (id, len, is_idle) = (order.id, self.len(), self.is_idle(&order));
        let Self { open, idle, by_deadline, linked, unclaimed, products, digest, balances, .. } =
            self;
        count_balance(balances, &order, i128::saturating_add);
        if order.id.kind() == Some(AccountKind::Unclaimed) {
            unclaimed.insert(order.id);
        }
        open.change(order.id, |before| {
            linked.update(*products, before.map(|before| &before.order), Some(&order));
            if let Some(before) = before {
                idle.remove(&idle_key(&before.order));
                count_balance(balances, &before.order, i128::saturating_sub);
                *digest = digest.wrapping_sub(before.part.into());
                if let Some(due) = before.order.due.filter(|due| Some(*due) != order.due) {
                    by_deadline.remove(&(due, order.id));
                }
            }
            if before.is_none_or(|before| before.order.due != order.due) {
                by_deadline.extend(order.due.map(|due| (due, order.id)));
            }
            idle.extend(is_idle.then(|| idle_key(&order)));
            let part = hash::word(&order);
            *digest = digest.wrapping_add(part.into());
            StoredOrder { order, part }
        });
        if self.len() > len {
            self.review_watchers(id);
            if id.kind() == Some(AccountKind::Endpoint) {
                self.endpoints.insert(id);
            }
        }
    }

    /// Lowers an order's balance in place. The order must have no links, and keep some money.
    pub(crate) fn pay_out(&mut self, id: &OrderId, amount: Amount, body: Arc<[u8]>) {
        let Some(StoredOrder { order, part }) = self.open.get_mut(id) else { return };
        (order.balance, order.body) = (order.balance.saturating_sub(amount.minor()), body);
        let sum = self.balances.entry((order.currency, order.kind())).or_default();
        *sum = sum.saturating_sub(amount.minor().into());
        let before = std::mem::replace(part, hash::word(order));
        self.digest = self.digest.wrapping_sub(before.into()).wrapping_add((*part).into());
    }

    /// Removes an order that ends or becomes dormant.
    pub(crate) fn remove(&mut self, id: &OrderId) {
        if let Some(StoredOrder { order, part }) = self.open.remove(id) {
            count_balance(&mut self.balances, &order, i128::saturating_sub);
            self.unclaimed.remove(id);
            self.unannotated.remove(id);
            if !self.greetings.is_empty() {
                self.greetings.remove(id);
            }
            self.digest = self.digest.wrapping_sub(part.into());
            self.linked.update(self.products, Some(&order), None);
            self.idle.remove(&idle_key(&order));
            self.review_watchers(*id);
            if let Some(due) = order.due {
                self.by_deadline.remove(&(due, order.id));
            }
        }
    }

    /// The due order with the earliest deadline.
    pub(crate) fn first_due(&self, now: Time) -> Option<OrderId> {
        let (deadline, id) = self.by_deadline.first()?;
        (*deadline <= now).then_some(*id)
    }

    pub(crate) fn has_more_due(&self, count: usize, now: Time) -> bool {
        self.by_deadline.iter().take_while(|(due, _)| *due <= now).nth(count).is_some()
    }

    /// The next entry of the deadline index.
    pub(crate) fn next_after(&self, last: (Time, OrderId)) -> Option<(Time, OrderId)> {
        self.by_deadline.range((Bound::Excluded(last), Bound::Unbounded)).next().copied()
    }

    pub(crate) fn next_deadline(&self) -> Option<Time> {
        self.by_deadline.first().map(|(deadline, _)| *deadline)
    }

    /// Whether the deadline index matches the orders.
    pub(crate) fn is_in_order(&self) -> bool {
        let mut deadlines = 0_usize;
        let is_there = self.values().filter_map(|order| Some((order.due?, order.id))).all(|due| {
            deadlines = deadlines.saturating_add(1);
            self.by_deadline.contains(&due)
        });
        is_there && deadlines == self.by_deadline.len()
    }

    /// Whether the link and idle indexes match the orders.
    pub(crate) fn are_counted(&self) -> bool {
        self.linked == self.link_all() && self.idle == self.all_idle()
    }

    pub(crate) const fn digest(&self) -> u128 {
        self.digest
    }
}

fn idle_key(order: &Order) -> (Time, OrderId) {
    (order.due.unwrap_or(Time(u64::MAX)), order.id)
}

/// Moves an order's count and balance from one awaited account to another.
fn change(counts: &mut Counts, before: Option<(Awaited, u64)>, after: Option<(Awaited, u64)>) {
    if before == after {
        return;
    }
    if let Some((before, had)) = before
        && let Entry::Occupied(mut entry) = counts.entry(before)
    {
        let Unsettled { orders, balance } = entry.get_mut();
        (*orders, *balance) = (orders.saturating_sub(1), balance.saturating_sub(had.into()));
        if *orders == 0 {
            entry.remove();
        }
    }
    if let Some((after, has)) = after {
        let Unsettled { orders, balance } = counts.entry(after).or_default();
        (*orders, *balance) = (orders.saturating_add(1), balance.saturating_add(has.into()));
    }
}
