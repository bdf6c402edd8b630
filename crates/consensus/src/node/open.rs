//! Opens a node's data directory: its log, checkpoints and identity.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use futures::future::BoxFuture;
use ledger::GroupId;
use ledger::archive::ARCHIVABLE;
use rand::RngExt;
use storage::log::{DiskId, Log, LogWriter, RealDisk, Recovered, Wal, WriterOptions};
use storage::store::{Files, Parts, RealFiles, StateStore, Tiers};
use tokio::sync::watch;

use super::purge::Backlog;
use super::{Found, Node, OpenError, Site, Turns};
use crate::clock::{Clock, ClusterClock, SystemClocks, TimeSource};
use crate::config::{ArchiveOptions, NodeConfig};
use crate::group::memory::HistoryBudget;
use crate::group::open::Folders;
use crate::offload::Offload;
use crate::peers::register::Register;
use crate::peers::responder::Responder;
use crate::peers::roster::{Known, Roster};
use crate::peers::witness::Witness;
use crate::placement::{fingerprint, voters};
use crate::raft::log_store::LogStore;
use crate::shard::cold;
use crate::stop::{StopReason, StopSwitch};
use crate::transport::{Peers, Roads, WorkerLanes};
use crate::workers::Assignments;

/// A node's disk, clocks and network. The simulator supplies its own.
pub struct Ground {
    pub log: Log,
    pub is_new_log: bool,
    /// The id that the data directory was given at creation.
    pub disk_id: DiskId,
    /// The file system and store for checkpoints.
    pub parts: Parts,
    pub clocks: Arc<dyn TimeSource>,
    /// The network to the peers.
    pub roads: Roads,
    pub offload: Offload,
    /// Whether the disk has free space. The node measures a real disk, and the simulator sets this
    /// directly.
    pub has_room: watch::Sender<bool>,
}

impl Ground {
    #[must_use]
    pub fn parts(files: Arc<dyn Files>, store: Arc<dyn StateStore>) -> Parts {
        let tiers = Tiers::new(Tiers::OFFLINE_CACHE_BYTES, ARCHIVABLE, None);
        Parts { tiers, ..Parts::new(files, store, cold::filter_of, cold::RUNS) }
    }
}

impl Node {
    /// Opens or creates a data directory, and reads it. The node does not vote or accept entries
    /// yet.
    pub async fn open(config: NodeConfig) -> Result<Self, OpenError> {
        let offload = Offload::Threads;
        let its = config.clone();
        let ground = offload.run(move || ground(&its, offload)).await?;
        Self::open_on(config, ground).await
    }

    /// Like [`Node::open`], on the given disk, clocks and network.
    pub fn open_on(
        config: NodeConfig,
        ground: Ground,
    ) -> BoxFuture<'static, Result<Self, OpenError>> {
        Box::pin(Self::read_disk(config, ground))
    }

    async fn read_disk(config: NodeConfig, ground: Ground) -> Result<Self, OpenError> {
        if !config.peers.contains_key(&config.node_id) {
            return Err(OpenError::NotAPeer(config.node_id));
        }
        let Ground { log, is_new_log, disk_id, parts, clocks, roads, offload, has_room } = ground;
        let (parts, stop) = (with_tiers(parts, &config), StopSwitch::new());
        let watching = stop.clone();
        log.on_failure(Box::new(move |error| drop(watching.stop(StopReason::Log(error.clone())))));

        let (dir, files) = (config.data_dir.clone(), Arc::clone(&parts.files));
        let is_log_empty = log.groups().is_empty();
        let opened = offload.run(move || Register::open(&dir, files, is_log_empty)).await;
        let (register, known) = opened.map_err(|error| OpenError::Roster { error })?;
        check_identity(&known, config.node_id, disk_id, is_new_log)?;
        let roster = roster(&config, disk_id, known);
        let folders =
            Folders { config: config.clone(), parts: parts.clone(), offload, stop: stop.clone() };
        let (its_log, its_roster) = (log.clone(), Arc::clone(&roster));
        let finding = move || find(&folders.config, &its_log, &its_roster, &folders);
        let found = offload.run(finding).await?;
        let has_checkpoint = found.values().find(|(_, state)| state.mark().is_some());
        if let Some((_, state)) = has_checkpoint.filter(|_| is_new_log) {
            return Err(OpenError::LogMissing { shard: state.id.first() });
        }
        let clock = ClusterClock::new(clocks, Clock::new(roster.members().len()));
        let clock = Arc::new(clock.with_test_clock(config.test_clock));
        let peers =
            Arc::new(Peers::new(Arc::clone(&roster), Arc::new(Witness::default()), offload));
        let going_down = watch::Sender::new(false);
        let (responder, calls) = Responder::new(
            Arc::clone(&peers),
            Arc::clone(&clock),
            (has_room.subscribe(), going_down.subscribe()),
        );
        note_found(&found, &responder);
        let responder = Arc::new(responder);
        roads.lead_to(&responder);
        let (dir, files) = (config.data_dir.clone(), Arc::clone(&parts.files));
        let erasures = Arc::new(offload.run(move || Backlog::open(dir, files)).await);
        let workers = config.workers.len();
        let lanes =
            |_| WorkerLanes::new(roads.clone(), Arc::clone(&roster), going_down.subscribe());
        Ok(Self(Arc::new(Site {
            worker_lanes: (0..workers).map(lanes).collect(),
            assignments: Assignments::new(workers, config.replicas, config.shards.count()).into(),
            history_budget: HistoryBudget::new(config.checkpoint.history_bytes_max),
            peers,
            responder,
            roads,
            config,
            log,
            parts,
            register: Arc::new(register),
            clock,
            offload,
            stop,
            going_down,
            has_room,
            turns: Turns::new(workers),
            regrouping: Arc::default(),
            replicas: watch::Sender::default(),
            found: Mutex::new(found),
            sending: Mutex::default(),
            retention: Arc::default(),
            erasures,
            calls: Mutex::new(Some(calls)),
        })))
    }
}

