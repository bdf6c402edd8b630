//! The reconciliation proper: what is booked and what is listed must add up to the bank's latest closing balance.

use std::collections::HashSet;

use super::books::{self, Books};
use super::chain::cuts;
use super::report::Closing;
use crate::cluster::Posting;
use crate::day::Day;
use crate::register::{Item, Known, Origin, Stretch};

pub(super) struct Balance<'a> {
    known: &'a Known,
    books: &'a Books,
    /// The day and amount of the latest closing balance.
    pub(super) head: (Day, i128),
    /// By how much the mirror would exceed it if all that is listed were resolved.
    unexplained: i128,
}

impl<'a> Balance<'a> {
    /// `None` until a statement with booked balances has been read.
    pub(super) fn of(known: &'a Known, books: &'a Books) -> Option<Self> {
        let balanced = known.stretches.values().filter(|it| it.opening.is_some());
        let day = balanced.clone().map(|it| it.days.1).max()?;
        let is_later = |it: &Item<'_>| it.movement.days.0 > day;
        let booked_later = known.items().filter(|it| {
            !it.is_notified()
                && is_later(it)
                && known.done.contains(it.id)
                && !known.is_repeat(it.id)
        });
        let early = books::notified(known).into_iter().filter(|it| known.done.contains(it.id));
        let ahead = booked_later.chain(early).map(|it| it.amount).sum::<i128>()
            - books.payouts.values().map(|it| it.paid_ahead()).sum::<i128>();
        let strays: i128 = strays(known, books).map(|it| it.amount).sum();
        let unbooked: i128 = unbooked(known).filter(|it| !is_later(it)).map(|it| it.amount).sum();
        let expected = books.balance(None) - ahead - strays + unbooked;
        // A day can have several statements. The last is one that no other leads on from.
        let last: Vec<_> = balanced.filter(|it| it.days.1 == day).collect();
        let is_followed = |it: &Stretch| {
            let mut others = last.iter().filter(|other| other.id != it.id).map(|other| cuts(other));
            others.any(|cuts| {
                cuts.iter()
                    .rev()
                    .skip(1)
                    .any(|cut| Some(cut.balance) == it.closing() && cut.days.1 == day)
            })
        };
        let head = last
            .iter()
            .max_by_key(|it| (!is_followed(it), it.closing() == Some(expected), it.number));
        let closing = head?.closing()?;
        Some(Self { known, books, head: (day, closing), unexplained: expected - closing })
    }

    /// How much may be credited before customers could spend more than the bank's balance. The debits in `decided` are
    /// about to be booked.
    pub(super) fn room(&self, decided: &HashSet<&str>) -> i128 {
        let (day, _) = self.head;
        let excess = self.unexplained + self.strays_until(day);
        if excess > 0 && self.unexplained > 0 {
            // The files say more than the balance allows, and not which entry is too much.
            return 0;
        }
        let (mut credits, mut debits) = (0, 0);
        for it in
            unbooked(self.known).filter(|it| it.movement.days.0 <= day && !decided.contains(it.id))
        {
            if it.amount < 0 {
                debits -= it.amount;
            } else if !self.known.decisions.contains_key(it.id) {
                credits += it.amount;
            }
        }
        // The balance should have the wires that notifications of earlier days have booked.
        let early = books::notified(self.known).into_iter().filter(|it| it.movement.date < day);
        let overdue: i128 = early.map(|it| it.amount.max(0)).sum();
        // Nobody can spend the money of an open payout.
        let payouts = self.books.payouts.values().filter(|it| it.is_open() || it.is_held());
        credits - excess - overdue - (debits - payouts.map(|it| it.amount()).sum::<i128>()).max(0)
    }

    /// Compares with an earlier closing balance, or with the latest.
    pub(super) fn closing(&self, (day, bank): (Day, i128)) -> Closing {
        let bank = if day == self.head.0 { self.head.1 } else { bank };
        let unbooked =
            unbooked(self.known).filter(|it| it.movement.date <= day).map(|it| it.amount);
        let books = bank + self.unexplained + self.strays_until(day) - unbooked.sum::<i128>();
        let timing_difference = books - self.books.balance(Some(day));
        Closing { date: day.to_string(), bank, books, timing_difference }
    }

    fn strays_until(&self, day: Day) -> i128 {
        strays(self.known, self.books).filter(|it| it.date <= day).map(|it| it.amount).sum()
    }
}

/// Those that are not part of the opening balance.
pub(super) fn strays<'a>(
    known: &Known,
    books: &'a Books,
) -> impl Iterator<Item = &'a Posting> + use<'a> {
    let first_day = known.first_day;
    books.strays.iter().filter(move |it| first_day.is_some_and(|day| it.date >= day))
}

/// The statements' items that the mirror lacks. A credit that may be a repeat is not counted on.
fn unbooked(known: &Known) -> impl Iterator<Item = Item<'_>> {
    known.items().filter(|it| {
        let may_repeat =
            it.amount > 0 && !it.rivals().is_empty() && !known.decisions.contains_key(it.id);
        matches!(it.movement.origin, Origin::Statement { .. })
            && !known.done.contains(it.id)
            && !known.is_repeat(it.id)
            && !may_repeat
    })
}
