//! Checks that each change of an order is reported once to each party, under a unique event id
//! (I13).
//!
//! The final states of a run's orders determine the expected events. They are checked for the run's
//! first accounts, as many as have about [`EVENTS_MAX`] events in total. An event for another shard
//! arrives shortly after the change, so the check waits for it.
//!
//! For every workload, the events of a sample of accounts must also lead from the opening balance
//! to the final one.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use futures::stream::{self, StreamExt};
use ledger::AccountId;
use wire::limits::PAGE_SIZE_MAX;
use wire::proto::v1;

use super::intents::Intents;
use super::lane::RECONNECT_AFTER;
use super::load::LIVENESS;
use super::statements::{CONCURRENT, Reader};
use crate::verify::{Check, Verdict};

/// The approximate number of events to read. It also bounds the number of calls.
const EVENTS_MAX: usize = 20_000;

/// Maximum events read from one account. If it has more, none of its events is reported as missing.
const OF_ONE_MAX: usize = 2 * EVENTS_MAX;

/// The kinds of orders whose events are checked.
const ORDERS: [&str; 7] =
    ["charge", "envelope", "offer", "repayment", "top_up", "withdrawal", "payment"];

/// The final states of unpaid orders. A failed request may leave such an order without learning its
/// id.
const UNPAID: [&str; 2] = ["closed", "not_funded"];

/// The suffix of every order's first event, including unpaid ones.
const CREATED: &str = ".created";

/// Maximum accounts whose posting events are checked.
const FOLLOWED_MAX: usize = 100;

/// Matches any order. Used when the run does not know the order's id.
const UNNAMED: &str = "";

/// An order's id and an event type, such as `offer.paid`.
type Change = (String, String);

/// The events that an account may get once, and whether each is required.
type Due = BTreeMap<Change, bool>;

/// The expected events of a run's first accounts.
#[derive(Debug)]
pub(super) struct Expected {
    intents: Intents,
    /// The number of checked accounts.
    first: u32,
    accounts: BTreeMap<u32, Due>,
}

/// An account's events, the oldest first.
struct Listed {
    events: Vec<v1::Event>,
    /// Whether this is the complete list.
    is_whole: bool,
}

struct Checks {
    once: Check,
    named: Check,
    ids: BTreeSet<String>,
}

impl Expected {
    /// Starts with no expectations, for a run with about `events` events in total.
    pub(super) fn among(intents: Intents, events: usize) -> Self {
        let one_in = u32::try_from(events.div_ceil(EVENTS_MAX)).unwrap_or(u32::MAX).max(1);
        // Most events are those of the senders, which come first.
        let busy = intents.rush.map_or(intents.accounts, |rush| rush.senders(intents.accounts));
        Self { intents, first: busy.div_ceil(one_in), accounts: BTreeMap::new() }
    }

    /// Requires exactly one such event.
    pub(super) fn once(&mut self, account: u32, order: &str, word: &str) {
        self.note(account, order, word, true);
    }

    /// Allows at most one such event.
    pub(super) fn perhaps(&mut self, account: u32, order: &str, word: &str) {
        self.note(account, order, word, false);
    }

    fn note(&mut self, account: u32, order: &str, word: &str, must: bool) {
        if account < self.first {
            self.accounts.entry(account).or_default().insert(change(order, word), must);
        }
    }

    pub(super) async fn check(&self, reader: &Reader, verdict: &mut Verdict) {
        let accounts = self.accounts.iter().map(|(n, due)| (self.intents.account(*n), due));
        judge(reader, accounts.collect(), verdict).await;
    }
}

/// Checks the events of customers who each had one autopay. A large set is sampled evenly.
pub(super) async fn check_repaid(reader: &Reader, customers: &[AccountId], verdict: &mut Verdict) {
    let due = repaid();
    let step = customers.len().saturating_mul(due.len()).div_ceil(EVENTS_MAX).max(1);
    let accounts = customers.iter().step_by(step).map(|account| (*account, &due));
    judge(reader, accounts.collect(), verdict).await;
}

/// Checks that the posting events of a run's first accounts add up to their balances.
pub(super) async fn check_some(
    reader: &Reader,
    intents: Intents,
    requests: u64,
    verdict: &mut Verdict,
) {
    if verdict.is_violated() || verdict.undecided > 0 {
        return;
    }
    let events = usize::try_from(requests).unwrap_or(usize::MAX).saturating_mul(2);
    let first = (0..Expected::among(intents, events).first).take(FOLLOWED_MAX);
    let mut followed = Check::of("each account's events add up to its balance");
    let mut readable = Check::of("the postings of all sampled accounts could be read");
    let reading = first.map(|number| intents.account(number)).map(|account| async move {
        let listed = read(reader, account, &Due::new(), Instant::now()).await?;
        anyhow::Ok((account, listed, reader.balance(account).await?))
    });
    let mut reading = stream::iter(reading).buffer_unordered(CONCURRENT);
    while let Some(read) = reading.next().await {
        readable.looked_at(1);
        match read {
            Ok((account, Listed { events, is_whole }, has)) => {
                followed.looked_at(u64::try_from(events.len()).unwrap_or(u64::MAX));
                let led_to = balance_after(&events);
                if led_to.is_none() || is_whole && led_to != has {
                    followed.broken(|| {
                        format!("{account} has {has:?}, but its events give {led_to:?}")
                    });
                }
            }
            Err(why) => readable.broken(|| format!("{why:#}")),
        }
    }
    verdict.add(followed, |verdict| &mut verdict.wrong);
    verdict.add(readable, |verdict| &mut verdict.undecided);
}

