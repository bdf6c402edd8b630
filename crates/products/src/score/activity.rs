//! The six months that count, and what happened on each of their days.

use bincode::{Decode, Encode};
use ledger::Time;

use crate::model::calendar::{BusinessDate, Month};

/// Scores are updated at 03:00 of each business day.
const UPDATE_AFTER_MS: u64 = 3 * 60 * 60 * 1_000;

/// How long evidence counts.
const WINDOW_MONTHS: i32 = 6;

/// The longest six-month span, plus the current day.
const DAYS_MAX: usize = 185;

/// With safeguards, a day counts at most this many payments, and as many orders and bills paid on
/// time. Daily shopping still earns all points, but only over months.
const DAY_COUNT_MAX: u8 = 3;

/// The day of a time, where a day runs from one update to the next.
#[must_use]
pub fn score_day(time: Time) -> BusinessDate {
    BusinessDate::at(Time(time.0.saturating_sub(UPDATE_AFTER_MS)))
}

/// The time of a day's update.
pub(super) fn update_time(day: BusinessDate) -> Time {
    day.start().plus_ms(UPDATE_AFTER_MS)
}

/// The time of the oldest evidence that counts now.
#[must_use]
pub fn window_start(now: Time) -> Time {
    update_time(score_day(now).plus_months(-WINDOW_MONTHS).unwrap_or_default())
}

/// A count for each day. The record is rewritten daily, so each day takes one byte and saturates at
/// 255.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct DailyCounts {
    first: BusinessDate,
    counts: Vec<u8>,
}

impl DailyCounts {
    /// Adds to the count of a day. Ignores a day that is not within six months of the others.
    pub fn add(&mut self, day: BusinessDate, count: u8) {
        if self.counts.is_empty() && count > 0 {
            self.first = day;
        }
        let earlier = self.first.days_since(day) as usize;
        let place = day.days_since(self.first) as usize;
        let days = self.counts.len().saturating_add(earlier).max(place.saturating_add(1));
        if count == 0 || days > DAYS_MAX {
            return;
        }
        self.counts.resize(days, 0);
        self.counts.rotate_right(earlier);
        self.first = self.first.min(day);
        if let Some(sum) = self.counts.get_mut(place) {
            *sum = sum.saturating_add(count);
        }
    }

    /// Adds to a day up to its maximum. A negative change takes the newest counts back.
    pub fn add_net(&mut self, day: BusinessDate, change: i16) {
        let mut left = change.unsigned_abs();
        let at_most = |wanted: u16, max: u8| u8::try_from(wanted).map_or(max, |it| it.min(max));
        if change > 0 {
            let counted = self.days().find(|(it, _)| *it == day).map_or(0, |(_, count)| count);
            self.add(day, at_most(left, DAY_COUNT_MAX.saturating_sub(counted)));
        } else if change < 0 {
            for count in self.counts.iter_mut().rev() {
                let taken = at_most(left, *count);
                *count = count.saturating_sub(taken);
                left = left.saturating_sub(taken.into());
            }
        }
    }

    #[must_use]
    pub fn total(&self) -> u32 {
        self.counts.iter().copied().map(u32::from).sum()
    }

    pub(super) fn days(&self) -> impl Iterator<Item = (BusinessDate, u8)> {
        self.counts.iter().zip(0..).map(|(count, after)| (self.first.plus_days(after), *count))
    }

    pub(super) fn forget_before(&mut self, oldest: BusinessDate) {
        let kept = self.days().find(|(day, count)| *day >= oldest && *count > 0);
        let Some((first, _)) = kept else { return *self = Self::default() };
        self.counts.drain(..first.days_since(self.first) as usize);
        self.first = first;
    }

    /// The sum of each calendar month.
    pub(super) fn months(&self) -> Vec<u32> {
        let (mut sums, mut end) = (Vec::<u32>::new(), self.first);
        for (day, count) in self.days() {
            if day >= end {
                end = first_day_after(day.month());
                sums.push(0);
            }
            if let Some(sum) = sums.last_mut() {
                *sum = sum.saturating_add(count.into());
            }
        }
        sums
    }
}

pub(super) fn first_day_after(month: Month) -> BusinessDate {
    month.day(31).plus_days(1)
}
