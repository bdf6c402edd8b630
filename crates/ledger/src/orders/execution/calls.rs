//! The commands that create an order and act on it.

use crate::cross_shard::dispatch::Dispatch;
use crate::directory::{CardGate, GateState};
use crate::feature::Feature;
use crate::history::cold::ColdName;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::amount::Currency;
use crate::model::id::{OrderId, TenantId, Time};
use crate::model::key::{Key, Operation};
use crate::orders::order::Order;
use crate::orders::product::{Input, Present, Products, Trigger};
use crate::orders::step::{Effect, Step};
use crate::protocol::batch::{Command, KeyReceipt, Request};
use crate::protocol::child::Parent;
use crate::protocol::message::MessageKind;
use crate::protocol::outcome::Posted;
use crate::protocol::rejection::Rejection;
use crate::treasury::assets;

/// The fields of [`crate::Command::Make`].
#[derive(Clone, Copy)]
pub(crate) struct NewOrder<'a> {
    pub(crate) id: OrderId,
    pub(crate) currency: Currency,
    pub(crate) terms: &'a [u8],
    pub(crate) seed: &'a [u8; 32],
}

impl Ledger {
    #[must_use]
    pub fn with_products(mut self, products: &'static dyn Products) -> Self {
        self.products = products;
        self.orders.set_products(products);
        self
    }

    /// An order, if it is in memory: an open one unless it is dormant, and an ended one until it is
    /// in a volume. That moment differs between replicas, so apply uses [`Self::any_order`].
    #[must_use]
    pub fn order(&self, id: &OrderId) -> Option<&Order> {
        self.orders.get(id).or_else(|| self.recent.order(id))
    }

    /// The open orders that are not dormant.
    pub fn awake_orders(&self) -> impl Iterator<Item = &Order> {
        self.orders.values()
    }

    /// The open orders whose [`crate::Links`] name a group.
    pub fn orders_in_group(&self, name: u128) -> impl Iterator<Item = &Order> {
        self.orders.group(name)
    }

    /// An order from memory or a volume, unless it is past retention.
    pub(crate) fn any_order<'a>(&'a self, id: &OrderId, fetched: &'a Fetched) -> Option<&'a Order> {
        let is_known =
            |order: &&Order| order.ended_at.is_some_and(|at| !self.retention.forgets(at));
        self.order(id).or_else(|| fetched.order(id).filter(is_known))
    }

    /// Asks for an order, and for the child records that its product reads for an input.
    pub(crate) fn missing_order(
        &self,
        id: OrderId,
        input: Input<'_>,
        ask: &mut impl FnMut(ColdName),
    ) {
        if self.order(&id).is_none() {
            ask(ColdName::Order(id));
        }
        for parent in self.reads(id, input) {
            self.missing_newest(parent, ask);
        }
    }

    fn reads(&self, id: OrderId, input: Input<'_>) -> Vec<Parent> {
        let mut parents = Vec::new();
        if let Some(product) = self.products.of(id) {
            product.reads(id, input, &mut |parent| parents.push(parent));
        }
        parents
    }

