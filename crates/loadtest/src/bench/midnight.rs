//! `midnight`: many deadlines fall due at the same instant while transfers continue. Half are
//! autopays, and half are expiring holds.
//!
//! They belong to separate customers, not to the run's accounts. Autopay runs on a whole minute, so
//! the run starts [`BEFORE`] the first minute that leaves enough time for the setup.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, ensure};
use client::{
    AccountId, Amount, Client, Currency, CustomerRequest, Freshness, Money, NewCard, Part, Request,
    Schedule,
};
use futures::stream::{self, StreamExt, TryStreamExt};
use products::BusinessDate;

use super::counters;
use super::events;
use super::flow::{BANK, card_number};
use super::statements::Reader;
use crate::verify::{Check, Verdict};

/// The durations of the phases before and during midnight.
pub(super) const BEFORE: Duration = Duration::from_secs(20);
pub(super) const LASTS: Duration = Duration::from_secs(20);

/// The time allowed for scheduling all deadlines.
const READY_MAX: Duration = Duration::from_secs(40);

/// The timeout for processing everything that fell due.
const DONE_MAX: Duration = Duration::from_secs(120);
const LOOK_EVERY: Duration = Duration::from_millis(250);

const CALL_MAX: Duration = Duration::from_secs(60);

/// Calls in flight, and requests per batch.
const CALLS: usize = 64;
const TOGETHER: usize = 2_048;

/// Each customer's opening balance, repayment and hold, in fen.
const OPENING: u64 = 10_000;
const REPAYS: u64 = 100;
const HOLDS: u64 = 200;

const MINUTE_MS: u64 = 60_000;

/// The scheduled autopays and holds.
#[derive(Debug)]
pub(super) struct Midnight {
    client: Client,
    customers: Vec<AccountId>,
    /// Their deadline, as Unix time.
    at_ms: u64,
}

impl Midnight {
    /// Schedules `due` autopays and hold expiries for the same instant.
    pub(super) async fn set(gateway: &str, due: u32) -> anyhow::Result<Self> {
        let client = Client::connect(format!("http://{gateway}")).await?.with_timeout(CALL_MAX);
        let customers = open(&client, due / 2).await.context("opening the customers' accounts")?;
        let bind = |(n, account): (u64, &AccountId)| {
            let (client, new) = (client.clone(), NewCard::new(*account, BANK.0, card_number(n)));
            async move {
                let card = client.bind_card(&new).await?.card;
                card.context("the bound card has no name")
            }
        };
        let binding = stream::iter((0..).zip(&customers)).map(bind);
        let cards = binding.buffer_unordered(CALLS).try_collect::<Vec<_>>().await;
        let cards = cards.context("binding their cards")?;

        let margin = u64::try_from(BEFORE.saturating_add(READY_MAX).as_millis())?;
        let at_ms = now_ms()?.saturating_add(margin).next_multiple_of(MINUTE_MS);
        let schedule = schedule(at_ms)?;
        let set = cards.into_iter().map(|card| {
            let (client, request) = (client.clone(), CustomerRequest::autopay(card, schedule));
            async move { client.change_customer(&request).await }
        });
        let set = stream::iter(set).buffer_unordered(CALLS).try_for_each(async |_| Ok(())).await;
        set.context("setting up autopay")?;
        hold(&client, &customers, at_ms).await.context("placing holds")?;
        Ok(Self { client, customers, at_ms })
    }

    /// Waits until the run should start. Fails if that time has already passed.
    pub(super) async fn begins(&self) -> anyhow::Result<()> {
        let begins = self.at_ms.saturating_sub(u64::try_from(BEFORE.as_millis())?);
        let wait = begins.checked_sub(now_ms()?);
        let wait = wait.context("this machine was too slow to be ready before midnight")?;
        tokio::time::sleep(Duration::from_millis(wait)).await;
        Ok(())
    }

