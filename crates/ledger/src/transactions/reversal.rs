//! Reversals of transactions and transfers, whole or in part.
//!
//! One shard coordinates all reversals of an original, and counts what they pay back. For a transfer it is the shard on which
//! [`crate::Command::Reverse`] runs, so each kind of reversal sees the other.

use bincode::{Decode, Encode};

use crate::codec;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::amount::Amount;
use crate::model::id::{TenantId, TransferId};
use crate::model::key::RETENTION_MS;
use crate::protocol::child::Parent;
use crate::protocol::message::two_phase::Part;
use crate::protocol::rejection::Rejection;
use crate::protocol::transaction::{Reversal, TransactionLeg, TransactionMode};
use crate::transactions::open::Coordinated;

/// A posted reversal, as a child of [`Parent::reversals_of`].
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Reversed {
    /// The reversal, which is a transaction.
    pub by: TransferId,
    /// How much of each leg has been paid back by this and all earlier reversals, in minor units.
    pub totals: Vec<u64>,
}

impl Reversed {
    #[must_use]
    pub fn read(value: &[u8]) -> Option<Self> {
        codec::get_cold(value).ok()
    }
}

/// Adds a reversal's legs to the per-leg totals of its original.
fn add_legs(totals: &mut [u64], reversal: &Part) {
    for (number, leg) in &reversal.legs {
        if let Some(total) = totals.get_mut(usize::from(*number)) {
            *total = total.saturating_add(leg.amount.minor());
        }
    }
}

impl Ledger {
    /// The transaction that carries out a reversal, and what earlier ones have paid back. The last
    /// leg is undone first.
    pub(super) fn plan_reversal(
        &self,
        tenant: TenantId,
        reversal: &Reversal,
        fetched: &Fetched,
    ) -> Result<(Part, Vec<u64>), Rejection> {
        let Reversal { original, posted_at, legs, returned, .. } = reversal;
        if posted_at.plus_ms(RETENTION_MS) <= self.now {
            return Err(Rejection::TransferTooOld);
        }
        if self.recent.reversal(original).is_some()
            || fetched.has_reversal(original)
            || self.channels.is_undoing(original)
        {
            return Err(Rejection::AlreadyReversed);
        }
        self.check_reversal_date(*original, *posted_at, fetched)?;
        let stored = self.newest_child(Parent::reversals_of(*original), fetched);
        let mut reversed = stored.and_then(Reversed::read).map(|it| it.totals).unwrap_or_default();
        reversed.resize(legs.len(), 0);
        let mut taken = reversed.clone();
        let undecided = self.transactions.reversals_of(*original);
        for other in undecided.filter_map(|id| self.transactions.coordinated(&id)) {
            add_legs(&mut taken, &other.whole);
        }
        let left = legs.iter().zip(taken).zip(0..u64::BITS).map(|((leg, taken), number)| {
            let is_returned = returned.wrapping_shr(number) & 1 == 1;
            if is_returned { 0 } else { leg.amount.minor().saturating_sub(taken) }
        });
        let left: Vec<u64> = left.collect();
        if left.iter().all(|minor| *minor == 0) {
            return Err(Rejection::AlreadyReversed);
        }
        let exceeded = |left, requested| Rejection::ReversalExceeded { left, requested };
        let amounts = reversal.portion.amounts(legs, &left, exceeded)?;
        let turned = (0..=u8::MAX).zip(legs).zip(amounts).filter_map(|((number, leg), minor)| {
            let amount = Amount::from_minor(minor).ok()?;
            Some((number, TransactionLeg { debit: leg.credit, credit: leg.debit, amount, ..*leg }))
        });
        let mut legs: Vec<_> = turned.collect();
        legs.reverse();
        let (mode, reverses) = (TransactionMode::Post, Some(*original));
        let value_date = self.request_date().map(|dated| dated.date);
        Ok((Part { tenant, origin: None, mode, reverses, value_date, legs }, reversed))
    }

    /// Counts a transaction that was just posted, if it is a reversal.
    pub(super) fn record_reversal(&mut self, by: TransferId, it: &Coordinated) {
        let Some(original) = it.whole.reverses else { return };
        let (mut totals, mut bytes) = (it.reversed.clone(), Vec::new());
        add_legs(&mut totals, &it.whole);
        self.transactions.note_reversed(original, &totals);
        codec::put_cold(&Reversed { by, totals }, &mut bytes);
        self.add_child(Parent::reversals_of(original), &bytes);
    }

    /// Whether a transaction has reversed any of a transfer, or is about to.
    pub(crate) fn is_partly_reversed(&self, transfer: TransferId, fetched: &Fetched) -> bool {
        self.newest_child(Parent::reversals_of(transfer), fetched).is_some()
            || self.transactions.reversals_of(transfer).next().is_some()
    }
}
