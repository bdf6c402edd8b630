//! Starts a node: checks its disk against its peers' record of its votes and entries, starts the
//! groups, and creates a new cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use ledger::{GroupId, Time};
use openraft::error::{InitializeError, RaftError};
use openraft::{Config, SnapshotPolicy};
use tokio::sync::{Notify, watch};

use super::{Node, Site, hand_over, homeward, links, origin, spread, tenancy};
use crate::backup::await_mark;
use crate::config::NodeConfig;
use crate::failpoint::Operation;
use crate::group::Group;
use crate::group::archiver::Archiver;
use crate::group::freshness::Freshness;
use crate::group::indexer;
use crate::group::keeper::Keeper;
use crate::group::leadership::{self, Leadership};
use crate::group::machine::Machine;
use crate::group::memory::GroupMemory;
use crate::group::merger::Merger;
use crate::group::reads::Reads;
use crate::group::rebuild::Rebuild;
use crate::group::state::GroupState;
use crate::offload::Offload;
use crate::peers::fitness::{Fitness, Silence};
use crate::peers::heartbeat::{self, NO_GROUP};
use crate::peers::messages::Recalled;
use crate::peers::witness::Kept;
use crate::placement::voters;
use crate::raft::log_store::LogStore;
use crate::raft::{Member, Raft, codec};
use crate::runtime;
use crate::shard::Shard;
use crate::shard::spill::Spiller;
use crate::space::{self, Room};
use crate::stall;
use crate::stop::StopReason;
use crate::transport::{GroupPeers, Kind, Lane, Message};
use crate::workers::Worker;

const ASK_EVERY: Duration = Duration::from_millis(100);

/// How long to wait for the remaining peers once a majority has answered, since any of them may
/// hold the decisive record. A live peer answers within this time, and a dead one must not delay
/// the start for long.
const OTHERS_MAX: Duration = Duration::from_secs(1);

const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// The maximum number of entries in one message. Its size in bytes is limited separately.
const MESSAGE_ENTRIES_MAX: u64 = 1_024;

/// The maximum number of entries in one append to the log: several messages on a busy follower.
const APPEND_ENTRIES_MAX: u64 = 1_024;

