//! The table of Pay Score's weights, points and thresholds.

use ledger::{AMOUNT_MAX, Directory, Time};
use serde::{Deserialize, Serialize};

use crate::model::rate::PPM;

pub const SCORE: &str = "score";

/// The rules of Pay Score. Points are those of a sub-score, before its weight.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ScoreTable {
    /// Whether opening needs a real name, a face check and a bound card.
    pub requires_verification: bool,
    /// The minimum age that needs no guardian.
    pub age_min: u8,
    /// The maximum age that needs no guardian.
    pub age_max: u8,
    /// The weight of payment behaviour, in percent.
    pub payment_weight: u8,
    /// The weight of compliance, in percent.
    pub compliance_weight: u8,
    /// The weight of the social sub-score, in percent.
    pub social_weight: u8,
    /// The weight of assets, in percent.
    pub assets_weight: u8,
    /// The payment sub-score of a customer with no payments.
    pub payment_base: u16,
    /// For each payment.
    pub payment_points: u16,
    /// The cap on points from payments.
    pub payment_points_max: u16,
    /// Payments that make a calendar month active.
    pub active_month_payments: u16,
    /// For each active month.
    pub active_month_points: u16,
    /// Payments that make a calendar month busy.
    pub busy_month_payments: u16,
    /// For each busy month, in addition to its points as an active month.
    pub busy_month_points: u16,
    /// The compliance sub-score of a customer with no orders.
    pub compliance_base: u16,
    /// For each order or bill that was paid on time.
    pub on_time_points: u16,
    /// Deducted for each default.
    pub default_points: u16,
    /// Deducted for each complaint.
    pub complaint_points: u16,
    /// The social or assets input until the tenant supplies one.
    pub input_base: u16,
    /// For each friend in good standing.
    pub friend_points: u16,
    /// The cap on points from friends.
    pub friend_points_max: u16,
    /// A money fund above this earns its bonus.
    pub money_fund_above_minor: u64,
    /// The bonus for a money fund.
    pub money_fund_points: u16,
    /// A lower score is in the yellow zone.
    pub yellow_below: u16,
    /// A lower score is in the red zone.
    pub red_below: u16,
    /// How far above its bound a score must rise to leave a zone.
    pub hysteresis: u16,
    /// Defaults in a calendar month that restrict orders for the rest of it.
    pub restrict_month_defaults: u8,
    /// The largest risk fund of a restricted customer's order.
    pub restricted_order_max_minor: u64,
    /// Benefits are frozen when defaults add up to more than this.
    pub freeze_above_minor: u64,
    /// How long a freeze lasts.
    pub freeze_days: u16,
    /// The scores at which a credit limit is lifted.
    pub uplifts: Vec<Uplift>,
}

/// A credit limit's increase at a score.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Uplift {
    /// The minimum score.
    pub score: u16,
    /// Parts per million of the approved limit.
    pub ppm: u32,
}

impl Default for ScoreTable {
    fn default() -> Self {
        let uplifts = [(650, 100_000), (700, 200_000), (750, 300_000)];
        Self {
            requires_verification: true,
            age_min: 18,
            age_max: 65,
            payment_weight: 35,
            compliance_weight: 40,
            social_weight: 15,
            assets_weight: 10,
            payment_base: 500,
            payment_points: 2,
            payment_points_max: 320,
            active_month_payments: 10,
            active_month_points: 10,
            busy_month_payments: 30,
            busy_month_points: 20,
            compliance_base: 600,
            on_time_points: 2,
            default_points: 80,
            complaint_points: 40,
            input_base: 500,
            friend_points: 5,
            friend_points_max: 50,
            money_fund_above_minor: 5_000_000,
            money_fund_points: 50,
            yellow_below: 500,
            red_below: 450,
            hysteresis: 20,
            restrict_month_defaults: 2,
            restricted_order_max_minor: 10_000,
            freeze_above_minor: 50_000,
            freeze_days: 30,
            uplifts: uplifts.map(|(score, ppm)| Uplift { score, ppm }).into(),
        }
    }
}

impl ScoreTable {
    #[must_use]
    pub fn at(directory: &Directory, now: Time) -> Self {
        super::sound_or_default(directory, SCORE, now, |table: &Self| table.check().is_ok())
    }

    /// The weights of payment behaviour, compliance, social and assets.
    #[must_use]
    pub const fn weights(&self) -> [u8; 4] {
        [self.payment_weight, self.compliance_weight, self.social_weight, self.assets_weight]
    }

    pub(super) fn check(&self) -> Result<(), String> {
        let weights: u32 = self.weights().into_iter().map(u32::from).sum();
        if weights != 100 {
            return Err(format!("the four weights add up to {weights}, not to 100"));
        }
        within("age_min", self.age_min, 0, self.age_max)?;
        within("payment_base", self.payment_base, 0, SCORE_MAX)?;
        within("compliance_base", self.compliance_base, 0, SCORE_MAX)?;
        within("input_base", self.input_base, 0, SCORE_MAX)?;
        within("active_month_payments", self.active_month_payments, 1, self.busy_month_payments)?;
        within("yellow_below", self.yellow_below, 0, SCORE_MAX)?;
        within("red_below", self.red_below, 0, self.yellow_below)?;
        within("hysteresis", self.hysteresis, 0, SCORE_MAX.saturating_sub(self.yellow_below))?;
        within("restrict_month_defaults", self.restrict_month_defaults, 1, u8::MAX)?;
        within("restricted_order_max_minor", self.restricted_order_max_minor, 0, AMOUNT_MAX)?;
        self.uplifts.iter().try_for_each(|uplift| {
            within("uplifts.score", uplift.score, 0, SCORE_MAX)?;
            within("uplifts.ppm", uplift.ppm.into(), 1, PPM)
        })
    }
}

fn within<T: Into<u64>>(key: &str, value: T, min: T, max: T) -> Result<(), String> {
    let (value, min, max) = (value.into(), min.into(), max.into());
    if (min..=max).contains(&value) {
        return Ok(());
    }
    Err(format!("{key}: {value} is out of range; use {min} to {max}"))
}

/// The greatest score and sub-score.
pub const SCORE_MAX: u16 = 1_000;
