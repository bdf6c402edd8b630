//! The ids that derive from an account or an order number. With them, one product finds the order
//! of another without an index.

use bincode::Encode;
use ledger::{AccountId, AccountKind, OrderId, SubKind, TenantId, codec};
use sha2::{Digest, Sha256};

/// The service order that a merchant's order number names. It is in one of the merchant's buckets.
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

pub(crate) fn digest(content: &impl Encode) -> u128 {
    let mut bytes = Vec::with_capacity(128);
    codec::put_cold(content, &mut bytes);
    let digest = Sha256::digest(bytes);
    digest.iter().take(16).fold(0, |bits, byte| bits << 8 | u128::from(*byte))
}

/// The id of an account's customer record. It is in the account's slot.
#[must_use]
pub fn record_id(tenant: TenantId, account: AccountId) -> OrderId {
    of_account(AccountKind::Customer, b"paycore/cust", tenant, account)
}

/// The id of an account's webhook endpoint. It is in the account's slot.
#[must_use]
pub fn endpoint_of(tenant: TenantId, account: AccountId) -> OrderId {
    of_account(AccountKind::Endpoint, b"paycore/endp", tenant, account)
}

/// The only order that can clear what `booked` put into suspense. It is in the same slot.
#[must_use]
pub fn clearing_id(booked: OrderId) -> OrderId {
    of_account(AccountKind::Repayment, b"paycore/susp", TenantId(0), booked.payee())
}

fn of_account(kind: AccountKind, purpose: &[u8], tenant: TenantId, account: AccountId) -> OrderId {
    let digest = Sha256::new()
        .chain_update(purpose)
        .chain_update(tenant.0.to_be_bytes())
        .chain_update(account.to_u128().to_be_bytes())
        .finalize();
    let bits = digest.iter().take(16).fold(0, |bits, byte| bits << 8 | u128::from(*byte));
    OrderId::new(kind, bits, account.slot())
}

/// A wallet and its tenant, from which the ids of its orders are derived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wallet {
    pub tenant: TenantId,
    pub account: AccountId,
}

impl Wallet {
    /// The id of the wallet's closure order.
    #[must_use]
    pub fn closure(self) -> OrderId {
        let bits = record_id(self.tenant, self.account).to_u128();
        OrderId::of_kind(SubKind::Closure.into(), bits, self.account.slot())
    }
}

pub(crate) fn is_closure(order: OrderId) -> bool {
    order.product() == Some(SubKind::Closure.into())
}

/// The id of a wallet's line for a product. It is in the wallet's slot.
#[must_use]
pub fn line_id(tenant: TenantId, account: AccountId, product: &str) -> OrderId {
    let digest = Sha256::new()
        .chain_update(b"paycore/credit")
        .chain_update(tenant.0.to_be_bytes())
        .chain_update(account.to_u128().to_be_bytes())
        .chain_update(product)
        .finalize();
    let bits = digest.iter().take(16).fold(0, |bits, byte| bits << 8 | u128::from(*byte));
    OrderId::of_kind(SubKind::CreditLine.into(), bits, account.slot())
}

/// An envelope's id with its sender's slot. Below [`ledger::Feature::LocalEnvelopes`], the slot is a hash.
#[must_use]
pub fn on_shard_of(sender: AccountId, envelope: OrderId) -> OrderId {
    OrderId::in_slot(envelope.to_u128(), sender.slot())
}
