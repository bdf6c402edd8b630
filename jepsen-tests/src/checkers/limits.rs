//! Checks limits. No customer exceeds a limit, the counters equal the payments, and a rejection
//! reports the true remaining allowance.
//!
//! A payment starts to count between the first call with its key and the first response. So at any
//! time some payments certainly count and others may, and a counter must lie between the two sums.
//! At the end they are equal.
//!
//! Days are the cluster's business days, by log time. A payment's day comes from its payer's statement.
//! A rejection has no day, so it must be justified on some day of the run.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use super::Verdict;
use crate::history::{
    Answer, Call, CustomerSeen, End, History, LIMIT_EXCEEDED, Limits, Op, StatementLine,
    gone_for_good,
};

/// The outcome of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate<'a> {
    /// Posted, with this transfer id.
    Posted(&'a str),
    /// Returned. It counted while the money was in transit.
    Returned,
    /// Rejected by a limit, with the reported remaining allowance.
    Exceeded(Option<i64>),
    /// No call got an outcome.
    Unknown,
}

/// One payment, across all calls with its key.
#[derive(Clone, Copy, Debug)]
struct Payment<'a> {
    id: &'a str,
    amount: i64,
    is_scanned: bool,
    /// The earliest time at which it can have been decided.
    began: u64,
    /// The latest such time.
    ended: u64,
    fate: Fate<'a>,
    /// The day of its line in the statement, if it was paid and has one.
    day: Option<u64>,
}

/// Everything that the history has about one customer.
#[derive(Default)]
struct Story<'a> {
    payments: Vec<Payment<'a>>,
    seen: Vec<(&'a Op, &'a CustomerSeen)>,
}

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict =
        Verdict::new("limits", "no payment exceeds a limit, and none within the limits is refused");
    let mut stories: BTreeMap<&str, Story<'_>> = BTreeMap::new();
    for calls in history.keys().values() {
        if let Some((payer, payment)) = payment(calls) {
            stories.entry(payer).or_default().payments.push(payment);
        }
    }
    for op in &history.ops {
        if let End::Ok(Answer::ReadCustomer(seen)) = &op.end {
            stories.entry(&seen.account).or_default().seen.push((op, seen));
        }
    }
    let day = |at_ms| history.meta.day(at_ms);
    let statements = history.last_statements();
    let quiet = history.phase("liveness").unwrap_or(u64::MAX);
    for (payer, limits) in &history.meta.limits {
        let Story { mut payments, seen } = stories.remove(payer.as_str()).unwrap_or_default();
        for reading in &seen {
            read(&payments, *reading, &mut verdict);
        }
        let last = seen.last().filter(|(op, _)| op.began > quiet);
        let (Some(lines), Some((_, last))) = (statements.get(payer.as_str()), last) else {
            verdict.undecided.push(format!("{payer} was not read at the end"));
            continue;
        };
        date(payer, &mut payments, lines, day, &mut verdict);
        let days = day(lines.first().map_or(0, |line| line.at_ms))..=day(last.at_ms);
        within(payer, *limits, &payments, &mut verdict);
        refusals(payer, *limits, &days, &payments, &mut verdict);
    }
    verdict
}

/// A key's payer and payment. `None` if the key is not a payment, or never reached the limit check.
fn payment<'a>(calls: &[&'a Op]) -> Option<(&'a str, Payment<'a>)> {
    let first: &'a Op = calls.first().copied()?;
    let Call::Spend { id, from, amount, is_scanned, .. } = &first.call else { return None };
    let answered =
        calls.iter().copied().filter(|op| op.done().is_some() || op.rejection().is_some());
    let (fate, ended) = match answered.min_by_key(|op| op.ended) {
        Some(op) => (fate(op)?, op.ended),
        None if calls.iter().any(|op| op.end == End::Info) => (Fate::Unknown, u64::MAX),
        None => return None,
    };
    let (amount, is_scanned, began) = (*amount, *is_scanned, first.began);
    Some((from.as_str(), Payment { id, amount, is_scanned, began, ended, fate, day: None }))
}

fn fate(op: &Op) -> Option<Fate<'_>> {
    match &op.end {
        End::Fail(refusal, code) if code == LIMIT_EXCEEDED => Some(Fate::Exceeded(refusal.left)),
        End::Fail(_, code) if code == "returned" => Some(Fate::Returned),
        End::Ok(_) | End::Fail(..) | End::Info => {
            op.done().map(|done| Fate::Posted(&done.transfer))
        }
    }
}

