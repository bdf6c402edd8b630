//! What a shard has in the archive: its ranges, its status, and the originals of reversals.

use std::io;
use std::sync::{Arc, MutexGuard, PoisonError};

use ledger::archive::{ARCHIVABLE, ArchivedRange, Original, OriginalLookup};
use ledger::{
    AccountId, AuditEntry, Child, ChildScan, Direction, Key, Ledger, Request, Sequence, Time,
    TransferId,
};
use storage::store::{Object, Volume};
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
    /// The failures of the archive since the shard was opened, and the last one if it is recent.
    pub errors: u64,
    pub error: Option<String>,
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
        HistoryStatus {
            local_bytes: cold.bytes(),
            archived_bytes: archived.iter().filter_map(|it| it.object()).map(|(_, len)| len).sum(),
            archived_until: archived.last().map(|last| Time(last.facts().interval.last_ms.0)),
            lag_ms,
            errors: archiving.errors,
            error: archiving.error.clone().filter(|(_, at)| *at >= recently).map(|(why, _)| why),
        }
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
        let mut scan =
            ChildScan::new(ArchivedRange::PARENT, Direction::OldestFirst, RANGES_AT_ONCE);
        scan.after = Sequence::start_of(Time(dropped.map_or(0, |done| done.last_ms.0)));
        loop {
            let page = self.children(&[scan]).await?.concat();
            for child in &page {
                if let Some(object) = Some(self.object_of(child)?).filter(is_next) {
                    return Ok(Some((child.sequence.index, object)));
                }
            }
            let Some(last) = page.last() else { return Ok(None) };
            scan.after = last.sequence;
        }
    }

    fn object_of(&self, child: &Child) -> Result<Object, ReadError> {
        let range = ArchivedRange::read(&child.value).map_err(|error| self.corrupt(error))?;
        Object::decode(&range.object).map_err(|error| self.failed(error))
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

    fn archiving(&self) -> MutexGuard<'_, Archiving> {
        self.shard.archiving.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
