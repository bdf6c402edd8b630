//! The customers of a mass event: requests for all of them, and checks on a sample.

use anyhow::Context;
use client::{AccountId, Amount, Client, Currency, Money, Posted, Request};
use futures::stream::{self, StreamExt, TryStreamExt};

use crate::verify::Check;

/// Requests per batch, within the limit of every batch call, and batches in flight.
const BATCH: usize = 1_000;
const BATCHES: usize = 4;

/// How many customers are read back one by one, which takes a few seconds, and how many at a time.
const SAMPLE_MAX: usize = 10_000;
const READS: usize = 64;

/// Each wallet's opening balance, in fen.
const OPENING: u64 = 10_000;

/// Wallets that take no part in the run's transfers.
#[derive(Debug)]
pub(super) struct Customers {
    pub(super) client: Client,
    pub(super) wallets: Vec<AccountId>,
}

impl Customers {
    pub(super) async fn open(client: Client, count: u32) -> anyhow::Result<Self> {
        let opening = Amount::from_minor(OPENING)?;
        let open = |_| Request::open_account(Currency::CNY).with_opening(opening);
        let send = async |batch: Vec<Request>| client.send_batch(&batch).await;
        let batches = stream::iter(0..count).map(open).chunks(BATCH).map(send);
        let opened = batches.buffer_unordered(BATCHES).flat_map(stream::iter);
        let wallets = opened.map(|it| it?.account.context("the opened account has no id"));
        let wallets = wallets.try_collect().await?;
        Ok(Self { client, wallets })
    }

    /// Calls `send` with every wallet, in batches.
    pub(super) async fn in_batches(
        &self,
        send: impl AsyncFn(&[AccountId]) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let sending = stream::iter(self.wallets.chunks(BATCH)).map(|batch| send(batch));
        sending.buffer_unordered(BATCHES).try_collect().await
    }

    /// Checks a claim on an evenly spaced sample. `fault` returns a customer's violation, if any.
    pub(super) async fn check_sample(
        &self,
        claim: &'static str,
        fault: impl AsyncFn(AccountId) -> anyhow::Result<Option<String>>,
    ) -> anyhow::Result<Check> {
        let mut check = Check::of(claim);
        let sample = self.wallets.iter().step_by(self.wallets.len().div_ceil(SAMPLE_MAX).max(1));
        let mut faults = stream::iter(sample).map(|wallet| fault(*wallet)).buffer_unordered(READS);
        while let Some(fault) = faults.try_next().await? {
            check.looked_at(1);
            if let Some(fault) = fault {
                check.broken(|| fault);
            }
        }
        Ok(check)
    }
}

pub(super) fn fen(minor: u64) -> anyhow::Result<Money> {
    Ok(Money { amount: Amount::from_minor(minor)?, currency: Currency::CNY })
}

/// The first error of a batch, if it has one.
pub(super) fn all_posted(results: Vec<Result<Posted, client::Error>>) -> anyhow::Result<()> {
    Ok(results.into_iter().try_for_each(|result| result.map(drop))?)
}