impl Node {
    /// Asks the peers which votes and entries this node has acknowledged, and starts its groups if
    /// its disk still has them all.
    ///
    /// Waits until a majority, including this node, has answered. An empty joining node may be
    /// unknown to all peers, so it waits for only a second. It is still refused if a peer remembers
    /// acknowledgements from before a disk rollback.
    ///
    /// # Errors
    /// If the node must not take part. [`Node::stopped`] reports the same reason.
    pub fn start(&self) -> BoxFuture<'_, Result<(), StopReason>> {
        Box::pin(async move {
            let site = &self.0;
            let follow = links::follow(Arc::clone(site), site.going_down.subscribe());
            runtime::spawn(follow);
            site.watch_space();
            site.recall_drain().await?;
            Operation::StartRecalled.reached();
            let is_new = site.log.groups().is_empty() && site.peers.roster.is_settled();
            site.recollect(is_new).await?;
            let mut groups = Vec::new();
            let mut is_restored = true;
            let found = site.take_found();
            // Assign all groups first, so that the first one to replay does not take the whole
            // memory budget.
            for group in found.keys() {
                site.reassign(|assignments| assignments.assign(*group));
            }
            for (log, state) in found.into_values() {
                let group = state.id;
                let rebuild = Rebuild::of(&log, &state);
                let rebuild = rebuild.map_err(|error| site.raft_failed(group, &error))?;
                if let Some(rebuild) = rebuild {
                    site.begin_rebuild(rebuild);
                    continue;
                }
                // A restored group begins in term 0, and its first leader ends that term.
                is_restored = is_restored
                    && log.last_log_id().await.is_ok_and(|last| last.map(codec::term) == Some(0));
                let raft = Box::pin(site.build_group(log.clone(), Arc::clone(&state))).await?;
                groups.push((raft, log, state));
            }
            let log_time = groups.iter().filter_map(|(_, _, state)| state.log_time()).max();
            if let Some(log_time) = log_time.filter(|time| *time > Time(0)) {
                site.clock.start_from(log_time, is_restored);
            }
            for (raft, log, state) in groups {
                site.publish(&[site.run_group(raft, log, state)]);
            }
            let responder = Arc::clone(&site.responder);
            let fitness = Fitness::new(Arc::clone(&responder), site.log.clone(), &site.config);
            runtime::spawn(heartbeat::tend(responder, fitness, site.going_down.subscribe()));
            runtime::spawn(hand_over::run(Arc::clone(site)));
            if let Some(delay) = site.config.spread_leaders_after {
                runtime::spawn(spread::run(Arc::clone(site), delay));
                if site.peers.roster.has_leader_zones() {
                    runtime::spawn(homeward::run(Arc::clone(site), delay));
                }
            }
            site.begin_scrub();
            site.begin_purges();
            site.begin_archive_watch();
            site.watch_threads();
            let calls = site.calls.lock().unwrap_or_else(PoisonError::into_inner).take();
            if let Some(calls) = calls {
                runtime::spawn(tenancy::run(Arc::clone(site), calls));
            }
            Operation::StartRunning.reached();
            Ok(())
        })
    }

    /// Creates a new cluster. This node creates each group whose first voter it is, once all
    /// configured nodes have reported that they have no data of that group. Returns when no group
    /// is left to create, which is at once in an existing cluster.
    ///
    /// All nodes must answer, not just a majority. The voters' disk ids become part of the group,
    /// and an empty majority beside a node with data means lost disks, not a new cluster.
    ///
    /// A new group starts at the newest feature level that all these nodes support.
    ///
    /// # Errors
    /// If the node stops meanwhile.
    pub fn initialize(&self) -> BoxFuture<'_, Result<(), StopReason>> {
        Box::pin(async move { self.0.initialize().await })
    }
}

impl Site {
    fn watch_threads(&self) {
        if self.offload == Offload::Threads {
            for runtime in self.config.workers.iter().chain([&tokio::runtime::Handle::current()]) {
                runtime.spawn(stall::watch_thread(
                    self.config.meter.clone(),
                    self.going_down.subscribe(),
                ));
            }
        }
    }

    fn watch_space(&self) {
        if self.offload == Offload::Inline {
            // The simulator sets `has_room` itself.
            return;
        }
        let dir = self.config.data_dir.clone();
        runtime::spawn(space::watch(
            dir,
            self.config.space,
            self.offload,
            self.has_room.clone(),
            self.config.meter.clone(),
            self.going_down.subscribe(),
        ));
    }

    async fn ask_all(&self) -> BTreeMap<u64, Recalled> {
        let ask = |peer: u64| async move {
            let question = Message::question(NO_GROUP, Kind::Recall, bytes::Bytes::new());
            let answer =
                self.peers.link(peer).call(Lane::Control, question, ANSWER_TIMEOUT).await.ok()?;
            let recalled = codec::decode::<Recalled>(&answer);
            recalled
                .inspect_err(|error| tracing::error!(peer, %error, "cannot decode a peer's reply"))
                .ok()
                .map(|recalled| (peer, recalled))
        };
        join_all(self.peers.roster.peers().into_iter().map(ask))
            .await
            .into_iter()
            .flatten()
            .collect()
    }

