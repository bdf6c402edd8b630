//! What the API and the bank show at one moment.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Deref;

use ledger::Time;
use products::BusinessDate;
use wire::convert::credit::LineView;
use wire::proto::v1::{self, CreditMarkKind};

use crate::history::Seat;

pub(crate) fn minor(money: &Option<v1::Money>) -> i64 {
    money.as_ref().map_or(0, |it| it.units_minor)
}

pub(crate) fn date(text: &str) -> BusinessDate {
    text.parse().unwrap()
}

/// Whether a mark says that the borrower did not pay, and still stands.
pub(crate) fn is_adverse(mark: &v1::CreditMark) -> bool {
    use CreditMarkKind::{Accelerated, Overdue, Restructured, SettledForLess, WrittenOff};
    !mark.is_withdrawn
        && matches!(mark.kind(), Overdue | Accelerated | Restructured | WrittenOff | SettledForLess)
}

pub(crate) struct Line {
    pub(crate) view: LineView,
    pub(crate) shown: v1::CreditLine,
}

impl Deref for Line {
    type Target = v1::CreditLine;

    fn deref(&self) -> &Self::Target {
        &self.shown
    }
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (owed, past_due) = (minor(&self.owed), minor(&self.past_due));
        write!(f, "{} {:?}, owes {owed}, past due {past_due}", self.name, self.state())
    }
}

#[derive(Default)]
pub(crate) struct Screens {
    pub(crate) time: Time,
    pub(crate) balances: [i64; 4],
    /// Each wallet's balance, plus what waits for it and what its card has gained.
    pub(crate) cash: [i64; 4],
    pub(crate) lines: BTreeMap<Seat, Line>,
    /// The confirmed service orders, each with its customer's wallet.
    pub(crate) orders: Vec<(usize, v1::ServiceOrder)>,
}

impl Screens {
    pub(crate) fn today(&self) -> BusinessDate {
        BusinessDate::at(self.time)
    }

    /// What a wallet, its card and its line have paid for services.
    pub(crate) fn services(&self, wallet: usize) -> i64 {
        let is_collected = |order: &v1::ServiceOrder| !order.charge.is_empty();
        let paid = self.orders.iter().filter(|(it, order)| *it == wallet && is_collected(order));
        paid.map(|(_, order)| minor(&order.total)).sum()
    }

    /// A wallet's cash and the services that it has paid for, less its debts.
    pub(crate) fn worth(&self, wallet: usize) -> i64 {
        let lines = self.lines.iter().filter(|(seat, _)| seat.wallet == wallet);
        let owed: i64 = lines.map(|(_, line)| minor(&line.owed)).sum();
        self.cash[wallet] + self.services(wallet) - owed
    }
}
