//! A customer's authorization of a service 服务授权, and the customer's open orders for it.
//!
//! The record is on the wallet's shard, and keeps the wallet open while there are open orders. Its
//! first message creates it. A grant comes through the customer's record, which checks the
//! password.

mod day_total;
mod stored;

use bincode::{Decode, Encode};
use ledger::lists::Listing;
use ledger::{
    Amount, Currency, Effect, Feature, Input, Limit, Links, Order, OrderId, Present, Product,
    Rejection, Step, Time, Trigger,
};

use self::day_total::DayTotal;
use crate::customer::{self, person};
use crate::event::service_order::{Change, ServiceOrderEvent};
use crate::lists;
use crate::message::service_order::{Grant, Reply, ToAuthorization, ToCustomer, decode, encode};
use crate::model::ids::record_id;
use crate::tables::Authorizations as AuthorizationLimits;

pub use crate::message::service_order::{Bounds, Parties};

/// Maximum open orders per customer and service. They take 1 KiB of the record.
pub const OPEN_ORDERS_MAX: usize = 64;

/// The maximum lifetime of a grant: ten years. One from before [`Feature::BoundedGrants`] may have no expiry.
pub const GRANT_MS_MAX: u64 = 3_660 * 24 * 60 * 60 * 1_000;

/// The lifetime of a grant that names none: a year, so that a forgotten one ends.
const GRANT_MS_DEFAULT: u64 = 365 * 24 * 60 * 60 * 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// Stops new orders without confirmation.
    Withdraw,
}

impl Action {
    #[must_use]
    pub fn encode(self) -> Vec<u8> {
        encode(&self)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    pub parties: Parties,
    /// The merchant's number for the latest grant, or empty.
    pub code: String,
    /// When it was last granted.
    pub granted_at: Option<Time>,
    /// When that grant was withdrawn, or expired.
    pub withdrawn_at: Option<Time>,
    /// The open orders, oldest first.
    pub open_orders: Vec<OrderId>,
    bounds: Bounds,
    /// Today's usage. A new grant does not reset it.
    day: DayTotal,
    /// The open orders that are overdue.
    overdue: Vec<OrderId>,
}

impl Body {
    /// The record of a customer who has never used the service.
    #[must_use]
    pub fn new(parties: Parties) -> Self {
        Self {
            parties,
            code: String::new(),
            granted_at: None,
            withdrawn_at: None,
            open_orders: Vec::new(),
            bounds: Bounds::default(),
            day: DayTotal::default(),
            overdue: Vec::new(),
        }
    }

    #[must_use]
    pub fn read(order: &Order) -> Option<Self> {
        decode(&order.body).ok()
    }

    /// Whether the service may create orders without confirmation.
    #[must_use]
    pub fn is_granted(&self, now: Time) -> bool {
        self.granted_at.is_some()
            && self.withdrawn_at.is_none()
            && self.expires_at().is_none_or(|expiry| now < expiry)
    }

    #[must_use]
    pub fn expires_at(&self) -> Option<Time> {
        Some(self.granted_at?.plus_ms(self.bounds.ttl_ms?))
    }

    #[must_use]
    pub const fn day_max(&self) -> Option<Amount> {
        self.bounds.day_max
    }

    /// What is left of the daily total, in minor units.
    #[must_use]
    pub fn day_left(&self, now: Time) -> Option<u64> {
        Some(self.day_max()?.minor().saturating_sub(self.day.used(now)))
    }

    /// Checks that an order with this risk fund, in minor units, may start without confirmation.
    ///
    /// # Errors
    /// When no grant is in force, or its daily total has no room.
    pub fn check_order(&self, risk_fund: u64, now: Time) -> Result<(), Rejection> {
        if !self.is_granted(now) {
            return Err(Rejection::ServiceNotAuthorized);
        }
        let short = self.day_left(now).filter(|left| *left < risk_fund);
        short.map_or(Ok(()), |left| Err(Rejection::LimitExceeded { left, limit: Limit::Day }))
    }

    pub(crate) fn overdue_orders(&self) -> impl Iterator<Item = OrderId> {
        self.overdue.iter().copied()
    }

    fn step(&self) -> Step {
        Step::new(encode(self), self.expires_at().filter(|_| self.withdrawn_at.is_none()))
    }

    fn step_reporting(&self, change: Change) -> Step {
        let Parties { customer, service, merchant } = self.parties;
        let event =
            ServiceOrderEvent { change, service, merchant, customer: Some(customer), minor: None };
        self.step().with(Effect::Report(event.report(&self.code)))
    }
}

pub(crate) struct Authorizations;

impl Product for Authorizations {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        if let Trigger::Received { from, message } = trigger {
            return receive(order, from, ToAuthorization::read(message)?, present);
        }
        // The order was cancelled before the reply came.
        if let Trigger::Undelivered { .. } = trigger {
            return Ok(Step::unchanged(order));
        }
        if let Trigger::Due = trigger {
            let body = Body::read(order).ok_or(Rejection::InvalidCommand)?;
            return Ok(
                Body { withdrawn_at: body.expires_at(), ..body }.step_reporting(Change::Withdrawn)
            );
        }
        let Trigger::Asked(action) = trigger else { return Err(Rejection::InvalidCommand) };
        let Action::Withdraw = decode(action)?;
        let body = Body::read(order)
            .filter(|body| body.is_granted(present.now))
            .ok_or(Rejection::ServiceNotAuthorized)?;
        Ok(Body { withdrawn_at: Some(present.now), ..body }.step_reporting(Change::Withdrawn))
    }

