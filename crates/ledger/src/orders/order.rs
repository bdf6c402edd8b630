//! Orders: money that a product keeps for a while, with the product's state and a deadline.
//!
//! Envelopes, card repayments and charges are orders. On each [`crate::Trigger`] the order's
//! [`crate::Product`] decides on a [`crate::Step`], and the ledger runs it in the same entry. Only the ledger posts.
//!
//! ```text
//! made    its terms are accepted; it has no money yet
//! paid    Dr payer, Cr control account: an ordinary transfer, whose payee is the order
//! asked   Dr control account, Cr receiver, for each payment that the product names
//! due     the same, when its deadline has come
//! ```
//!
//! Products compare deadlines with log time themselves, so a late timer delays a refund but never changes a decision.
//!
//! Invariants:
//! - A control account has what its orders have, at every log index.
//! - An order that has ended has nothing, and never changes again.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64;

use crate::model::account_kind::AccountKind;
use crate::model::amount::Currency;
use crate::model::extended::extended;
use crate::model::id::{OrderId, TenantId, Time};
use crate::orders::receivables::Receivables;

/// Maximum bytes of an order's body.
pub const BODY_BYTES_MAX: usize = 24 << 10;

/// How long until a due order that could not take its step tries again: a day.
pub(crate) const RETRY_MS: u64 = 24 * 60 * 60 * 1_000;

/// An order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Order {
    /// Its id.
    pub id: OrderId,
    /// Whose it is.
    pub tenant: TenantId,
    /// In what.
    pub currency: Currency,
    /// What it has, in minor units.
    pub balance: u64,
    /// When its product wants to be asked, if nobody has asked before.
    pub due: Option<Time>,
    /// When it ended, in log time.
    pub ended_at: Option<Time>,
    /// What its product knows of it, written by the product.
    pub body: Arc<[u8]>,
    /// Its [`Self::receivables`], unless they are all zero.
    pub debt: Option<Arc<Receivables>>,
}

extended!(codec Order { id, tenant, currency, balance, due; ended_at + debt; body });

/// Its part in the digest. A body is long, and has changed whenever the order has: it is hashed by itself, as fast as memory can be read.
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

impl Order {
    /// An open order without money, body or deadline.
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

    /// The control account that has its money. Products can share one; see [`OrderId::product`].
    ///
    /// # Panics
    /// Never, of an order that a ledger has made.
    #[must_use]
    pub fn kind(&self) -> AccountKind {
        self.id.product().expect("no other order was made").control()
    }
}
