//! Keeps each group's leadership on a node that can serve payments.
//!
//! Raft requires only that a leader reaches a majority. That is not enough, so a leader also steps
//! aside in these cases:
//!
//! | The leader | Sign |
//! | --- | --- |
//! | Should not lead | It is drained, its clock is wrong, or its disk is nearly full |
//! | Is cut off | It has not exchanged heartbeats in both directions with a majority |
//! | Has a stalled disk | Writes are queued, and no sync completes |
//! | Is unreachable for a gateway | A follower that the gateway does reach requests leadership |
//!
//! A drained or cut-off node campaigns only as a last resort: it may have the longest log, and then
//! no other node can win. As soon as it leads, it brings another node's log up to date and
//! transfers leadership to it.

use std::cmp::Reverse;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use openraft::ServerState;
use openraft::async_runtime::WatchReceiver;
use storage::log::Log;

use crate::clock::ClockAlarm;
use crate::config::NodeConfig;
use crate::group::Group;
use crate::peers::heartbeat::HEARTBEAT_EVERY;
use crate::peers::reelection::Reelections;
use crate::peers::responder::Responder;
use crate::runtime;
use crate::transport::{Kind, Lane, Message};

/// The minimum silence that counts as a failure, however short the election timeout is.
const SILENCE_MIN: Duration = Duration::from_millis(1_600);

/// A sync that is pending at more heartbeats than this is slow. A candidate's vote may wait for two syncs, and those must fit an
/// election timeout.
const SYNC_HEARTBEATS_MAX: u32 = 2;

/// A node that lost a leadership because a gateway could not reach it is not made leader again for
/// this long.
const SHUNNED_FOR: Duration = Duration::from_secs(600);

/// With leader zones, the first such time. Leaders are then home within a minute of a brief fault.
const SHUNNED_FIRST: Duration = Duration::from_secs(40);

/// A node that lost touch with its peers this recently is just back from an outage. Gateways reconnect later than nodes, but
/// sooner than this.
const OUTAGE_RECENT: Duration = Duration::from_secs(10);

/// The most entries that a follower may lack when it is made leader. Payments wait until it has
/// them.
const LAG_MAX: u64 = 64;

/// The time since an event, such as the last message. It is counted in this node's own heartbeats, so that a local
/// pause is not included.
#[derive(Debug, Default)]
pub(crate) struct Silence(AtomicU32);

impl Silence {
    pub(crate) fn end(&self) {
        self.0.store(0, Ordering::Relaxed);
    }

    fn tick(&self) {
        self.0.store(self.0.load(Ordering::Relaxed).saturating_add(1), Ordering::Relaxed);
    }

    fn heartbeats(&self) -> u32 {
        self.0.load(Ordering::Relaxed)
    }

    /// Whether the event was within the last two heartbeats.
    fn is_brief(&self) -> bool {
        self.heartbeats() <= 2
    }

    pub(crate) fn exceeds(&self, time: Duration) -> bool {
        HEARTBEAT_EVERY.saturating_mul(self.0.load(Ordering::Relaxed)) > time.max(SILENCE_MIN)
    }
}

/// When a node in a cluster with leader zones was last shunned, and for how long.
#[derive(Debug, Default)]
pub(crate) struct Shunning(Mutex<Option<(runtime::Instant, Duration)>>);

impl Shunning {
    /// How long a report keeps leaders away. Each return pauses the gateway's payments, so the time doubles while the fault lasts.
    fn next(&self, now: runtime::Instant) -> Duration {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let length = match last.map(|(at, length)| (now.saturating_duration_since(at), length)) {
            // The reports of one fault come for one group after another.
            Some((passed, length)) if passed < length => return length.saturating_sub(passed),
            Some((passed, length)) if passed < length.saturating_add(SHUNNED_FIRST) => {
                length.saturating_mul(2).min(SHUNNED_FOR)
            }
            Some(_) | None => SHUNNED_FIRST,
        };
        *last = Some((now, length));
        length
    }
}

/// Evaluates this node's fitness to lead, once per heartbeat.
pub(crate) struct Fitness {
    responder: Arc<Responder>,
    log: Log,
    synced_frames: u64,
    unsynced: Silence,
    /// With leader zones, until when this node lets others win elections, because it was cut off and may be again.
    abstains_until: Option<runtime::Instant>,
    reelections: Reelections,
    /// The longest election time-out.
    patience: Duration,
    /// How long a node must be fit before leaders move to it. `None` if they never move by themselves.
    steady_after: Option<Duration>,
}

