//! The `application` part of a credit product's table.

use serde::{Deserialize, Serialize};

use super::score::SCORE_MAX;
use crate::loan::line::LIMIT_MAX;

/// No product lends to a younger person.
pub(crate) const AGE_MIN: u64 = 18;

/// How a product answers applications.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Policy {
    /// Whether the product takes applications.
    pub is_open: bool,
    pub age_min: u8,
    /// An applicant who scores below every band is refused.
    pub bands: Vec<Band>,
    /// A limit is rounded down to a multiple of this.
    pub limit_step_minor: u64,
    /// An applicant whose history supports less than this is referred to the lender.
    pub limit_min_minor: u64,
    /// A higher limit is referred to the lender.
    pub refer_above_minor: u64,
    /// How long the lender has to answer a referred application.
    pub answer_hours: u16,
}

/// The initial limit for Pay Scores from `score` upwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Band {
    pub score: u16,
    /// The limit, in parts per million of the mean of a month's payments and a month's income.
    pub turnover_ppm: u32,
    pub limit_max_minor: u64,
}

impl Default for Policy {
    fn default() -> Self {
        let bands = [
            (500, 500_000, 200_000),
            (550, 1_000_000, 500_000),
            (600, 1_500_000, 2_000_000),
            (650, 2_000_000, 5_000_000),
            (700, 3_000_000, 10_000_000),
        ];
        let band =
            |(score, turnover_ppm, limit_max_minor)| Band { score, turnover_ppm, limit_max_minor };
        Self {
            is_open: true,
            age_min: 18,
            bands: bands.map(band).into(),
            limit_step_minor: 10_000,
            limit_min_minor: 50_000,
            refer_above_minor: 5_000_000,
            answer_hours: 72,
        }
    }
}

impl Policy {
    pub(crate) fn check(&self) -> Result<(), String> {
        let within = |key: &str, value: u64, min: u64, max: u64| {
            let why = || format!("application.{key}: {value} is out of range; use {min} to {max}");
            (min..=max).contains(&value).then_some(()).ok_or_else(why)
        };
        within("age_min", self.age_min.into(), AGE_MIN, 100)?;
        within("limit_step_minor", self.limit_step_minor, 1, LIMIT_MAX)?;
        within("limit_min_minor", self.limit_min_minor, 1, LIMIT_MAX)?;
        within("answer_hours", self.answer_hours.into(), 1, 30 * 24)?;
        if self.bands.is_empty() {
            return Err("application.bands: is empty; list at least one band".to_owned());
        }
        self.bands.iter().try_for_each(|band| {
            within("bands.score", band.score.into(), 0, SCORE_MAX.into())?;
            within("bands.limit_max_minor", band.limit_max_minor, 1, LIMIT_MAX)
        })
    }
}
