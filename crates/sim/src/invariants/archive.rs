//! Archiving catches up, and a posted transfer can always be found for its reversal.

use std::collections::BTreeSet;

use ledger::{Command, Rejection};

use super::View;
use crate::cluster::Cluster;

/// Whether each shard's replicas have archived the same, and nothing more is due.
pub(super) fn has_caught_up(cluster: &Cluster) -> bool {
    cluster.plan.shards.groups().all(|shard| {
        let all = Vec::from_iter(cluster.replicas(shard).iter().map(|(_, it)| it.history_status()));
        all.iter().all(|status| status.lag_ms.unwrap_or(0) == 0)
            && all.is_sorted_by(|one, next| one.archived_bytes == next.archived_bytes)
    })
}

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let promises = view.oracle.promises().concat();
    let posted = promises.iter().filter_map(|it| match (&it.request.command, it.outcome?) {
        (Command::Transfer { credit, .. }, Ok(posted)) => Some((*credit, posted.transfer)),
        _ => None,
    });
    let posted: BTreeSet<_> = posted.collect();
    let missed = promises.iter().filter_map(|it| match (&it.request.command, it.outcome?) {
        (&Command::Reverse { credit, transfer }, Err(Rejection::TransferNotFound)) => {
            posted.get(&(credit, transfer))
        }
        _ => None,
    });
    missed.map(|(_, transfer)| format!("a reversal did not find the posted {transfer:?}")).collect()
}
