//! Stalls a group whose leader shares its node, and so its rounds and bundles, with healthy groups.

use std::time::Duration;

use futures::future::join_all;
use ledger::{Amount, Command, Currency};
use runtime::simulated;

use crate::quiet::{QuietCluster, START};

const SHARDS: u16 = 10;

/// Each time, every shard pays every other. The first bursts come before the stalled leader knows that it is alone.
const BURSTS: u32 = 12;
const BURST_EVERY: Duration = Duration::from_millis(250);

/// What became of the payments beside a stalled group.
#[derive(Debug, Default)]
pub struct BesideStall {
    /// Those between groups whose leaders and majorities were left.
    pub healthy: usize,
    /// The longest of them. One without an outcome counts with its deadline.
    pub slowest: Duration,
    /// Those to a stalled group that had no outcome.
    pub stalled: usize,
}

/// Stops both followers of one group for good, and pays between all groups.
///
/// # Panics
/// If the cluster does not start.
#[must_use]
pub fn pay_beside_stalled_group(seed: u64) -> BesideStall {
    simulated::run(seed, async {
        let layout = format!("nodes=5 shards={SHARDS} replicas=3 groups={SHARDS} gateways=1");
        let quiet = &QuietCluster::start(seed, &layout).await;
        let leader = |shard| quiet.cluster.leader(shard).expect("it is elected").0.node.id();
        let keepers = quiet.cluster.keepers();
        let lost: Vec<_> =
            keepers.get(&0).into_iter().flatten().filter(|it| **it != leader(0)).collect();
        let is_stalled = |shard| {
            keepers.get(&shard).is_some_and(|nodes| lost.iter().all(|it| nodes.contains(it)))
        };
        let payers: Vec<_> =
            (0..SHARDS).filter(|it| !is_stalled(*it) && !lost.contains(&&leader(*it))).collect();
        for node in &lost {
            quiet.cluster.crash(**node, false);
        }
        let pay = async |burst: u32, from: u16, to: u16| {
            simulated::sleep(BURST_EVERY.saturating_mul(burst)).await;
            let (debit, credit) = (quiet.account(from, 1), quiet.account(to, 2));
            let (amount, currency) =
                (Amount::from_minor(1).expect("it is positive"), Currency::CNY);
            let began = simulated::elapsed();
            let answer = quiet.send(Command::Transfer { debit, credit, amount, currency }).await;
            let is_posted = answer.is_some_and(|it| it.outcome.is_ok());
            (to, is_posted.then(|| simulated::elapsed().saturating_sub(began)))
        };
        let pairs = payers.iter().flat_map(|from| (0..SHARDS).map(move |to| (*from, to)));
        let payments = pairs.flat_map(|(from, to)| (0..BURSTS).map(move |it| (it, from, to)));
        let mut seen = BesideStall::default();
        for (to, took) in join_all(payments.map(|(burst, from, to)| pay(burst, from, to))).await {
            if payers.contains(&to) {
                seen.healthy = seen.healthy.saturating_add(1);
                seen.slowest = seen.slowest.max(took.unwrap_or(START));
            } else if is_stalled(to) && took.is_none() {
                seen.stalled = seen.stalled.saturating_add(1);
            }
        }
        seen
    })
}
