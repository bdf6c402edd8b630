//! Reading what is on the disk: log, checkpoints, identity.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use futures::future::BoxFuture;
use ledger::{Books, Shards};
use rand::RngExt;
use tokio::sync::watch;

use super::{Node, OpenError, Site, Turns};
use crate::checkpoint::{self, Mark};
use crate::clock::{Clock, ClusterClock, SystemClocks, TimeSource};
use crate::config::NodeConfig;
use crate::log_store::LogStore;
use crate::machine::Shard;
use crate::offload::Offload;
use crate::placement::voters;
use crate::register::Register;
use crate::responder::Responder;
use crate::roster::{Known, Roster};
use crate::state::State;
use crate::stop::{StopReason, StopSwitch};
use crate::transport::{Peers, Roads};
use crate::witness::Witness;
use storage::log::{DiskId, Log, LogWriter, RealDisk, Recovered, Wal, WriterOptions};
use storage::store::{Checkpoint, Checkpoints, Files, Parts, RealFiles, StateStore, StoreError};

/// What a node stands on. Simulations bring their own.
pub struct Ground {
    /// The log, opened.
    pub log: Log,
    /// Its directory was born just now.
    pub is_new_log: bool,
    /// What its directory was born with.
    pub disk_id: DiskId,
    /// Where checkpoints lie.
    pub parts: Parts,
    /// This machine's clocks.
    pub clocks: Arc<dyn TimeSource>,
    /// The ways to the peers.
    pub roads: Roads,
    /// Where blocking work goes.
    pub offload: Offload,
    /// Whether the disk has room for more. On a real disk the node finds out; a simulation says.
    pub has_room: watch::Sender<bool>,
}

impl Ground {
    /// What checkpoints are built on: these files and this store.
    #[must_use]
    pub fn parts(files: Arc<dyn Files>, store: Arc<dyn StateStore>) -> Parts {
        Parts { files, store, filter_of: checkpoint::filter_of }
    }
}

impl Node {
    /// Opens a data directory, or makes one, and reads what is in it. Nothing is promised to anybody yet.
    ///
    /// # Errors
    /// When what is on the disk cannot be trusted, or cannot be read.
    pub async fn open(config: NodeConfig) -> Result<Self, OpenError> {
        let offload = Offload::Threads;
        let its = config.clone();
        let ground = offload.run(move || ground(&its, offload)).await?;
        Self::open_on(config, ground).await
    }

    /// The same on given ground.
    ///
    /// # Errors
    /// As [`Node::open`].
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
        let stop = StopSwitch::new();
        let watching = stop.clone();
        log.on_failure(Box::new(move |error| drop(watching.stop(StopReason::Log(error.clone())))));

        let (dir, files) = (config.data_dir.clone(), Arc::clone(&parts.files));
        let is_log_empty = log.groups().is_empty();
        let opened = offload.run(move || Register::open(&dir, files, is_log_empty)).await;
        let (register, known) = opened.map_err(|error| OpenError::Roster { error })?;
        check_identity(&known, config.node_id, disk_id, is_new_log)?;
        let configured = (config.shards, config.peers.clone());
        let roster = Roster::new(config.node_id, disk_id, configured, known);
        let roster = Arc::new(roster.with_test_clock(config.test_clock.is_some()));
        if config.joins {
            roster.settle();
        }

        let (its, its_log, its_stop) = (config.clone(), log.clone(), stop.clone());
        let (its_parts, its_roster) = (parts.clone(), Arc::clone(&roster));
        let finding = move || find(&its, &its_log, (&its_parts, &its_roster), &(offload, its_stop));
        let found = offload.run(finding).await?;
        let has_checkpoint = found.values().find(|(_, shard)| shard.state.mark().is_some());
        if let Some((_, shard)) = has_checkpoint.filter(|_| is_new_log) {
            return Err(OpenError::LogMissing { shard: shard.number });
        }
        let clock = ClusterClock::new(clocks, Clock::new(roster.members().len()));
        let clock = Arc::new(clock.with_test_clock(config.test_clock));
        let (witness, going_down) = (Arc::new(Witness::default()), watch::Sender::new(false));
        let (responder, calls) = Responder::new(
            Arc::clone(&roster),
            Arc::clone(&witness),
            Arc::clone(&clock),
            (has_room.subscribe(), going_down.subscribe()),
        );
        for (group, (log, shard)) in &found {
            if let Some(mark) = shard.state.mark() {
                roster.record(*group, &mark.meta.last_membership);
            }
            if !log.is_pristine() || shard.state.mark().is_some() {
                responder.trace(*group);
            }
        }
        let left = config.shards.groups().filter(|group| roster.has_left(*group));
        left.for_each(|group| responder.trace(group));
        let responder = Arc::new(responder);
        roads.lead_to(&responder);
        Ok(Self(Arc::new(Site {
            peers: Arc::new(Peers::new(roster, witness, offload)),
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
            turns: Turns::default(),
            replicas: watch::Sender::default(),
            found: Mutex::new(found),
            sending: Mutex::default(),
            calls: Mutex::new(Some(calls)),
        })))
    }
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

