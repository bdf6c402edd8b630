//! From evidence to sub-scores, the score and its zone. All in integers.

use bincode::{Decode, Encode};

use super::action::Inputs;
use crate::event::score::Zone;
use crate::tables::ScoreTable;
use crate::tables::score::SCORE_MAX;

/// What the ledger saw in the last six months.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Evidence {
    pub payments: u32,
    /// Calendar months with enough payments for the first bonus.
    pub active_months: u32,
    /// Calendar months with enough payments for the second bonus.
    pub busy_months: u32,
    /// Orders and bills that were paid on time.
    pub on_time: u32,
    pub defaults: u32,
    pub complaints: u32,
}

/// The four parts of a score.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct SubScores {
    /// Payment behaviour.
    pub payment: u16,
    /// Keeping to agreements (守约).
    pub compliance: u16,
    /// Social stability.
    pub social: u16,
    pub assets: u16,
}

fn points(count: u32, each: u16) -> u16 {
    u16::try_from(count).unwrap_or(u16::MAX).saturating_mul(each)
}

fn capped<const N: usize>(parts: [u16; N]) -> u16 {
    parts.into_iter().fold(0, u16::saturating_add).min(SCORE_MAX)
}

impl Evidence {
    /// Deductions come after the cap, so that many small orders cannot hide a default.
    pub(super) fn compliance(self, table: &ScoreTable) -> u16 {
        capped([table.compliance_base, points(self.on_time, table.on_time_points)])
            .saturating_sub(points(self.defaults, table.default_points))
            .saturating_sub(points(self.complaints, table.complaint_points))
    }
}

impl SubScores {
    pub(super) fn of(evidence: Evidence, inputs: &Inputs, table: &ScoreTable) -> Self {
        let friends = points(inputs.good_friends.unwrap_or(0).into(), table.friend_points);
        let has_fund = inputs.money_fund > Some(table.money_fund_above_minor);
        Self {
            payment: capped([
                table.payment_base,
                points(evidence.payments, table.payment_points).min(table.payment_points_max),
                points(evidence.active_months, table.active_month_points),
                points(evidence.busy_months, table.busy_month_points),
            ]),
            compliance: evidence.compliance(table),
            social: capped([
                inputs.social.unwrap_or(table.input_base),
                friends.min(table.friend_points_max),
            ]),
            assets: capped([
                inputs.assets.unwrap_or(table.input_base),
                points(has_fund.into(), table.money_fund_points),
            ]),
        }
    }

    /// The weighted mean, rounded down.
    pub(super) fn score(self, table: &ScoreTable) -> u16 {
        let parts = [self.payment, self.compliance, self.social, self.assets].map(u32::from);
        let weighted = parts.into_iter().zip(table.weights());
        let sum: u32 = weighted.map(|(part, weight)| part.saturating_mul(weight.into())).sum();
        u16::try_from(sum / 100).unwrap_or(SCORE_MAX)
    }
}

impl Zone {
    /// A score drops into a zone as soon as it crosses the zone's bound, but must rise well above
    /// the bound to leave.
    pub(super) fn after(self, score: u16, table: &ScoreTable) -> Self {
        let is_in = |zone, below: u16| {
            score < below.saturating_add(if self <= zone { table.hysteresis } else { 0 })
        };
        if is_in(Self::Red, table.red_below) {
            Self::Red
        } else if is_in(Self::Yellow, table.yellow_below) {
            Self::Yellow
        } else {
            Self::Green
        }
    }
}
