//! The workloads that move a test clock: old history in an archive, and midnight.

use std::time::Duration;

use anyhow::Context;
use client::{Client, Time};
use futures::future::try_join_all;

use super::{Shared, Wanted};
use crate::history::{ARCHIVED, Call, DAY_MS};
use crate::hosts::cluster::Cluster;
use crate::workload::Workload;

/// The transfers that become old history.
const OLD_TRANSFERS: usize = 48;

/// History is archived in whole days once it is one day old, so this many midnights suffice.
const DAYS: u64 = 3;

/// Midnight must not come by itself before the final reads. A longer jump to it would expire orders.
const SPARE_MS: u64 = 120_000;

/// How often the nodes are asked whether they have archived, and the pause between.
const LOOKS_MAX: usize = 30;
const ASK_AGAIN: Duration = Duration::from_secs(1);

impl Shared {
    /// Makes some history, and skips days. Midnight then comes in the middle of the run, or is kept
    /// for the final reads.
    pub(super) async fn skip_days(&self, wanted: &Wanted) -> anyhow::Result<()> {
        let draw = || self.generator.borrow_mut().copy();
        let old: Vec<Call> = std::iter::repeat_with(draw).take(OLD_TRANSFERS).collect();
        try_join_all(old.iter().enumerate().map(|(gateway, call)| self.insist(gateway, call)))
            .await?;
        let (client, lasts) = (self.client(0)?, self.meta.duration_ms);
        let is_kept = wanted.workloads.contains(&Workload::Midnight);
        let before = if is_kept { lasts.saturating_add(SPARE_MS) } else { lasts / 2 };
        let now = client.clock().await?.time.0;
        let midnight = self.midnight_after(now.saturating_add(before));
        let midnight = midnight.saturating_add(DAYS.saturating_mul(DAY_MS));
        let to = midnight.saturating_sub(before);
        advance(client, to).await?;
        self.book.borrow_mut().ahead_ms = to.saturating_sub(now);
        self.midnight.set(is_kept.then_some(midnight));
        Ok(())
    }

    /// Ends the business day, if that was kept for the final reads and has not been done.
    pub(super) async fn end_the_day(&self) -> anyhow::Result<()> {
        let Some(midnight) = self.midnight.take() else { return Ok(()) };
        let client = self.client(0)?;
        if client.clock().await?.time.0 < midnight {
            advance(client, midnight).await
        } else {
            Ok(())
        }
    }

    /// Notes in the history that every node has archived, so that the final statements need the archive.
    pub(super) async fn until_archived(&self, cluster: &Cluster) -> anyhow::Result<()> {
        for _ in 0..LOOKS_MAX {
            if cluster.status().await.is_ok_and(|status| status.has_archived()) {
                return self.recorder.phase(ARCHIVED);
            }
            tokio::time::sleep(ASK_AGAIN).await;
        }
        Ok(())
    }

    fn midnight_after(&self, at_ms: u64) -> u64 {
        let next = self.meta.day(at_ms).saturating_add(1);
        next.saturating_mul(DAY_MS).saturating_sub(self.meta.day_offset_ms())
    }
}

async fn advance(client: &Client, to_ms: u64) -> anyhow::Result<()> {
    let client = client.clone().with_timeout(Duration::from_secs(30));
    client.advance_clock_to(Time(to_ms)).await.map(drop).context("advancing the test clock")
}
