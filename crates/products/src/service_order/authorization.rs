//! A customer's authorization of a service 服务授权, and the customer's open orders for it.
//!
//! The record lives beside the wallet, and keeps it open while it has open orders. Its first message
//! creates it. A grant comes through the customer's record, which checks the password.

use bincode::{Decode, Encode};
use ledger::directory::LEVEL_2;
use ledger::lists::Listing;
use ledger::{
    AccountId, Effect, Input, Links, Order, OrderId, Present, Product, Rejection, Step, Time,
    Trigger,
};

use super::event::{Change, ServiceOrderEvent};
use super::message::{Reply, ToAuthorization, ToCustomer, decode, encode};
use crate::lists;
use crate::versioned::Version2;

/// Open orders of one customer for one service. They take 1 KiB of the record.
pub const OPEN_ORDERS_MAX: usize = 64;

/// Whom an authorization concerns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Parties {
    /// The customer.
    pub customer: AccountId,
    /// The service's record.
    pub service: OrderId,
    /// The service's merchant.
    pub merchant: AccountId,
}

/// An action on an authorization.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// Stops new orders without confirmation.
    Withdraw,
}

impl Action {
    /// As a command carries it.
    #[must_use]
    pub fn encode(self) -> Vec<u8> {
        encode(&self)
    }
}

/// What the ledger keeps of an authorization.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Body {
    version: Version2,
    /// Whom it concerns.
    pub parties: Parties,
    /// The merchant's number for the latest grant, or empty.
    pub code: String,
    /// When it was last granted.
    pub granted_at: Option<Time>,
    /// When that grant was withdrawn.
    pub withdrawn_at: Option<Time>,
    /// The open orders, oldest first.
    pub open_orders: Vec<OrderId>,
}

impl Body {
    /// The record of a customer who has never used the service.
    #[must_use]
    pub const fn new(parties: Parties) -> Self {
        Self {
            version: Version2,
            parties,
            code: String::new(),
            granted_at: None,
            withdrawn_at: None,
            open_orders: Vec::new(),
        }
    }

    /// Reads the authorization in an order.
    #[must_use]
    pub fn read(order: &Order) -> Option<Self> {
        decode(&order.body).ok()
    }

    /// Whether the service may create orders without confirmation.
    #[must_use]
    pub const fn is_granted(&self) -> bool {
        self.granted_at.is_some() && self.withdrawn_at.is_none()
    }

    fn step(&self) -> Step {
        Step::new(encode(self), None)
    }

    fn step_reporting(&self, change: Change) -> Step {
        let Parties { customer, service, merchant } = self.parties;
        let event =
            ServiceOrderEvent { change, service, merchant, customer: Some(customer), minor: None };
        self.step().with(Effect::Report(event.report(&self.code)))
    }
}

/// The rules of authorizations.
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
        let Trigger::Asked(action) = trigger else { return Err(Rejection::InvalidCommand) };
        let Action::Withdraw = decode(action)?;
        let body =
            Body::read(order).filter(Body::is_granted).ok_or(Rejection::ServiceNotAuthorized)?;
        Ok(Body { withdrawn_at: Some(present.now), ..body }.step_reporting(Change::Withdrawn))
    }

    fn level(&self, _: Input<'_>) -> u32 {
        LEVEL_2
    }

    fn is_made_by_message(&self) -> bool {
        true
    }

    fn links(&self, order: &Order) -> Links {
        let in_use = Body::read(order).filter(|body| !body.open_orders.is_empty());
        Links { awaits: in_use.map(|body| body.parties.customer), ..Links::default() }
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
        ToAuthorization::Grant { parties, code, request } => {
            let before = known.unwrap_or_else(|| Body::new(parties));
            let body = Body { code, granted_at: Some(present.now), withdrawn_at: None, ..before };
            let step =
                body.step_reporting(Change::Granted).with(ToCustomer::Granted(request).to(from));
            Ok(step.with(Effect::RequireOwner(parties.customer)))
        }
        ToAuthorization::Join { parties, needs_grant } => {
            let mut body = known.unwrap_or_else(|| Body::new(parties));
            if needs_grant && !body.is_granted() {
                return Err(Rejection::ServiceNotAuthorized);
            }
            if present.freeze(parties.customer, order.tenant).is_some() {
                return Err(Rejection::AccountFrozen);
            }
            if body.open_orders.len() >= OPEN_ORDERS_MAX {
                return Err(Rejection::TooManyServiceOrders);
            }
            body.open_orders.push(from);
            Ok(body
                .step()
                .with(Reply::Joined.to(from))
                .with(Effect::RequireOwner(parties.customer)))
        }
        ToAuthorization::Leave => {
            let mut body = known.ok_or(Rejection::OrderNotFound)?;
            body.open_orders.retain(|open| *open != from);
            Ok(body.step())
        }
    }
}
