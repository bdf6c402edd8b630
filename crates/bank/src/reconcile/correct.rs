//! Books definite differences to suspense, so that the bank's account in the ledger agrees with the
//! bank's files.
//!
//! Only a payment that its repayment has booked as paid is corrected. One that is still open,
//! listed twice or in another currency has no definite difference. A payment counts as missing only
//! after every file that could list it is complete and has been read.

use std::collections::BTreeSet;

use client::{Error, Freshness};
use products::BusinessDate;
use products::repayment::Bank;

use super::{Booked, DAYS_BEFORE, Difference, DifferenceKind, Entry, Reconciler, corrections};
use crate::day_file::DayFile;
use crate::protocol::read_reference;
use app::exit::Failure;

impl Reconciler {
    /// Books a day's definite differences, and records their suspense ids in `differences`.
    pub(super) async fn correct_all(
        &self,
        day: (BusinessDate, &DayFile),
        tenants: &BTreeSet<u32>,
        differences: &mut [Difference],
    ) -> Result<(), Failure> {
        for difference in differences {
            match self.correct(day, tenants, difference).await {
                Ok(name) => difference.suspense = name,
                // The payment belongs to an unlisted tenant, is not booked as paid, or was already
                // corrected.
                Err(Error::Rejected { .. } | Error::KeyInUse { .. }) => {}
                Err(why) => return Err(why.into()),
            }
        }
        Ok(())
    }

    async fn correct(
        &self,
        (date, file): (BusinessDate, &DayFile),
        tenants: &BTreeSet<u32>,
        Difference { reference, amount, currency, what, .. }: &Difference,
    ) -> Result<Option<String>, Error> {
        // An `Unbooked` payment may have been corrected as missing on an earlier day.
        let differs = matches!(
            what,
            DifferenceKind::Unlisted | DifferenceKind::Altered | DifferenceKind::Unbooked
        ) && !file.repeated.contains(reference);
        let Some((id, side)) = read_reference(reference).filter(|_| differs) else {
            return Ok(None);
        };
        let client = self.client_for(id, tenants).await?;
        let found = client.repayment(id, Freshness::Linearizable).await?;
        let listed = if *what == DifferenceKind::Unlisted {
            let is_whole = file.through_ms >= date.plus_days(1).start().0;
            let were_read = |at| u64::from(date.days_since(BusinessDate::at(at))) < DAYS_BEFORE;
            (is_whole && found.paid_at.is_some_and(were_read)).then_some(0)
        } else {
            (found.currency.code() == currency).then_some(*amount)
        };
        let Some(listed) = listed else { return Ok(None) };
        let made = client.correct_repayment(&self.name, (id, side == Bank::Payers), listed);
        Ok(made.await?.repayment.map(|id| id.to_string()))
    }
}

pub(super) fn corrected(name: &str, entry: Option<Entry>, booked: &Booked) -> Option<Entry> {
    let mut found = corrections(name).map(|name| booked.get(&name).copied());
    let (first, second) = (found.next().flatten(), found.next().flatten());
    let after_first = entry.zip(first).map(|(entry, first)| {
        let change = if first.is_reversal { u64::saturating_sub } else { u64::saturating_add };
        Entry { amount: change(entry.amount, first.amount), ..entry }
    });
    second.or(after_first).or(entry)
}