impl Payment<'_> {
    /// Whether it certainly counted from a time on.
    fn counts(&self, from: u64) -> bool {
        matches!(self.fate, Fate::Posted(_)) && self.ended < from
    }

    /// Whether it may have counted at some time in an interval.
    fn may_count(&self, from: u64, until: u64) -> bool {
        match self.fate {
            Fate::Posted(_) | Fate::Unknown => self.began < until,
            Fate::Returned => self.began < until && self.ended > from,
            Fate::Exceeded(_) => false,
        }
    }
}

/// A read must count everything acknowledged before it, and nothing that was rejected or not
/// requested.
fn read(payments: &[Payment<'_>], (op, seen): (&Op, &CustomerSeen), verdict: &mut Verdict) {
    let least = sum(payments, |payment| payment.counts(op.began));
    let most = sum(payments, |payment| payment.may_count(op.began, op.ended));
    verdict.expect((least..=most).contains(&seen.paid), || {
        format!("line {}: {seen:?}, expected {least} to {most}", op.index)
    });
}

/// Finds each payment's day in the statement, which must have no other unreturned debits.
fn date(
    payer: &str,
    payments: &mut [Payment<'_>],
    lines: &[StatementLine],
    day: impl Fn(u64) -> u64,
    verdict: &mut Verdict,
) {
    let mut gone = gone_for_good(lines);
    for payment in payments {
        let Fate::Posted(transfer) = payment.fate else { continue };
        let (id, amount) = (payment.id, payment.amount.saturating_neg());
        let place = gone.iter().position(|line| line.transfer == transfer && line.amount == amount);
        verdict.expect(place.is_some(), || {
            format!("{id}: {transfer} was acknowledged, but {payer} has no line of {amount}")
        });
        payment.day = place.map(|place| day(gone.swap_remove(place).at_ms));
    }
    for line in gone {
        verdict.found(format!("{payer} has an unacknowledged or duplicate payment: {line:?}"));
    }
}

/// The payments must be within every limit on every day.
fn within(payer: &str, limits: Limits, payments: &[Payment<'_>], verdict: &mut Verdict) {
    let days: BTreeSet<u64> = payments.iter().filter_map(|payment| payment.day).collect();
    for day in days {
        let left = left((limits, true), day, payments, |payment| payment.day.is_some());
        verdict.expect(left >= 0, || {
            format!("{payer} has paid {} beyond {limits:?} on day {day}", left.saturating_neg())
        });
    }
}

/// A rejected payment must exceed the reported allowance, and that allowance must be possible.
fn refusals(
    payer: &str,
    limits: Limits,
    days: &RangeInclusive<u64>,
    payments: &[Payment<'_>],
    verdict: &mut Verdict,
) {
    for refused in payments {
        let Payment { id, amount, is_scanned, began, ended, .. } = *refused;
        let Fate::Exceeded(told) = refused.fate else { continue };
        let possible = |day: u64| {
            let limits = (limits, is_scanned);
            let least = left(limits, day, payments, |other| other.may_count(began, ended));
            least..=left(limits, day, payments, |other| other.counts(began))
        };
        let possible: Vec<RangeInclusive<i64>> = days.clone().map(possible).collect();
        let is_true = |told: i64| possible.iter().any(|left| left.contains(&told));
        verdict.expect(told.is_some_and(|told| told < amount && is_true(told)), || {
            format!("{id}: {payer} was refused {amount} with {told:?} left, expected {possible:?}")
        });
    }
}

/// The tightest limit's allowance on a day, given the payments that count. `is_scanned` adds the
/// limit for static QR codes. A payment without a day counts on every day.
fn left(
    (limits, is_scanned): (Limits, bool),
    day: u64,
    payments: &[Payment<'_>],
    counts: impl Fn(&Payment<'_>) -> bool,
) -> i64 {
    let is_todays = |payment: &Payment<'_>| payment.day.is_none_or(|own| own == day);
    let ever = sum(payments, &counts);
    let today = sum(payments, |payment| counts(payment) && is_todays(payment));
    let scanned = sum(payments, |one| counts(one) && is_todays(one) && one.is_scanned);
    let left = limits.own_day.saturating_sub(today).min(limits.ever.saturating_sub(ever));
    if is_scanned { left.min(limits.static_code_day.saturating_sub(scanned)) } else { left }
}

fn sum(payments: &[Payment<'_>], counts: impl Fn(&Payment<'_>) -> bool) -> i64 {
    let amounts = payments.iter().map(|payment| if counts(payment) { payment.amount } else { 0 });
    amounts.fold(0, i64::saturating_add)
}
