//! The two risk tiers that follow from defaults. The third, the blacklist, is an incident of its own.

use bincode::{Decode, Encode};
use ledger::Time;

use super::activity::{first_day_after, window_start};
use super::incident::Incident;
use crate::model::calendar::BusinessDate;
use crate::tables::ScoreTable;

/// A customer's sanctions, each with the day at whose start it is lifted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Sanctions {
    /// Large orders are refused.
    pub restricted_until: Option<BusinessDate>,
    /// All benefits are refused.
    pub frozen_until: Option<BusinessDate>,
}

impl Sanctions {
    /// What the defaults justify, if each is judged together with those before it.
    pub(super) fn justified(incidents: &[Incident], table: &ScoreTable) -> Self {
        let defaults = || incidents.iter().filter_map(|it| Some((it.at, it.defaulted()?)));
        let judge = |(at, _): (Time, u64)| {
            let since = |start| defaults().filter(move |(other, _)| (start..=at).contains(other));
            let day = BusinessDate::at(at);
            let in_month = since(day.month().day(1).start()).count();
            let sum = since(window_start(at)).map(|(_, sum)| sum).fold(0, u64::saturating_add);
            Self {
                restricted_until: (in_month >= table.restrict_month_defaults.into())
                    .then(|| first_day_after(day.month())),
                frozen_until: (sum > table.freeze_above_minor)
                    .then(|| day.plus_days(table.freeze_days.into())),
            }
        };
        defaults().map(judge).fold(Self::default(), Self::longer)
    }

    /// The sanctions that are still in force at `now`.
    #[must_use]
    pub fn at(self, now: Time) -> Self {
        Self {
            restricted_until: self.restricted_until.filter(|day| now < day.start()),
            frozen_until: self.frozen_until.filter(|day| now < day.start()),
        }
    }

    pub(super) fn longer(self, other: Self) -> Self {
        Self {
            restricted_until: self.restricted_until.max(other.restricted_until),
            frozen_until: self.frozen_until.max(other.frozen_until),
        }
    }

    pub(super) fn shorter(self, other: Self) -> Self {
        Self {
            restricted_until: self.restricted_until.min(other.restricted_until),
            frozen_until: self.frozen_until.min(other.frozen_until),
        }
    }

    pub(super) fn deadlines(self) -> impl Iterator<Item = Time> {
        [self.restricted_until, self.frozen_until].into_iter().flatten().map(BusinessDate::start)
    }
}
