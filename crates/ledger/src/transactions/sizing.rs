//! Flexible legs, which take what their payers have: `up_to` legs, and those of a forced reversal.
//!
//! Only the payer's shard knows the amount, and later legs on other shards may depend on it. So one round comes before the two phases:
//!
//! ```text
//! coordinator                               each other shard
//!                          Reserve ──────▶  holds what its payers of flexible legs have
//! computes every amount    ◀───── Reserved
//! prepares its own part    PrepareSized ─▶  replaces the reservation with an ordinary part, in one step
//! ```
//!
//! The reservation keeps other payments from spending the money in between. The round is skipped if the coordinator has all those
//! payers. The sized legs pass every check of an ordinary transaction, so sizing cannot break I4, I14 or I16.

use std::collections::BTreeMap;

use crate::ledger::Ledger;
use crate::model::amount::Amount;
use crate::model::id::{AccountId, TransferId};
use crate::protocol::message::two_phase::{Flexible, Funds, Part, Veto};
use crate::protocol::rejection::Rejection;
use crate::protocol::transaction::{TransactionAction, TransactionLeg, TransactionMode};
use crate::transactions::open::{Claim, Sizing};

impl Flexible {
    pub(super) const fn of(action: &TransactionAction) -> Option<Self> {
        if let TransactionAction::CreateUpTo { up_to, .. } = *action {
            Some(Self::Legs(up_to))
        } else if let TransactionAction::Force(_, debt_account) = *action {
            Some(Self::Forced(debt_account))
        } else {
            None
        }
    }

    pub(super) const fn debt_account(self) -> Option<AccountId> {
        if let Self::Forced(account) = self { Some(account) } else { None }
    }

    pub(super) fn includes(self, leg: u8) -> bool {
        match self {
            Self::Legs(bits) => bits.wrapping_shr(leg.into()) & 1 == 1,
            Self::Forced(_) => true,
        }
    }
}

impl Sizing {
    /// The transaction with its final amounts. A leg that comes to nothing is left out.
    ///
    /// A payer with a reservation always keeps a debit, so its shard is still asked to prepare.
    pub(super) fn size(&mut self, whole: &Part) -> Result<Part, Veto> {
        let mut funds: BTreeMap<_, _> = std::mem::take(&mut self.funds).into_iter().collect();
        let mut legs = Vec::with_capacity(whole.legs.len());
        for &(number, leg) in &whole.legs {
            let wanted = leg.amount.minor();
            let has = funds.get(&leg.debit).and_then(|it| u64::try_from(*it).ok()).unwrap_or(0);
            let taken = if self.flexible.includes(number) { wanted.min(has) } else { wanted };
            if let Some(amount) = Amount::checked(taken) {
                legs.push((number, counted(TransactionLeg { amount, ..leg }, &mut funds)));
            }
            let shortfall = Amount::checked(wanted.saturating_sub(taken));
            if let Some((debit, amount)) = self.flexible.debt_account().zip(shortfall) {
                if debit == leg.credit {
                    return Err(Veto::credit(number, Rejection::SameAccount));
                }
                self.debtors.extend(u8::try_from(legs.len()).map(|place| (place, leg.debit)));
                legs.push((number, counted(TransactionLeg { debit, amount, ..leg }, &mut funds)));
            }
        }
        let unfunded =
            |leg| Veto::debit(leg, Rejection::Insufficient { available: 0, requested: 1 });
        if legs.is_empty() {
            return Err(unfunded(0));
        }
        let sized = Part { legs, ..*whole };
        // A post names legs by index. If one moved up, the request's index would pay another payee.
        if matches!(whole.mode, TransactionMode::Hold { .. })
            && let Some(gap) = sized.first_renumbered()
        {
            return Err(unfunded(gap));
        }
        Ok(sized)
    }
}

impl Part {
    /// The first index at which a new transaction has another leg than its request had.
    pub(super) fn first_renumbered(&self) -> Option<u8> {
        let mut places = (0..=u8::MAX).zip(&self.legs);
        places.find(|(place, (number, _))| place != number).map(|(place, _)| place)
    }
}

/// Applies a leg to the funds that later legs find.
fn counted(leg: TransactionLeg, funds: &mut BTreeMap<AccountId, i64>) -> TransactionLeg {
    let minor = leg.amount.minor();
    funds.entry(leg.debit).and_modify(|it| *it = it.saturating_sub_unsigned(minor));
    funds.entry(leg.credit).and_modify(|it| *it = it.saturating_add_unsigned(minor));
    leg
}

impl Ledger {
    /// What this shard's payers of flexible legs have, without an overdraft. A forced reversal leaves out those that it may not debit.
    pub(super) fn find_funds(&mut self, part: &Part, flexible: Flexible) -> Result<Funds, Veto> {
        let debt_account = flexible.debt_account();
        if let Some(id) = debt_account.filter(|id| self.is_here(id)) {
            // A wallet would pay another's debt without the risk check, which reversals skip.
            if !self.owned(&id, part.tenant).map_err(|why| Veto::debit(0, why))?.kind.has_limit() {
                return Err(Veto::debit(0, Rejection::LimitNotAllowed));
            }
        }
        let mut funds = BTreeMap::new();
        for (number, leg) in &part.legs {
            if !self.is_here(&leg.debit) {
                continue;
            }
            self.touch_account(leg.debit);
            let veto = |why| Veto::debit(*number, why);
            let payer = self.owned(&leg.debit, part.tenant).map_err(veto)?;
            let is_frozen = payer.freezes.stops_debit();
            if debt_account.is_some() && (is_frozen || payer.closed || payer.protected) {
                continue;
            }
            if payer.currency != leg.currency {
                return Err(veto(Rejection::CurrencyMismatch));
            }
            payer.check_open().map_err(veto)?;
            if is_frozen {
                return Err(veto(Rejection::AccountFrozen));
            }
            if flexible.includes(*number) {
                let debits = part.legs.iter().filter(|(_, it)| it.debit == payer.id);
                let most: i128 = debits.map(|(_, it)| i128::from(it.amount.minor())).sum();
                let has = payer.posted.saturating_sub(payer.held.into()).min(most);
                funds.insert(payer.id, i64::try_from(has).unwrap_or(i64::MIN));
            }
        }
        Ok(funds.into_iter().collect())
    }

    /// Finds the funds, and holds them as a prepared part without legs.
    pub(super) fn reserve_funds(
        &mut self,
        id: TransferId,
        part: &Part,
        flexible: Flexible,
    ) -> Result<Funds, Veto> {
        let funds = self.find_funds(part, flexible)?;
        let claims: Vec<_> = (funds.iter().filter(|(_, has)| *has > 0))
            .map(|&(account, has)| Claim { account, held: has.unsigned_abs(), incoming: 0 })
            .collect();
        if !claims.is_empty() && part.mode != TransactionMode::DryRun {
            self.hold_part(
                id,
                Part { mode: TransactionMode::Post, legs: Vec::new(), ..*part },
                claims,
            );
        }
        Ok(funds)
    }
}
