//! A7: log time never runs backwards, and a wrong clock never becomes log time while most clocks
//! are right.

use ledger::Time;

use super::View;
use crate::cluster::Cluster;

/// The tolerance for clock samples, which suffer from message delay and from averaging two clocks.
const SLACK_MS: u64 = 1_500;

/// Whether a log time is ahead of every machine's clock, ignoring injected jumps.
pub(crate) fn is_ahead(cluster: &Cluster, at: Time) -> bool {
    let calendar = cluster.plan.calendar;
    let latest_ms =
        if calendar.skips { calendar.honest_ms() } else { cluster.clock_registry.latest_ms() };
    at > Time(latest_ms).plus_ms(SLACK_MS)
}

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let mut broken = Vec::new();
    for shard in view.cluster.plan.shards.groups() {
        let told = view.oracle.floor(shard).time;
        for (node, replica) in view.cluster.replicas(shard) {
            let now = replica.with_ledger(ledger::Ledger::now);
            if is_ahead(view.cluster, now) || now < told {
                broken.push(format!(
                    "A7: shard {shard} on node {node} is at {now:?}; clients saw {told:?}"
                ));
            }
        }
    }
    broken
}
