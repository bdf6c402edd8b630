//! Moves a group's old history into the archive, beside apply.
//!
//! 1. The leader merges the volumes that are due into an object, uploads it and reads it back.
//! 2. It proposes an [`ArchivedRange`]. From that step on, apply needs no record in the object.
//! 3. Each replica takes a checkpoint after that step, downloads the object, and drops the records
//!    that it has compared with it.
//! 4. Its next checkpoint frees the old files.
//!
//! Steps 2 and 3 first ask [other nodes](sharing) to read the object. A replica that finds it lost in
//! step 3 uploads its own records instead. So does one that skips that step by a snapshot.
//!
//! Every step is derived from the ledger and the volumes, so any of them can be cut short. At worst
//! the archive keeps an object that no log names.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use ledger::archive::ArchivedRange;
use ledger::{Ledger, Time};
use storage::store::{
    Checkpoints, Depth, Finding, Interval, LogIndex, Object, Pace, StoreError, Volume, at_once,
};
use tokio::sync::Semaphore;

use crate::config::ArchiveOptions;
use crate::failpoint::Operation;
use crate::group::Group;
use crate::peers::responder::Responder;
use crate::peers::sharing;
use crate::replica::Replica;
use crate::runtime::{self, Instant};
use crate::shard::spill;

const LOOK_EVERY: Duration = Duration::from_millis(500);

/// After each round with a failure the pause doubles, up to this.
const PAUSE_MAX: Duration = Duration::from_secs(16);

/// The most volumes' bytes in one object, unless one volume is larger. Each replica needs twice as
/// much free disk for a while.
const OBJECT_BYTES_MAX: u64 = 4 << 30;

/// The archiver's own checkpoints take at most one part in this many of the time.
const CHECKPOINT_SHARE: u32 = 10;

/// Work pauses for as long as its last step took, up to this, to leave the disk to the log.
const REST_MAX: Duration = Duration::from_millis(50);

/// What a shard's turn came to. A round acts on the greatest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Progress {
    Idle,
    NeedsCheckpoint,
    Advanced,
}

/// A turn failed, and the failure has been reported.
pub(crate) struct Failed;

pub(crate) struct Archiver {
    group: Arc<Group>,
    options: ArchiveOptions,
    /// One permit per node.
    turns: Arc<Semaphore>,
    responder: Arc<Responder>,
    /// Each shard's last upload, and the step that it follows. It is proposed until the log has it,
    /// or another in its place.
    uploaded: BTreeMap<u16, (Option<u64>, Object)>,
    /// The shards whose last drop failed. Their object may be damaged, which only reading all of it shows.
    doubted: BTreeSet<u16>,
}

impl Archiver {
    pub(crate) fn new(
        group: &Arc<Group>,
        options: ArchiveOptions,
        turns: Arc<Semaphore>,
        responder: Arc<Responder>,
    ) -> Self {
        let (group, (uploaded, doubted)) = (Arc::clone(group), Default::default());
        Self { group, options, turns, responder, uploaded, doubted }
    }

    /// Runs until the group stops on this node.
    pub(crate) async fn run(mut self) {
        let (group, mut pause) = (Arc::clone(&self.group), LOOK_EVERY);
        let (mut ends, mut next_checkpoint) = (group.ends.subscribe(), Instant::now());
        while runtime::timeout(pause, ends.wait_for(|ends| *ends)).await.is_err()
            && !group.state.first().stop.is_stopped()
        {
            if group.state.is_sealed() || group.state.is_settling() {
                continue;
            }
            let mut results = Vec::new();
            for replica in group.replicas() {
                results.push(self.rescue(&replica).await);
                results.push(self.upload_next(&replica).await);
                results.push(self.drop_next(&replica).await);
            }
            let progress = results.iter().flatten().max();
            if progress == Some(&Progress::NeedsCheckpoint) && runtime::is_past(next_checkpoint) {
                let begun = Instant::now();
                // The keeper reports a lack of room, and a group that has ended needs none.
                let _ = group.checkpoint().await;
                let took = Instant::now().saturating_duration_since(begun);
                next_checkpoint = runtime::instant_in(took.saturating_mul(CHECKPOINT_SHARE));
            }
            let is_stuck = results.iter().any(Result::is_err) && progress <= Some(&Progress::Idle);
            pause = if is_stuck { pause.saturating_mul(2).min(PAUSE_MAX) } else { LOOK_EVERY };
        }
    }