    /// Collects this node's promises from a majority of its peers, and compares them with the disk.
    /// A new node uses whichever peers answer.
    async fn recollect(&self, is_new: bool) -> Result<(), StopReason> {
        let others = self.peers.roster.peers();
        let mut answers: BTreeMap<u64, Recalled> = BTreeMap::new();
        let mut others_until = None;
        let awaited =
            (self.offload == Offload::Threads).then(|| await_mark(&self.config.data_dir)).flatten();
        if let Some((first, _)) = &awaited {
            tracing::info!(
                first,
                "this node was restored, and waits for the node that printed the restore id"
            );
        }
        loop {
            answers.extend(self.ask_all().await);
            if others.iter().any(|peer| self.peers.link(*peer).is_turned_away()) {
                return Err(self.refuse(StopReason::DiskReplaced));
            }
            let has_majority = self.peers.roster.is_majority(|node| answers.contains_key(&node));
            if (is_new || has_majority)
                && awaited.iter().all(|(first, _)| answers.contains_key(first))
            {
                let until = *others_until.get_or_insert_with(|| runtime::instant_in(OTHERS_MAX));
                let is_complete = others.iter().all(|peer| answers.contains_key(peer));
                if is_complete || runtime::is_past(until) {
                    break;
                }
            }
            tracing::debug!(
                node = self.config.node_id,
                answered = answers.len(),
                "waiting for a majority of peers to answer"
            );
            runtime::sleep(ASK_EVERY).await;
        }
        for recalled in answers.values() {
            for (group, promise) in &recalled.promises {
                // Groups that this node has left are checked too, because it may rejoin them.
                let log = self.log_of(*group);
                let kept =
                    self.kept(&log).await.map_err(|error| self.raft_failed(*group, &error))?;
                if let Err(forgotten) = kept.judge(promise) {
                    return Err(self.refuse(StopReason::Forgot { shard: group.first(), forgotten }));
                }
            }
        }
        self.check_origin(answers.values().any(|recalled| !recalled.promises.is_empty()))?;
        if let Some((_, mark)) = awaited {
            let files = &self.parts.files;
            let removed = files.remove(&mark).and_then(|()| files.sync_dir(&self.config.data_dir));
            removed.map_err(|error| self.refuse(StopReason::Roster { error: Arc::new(error) }))?;
        }
        Ok(())
    }

    /// A copy may be older than the node's promises, so it starts only if a peer has vouched for it by remembering them.
    fn check_origin(&self, is_vouched_for: bool) -> Result<(), StopReason> {
        let dir = &self.config.data_dir;
        if self.offload == Offload::Inline {
            return Ok(());
        }
        if !is_vouched_for && origin::is_copy(dir) {
            return Err(self.refuse(StopReason::Copied { mark: origin::path(dir) }));
        }
        if let Err(error) = origin::mark(dir) {
            tracing::warn!(%error, "cannot mark the data directory as the original");
        }
        Ok(())
    }

    async fn kept(&self, log: &LogStore) -> std::io::Result<Kept> {
        let vote_term = log.vote()?.map_or(0, |vote| vote.leader_id.term);
        Ok(Kept { vote_term, last_log: log.last_log_id().await? })
    }

    /// Stops the node. Returns the recorded reason, which is an earlier one if the node was already
    /// stopping.
    pub(super) fn refuse(&self, reason: StopReason) -> StopReason {
        self.stop.stop(reason)
    }

    /// Builds a group's Raft instance from the disk, and replays its committed entries.
    pub(super) async fn build_group(
        &self,
        log: LogStore,
        state: Arc<GroupState>,
    ) -> Result<Raft, StopReason> {
        let group = state.id;
        let refused = |error: &dyn std::error::Error| self.raft_failed(group, error);
        let config = raft_config(group, &self.config).map_err(|error| refused(&error))?;
        let (peers, flushed) = (Arc::clone(&self.peers), log.flushed());
        let worker = self.worker_of(group);
        let lanes = self.worker_lanes.get(worker.index()).cloned();
        let network = GroupPeers { group, peers, flushed, lanes };
        let spiller = |shard: &Shard| {
            Spiller::new(
                shard.clone(),
                self.config.checkpoint,
                Arc::clone(&self.turns.spill),
                self.room(),
                self.config.meter.clone(),
                self.parts.periods,
            )
        };
        let spillers = state.shards.iter().map(spiller).collect();
        let memory = GroupMemory::new(Arc::clone(&self.history_budget), spillers);
        let machine = Machine::new(state, Arc::clone(&self.peers.roster), memory);
        let raft = Raft::build(self.config.node_id, Arc::new(config), network, log, machine);
        worker.run(Box::pin(raft)).await.map_err(|fatal| refused(&fatal))
    }

