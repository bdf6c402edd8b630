//! What was owed, paid and decided, as far as a later decision can need it.
//!
//! Apply cannot replay a line's history. So the line keeps these bounded facts, and `standing.rs`
//! derives from them what stands against the borrower. No rule updates a standing itself.

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use ledger::Feature;

use super::Line;
use super::pause::Pauses;
use super::payments::Payments;
use super::settlement::Settlement;
use super::standing::MissedBill;
use super::timeline::Timeline;
use crate::model::calendar::BusinessDate;

/// All fields keep their defaults until the line has [`ledger::Feature::CreditFacts`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Facts {
    pub(crate) is_kept: bool,
    /// The last day that has no facts, if the line was used by then.
    pub(super) unknown_until: Option<BusinessDate>,
    /// Whether the line has had debt without a break since then.
    pub(super) has_older_debt: bool,
    pub(super) timeline: Timeline,
    pub(super) payments: Payments,
    /// All that was ever lent, less what cases have cleared.
    pub(super) lent: u64,
    /// All interest, fees and penalties, less what was given back.
    pub(super) charged: u64,
    /// Whether a default or a mark has stood against the borrower since that was zero.
    pub(super) was_marked: bool,
    pub(super) pauses: Pauses,
    /// Oldest first.
    pub(super) missed: Vec<MissedBill>,
    pub(super) settlement: Option<Settlement>,
    /// When the lender restructured the debt, unless it has unfrozen the line since.
    pub(super) restructured_on: Option<BusinessDate>,
    /// When the lender first wrote debt off, or settled it for less.
    pub(super) given_up_on: Option<BusinessDate>,
    /// The open plans that were agreed elsewhere.
    pub(super) imported: BTreeSet<u32>,
    /// The open plans that the lender made without a request.
    pub(super) imposed: BTreeSet<u32>,
    /// The daily interest under which each hold was placed, if the line's has risen since.
    pub(super) hold_ppm: BTreeMap<u128, u32>,
}

/// The facts that came with [`ledger::Feature::KeptCredits`]. Until then all fields keep their defaults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct LaterFacts {
    pub(crate) is_kept: bool,
    /// Whether the line has had debt or holds without a break since before these facts. That debt must never become more expensive.
    pub(super) has_older_debt: bool,
    /// The purchases that have not come back, since debt was last written off.
    pub(super) goods: u64,
    /// The part of `goods` from before the lender's latest credit.
    pub(super) credited_goods: u64,
    /// The part of the forgiven debt that was given as credits.
    pub(super) credits: u64,
    /// The credits that refunds did not reclaim, because the borrower keeps other goods.
    pub(super) spared: u64,
    /// How many times debt was written off as fraud.
    pub(super) frauds: u32,
}

impl Facts {
    /// Whether they cover all that the line has lent.
    pub(super) const fn are_complete(&self) -> bool {
        self.is_kept && self.unknown_until.is_none()
    }

    /// The end of the time without facts, if `date` is in it. What was borrowed then must never
    /// become more expensive.
    pub(super) fn gap_at(&self, date: BusinessDate) -> Option<BusinessDate> {
        self.unknown_until.filter(|until| date <= *until)
    }
}

impl Line {
    pub(super) fn owes_or_holds(&self) -> bool {
        !(self.debts.is_empty() && self.holds.is_empty())
    }

    /// Whether a rule that makes debt dearer holds for all of the line's.
    pub(super) const fn has_for_all_debt(&self, feature: Feature) -> bool {
        self.has(feature) && !self.later.has_older_debt
    }

    /// A copy for a bounce, without the facts that a bounce does not change.
    #[must_use]
    pub(crate) fn snapshot(&self) -> Self {
        let mut copy = self.clone();
        copy.facts.timeline.forget_before(self.today);
        copy.facts.pauses = Pauses::default();
        copy
    }

    pub(super) fn forget_ended(&mut self) {
        let Facts { imported, imposed, hold_ppm, .. } = &mut self.facts;
        imported.retain(|number| self.plans.contains_key(number));
        imposed.retain(|number| self.plans.contains_key(number));
        hold_ppm.retain(|id, _| self.holds.contains_key(id));
        self.facts.has_older_debt &= !self.debts.is_empty();
        self.later.has_older_debt &= self.owes_or_holds();
        self.end_pauses();
        if self.disputes().is_empty() {
            self.facts.timeline.expire(self.today);
        }
    }
}
