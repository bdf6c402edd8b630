//! What counts against a person, over all wallets and products.

use ledger::{AccountId, Order, OrderId, Present, SubKind};

use super::body::Body;
use crate::customer::person::all_records;
use crate::service::authorization::Body as Authorization;

/// The records that count against a person.
#[derive(Debug, Default)]
pub(crate) struct Standing {
    /// The credit lines in arrears.
    pub(crate) lines: Vec<OrderId>,
    /// The overdue service orders.
    pub(crate) orders: Vec<OrderId>,
    /// The scores with a sanction, an incident that follows the person, or in the red zone.
    pub(crate) scores: Vec<Body>,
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
                let body = Authorization::read(record);
                standing.orders.extend(body.iter().flat_map(Authorization::overdue_orders));
            } else if is(SubKind::Score) {
                standing.scores.extend(Body::read(&record.body));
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
