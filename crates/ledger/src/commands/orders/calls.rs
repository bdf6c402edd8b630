//! The commands that create an order and act on it.

use crate::account::AccountKind;
use crate::amount::Currency;
use crate::batch::{Command, Request};
use crate::commands::dispatch::Dispatch;
use crate::fetched::Fetched;
use crate::id::{OrderId, TenantId};
use crate::ledger::Ledger;
use crate::order::Order;
use crate::product::{Products, Trigger};
use crate::rejection::Rejection;
use crate::step::{Effect, Step};

impl Ledger {
    /// Sets the products whose orders this ledger keeps.
    #[must_use]
    pub fn with_products(mut self, products: &'static dyn Products) -> Self {
        self.products = products;
        self.orders.set_products(products);
        self
    }

    /// An order, if memory has it: an open one always, an ended one until it is in a volume.
    #[must_use]
    pub fn order(&self, id: &OrderId) -> Option<&Order> {
        self.orders.get(id).or_else(|| self.recent.order(id))
    }

    /// An order from memory or a volume, unless its retention is over.
    fn any_order<'a>(&'a self, id: &OrderId, fetched: &'a Fetched) -> Option<&'a Order> {
        let is_known =
            |order: &&Order| order.ended_at.is_some_and(|at| !self.retention.forgets(at));
        self.order(id).or_else(|| fetched.order(id).filter(is_known))
    }

    pub(crate) fn make_order(
        &mut self,
        tenant: TenantId,
        (id, currency): (OrderId, Currency),
        (terms, chance): (&[u8], &[u8; 32]),
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        let is_products = id.kind().is_some_and(|kind| kind != AccountKind::Unclaimed);
        if !is_products || !self.is_here(&id.payee()) {
            return Err(Rejection::InvalidCommand);
        }
        let terms = self.terms_in_force(id, terms);
        if let Some(order) = self.any_order(&id, fetched) {
            if order.tenant != tenant {
                return Err(Rejection::OrderExists);
            }
            return self.product(order)?.made_again(order, (currency, terms), self.present());
        }
        let order = Order::new(id, tenant, currency);
        let step = self.decide(&order, Trigger::Made { terms, chance })?;

        self.write_order(order, &step);
        Ok(())
    }

    /// Runs an action. Returns its transfer to another shard, if it makes one.
    pub(crate) fn ask_order(
        &mut self,
        position: u16,
        tenant: TenantId,
        (id, action): (OrderId, &[u8]),
        fetched: &Fetched,
    ) -> Result<Option<Dispatch>, Rejection> {
        let order = self.any_order(&id, fetched).filter(|order| order.tenant == tenant);
        let order = order.ok_or(Rejection::OrderNotFound)?.clone();
        let step = self.decide_action(&order, action)?;
        if let Some(Effect::Post(movement)) = step.exclusive() {
            self.check_movement(&order, movement)?;
        }
        let is_open = order.ended_at.is_none();
        let dispatch = if is_open { self.run_step(position, &order, &step)? } else { None };

        self.say_share(position, &step);
        if let Some(Effect::Reject(why)) = step.exclusive() { Err(*why) } else { Ok(dispatch) }
    }

    fn decide_action(&self, order: &Order, action: &[u8]) -> Result<Step, Rejection> {
        self.decide(order, Trigger::Asked(self.action_in_force(order.id, action)))
    }

    /// The rejection of an action on an ended order. No log entry can change it, so it may be returned
    /// without one. `None` if the order is open, the action succeeds, or the key was used before.
    /// Only memory is searched for the key: the caller must search the volumes.
    #[must_use]
    pub fn refusal_for_ever(&self, request: &Request) -> Option<Rejection> {
        let Command::Act { order, action } = &request.command else { return None };
        let order = self.order(order).filter(|order| order.tenant == request.tenant)?;
        if order.ended_at.is_none() || self.outcome(&request.scoped_key()).is_some() {
            return None;
        }
        self.decide_action(order, action).err()
    }

    /// A share is not stored with its key's outcome, so a retry asks the order again.
    pub(crate) fn say_share_again(
        &mut self,
        position: u16,
        (id, action): (OrderId, &[u8]),
        fetched: &Fetched,
    ) {
        if let Some(order) = self.any_order(&id, fetched)
            && let Ok(step) = self.decide_action(order, action)
        {
            self.say_share(position, &step);
        }
    }

    fn say_share(&mut self, position: u16, step: &Step) {
        for effect in &step.effects {
            if let Effect::Share(share) = effect {
                self.shares.push((position, *share));
            }
        }
    }
}