impl Fitness {
    pub(crate) fn new(responder: Arc<Responder>, log: Log, config: &NodeConfig) -> Self {
        let patience = Duration::from_millis(config.timing.election_max_ms);
        let steady_after = config.spread_leaders_after;
        let (synced_frames, unsynced, abstains_until, reelections) = Default::default();
        Self {
            responder,
            log,
            synced_frames,
            unsynced,
            abstains_until,
            reelections,
            patience,
            steady_after,
        }
    }

    /// Enables or disables elections in each group, and transfers the leaderships that this node
    /// should not have.
    pub(crate) async fn tick(&mut self) {
        let peers = &self.responder.peers;
        for link in peers.roster.peers().into_iter().map(|peer| peers.link(peer)) {
            link.unanswered.tick();
            link.unheard.tick();
            link.steady.tick();
        }
        let before = std::mem::replace(&mut self.synced_frames, self.log.synced_frames());
        if before == self.synced_frames && self.log.queued_bytes() > 0 {
            self.unsynced.tick();
        } else {
            self.unsynced.end();
        }
        if let Some(steady_after) = self.steady_after
            && self.unsynced.heartbeats() > SYNC_HEARTBEATS_MAX
        {
            self.responder.slow_disk.note_slow_sync(runtime::Instant::now(), steady_after);
        }
        self.responder.is_stalled.store(self.unsynced.exceeds(self.patience), Ordering::Relaxed);
        self.abstains_until.take_if(|until| runtime::is_past(*until));
        let (groups, mut standing) = (self.responder.hosts(), Vec::new());
        for group in &groups {
            if self.judge(group).await {
                standing.push(&**group);
            }
        }
        if self.responder.roster.has_leader_zones() {
            if !groups.is_empty() && groups.iter().all(|group| group.is_cut_off()) {
                self.abstains_until = Some(runtime::instant_in(OUTAGE_RECENT));
            }
            self.reelections.tick(&self.responder, &standing).await;
        }
    }

    /// Returns whether this node may stand in the group's elections.
    async fn judge(&self, group: &Group) -> bool {
        let Self { responder, patience, .. } = self;
        let (term, leads, is_unmade, voters, committed) = {
            let metrics = group.raft.metrics();
            let metrics = metrics.borrow_watched();
            let voters: Vec<u64> = metrics.membership_config.voter_ids().collect();
            let leads = metrics.state == ServerState::Leader;
            let committed = metrics.cluster_committed.map(|at| at.index);
            (metrics.vote.leader_id.term, leads, metrics.last_applied.is_none(), voters, committed)
        };
        let is_out_of_touch = |voter: &&u64| {
            let link = responder.peers.link(**voter);
            link.unanswered.exceeds(*patience) || link.unheard.exceeds(*patience)
        };
        let others = voters.iter().filter(|voter| **voter != group.node());
        let lost = others.filter(is_out_of_touch).count();
        let is_cut_off = lost > 0 && lost.saturating_mul(2) >= voters.len();
        group.is_cut_off.store(is_cut_off, Ordering::Relaxed);

        if leads {
            group.leaderless.end();
        } else {
            group.leaderless.tick();
        }
        let is_current = group.leaderless.is_brief() && !is_cut_off;
        group.freshness.update(committed.filter(|_| is_current), group.state.applied_index());
        // The other voters have had one and a half election timeouts.
        let is_last_resort = group.leaderless.exceeds(patience.mul_f32(1.5));
        // Only a clock that is known to be wrong ends a leadership. A node without clock samples
        // from peers merely does not campaign.
        let is_off = matches!(responder.clock.alarm(), Some(ClockAlarm::Off { .. }));
        // A group that has never committed anything is known only to its creator, so no other node
        // could campaign.
        let must_stand =
            if is_off { is_unmade } else { is_last_resort && responder.clock.may_lead() };
        let is_willing = responder.may_campaign() && !is_cut_off && self.abstains_until.is_none();
        group.raft.runtime_config().elect(must_stand || is_willing);

        let unreachable = group.unreachable_leader.swap(0, Ordering::Relaxed);
        if !leads {
            self.ask_for_lead(group, unreachable);
            return is_willing;
        }
        let is_unfit = is_cut_off || responder.is_stalled.load(Ordering::Relaxed);
        // If no node has disk space, the leader stays. It refuses writes, but still serves reads.
        if (is_unfit || is_off || *responder.is_drained.borrow() || !responder.has_room())
            && let Some(to) = self.best_follower(group, &voters)
        {
            tracing::warn!(
                shard = group.id().first(),
                to,
                is_cut_off,
                "this node should not lead: handing over"
            );
            if is_unfit {
                // This node may never learn of the next leader, or be unable to persist its vote.
                group.state.given_up_term.send_replace(term);
            }
            group.transfer_leadership(to).await;
        }
        is_willing
    }

