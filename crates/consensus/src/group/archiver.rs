//! Moves a group's old history into the archive, beside apply.
//!
//! 1. The leader merges the volumes that are due into an object, uploads it and reads it back.
//! 2. It proposes an [`ArchivedRange`]. From that step on, apply needs no record in the object.
//! 3. Each replica takes a checkpoint after that step, downloads the object, and drops the records
//!    that it has compared with it.
//! 4. Its next checkpoint frees the old files.
//!
//! Every step is derived from the ledger and the volumes, so any of them can be cut short. At worst
//! the archive keeps an object that no log names.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ledger::archive::ArchivedRange;
use ledger::{Ledger, Time};
use storage::store::{Checkpoints, LogIndex, Object, Pace, StoreError, Volume};
use tokio::sync::Semaphore;

use crate::config::ArchiveOptions;
use crate::failpoint::Operation;
use crate::group::Group;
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
struct Failed;

pub(crate) struct Archiver {
    group: Arc<Group>,
    options: ArchiveOptions,
    /// One permit per node.
    turns: Arc<Semaphore>,
    /// Each shard's last upload. It is proposed until the log has it, or another in its place.
    uploaded: BTreeMap<u16, ArchivedRange>,
}

impl Archiver {
    pub(crate) fn new(group: &Arc<Group>, options: ArchiveOptions, turns: Arc<Semaphore>) -> Self {
        Self { group: Arc::clone(group), options, turns, uploaded: BTreeMap::new() }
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
        if let Some(range) = self.uploaded.get(&replica.shard()).filter(|it| it.after == after) {
            replica.offer_range(range.clone());
            return Ok(Progress::Idle);
        }
        let (run, bytes) = next_run(&due, after);
        let later = due.iter().filter(|it| Some(it.facts().interval.first.0) > after);
        let later = Vec::from_iter(later.map(|it| Arc::clone(it)));
        if run.is_empty() || !replica.has_archivable(later).await.map_err(|_| Failed)? {
            return Ok(Progress::Idle);
        }
        let folder = format!("shard-{:02}", replica.shard());
        let upload = move |checkpoints: &Checkpoints, pace: &mut Pace<'_>| {
            checkpoints.upload(&run, &folder, last.as_ref(), pace)
        };
        let object = self.work(replica, bytes, upload).await?;
        Operation::ArchiveChecked.reached();
        let (last, until) = (object.facts.interval.last.0, Time(object.facts.interval.last_ms.0));
        let range = ArchivedRange { after, last, until, object: object.encode() };
        replica.offer_range(range.clone());
        self.uploaded.insert(replica.shard(), range);
        Ok(Progress::Advanced)
    }

    async fn drop_next(&self, replica: &Replica) -> Result<Progress, Failed> {
        let checkpoints = Arc::clone(&replica.shard.checkpoints);
        let next = replica.next_to_drop().await.map_err(|_| Failed)?;
        // The store's lock may be held during a sync.
        let ask = move || (checkpoints.newest(), checkpoints.holds_archived_files());
        let (newest, holds_files) = replica.shard.offload.run(ask).await;
        let Some((step, object)) = next else {
            return Ok(if holds_files { Progress::NeedsCheckpoint } else { Progress::Idle });
        };
        Operation::ArchiveLogged.reached();
        if newest.is_none_or(|newest| newest.log_index.0 < step) {
            return Ok(Progress::NeedsCheckpoint);
        }
        let Object { name, facts } = object.clone();
        let drop = move |checkpoints: &Checkpoints, pace: &mut Pace<'_>| {
            checkpoints.drop_archived(&object, LogIndex(step), spill::repack, pace)
        };
        let volumes = replica.shard.checkpoints.cold().volumes();
        let own = volumes.iter().filter(|it| !it.is_archived()).map(|it| it.facts());
        let bytes =
            own.filter(|it| it.interval.first <= facts.interval.last).map(|it| it.len).sum();
        match self.work(replica, bytes, drop).await {
            // The old files may be what takes the room.
            Err(Failed) if holds_files => return Ok(Progress::NeedsCheckpoint),
            dropped => dropped?,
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

    /// Runs blocking work on an object of about `bytes`, in the node's turn.
    async fn work<T: Send + 'static>(
        &self,
        replica: &Replica,
        bytes: u64,
        work: impl FnOnce(&Checkpoints, &mut Pace<'_>) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, Failed> {
        let _turn = self.turns.acquire().await.map_err(|_| Failed)?;
        let (room, bytes) = (&self.group.keeper.room, bytes.saturating_mul(2));
        if *self.group.ends.borrow() {
            return Err(Failed);
        }
        if !room.fits_beside(bytes).await {
            replica.archive_failed(format!("archiving needs {bytes} bytes of free disk"), None);
            return Err(Failed);
        }
        let (checkpoints, offload) =
            (Arc::clone(&replica.shard.checkpoints), replica.shard.offload);
        let (ends, has_room) = (self.group.ends.subscribe(), room.has_room.clone());
        let paced = move || {
            let mut begun = std::time::Instant::now();
            work(&checkpoints, &mut |_bytes| {
                offload.rest(begun.elapsed().min(REST_MAX));
                begun = std::time::Instant::now();
                !*ends.borrow() && *has_room.borrow()
            })
        };
        offload.run_detached(paced).await.map_err(|error| {
            use StoreError::{Busy, GivenUp, Superseded};
            if !matches!(error, Busy { .. } | GivenUp | Superseded) {
                replica.failed(error);
            }
            Failed
        })
    }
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