    /// Waits until everything that fell due is processed, and checks that it happened exactly once.
    pub(super) async fn ended(&self) -> anyhow::Result<Check> {
        let mut check = Check::of("every due autopay ran once, and every hold expired");
        let count = u64::try_from(self.customers.len())?;
        check.looked_at(count.saturating_mul(2));
        let (wanted, began) = (i64::try_from(count.saturating_mul(REPAYS))?, Instant::now());
        let sums = loop {
            let audit = self.client.audit().await?;
            let sums = audit.sums.into_iter().find(|sum| sum.currency == Currency::CNY);
            let sums = sums.context("the audit has no CNY total")?;
            let is_done = sums.banks >= wanted && sums.orders == 0;
            if is_done || began.elapsed() > DONE_MAX {
                break sums;
            }
            tokio::time::sleep(LOOK_EVERY).await;
        };
        if (sums.banks, sums.orders) != (wanted, 0) {
            let (banks, orders) = (sums.banks, sums.orders);
            check.broken(|| format!("banks paid {banks} of {wanted} fen, {orders} are open"));
        }
        let left = i64::try_from(OPENING.saturating_sub(REPAYS))?;
        let read = |account: &AccountId| {
            let (client, account) = (self.client.clone(), *account);
            async move { client.account(account, Freshness::Linearizable).await }
        };
        let mut reading = stream::iter(&self.customers).map(read).buffer_unordered(CALLS);
        while let Some(account) = reading.try_next().await? {
            if (account.posted, account.held) != (left, 0) {
                let (posted, held) = (account.posted, account.held);
                check.broken(|| format!("{} has {posted} fen, {held} of them held", account.id));
            }
        }
        Ok(check)
    }

    /// Checks the customers' limit counters. Call it after [`Self::ended`].
    pub(super) async fn counted(&self) -> anyhow::Result<Check> {
        counters::check(&self.client, &self.customers).await
    }

    /// Checks the customers' repayment events. Call it after [`Self::ended`].
    pub(super) async fn reported(&self, reader: &Reader, verdict: &mut Verdict) {
        events::check_repaid(reader, &self.customers, verdict).await;
    }
}

async fn open(client: &Client, count: u32) -> anyhow::Result<Vec<AccountId>> {
    let opening = Amount::from_minor(OPENING)?;
    let one = || Request::open_account(Currency::CNY).with_opening(opening);
    let requests: Vec<Request> =
        std::iter::repeat_with(one).take(usize::try_from(count)?).collect();
    let mut accounts = Vec::with_capacity(requests.len());
    for some in requests.chunks(TOGETHER) {
        for opened in client.send_batch(some).await {
            accounts.push(opened?.account.context("the opened account has no id")?);
        }
    }
    Ok(accounts)
}

async fn hold(client: &Client, customers: &[AccountId], at_ms: u64) -> anyhow::Result<()> {
    let money = Money { amount: Amount::from_minor(HOLDS)?, currency: Currency::CNY };
    let others = customers.iter().cycle().skip(1);
    let pairs: Vec<_> = customers.iter().copied().zip(others.copied()).collect();
    for some in pairs.chunks(TOGETHER) {
        let left = at_ms.checked_sub(now_ms()?).context("the setup ran past midnight")?;
        let ttl = Duration::from_millis(left);
        let holds =
            some.iter().map(|(debit, credit)| Request::place_hold(*debit, *credit, money, ttl));
        for held in client.send_batch(&holds.collect::<Vec<_>>()).await {
            held?;
        }
    }
    Ok(())
}

/// A monthly schedule for the day and minute of a time, in UTC+8.
fn schedule(at_ms: u64) -> anyhow::Result<Schedule> {
    let date = BusinessDate::at(ledger::Time(at_ms));
    let minutes = at_ms.saturating_sub(date.start().0) / MINUTE_MS;
    let minutes = u32::try_from(minutes)?;
    let day = date.to_string();
    let day =
        day.rsplit('-').next().and_then(|day| day.parse().ok()).context("the date has no day")?;
    let part = Part::Fixed(Amount::from_minor(REPAYS)?);
    Ok(Schedule { day, hour: minutes / 60, minute: minutes % 60, part, or_card: None })
}

fn now_ms() -> anyhow::Result<u64> {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).context("the clock is before 1970")?;
    let now = u64::try_from(since.as_millis())?;
    ensure!(now > MINUTE_MS, "the clock is in 1970");
    Ok(now)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_minute_is_scheduled_in_china_time() {
        // 2026-01-31T15:59Z is the last minute of that day in UTC+8.
        let schedule = schedule(1_769_875_140_000).unwrap();
        assert_eq!((schedule.day, schedule.hour, schedule.minute), (31, 23, 59));
    }
}
