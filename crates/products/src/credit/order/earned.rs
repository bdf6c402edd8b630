//! What a line has earned and lost, for the portfolio report.
//!
//! The accounts of income and expense are kept for a whole shard. So each line adds up its own entries
//! on them, from feature level 3 on.

use bincode::{Decode, Encode};
use ledger::Feature;

use super::Body;
use crate::loan::line::{Account, Entry, Outcome};

/// Net amounts, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Earned {
    /// Interest that was charged and not waived.
    pub interest: i64,
    /// Fees that were charged and not waived.
    pub fees: i64,
    /// Penalties and late fees that were charged and not waived.
    pub penalties: i64,
    /// What was written off or given up, less what was recovered.
    pub lost: i64,
}

impl Earned {
    fn credit(&mut self, account: Account, minor: i64) {
        if account == Account::InterestIncome {
            self.interest = self.interest.saturating_add(minor);
        } else if account == Account::FeeIncome {
            self.fees = self.fees.saturating_add(minor);
        } else if account == Account::PenaltyIncome {
            self.penalties = self.penalties.saturating_add(minor);
        } else if account == Account::Expense {
            self.lost = self.lost.saturating_sub(minor);
        }
    }
}

impl Body {
    /// The line's income since feature level 3, and all its losses.
    #[must_use]
    pub fn earned(&self) -> Earned {
        let stored = self.earned;
        Earned { lost: stored.lost.saturating_add_unsigned(self.line.written_off()), ..stored }
    }

    /// Counts an outcome before it replaces the line. The stored loss leaves out the written-off
    /// debt that the line keeps itself, so that a write-off of level 2 is counted too.
    pub(super) fn count_earned(&mut self, outcome: &Outcome) {
        if !self.line.has(Feature::Lending) {
            return;
        }
        let earned = &mut self.earned;
        for &Entry { debit, credit, amount } in &outcome.entries {
            earned.credit(credit, 0_i64.saturating_add_unsigned(amount));
            earned.credit(debit, 0_i64.saturating_sub_unsigned(amount));
        }
        let lost = earned.lost.saturating_add_unsigned(self.line.written_off());
        earned.lost = lost.saturating_sub_unsigned(outcome.line.written_off());
    }
}