    /// Uploads the records that a snapshot has replaced, where the store has lost their object.
    async fn rescue(&self, replica: &Replica) -> Result<Progress, Failed> {
        let replaced = replica.archiving().replaced.clone();
        let is_due = self.options.is_external() && !replaced.is_empty();
        for object in is_due.then(|| replica.dropped_objects()).into_iter().flatten() {
            let Some(run) = records_of(&object, &replaced) else { continue };
            let (folder, Object { name, facts }) = (folder_of(replica), object.clone());
            let upload = move |checkpoints: &Checkpoints, pace: &mut Pace<'_>| {
                let Finding::Lost(_) = checkpoints.tiers().inspect(&object, Depth::Whole, pace)?
                else {
                    return Ok(None);
                };
                checkpoints
                    .upload_again(&run, facts.interval, &folder, Depth::Whole, pace)
                    .map(Some)
            };
            if let Some(copy) = work(replica, &self.turns, facts.len, upload).await? {
                let shard = replica.shard();
                tracing::warn!(shard, object = name, copy = copy.name, "history uploaded again");
            }
        }
        replica.archiving().replaced.drain(..replaced.len());
        Ok(Progress::Idle)
    }

    async fn upload_next(&mut self, replica: &Replica) -> Result<Progress, Failed> {
        let now = replica.with_ledger(Ledger::now);
        let volumes = replica.shard.checkpoints.cold().volumes();
        let local = volumes.iter().skip_while(|volume| volume.is_archived());
        let due: Vec<_> = local.take_while(|it| self.options.due(it.facts()) <= now).collect();
        let leads = self.group.leadership.borrow().leads;
        if due.is_empty() || !leads || !replica.with_ledger(Ledger::may_archive) {
            return Ok(Progress::Idle);
        }
        let last = replica.last_archived().await.map_err(|_| Failed)?;
        let after = last.as_ref().map(|object| object.facts.interval.last.0);
        if let Some((_, object)) = self.uploaded.remove(&replica.shard()).filter(|it| it.0 == after)
            && self.is_stored(replica, &object).await
        {
            return self.offer(replica, after, object).await.map(|()| Progress::Idle);
        }
        let (run, bytes) = next_run(&due, after);
        let later = due.iter().filter(|it| Some(it.facts().interval.first.0) > after);
        let later = Vec::from_iter(later.map(|it| Arc::clone(it)));
        if run.is_empty() || !replica.has_archivable(later).await.map_err(|_| Failed)? {
            return Ok(Progress::Idle);
        }
        let folder = folder_of(replica);
        let upload = move |checkpoints: &Checkpoints, pace: &mut Pace<'_>| {
            checkpoints.upload(&run, &folder, pace)
        };
        let object = work(replica, &self.turns, bytes, upload).await?;
        Operation::ArchiveChecked.reached();
        self.offer(replica, after, object).await.map(|()| Progress::Advanced)
    }

    async fn is_stored(&self, replica: &Replica, object: &Object) -> bool {
        let (checkpoints, object) = (Arc::clone(&replica.shard.checkpoints), object.clone());
        let probe = move || checkpoints.tiers().probe(&object).is_ok();
        !self.options.is_external() || replica.shard.offload.run_detached(probe).await
    }

    async fn offer(
        &mut self,
        replica: &Replica,
        after: Option<u64>,
        object: Object,
    ) -> Result<(), Failed> {
        self.uploaded.insert(replica.shard(), (after, object.clone()));
        self.confirm(replica, &object).await?;
        let (last, until) = (object.facts.interval.last.0, Time(object.facts.interval.last_ms.0));
        replica.offer_range(ArchivedRange { after, last, until, object: object.encode() });
        Ok(())
    }

    async fn confirm(&self, replica: &Replica, object: &Object) -> Result<(), Failed> {
        if !self.options.is_external() {
            return Ok(());
        }
        let confirmed = sharing::confirm(&self.responder, &self.group, object).await;
        confirmed.map_err(|why| replica.archive_failed(why, None)).map_err(|()| Failed)
    }

    /// The object for which to drop the records of a logged one, and the step that allows it.
    async fn object_for(
        &self,
        replica: &Replica,
        step: u64,
        logged: Object,
    ) -> Result<(u64, Object), Failed> {
        let is_doubted = self.doubted.contains(&replica.shard());
        let depth = if is_doubted { Depth::Whole } else { Depth::LastByte };
        let (mut run, bytes) = local_run(replica, &logged);
        // After a copy of its own that ended later, the replica lacks the object's first records.
        let volumes = replica.shard.checkpoints.cold().volumes();
        let dropped =
            volumes.iter().rfind(|it| it.is_archived()).map(|it| it.facts().interval.last);
        if dropped < Some(logged.facts.interval.first) {
            let (checkpoints, object) = (Arc::clone(&replica.shard.checkpoints), logged.clone());
            let inspect = move || checkpoints.tiers().inspect(&object, depth, &mut at_once);
            let finding = replica.shard.offload.run_detached(inspect).await;
            match finding.map_err(|error| report(replica, error))? {
                Finding::Sound => return Ok((step, logged)),
                Finding::Copied(copy) => return Ok((step, copy)),
                Finding::Lost(error) => drop(replica.failed(error)),
                Finding::GivenUp(_) => {}
            }
        }
        let interval = fit(&mut run, &logged).ok_or(Failed)?;
        // Apply may need any record that no logged object has.
        let end = interval.last;
        let step = replica.logged_through(end.0).await.map_err(|_| Failed)?.ok_or(Failed)?.0;
        let folder = folder_of(replica);
        let upload = move |checkpoints: &Checkpoints, pace: &mut Pace<'_>| {
            checkpoints.upload_again(&run, interval, &folder, depth, pace)
        };
        let copy = work(replica, &self.turns, bytes, upload).await?;
        let (shard, object) = (replica.shard(), logged.name);
        tracing::warn!(shard, object, copy = copy.name, "history uploaded again");
        replica.archive_recovered();
        Ok((step, copy))
    }

    async fn drop_next(&mut self, replica: &Replica) -> Result<Progress, Failed> {
        let checkpoints = Arc::clone(&replica.shard.checkpoints);
        let next = replica.next_to_drop().await.map_err(|_| Failed)?;
        // The store's lock may be held during a sync.
        let ask = move || (checkpoints.newest(), checkpoints.holds_archived_files());
        let (newest, holds_files) = replica.shard.offload.run(ask).await;
        let Some((step, object)) = next else {
            return Ok(if holds_files { Progress::NeedsCheckpoint } else { Progress::Idle });
        };
        Operation::ArchiveLogged.reached();
        let is_covered = |step| newest.as_ref().is_some_and(|newest| newest.log_index.0 >= step);
        if !is_covered(step) {
            return Ok(Progress::NeedsCheckpoint);
        }
        let (step, object) = if self.options.is_external() {
            self.object_for(replica, step, object).await?
        } else {
            (step, object)
        };
        if !is_covered(step) {
            return Ok(Progress::NeedsCheckpoint);
        }
        self.doubted.remove(&replica.shard());
        self.confirm(replica, &object).await?;
        let (Object { name, facts }, (_, bytes)) = (object.clone(), local_run(replica, &object));
        let drop = move |checkpoints: &Checkpoints, pace: &mut Pace<'_>| {
            checkpoints.drop_archived(&object, LogIndex(step), spill::repack, pace)
        };
        if work(replica, &self.turns, bytes, drop).await.is_err() {
            self.doubted.extend(replica.is_suspect(&name).then(|| replica.shard()));
            // The old files may be what takes the room.
            return if holds_files { Ok(Progress::NeedsCheckpoint) } else { Err(Failed) };
        }
        Operation::ArchiveDropped.reached();
        tracing::info!(
            shard = replica.shard(),
            object = name,
            bytes = facts.len,
            "history archived"
        );
        Ok(Progress::Advanced)
    }
}

