//! A large merchant's buckets: what is pending in them, and the requests by which he refunds a charge that lives there.

use ledger::{
    AccountId, Amount, Command, Currency, Key, Operation, Order, OrderId, ScopedKey, TenantId,
};
use products::merchant::{Action, Body};

use super::names::account_name;
use super::payments::derived;
use super::requests::{Intent, intent};
use crate::proto::cluster::PendingBucket;
use crate::proto::v1;

/// A refund for which its charge has too little, in a bucket away from its merchant. Its requests' keys follow from the refund's own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FundedRefund {
    key: Key,
    tenant: TenantId,
    charge: OrderId,
    merchant: AccountId,
    currency: Currency,
}

impl FundedRefund {
    /// The refund under a key; `None` when the charge lives with its merchant, and draws on his account by itself.
    ///
    /// # Panics
    /// When the order is no charge.
    #[must_use]
    pub fn of(charge: &Order, key: Key) -> Option<Self> {
        let merchant = Body::of(charge).terms.merchant;
        let Order { id: charge, tenant, currency, .. } = *charge;
        let key = derived(b"paycore/fund", &[key.to_u128(), charge.to_u128()]);
        (merchant.slot() != charge.slot()).then_some(Self {
            key,
            tenant,
            charge,
            merchant,
            currency,
        })
    }

    /// The merchant's transfer; and the question that says why the charge did not take it, if it did not.
    #[must_use]
    pub fn intents(&self, amount: Amount) -> [Intent; 2] {
        let Self { key, tenant, charge: order, merchant: debit, currency } = *self;
        let fund = Command::Transfer { debit, credit: order.refund_payee(), amount, currency };
        let ask = Command::Act { order, action: Action::Refund(amount).encode() };
        [fund, ask].map(|command| intent(key, tenant, command))
    }

    /// Where the outcomes of these two are kept.
    #[must_use]
    pub fn keys(&self) -> [ScopedKey; 2] {
        let Self { key, tenant, charge, merchant, .. } = *self;
        [(merchant.to_u128(), Operation::Transfer), (charge.to_u128(), Operation::Act)]
            .map(|(subject, operation)| ScopedKey { key, subject, tenant, operation })
    }
}

/// What is pending for a merchant, as its reader sees it.
#[must_use]
pub fn pending_balance(
    (merchant, currency): (AccountId, Currency),
    buckets: Vec<(PendingBucket, v1::Position)>,
) -> v1::PendingBalance {
    let money =
        |units_minor| Some(v1::Money { currency_code: currency.code().into(), units_minor });
    let total = buckets.iter().map(|(bucket, _)| bucket.units_minor).fold(0, i64::saturating_add);
    let show = |(PendingBucket { shard, charges, units_minor }, position)| v1::Bucket {
        shard,
        charges,
        pending: money(units_minor),
        position: Some(position),
    };
    let buckets = buckets.into_iter().map(show).collect();
    v1::PendingBalance { account: account_name(merchant), pending: money(total), buckets }
}
