//! Dormant orders: open orders that wait on disk.
//!
//! A settled charge can be refunded for a year, and nearly never is. An order that its product
//! [allows to sleep](crate::Product::may_sleep), and that is not due soon, becomes a child record
//! at the end of an entry. It is woken at the start of an entry that names it or has a message for
//! it, and at its deadline. The rest of the ledger sees an ordinary open order.
//!
//! Invariants:
//! - An order is dormant exactly if its newest [`Family::DORMANT`] child is not empty.
//! - A dormant order has no money, so control accounts are still audited from memory.
//! - An order that watches another order's refunds is awake while the watched order is. If it slept
//!   before the watched order was created, the first entry that names the watched order wakes it.
//! - An order is awake while its transfer to another shard, or a request that it must answer, is
//!   pending.

mod deadlines;

use std::collections::BTreeSet;

use bincode::{Decode, Encode};
use strum::IntoEnumIterator as _;

use self::deadlines::Deadline;
pub(crate) use self::deadlines::Deadlines;
use crate::codec;
use crate::feature::Feature;
use crate::history::cold::{ColdName, Corrupt};
use crate::history::fetched::Fetched;
use crate::ledger::{Ledger, TIMERS_PER_BATCH_MAX};
use crate::model::account_kind::AccountKind;
use crate::model::id::TenantId;
use crate::model::id::{AccountId, OrderId, Time};
use crate::model::order_kind::SubKind;
use crate::model::posting::JournalKind;
use crate::orders::order::Order;
use crate::orders::product::Input;
use crate::orders::product::Product;
use crate::protocol::batch::{Batch, Command};
use crate::protocol::child::{Family, Parent};
use crate::protocol::message::Message;
use crate::query::lists::LiveEntry;
use crate::treasury::lending::Waiter;

/// An order stays awake if it is due within 30 seconds. An order that waits a minute for a full
/// channel can therefore sleep.
const AWAKE_MS: u64 = 30 * 1_000;

/// A request or a deadline usually leaves at most two orders idle: a charge and its watcher.
const SLEEPS_PER_STEP: usize = 2;

impl OrderId {
    /// The parent of the order's dormant versions.
    #[must_use]
    pub const fn dormant(self) -> Parent {
        Parent { family: Family::DORMANT, owner: self.to_u128() }
    }

    /// The parent under which a second copy of this order's refund watcher is stored, so that a
    /// refund can fetch the watcher in one round.
    const fn dormant_watcher(self) -> Parent {
        Parent { family: Family::WATCHERS, owner: self.to_u128() }
    }

    /// Whether this may be a service order's charge, which is created after the payment that
    /// watches it. A few other charges have such an id by chance, which costs them one read.
    fn may_be_younger_than_watcher(self) -> bool {
        let maker = Self::of_kind(SubKind::ServiceOrder.into(), self.to_u128(), self.slot());
        self == Self::new(AccountKind::Charge, maker.to_u128(), self.slot())
    }
}

#[derive(Encode, Decode)]
struct DormantOrder {
    order: Order,
    /// Its entry in a list, if it has left memory too.
    listed: Option<LiveEntry>,
}

impl DormantOrder {
    fn read(value: &[u8]) -> Result<Option<Self>, Corrupt> {
        let dormant = (!value.is_empty()).then(|| codec::get_cold(value)).transpose();
        dormant.map_err(|error| Corrupt::new("dormant order", error.to_string()))
    }
}

impl Order {
    /// Decodes a child of [`OrderId::dormant`]. `None` if it marks that the order was woken.
    pub fn from_dormant(value: &[u8]) -> Result<Option<Self>, Corrupt> {
        Ok(DormantOrder::read(value)?.map(|dormant| dormant.order))
    }
}

impl Ledger {
    /// The numbers of open orders in memory and of dormant ones.
    #[must_use]
    pub fn open_orders(&self) -> (u64, u64) {
        (u64::try_from(self.orders.len()).unwrap_or(u64::MAX), self.dormant_orders)
    }

    /// Asks for everything that [`Self::wake_orders`] reads.
    pub(crate) fn missing_dormant(&self, batch: &Batch, ask: &mut impl FnMut(ColdName)) {
        for parent in
            self.named_dormant_orders(batch).into_iter().chain(self.due_dormant_orders(batch))
        {
            self.missing_newest(parent, ask);
        }
    }

    /// Wakes a bounded number of due orders, and those that a batch names. Returns the deadlines of the
    /// latter, which stay filed.
    pub(crate) fn wake_orders(
        &mut self,
        batch: &Batch,
        budget: usize,
        fetched: &Fetched,
    ) -> BTreeSet<Deadline> {
        let named = self.named_dormant_orders(batch);
        self.wake_due(budget, fetched);
        named.into_iter().filter_map(|parent| self.wake_at(parent, fetched)).collect()
    }

