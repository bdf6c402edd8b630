//! Models the money that transactions moved, from the clients' outcomes.

use ledger::{
    Amount, Command, Portion, Rejection, Reversal, TransactionAction, TransactionLeg,
    TransactionMode, TransferId,
};

use super::Effects;
use crate::oracle::Promise;
use crate::work::Work;

/// A transaction that was created. A reversal is one too.
#[derive(Clone, Debug, Default)]
pub(crate) struct TransactionEffect {
    pub(crate) legs: Vec<TransactionLeg>,
    pub(crate) is_posted: bool,
    /// How many requests have posted or voided it.
    pub(crate) ends: u64,
    /// What reversals have paid back of each leg, in minor units.
    pub(crate) reversed: Vec<u64>,
}

impl TransactionEffect {
    fn new(legs: Vec<TransactionLeg>, is_posted: bool) -> Self {
        Self { reversed: vec![0; legs.len()], legs, is_posted, ends: 0 }
    }
}

impl Effects {
    pub(super) fn post_transactions(&mut self, promises: &[Vec<Promise>]) {
        let mut done = Vec::new();
        for Promise { request, outcome, .. } in promises.iter().flatten() {
            let Command::Transaction { action, .. } = &request.command else { continue };
            match outcome {
                Some(Ok(posted)) => done.push((posted.transfer, &**action)),
                Some(Err(Rejection::LegRejected { cause, .. })) => {
                    self.ended(Work::Transaction, &cause.code().to_lowercase().replace('_', "-"));
                }
                Some(Err(Rejection::TransactionEnded { state })) => {
                    self.ended(Work::Transaction, &format!("already-{state}"));
                }
                Some(Err(Rejection::ReversalExceeded { .. })) => {
                    self.ended(Work::Transaction, "reversal-exceeded");
                }
                Some(Err(_)) | None => {}
            }
        }
        // Clients reverse the remainder only after their other reversals have outcomes.
        done.sort_by_key(|(_, action)| match action {
            TransactionAction::Create { .. } => 0,
            TransactionAction::Reverse(Reversal { portion: Portion::Rest, .. }) => 2,
            _ => 1,
        });
        for (id, action) in done {
            let how = self.take_action(id, action);
            self.ended(Work::Transaction, how);
        }
        let posted = self.transactions.values().filter(|it| it.is_posted);
        for leg in posted.flat_map(|it| it.legs.clone()).collect::<Vec<_>>() {
            self.moves(leg.debit, leg.credit, leg.amount.minor());
        }
    }

    /// Applies a successful request, and returns the name of its ending.
    fn take_action(&mut self, id: TransferId, action: &TransactionAction) -> &'static str {
        match action {
            TransactionAction::Create { mode: TransactionMode::DryRun, .. } => "tried",
            TransactionAction::Create { legs, mode } => {
                let is_posted = *mode == TransactionMode::Post;
                self.transactions.insert(id, TransactionEffect::new(legs.clone(), is_posted));
                if is_posted { "posted" } else { "held" }
            }
            TransactionAction::Post(of) | TransactionAction::Void(of) => {
                let is_post = matches!(action, TransactionAction::Post(_));
                let held = self.transactions.entry(*of).or_default();
                held.ends = held.ends.saturating_add(1);
                held.is_posted |= is_post;
                if is_post { "posted-later" } else { "voided" }
            }
            TransactionAction::PostPart(of, portion) => {
                let held = self.transactions.entry(*of).or_default();
                let legs = (0..=u8::MAX).zip(&held.legs);
                held.legs =
                    legs.filter_map(|(n, leg)| resized(*leg, chosen(portion, n)?)).collect();
                (held.ends, held.is_posted) = (held.ends.saturating_add(1), true);
                "posted-in-part"
            }
            TransactionAction::CreateUpTo { legs, up_to, .. } => {
                let sized = (0..u64::BITS).zip(legs).filter_map(|(number, leg)| {
                    let is_flexible = up_to.wrapping_shr(number) & 1 == 1;
                    if is_flexible { resized(*leg, self.takes(leg)) } else { Some(*leg) }
                });
                let sized: Vec<_> = sized.collect();
                let how = if sized == *legs { "took-all" } else { "took-less" };
                self.transactions.insert(id, TransactionEffect::new(sized, true));
                how
            }
            TransactionAction::Reverse(reversal) => {
                let legs = self.reversing_legs(reversal);
                self.transactions.insert(id, TransactionEffect::new(legs, true));
                "reversed"
            }
            TransactionAction::Force(reversal, debt) => {
                let mut legs = Vec::new();
                for leg in self.reversing_legs(reversal) {
                    let taken = self.takes(&leg);
                    let shortfall = leg.amount.minor().saturating_sub(taken);
                    legs.extend(resized(leg, taken));
                    legs.extend(resized(TransactionLeg { debit: *debt, ..leg }, shortfall));
                }
                let has_debt = legs.iter().any(|leg| leg.debit == *debt);
                self.transactions.insert(id, TransactionEffect::new(legs, true));
                if has_debt { "left-debt" } else { "forced" }
            }
        }
    }

    /// Counts a reversal against its original, and returns the legs that pay it back.
    fn reversing_legs(&mut self, reversal: &Reversal) -> Vec<TransactionLeg> {
        let original = self.transactions.entry(reversal.original).or_default();
        let pairs = original.legs.iter().zip(&mut original.reversed);
        let legs = (0..=u8::MAX).zip(pairs).filter_map(|(number, (leg, reversed))| {
            let rest = leg.amount.minor().saturating_sub(*reversed);
            let minor = chosen(&reversal.portion, number).unwrap_or(rest);
            *reversed = reversed.saturating_add(minor);
            resized(TransactionLeg { debit: leg.credit, credit: leg.debit, ..*leg }, minor)
        });
        legs.collect()
    }

    /// What a flexible leg takes. Its payer has what a transaction gave it, less the transfer that `balances` has counted. If that
    /// transfer came later and succeeded, there was enough for both.
    fn takes(&self, leg: &TransactionLeg) -> u64 {
        let given =
            self.transactions.values().flat_map(|it| &it.legs).filter(|it| it.credit == leg.debit);
        let given: i128 = given.map(|it| i128::from(it.amount.minor())).sum();
        let has = given.saturating_add(self.balances.get(&leg.debit).copied().unwrap_or(0));
        leg.amount.minor().min(u64::try_from(has).unwrap_or(0))
    }
}

/// A leg's amount in a portion that names its legs.
fn chosen(portion: &Portion, number: u8) -> Option<u64> {
    let Portion::Legs(all) = portion else { return None };
    Some(all.iter().filter(|(n, _)| *n == number).map(|(_, it)| it.minor()).sum())
}

fn resized(leg: TransactionLeg, minor: u64) -> Option<TransactionLeg> {
    Some(TransactionLeg { amount: Amount::from_minor(minor).ok()?, ..leg })
}