/// Runs blocking work on an object of about `bytes`, in the node's turn.
pub(crate) async fn work<T: Send + 'static>(
    replica: &Replica,
    turns: &Semaphore,
    bytes: u64,
    work: impl FnOnce(&Checkpoints, &mut Pace<'_>) -> Result<T, StoreError> + Send + 'static,
) -> Result<T, Failed> {
    let (group, _turn) = (replica.group(), turns.acquire().await.map_err(|_| Failed)?);
    let (room, bytes) = (&group.keeper.room, bytes.saturating_mul(2));
    if *group.ends.borrow() {
        return Err(Failed);
    }
    if !room.fits_beside(bytes).await {
        replica.archive_failed(format!("archiving needs {bytes} bytes of free disk"), None);
        return Err(Failed);
    }
    let (checkpoints, offload) = (Arc::clone(&replica.shard.checkpoints), replica.shard.offload);
    let (ends, has_room) = (group.ends.subscribe(), room.has_room.clone());
    let paced = move || {
        let mut begun = std::time::Instant::now();
        work(&checkpoints, &mut |_bytes| {
            offload.rest(begun.elapsed().min(REST_MAX));
            begun = std::time::Instant::now();
            !*ends.borrow() && *has_room.borrow()
        })
    };
    offload.run_detached(paced).await.map_err(|error| report(replica, error))
}

