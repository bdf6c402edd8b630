//! Checks that other nodes can read an archive object, before this one relies on it.
//!
//! A node can read back its own upload from a bare mount point, a wrong bucket, or a file that only
//! its user may open. Only another node can tell that the object is in the cluster's archive.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use storage::store::Object;

use super::responder::Responder;
use crate::group::Group;
use crate::raft::codec;
use crate::transport::{Kind, Lane, Message, PeerRefusal};

/// Longer than a node waits for a silent store, so that it can say so.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(40);

/// Succeeds if a majority of the group's voters can read the object, and no node that answers cannot.
/// The caller has read it. The error is a line for the operator.
pub(crate) async fn confirm(
    responder: &Responder,
    group: &Group,
    object: &Object,
) -> Result<(), String> {
    let ask = |node: u64| async move {
        let link = Some(responder.peers.link(node)).filter(|link| link.is_up(Lane::Control))?;
        let question = Message::question(group.id(), Kind::ProbeObject, object.encode().into());
        let answer = link.call(Lane::Control, question, ANSWER_TIME_MAX).await.ok()?;
        Some((node, codec::decode::<Option<String>>(&answer).ok()?))
    };
    let mut others = responder.roster.members();
    others.remove(&group.node());
    let mut readers = vec![group.node()];
    for (node, failure) in join_all(others.into_iter().map(ask)).await.into_iter().flatten() {
        if let Some(why) = failure {
            return Err(format!(
                "archiving waits for node {node}, where {why}; all nodes must share one archive"
            ));
        }
        readers.push(node);
    }
    let voters = group.status().voters;
    if voters.iter().filter(|voter| readers.contains(voter)).count() <= voters.len() / 2 {
        return Err(format!(
            "archiving waits until a majority of group {} is up and upgraded, and has read {}",
            group.id().first(),
            object.name
        ));
    }
    Ok(())
}

/// The answer has the reason why this node cannot read the object, if there is one.
pub(super) async fn answer(responder: &Responder, head: &[u8]) -> Result<Bytes, PeerRefusal> {
    let object = Object::decode(head).map_err(|_| PeerRefusal::Unreadable)?;
    let host = responder.hosts().pop().ok_or(PeerRefusal::NotRunning)?;
    let shard = host.state.first();
    let checkpoints = Arc::clone(&shard.checkpoints);
    let probed = shard.offload.run_detached(move || checkpoints.tiers().probe(&object)).await;
    Ok(codec::encode(&probed.err().map(|why| why.to_string())))
}
