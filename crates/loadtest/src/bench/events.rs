//! Every change of an order is reported once to whom it concerns, under an id that no other event has (I13).
//!
//! What has become of a run's orders says which events there must be. Those of its first accounts are read, page by page: of as many
//! accounts as have about [`EVENTS_MAX`] together. A report to another shard arrives a moment after the change, and is waited for.
//!
//! Of every run, whatever it has done, some accounts' events must lead from their opening to what they have.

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

/// Events that are read, about: it takes as many calls at the most.
const EVENTS_MAX: usize = 20_000;

/// Events of one account after which no more are read. Then none of its events is called missing.
const OF_ONE_MAX: usize = 2 * EVENTS_MAX;

/// Whose changes are judged.
const ORDERS: [&str; 7] =
    ["charge", "envelope", "offer", "repayment", "top_up", "withdrawal", "payment"];

/// How an order ends that nobody has paid. A request that failed may leave one behind, and hears nothing of it.
const UNPAID: [&str; 2] = ["closed", "not_funded"];

/// How any order begins, such a one too.
const CREATED: &str = ".created";

/// Accounts whose postings are followed at the most.
const FOLLOWED_MAX: usize = 100;

/// Stands for any order, where the run has not heard its name.
const UNNAMED: &str = "";

/// An order's name, and what has become of it: `offer.paid`, for instance.
type Change = (String, String);

/// What an account may hear of, once; and whether it must.
type Due = BTreeMap<Change, bool>;

/// What the first accounts of a run are to have heard.
#[derive(Debug)]
pub(super) struct Expected {
    intents: Intents,
    /// How many accounts those are.
    first: u32,
    accounts: BTreeMap<u32, Due>,
}

/// An account's events, the oldest first.
struct Listed {
    events: Vec<v1::Event>,
    /// Whether there are no more.
    is_whole: bool,
}

struct Checks {
    once: Check,
    named: Check,
    ids: BTreeSet<String>,
}

impl Expected {
    /// Nothing yet, in a run that has about so many events.
    pub(super) fn among(intents: Intents, events: usize) -> Self {
        let one_in = u32::try_from(events.div_ceil(EVENTS_MAX)).unwrap_or(u32::MAX).max(1);
        Self { intents, first: intents.accounts.div_ceil(one_in), accounts: BTreeMap::new() }
    }

    /// An account hears this of an order.
    pub(super) fn once(&mut self, account: u32, order: &str, word: &str) {
        self.note(account, (order, word), true);
    }

    /// It hears this once, or has not yet.
    pub(super) fn perhaps(&mut self, account: u32, order: &str, word: &str) {
        self.note(account, (order, word), false);
    }

    fn note(&mut self, account: u32, (order, word): (&str, &str), must: bool) {
        if account < self.first {
            self.accounts.entry(account).or_default().insert(change(order, word), must);
        }
    }

    /// Reads the events, and adds to the verdict what is wrong with them.
    pub(super) async fn check(&self, reader: &Reader, verdict: &mut Verdict) {
        let accounts = self.accounts.iter().map(|(n, due)| (self.intents.account(*n), due));
        judge(reader, accounts.collect(), verdict).await;
    }
}

/// The same of customers each of whom has had one card repaid by itself; of many, evenly spread, of some.
pub(super) async fn check_repaid(reader: &Reader, customers: &[AccountId], verdict: &mut Verdict) {
    let due = repaid();
    let step = customers.len().saturating_mul(due.len()).div_ceil(EVENTS_MAX).max(1);
    let accounts = customers.iter().step_by(step).map(|account| (*account, &due));
    judge(reader, accounts.collect(), verdict).await;
}

/// Follows the postings of the first accounts of a run of so many requests, by their events.
pub(super) async fn check_some(
    reader: &Reader,
    (intents, requests): (Intents, u64),
    verdict: &mut Verdict,
) {
    if verdict.is_violated() || verdict.undecided > 0 {
        return;
    }
    let events = usize::try_from(requests).unwrap_or(usize::MAX).saturating_mul(2);
    let first = (0..Expected::among(intents, events).first).take(FOLLOWED_MAX);
    let mut followed = Check::of("an account's events lead from its opening to its balance");
    let mut readable = Check::of("the postings of every account that was followed could be read");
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
                    followed
                        .broken(|| format!("{account} has {has:?}, and they lead to {led_to:?}"));
                }
            }
            Err(why) => readable.broken(|| format!("{why:#}")),
        }
    }
    verdict.add(followed, |verdict| &mut verdict.wrong);
    verdict.add(readable, |verdict| &mut verdict.undecided);
}

/// What an account has after these events; `None` unless they begin with its opening, and each posting goes on from the one before.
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

/// Where something is wrong or undecided already, nobody can say which events there must be.
async fn judge(reader: &Reader, accounts: Vec<(AccountId, &Due)>, verdict: &mut Verdict) {
    if verdict.is_violated() || verdict.undecided > 0 {
        return;
    }
    let (mut checks, began) = (Checks::new(), Instant::now());
    let mut readable = Check::of("the events of every account that was asked for could be read");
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

/// Reads on until nothing is missing, or nobody can wait any longer.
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

/// What an event of this type says, if it is one that is judged.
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
            once: Check::of("every change of an order is reported once, and no other"),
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
                self.once.broken(|| format!("{account} has not heard of {change:?}"));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An event's id, its order, and what it says.
    type Said = (u8, &'static str, &'static str);

    const PAID: Said = (1, "a", "charge.paid");
    const REFUNDED: Said = (2, "a", "charge.refunded");

    /// How many changes are reported wrongly, and how many ids are used again.
    fn violations(due: &Due, said: &[Said], is_whole: bool) -> (u64, u64) {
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
        let beside = |more: Said| violations(due, &[PAID, REFUNDED, more], true);
        assert_eq!(violations(due, &[PAID, REFUNDED], true), (0, 0));
        assert_eq!(beside((3, "a", "charge.settled")), (0, 0), "its day was over");
        assert_eq!(beside((3, "b", "charge.closed")), (0, 0), "nobody has paid that");
        assert_eq!(beside((3, "a", "risk.allowed")), (0, 0), "no change of the order");
        assert_eq!(beside((3, "a", "charge.paid")), (1, 0), "twice, under another id");
        assert_eq!(beside((3, "a", "charge.shared")), (1, 0), "it has not happened");
        assert_eq!(beside((3, "b", "charge.paid")), (1, 0), "somebody else's");
        assert_eq!(beside((2, "a", "charge.settled")), (0, 1), "one id for two");
        assert_eq!(violations(due, &[PAID], true), (1, 0), "lost");
        assert_eq!(violations(due, &[PAID], false), (0, 0), "not read");
    }

    #[test]
    fn no_posting_is_left_out_or_told_twice() {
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
    fn a_card_that_repays_itself_is_heard_of_under_any_name_and_once() {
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
