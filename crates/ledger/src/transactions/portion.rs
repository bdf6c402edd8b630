//! Parts of a transaction: how much of each leg is reversed, or is posted after a hold.

use std::collections::BTreeMap;

use crate::model::amount::Amount;
use crate::model::id::AccountId;
use crate::protocol::message::two_phase::{LegAmounts, Part, Veto};
use crate::protocol::rejection::Rejection;
use crate::protocol::transaction::{Portion, TransactionLeg};

impl Portion {
    /// What to take of each leg, given what is left of it. `exceeded` gets what is left, and what was requested.
    pub(super) fn amounts(
        &self,
        legs: &[TransactionLeg],
        left: &[u64],
        exceeded: fn(u64, u64) -> Rejection,
    ) -> Result<Vec<u64>, Rejection> {
        match self {
            Self::Rest => Ok(left.to_vec()),
            Self::Amount(amount) => {
                let payer = legs.first().map(|leg| leg.debit);
                if legs.iter().any(|leg| Some(leg.debit) != payer) {
                    return Err(Rejection::InvalidCommand);
                }
                let all = left.iter().copied().fold(0, u64::saturating_add);
                if amount.minor() > all {
                    return Err(exceeded(all, amount.minor()));
                }
                Ok(apportion(amount.minor(), left))
            }
            Self::Legs(chosen) => {
                let mut amounts = vec![0_u64; left.len()];
                for (number, amount) in chosen {
                    let place = usize::from(*number);
                    let (sum, &left) = (amounts.get_mut(place).zip(left.get(place)))
                        .ok_or(Rejection::InvalidCommand)?;
                    *sum = sum.saturating_add(amount.minor());
                    if *sum > left {
                        return Err(exceeded(left, *sum));
                    }
                }
                Ok(amounts)
            }
        }
    }
}

impl Part {
    /// What to post of a held transaction.
    pub(super) fn amounts_to_post(&self, portion: &Portion) -> Result<LegAmounts, Rejection> {
        let legs = self.plain_legs();
        let whole: Vec<_> = legs.iter().map(|leg| leg.amount.minor()).collect();
        let exceeded = |remaining, requested| Rejection::HoldExceeded { remaining, requested };
        let amounts = portion.amounts(&legs, &whole, exceeded)?;

        // A payer that passes money on has only the difference held. It cannot receive less and pay the same (I4).
        let mut held = BTreeMap::<AccountId, i128>::new();
        for (payer, spent) in net_spending(&legs, &whole) {
            let most = held.entry(payer).or_default();
            *most = spent.max(*most);
        }
        for (place, (payer, spent)) in (0..=u8::MAX).zip(net_spending(&legs, &amounts)) {
            if held.get(&payer).is_none_or(|held| spent > *held) {
                let why = Rejection::Insufficient { available: 0, requested: 0 };
                return Err(Veto::debit(place, why).into());
            }
        }
        let numbered = self.legs.iter().zip(amounts);
        let posted: LegAmounts = numbered
            .filter_map(|((number, _), minor)| Some((*number, Amount::checked(minor)?)))
            .collect();
        if posted.is_empty() { Err(Rejection::InvalidCommand) } else { Ok(posted) }
    }

    /// The legs that have one of these amounts, lowered to it.
    pub(super) fn reduced_to(&self, amounts: &[(u8, Amount)]) -> Self {
        let legs = self.legs.iter().filter_map(|&(number, leg)| {
            let amount = amount_of(amounts, number)?.min(leg.amount);
            Some((number, TransactionLeg { amount, ..leg }))
        });
        Self { legs: legs.collect(), ..*self }
    }
}

pub(super) fn amount_of(amounts: &[(u8, Amount)], leg: u8) -> Option<Amount> {
    amounts.iter().find(|(number, _)| *number == leg).map(|(_, amount)| *amount)
}

/// For each leg: its payer, and what that has paid less what it has received so far.
fn net_spending(
    legs: &[TransactionLeg],
    amounts: &[u64],
) -> impl Iterator<Item = (AccountId, i128)> {
    let mut spent = BTreeMap::<AccountId, i128>::new();
    legs.iter().zip(amounts).map(move |(leg, &minor)| {
        let payee = spent.entry(leg.credit).or_default();
        *payee = payee.saturating_sub(minor.into());
        let payer = spent.entry(leg.debit).or_default();
        *payer = payer.saturating_add(minor.into());
        (leg.debit, *payer)
    })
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
