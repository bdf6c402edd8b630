//! An order: money that a product keeps for a while, with the product's state and a deadline.
//!
//! Envelopes, card repayments and charges are orders. On each [`crate::Trigger`] the order's
//! [`crate::Product`] decides on a [`crate::Step`], and the ledger runs it in the same entry. Only
//! the ledger posts.
//!
//! ```text
//! created  its terms are accepted; it has no money yet
//! paid     Dr payer, Cr control account: an ordinary transfer whose payee is the order
//! action   Dr control account, Cr receiver, for each payout that the product names
//! due      the same, at its deadline
//! ```
//!
//! Products compare deadlines with log time themselves, so a late timer delays a refund but never
//! changes a decision.
//!
//! Invariants:
//! - A control account equals the sum of its orders' balances, at every log index.
//! - An ended order has a zero balance, and never changes again.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64;

use crate::collections::table::Record;
use crate::model::account_kind::AccountKind;
use crate::model::amount::Currency;
use crate::model::extended::extended;
use crate::model::id::{OrderId, TenantId, Time};
use crate::orders::receivables::Receivables;

/// Maximum bytes of an order's body.
pub const BODY_BYTES_MAX: usize = 24 << 10;

/// The delay before a due order retries a step that failed: one day.
pub(crate) const RETRY_MS: u64 = 24 * 60 * 60 * 1_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Order {
    pub id: OrderId,
    pub tenant: TenantId,
    pub currency: Currency,
    /// In minor units.
    pub balance: u64,
    /// When its product's next timer step is due.
    pub due: Option<Time>,
    pub ended_at: Option<Time>,
    /// The product's state, opaque to the ledger.
    pub body: Arc<[u8]>,
    /// Its [`Self::receivables`], unless they are all zero.
    pub debt: Option<Arc<Receivables>>,
}

extended!(codec Order { id, tenant, currency, balance, due; ended_at + debt; body });

/// For the digest. The body is long and changes with every step, so it is hashed separately with
/// the faster xxh3.
impl Hash for Order {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let Self { id, tenant, currency, balance, due, ended_at, body, debt } = self;
        (id, tenant, currency, balance, due, ended_at).hash(state);
        state.write_u64(xxh3_64(body));
        if let Some(debt) = debt {
            debt.hash(state);
        }
    }
}

impl Record for Order {
    type Id = OrderId;

    fn id(&self) -> OrderId {
        self.id
    }
}

impl Order {
    pub(crate) fn new(id: OrderId, tenant: TenantId, currency: Currency) -> Self {
        Self {
            id,
            tenant,
            currency,
            balance: 0,
            due: None,
            ended_at: None,
            body: Arc::default(),
            debt: None,
        }
    }

    /// The control account that holds its money. Products can share one; see [`OrderId::product`].
    #[must_use]
    pub fn kind(&self) -> AccountKind {
        self.id.product().expect("a stored order has a valid id").control()
    }
}
