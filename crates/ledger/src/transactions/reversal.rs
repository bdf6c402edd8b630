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
use crate::protocol::transaction::{Portion, Reversal, TransactionLeg, TransactionMode};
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

impl Reversal {
    /// What to pay back of each leg, given what is left of it.
    fn amounts(&self, left: &[u64]) -> Result<Vec<u64>, Rejection> {
        let all = left.iter().copied().fold(0, u64::saturating_add);
        if all == 0 {
            return Err(Rejection::AlreadyReversed);
        }
        match &self.portion {
            Portion::Rest => Ok(left.to_vec()),
            Portion::Amount(amount) => {
                let payer = self.legs.first().map(|leg| leg.debit);
                if self.legs.iter().any(|leg| Some(leg.debit) != payer) {
                    return Err(Rejection::InvalidCommand);
                }
                if amount.minor() > all {
                    return Err(Rejection::ReversalExceeded {
                        left: all,
                        requested: amount.minor(),
                    });
                }
                Ok(apportion(amount.minor(), left))
            }
            Portion::Legs(chosen) => {
                let mut amounts = vec![0_u64; left.len()];
                for (number, amount) in chosen {
                    let place = usize::from(*number);
                    let (sum, &left) = (amounts.get_mut(place).zip(left.get(place)))
                        .ok_or(Rejection::InvalidCommand)?;
                    *sum = sum.saturating_add(amount.minor());
                    if *sum > left {
                        return Err(Rejection::ReversalExceeded { left, requested: *sum });
                    }
                }
                Ok(amounts)
            }
        }
    }
}

/// Divides a total in proportion to weights, without losing any units.
///
/// Each share is rounded down. The leftover units go to the largest remainders, with ties going to
/// the earliest.
#[must_use]
pub fn apportion(total: u64, weights: &[u64]) -> Vec<u64> {
    let all: u128 = weights.iter().copied().map(u128::from).sum();
    let divide = |weight: &u64| {
        let exact = u128::from(total).saturating_mul((*weight).into());
        let share = exact.checked_div(all).and_then(|it| u64::try_from(it).ok());
        (share.unwrap_or(0), exact.checked_rem(all).unwrap_or(0))
    };
    let mut shares: Vec<(u64, u128)> = weights.iter().map(divide).collect();
    let rest = shares.iter().fold(total, |rest, (share, _)| rest.saturating_sub(*share));
    let mut order: Vec<_> = shares.iter_mut().filter(|(_, remainder)| *remainder > 0).collect();
    order.sort_by_key(|(_, remainder)| std::cmp::Reverse(*remainder));
    for ((share, _), _) in order.into_iter().zip(0..rest) {
        *share = share.saturating_add(1);
    }
    shares.into_iter().map(|(share, _)| share).collect()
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
        let amounts = reversal.amounts(&left.collect::<Vec<_>>())?;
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