    /// The parents to look under for dormant orders that a batch can reach.
    fn named_dormant_orders(&self, batch: &Batch) -> Vec<Parent> {
        let mut parents = Vec::new();
        if self.dormant_orders == 0 {
            return parents;
        }
        let mut name = |id: AccountId| {
            let Some(id) = OrderId::credited_by(id) else { return };
            if self.orders.get(&id).is_none() {
                parents.extend([id.dormant(), id.dormant_watcher()]);
            } else if id.may_be_younger_than_watcher() {
                parents.push(id.dormant_watcher());
            }
        };
        self.orders_of_closing_accounts(batch).for_each(|id| name(id.payee()));
        self.mailbox.front().for_each(|message| name(message.to.payee()));
        for waiter in self.lending.answered_in(batch) {
            name(waiter.line().payee());
            if let Waiter::Request(request) = waiter
                && let Command::Act { order, action } = request.command.bare()
                && let Some(product) = self.products.of(*order)
            {
                self.name_reached(product, request.tenant, Input::Action(action), &mut name);
            }
        }
        for request in batch.requests() {
            let command = request.command.bare();
            if let Command::Transfer { credit, .. } = command {
                name(*credit);
            } else if let Command::Deliver { message: Some((_, Message::Pay(paid))), .. } = command
            {
                name(if paid.kind == JournalKind::Refund { paid.debit } else { paid.credit });
            } else if let Command::Deliver { message: Some((_, Message::Order(sent))), .. } =
                command
            {
                name(sent.to.payee());
            } else if let Command::Defer(deferred) = command {
                name(deferred.payer);
            } else if let Command::Make { order, terms, .. } = command {
                name(order.payee());
                if let Some(product) = self.products.of(*order) {
                    self.name_reached(product, request.tenant, Input::Terms(terms), &mut name);
                }
            } else if let Command::Act { order, action } = command {
                name(order.payee());
                if let Some(product) = self.products.of(*order) {
                    self.name_reached(product, request.tenant, Input::Action(action), &mut name);
                }
            }
        }
        parents
    }

    /// The orders that may block an account which this entry tries to close.
    fn orders_of_closing_accounts(&self, batch: &Batch) -> impl Iterator<Item = OrderId> {
        let closed_by = move |order, input: &[u8]| self.products.of(order)?.closes(input);
        let messages = self
            .mailbox
            .front()
            .filter_map(move |it| Some((it.tenant, closed_by(it.to, &it.bytes)?)));
        let requests = batch.requests().iter().filter_map(move |request| {
            if let Command::Act { order, action } = request.command.bare() {
                return Some((request.tenant, closed_by(*order, action)?));
            }
            let Command::Close { account } = request.command.bare() else { return None };
            Some((request.tenant, *account))
        });
        messages.chain(requests).flat_map(move |(tenant, account)| {
            let finder = move |kind: SubKind| self.products.product(kind.into())?.of_account();
            let finders = SubKind::iter().filter_map(finder);
            finders.flat_map(move |find| find(&self.directory, tenant, account))
        })
    }

    fn name_reached(
        &self,
        product: &dyn Product,
        tenant: TenantId,
        input: Input<'_>,
        name: &mut impl FnMut(AccountId),
    ) {
        product.recipients(input, name);
        product
            .consults(tenant, input, self.present())
            .into_iter()
            .map(OrderId::payee)
            .for_each(name);
    }

    fn read_dormant(&self, parent: Parent, fetched: &Fetched) -> Option<DormantOrder> {
        DormantOrder::read(self.newest_child(parent, fetched)?).expect("the ledger wrote it")
    }

    /// Wakes the order under a parent, if there is one, and returns its deadline.
    fn wake_at(&mut self, parent: Parent, fetched: &Fetched) -> Option<Deadline> {
        let dormant = self.read_dormant(parent, fetched)?;
        let deadline = dormant.order.due.zip(Some(dormant.order.id));
        self.wake(dormant);
        deadline
    }

    fn wake(&mut self, DormantOrder { order, listed }: DormantOrder) {
        self.write_dormant(&order, &[]);
        self.dormant_orders = self.dormant_orders.saturating_sub(1);
        self.count_dormant_debt(&order, i128::saturating_sub);
        // An order created by another order may have taken the id of this empty one.
        if self.orders.get(&order.id).is_none() {
            self.orders.put(order);
            if let Some(entry) = listed {
                self.live_index.insert(entry);
            }
        }
    }

    /// Makes a bounded number of idle orders dormant, and returns how many. After an upgrade, this
    /// is also how the orders of feature level 1 leave memory.
    pub(crate) fn sleep_orders(&mut self, steps: usize, filed: &BTreeSet<Deadline>) -> u16 {
        let mut slept = 0_u16;
        for _ in 0..steps.saturating_add(TIMERS_PER_BATCH_MAX).saturating_mul(SLEEPS_PER_STEP) {
            let Some(order) = self.next_to_sleep().cloned() else { break };
            self.orders.remove(&order.id);
            let dormant =
                DormantOrder { listed: self.store_live_entry(&order), order: order.clone() };
            self.write_dormant(&order, &encode(&dormant));
            self.dormant_orders = self.dormant_orders.saturating_add(1);
            self.count_dormant_debt(&order, i128::saturating_add);
            if let Some(deadline) = order.due.zip(Some(order.id)).filter(|it| !filed.contains(it)) {
                self.file_deadline(deadline);
            }
            slept = slept.saturating_add(1);
        }
        slept
    }

    fn next_to_sleep(&self) -> Option<&Order> {
        let order = self.orders.idle_beyond(self.now.plus_ms(AWAKE_MS))?;
        (self.has(Feature::DormantOrders) && !self.is_migrating()).then_some(order)
    }

    fn write_dormant(&mut self, order: &Order, value: &[u8]) {
        self.add_child(order.id.dormant(), value);
        if let Some(watch) = self.products.of(order.id).and_then(|it| it.links(order).watches) {
            self.add_child(watch.of.dormant_watcher(), value);
        }
    }

    /// The next time at which an order must be made dormant or woken.
    pub(crate) fn next_dormancy_timer(&self) -> Option<Time> {
        self.next_to_sleep().map(|_| self.now).or_else(|| self.deadlines.first_period())
    }
}

fn encode(record: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(256);
    codec::put_cold(record, &mut bytes);
    bytes
}
