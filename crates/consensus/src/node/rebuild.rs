//! Fetches a replica's state from a peer, and then starts its group. The state was lost, or was
//! [freed](super::leftovers) when the node left the group that it now rejoins.

use std::fmt::Debug;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ledger::GroupId;
use openraft::async_runtime::WatchReceiver;

use super::Site;
use crate::group::rebuild::{Progress, Rebuild};
use crate::group::snapshot::Transfer;
use crate::peers::messages::Wanting;
use crate::raft::codec;
use crate::runtime;
use crate::stop::StopReason;
use crate::transport::{Kind, Lane, Message};

const ASK_EVERY: Duration = Duration::from_millis(500);

/// The warning is repeated after this many rounds.
const SAID_EVERY: u64 = 20;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a peer that promised a checkpoint may stay silent. It reads the whole checkpoint before
/// sending any of it.
const QUIET_MAX: Duration = Duration::from_secs(30);

/// The rounds without progress after which a rejoin ends. The next message of a leader begins it
/// again.
const REJOIN_IDLE_ROUNDS_MAX: u32 = 10;

/// The result of asking one peer for its checkpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Has {
    /// The checkpoint is installed.
    All,
    /// The peer has lost its state too.
    Lost,
    /// The peer does not answer, or has no suitable checkpoint yet.
    NotYet,
}

impl Site {
    /// Spawns a task that fetches the replica's state from a peer and then starts its group.
    pub(super) fn begin_rebuild(self: &Arc<Self>, rebuild: Rebuild) {
        let (site, rebuild) = (Arc::clone(self), Arc::new(rebuild));
        let (shard, from) = (rebuild.state.id.first(), rebuild.from);
        tracing::error!(shard, from, "the state is lost: requesting it from a peer");
        self.responder.rebuilds.begin(Arc::clone(&rebuild));
        runtime::spawn(async move {
            // An error has already stopped the node.
            let _stopped = site.rebuild(&rebuild).await;
        });
    }

    /// Spawns a task that fetches the state of a group that this node had left, and then starts it.
    /// Only the leader that called is asked, since the node no longer knows the group's members.
    pub(super) fn begin_rejoin(self: &Arc<Self>, mut rebuild: Rebuild, leader: u64) {
        // The purge point may never have been committed, and only a later one can replace it.
        rebuild.from = rebuild.from.saturating_add(1);
        let (site, rebuild) = (Arc::clone(self), Arc::new(rebuild));
        self.responder.rebuilds.begin(Arc::clone(&rebuild));
        runtime::spawn(async move {
            if site.fetch_from_leader(leader, &rebuild).await {
                // An error has already stopped the node.
                let _stopped = site.enter_rebuilt(&rebuild).await;
            } else {
                rebuild.state.close().await;
                site.responder.rebuilds.end(rebuild.state.id);
            }
        });
    }

    /// Returns whether the state is installed, and its group can still start.
    async fn fetch_from_leader(&self, leader: u64, rebuild: &Rebuild) -> bool {
        let mut progress = rebuild.progress.subscribe();
        let (mut seen, mut idle_rounds) = (0, 0_u32);
        while self.peers.roster.has_group(rebuild.state.id)
            && !rebuild.is_foreign.load(Ordering::Relaxed)
            && !*self.going_down.borrow()
        {
            let Progress { messages, installs, is_done } = *progress.borrow();
            if is_done {
                return true;
            }
            if installs || messages != seen {
                (seen, idle_rounds) = (messages, 0);
            } else if idle_rounds < REJOIN_IDLE_ROUNDS_MAX {
                idle_rounds = idle_rounds.saturating_add(1);
                self.peers.roster.want(leader);
                let _progress_tells = self.ask_for_state(leader, rebuild).await;
            } else {
                break;
            }
            let done = async { progress.wait_for(|now| now.is_done).await.is_ok() };
            let _asks_again = runtime::timeout(ASK_EVERY, done).await;
        }
        false
    }

    async fn rebuild(&self, rebuild: &Rebuild) -> Result<(), StopReason> {
        let group = rebuild.state.id;
        let mut going_down = self.going_down.subscribe();
        // Polls instead of watching the roster: two tasks on its watch channel would wake in a
        // random order, and a simulation would no longer be deterministic.
        let retired = async {
            while self.peers.roster.has_group(group) {
                runtime::sleep(ASK_EVERY).await;
            }
        };
        tokio::select! {
            biased;
            _ = going_down.changed() => return Ok(()),
            () = retired => {
                rebuild.state.close().await;
                self.responder.rebuilds.end(group);
                return self.purge_retired().await;
            }
            done = self.fetch(rebuild) => done?,
        }
        self.enter_rebuilt(rebuild).await
    }

