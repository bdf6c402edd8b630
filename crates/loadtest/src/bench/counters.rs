//! Checks that a customer's daily limit counter equals the sum of that day's open and completed
//! repayments (I8).
//!
//! The counter comes from the customer's record, and the repayments from the customer's events. The
//! day is that of the log time at which the record was read, so a run may cross midnight.

use client::{AccountId, Client, Event, Freshness};
use futures::stream::{self, StreamExt, TryStreamExt};
use ledger::Time;
use products::BusinessDate;
use wire::limits::PAGE_SIZE_MAX;

use super::statements::CONCURRENT;
use crate::verify::Check;

/// Maximum customers to check, at two calls each. A larger set is sampled evenly.
const CUSTOMERS_MAX: usize = 10_000;

/// The events of the entries that add a repayment to the counter, and that remove it.
const UNDER_WAY: &str = "paycore.repayment.under_way.v1";
const REFUNDED: &str = "paycore.repayment.refunded.v1";

/// Checks the customers. Their repayments must have ended, and their events must fit one page.
pub(super) async fn check(client: &Client, customers: &[AccountId]) -> anyhow::Result<Check> {
    let mut check = Check::of("each customer's daily counter equals that day's repayments");
    let step = customers.len().div_ceil(CUSTOMERS_MAX).max(1);
    let read = |account: AccountId| async move {
        let customer = client.customer(account, Freshness::Linearizable).await?;
        let events = client.events(account, None, PAGE_SIZE_MAX).await?;
        anyhow::Ok((customer, events))
    };
    let some = customers.iter().copied().step_by(step);
    let mut reading = stream::iter(some).map(read).buffer_unordered(CONCURRENT);
    while let Some((customer, events)) = reading.try_next().await? {
        let counter = (customer.repaid_today, customer.position.time);
        compare(customer.account, counter, &events, &mut check);
    }
    Ok(check)
}

/// Compares the counter at a log time with the repayments of that day.
fn compare(account: AccountId, (counted, now): (i64, Time), events: &[Event], check: &mut Check) {
    let today = BusinessDate::at(now);
    let is_back = |made: &Event| {
        events.iter().any(|event| event.kind == REFUNDED && event.subject == made.subject)
    };
    let repaid = events
        .iter()
        .filter(|event| event.kind == UNDER_WAY && BusinessDate::at(event.at) == today)
        .filter(|made| !is_back(made))
        .map(|made| made.amount.map_or(0, |(minor, _)| minor))
        .fold(0, i64::saturating_add);
    check.looked_at(1);
    if counted != repaid {
        check.broken(|| {
            format!("{account} repaid {repaid} fen on {today}, but the counter is {counted}")
        });
    }
}

#[cfg(test)]
mod tests {
    use client::{Currency, EventId};

    use super::*;

    /// The last millisecond of January 2026 in China, and the first of February.
    const BEFORE: Time = Time(1_769_875_199_999);
    const AFTER: Time = Time(1_769_875_200_000);

    fn event(kind: &str, subject: &str, minor: i64, at: Time) -> Event {
        Event {
            id: EventId::default(),
            kind: kind.to_owned(),
            subject: subject.to_owned(),
            at,
            amount: Some((minor, Currency::CNY)),
            payer: None,
            refunded: None,
            shared: None,
            fee: None,
            minimum: None,
            due_date: None,
            out_trade_no: None,
            counter: None,
            balance: None,
        }
    }

    fn is_sound(counter: (i64, Time), events: &[Event]) -> bool {
        let mut check = Check::default();
        compare(AccountId::from_u128(1), counter, events, &mut check);
        check.violations == 0
    }

    #[test]
    fn open_and_done_repayments_count_once_and_refunded_ones_do_not() {
        let events = [
            event(UNDER_WAY, "done", 100, BEFORE),
            event("paycore.repayment.done.v1", "done", 100, BEFORE),
            event(UNDER_WAY, "open", 20, BEFORE),
            event(UNDER_WAY, "declined", 3, BEFORE),
            event(REFUNDED, "declined", 3, BEFORE),
        ];
        assert!(is_sound((120, BEFORE), &events));
        for wrong in [0, 100, 123, 220] {
            assert!(!is_sound((wrong, BEFORE), &events), "{wrong}");
        }
    }

    #[test]
    fn a_repayment_counts_on_the_day_on_which_it_was_made() {
        let events = [
            event(UNDER_WAY, "done", 100, BEFORE),
            event(UNDER_WAY, "declined", 3, BEFORE),
            event(UNDER_WAY, "today", 20, AFTER),
            event("paycore.repayment.done.v1", "done", 100, AFTER),
            event(REFUNDED, "declined", 3, AFTER),
        ];
        assert!(is_sound((20, AFTER), &events));
        for wrong in [17, 120] {
            assert!(!is_sound((wrong, AFTER), &events), "{wrong}");
        }
    }
}
