//! A group's leadership, as this node sees it.
//!
//! A new leader may timestamp and propose only after it has applied the first entry of its own
//! term. Before that, its ledgers and their log time may lack entries that an earlier leader
//! committed.

use std::fmt::Debug;
use std::sync::Arc;

use openraft::ServerState;
use openraft::async_runtime::WatchReceiver;
use openraft::metrics::RaftServerMetrics;
use openraft::type_config::alias::WatchReceiverOf;
use tokio::sync::{Notify, watch};

use crate::failpoint::Operation;
use crate::group::Group;
use crate::group::events::Logged;
use crate::raft::Types;
use crate::stop::StopReason;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Leadership {
    pub term: u64,
    pub leader: Option<u64>,
    /// This node is the leader, and has applied the first entry of its term. Always false in a
    /// sealed group.
    pub leads: bool,
}

impl Leadership {
    fn of(term: u64, leader: Option<u64>, is_leader: bool, applied_term: u64) -> Self {
        // Terms never decrease along a log, so applying an entry of the current term implies that
        // all earlier ones are applied.
        Self { term, leader, leads: is_leader && applied_term == term }
    }
}

/// Keeps `shown` up to date until the group ends. An unexpected end of the group stops the node.
pub(crate) async fn follow(
    host: Arc<Group>,
    shown: watch::Sender<Leadership>,
    wake_regrouping: Arc<Notify>,
) {
    let mut server = host.raft.server_metrics();
    let mut applied_term = host.state.applied_term.subscribe();
    let mut given_up = host.state.given_up_term.subscribe();
    let mut sealed = host.state.sealed.subscribe();
    let mut logged = Logged::default();
    loop {
        let latest = roles(&server);
        logged.update(host.id(), &latest);
        let now = {
            let server = &latest;
            let applied_term = *applied_term.borrow_and_update();
            sealed.mark_unchanged();
            let (term, is_leader) =
                (server.vote.leader_id.term, server.state == ServerState::Leader);
            if *given_up.borrow_and_update() == term && is_leader {
                Leadership { term, leader: None, leads: false }
            } else {
                Leadership::of(
                    term,
                    server.current_leader,
                    is_leader && host.state.is_serving(),
                    applied_term,
                )
            }
        };
        shown.send_if_modified(|shown| {
            let before = std::mem::replace(shown, now);
            if now.leads && !before.leads {
                Operation::LeadWon.reached();
            }
            before != now
        });
        wake_regrouping.notify_one();
        tokio::select! {
            biased;
            changed = other_roles(&mut server, &latest) => if changed.is_none() { break },
            _ = applied_term.changed() => {}
            _ = sealed.changed() => {}
            _ = given_up.changed() => {}
        }
    }
    shown.send_modify(|shown| (shown.leads, shown.leader) = (false, None));
    if !*host.ends.borrow() {
        let state = host.raft.metrics().borrow_watched().running_state.clone();
        let error = state.err().map_or_else(|| "it ended".into(), |fatal| fatal.to_string().into());
        host.state.first().stop.stop(StopReason::Raft { shard: host.id().first(), error });
    }
}

type ServerWatch = WatchReceiverOf<Types, RaftServerMetrics<Types>>;

/// The server metrics without the time of the last contact, which changes with every entry.
fn roles(server: &ServerWatch) -> RaftServerMetrics<Types> {
    let mut roles = server.borrow_watched().clone();
    roles.last_leader_contact = None;
    roles
}

/// Waits until the roles differ from `known`. `None` if the group has stopped.
async fn other_roles(server: &mut ServerWatch, known: &RaftServerMetrics<Types>) -> Option<()> {
    while roles(server) == *known {
        server.changed().await.ok()?;
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_leads_once_it_has_applied_an_entry_of_its_own_term() {
        let leads =
            |is_leader, applied_term| Leadership::of(7, Some(1), is_leader, applied_term).leads;
        assert!(!leads(true, 6), "what an earlier leader committed may not be here yet");
        assert!(leads(true, 7));
        assert!(!leads(false, 7), "a follower has applied the same entry");
        assert!(!leads(true, 0), "nothing applied since the start");
    }
}
