//! Derived ids. They make an index by order number, or by customer and service, unnecessary.

use bincode::Encode;
use ledger::{AccountId, AccountKind, OrderId, SubKind, TenantId};
use sha2::{Digest, Sha256};

use super::message::encode;

/// The order that a merchant's order number names. It is in one of the merchant's buckets.
#[must_use]
pub fn order_id(tenant: TenantId, merchant: AccountId, out_order_no: &str) -> OrderId {
    let bits = digest(&("paycore/service-order", tenant, merchant, out_order_no));
    OrderId::of_kind(SubKind::ServiceOrder.into(), bits, merchant.bucket(bits).slot())
}

/// A customer's authorization of a service. It is in the customer's slot.
#[must_use]
pub fn authorization_id(tenant: TenantId, customer: AccountId, service: OrderId) -> OrderId {
    let bits = digest(&("paycore/service-authorization", tenant, customer, service));
    OrderId::of_kind(SubKind::ServiceAuthorization.into(), bits, customer.slot())
}

/// The charge that gets a service order's money.
#[must_use]
pub fn charge_of(order: OrderId) -> OrderId {
    OrderId::new(AccountKind::Charge, order.to_u128(), order.slot())
}

#[must_use]
pub fn is_service_order(id: OrderId) -> bool {
    id.product() == Some(SubKind::ServiceOrder.into())
}

pub(super) fn digest(content: &impl Encode) -> u128 {
    let digest = Sha256::digest(encode(content));
    digest.iter().take(16).fold(0, |bits, byte| bits << 8 | u128::from(*byte))
}
