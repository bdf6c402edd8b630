//! Node heartbeats. Every node sends them to every other: several times a second, or less often to
//! a [far](super::proximity) peer.
//!
//! A heartbeat carries the promises that this node has witnessed, its newest digests, and the known
//! nodes. The reply carries a wall clock. At the same interval the node evaluates its
//! [fitness](super::fitness) to lead.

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

pub(crate) const HEARTBEAT_EVERY: Duration = Duration::from_millis(200);

/// The interval for a far peer. Even the slowest reply then arrives before the previous clock
/// sample expires, after three seconds.
const FAR_HEARTBEAT_EVERY: Duration = Duration::from_millis(1_800);

/// A reply that takes longer is useless as a clock sample.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// The group id of node-level messages. No shard has this number.
pub(crate) const NO_GROUP: GroupId = GroupId::from_bits(0xffff);

/// Sends heartbeats to one peer until the node stops.
pub(crate) async fn send(
    responder: Arc<Responder>,
    link: Arc<Link>,
    mut stop: watch::Receiver<bool>,
) {
    // The number of nodes sent to the peer since it last failed to answer.
    let mut nodes_told = 0;
    while !*stop.borrow() {
        let (sent, nodes_known) = (responder.clock.reading(), responder.roster.node_count());
        if !link.is_up(Lane::Control) {
            nodes_told = 0;
            link.steady.end();
            pause(&mut stop, HEARTBEAT_EVERY).await;
            continue;
        }
        let beat = compose(&responder, &link, sent.wall_ms, nodes_told < nodes_known);
        let question = Message::question(NO_GROUP, Kind::NodeHeartbeat, codec::encode(&beat));
        let answer = link.call(Lane::Control, question, ANSWER_TIMEOUT).await;
        nodes_told = if answer.is_ok() { nodes_known } else { 0 };
        let is_answered = answer.is_ok();
        let is_slow = is_answered && !link.is_near();
        match answer.map(|answer| codec::decode::<HeartbeatAnswer>(&answer)) {
            Ok(Ok(answer)) => {
                responder.clock.heard(link.peer, answer.wall_ms, sent);
                link.set_may_lead(answer.may_lead);
                link.unanswered.end();
                responder.heed(&answer.foreign);
            }
            Ok(Err(error)) => {
                tracing::error!(peer = link.peer, %error, "cannot decode a peer's reply");
            }
            Err(error) => tracing::trace!(peer = link.peer, %error, "no reply to a heartbeat"),
        }
        if !is_answered || !link.may_lead() {
            link.steady.end();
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

/// Checks the clock and the fitness of this node's groups at the heartbeat interval, until the node
/// stops.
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
        // Reading the clock settles it.
        let _now = responder.clock.now();
        let alarm = responder.clock.alarm();
        let kind = alarm.as_ref().map(std::mem::discriminant);
        if std::mem::replace(&mut alarm_before, kind) != kind {
            match alarm {
                Some(alarm) => tracing::error!(%alarm, "clock alarm"),
                None => tracing::info!("the clock alarm has cleared"),
            }
        }
        responder.hosts().iter().for_each(|host| note_own_entries(&responder, host));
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

/// On a leader, records what it has synced itself. A follower's entries are recorded as it acknowledges them. Its progress here also counts
/// a snapshot, which a rejoining node accepts before it has stored the leader's vote.
fn note_own_entries(responder: &Responder, host: &Group) {
    let metrics = host.raft.metrics();
    // Read the metrics once, so that the term matches the acknowledgements.
    let metrics = metrics.borrow_watched();
    let Some(replication) =
        metrics.replication.as_ref().filter(|_| metrics.state == ServerState::Leader)
    else {
        return;
    };
    let term = metrics.vote.leader_id.term;
    if let Some(Some(matched)) = replication.get(&host.node()) {
        let promise = Promise { disk: responder.roster.disk, term, acked: Some((term, *matched)) };
        responder.witness.note(host.id(), host.node(), &promise);
    }
}