    /// The voter with the longest log among those that are reachable and may lead.
    fn best_follower(&self, group: &Group, voters: &[u64]) -> Option<u64> {
        let metrics = group.raft.metrics();
        let metrics = metrics.borrow_watched();
        let followers = metrics.replication.iter().flatten().filter(|(node, matched)| {
            let link = self.responder.peers.link(**node);
            **node != group.node()
                && voters.contains(node)
                && matched.is_some()
                && link.may_lead()
                && link.is_up(Lane::Control)
        });
        let rank = |node: u64| Reverse(self.responder.roster.rank(node));
        followers.max_by_key(|(node, matched)| (**matched, rank(**node))).map(|(node, _)| *node)
    }

    fn ask_for_lead(&self, group: &Group, unreachable: u64) {
        if group.leadership.borrow().leader == Some(unreachable) && self.responder.is_fit_for(group)
        {
            let (link, within) = (self.responder.peers.link(unreachable), self.patience);
            let question = Message::question(group.id(), Kind::AskForLead, Bytes::new());
            // The gateway reports again if this has no effect.
            runtime::spawn(async move { drop(link.call(Lane::Control, question, within).await) });
        }
    }
}

impl Responder {
    /// Whether this node would be a good leader of a group.
    pub(crate) fn is_fit_for(&self, group: &Group) -> bool {
        self.may_campaign() && self.has_room() && !group.is_cut_off()
    }

    /// Whether a peer has been in touch, and fit to lead, for longer than an outage counts as recent.
    pub(super) fn is_steady(&self, node: u64) -> bool {
        self.peers.link(node).steady.exceeds(OUTAGE_RECENT)
    }

    pub(super) fn is_answering(&self, node: u64) -> bool {
        !self.peers.link(node).unanswered.exceeds(SILENCE_MIN)
    }

    /// Whether a peer answers again after an outage.
    fn is_just_back(&self, node: u64) -> bool {
        node != self.roster.node
            && self.peers.link(node).may_lead()
            && self.is_answering(node)
            && !self.is_steady(node)
    }

    /// Transfers leadership to a follower that requested it, if that is a voter with nearly the
    /// whole log. A zone's gateways reach the nodes one by one after an outage, so their reports then move no leader.
    pub(crate) async fn grant_lead(&self, group: &Group, to: u64) {
        let status = group.status();
        let matched = status.matched.iter().find(|(node, _)| *node == to).and_then(|(_, at)| *at);
        let is_close =
            matched.is_some_and(|at| Some(at.saturating_add(LAG_MAX)) >= status.last_log);
        let is_reconnecting = self.roster.has_leader_zones()
            && (!self.is_steady(to) || status.voters.iter().any(|node| self.is_just_back(*node)));
        if status.is_leader && status.voters.contains(&to) && is_close && !is_reconnecting {
            tracing::warn!(
                shard = group.id().first(),
                to,
                "a gateway cannot reach this node: handing over"
            );
            let pause = if self.roster.has_leader_zones() {
                self.shunning.next(runtime::Instant::now())
            } else {
                SHUNNED_FOR
            };
            self.spread_pause.prolong(pause);
            group.transfer_leadership(to).await;
        }
    }
}

impl Group {
    pub fn is_cut_off(&self) -> bool {
        self.is_cut_off.load(Ordering::Relaxed)
    }

    /// Records that a gateway reaches a majority of the voters, but not `leader`. This node then
    /// requests leadership from it.
    pub fn report_unreachable(&self, leader: u64) {
        self.unreachable_leader.fetch_max(leader, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_shunned_longer_while_a_gateway_keeps_missing_it() {
        let (shunning, start) = (Shunning::default(), runtime::Instant::now());
        let at = |s| shunning.next(start.checked_add(Duration::from_secs(s)).unwrap()).as_secs();
        assert_eq!([0, 1, 45, 130, 295, 620, 2_000].map(at), [40, 39, 80, 160, 320, 600, 40]);
    }
}
