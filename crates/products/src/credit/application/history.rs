//! What six months of a wallet's statement say about its holder.
//!
//! One statement cannot tell a long ring from a wage that is spent: both come from one account and
//! go to another. But money is in only one wallet at a time. However a group moves it, the members'
//! mean balances add up to no more than the group has. So [`History`] drops the returns that a
//! statement does show, and measures the mean balance, by which the policy bounds the rest.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};
use ledger::{AccountId, AccountKind, JournalKind, OrderId, Posting, Sequence, Time};

use crate::credit::order::Activity;
use crate::event::credit::ActivityKind;
use crate::model::calendar::BusinessDate;
use crate::score;

/// A wallet's payments to others and income from them over six months, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Turnover {
    /// Includes credit purchases.
    pub payments: u64,
    /// Income, excluding top-ups, borrowed money and refunds.
    pub income: u64,
}

/// The history of an applicant whose tenant has safeguards.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct History {
    /// Without the money that was seen to return.
    pub turnover: Turnover,
    /// The mean of the balance less the debt, plus today's debt, which apply knows and subtracts.
    pub kept: u64,
    /// The time of the first payment or income.
    pub since: Option<Time>,
}

const fn is_undone(posting: &Posting) -> bool {
    matches!(posting.kind, JournalKind::Return | JournalKind::Reversal | JournalKind::Refund)
}

fn is_exchange(posting: &Posting) -> bool {
    posting.is_with_others()
        && posting.kind != JournalKind::Opening
        && !AccountKind::reserves(posting.counter)
}

/// An envelope or an offer hides the other person, so its money may be a return.
fn may_be_return(posting: &Posting) -> bool {
    let order = OrderId::of_payee(posting.counter).and_then(OrderId::kind);
    matches!(order, Some(AccountKind::Envelope | AccountKind::Offer))
        || (is_exchange(posting) && is_undone(posting))
}

fn of_kind(kind: ActivityKind, credit: &[(Sequence, Activity)]) -> impl Iterator<Item = &Activity> {
    credit.iter().map(|(_, it)| it).filter(move |it| it.kind == kind)
}

impl Turnover {
    /// Sums a wallet's postings, less refunds and reversals.
    pub fn of<'a>(postings: impl IntoIterator<Item = &'a Posting>) -> Self {
        let [mut done, mut undone] = [Self::default(); 2];
        for posting in postings.into_iter().filter(|it| is_exchange(it)) {
            let sum = if is_undone(posting) { &mut undone } else { &mut done };
            *sum = sum.plus(Self::posted(posting));
        }
        done.less_returns(undone)
    }

    /// Adds credit purchases, less their refunds.
    #[must_use]
    pub fn with_credit(self, credit: &[(Sequence, Activity)]) -> Self {
        let [bought, refunded] = [ActivityKind::Purchase, ActivityKind::Refund]
            .map(|kind| of_kind(kind, credit).map(|it| it.amount).fold(0, u64::saturating_add));
        self.plus(Self::paid(bought.saturating_sub(refunded)))
    }

    const fn paid(payments: u64) -> Self {
        Self { payments, income: 0 }
    }

    const fn received(income: u64) -> Self {
        Self { payments: 0, income }
    }

    const fn posted(posting: &Posting) -> Self {
        if posting.key.is_credit() {
            Self::received(posting.amount)
        } else {
            Self::paid(posting.amount)
        }
    }

    const fn plus(self, other: Self) -> Self {
        Self {
            payments: self.payments.saturating_add(other.payments),
            income: self.income.saturating_add(other.income),
        }
    }

    const fn less_returns(self, returns: Self) -> Self {
        Self {
            payments: self.payments.saturating_sub(returns.income),
            income: self.income.saturating_sub(returns.payments),
        }
    }

    fn at_most(self, max: Self) -> Self {
        Self { payments: self.payments.min(max.payments), income: self.income.min(max.income) }
    }
}

impl History {
    /// Takes the wallet's postings of the six months up to `now`, newest first, and the completed
    /// activities of its lines in that time.
    #[must_use]
    pub fn of(postings: &[Posting], credit: &[(Sequence, Activity)], now: Time) -> Self {
        Self {
            turnover: net(postings, credit).at_most(once_a_day(postings).with_credit(credit)),
            kept: kept(postings, credit, now),
            since: postings.iter().filter(|it| is_exchange(it)).map(|it| it.at).min(),
        }
    }
}

fn exchanges(postings: &[Posting]) -> impl Iterator<Item = &Posting> {
    postings.iter().filter(|it| is_exchange(it) && !is_undone(it))
}

/// What went one way between the wallet and each other account.
fn net(postings: &[Posting], credit: &[(Sequence, Activity)]) -> Turnover {
    let posted = exchanges(postings).map(|it| (it.counter, Turnover::posted(it)));
    let bought = of_kind(ActivityKind::Purchase, credit)
        .filter_map(|it| Some((it.payee?, Turnover::paid(it.amount))));
    let mut by_account: BTreeMap<AccountId, Turnover> = BTreeMap::new();
    for (account, moved) in posted.chain(bought) {
        let sum = by_account.entry(account).or_default();
        *sum = sum.plus(moved);
    }
    let one_way = by_account.into_values().map(|it| it.less_returns(it));
    let returns = postings.iter().filter(|it| may_be_return(it)).map(Turnover::posted);
    let refunds = of_kind(ActivityKind::Refund, credit).map(|it| Turnover::received(it.amount));
    returns
        .chain(refunds)
        .fold(one_way.fold(Turnover::default(), Turnover::plus), Turnover::less_returns)
}

/// Each day's payments and income up to its highest balance. More may be the same money again.
fn once_a_day(postings: &[Posting]) -> Turnover {
    let mut days: BTreeMap<BusinessDate, (Turnover, u64)> = BTreeMap::new();
    for posting in exchanges(postings) {
        let (sum, highest) = days.entry(BusinessDate::at(posting.at)).or_default();
        let moved = Turnover::posted(posting);
        *sum = sum.plus(moved);
        *highest = balance(posting).saturating_add(moved.payments).max(*highest);
    }
    let counted =
        days.into_values().map(|(sum, max)| sum.at_most(Turnover { payments: max, income: max }));
    counted.fold(Turnover::default(), Turnover::plus)
}

fn balance(posting: &Posting) -> u64 {
    posting.balance.try_into().unwrap_or(0)
}

/// The time before the oldest posting counts as empty, because a long statement is not read to its end.
fn kept(postings: &[Posting], credit: &[(Sequence, Activity)], now: Time) -> u64 {
    use ActivityKind::{Cancellation, Conversion, Correction, Draw, Purchase, Refund, Repayment};
    let held = |minor: u64, from: Time, to: Time| {
        i128::from(minor).saturating_mul(to.0.saturating_sub(from.0).into())
    };
    let start = score::window_start(now);
    let ends = [now].into_iter().chain(postings.iter().map(|it| it.at));
    let balances = postings.iter().zip(ends).map(|(it, end)| held(balance(it), it.at, end));
    // Before a draw the debt was lower than today's, and before a repayment it was higher.
    let debts = credit.iter().map(|(place, it)| match it.kind {
        Purchase | Draw => held(it.amount, start, place.at),
        Repayment | Refund | Cancellation | Correction => {
            held(it.amount, start, place.at).saturating_neg()
        }
        Conversion => 0,
    });
    let sum = balances.chain(debts).fold(0, i128::saturating_add);
    sum.checked_div(held(1, start, now)).and_then(|mean| mean.try_into().ok()).unwrap_or(0)
}