/// The real disk of a real machine.
pub(super) fn ground(config: &NodeConfig, offload: Offload) -> Result<Ground, OpenError> {
    super::data_dir::check(config)?;
    let disk = RealDisk::new(config.data_dir.join("log"))?;
    super::clock_kind::check_or_mark(&config.data_dir, config.test_clock.is_some())?;
    let (wal, recovered) = Wal::open(disk, config.log, rand::rng().random())?;
    let Recovered { disk_id, is_new, cut, frames, bytes, .. } = recovered;
    tracing::info!(node = config.node_id, is_new, ?cut, frames, bytes, "log opened");
    let files: Arc<dyn Files> = Arc::new(RealFiles);
    let options =
        WriterOptions { on_commit: Some(config.meter.on_commit()), ..WriterOptions::default() };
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

/// Opens the groups that this node votes in when the cluster is made, and those that it has a log of and has not left.
fn find(
    config: &NodeConfig,
    log: &Log,
    (parts, roster): (&Parts, &Roster),
    around: &(Offload, StopSwitch),
) -> Result<BTreeMap<u16, (LogStore, Shard)>, OpenError> {
    let mut found = BTreeMap::new();
    let logged = log.groups();
    for number in config.shards.groups() {
        let is_first = !roster.is_settled() && voters(number, config).contains(&config.node_id);
        let is_kept = is_first || logged.contains(&number.into());
        if is_kept && !roster.has_left(number) {
            found.insert(number, open_shard(config, log, parts, (number, around))?);
        }
    }
    Ok(found)
}

/// Where a data directory has a group's checkpoints.
pub(crate) fn group_dir(data_dir: &Path, shards: Shards, group: u16) -> PathBuf {
    data_dir.join(if group == shards.meta() { "meta".into() } else { format!("shard-{group:02}") })
}

/// Opens one shard's part of the disk: nothing of it, if there is nothing. Blocks.
pub(super) fn open_shard(
    config: &NodeConfig,
    log: &Log,
    parts: &Parts,
    (number, (offload, stop)): (u16, &(Offload, StopSwitch)),
) -> Result<(LogStore, Shard), OpenError> {
    let books = Books { shard: number, shards: config.shards };
    let dir = group_dir(&config.data_dir, config.shards, number);
    let log = LogStore::new(log.group(number.into()), *offload);
    let purged = log.purge_point()?.map(|purged| purged.index);
    let opened = open_state(&dir, parts, (books, purged));
    let (checkpoints, image) = opened.map_err(|error| OpenError::Store { shard: number, error })?;
    let (mark, ledger) = match image {
        Some((checkpoint, ledger)) => {
            (Some(Mark::of(&checkpoint, checkpoints.purge_upto())?), ledger)
        }
        None => (None, ledger::Ledger::new(books)),
    };
    let shard = Shard {
        number,
        books,
        state: Arc::new(State::new(ledger, mark, config.products)),
        checkpoints: Arc::new(checkpoints),
        offload: *offload,
        stop: stop.clone(),
        meter: config.meter.clone(),
    };
    Ok((log, shard))
}

/// Opens a shard's checkpoints, as many of them as can be believed: the newest, the one before, or none.
///
/// Only what lies in the log was ever promised to anybody. So a shard whose checkpoints are bad, or end before its log
/// begins, has lost nothing that its peers have not: it is opened as if it were new, and its log, or a peer's checkpoint,
/// makes it whole.
fn open_state(
    dir: &std::path::Path,
    parts: &Parts,
    (books, purged): (Books, Option<u64>),
) -> Result<(Checkpoints, Option<(Checkpoint, ledger::Ledger)>), StoreError> {
    let shard = books.shard;
    let why = match checkpoint::open(dir, parts.clone(), books) {
        Ok((checkpoints, opened)) => {
            for passed in &opened.passed_over {
                tracing::error!(shard, index = passed.log_index.0, why = %passed.why, "a bad checkpoint");
            }
            let newest = opened.image.as_ref().map(|(checkpoint, _)| checkpoint.log_index.0);
            if newest >= purged {
                return Ok((checkpoints, opened.image));
            }
            let purged = purged.unwrap_or_default();
            StoreError::Behind { dir: dir.to_path_buf(), checkpoint: newest, purged }
        }
        Err(why @ StoreError::Rebuild { .. }) => why,
        Err(error) => return Err(error),
    };
    tracing::error!(shard, %why, "no checkpoint can be used");
    Ok((Checkpoints::open_anew(dir, parts.clone(), &why)?, None))
}