    fn level(&self, _: Input<'_>) -> u32 {
        Feature::ServiceOrders.level()
    }

    fn is_made_by_message(&self) -> bool {
        true
    }

    fn links(&self, order: &Order) -> Links {
        let in_use = Body::read(order).filter(|body| !body.open_orders.is_empty());
        let awaits = in_use.as_ref().map(|body| body.parties.customer);
        let is_overdue = in_use.is_some_and(|body| body.overdue_orders().next().is_some());
        Links {
            awaits,
            group: awaits.filter(|_| is_overdue).map(person::group_of),
            ..Links::default()
        }
    }

    fn listing(&self, order: &Order) -> Option<Listing> {
        let Parties { customer, merchant, .. } = Body::read(order)?.parties;
        let (kind, state) = (lists::SERVICE_AUTHORIZATIONS, lists::SERVICE_AUTHORIZATION_MADE);
        Some(Listing { kind, state, accounts: [customer, merchant] })
    }

    fn may_sleep(&self, order: &Order) -> bool {
        self.links(order).awaits.is_none()
    }
}

fn receive(
    order: &Order,
    from: OrderId,
    message: ToAuthorization,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let known = Body::read(order);
    match message {
        ToAuthorization::Grant(Grant { parties, code, request, bounds }) => {
            let bounds = with_defaults(bounds.unwrap_or_default(), order.currency, present)?;
            if bounds.ttl_ms.is_some_and(|ms| !(1..=GRANT_MS_MAX).contains(&ms)) {
                return Err(Rejection::InvalidCommand);
            }
            let mut before = known.unwrap_or_else(|| Body::new(parties));
            before.bounds = bounds;
            let body = Body { code, granted_at: Some(present.now), withdrawn_at: None, ..before };
            let step =
                body.step_reporting(Change::Granted).with(ToCustomer::Granted(request).to(from));
            Ok(step.with(Effect::RequireOwner(parties.customer)))
        }
        ToAuthorization::Join { parties, needs_grant } => {
            let body = known.unwrap_or_else(|| Body::new(parties));
            if needs_grant {
                // A shard below feature level 3 names no amount, so its order fits no daily total.
                body.check_order(u64::MAX, present.now)?;
                check_password_kept(&body, order, present)?;
            }
            Ok(join(body, order, from, present)?.with(Reply::Joined.to(from)))
        }
        ToAuthorization::JoinUnconfirmed { parties, risk_fund } => {
            let mut body = known.unwrap_or_else(|| Body::new(parties));
            body.check_order(risk_fund.minor(), present.now)?;
            check_password_kept(&body, order, present)?;
            let reply = if body.day_max().is_some() {
                body.day.add(from, risk_fund.minor(), present.now);
                Reply::Counted
            } else {
                Reply::Joined
            };
            Ok(join(body, order, from, present)?.with(reply.to(from)))
        }
        ToAuthorization::Leave => leave(known, from, 0),
        ToAuthorization::LeavePaid(paid) => leave(known, from, paid),
        ToAuthorization::Overdue(is_overdue) => {
            let mut body = known.ok_or(Rejection::OrderNotFound)?;
            let is_open = body.open_orders.contains(&from);
            body.overdue.retain(|order| *order != from);
            body.overdue.extend((is_overdue && is_open).then_some(from));
            Ok(body.step())
        }
    }
}

/// A thief may have given the grant. The gateway withdraws it after a new password, but may stop before that.
fn check_password_kept(body: &Body, order: &Order, present: Present<'_>) -> Result<(), Rejection> {
    let record = present.open_order(record_id(order.tenant, body.parties.customer));
    let replaced_at = record.map(|it| customer::Body::of(it).password_replaced_at);
    if body.granted_at < replaced_at { Err(Rejection::ServiceNotAuthorized) } else { Ok(()) }
}

/// Fills in what the customer has left out. The gateway cannot, because a retry must have the same bytes at every level.
fn with_defaults(
    bounds: Bounds,
    currency: Currency,
    present: Present<'_>,
) -> Result<Bounds, Rejection> {
    if !present.has(Feature::BoundedGrants) {
        return Ok(bounds);
    }
    let day_max = bounds.day_max.or_else(|| {
        let table = AuthorizationLimits::at(present.directory, currency, present.now);
        Amount::from_minor(table.standing_payment_max_minor).ok()
    });
    let day_max = day_max.ok_or(Rejection::LimitExceeded { left: 0, limit: Limit::Day })?;
    Ok(Bounds { day_max: Some(day_max), ttl_ms: bounds.ttl_ms.or(Some(GRANT_MS_DEFAULT)) })
}

fn join(
    mut body: Body,
    record: &Order,
    order: OrderId,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let customer = body.parties.customer;
    if present.freeze(customer, record.tenant).is_some() {
        return Err(Rejection::AccountFrozen);
    }
    // Paying one's own wallet later, or with credit, would be free cash.
    if present.has(Feature::OnePerson)
        && person::is_same(record.tenant, customer, body.parties.merchant, present)
    {
        return Err(Rejection::PurchaseFromSelf);
    }
    if body.open_orders.len() >= OPEN_ORDERS_MAX {
        return Err(Rejection::TooManyServiceOrders);
    }
    body.open_orders.push(order);
    Ok(body.step().with(Effect::RequireOwner(customer)))
}

fn leave(known: Option<Body>, order: OrderId, paid: u64) -> Result<Step, Rejection> {
    let mut body = known.ok_or(Rejection::OrderNotFound)?;
    body.open_orders.retain(|open| *open != order);
    body.overdue.retain(|overdue| *overdue != order);
    body.day.end(order, paid);
    Ok(body.step())
}