/// The balance after these events. `None` unless they start with the opening, and each posting
/// continues from the previous balance.
fn balance_after(events: &[v1::Event]) -> Option<i64> {
    events.first().filter(|first| first.r#type == "paycore.account.opened.v1")?;
    events.iter().try_fold(0_i64, |has, event| {
        let Some((amount, after)) = event.amount.as_ref().zip(event.balance.as_ref()) else {
            return Some(has);
        };
        let is_debit = event.r#type == "paycore.account.debited.v1";
        let step = if is_debit { i64::checked_sub } else { i64::checked_add };
        step(has, amount.units_minor).filter(|has| *has == after.units_minor)
    })
}

fn repaid() -> Due {
    Due::from(["repayment.under_way", "repayment.done"].map(|word| (change(UNNAMED, word), true)))
}

fn change(order: &str, word: &str) -> Change {
    (order.to_owned(), word.to_owned())
}

/// Skipped if the verdict is already violated or undecided, because the expected events are then
/// unknown.
async fn judge(reader: &Reader, accounts: Vec<(AccountId, &Due)>, verdict: &mut Verdict) {
    if verdict.is_violated() || verdict.undecided > 0 {
        return;
    }
    let (mut checks, began) = (Checks::new(), Instant::now());
    let mut readable = Check::of("the events of all sampled accounts could be read");
    let reading = accounts.into_iter().map(|(account, due)| async move {
        (account, due, read(reader, account, due, began).await)
    });
    let mut reading = stream::iter(reading).buffer_unordered(CONCURRENT);
    while let Some((account, due, listed)) = reading.next().await {
        readable.looked_at(1);
        match listed {
            Ok(listed) => checks.compare(account, due, &listed),
            Err(why) => readable.broken(|| format!("{account}: {why:#}")),
        }
    }
    verdict.add(checks.once, |verdict| &mut verdict.wrong);
    verdict.add(checks.named, |verdict| &mut verdict.wrong);
    verdict.add(readable, |verdict| &mut verdict.undecided);
}

/// Reads an account's events until none is missing or the timeout expires.
async fn read(
    reader: &Reader,
    account: AccountId,
    due: &Due,
    began: Instant,
) -> anyhow::Result<Listed> {
    let mut events: Vec<v1::Event> = Vec::new();
    while events.len() < OF_ONE_MAX {
        let after = events.last().map(|event| event.id.clone()).unwrap_or_default();
        let page = reader.events(account, after).await?;
        let is_last = page.len() < usize::try_from(PAGE_SIZE_MAX)?;
        events.extend(page);
        if is_last {
            if missing(due, &counted(due, &events)).is_empty() || began.elapsed() > LIVENESS {
                return Ok(Listed { events, is_whole: true });
            }
            tokio::time::sleep(RECONNECT_AFTER).await;
        }
    }
    Ok(Listed { events, is_whole: false })
}

/// How often each change is reported.
fn counted(due: &Due, events: &[v1::Event]) -> BTreeMap<Change, u32> {
    let mut counts: BTreeMap<Change, u32> = BTreeMap::new();
    for event in events {
        let Some(word) = judged(&event.r#type) else { continue };
        let is_unnamed = due.contains_key(&change(UNNAMED, word));
        let order = if is_unnamed { UNNAMED } else { event.subject.as_str() };
        if word.ends_with(CREATED) && !due.contains_key(&change(order, word)) {
            continue;
        }
        let count = counts.entry(change(order, word)).or_default();
        *count = count.saturating_add(1);
    }
    counts
}

/// The event type without its prefix and version, if it is one that is checked.
fn judged(kind: &str) -> Option<&str> {
    let word = kind.strip_prefix("paycore.")?.strip_suffix(".v1")?;
    let (order, what) = word.split_once('.')?;
    (ORDERS.contains(&order) && !UNPAID.contains(&what)).then_some(word)
}

fn missing<'a>(due: &'a Due, counts: &BTreeMap<Change, u32>) -> Vec<&'a Change> {
    let missing = due.iter().filter(|(change, must)| **must && !counts.contains_key(*change));
    missing.map(|(change, _)| change).collect()
}