    fn room(&self) -> Room {
        Room {
            dir: self.config.data_dir.clone(),
            offload: self.offload,
            options: self.config.space,
            has_room: self.has_room.subscribe(),
        }
    }

    /// Starts a group on its worker. The caller then publishes it.
    pub(super) fn run_group(
        &self,
        raft: Raft,
        log: LogStore,
        state: Arc<GroupState>,
    ) -> Arc<Group> {
        let worker = self.worker_of(state.id);
        worker.enter(|| self.spawn_group(worker.clone(), raft, log, state))
    }

    fn spawn_group(
        &self,
        worker: Worker,
        raft: Raft,
        log: LogStore,
        state: Arc<GroupState>,
    ) -> Arc<Group> {
        // No election starts before the time is settled; the heartbeat task allows it.
        raft.runtime_config().elect(false);
        raft.run();
        let keeper = Arc::new(Keeper {
            state: Arc::clone(&state),
            raft: raft.clone(),
            log: log.clone(),
            options: self.config.checkpoint,
            turns: Arc::clone(&self.turns.checkpoint),
            room: self.room(),
            budget: Arc::clone(&self.history_budget),
            merges: Notify::new(),
        });
        let (shown, leadership) = watch::channel(Leadership::default());
        let group = Arc::new(Group {
            reads: Reads::new(raft.clone()),
            freshness: Freshness::new(state.is_settling()),
            raft,
            worker,
            state,
            log,
            keeper: Arc::clone(&keeper),
            leadership,
            budget: Arc::clone(&self.history_budget),
            has_room: self.has_room.subscribe(),
            clock: Arc::clone(&self.clock),
            receiver: tokio::sync::Mutex::default(),
            change: Arc::default(),
            pinned_term: AtomicU64::new(0),
            is_ending: AtomicBool::new(false),
            leaderless: Silence::default(),
            is_cut_off: AtomicBool::new(false),
            unreachable_leader: AtomicU64::new(0),
            ends: watch::Sender::new(false),
            archive: self.config.archive.clone(),
        });
        self.responder.open(Arc::clone(&group));
        runtime::spawn(leadership::follow(Arc::clone(&group), shown, Arc::clone(&self.regrouping)));
        let (turns, ends) = (Arc::clone(&self.turns.merge), group.ends.subscribe());
        runtime::spawn(Merger { keeper: Arc::clone(&keeper), turns, ends }.run());
        runtime::spawn(indexer::run(Arc::clone(&keeper), group.ends.subscribe()));
        if let Some(options) = group.archive.clone() {
            let (turns, responder) = (Arc::clone(&self.turns.archive), Arc::clone(&self.responder));
            runtime::spawn(Archiver::new(&group, options, turns, responder).run());
        }
        runtime::spawn(keeper.run(group.ends.subscribe()));
        group
    }