    async fn enter_rebuilt(&self, rebuild: &Rebuild) -> Result<(), StopReason> {
        let group = rebuild.state.id;
        rebuild.reconcile().await.map_err(|error| self.raft_failed(group, &error))?;
        let (log, state) = (rebuild.log.clone(), Arc::clone(&rebuild.state));
        if let Some(mark) = state.mark() {
            tracing::info!(shard = group.first(), index = mark.index, "the state is here again");
        }
        self.enter(log, state).await?;
        self.responder.rebuilds.end(group);
        Ok(())
    }

    /// Asks the peers in turn until one has sent its checkpoint.
    async fn fetch(&self, rebuild: &Rebuild) -> Result<(), StopReason> {
        let group = rebuild.state.id;
        let mut rounds = 0_u64;
        loop {
            let keepers = self.peers.roster.others_of(group);
            if keepers.is_empty() && !self.peers.roster.has_group(group) {
                // The group is retired, and the caller is about to notice.
                return std::future::pending().await;
            }
            if keepers.is_empty() {
                return Err(
                    self.refuse(StopReason::StateLost { shard: group.first(), from: rebuild.from })
                );
            }
            let mut is_lost = true;
            for peer in keepers {
                match self.has_from(peer, rebuild).await {
                    Has::All => return Ok(()),
                    Has::Lost => {}
                    Has::NotYet => is_lost = false,
                }
            }
            rebuild.set_lost_everywhere(is_lost);
            match (rounds.is_multiple_of(SAID_EVERY), is_lost) {
                (false, _) => {}
                (true, false) => {
                    tracing::warn!(
                        shard = group.first(),
                        "no peer has a checkpoint for this replica yet"
                    );
                }
                (true, true) => tracing::error!(
                    shard = group.first(),
                    "every replica of this shard has lost its state, and no log reaches back to its beginning: restore the \
                     cluster from a backup, and keep every data directory until that is done"
                ),
            }
            rounds = rounds.wrapping_add(1);
            runtime::sleep(ASK_EVERY).await;
        }
    }

    async fn ask_for_state(&self, peer: u64, rebuild: &Rebuild) -> Option<Wanting> {
        let head = codec::encode(&rebuild.from);
        let question = Message::question(rebuild.state.id, Kind::Want, head);
        let answer = self.peers.link(peer).call(Lane::Control, question, ANSWER_TIMEOUT).await;
        codec::decode(&answer.ok()?).ok()
    }

    /// Asks a peer, and waits as long as the transfer makes progress.
    async fn has_from(&self, peer: u64, rebuild: &Rebuild) -> Has {
        match self.ask_for_state(peer, rebuild).await {
            Some(Wanting::Coming) => {}
            // Another peer's checkpoint may have arrived meanwhile.
            Some(Wanting::Later | Wanting::Lost) | None if rebuild.progress.borrow().is_done => {
                return Has::All;
            }
            Some(Wanting::Lost) => return Has::Lost,
            Some(Wanting::Later) | None => return Has::NotYet,
        }
        let mut progress = rebuild.progress.subscribe();
        loop {
            let Progress { installs, is_done, .. } = *progress.borrow_and_update();
            if is_done {
                return Has::All;
            }
            if installs {
                let _here = progress.changed().await;
            } else if runtime::timeout(QUIET_MAX, progress.changed()).await.is_err() {
                tracing::warn!(
                    peer,
                    shard = rebuild.state.id.first(),
                    "a peer stopped sending its checkpoint"
                );
                return Has::NotYet;
            }
        }
    }

    /// Sends a group's newest checkpoint to a peer that has lost its state.
    pub(super) async fn send_state(&self, group: GroupId, to: u64) {
        let Some(host) = self.responder.host(group) else { return };
        let Some(mark) = host.state.mark() else { return };
        let vote = host.raft.server_metrics().borrow_watched().vote;
        let link = self.peers.link(to);
        let transfer = Transfer {
            link: &link,
            group,
            offload: self.offload,
            install_timeout: Duration::from_millis(self.config.timing.install_snapshot_ms),
        };
        tracing::info!(
            shard = group.first(),
            to,
            index = mark.index,
            "sending a checkpoint to a peer that lost its state"
        );
        if let Err(error) = transfer.send(vote, mark.into_snapshot(&host.state)).await {
            tracing::warn!(shard = group.first(), to, %error, "the checkpoint did not arrive");
        }
    }
}
