//! Checks that racing purchases never exceed a credit limit.
//!
//! Nothing is repaid, so the used amount of a line has two bounds at any time. It includes every
//! purchase that was already acknowledged, and at most those that have started and are not yet
//! refused.

use std::collections::BTreeMap;

use super::Verdict;
use crate::history::{Answer, CREDIT_LIMIT_EXCEEDED, Call, End, History, LineSeen, Op};

/// All attempts under one key.
struct Purchase<'a> {
    amount: i64,
    began: u64,
    /// The first attempt that got a final outcome.
    answer: Option<&'a Op>,
    /// Whether some attempt may have reached the ledger.
    was_sent: bool,
}

impl Purchase<'_> {
    fn is_paid_by(&self, time: u64) -> bool {
        self.answer.is_some_and(|op| op.done().is_some() && op.ended <= time)
    }

    fn is_over_limit(&self) -> bool {
        self.answer.is_some_and(|op| op.rejection() == Some(CREDIT_LIMIT_EXCEEDED))
    }

    /// A purchase that the merchant's shard refuses uses the limit until its caller gets the
    /// rejection.
    fn may_count_during(&self, from: u64, to: u64) -> bool {
        let is_refused = self.answer.is_some_and(|op| op.done().is_none() && op.ended < from);
        self.was_sent && self.began < to && !is_refused && !self.is_over_limit()
    }
}

fn sum(purchases: &[Purchase<'_>], counts: impl Fn(&Purchase<'_>) -> bool) -> i64 {
    purchases.iter().filter(|it| counts(it)).map(|it| it.amount).fold(0, i64::saturating_add)
}

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict = Verdict::new("credit", "purchases never exceed a credit limit");
    let mut all = purchases(history);
    let quiet = history.phase("final").unwrap_or(u64::MAX);
    for (name, &limit) in &history.meta.credit_limits {
        let purchases = &all.remove(name.as_str()).unwrap_or_default();
        let paid = sum(purchases, |it| it.is_paid_by(u64::MAX));
        verdict.expect(paid <= limit, || format!("{name} spent {paid} of a limit of {limit}"));
        for refused in purchases.iter().filter(|it| it.is_over_limit()) {
            let Purchase { amount, began, answer: Some(op), .. } = *refused else { continue };
            let most = sum(purchases, |it| it.may_count_during(began, op.ended));
            verdict.expect(most.saturating_add(amount) > limit, || {
                format!("line {}: {name} was refused {amount} with {most} used at most", op.index)
            });
        }
        for op in &history.ops {
            if let (Call::ReadLine { borrower }, End::Ok(Answer::ReadLine(seen))) =
                (&op.call, &op.end)
                && borrower == name
            {
                let LineSeen { principal, held, available } = *seen;
                let used = principal.saturating_add(held);
                let least = sum(purchases, |it| it.is_paid_by(op.began));
                let most = sum(purchases, |it| it.may_count_during(op.began, op.ended)).min(limit);
                let is_right = (least..=most).contains(&used)
                    && used.saturating_add(available) == limit
                    && (op.began < quiet || held == 0);
                verdict.expect(is_right, || {
                    format!("line {}: {name} has {seen:?}, and spent {least} to {most}", op.index)
                });
            }
        }
    }
    verdict
}

fn purchases(history: &History) -> BTreeMap<&str, Vec<Purchase<'_>>> {
    let mut all: BTreeMap<&str, Vec<Purchase<'_>>> = BTreeMap::new();
    for ops in history.keys().into_values() {
        let Some(Op { call: Call::Buy { borrower, amount, .. }, began, .. }) = ops.first().copied()
        else {
            continue;
        };
        let answers = ops.iter().filter(|op| op.done().is_some() || op.rejection().is_some());
        let answer = answers.min_by_key(|op| op.ended).copied();
        let was_sent = answer.is_some() || ops.iter().any(|op| op.end == End::Info);
        all.entry(borrower).or_default().push(Purchase {
            amount: *amount,
            began: *began,
            answer,
            was_sent,
        });
    }
    all
}