    async fn initialize(&self) -> Result<(), StopReason> {
        if self.peers.roster.is_settled() {
            return Ok(());
        }
        let traces = self.responder.traces();
        let is_ours = |group: &GroupId| {
            let first = voters(*group, &self.config).first().copied();
            first == Some(self.config.node_id) && !traces.iter().any(|trace| trace.overlaps(*group))
        };
        let mut to_make: BTreeSet<GroupId> = self
            .config
            .shards
            .first_groups(self.config.groups)
            .into_iter()
            .filter(is_ours)
            .collect();
        let mut reported = None;
        while !to_make.is_empty() {
            if let Some(reason) = self.stop.watch().borrow().clone() {
                return Err(reason);
            }
            let answers = self.ask_all().await;
            for group in to_make.clone() {
                match self.readiness(group, &answers) {
                    Readiness::Waiting => {}
                    Readiness::Exists => {
                        to_make.remove(&group);
                    }
                    Readiness::Ready(members) => {
                        self.make(group, members).await?;
                        to_make.remove(&group);
                    }
                }
            }
            if !to_make.is_empty() {
                if let Some(node) = self.peers.roster.disagrees_on_groups()
                    && reported.replace(node) != Some(node)
                {
                    tracing::error!(
                        node,
                        "the cluster is not created: this node and the other differ in `groups`, nodes or zones; give all nodes the same topology and release"
                    );
                }
                runtime::sleep(ASK_EVERY).await;
            }
        }
        self.peers.roster.settle();
        Ok(())
    }

    pub(super) fn readiness(&self, group: GroupId, answers: &BTreeMap<u64, Recalled>) -> Readiness {
        if answers
            .values()
            .any(|recalled| recalled.traces.iter().any(|trace| trace.overlaps(group)))
        {
            return Readiness::Exists;
        }
        let own = self.config.node_id;
        let has_answered = |node: u64| node == own || answers.contains_key(&node);
        if !self.peers.roster.configured().all(has_answered)
            || self.peers.roster.disagrees_on_groups().is_some()
        {
            return Readiness::Waiting;
        }
        let start_level = Some(self.peers.roster.common_level());
        let members = voters(group, &self.config).into_iter().map(|node| {
            let disk = answers.get(&node).map_or(self.peers.roster.disk, |answer| answer.disk);
            let address = self.peers.roster.address(node).unwrap_or_default();
            (node, Member { address, disk, start_level })
        });
        Readiness::Ready(members.collect())
    }

    async fn make(&self, group: GroupId, members: BTreeMap<u64, Member>) -> Result<(), StopReason> {
        let Some(host) = self.responder.host(group) else { return Ok(()) };
        tracing::info!(%group, nodes = ?members.keys().collect::<Vec<_>>(), "creating a new group");
        match host.raft.initialize(members).await {
            Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Ok(()),
            Err(error) => Err(self.raft_failed(group, &error)),
        }
    }
}

/// Whether a group can be created.
pub(super) enum Readiness {
    /// Not all nodes have answered.
    Waiting,
    /// A node already has data of the group.
    Exists,
    /// No node has data of the group. These are its voters.
    Ready(BTreeMap<u64, Member>),
}

fn raft_config(group: GroupId, config: &NodeConfig) -> Result<Config, openraft::ConfigError> {
    let timing = config.timing;
    // openraft's lease equals its maximum election timeout, and the timeout starts only after the
    // lease has expired.
    let lease_ms = timing.election_max_ms / 2;
    let config = Config {
        cluster_name: format!("shard-{group}"),
        heartbeat_interval: timing.heartbeat_ms,
        // Acknowledged entries count as a heartbeat.
        heartbeat_min_interval: Some(timing.heartbeat_ms),
        election_timeout_min: timing.election_min_ms.saturating_sub(lease_ms),
        election_timeout_max: lease_ms,
        install_snapshot_timeout: timing.install_snapshot_ms,
        max_payload_entries: MESSAGE_ENTRIES_MAX,
        max_append_entries: Some(APPEND_ENTRIES_MAX),
        // A follower gets a snapshot only if the entries that it needs are purged.
        replication_lag_threshold: u64::MAX,
        // The keeper schedules checkpoints and purges.
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: u64::MAX,
        enable_pre_vote: Some(true),
        // A leader without a majority pauses its heartbeats, which would otherwise keep the
        // followers that it still reaches from voting.
        quorum_loss_probe_interval: Some(lease_ms.saturating_mul(4)),
        // A restarted leader must be elected again, because its ledger may lag what it committed.
        enable_leader_restore: Some(false),
        ..Config::default()
    };
    config.validate()
}
