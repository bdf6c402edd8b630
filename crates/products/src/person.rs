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

use ledger::{AccountId, Order, OrderId, Present, SubKind, TenantId};

use crate::customer::wallets_of_owner;
use crate::score;
use crate::service_order::authorization;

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

fn all_records(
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

/// The records that count against a person.
#[derive(Debug, Default)]
pub(crate) struct Standing {
    /// The credit lines in arrears.
    pub(crate) lines: Vec<OrderId>,
    /// The overdue service orders.
    pub(crate) orders: Vec<OrderId>,
    /// The scores with a sanction, an incident that follows the person, or in the red zone.
    pub(crate) scores: Vec<score::Body>,
}

impl Standing {
    /// The person's standing, excluding the asking order, which checks its own state.
    pub(crate) fn of(asker: &Order, wallet: AccountId, present: Present<'_>) -> Self {
        let mut standing = Self::default();
        for record in all_records(asker.tenant, wallet, present).filter(|it| it.id != asker.id) {
            let is = |kind: SubKind| record.id.product() == Some(kind.into());
            if is(SubKind::CreditLine) {
                standing.lines.push(record.id);
            } else if is(SubKind::ServiceAuthorization) {
                let body = authorization::Body::read(record);
                standing.orders.extend(body.iter().flat_map(authorization::Body::overdue_orders));
            } else if is(SubKind::Score) {
                standing.scores.extend(score::Body::read(&record.body));
            }
        }
        standing
    }

    pub(crate) const fn is_in_arrears(&self) -> bool {
        !self.lines.is_empty() || !self.orders.is_empty()
    }

    pub(crate) fn debts(&self) -> impl Iterator<Item = OrderId> {
        self.lines.iter().chain(&self.orders).copied()
    }

    pub(crate) fn is_unpaid(&self, debt: OrderId) -> bool {
        self.debts().any(|it| it == debt)
    }

    /// Whether a freeze or the blacklist is in force.
    pub(crate) fn is_suspended(&self, now: ledger::Time) -> bool {
        self.scores.iter().any(|score| score.is_suspended(now))
    }
}
