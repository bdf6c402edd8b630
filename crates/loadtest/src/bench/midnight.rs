//! Midnight: while transfers go on, very many things fall due in the same instant. Half of them are cards that are repaid by themselves, half
//! are holds that nobody has posted.
//!
//! They belong to customers of their own, beside the accounts of the run. A card is repaid at a whole minute, so the run begins
//! [`BEFORE`] the next one for which everything can be made ready.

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

/// How long the run goes on before midnight, and how long midnight is said to last.
pub(super) const BEFORE: Duration = Duration::from_secs(20);
pub(super) const LASTS: Duration = Duration::from_secs(20);

/// What may pass while everything is set to midnight.
const READY_MAX: Duration = Duration::from_secs(40);

/// How long everything that fell due may take to be done.
const DONE_MAX: Duration = Duration::from_secs(120);
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// How long one call may take.
const CALL_MAX: Duration = Duration::from_secs(60);

/// Calls at a time, and requests in one.
const CALLS: usize = 64;
const TOGETHER: usize = 2_048;

/// What each customer begins with, repays and has held, in fen.
const OPENING: u64 = 10_000;
const REPAYS: u64 = 100;
const HOLDS: u64 = 200;

const MINUTE_MS: u64 = 60_000;

/// What falls due.
#[derive(Debug)]
pub(super) struct Midnight {
    client: Client,
    customers: Vec<AccountId>,
    /// When, in milliseconds since 1970.
    at_ms: u64,
}

impl Midnight {
    /// Has so many things fall due together at the cluster behind a gateway.
    ///
    /// # Errors
    /// When the cluster does not do what is asked, or not in time.
    pub(super) async fn set(gateway: &str, due: u32) -> anyhow::Result<Self> {
        let client = Client::connect(format!("http://{gateway}")).await?.with_timeout(CALL_MAX);
        let customers = open(&client, due / 2).await.context("opening the customers' accounts")?;
        let bind = |(n, account): (u64, &AccountId)| {
            let (client, new) = (client.clone(), NewCard::new(*account, BANK.0, card_number(n)));
            async move {
                let card = client.bind_card(&new).await?.card;
                card.context("a card that was bound has a name")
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
        set.context("having their cards repaid")?;
        hold(&client, &customers, at_ms).await.context("holding some of their money")?;
        Ok(Self { client, customers, at_ms })
    }

    /// Comes when the run is to begin.
    ///
    /// # Errors
    /// When that has passed.
    pub(super) async fn begins(&self) -> anyhow::Result<()> {
        let begins = self.at_ms.saturating_sub(u64::try_from(BEFORE.as_millis())?);
        let wait = begins.checked_sub(now_ms()?);
        let wait = wait.context("this machine was too slow to be ready before midnight")?;
        tokio::time::sleep(Duration::from_millis(wait)).await;
        Ok(())
    }

    /// Waits until everything is done that fell due, and says whether it was done once.
    ///
    /// # Errors
    /// When the cluster cannot be asked.
    pub(super) async fn ended(&self) -> anyhow::Result<Check> {
        let mut check = Check::of("every card that fell due was repaid once, and no hold is left");
        let count = u64::try_from(self.customers.len())?;
        check.looked_at(count.saturating_mul(2));
        let (wanted, began) = (i64::try_from(count.saturating_mul(REPAYS))?, Instant::now());
        let sums = loop {
            let audit = self.client.audit().await?;
            let sums = audit.sums.into_iter().find(|sum| sum.currency == Currency::CNY);
            let sums = sums.context("there is money in yuan")?;
            let is_done = sums.banks >= wanted && sums.orders == 0;
            if is_done || began.elapsed() > DONE_MAX {
                break sums;
            }
            tokio::time::sleep(LOOK_EVERY).await;
        };
        if (sums.banks, sums.orders) != (wanted, 0) {
            let (banks, orders) = (sums.banks, sums.orders);
            check.broken(|| format!("banks have paid {banks} of {wanted} fen, {orders} wait"));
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

    /// Says whether customers' limits count what was repaid, once that has [ended](Self::ended).
    ///
    /// # Errors
    /// When the cluster cannot be asked.
    pub(super) async fn counted(&self) -> anyhow::Result<Check> {
        counters::check(&self.client, &self.customers).await
    }

    /// Adds to the verdict whether customers have heard of their repayments, once those have [ended](Self::ended).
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
            accounts.push(opened?.account.context("an account that was opened has an id")?);
        }
    }
    Ok(accounts)
}

async fn hold(client: &Client, customers: &[AccountId], at_ms: u64) -> anyhow::Result<()> {
    let money = Money { amount: Amount::from_minor(HOLDS)?, currency: Currency::CNY };
    let others = customers.iter().cycle().skip(1);
    let pairs: Vec<_> = customers.iter().copied().zip(others.copied()).collect();
    for some in pairs.chunks(TOGETHER) {
        let left = at_ms.checked_sub(now_ms()?).context("midnight has come")?;
        let ttl = Duration::from_millis(left);
        let holds =
            some.iter().map(|(debit, credit)| Request::place_hold(*debit, *credit, money, ttl));
        for held in client.send_batch(&holds.collect::<Vec<_>>()).await {
            held?;
        }
    }
    Ok(())
}

/// The day and the minute that a time is in, in China, once a month.
fn schedule(at_ms: u64) -> anyhow::Result<Schedule> {
    let date = BusinessDate::at(ledger::Time(at_ms));
    let minutes = at_ms.saturating_sub(date.start().0) / MINUTE_MS;
    let minutes = u32::try_from(minutes)?;
    let day = date.to_string();
    let day =
        day.rsplit('-').next().and_then(|day| day.parse().ok()).context("a date has a day")?;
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
    fn a_minute_is_scheduled_as_it_is_called_in_china() {
        // 2026-01-31T15:59Z is the last minute of that day there.
        let schedule = schedule(1_769_875_140_000).unwrap();
        assert_eq!((schedule.day, schedule.hour, schedule.minute), (31, 23, 59));
    }
}
