//! The events of a held transaction, from which each payer learns what holds its money, and when that ends.
//!
//! A shard that has voted does not know whether the transaction was held or rejected, and an `Abort` gives no reason. So the
//! coordinator sends each state in a message of its own. That follows the `Commit` or `Abort`, so that no event precedes its effect.

use std::collections::{BTreeMap, BTreeSet};

use crate::codec;
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::id::{AccountId, OrderId, TransferId};
use crate::model::transaction_state::TransactionState;
use crate::protocol::child::Parent;
use crate::protocol::message::two_phase::{Kind, Part, StateReport};
use crate::protocol::transaction::TransactionMode;

impl Ledger {
    /// Reports a held transaction's new state to the payers after the first, whose event is stored with the record.
    pub(super) fn report_to_other_payers(
        &mut self,
        id: TransferId,
        whole: &Part,
        state: TransactionState,
    ) {
        if !matches!(whole.mode, TransactionMode::Hold { .. })
            || !self.has(Feature::HeldPayerEvents)
        {
            return;
        }
        let mut by_shard = BTreeMap::<u16, BTreeSet<AccountId>>::new();
        for (_, leg) in whole.legs.iter().filter(|(_, leg)| Some(leg.debit) != whole.first_payer())
        {
            by_shard.entry(self.shard_of(&leg.debit)).or_default().insert(leg.debit);
        }
        for (shard, payers) in by_shard {
            if shard == self.books.shard {
                payers.into_iter().for_each(|payer| self.report_state(id, state, payer));
            } else {
                let payers = payers.into_iter().collect();
                let report = StateReport { state, value_date: whole.value_date, payers };
                self.send_transaction(shard, id, Kind::Report(report));
            }
        }
    }

    /// Stores the events that the coordinator has sent, whatever this shard's level.
    pub(super) fn take_report(&mut self, id: TransferId, report: StateReport) {
        if let Some(date) = report.value_date {
            let mut bytes = Vec::new();
            codec::put_cold(&date, &mut bytes);
            self.add_child(Parent::transaction_date(id), &bytes);
        }
        for payer in report.payers {
            self.report_state(id, report.state, payer);
        }
    }

    pub(super) fn report_state(
        &mut self,
        id: TransferId,
        state: TransactionState,
        payer: AccountId,
    ) {
        if let Some(report) = self.products.transaction(id, state, payer) {
            self.report_here(OrderId::from_u128(payer.to_u128()), report);
        }
    }
}
