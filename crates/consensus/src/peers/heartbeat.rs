//! Beats: what every node tells every other one: several times a second, or less often if that is [far](super::proximity).
//!
//! A heartbeat carries what this node has seen others promise, its newest digests, and which nodes there are. Its answer carries a wall
//! clock. In the same rhythm the node judges its [fitness](super::fitness) to lead.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ledger::GroupId;
use openraft::ServerState;
use openraft::async_runtime::WatchReceiver;
use tokio::sync::watch;

use crate::group::Group;
use crate::peers::fitness::Fitness;
use crate::peers::messages::{HeartbeatAnswer, NodeHeartbeat};
use crate::peers::proximity;
use crate::peers::responder::Responder;
use crate::peers::witness::Promise;
use crate::raft::codec;
use crate::runtime;
use crate::transport::{Kind, Lane, Link, Message};

/// Between two beats to the same peer.
pub(crate) const HEARTBEAT_EVERY: Duration = Duration::from_millis(200);

/// The same for a far peer. Even the slowest answer then comes within the three seconds for which a clock counts.
const FAR_HEARTBEAT_EVERY: Duration = Duration::from_millis(1_800);

/// An answer that comes later than this says nothing about a clock.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// The group number under which nodes speak for themselves. No shard has it.
pub(crate) const NO_GROUP: GroupId = GroupId::from_bits(0xffff);

/// Beats to one peer until the node stops.
pub(crate) async fn send(
    responder: Arc<Responder>,
    link: Arc<Link>,
    mut stop: watch::Receiver<bool>,
) {
    // How many nodes the peer has been told of since it last failed to answer.
    let mut nodes_told = 0;
    while !*stop.borrow() {
        let (sent, nodes_known) = (responder.clock.reading(), responder.roster.node_count());
        if !link.is_up(Lane::Control) {
            nodes_told = 0;
            pause(&mut stop, HEARTBEAT_EVERY).await;
            continue;
        }
        let beat = compose(&responder, &link, sent.wall_ms, nodes_told < nodes_known);
        let question = Message::question(NO_GROUP, Kind::NodeHeartbeat, codec::encode(&beat));
        let answer = link.call(Lane::Control, question, ANSWER_TIMEOUT).await;
        nodes_told = if answer.is_ok() { nodes_known } else { 0 };
        let is_slow = answer.is_ok() && !link.is_near();
        match answer.map(|answer| codec::decode::<HeartbeatAnswer>(&answer)) {
            Ok(Ok(answer)) => {
                responder.clock.heard(link.peer, answer.wall_ms, sent);
                link.set_may_lead(answer.may_lead);
                link.unanswered.end();
                responder.heed(&answer.foreign);
            }
            Ok(Err(error)) => {
                tracing::error!(peer = link.peer, %error, "an answer that cannot be read");
            }
            Err(error) => tracing::trace!(peer = link.peer, %error, "no answer to a beat"),
        }
        pause(&mut stop, if is_slow { FAR_HEARTBEAT_EVERY } else { HEARTBEAT_EVERY }).await;
    }
}

fn compose(responder: &Responder, link: &Link, wall_ms: u64, has_new_nodes: bool) -> NodeHeartbeat {
    let (hosts, is_near) = (responder.hosts(), link.is_near());
    let mut promises = responder.witness.all();
    promises.retain(|(group, ..)| is_near || hosts.iter().any(|host| host.id() == *group));
    let established = hosts.iter().filter(|host| host.is_established());
    NodeHeartbeat {
        wall_ms,
        promises,
        digests: established.map(|host| (host.id(), host.state.digests().newest())).collect(),
        foreign: responder.foreign_to(link.peer),
        nodes: if is_near || has_new_nodes { responder.roster.nodes() } else { BTreeMap::new() },
    }
}

/// Looks after this node's own groups in the same rhythm, until the node stops.
pub(crate) async fn tend(
    responder: Arc<Responder>,
    mut fitness: Fitness,
    mut stop: watch::Receiver<bool>,
) {
    let mut alarm_before = None;
    while !*stop.borrow() {
        if let Some(newest) =
            responder.hosts().iter().filter_map(|host| host.state.log_time()).max()
        {
            responder.clock.observe(newest);
        }
        // Reading the clock is what settles it.
        let _now = responder.clock.now();
        let alarm = responder.clock.alarm();
        let kind = alarm.as_ref().map(std::mem::discriminant);
        if std::mem::replace(&mut alarm_before, kind) != kind {
            match alarm {
                Some(alarm) => tracing::error!(%alarm, "clock alarm"),
                None => tracing::info!("the clock alarm is over"),
            }
        }
        responder.hosts().iter().for_each(|host| note_acknowledgements(&responder, host));
        fitness.tick().await;
        proximity::update(&responder, &responder.peers);
        pause(&mut stop, HEARTBEAT_EVERY).await;
    }
}

async fn pause(stop: &mut watch::Receiver<bool>, time: Duration) {
    tokio::select! {
        biased;
        _ = stop.changed() => {}
        () = runtime::sleep(time) => {}
    }
}

/// A leader notes what its followers, and it itself, have acknowledged.
fn note_acknowledgements(responder: &Responder, host: &Group) {
    let metrics = host.raft.metrics();
    // One value, so that the term is the one in which they acknowledged.
    let metrics = metrics.borrow_watched();
    let Some(replication) =
        metrics.replication.as_ref().filter(|_| metrics.state == ServerState::Leader)
    else {
        return;
    };
    let term = metrics.vote.leader_id.term;
    for (node, matched) in replication {
        if let (Some(matched), Some(disk)) = (matched, responder.roster.disk_of(*node)) {
            let promise = Promise { disk, term, acked: Some((term, *matched)) };
            responder.witness.note(host.id(), *node, &promise);
        }
    }
}
