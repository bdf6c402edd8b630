//! Arrears and sanctions, which follow a person across all wallets and products.
//!
//! Wallets with one owner share a shard, so a decision can read the records of them all. Most
//! records are dormant, and waking them for each purchase would be slow. Instead, a record that
//! counts against its person stays awake, in its wallet's [group](ledger::Links::group), until it
//! no longer does:
//!
//! | Record | Stays awake while |
//! | --- | --- |
//! | A credit line | A bill is overdue, or written-off or restructured debt is unpaid |
//! | An authorization of a service | One of its orders is overdue |
//! | A score | It has a sanction, or is in the red zone. With safeguards, also while an incident counts |
//!
//! Records join a group from feature level 3.

use ledger::{AccountId, Order, Present, SubKind, TenantId};

use super::wallets_of_owner;

/// The group of the records that concern the person behind a wallet.
pub(crate) const fn group_of(wallet: AccountId) -> u128 {
    wallet.to_u128()
}

/// The awake records of one kind, over all wallets of a wallet's owner.
pub(crate) fn records_of(
    kind: SubKind,
    tenant: TenantId,
    wallet: AccountId,
    present: Present<'_>,
) -> impl Iterator<Item = &Order> {
    all_records(tenant, wallet, present).filter(move |it| it.id.product() == Some(kind.into()))
}

pub(crate) fn all_records(
    tenant: TenantId,
    wallet: AccountId,
    present: Present<'_>,
) -> impl Iterator<Item = &Order> {
    let wallets = wallets_of_owner(tenant, wallet, present).into_iter();
    wallets.flat_map(move |it| present.group(group_of(it))).filter(move |it| it.tenant == tenant)
}

/// Whether two accounts are one person's, as far as this shard knows.
pub(crate) fn is_same(
    tenant: TenantId,
    wallet: AccountId,
    other: AccountId,
    present: Present<'_>,
) -> bool {
    wallet.slot() == other.slot() && wallets_of_owner(tenant, wallet, present).contains(&other)
}
