//! What history keeps of transactions: a child record for each state, and the indexes of their lists.

use crate::codec;
use crate::ledger::Ledger;
use crate::model::extended::extended;
use crate::model::id::{AccountId, TenantId, Time, TransferId};
use crate::model::transaction_state::TransactionState;
use crate::model::value_date::ValueDate;
use crate::protocol::batch::{Command, Request};
use crate::protocol::child::{Family, Parent};
use crate::protocol::transaction::TransactionLeg;

impl Parent {
    /// The versions of a [`TransactionRecord`], on the shard in its id. A rejected transaction has
    /// none.
    #[must_use]
    pub fn transaction(id: TransferId) -> Self {
        Self { family: Family(180), owner: id.packed() }
    }

    /// The [`TransferId`] of each transaction of a tenant.
    #[must_use]
    pub fn transactions_of(tenant: TenantId) -> Self {
        Self { family: Family(181), owner: tenant.0.into() }
    }

    /// The same for those that began as held.
    #[must_use]
    pub fn held_transactions_of(tenant: TenantId) -> Self {
        Self { family: Family(182), owner: tenant.0.into() }
    }

    /// A [`crate::Reversed`] for each reversal of a transaction or a transfer, on [`crate::Reversal::shard`].
    #[must_use]
    pub fn reversals_of(original: TransferId) -> Self {
        Self { family: Family(183), owner: original.packed() }
    }

    /// The list of [`TransactionLeg`] that a dry run with flexible legs would post. An outcome has no room for it.
    #[must_use]
    pub fn dry_run(id: TransferId) -> Self {
        Self { family: Family(184), owner: id.packed() }
    }

    /// A `u8` each, on the shard in the id: an `up_to` leg or a share of a split came to nothing at that index, or 0 for a retry in
    /// another order. From the lower of the newest two on, the transaction's indexes are not those of a request.
    #[must_use]
    pub fn renumbering(id: TransferId) -> Self {
        Self { family: Family(185), owner: id.packed() }
    }

    /// The [`ValueDate`] of a held transaction, on the shards that have its events but not its record.
    #[must_use]
    pub fn transaction_date(id: TransferId) -> Self {
        Self { family: Family(186), owner: id.packed() }
    }
}

/// A transaction as its coordinator has decided it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionRecord {
    pub tenant: TenantId,
    pub state: TransactionState,
    pub legs: Vec<TransactionLeg>,
    /// The log time of its request.
    pub created_at: Time,
    /// The log time at which it reached its state.
    pub changed_at: Time,
    /// When it expires unless it is posted or voided, if it began as held.
    pub expires_at: Option<Time>,
    pub reverses: Option<TransferId>,
    /// The day on which it counts, if its request gave one.
    pub value_date: Option<ValueDate>,
    /// The legs of a forced reversal that pay a shortfall: each one's place in `legs`, and the account that owes it.
    pub debtors: Option<Vec<(u8, AccountId)>>,
    /// The legs as they were held, if a part of them was posted.
    pub held_legs: Option<Vec<TransactionLeg>>,
}

extended!(codec TransactionRecord { tenant, state, legs, created_at, changed_at, expires_at, reverses; value_date + debtors + held_legs });

impl TransactionRecord {
    #[must_use]
    pub fn read(value: &[u8]) -> Option<Self> {
        codec::get_cold(value).ok()
    }
}

impl Ledger {
    pub(super) fn record_dry_run(&mut self, id: TransferId, legs: &[TransactionLeg]) {
        let mut bytes = Vec::new();
        codec::put_cold(&legs, &mut bytes);
        self.add_child(Parent::dry_run(id), &bytes);
    }

    pub(super) fn record_renumbering(&mut self, id: TransferId, first: u8) {
        self.add_child(Parent::renumbering(id), &[first]);
    }

    /// Notes that a retry of a transaction has listed its legs in another order. Nothing else about a replay is stored.
    pub(crate) fn replay_renumbering(&mut self, retry: &Request, original: Option<TransferId>) {
        if let Some(id) = original
            && retry.command.attachments().is_some_and(|it| it.renumbered_from == Some(0))
            && matches!(retry.command.bare(), Command::Transaction { .. })
        {
            self.record_renumbering(id, 0);
        }
    }

    /// Stores a new state, and reports it to the first payer of a held transaction.
    pub(super) fn record_transaction(
        &mut self,
        id: TransferId,
        record: &TransactionRecord,
        first_payer: Option<AccountId>,
    ) {
        let mut bytes = Vec::with_capacity(256);
        codec::put_cold(record, &mut bytes);
        self.add_child(Parent::transaction(id), &bytes);
        let is_held = record.state == TransactionState::Held;
        if is_held || record.expires_at.is_none() {
            bytes.clear();
            codec::put_cold(&id, &mut bytes);
            self.add_child(Parent::transactions_of(record.tenant), &bytes);
            if is_held {
                self.add_child(Parent::held_transactions_of(record.tenant), &bytes);
            }
        }
        if let Some(payer) = first_payer.filter(|_| record.expires_at.is_some()) {
            self.report_state(id, record.state, payer);
        }
    }
}
