//! The account to which each kind of record belongs.

use ledger::{AccountId, AccountKind, Order, OrderId, OrderKind, SubKind, codec};

use crate::service::authorization;
use crate::{closure, credit, customer, endpoint, merchant, score, service_order};

/// [`ledger::Products::owner`].
pub(super) fn owner(order: &Order) -> Option<AccountId> {
    Some(match order.id.product()? {
        OrderKind::Main(AccountKind::Customer) => {
            codec::get_hot::<customer::Body>(&order.body).ok()?.account
        }
        OrderKind::Main(AccountKind::Endpoint) => {
            codec::get_hot::<endpoint::Body>(&order.body).ok()?.account
        }
        OrderKind::Sub(SubKind::Closure) => closure::Body::read(order)?.account,
        OrderKind::Sub(SubKind::CreditLine) => credit::order::Body::read(order)?.account,
        OrderKind::Sub(SubKind::CreditApplication) => {
            credit::application::Body::read(order)?.account
        }
        OrderKind::Sub(SubKind::PurchaseRefund) => {
            codec::get_hot::<credit::refund::Body>(&order.body).ok()?.terms.merchant
        }
        OrderKind::Sub(SubKind::Score) => score::Body::read(&order.body)?.account,
        OrderKind::Sub(SubKind::ServiceAuthorization) => {
            authorization::Body::read(order)?.parties.customer
        }
        OrderKind::Main(_) | OrderKind::Sub(_) => return None,
    })
}

/// Whether a customer pays a merchant through this order.
#[must_use]
pub fn has_merchant(id: OrderId) -> bool {
    id.kind() == Some(AccountKind::Charge) || service_order::is_service_order(id)
}

/// The merchant of a charge or a service order.
#[must_use]
pub fn merchant_of(order: &Order) -> Option<AccountId> {
    if order.id.kind() == Some(AccountKind::Charge) {
        return Some(merchant::Body::of(order).terms.merchant);
    }
    Some(service_order::Body::read(order)?.terms.merchant)
}
