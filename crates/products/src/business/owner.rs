//! The account to which each kind of record belongs.

use ledger::{AccountId, AccountKind, Order, OrderKind, SubKind, codec};

use crate::service::authorization;
use crate::{closure, credit, customer, endpoint, score};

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
