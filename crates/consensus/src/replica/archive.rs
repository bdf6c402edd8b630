//! What a shard has in the archive: its ranges, its status, and the originals of reversals.

use std::io;
use std::sync::{Arc, MutexGuard, PoisonError};

use ledger::archive::{ARCHIVABLE, ArchivedRange, Original, OriginalLookup};
use ledger::{
    AccountId, AuditEntry, Child, ChildScan, Direction, Key, Ledger, Request, Sequence, Time,
    TransferId,
};
use storage::store::{Depth, Finding, Object, StoreError, Volume, at_once};
use xxhash_rust::xxh3::xxh3_128;

use crate::group::reads::ReadError;
use crate::replica::Replica;
use crate::shard::Archiving;

/// An error that repeats is logged this often, and is in the status for twice as long.
const ERROR_LOGGED_EVERY_MS: u64 = 60_000;

const RANGES_AT_ONCE: u16 = 256;

/// Where a replica's history is.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HistoryStatus {
    /// The volumes and the key index.
    pub local_bytes: u64,
    /// The objects whose records this replica has dropped.
    pub archived_bytes: u64,
    pub archived_until: Option<Time>,
    /// For how long its oldest local history has been due. `None` without an archive.
    pub lag_ms: Option<u64>,
    /// The failures of the archive since the shard was opened, and those that last or are recent.
    pub errors: u64,
    pub error: Option<String>,
}

