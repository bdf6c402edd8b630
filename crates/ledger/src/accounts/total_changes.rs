//! Gathers a step's changes to the running totals. A shard has two totals for each peer, and searching them for every leg is slow.

use crate::accounts::system_rows::number_of;
use crate::collections::prefetch::prefetch;
use crate::ledger::Totals;
use crate::model::account_kind::AccountKind;
use crate::model::amount::Currency;

type Total = (Currency, AccountKind);

/// Searching for one total costs about as much as visiting this many in order.
const VISITS_PER_SEARCH: usize = 4;

const FITS: &str = "a total of 10^18 accounts fits";

/// Empty between steps.
#[derive(Debug, Default)]
pub(crate) struct TotalChanges {
    /// By [`number_of`].
    slots: Vec<Option<(Total, i128)>>,
    used: Vec<usize>,
    has_others: bool,
}

impl TotalChanges {
    #[inline(always)]
    pub(crate) fn add(&mut self, (currency, kind): Total, change: i128, totals: &mut Totals) {
        let number = number_of(kind);
        self.has_others |= number == number_of(AccountKind::Envelope);
        match self.slots.get_mut(number) {
            // A step's legs are far too few to overflow the sum.
            Some(Some((known, sum))) if known.0 == currency && known.1.is(kind) => {
                *sum = sum.wrapping_add(change);
            }
            _ => self.take_slot(number, (currency, kind), change, totals),
        }
    }

    #[inline(never)]
    fn take_slot(&mut self, number: usize, total: Total, change: i128, totals: &mut Totals) {
        if self.slots.len() <= number {
            self.slots.resize(number.saturating_add(1), None);
        }
        match self.slots.get_mut(number).expect("room was made for it").replace((total, change)) {
            Some((other, sum)) => book(other, sum, totals),
            None => self.used.push(number),
        }
    }

    #[inline]
    pub(crate) fn prefetch(&self, kind: AccountKind) {
        prefetch(self.slots.as_ptr().wrapping_add(number_of(kind)));
    }

    /// Brings the totals up to date.
    pub(crate) fn flush(&mut self, totals: &mut Totals) {
        if self.used.len().saturating_mul(VISITS_PER_SEARCH) >= totals.len() {
            for (total @ (_, kind), sum) in &mut *totals {
                let slot = self.slots.get_mut(number_of(*kind));
                if let Some((_, change)) = slot.and_then(|it| it.take_if(|it| it.0 == *total)) {
                    *sum = sum.checked_add(change).expect(FITS);
                }
            }
        }
        let changes = self.used.drain(..).filter_map(|number| self.slots.get_mut(number)?.take());
        changes.for_each(|(total, change)| book(total, change, totals));
    }

    /// Whether a system account other than a due account has changed since the last call.
    pub(crate) fn take_has_others(&mut self) -> bool {
        std::mem::take(&mut self.has_others)
    }
}

fn book(total: Total, change: i128, totals: &mut Totals) {
    let total = totals.entry(total).or_default();
    *total = total.checked_add(change).expect(FITS);
}