impl Checks {
    fn new() -> Self {
        Self {
            once: Check::of("order changes and events match one to one"),
            named: Check::of("no two events have the same id"),
            ids: BTreeSet::new(),
        }
    }

    fn compare(&mut self, account: AccountId, due: &Due, listed: &Listed) {
        for event in &listed.events {
            self.named.looked_at(1);
            if !self.ids.insert(event.id.clone()) {
                self.named.broken(|| format!("{account}: {}", event.id));
            }
        }
        let counts = counted(due, &listed.events);
        for (change, count) in &counts {
            self.once.looked_at(1);
            let most = u32::from(due.contains_key(change));
            if *count > most {
                self.once.broken(|| format!("{account} has {count} of {change:?}, and not {most}"));
            }
        }
        if listed.is_whole {
            for change in missing(due, &counts) {
                self.once.looked_at(1);
                self.once.broken(|| format!("{account} has no event for {change:?}"));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An event's id, order and type.
    type EventRow = (u8, &'static str, &'static str);

    const PAID: EventRow = (1, "a", "charge.paid");
    const REFUNDED: EventRow = (2, "a", "charge.refunded");

    /// The numbers of wrongly reported changes and of reused ids.
    fn violations(due: &Due, said: &[EventRow], is_whole: bool) -> (u64, u64) {
        let events = said.iter().map(|(id, order, word)| v1::Event {
            id: id.to_string(),
            r#type: format!("paycore.{word}.v1"),
            subject: (*order).to_owned(),
            ..v1::Event::default()
        });
        let mut checks = Checks::new();
        checks.compare(
            AccountId::from_u128(1),
            due,
            &Listed { events: events.collect(), is_whole },
        );
        (checks.once.violations, checks.named.violations)
    }

    #[test]
    fn each_change_is_reported_once_under_an_id_of_its_own() {
        let mut expected = Expected::among(Intents { accounts: 1, ..Intents::default() }, 3);
        expected.once(0, "a", "charge.paid");
        expected.once(0, "a", "charge.refunded");
        expected.perhaps(0, "a", "charge.settled");
        let due = &expected.accounts[&0];
        let beside = |more: EventRow| violations(due, &[PAID, REFUNDED, more], true);
        assert_eq!(violations(due, &[PAID, REFUNDED], true), (0, 0));
        assert_eq!(beside((3, "a", "charge.settled")), (0, 0), "settled at the end of the day");
        assert_eq!(beside((3, "b", "charge.closed")), (0, 0), "an unpaid order");
        assert_eq!(beside((3, "a", "risk.allowed")), (0, 0), "no change of the order");
        assert_eq!(beside((3, "a", "charge.paid")), (1, 0), "twice, under another id");
        assert_eq!(beside((3, "a", "charge.shared")), (1, 0), "it has not happened");
        assert_eq!(beside((3, "b", "charge.paid")), (1, 0), "another account's event");
        assert_eq!(beside((2, "a", "charge.settled")), (0, 1), "two events share an id");
        assert_eq!(violations(due, &[PAID], true), (1, 0), "lost");
        assert_eq!(violations(due, &[PAID], false), (0, 0), "not read");
    }

    #[test]
    fn missing_and_duplicate_posting_events_are_found() {
        let money = |units_minor| Some(v1::Money { units_minor, ..v1::Money::default() });
        let after = |said: &[(&str, i64, i64)]| {
            let events = said.iter().map(|(word, amount, balance)| v1::Event {
                r#type: format!("paycore.account.{word}.v1"),
                amount: money(*amount),
                balance: money(*balance),
                ..v1::Event::default()
            });
            balance_after(&events.collect::<Vec<_>>())
        };
        let (opened, debited, credited) = (("opened", 9, 9), ("debited", 2, 7), ("credited", 1, 8));
        assert_eq!(after(&[opened, debited, credited]), Some(8));
        assert_eq!(after(&[opened, credited]), None);
        assert_eq!(after(&[opened, debited, debited]), None);
        assert_eq!(after(&[("credited", 9, 9)]), None);
    }

    #[test]
    fn an_autopay_is_reported_once_under_any_order_id() {
        let (under_way, done) = ((1, "a", "repayment.under_way"), (2, "a", "repayment.done"));
        let again = (3, "b", "repayment.under_way");
        assert_eq!(violations(&repaid(), &[under_way, done], true), (0, 0));
        assert_eq!(violations(&repaid(), &[under_way], true), (1, 0));
        assert_eq!(violations(&repaid(), &[under_way, done, again], true), (1, 0));
    }

    #[test]
    fn the_more_events_there_are_the_fewer_accounts_are_read() {
        let intents = Intents { accounts: 10_000, ..Intents::default() };
        let first = |events| Expected::among(intents, events).first;
        assert_eq!([0, 20_000, 2_000_000, usize::MAX].map(first), [10_000, 10_000, 100, 1]);
    }
}
