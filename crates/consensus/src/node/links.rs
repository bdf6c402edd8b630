//! Keeps the peer links in line with the roster: connects to new members, and disconnects from
//! former ones.
//!
//! The same task persists roster changes, updates the clock's node count, and stops the node if a
//! peer knows it with another data directory.

use std::collections::BTreeMap;
use std::sync::Arc;

use strum::IntoEnumIterator as _;
use tokio::sync::watch;

use super::Site;
use crate::peers::failover;
use crate::peers::heartbeat;
use crate::peers::proximity;
use crate::runtime;
use crate::stop::StopReason;
use crate::transport::Lane;

/// Keeps the links and the roster file up to date until shutdown.
pub(super) async fn follow(site: Arc<Site>, mut going_down: watch::Receiver<bool>) {
    let mut changes = site.peers.roster.watch();
    let mut running: BTreeMap<u64, watch::Sender<bool>> = BTreeMap::new();
    while !*going_down.borrow() {
        changes.mark_unchanged();
        let peers = site.peers.roster.peers();
        running.retain(|peer, stop| {
            let stays = peers.contains(peer);
            if !stays {
                tracing::info!(peer, "a node has left");
                stop.send_replace(true);
            }
            stays
        });
        if peers.iter().any(|peer| site.peers.link(*peer).is_turned_away()) {
            let _stopped = site.refuse(StopReason::DiskReplaced);
            break;
        }
        proximity::update(&site.responder, &site.peers);
        for peer in peers {
            running.entry(peer).or_insert_with(|| begin(&site, peer));
        }
        site.clock.set_nodes(site.peers.roster.members().len());
        if site.keep_roster().await.is_err() {
            break;
        }
        tokio::select! {
            biased;
            _ = going_down.changed() => {}
            _ = changes.changed() => {}
        }
    }
    for stop in running.into_values() {
        stop.send_replace(true);
    }
}

/// Dials a peer, watches for its death, and sends it heartbeats.
fn begin(site: &Site, peer: u64) -> watch::Sender<bool> {
    let stop = watch::Sender::new(false);
    let link = site.peers.link(peer);
    for lane in Lane::iter() {
        let roster = Arc::clone(&site.peers.roster);
        runtime::spawn(site.roads.keep_up(Arc::clone(&link), lane, roster, stop.subscribe()));
    }
    runtime::spawn(failover::watch_peer(
        Arc::clone(&site.responder),
        Arc::clone(&link),
        stop.subscribe(),
    ));
    runtime::spawn(heartbeat::send(Arc::clone(&site.responder), link, stop.subscribe()));
    stop
}

impl Site {
    /// Persists the roster. A write error stops the node.
    pub(super) async fn keep_roster(&self) -> Result<(), StopReason> {
        let (register, roster) = (Arc::clone(&self.register), Arc::clone(&self.peers.roster));
        let kept = self.offload.run(move || register.keep(&roster)).await;
        kept.map_err(|error| self.refuse(StopReason::Roster { error: Arc::new(error) }))
    }
}
