//! Opens the traders' accounts, and sends transactions.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Context;
use client::{
    Client, Currency, Error, Money, NewReversal, NewTransaction, OverdraftKind, Posted, Request,
    TenantId, TransferId, new_key,
};
use futures::future::try_join_all;

use super::{Book, REQUEST_MAX, money};
use crate::history::{Call, Leg, Trader, TraderKind};
use crate::workload::transactions::{DOLLARS, POINTS};

/// Attempts to open an account while the asset has not reached its shard, and the pause between
/// them.
const OPENINGS_MAX: u32 = 100;
const OPEN_AGAIN: Duration = Duration::from_millis(100);

impl Book {
    fn transaction(&self, name: &str) -> anyhow::Result<TransferId> {
        self.transactions.get(name).copied().with_context(|| format!("no transaction {name}"))
    }

    fn money_of(&self, leg: &Leg) -> anyhow::Result<Money> {
        let currency = *self.currencies.get(&leg.from).context("a leg's payer is a trader")?;
        Ok(Money { currency, ..money(leg.amount)? })
    }
}

/// Creates the asset and the cap, and opens the accounts with their limits.
pub(crate) async fn open_traders(
    client: &Client,
    book: &RefCell<Book>,
    traders: &BTreeMap<String, Trader>,
) -> anyhow::Result<()> {
    if traders.is_empty() {
        return Ok(());
    }
    let client = client.clone().with_timeout(Duration::from_secs(30));
    let (letters, scale) = POINTS.split_once('/').context("an asset has a scale")?;
    client.create_asset(letters, scale.parse()?, &new_key()).await.context("creating the asset")?;
    let cap = traders.values().filter(|it| it.currency == DOLLARS).map(|it| it.limit).sum();
    let tenant = book.borrow().tenant.unwrap_or(TenantId(0));
    client.set_overdraft_cap(tenant, currency(DOLLARS)?, cap, &new_key()).await?;
    try_join_all(traders.iter().map(|(name, it)| open(&client, book, name, it))).await.map(drop)
}

async fn open(
    client: &Client,
    book: &RefCell<Book>,
    name: &str,
    trader: &Trader,
) -> anyhow::Result<()> {
    let currency = currency(&trader.currency)?;
    for _ in 0..OPENINGS_MAX {
        let request = Request::open_account(currency);
        let request = match trader.kind {
            TraderKind::Wallet => request,
            TraderKind::Overdraft => request.with_overdraft(OverdraftKind::Overdraft),
            TraderKind::External => request.with_overdraft(OverdraftKind::External),
        };
        let opened = client.send(&request).await;
        if opened.as_ref().is_err_and(|error| error.code() == Some("ASSET_NOT_FOUND")) {
            tokio::time::sleep(OPEN_AGAIN).await;
            continue;
        }
        let opened = opened.with_context(|| format!("opening {name}"))?;
        let id = opened.account.context("the opened account has no id")?;
        if trader.limit > 0 {
            client.set_overdraft_limit(id, trader.limit, &new_key()).await?;
        }
        book.borrow_mut().name_account(name, id);
        book.borrow_mut().currencies.insert(name.to_owned(), currency);
        return Ok(());
    }
    anyhow::bail!("{currency} did not reach the shard of {name}")
}

/// Executes a transaction call. `None` for any other call.
pub(super) async fn change(
    client: &Client,
    book: &RefCell<Book>,
    call: &Call,
) -> anyhow::Result<Option<Result<Posted, Error>>> {
    let client = client.clone().with_timeout(REQUEST_MAX);
    let key = |id: &str| book.borrow_mut().key(id);
    let named = |of: &str| book.borrow().transaction(of);
    Ok(Some(match call {
        Call::Transaction { id, legs, ttl_ms } => {
            let mut new = NewTransaction::default();
            for leg in legs {
                let book = book.borrow();
                new =
                    new.leg(book.account(&leg.from)?, book.account(&leg.to)?, book.money_of(leg)?);
            }
            let new = ttl_ms.map(Duration::from_millis).into_iter().fold(new, NewTransaction::hold);
            let told = client.create_transaction(&new, &key(id)).await;
            if let Ok(posted) = &told {
                book.borrow_mut().transactions.insert(id.clone(), posted.transfer);
            }
            told
        }
        Call::PostTransaction { id, of } => client.post_transaction(named(of)?, &key(id)).await,
        Call::VoidTransaction { id, of } => client.void_transaction(named(of)?, &key(id)).await,
        Call::ReverseTransaction { id, of, legs } => {
            let mut what = NewReversal::default();
            for (number, leg) in (0..).zip(legs) {
                // The call's legs pay back, so their accounts are the original's, swapped.
                let book = book.borrow();
                let (debit, credit) = (book.account(&leg.to)?, book.account(&leg.from)?);
                what = what.leg_between(number, debit, credit, book.money_of(leg)?);
            }
            client.reverse_transaction(named(of)?, &what, &key(id)).await
        }
        _ => return Ok(None),
    }))
}

fn currency(code: &str) -> anyhow::Result<Currency> {
    Currency::from_code(code).ok().with_context(|| format!("no currency {code}"))
}
