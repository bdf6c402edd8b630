//! Follows the nodes' addresses in the topology file, so that moving one node does not need a restart of the others.

use std::collections::BTreeMap;
use std::time::Duration;

use app::config::Topology;

const READ_EVERY: Duration = Duration::from_secs(2);

/// Calls `update` after each edit that changes an address. A file that does not load is ignored: it may be half written.
pub(crate) async fn follow(mut known: Topology, update: impl Fn(BTreeMap<u64, String>)) {
    // A pipe cannot be read again.
    if !known.file().is_file() {
        return;
    }
    loop {
        tokio::time::sleep(READ_EVERY).await;
        let file = known.file().to_owned();
        let Ok(Ok(edited)) = tokio::task::spawn_blocking(move || Topology::load(&file)).await
        else {
            continue;
        };
        let is_same_cluster = edited.name == known.name && edited.shards() == known.shards();
        if is_same_cluster && edited.peers() != known.peers() {
            tracing::info!(addresses = ?edited.peers(), "the nodes' addresses have changed");
            update(edited.peers());
            known = edited;
        }
    }
}
