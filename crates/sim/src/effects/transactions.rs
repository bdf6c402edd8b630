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
            TransactionAction::Reverse(Reversal { original, portion, .. }) => {
                let original = self.transactions.entry(*original).or_default();
                let mut legs = Vec::new();
                let pairs = original.legs.iter().zip(&mut original.reversed);
                for (number, (leg, reversed)) in (0..=u8::MAX).zip(pairs) {
                    let minor = if let Portion::Legs(chosen) = portion {
                        chosen.iter().filter(|(n, _)| *n == number).map(|(_, it)| it.minor()).sum()
                    } else {
                        leg.amount.minor().saturating_sub(*reversed)
                    };
                    *reversed = reversed.saturating_add(minor);
                    let (debit, credit) = (leg.credit, leg.debit);
                    let turned = |amount| TransactionLeg { debit, credit, amount, ..*leg };
                    legs.extend(Amount::from_minor(minor).ok().map(turned));
                }
                self.transactions.insert(id, TransactionEffect::new(legs, true));
                "reversed"
            }
        }
    }
}
