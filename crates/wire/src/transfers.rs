//! The queries about transfers that a gateway sends to shards.
//!
//! The payer's shard assigns a transfer's id, and has its journal and the state of its legs. The
//! payee's shard knows who owns the payee, and whether the transfer was reversed.

use bincode::{Decode, Encode};
use bytes::Bytes;
use ledger::lists::Window;
use ledger::{
    AccountId, AccountKind, BookedJournal, BookedLeg, BookedSide, JournalKind, OrderId, Sequence,
    TenantId, TransactionLeg, TransactionRecord, TransactionState, TransferId, codec,
};

/// Maximum transfers in one query. With 64 legs each, the reply has about 1.3 MB.
pub const TRANSFERS_ASKED_MAX: usize = 256;

/// A query to one shard. Each row of the reply is encoded separately.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum TransferQuestion {
    /// The names in a window of an index. One row: an `Option<Slice<TransferId>>`, which is `None`
    /// if the tenant has no such account.
    Names(TenantId, TransferIndex, Window),
    /// A [`TransferRecord`] for each of these transfers that exists. The gateway checks the tenant.
    Records(Vec<TransferId>),
    /// A [`PayeeRecord`] for each pair of a transfer from another shard and its payee here.
    Payees(Vec<(TransferId, AccountId)>),
    /// A tenant's postings after one of them. One row, an `ExportPostingsResponse` in protobuf, or
    /// none if the shard does not have that posting. From feature level 4.
    Export(TenantId, Option<Sequence>),
}

/// Which of a tenant's transfers a shard lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum TransferIndex {
    /// Every transfer that the tenant's accounts paid.
    Paid,
    /// Those that wait for another shard.
    Pending,
    /// Those with a returned leg.
    Returned,
    /// Those on an account's statement. One from another shard appears once for each leg that arrived.
    Account(AccountId),
}

/// The state of a leg. A transfer has the greatest state of its legs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum LegState {
    /// The payee is credited.
    Posted,
    /// The payee's shard refused it.
    Returned,
    /// The payee's shard has not answered.
    Pending,
}

/// A transfer as the payer's shard knows it.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct TransferRecord {
    pub journal: BookedJournal,
    pub states: Vec<LegState>,
    /// Its reversal, if that ran on this shard.
    pub reversed_by: Option<TransferId>,
}

impl TransferRecord {
    /// Presents a posted transaction as a transfer. No single shard has its whole journal, so this
    /// builds one from its record, without balances. Every payee appears to be on another shard, so
    /// that shard is asked who owns it.
    #[must_use]
    pub fn of_transaction(id: TransferId, record: &TransactionRecord) -> Option<Self> {
        let side = |account, tenant| BookedSide { account, tenant, balance: 0 };
        let legs = record.legs.iter().map(|leg| BookedLeg {
            debit: side(leg.debit, record.tenant),
            credit: side(
                AccountKind::DueTo(0).system_id(leg.currency, leg.debit.slot()),
                TenantId(0),
            ),
            amount: leg.amount,
            currency: leg.currency,
            counterparty: Some(leg.credit),
            part_of: None,
            value_date: record.value_date,
        });
        let (at, reverses) = (record.changed_at, record.reverses);
        let kind = reverses.map_or(JournalKind::Transaction, |_| JournalKind::Reversal);
        (record.state == TransactionState::Posted).then(|| Self {
            journal: BookedJournal { id, at, kind, reverses, legs: legs.collect() },
            states: vec![LegState::Posted; record.legs.len()],
            reversed_by: None,
        })
    }
}

/// A transfer as a payee's shard knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PayeeRecord {
    /// The payee's tenant, if the account exists.
    pub owner: Option<TenantId>,
    /// The transfer's reversal.
    pub reversed_by: Option<TransferId>,
}

/// All legs of a journal, by their payers and payees.
#[must_use]
pub fn paid_legs(journal: &BookedJournal) -> Vec<TransactionLeg> {
    let legs = journal.legs.iter().map(|leg| TransactionLeg {
        debit: leg.debit.account,
        credit: leg.party(&leg.credit),
        amount: leg.amount,
        currency: leg.currency,
    });
    legs.collect()
}

/// A leg's payee, if that is an account on another shard.
#[must_use]
pub fn remote_payee(leg: &BookedLeg) -> Option<AccountId> {
    let payee = leg.counterparty.filter(|_| leg.credit.owner().is_none())?;
    OrderId::of_payee(payee).is_none().then_some(payee)
}

/// Encodes the rows of an answer.
#[must_use]
pub fn rows(values: &[impl Encode]) -> Vec<Bytes> {
    let encoded = values.iter().map(|value| {
        let mut bytes = Vec::new();
        codec::put_cold(value, &mut bytes);
        bytes.into()
    });
    encoded.collect()
}

/// Decodes the rows of an answer. `None` if any is malformed.
#[must_use]
pub fn read_rows<T: Decode<()>>(rows: &[Bytes]) -> Option<Vec<T>> {
    rows.iter().map(|row| codec::get_cold(row).ok()).collect()
}
