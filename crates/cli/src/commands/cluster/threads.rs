//! Tells the operator when groups share a worker thread. They then cost more log entries than fewer groups, and use no more cores.

use std::cmp::Reverse;

use super::view::{ShardView, View};

/// Names the node with the most groups beyond its threads, if any has more. The meta group is nearly idle, and does not count.
pub(super) fn advice(view: &View) -> Option<String> {
    let crowded = view.nodes.keys().filter_map(|node| {
        let threads = usize::try_from(view.status(*node)?.threads).ok().filter(|it| *it > 0)?;
        let runs = |it: &&ShardView| it.voters.contains(node) && view.meta != Some(it.id.first());
        let groups = view.shards.values().filter(runs).count();
        (groups > threads).then_some((node, groups, threads))
    });
    let (node, groups, threads) =
        crowded.min_by_key(|(_, groups, threads)| Reverse(groups.saturating_sub(*threads)))?;
    let plural = if threads == 1 { "" } else { "s" };
    Some(format!(
        "node {node} has {groups} groups on {threads} thread{plural}, which is slower than one group for each thread; \
         use fewer groups, or add cores or nodes"
    ))
}
