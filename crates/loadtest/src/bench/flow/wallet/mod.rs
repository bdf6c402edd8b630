//! `wallet`: a mix of operations with bound cards, QR codes and merchants, with limits, fees and a
//! bank that injects faults.
//!
//! Request `n` is generated like a transfer, and its amount selects the [kind of
//! operation](operation::Kind). The expected movements, including fees, are computed here without
//! the products' code. The run's history thus has several transfers for each request, among the
//! accounts, the bank and the fee account. It ends with the ledger's balances of the accounts and
//! fees, and the bank's own balance.

mod holder;
mod judge;
mod limits;
mod operation;

use std::collections::{HashMap, HashSet};
use std::sync::Mutex;
use std::time::Duration;

use anyhow::Context;
use client::{Amount, Client, CustomerRequest, NewCard};
use futures::stream::{self, StreamExt, TryStreamExt};
use wire::convert::card_name;

pub(in crate::bench) use holder::Holder;
pub(in crate::bench) use judge::judge;
pub(in crate::bench) use operation::{ACCOUNTS_MIN, MERCHANT_FEE_PPM};

use super::{BANK, card_number};
use crate::bench::intents::Intents;

/// Customers that are set up concurrently, and the timeout of one call.
const AT_ONCE: usize = 256;
const CALL_MAX: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(in crate::bench) struct Wallets {
    /// Indexed by account number.
    cards: Vec<Cards>,
    codes: Mutex<Shown>,
}

/// The names of a customer's cards.
#[derive(Debug)]
struct Cards {
    debit: String,
    credit: String,
}

/// The issued payment codes. A retried request reuses its code.
#[derive(Debug, Default)]
struct Shown {
    by_key: HashMap<String, String>,
    all: HashSet<String>,
}

impl Wallets {
    /// Binds two cards to each of the run's accounts, and sets a daily limit for some customers.
    pub(in crate::bench) async fn fill(gateway: &str, intents: Intents) -> anyhow::Result<Self> {
        let client = &Client::connect(format!("http://{gateway}")).await?.with_timeout(CALL_MAX);
        let one = |number: u32| async move {
            let account = intents.account(number);
            let bind = async |which: u64| {
                let card = card_number(u64::from(number).saturating_mul(2).saturating_add(which));
                let bound = client.bind_card(&NewCard::new(account, BANK.0, card)).await?.card;
                let (account, card) = bound.context("the bound card has no name")?;
                anyhow::Ok(card_name(account, card))
            };
            let cards = Cards { debit: bind(0).await?, credit: bind(1).await? };
            if let Some(day_max) = limits::own_limit(number) {
                let limit = CustomerRequest::limit(account, Some(Amount::from_minor(day_max)?));
                client.change_customer(&limit).await?;
            }
            anyhow::Ok((number, cards))
        };
        let filling = stream::iter(0..intents.accounts).map(one).buffer_unordered(AT_ONCE);
        let mut cards: Vec<(u32, Cards)> = filling.try_collect().await?;
        cards.sort_unstable_by_key(|(number, _)| *number);
        let cards = cards.into_iter().map(|(_, cards)| cards).collect();
        Ok(Self { cards, codes: Mutex::default() })
    }
}
