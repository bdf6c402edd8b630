//! Checks that a customer's limit counters equal their payments, repayments and withdrawals (I8).
//! No customer may exceed their own limit, or be rejected while below every limit.

use std::collections::BTreeMap;

use client::{Client, Freshness};
use futures::stream::{self, StreamExt, TryStreamExt};
use products::BusinessDate;

use super::judge::{Case, End};
use super::operation::{Kind, Operation};
use crate::bench::intents::Intents;
use crate::bench::load::LIVENESS;
use crate::bench::statements::CONCURRENT;
use crate::verify::Check;

/// One customer in this many sets a daily limit of this many fen.
const CAREFUL: (u32, u64) = (10, 15_000);

/// The lowest limit that applies to all customers, in fen. It is the limit for static QR codes.
const COMMON_MIN: u64 = 50_000;

/// A customer's own daily limit, in fen.
pub(super) fn own_limit(account: u32) -> Option<u64> {
    let (one_in, day_max) = CAREFUL;
    account.is_multiple_of(one_in).then_some(day_max)
}

/// One customer's totals, in fen.
#[derive(Debug, Default)]
struct Spent {
    /// Paid from the account to merchants.
    paid: u64,
    /// Paid to the customer's cards, by the day of the request.
    repaid: BTreeMap<BusinessDate, u64>,
    /// All completed operations that count against the customer's own limit.
    out: u64,
    /// All requested operations that would count against it, whatever their outcome.
    asked: u64,
    was_stopped: bool,
}

impl Spent {
    fn take(&mut self, Operation { kind, amount, .. }: Operation, end: &End) {
        if matches!(kind, Kind::TopUp | Kind::Payroll) {
            return;
        }
        let add = |sum: &mut u64| *sum = sum.saturating_add(amount);
        add(&mut self.asked);
        self.was_stopped |= matches!(end, End::Refused(code) if code == "LIMIT_EXCEEDED");
        let End::Done { on } = end else { return };
        add(&mut self.out);
        if kind.is_charge() {
            add(&mut self.paid);
        } else if let Some(on) = on.filter(|_| kind.is_to_card()) {
            add(self.repaid.entry(on).or_default());
        }
    }

    /// The violation, if any, for a run that spanned `days` business days.
    fn wrong(&self, own_limit: Option<u64>, days: u64) -> Option<&'static str> {
        if own_limit.is_some_and(|limit| self.out > limit.saturating_mul(days)) {
            return Some("spent more than their own limit");
        }
        let is_near = self.asked > own_limit.unwrap_or(COMMON_MIN);
        (self.was_stopped && !is_near).then_some("was rejected although below every limit")
    }
}

/// Checks the customers of a run whose requests are all final.
pub(super) async fn check(
    gateway: &str,
    intents: Intents,
    cases: &[Case],
) -> anyhow::Result<[Check; 2]> {
    let mut counted = Check::of("each customer's limit counters equal their spending");
    let mut kept = Check::of("limits reject only the requests that would exceed them");
    let mut all: BTreeMap<u32, Spent> = BTreeMap::new();
    for Case { operation, end, .. } in cases {
        all.entry(operation.payer).or_default().take(*operation, end);
    }
    let client = &Client::connect_lazy(format!("http://{gateway}"))?.with_timeout(LIVENESS);
    let read = |(number, spent)| async move {
        let customer = client.customer(intents.account(number), Freshness::Linearizable).await?;
        anyhow::Ok((number, spent, customer))
    };
    let mut reading = stream::iter(all).map(read).buffer_unordered(CONCURRENT);
    let first = BusinessDate::at(ledger::Time(intents.began_ms));
    while let Some((number, spent, customer)) = reading.try_next().await? {
        let today = BusinessDate::at(customer.position.time);
        let repaid = spent.repaid.get(&today).copied().unwrap_or(0);
        let found = (customer.paid, customer.repaid_today);
        counted.looked_at(1);
        if found != (i64::try_from(spent.paid)?, i64::try_from(repaid)?) {
            counted.broken(|| format!("{}: {spent:?}, and {found:?} count", customer.account));
        }
        let days = u64::from(today.days_since(first)).saturating_add(1);
        kept.looked_at(1);
        if let Some(what) = spent.wrong(own_limit(number), days) {
            kept.broken(|| format!("{} {what}: {spent:?}", customer.account));
        }
    }
    Ok([counted, kept])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spent(operations: &[(Kind, u64, &End)]) -> Spent {
        let mut spent = Spent::default();
        for (kind, amount, end) in operations.iter().copied() {
            spent.take(Operation { kind, payer: 0, others: [1, 2, 3], amount }, end);
        }
        spent
    }

    #[test]
    fn exceeded_limits_and_early_rejections_are_found() {
        let (done, stopped) = (End::Done { on: None }, End::Refused("LIMIT_EXCEEDED".to_owned()));
        let paid = (Kind::Online, 60, &done);
        let is_sound = |more, days| spent(&[paid, more]).wrong(Some(100), days).is_none();
        assert!(is_sound((Kind::Withdrawal, 40, &done), 1));
        assert!(!is_sound((Kind::Withdrawal, 41, &done), 1));
        assert!(is_sound((Kind::Withdrawal, 41, &done), 2), "on the next day");
        assert!(is_sound((Kind::Withdrawal, 41, &End::Declined), 1));
        assert!(is_sound((Kind::TopUp, 41, &done), 1));
        assert!(is_sound((Kind::Online, 41, &stopped), 1));
        assert!(!is_sound((Kind::Online, 40, &stopped), 1));
    }
}