fn report(replica: &Replica, error: StoreError) -> Failed {
    if !matches!(error, StoreError::Busy { .. } | StoreError::GivenUp | StoreError::Superseded) {
        replica.failed(error);
    }
    Failed
}

fn folder_of(replica: &Replica) -> String {
    format!("shard-{:02}", replica.shard())
}

/// The interval of a run's copy. Steps without records can lie on either side of a volume's end, so
/// the run is cut to the object if its first volumes have the same records.
fn fit(run: &mut Vec<Arc<Volume>>, object: &Object) -> Option<Interval> {
    let mut sum = 0_u128;
    let completes = |volume: &Arc<Volume>| {
        sum = sum.wrapping_add(volume.facts().digest);
        sum == object.facts.digest
    };
    let Some(last) = run.iter().position(completes) else {
        return run.iter().map(|volume| volume.facts().interval).reduce(|one, next| Interval {
            last: next.last,
            last_ms: next.last_ms,
            ..one
        });
    };
    run.truncate(last.saturating_add(1));
    Some(object.facts.interval)
}

/// The run of volumes that has exactly an object's records, if there is one.
fn records_of(object: &Object, volumes: &[Arc<Volume>]) -> Option<Vec<Arc<Volume>>> {
    let Interval { first, last, .. } = object.facts.interval;
    let mut near = volumes.to_vec();
    near.retain(|it| it.facts().interval.last >= first && it.facts().interval.first <= last);
    (0..near.len()).find_map(|start| {
        let mut run = near.get(start..)?.to_vec();
        fit(&mut run, object)?;
        let digest = run.iter().map(|volume| volume.facts().digest).fold(0, u128::wrapping_add);
        (digest == object.facts.digest).then_some(run)
    })
}

/// The local volumes that have any of an object's steps, and their bytes.
fn local_run(replica: &Replica, object: &Object) -> (Vec<Arc<Volume>>, u64) {
    let mut run = replica.shard.checkpoints.cold().volumes().to_vec();
    run.retain(|it| !it.is_archived() && it.facts().interval.first <= object.facts.interval.last);
    let bytes = run.iter().map(|it| it.facts().len).sum();
    (run, bytes)
}

/// The volumes of the object that follows step `after`, and their bytes. There are none while that
/// step lies inside a volume, which dropping the earlier object splits.
fn next_run(due: &[&Arc<Volume>], after: Option<u64>) -> (Vec<Arc<Volume>>, u64) {
    let (mut run, mut bytes) = (Vec::new(), 0_u64);
    for volume in due.iter().skip_while(|it| Some(it.facts().interval.last.0) <= after) {
        let with_it = bytes.saturating_add(volume.facts().len);
        if Some(volume.facts().interval.first.0) <= after
            || (bytes > 0 && with_it > OBJECT_BYTES_MAX)
        {
            break;
        }
        run.push(Arc::clone(volume));
        bytes = with_it;
    }
    (run, bytes)
}
