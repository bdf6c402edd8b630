//! Recognises a lender's correction that is sent again under a new key: by a second clerk, or by running a command twice.
//!
//! The reason is not compared. Two clerks word it differently, and it must stay erasable. Nor is the kind, because one clerk
//! may waive the charge that another forgives.

use bincode::{Decode, Encode};
use ledger::{Rejection, Time};

use crate::loan::line::{Case, CaseKind};

/// How long the same correction counts as a repeat: a day, which covers a change of shift.
const REPEAT_MS: u64 = 24 * 60 * 60 * 1_000;

/// Maximum corrections of a line in that time. It bounds the order's body.
const REMEMBERED_MAX: usize = 16;

/// A line's latest waivers and credits, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct RecentCorrections(Vec<Correction>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
struct Correction {
    minor: u64,
    until: Time,
}

impl RecentCorrections {
    /// Remembers a waiver or a credit. One that names no amount cancels only what is unpaid, so it is never a repeat.
    pub(super) fn add(
        &mut self,
        case: &Case,
        names_amount: bool,
        now: Time,
    ) -> Result<(), Rejection> {
        if !matches!(case.kind, CaseKind::Waived | CaseKind::Credited) {
            return Ok(());
        }
        let minor = case.amount;
        self.0.retain(|it| now < it.until);
        let same = self.0.iter().rfind(|it| it.minor == minor);
        if let Some(&Correction { until, .. }) = same.filter(|_| names_amount) {
            return Err(Rejection::CorrectionRepeated { requested: minor, until });
        }
        if let Some(oldest) = self.0.first().filter(|_| self.0.len() >= REMEMBERED_MAX) {
            return Err(Rejection::TooManyCorrections { until: oldest.until });
        }
        self.0.push(Correction { minor, until: now.plus_ms(REPEAT_MS) });
        Ok(())
    }
}
