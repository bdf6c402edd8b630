//! Gathers a step's changes to the running totals. A shard has two totals for each peer, and searching them for every leg is slow.

use crate::accounts::system_rows::number_of;
use crate::collections::prefetch::prefetch;
use crate::ledger::Totals;
use crate::model::account_kind::AccountKind;
use crate::model::amount::Currency;

type Total = (Currency, AccountKind);

/// Empty between steps.
#[derive(Debug, Default)]
pub(crate) struct TotalChanges {
    /// By [`number_of`].
    slots: Vec<Option<(Total, i128)>>,
    used: Vec<usize>,
    has_others: bool,
}

impl TotalChanges {
    #[inline]
    pub(crate) fn add(&mut self, total @ (_, kind): Total, change: i128, totals: &mut Totals) {
        let number = number_of(kind);
        self.has_others |= number == number_of(AccountKind::Envelope);
        if self.slots.len() <= number {
            self.slots.resize(number.saturating_add(1), None);
        }
        match self.slots.get_mut(number).expect("room was made for it") {
            Some((known, sum)) if *known == total => *sum = sum.saturating_add(change),
            slot => match slot.replace((total, change)) {
                Some((other, sum)) => book(other, sum, totals),
                None => self.used.push(number),
            },
        }
    }

    #[inline]
    pub(crate) fn prefetch(&self, kind: AccountKind) {
        prefetch(self.slots.as_ptr().wrapping_add(number_of(kind)));
    }

    /// Brings the totals up to date: at the end of a step, and before a cut within one.
    pub(crate) fn flush(&mut self, totals: &mut Totals) {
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
    *total = total.checked_add(change).expect("a total of 10^18 accounts fits");
}
