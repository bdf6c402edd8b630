//! Differences that are certain go to suspense, so that the bank's account in the books says what its files say.
//!
//! Only a payment that its own repayment has booked as made is corrected. One that is still open, listed twice or in another currency has no
//! amount by which it differs, and one is missing only once every file that could list it is whole and was read.

use client::{Error, Freshness};
use products::BusinessDate;
use products::repayment::Bank;

use super::{Booked, DAYS_BEFORE, Difference, DifferenceKind, Entry, Reconciler, corrections};
use crate::protocol::{DayFile, read_reference};
use app::exit::Failure;

impl Reconciler {
    /// Books what is certain of a day's differences, and notes under which names.
    pub(super) async fn correct_all(
        &self,
        day: (BusinessDate, &DayFile),
        differences: &mut [Difference],
    ) -> Result<(), Failure> {
        for difference in differences {
            match self.correct(day, difference).await {
                Ok(name) => difference.suspense = name,
                // Another tenant's, not booked as made, or corrected before.
                Err(Error::Rejected { .. }) => {}
                Err(why) => return Err(why.into()),
            }
        }
        Ok(())
    }

    async fn correct(
        &self,
        (date, file): (BusinessDate, &DayFile),
        Difference { reference, amount, currency, what, .. }: &Difference,
    ) -> Result<Option<String>, Error> {
        // What is unbooked may have been taken for missing on an earlier day.
        let differs = matches!(
            what,
            DifferenceKind::Unlisted | DifferenceKind::Altered | DifferenceKind::Unbooked
        ) && !file.repeated.contains(reference);
        let Some((id, side)) = read_reference(reference).filter(|_| differs) else {
            return Ok(None);
        };
        let found = self.client.repayment(id, Freshness::Linearizable).await?;
        let listed = if *what == DifferenceKind::Unlisted {
            let is_whole = file.through_ms >= date.plus_days(1).start().0;
            let were_read = |at| u64::from(date.days_since(BusinessDate::at(at))) < DAYS_BEFORE;
            (is_whole && found.paid_at.is_some_and(were_read)).then_some(0)
        } else {
            (found.currency.code() == currency).then_some(*amount)
        };
        let Some(listed) = listed else { return Ok(None) };
        let made = self.client.correct_repayment(&self.name, (id, side == Bank::Payers), listed);
        Ok(made.await?.repayment.map(|id| id.to_string()))
    }
}

/// A payment as it stands in the books after its corrections.
pub(super) fn corrected(name: &str, entry: Option<Entry>, booked: &Booked) -> Option<Entry> {
    let mut found = corrections(name).map(|name| booked.get(&name).copied());
    let (first, second) = (found.next().flatten(), found.next().flatten());
    let after_first = entry.zip(first).map(|(entry, first)| {
        let change = if first.is_reversal { u64::saturating_sub } else { u64::saturating_add };
        Entry { amount: change(entry.amount, first.amount), ..entry }
    });
    second.or(after_first).or(entry)
}
