//! Refuses a restore while the cluster that it replaces still answers, because both would pay.
//!
//! It asks the nodes that the backup names, and the addresses of the new topology. A node that is out of reach proves nothing, so
//! the banks' fence has the last word.

use std::collections::BTreeSet;

use app::block_on;
use app::config::Topology;
use app::exit::Failure;
use futures::future::join_all;
use ledger::Directory;
use wire::proto::cluster::NodeStatus;

use super::RestoreRequest;
use crate::commands::cluster::admin_client::AdminClient;

/// How a TLS handshake fails if the two sides have different authorities or cluster names.
const HANDSHAKE_FAULTS: [&str; 2] = ["invalid peer certificate", "received fatal alert"];

/// `old` is the backup's directory. Before that is read, an empty one checks the topology's addresses alone.
pub(super) fn check_stopped(
    request: &RestoreRequest<'_>,
    topology: &Topology,
    old: &Directory,
) -> Result<(), Failure> {
    if request.is_drill || request.birth.is_some_and(|id| id.is_drill()) {
        return Ok(());
    }
    let old_nodes = || old.nodes().map(|(_, node)| node).filter(|node| !node.is_retired);
    let is_first = request.birth.is_none();
    let new_addresses: BTreeSet<String> = topology.peers().into_values().collect();
    let addresses: BTreeSet<&String> =
        old_nodes().map(|node| &node.address).chain(&new_addresses).collect();
    // Before there is an id, no node of the new cluster can run. One with another disk has joined since the backup, or is of an
    // earlier restore, unless its shard count shows an unrelated cluster.
    let is_old = |status: &NodeStatus| {
        old_nodes().any(|node| *status.disk == node.disk)
            || is_first && status.shards == u32::from(topology.shards().count())
    };
    let admin = client(request.node, topology)?;
    let answers =
        block_on(async { Ok(join_all(addresses.iter().map(|it| admin.look(it))).await) })?;
    let running = addresses.into_iter().zip(answers).filter_map(|(address, answer)| match answer {
        Ok(status) => is_old(&status).then(|| format!("node {} at {address}", status.node_id)),
        Err(why) => HANDSHAKE_FAULTS
            .iter()
            .any(|fault| why.contains(fault))
            .then(|| format!("a server with other certificates at {address}")),
    });
    let running: Vec<String> = running.collect();
    if running.is_empty() {
        return Ok(());
    }
    let what = format!("the old cluster still answers: {}", running.join(", "));
    Err(Failure::coded("NODE_ALIVE", what).with_hint(
        "stop its nodes for good, or both clusters would pay; to practise beside it, pass --drill",
    ))
}

/// A client with the certificate of the node that is restored. Without certificates, it asks in plain text, which reveals nothing.
fn client(node: u64, topology: &Topology) -> Result<AdminClient, Failure> {
    let files = app::config::tls::files(topology, &format!("node-{node}"), false).ok().flatten();
    let identity = files.map(|files| files.read()).transpose().map_err(|failure| {
        failure.with_hint("install the node's certificate first; with it, a restore asks whether the old nodes have stopped")
    })?;
    AdminClient::new(identity.map(|identity| identity.dialler()), None)
}