    /// A product sees only the children that it named, because memory differs between replicas.
    fn read_children<'a>(
        &'a self,
        id: OrderId,
        input: Input<'_>,
        fetched: &'a Fetched,
    ) -> Vec<(Parent, &'a [u8])> {
        let read = |parent| Some((parent, self.newest_child(parent, fetched)?));
        self.reads(id, input).into_iter().filter_map(read).collect()
    }

    #[inline]
    fn check_restored_key(&self, id: OrderId, input: Input<'_>, key: Key) -> Result<(), Rejection> {
        let present = self.present();
        if present.restored() == Time(0) {
            return Ok(());
        }
        self.products.check_restored_key(id, input, key, present)
    }

    /// Whether a new request must wait for a [gate](crate::directory::CardGate). This comes before every rule, because any rejection
    /// would tell the caller that the request has moved no money.
    #[inline(never)]
    pub(crate) fn waits_for_cards(&self, Request { tenant, command, .. }: &Request) -> bool {
        let waits =
            |order, input| self.products.waits_for_cards(*tenant, order, input, self.present());
        let is_shut = |(_, gate): (u16, CardGate)| gate.state == GateState::Shut;
        if self.directory.card_gates().all(|(_, gate)| gate.opened_at().is_some()) {
            false
        } else if let Command::Act { order, action } = command.bare() {
            waits(*order, Input::Action(action))
        } else if let Command::Make { order, terms, .. } = command.bare() {
            waits(*order, Input::Terms(terms))
        } else {
            // A denial does not show whether its request names a card.
            command.is_denial()
                && command.operation() == Operation::Act
                && self.directory.card_gates().any(is_shut)
        }
    }

    /// Sends the bank payment of a replayed action an empty message from itself. A client repeats its calls in order, so what a
    /// recovered payment waits for has just been created again.
    #[cold]
    pub(crate) fn wake_bank_payment(&mut self, subject: OrderId, posted: Posted) {
        let id = posted.made(AccountKind::Repayment, subject.slot());
        if let Some(payment) = self.orders.get(&id).cloned() {
            self.send_message(&payment, id, MessageKind::Sent, &[]);
        }
    }

    /// Offers the request's [receipt](Present::receipt) to the bank payment that it creates.
    #[cold]
    fn offer_receipt(&mut self, position: u16, request: &Request) {
        if self.has(Feature::CardRecovery) {
            let posted = Posted { transfer: self.transfer_at(position), at: self.now };
            self.output.receipt = Some(Box::new(KeyReceipt::new(request, posted)));
        }
    }

    /// The order that an action names, or the empty one that it [creates](crate::Product::made_by_action).
    fn order_for_action(
        &self,
        tenant: TenantId,
        id: OrderId,
        action: &[u8],
        fetched: &Fetched,
    ) -> Option<Order> {
        if let Some(order) = self.any_order(&id, fetched) {
            return (order.tenant == tenant).then(|| order.clone());
        }
        let product = self.products.of(id).filter(|_| self.is_here(&id.payee()))?;
        let action = self.action_in_force(id, action);
        let (tenant, currency) = product.made_by_action(tenant, id, action, self.present())?;
        Some(Order::new(id, tenant, currency))
    }

    pub(crate) fn make_order(
        &mut self,
        position: u16,
        request @ &Request { key, tenant, ref command }: &Request,
        NewOrder { id, currency, terms, seed }: NewOrder<'_>,
        fetched: &Fetched,
    ) -> Result<Option<Dispatch>, Rejection> {
        let is_products = id.product().is_some_and(|kind| kind != AccountKind::Unclaimed.into());
        if !is_products || !self.is_here(&id.payee()) {
            return Err(Rejection::InvalidCommand);
        }
        self.check_restored_key(id, Input::Terms(terms), key)?;
        assets::check_order(id, currency)?;
        if id.kind() == Some(AccountKind::Repayment) {
            self.offer_receipt(position, request);
        }
        let children = &self.read_children(id, Input::Terms(terms), fetched);
        let credential = self.credential_of(command);
        let present =
            Present { children, credential, ..self.present_in(self.transfer_at(position)) };
        let terms = self.terms_in_force(id, terms);
        if let Some(order) = self.any_order(&id, fetched) {
            if order.tenant != tenant {
                return Err(Rejection::OrderExists);
            }
            return self.product(order)?.made_again(order, currency, terms, present).map(|()| None);
        }
        let order = Order::new(id, tenant, currency);
        let step = self.decide_in(present, &order, Trigger::Made { terms, seed })?;

        self.write_order(order, &step);
        Ok(step.answers_later().then(|| Dispatch::until_answered(currency)))
    }

    /// Runs an action. Returns its transfer to another shard, if it makes one.
    pub(crate) fn run_action(
        &mut self,
        position: u16,
        request @ Request { key, tenant, command }: &Request,
        id: OrderId,
        action: &[u8],
        fetched: &Fetched,
    ) -> Result<Option<Dispatch>, Rejection> {
        if self.pay_share(position, *tenant, id, action, None).is_some() {
            return Ok(None);
        }
        self.check_restored_key(id, Input::Action(action), *key)?;
        let order = self.order_for_action(*tenant, id, action, fetched);
        let order = order.ok_or(Rejection::OrderNotFound)?;
        let step = self.decide_action(position, &order, action, Some(command), fetched)?;
        if let Some(Effect::Post(movement)) = step.exclusive() {
            self.check_movement(&order, movement)?;
        }
        if step.makes(AccountKind::Repayment.into()) {
            self.offer_receipt(position, request);
        }
        let is_open = order.ended_at.is_none();
        let dispatch = if is_open { self.run_step(position, &order, &step)? } else { None };
        let dispatch = dispatch
            .or_else(|| step.answers_later().then(|| Dispatch::until_answered(order.currency)));

        self.record_share(position, &step);
        if let Some(Effect::Reject(why)) = step.exclusive() { Err(*why) } else { Ok(dispatch) }
    }

    /// `sent` tells who sent the action, where that can matter.
    fn decide_action(
        &self,
        position: u16,
        order: &Order,
        action: &[u8],
        sent: Option<&Command>,
        fetched: &Fetched,
    ) -> Result<Step, Rejection> {
        let children = &self.read_children(order.id, Input::Action(action), fetched);
        let present = Present {
            children,
            is_operator: sent.and_then(Command::operator_write).is_some(),
            credential: sent.and_then(|command| self.credential_of(command)),
            ..self.present_in(self.transfer_at(position))
        };
        self.decide_in(present, order, Trigger::Asked(self.action_in_force(order.id, action)))
    }

    /// The rejection of an action on an ended order. No log entry can change it, so it may be returned
    /// without one. `None` if the order is open, the action succeeds, or the key was used before.
    /// Only memory is searched for the key: the caller must search the volumes.
    #[must_use]
    pub fn permanent_refusal(&self, request: &Request) -> Option<Rejection> {
        let Command::Act { order, action } = request.command.detached() else { return None };
        let order = self.order(order).filter(|order| order.tenant == request.tenant)?;
        if order.ended_at.is_none() || self.may_remember(&request.scoped_key()) {
            return None;
        }
        if !self.reads(order.id, Input::Action(action)).is_empty() {
            return None;
        }
        self.decide_action(0, order, action, None, &self.begin_fetch()).err()
    }

    /// A share is not stored with its key's outcome, so a retry asks the order again.
    pub(crate) fn replay_share(
        &mut self,
        position: u16,
        id: OrderId,
        action: &[u8],
        fetched: &Fetched,
    ) {
        if let Some(order) = self.any_order(&id, fetched)
            && let Ok(step) = self.decide_action(position, order, action, None, fetched)
        {
            self.record_share(position, &step);
        }
    }

    fn record_share(&mut self, position: u16, step: &Step) {
        for effect in &step.effects {
            if let Effect::Share(share) = effect {
                self.output.shares.push((position, *share));
            }
        }
    }
}