/// Why an object was not given up.
#[derive(Debug, thiserror::Error)]
pub enum GiveUpError {
    #[error("this replica does not read that object")]
    Unknown,
    #[error("the archive has that object, or a copy of it")]
    NotLost,
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl Replica {
    #[must_use]
    pub fn history_status(&self) -> HistoryStatus {
        let (cold, now) = (self.shard.checkpoints.cold(), self.with_ledger(Ledger::now));
        let volumes = cold.volumes();
        let (archived, local) = volumes.split_at(volumes.partition_point(|it| it.is_archived()));
        let leads = self.group.leadership.borrow().leads;
        let Archiving { has_object_to_drop, bare_until, .. } = *self.archiving();
        // A follower's volumes end at other times than the leader's, which decide what is due.
        let oldest = local
            .iter()
            .map(|it| it.facts())
            .find(|it| has_object_to_drop || (leads && Some(it.interval.last.0) > bare_until));
        let lag_ms =
            self.group.archive.as_ref().map(|archive| {
                oldest.map_or(0, |oldest| now.0.saturating_sub(archive.due(oldest).0))
            });
        let recently = self.clock().reading().uptime_ms.saturating_sub(2 * ERROR_LOGGED_EVERY_MS);
        let archiving = self.archiving();
        let recent = archiving.error.clone().filter(|(_, at)| *at >= recently).map(|(why, _)| why);
        let error = match (recent, archiving.fault.clone()) {
            (Some(recent), Some(fault)) if !fault.starts_with(&recent) => {
                Some(format!("{fault}; {recent}"))
            }
            (recent, fault) => fault.or(recent),
        };
        HistoryStatus {
            local_bytes: cold.bytes(),
            archived_bytes: archived.iter().filter_map(|it| it.object()).map(|(_, len)| len).sum(),
            archived_until: archived.last().map(|last| Time(last.facts().interval.last_ms.0)),
            lag_ms,
            errors: archiving.errors,
            error,
        }
    }

    /// What the last read of the archive that failed says to its caller.
    #[must_use]
    pub fn archive_error(&self) -> String {
        self.archiving().error.clone().map(|(why, _)| why).unwrap_or_default()
    }

    /// Whether any read on this node is waiting for the archive.
    #[must_use]
    pub fn is_archive_awaited(&self) -> bool {
        self.group.archive.as_ref().is_some_and(|archive| archive.store.is_awaited())
    }

    /// The objects whose records this replica has dropped, oldest first.
    #[must_use]
    pub fn dropped_objects(&self) -> Vec<Object> {
        let volumes = self.shard.checkpoints.cold().volumes();
        volumes.iter().map_while(|volume| volume.archived_object()).collect()
    }

    /// The end of the given-up history that has a step, if any does. Nothing is left to read up to there.
    #[must_use]
    pub fn end_of_given_up(&self, step: u64) -> Option<Sequence> {
        let (volumes, archiving) = (self.shard.checkpoints.cold().volumes(), self.archiving());
        let later = volumes.iter().skip_while(|volume| volume.facts().interval.last.0 < step);
        let is_given_up = |(name, _): (&str, u64)| archiving.given_up.contains(name);
        let last = later.take_while(|volume| volume.object().is_some_and(is_given_up)).last()?;
        Some(super::children::end_of(last))
    }

    /// Reads all of an object that is to be given up. `None` if it has been given up before.
    ///
    /// # Errors
    /// Unless the object is this replica's, and the node's own archive has lost it.
    pub async fn lost_object(&self, name: &str) -> Result<Option<Object>, GiveUpError> {
        let object = self.dropped_objects().into_iter().find(|object| object.name == name);
        let object = object.ok_or(GiveUpError::Unknown)?;
        let checkpoints = Arc::clone(&self.shard.checkpoints);
        let inspect = move || {
            checkpoints.tiers().check_binding(&object)?;
            match checkpoints.tiers().inspect(&object, Depth::Whole, &mut at_once)? {
                Finding::Sound | Finding::Copied(_) => Err(GiveUpError::NotLost),
                Finding::GivenUp(_) => Ok(None),
                Finding::Lost(_) => Ok(Some(object)),
            }
        };
        self.shard.offload.run_detached(inspect).await
    }

    /// Notes in the archive that a [lost object](Self::lost_object) is given up.
    ///
    /// # Errors
    /// When the note cannot be written.
    pub async fn give_up(&self, object: Object, note: String) -> Result<(), GiveUpError> {
        let checkpoints = Arc::clone(&self.shard.checkpoints);
        let write = move || checkpoints.tiers().give_up(&object, &note);
        Ok(self.shard.offload.run_detached(write).await?)
    }

    /// Looks for a reversal's original in memory, on disk and in the archive.
    ///
    /// # Errors
    /// When the archive does not give it, or a volume cannot be read; the latter stops the node.
    pub async fn original(
        &self,
        credit: AccountId,
        transfer: TransferId,
    ) -> Result<OriginalLookup, ReadError> {
        if let recent @ Some(_) = self.with_ledger(|ledger| ledger.recent_original(transfer)) {
            return Ok(OriginalLookup(recent));
        }
        let found = self.look_up(Original::names(self.shard(), credit, transfer)).await?;
        Ok(OriginalLookup(found.first().and_then(|(_, value)| Original::of(value))))
    }

    /// The request that records the archiver's last upload, if one waits to be proposed.
    #[must_use]
    pub fn take_archive_request(&self) -> Option<Request> {
        let range = self.archiving().to_propose.take()?;
        let key = Key::from_digest(xxh3_128(&range.object).to_be_bytes());
        Some(AuditEntry::Archived(range).request(key))
    }

    /// Whether archiving some volumes would free anything. If not, they wait for later ones, or a
    /// quiet shard would archive the entry of each object in another.
    pub(crate) async fn has_archivable(
        &self,
        mut volumes: Vec<Arc<Volume>>,
    ) -> Result<bool, ReadError> {
        let known = self.archiving().bare_until;
        volumes.retain(|volume| Some(volume.facts().interval.last.0) > known);
        for volume in volumes {
            let last = volume.facts().interval.last.0;
            let first = move |prefix: &&[u8]| {
                volume.range(prefix, &[prefix, &[u8::MAX; 64][..]].concat()).next()
            };
            let found = self.shard.offload.run(|| ARCHIVABLE.iter().find_map(first)).await;
            if found.transpose().map_err(|error| self.failed(error))?.is_some() {
                return Ok(true);
            }
            self.archiving().bare_until = Some(last);
        }
        Ok(false)
    }

    pub(crate) fn offer_range(&self, range: ArchivedRange) {
        self.archiving().to_propose = Some(range);
    }

    /// The last object that the log names.
    pub(crate) async fn last_archived(&self) -> Result<Option<Object>, ReadError> {
        let found = self.children(&[ChildScan::newest(ArchivedRange::PARENT)]).await?.concat();
        found.first().map(|child| self.object_of(child)).transpose()
    }

    /// The first object whose records this replica has not dropped, and the step that logged it.
    pub(crate) async fn next_to_drop(&self) -> Result<Option<(u64, Object)>, ReadError> {
        let volumes = self.shard.checkpoints.cold().volumes();
        let dropped = volumes.iter().rfind(|it| it.is_archived()).map(|it| it.facts().interval);
        let is_next = |it: &Object| dropped.is_none_or(|done| done.last < it.facts.interval.last);
        let has_next = self.last_archived().await?.as_ref().is_some_and(is_next);
        self.archiving().has_object_to_drop = has_next;
        if !has_next {
            return Ok(None);
        }
        self.logged_through(dropped.map_or(0, |done| done.last.0.saturating_add(1))).await
    }

    /// The first logged object that reaches a step which is still local, and the step that logged it.
    pub(crate) async fn logged_through(
        &self,
        step: u64,
    ) -> Result<Option<(u64, Object)>, ReadError> {
        let mut scan =
            ChildScan::new(ArchivedRange::PARENT, Direction::OldestFirst, RANGES_AT_ONCE);
        scan.after = Sequence::start_of(self.archive_end().map_or(Time(0), |(_, until)| until));
        loop {
            let page = self.children(&[scan]).await?.concat();
            for child in &page {
                let object = self.object_of(child)?;
                if object.facts.interval.last.0 >= step {
                    return Ok(Some((child.sequence.index, object)));
                }
            }
            let Some(last) = page.last() else { return Ok(None) };
            scan.after = last.sequence;
        }
    }

    /// The last step whose records this replica has dropped, and its time.
    pub(crate) fn archive_end(&self) -> Option<(u64, Time)> {
        let volumes = self.shard.checkpoints.cold().volumes();
        let last = volumes.iter().rfind(|it| it.is_archived())?.facts().interval;
        Some((last.last.0, Time(last.last_ms.0)))
    }

    fn object_of(&self, child: &Child) -> Result<Object, ReadError> {
        let range = ArchivedRange::read(&child.value).map_err(|error| self.corrupt(error))?;
        Object::decode(&range.object).map_err(|error| self.failed(error))
    }

    /// Reports an error of the archive.
    pub(super) fn read_failed(&self, error: &StoreError, cause: Option<&io::Error>) -> ReadError {
        if error.is_archive_slow() {
            return ReadError::ArchiveSlow;
        }
        let lost = error.lost_object();
        self.archiving().suspects.extend(lost.map(str::to_owned));
        let is_given_up = lost.is_some_and(|name| self.archiving().given_up.contains(name));
        let text = if is_given_up {
            format!("{error} and was given up; unless it is put back, ask for other days")
        } else {
            error.to_string()
        };
        self.archive_failed(text, cause);
        ReadError::Archive
    }

    pub(crate) fn is_suspect(&self, object: &str) -> bool {
        self.archiving().suspects.contains(object)
    }

    pub(crate) fn take_suspect(&self, object: &str) -> bool {
        self.archiving().suspects.remove(object)
    }

    pub(crate) fn set_given_up(&self, object: &str, is_given_up: bool) {
        let given_up = &mut self.archiving().given_up;
        if is_given_up {
            given_up.insert(object.to_owned());
        } else {
            given_up.remove(object);
        }
    }

    /// A fault counts as an error each time, so that the alert lasts as long as it does.
    pub(crate) fn set_archive_fault(&self, fault: Option<String>) {
        let mut archiving = self.archiving();
        archiving.errors = archiving.errors.saturating_add(fault.is_some().into());
        match &fault {
            _ if fault == archiving.fault => {}
            Some(fault) => tracing::warn!(shard = self.shard(), "{fault}"),
            None => archiving.error = None,
        }
        archiving.fault = fault;
    }

    pub(crate) fn archive_recovered(&self) {
        self.archiving().error = None;
    }

    pub(crate) fn archive_failed(&self, error: String, cause: Option<&io::Error>) {
        let (now_ms, mut archiving) = (self.clock().reading().uptime_ms, self.archiving());
        archiving.errors = archiving.errors.saturating_add(1);
        let is_logged = |(last, at): &(String, u64)| {
            *last == error && now_ms < at.saturating_add(ERROR_LOGGED_EVERY_MS)
        };
        if !archiving.error.as_ref().is_some_and(is_logged) {
            let cause = cause.map(tracing::field::display);
            tracing::warn!(shard = self.shard(), cause, "{error}");
            archiving.error = Some((error, now_ms));
        }
    }

    pub(crate) fn archiving(&self) -> MutexGuard<'_, Archiving> {
        self.shard.archiving.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
