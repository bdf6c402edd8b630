//! Checks that a charge's refunds do not exceed its payment or [`REFUNDS_MAX`] parts (I9), and that
//! they match the responses that the customer got.
//!
//! The charge gives the refunded total, and the merchant's events give the individual refunds.

use std::collections::{BTreeMap, BTreeSet};

use client::{AccountId, ChargeId, Client, EventFilter, Freshness};
use futures::stream::{self, StreamExt, TryStreamExt};
use products::merchant::REFUNDS_MAX;
use wire::convert::{charge_id, charge_name};
use wire::limits::PAGE_SIZE_MAX;

use super::REFUNDED;
use super::again::Made;
use crate::bench::answers::AttemptResult;
use crate::bench::gate::GatewayAddress;
use crate::bench::load::LIVENESS;
use crate::bench::statements::CONCURRENT;
use crate::bench::template::Transfer;
use crate::verify::{Check, Verdict};

/// The merchant's event for a refund.
const EVENT: &str = "paycore.charge.refunded.v1";

/// A charge that a customer has paid.
#[derive(Clone, Copy, Debug)]
pub(super) struct Checkout {
    charge: ChargeId,
    merchant: AccountId,
    /// The refunds that were acknowledged to the customer.
    told: Refunds,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Refunds {
    count: u32,
    minor: i64,
}

/// The ledger's record of one charge.
#[derive(Clone, Copy, Debug)]
struct Found {
    paid: i64,
    refunded: i64,
    /// The refunds in the merchant's events.
    reported: Refunds,
}

struct Checks {
    bounded: Check,
    as_told: Check,
}

impl Checkout {
    /// Returns `None` if the request's charge is unknown.
    pub(super) fn of(asked: &Transfer, made: &Made) -> Option<Self> {
        let charge = charge_id("name", &made.name).ok()?;
        let is_back =
            matches!(&made.heard, AttemptResult::Rejected { code, .. } if code == REFUNDED);
        let whole = Refunds { count: 1, minor: i64::try_from(asked.amount).ok()? };
        let told = if is_back { whole } else { Refunds::default() };
        Some(Self { charge, merchant: asked.credit, told })
    }
}

/// Reads the refunds through a gateway, and adds the findings to the verdict.
pub(super) async fn check(gate: &GatewayAddress, checkouts: &[Checkout], verdict: &mut Verdict) {
    let mut checks = Checks::new();
    let mut read = Check::of("the refunds of all charges could be read");
    read.looked_at(1);
    if let Err(why) = checks.read(gate, checkouts).await {
        read.broken(|| format!("{why:#}"));
    }
    verdict.add(checks.bounded, |verdict| &mut verdict.broken_books);
    verdict.add(checks.as_told, |verdict| &mut verdict.wrong);
    verdict.add(read, |verdict| &mut verdict.undecided);
}

impl Checks {
    fn new() -> Self {
        Self {
            bounded: Check::of("refunds stay within each charge's amount and count limits"),
            as_told: Check::of("each charge's refunds match the acknowledged ones"),
        }
    }

    async fn read(&mut self, gate: &GatewayAddress, checkouts: &[Checkout]) -> anyhow::Result<()> {
        let client = &gate.client()?.with_timeout(LIVENESS);
        let merchants: BTreeSet<AccountId> = checkouts.iter().map(|one| one.merchant).collect();
        let listing = stream::iter(merchants).map(|merchant| reported_to(client, merchant));
        let mut listing = listing.buffer_unordered(CONCURRENT);
        let mut reported: BTreeMap<String, Refunds> = BTreeMap::new();
        while let Some(some) = listing.try_next().await? {
            reported.extend(some);
        }

        let reading = checkouts.iter().map(|checkout| async move {
            let charge = client.charge(checkout.charge, Freshness::Linearizable).await?;
            anyhow::Ok((charge, checkout.told))
        });
        let mut reading = stream::iter(reading).buffer_unordered(CONCURRENT);
        while let Some((charge, told)) = reading.try_next().await? {
            let name = charge_name(charge.id);
            let found = Found {
                paid: if charge.payer.is_some() { charge.amount } else { 0 },
                refunded: charge.refunded,
                reported: reported.remove(&name).unwrap_or_default(),
            };
            self.compare(&name, told, found);
        }
        Ok(())
    }

    fn compare(&mut self, charge: &str, told: Refunds, found: Found) {
        let Found { paid, refunded, reported } = found;
        self.bounded.looked_at(1);
        if refunded.max(reported.minor) > paid || reported.count > REFUNDS_MAX {
            self.bounded.broken(|| format!("{charge}: {found:?}"));
        }
        self.as_told.looked_at(1);
        if refunded != told.minor || reported != told {
            self.as_told.broken(|| format!("{charge}: told {told:?}, and {found:?}"));
        }
    }
}

/// The refunds in a merchant's events, by charge.
async fn reported_to(
    client: &Client,
    merchant: AccountId,
) -> anyhow::Result<BTreeMap<String, Refunds>> {
    let mut reported: BTreeMap<String, Refunds> = BTreeMap::new();
    let mut after = None;
    loop {
        let page = client
            .events_of(merchant, after, (EventFilter::WithoutPostings, PAGE_SIZE_MAX))
            .await?;
        let is_last = page.len() < usize::try_from(PAGE_SIZE_MAX)?;
        after = page.last().map(|event| event.id);
        for event in page.into_iter().filter(|event| event.kind == EVENT) {
            let minor = event.amount.map_or(0, |(minor, _)| minor);
            let refunds = reported.entry(event.subject).or_default();
            refunds.count = refunds.count.saturating_add(1);
            refunds.minor = refunds.minor.saturating_add(minor);
        }
        if is_last {
            return Ok(reported);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The violations of the limits and of the acknowledged refunds, for a charge of 100. Refunds
    /// are given as count and total.
    fn violations(told: (u32, i64), refunded: i64, reported: (u32, i64)) -> (u64, u64) {
        let [told, reported] = [told, reported].map(|(count, minor)| Refunds { count, minor });
        let mut checks = Checks::new();
        checks.compare("charges/chg_1", told, Found { paid: 100, refunded, reported });
        (checks.bounded.violations, checks.as_told.violations)
    }

    #[test]
    fn excess_amounts_and_counts_are_found_even_if_acknowledged() {
        assert_eq!(violations((50, 100), 100, (50, 100)), (0, 0));
        assert_eq!(violations((51, 100), 100, (51, 100)), (1, 0));
        assert_eq!(violations((1, 101), 101, (1, 101)), (1, 0));
        assert_eq!(violations((1, 100), 100, (2, 200)), (1, 1), "the charge omits one refund");
    }

    #[test]
    fn a_refund_exists_if_and_only_if_it_was_acknowledged() {
        assert_eq!(violations((0, 0), 0, (0, 0)), (0, 0));
        assert_eq!(violations((1, 100), 100, (1, 100)), (0, 0));
        assert_eq!(violations((1, 100), 0, (0, 0)), (0, 1), "lost");
        assert_eq!(violations((0, 0), 100, (1, 100)), (0, 1), "never acknowledged");
        assert_eq!(violations((1, 100), 99, (1, 100)), (0, 1), "another amount");
        assert_eq!(violations((1, 100), 100, (2, 100)), (0, 1), "in two parts");
    }
}
