//! What a bill is made of.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};
use ledger::Feature;

use super::debts::{Item, Kind};
use super::{Outcome, Record};

/// A kind of debt on a bill, in the order in which a statement lists them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum PartKind {
    /// Purchases, less refunds and repayments.
    Purchases,
    /// Cash draws, less repayments.
    Cash,
    /// Principal that earlier bills left to revolve.
    Revolving,
    /// A plan's principal.
    Instalment,
    Interest,
    Fee,
    /// Penalties and late fees.
    Penalty,
}

/// One line item of a bill. The parts add up to the billed amount.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct BillPart {
    pub kind: PartKind,
    pub plan: Option<u32>,
    pub amount: u64,
}

impl Outcome {
    pub(super) fn record_parts(&mut self, number: u32) {
        if !self.line.has(Feature::BillParts) {
            return;
        }
        let mut sums: BTreeMap<_, u64> = BTreeMap::new();
        for (item, amount) in self.line.debts.iter().filter(|(item, _)| item.bill == number) {
            let plan = item.plan.filter(|_| item.rate_mark().is_none());
            let sum = sums.entry((kind_of(item), plan)).or_default();
            *sum = sum.saturating_add(amount);
        }
        let parts = sums.into_iter().map(|((kind, plan), amount)| BillPart { kind, plan, amount });
        self.records.push(Record::BillParts(number, parts.collect()));
    }
}

const fn kind_of(item: Item) -> PartKind {
    match item.kind {
        Kind::Purchase => PartKind::Purchases,
        Kind::Cash => PartKind::Cash,
        Kind::Revolving => PartKind::Revolving,
        Kind::Instalment | Kind::DailyInstalment => PartKind::Instalment,
        Kind::Interest => PartKind::Interest,
        Kind::Fee => PartKind::Fee,
        Kind::Penalty => PartKind::Penalty,
    }
}