/// Gives the store the node's cache and archive.
fn with_tiers(parts: Parts, NodeConfig { cache_bytes, archive, .. }: &NodeConfig) -> Parts {
    let store = archive.as_ref().map(|archive| Arc::clone(&archive.store));
    let periods = archive.as_ref().map(ArchiveOptions::periods);
    Parts { tiers: Tiers::new(*cache_bytes, ARCHIVABLE, store), periods, ..parts }
}

fn roster(config: &NodeConfig, disk: DiskId, known: Known) -> Arc<Roster> {
    let roster = Roster::new(config.node_id, disk, (config.shards, config.peers.clone()), known)
        .with_test_clock(config.test_clock.is_some())
        .with_first_groups(config.groups)
        .with_placement(fingerprint(config), config.zones.clone())
        .with_leader_zones(config.leader_zones.clone());
    if config.joins {
        roster.settle();
    }
    Arc::new(roster)
}

/// Records the members of the groups found on disk, and which groups this node has any data of.
fn note_found(found: &Found, responder: &Responder) {
    for (group, (log, state)) in found {
        if let Some(mark) = state.mark() {
            responder.roster.record(*group, &mark.meta.last_membership);
        }
        if !log.is_pristine() || state.mark().is_some() {
            responder.trace(*group);
        }
    }
    responder.roster.left().into_iter().for_each(|group| responder.trace(group));
}

/// The roster and the log must both be this node's.
fn check_identity(
    known: &Known,
    node: u64,
    disk: DiskId,
    is_new_log: bool,
) -> Result<(), OpenError> {
    if is_new_log && *known != Known::default() {
        return Err(OpenError::LogGone);
    }
    match known.owner_of(disk) {
        Some(owner) if owner != node => Err(OpenError::OtherNode { given: node, owner }),
        _ => Ok(()),
    }
}

/// Opens the real disk, clocks and network.
pub(super) fn ground(config: &NodeConfig, offload: Offload) -> Result<Ground, OpenError> {
    super::data_dir::check(config)?;
    let disk = RealDisk::new(config.data_dir.join("log"))?;
    super::clock_kind::check_or_mark(&config.data_dir, config.test_clock.is_some())?;
    let (wal, recovered) = Wal::open(disk, config.log, rand::rng().random())?;
    let Recovered { disk_id, is_new, cut, frames, bytes, .. } = recovered;
    tracing::info!(node = config.node_id, is_new, ?cut, frames, bytes, "log opened");
    let files: Arc<dyn Files> = Arc::new(RealFiles);
    let options = WriterOptions {
        queue_bytes_max: config.log_queue_bytes,
        on_commit: Some(config.meter.on_commit()),
        on_work: None,
    };
    let log = LogWriter::start(wal, options);
    let parts = Ground::parts(Arc::clone(&files), config.store.on(&files));
    super::shard_count::check_or_mark(config, &log, &parts).inspect_err(|_| log.close())?;
    Ok(Ground {
        log,
        is_new_log: is_new,
        disk_id,
        parts,
        clocks: Arc::new(SystemClocks::default()),
        roads: Roads::grpc(config.tls.clone()),
        offload,
        has_room: watch::Sender::new(true),
    })
}

/// Opens the groups that have a log here and that this node has not left, and those in which it is
/// an initial voter.
fn find(
    config: &NodeConfig,
    log: &Log,
    roster: &Roster,
    folders: &Folders,
) -> Result<Found, OpenError> {
    let logged: BTreeSet<GroupId> = log.groups().into_iter().map(GroupId::from_bits).collect();
    let mut first = config.shards.first_groups(config.groups);
    first.retain(|group| !roster.is_settled() && voters(*group, config).contains(&config.node_id));
    let mut found = Found::new();
    // Older epochs come first. If a group's predecessor is not retired, the group starts once the
    // predecessor has been replayed up to its seal.
    for group in logged.into_iter().chain(first) {
        if roster.has_group(group)
            && !roster.has_left(group)
            && !found.keys().any(|open| open.overlaps(group))
        {
            let log = LogStore::new(log.group(group.to_bits()), folders.offload);
            let state = folders.open(group, &log, false)?;
            found.insert(group, (log, state));
        }
    }
    Ok(found)
}
