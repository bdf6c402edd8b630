//! Queries of one shard, over its ledger in memory and its volumes.
//!
//! A volume that cannot be read stops the node. An archive that cannot be read only fails the query.

mod account_postings;
mod annotations;
pub(crate) mod archive;
mod backfill;
mod children;
mod events;
mod journal;
mod orders;
mod references;
mod reports;
mod statements;
pub(crate) mod tenant_events;
mod text;
mod value_dates;

use std::sync::Arc;

use ledger::{
    AccountId, Child, ColdName, ColdValue, JournalBlock, Ledger, Posting, PostingKey, ScopedKey,
    Time, posting_range,
};
use storage::store::{Cold, StoreError, Volume};

use crate::backup::{Piece, StateImage};
use crate::clock::ClusterClock;
use crate::group::Group;
use crate::group::reads::ReadError;
use crate::shard::Shard;
use crate::shard::cold;
use crate::shard::cold::of_account;
use crate::shard::revocations::Revocations;
use crate::stop::StopReason;

/// One shard of a group on this node. A split or a merge replaces it.
pub struct Replica {
    group: Arc<Group>,
    pub(crate) shard: Shard,
}

impl std::fmt::Debug for Replica {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Replica").field("shard", &self.shard.number).finish_non_exhaustive()
    }
}

impl Group {
    /// A replica for each of the group's shards, in shard order.
    pub fn replicas(self: &Arc<Self>) -> impl Iterator<Item = Arc<Replica>> {
        self.state
            .shards
            .iter()
            .map(|shard| Arc::new(Replica { group: Arc::clone(self), shard: shard.clone() }))
    }
}

impl Replica {
    #[must_use]
    pub const fn group(&self) -> &Arc<Group> {
        &self.group
    }

    #[must_use]
    pub fn shard(&self) -> u16 {
        self.shard.number
    }

    /// Reads the ledger as it is now. The closure must be short, because the group waits for it,
    /// and must not read another shard.
    pub fn with_ledger<T>(&self, read: impl FnOnce(&Ledger) -> T) -> T {
        read(&self.shard.state.ledger())
    }

    /// Runs a read of both the ledger and the volumes. A snapshot replaces them one after the other,
    /// so the result is `None` if one was being installed at any time during the read.
    pub async fn consistent<T>(&self, read: impl Future<Output = T>) -> Option<T> {
        self.shard.state.consistent(read).await
    }

    /// Runs a computation on another thread, so that the group does not wait for it.
    pub async fn off_worker<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> T {
        self.shard.offload.run(work).await
    }

    /// Whether a key's outcome may be in a volume. `false` is certain. It reads no disk, and may be
    /// called within [`Self::with_ledger`], which keeps records from leaving memory meanwhile.
    #[must_use]
    pub fn may_be_cold(&self, scoped: &ScopedKey) -> bool {
        let cold = self.shard.checkpoints.cold();
        cold::may_have_outcome(&cold, cold.newest(), scoped)
    }

    /// Like [`Self::may_be_cold`], for any record.
    #[must_use]
    pub fn may_be_stored(&self, name: &ColdName) -> bool {
        if let ColdName::Outcome(scoped) = name
            && scoped.key.time().is_some()
        {
            return self.may_be_cold(scoped);
        }
        self.shard.checkpoints.cold().maybe(cold::filter_of_name(name))
    }

    /// Starts loading what [`Self::may_be_cold`] will read for these keys.
    pub fn prefetch_cold(&self, keys: &[ScopedKey]) {
        let sought = keys.iter().map(|key| cold::filter_of_name(&ColdName::Outcome(*key)));
        self.shard.checkpoints.cold().prefetch(sought);
    }

    /// A revocation is listed before its entry counts as applied.
    #[must_use]
    pub fn revocations(&self) -> &Revocations {
        &self.shard.state.revocations
    }

    #[must_use]
    pub fn clock(&self) -> &ClusterClock {
        &self.group.clock
    }

    /// Looks up records in the volumes. Check the ledger first, because memory is not searched.
    /// Missing records are left out.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn look_up(
        &self,
        names: Vec<ColdName>,
    ) -> Result<Vec<(ColdName, ColdValue)>, ReadError> {
        let shard = &self.shard;
        let cold = shard.checkpoints.cold();
        if !names.iter().any(|name| cold.maybe(cold::filter_of_name(name))) {
            return Ok(Vec::new());
        }
        let found =
            shard.offload.run(move || cold::look_up(&cold, names, cold::Reach::Archive)).await;
        let found = found.map_err(|error| self.failed(error))?;
        let read = |(name, value): (ColdName, Vec<u8>)| Ok((name, ColdValue::read(&name, &value)?));
        found.into_iter().map(read).collect::<Result<_, _>>().map_err(|error| self.corrupt(error))
    }

    /// An account's postings older than `before`, newest first: from memory, and then from the volumes.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn postings(
        &self,
        account: AccountId,
        before: Option<PostingKey>,
        limit: usize,
    ) -> Result<Vec<Posting>, ReadError> {
        self.postings_since(account, before, Time(0), limit).await
    }

    /// Like [`Self::postings`], but it reads no volume that ends before `since`. The page may still
    /// have older postings.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn postings_since(
        &self,
        account: AccountId,
        before: Option<PostingKey>,
        since: Time,
        limit: usize,
    ) -> Result<Vec<Posting>, ReadError> {
        let mut postings = self.with_ledger(|ledger| ledger.postings(&account, before, limit));
        let left = limit.saturating_sub(postings.len());
        if left == 0 || postings.last().is_some_and(|oldest| oldest.at < since) {
            return Ok(postings);
        }
        let (lower, past_all) = posting_range(account);
        let oldest = postings.last().map(|posting| posting.key).or(before);
        let upper = oldest.map_or(past_all, |oldest| ColdName::Posting(oldest).key());
        let shard = &self.shard;
        let cold = shard.checkpoints.cold();
        let sought = Some(of_account(account));
        let steps = self.first_step_since(since)..=oldest.map_or(u64::MAX, |oldest| oldest.index);
        let scan = move || {
            let records = cold.scan_rev_within(&lower..&upper, steps, sought, left);
            records.map(|records| references::decode_postings(&records))
        };
        let stored = shard.offload.run(scan).await.map_err(|error| self.failed(error))?;
        postings.extend(self.follow_references(stored).await?);
        Ok(postings)
    }

    /// The step after the last volume that ends before a time.
    fn first_step_since(&self, since: Time) -> u64 {
        let volumes = self.shard.checkpoints.cold().volumes();
        let intervals = volumes.iter().map(|volume| volume.facts().interval);
        let older = intervals.take_while(|interval| interval.last_ms.0 < since.0).last();
        older.map_or(0, |interval| interval.last.0.saturating_add(1))
    }

    /// The position in an account's statement before which all postings are older than `at`.
    /// Postings applied during the call are not before it.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn place_at(&self, account: AccountId, at: Time) -> Result<PostingKey, ReadError> {
        let (recent, next) =
            self.with_ledger(|ledger| (ledger.place_at(at), ledger.index().saturating_add(1)));
        let key = |(index, position)| PostingKey { account, index, position, line: 0 };
        if let Some((place, true)) = recent {
            return Ok(key(place));
        }
        let shard = &self.shard;
        let cold = shard.checkpoints.cold();
        let found = shard.offload.run(move || first_at(&cold, account, at)).await;
        let found = found.map_err(|error| self.failed(error))?;
        let found = found.map(|index| (index, 0)).or(recent.map(|(place, _)| place));
        Ok(key(found.unwrap_or((next, 0))))
    }

    /// The shard's state at a state cut. It is kept for a minute of log time, or until a later cut.
    /// A replica whose state was loaded from after the cut does not have it.
    #[must_use]
    pub fn state_image(&self, cut: u64) -> Option<Arc<StateImage>> {
        self.shard.state.state_image(cut)
    }

    /// Passes a state image to `take` in pieces, until it returns false. Blocks on the disk and on
    /// `take`.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub fn send_state(
        &self,
        image: &StateImage,
        take: impl FnMut(Piece) -> bool,
    ) -> Result<(), ReadError> {
        image.send(take).map_err(|error| self.failed(error))
    }

    pub(crate) fn failed(&self, error: StoreError) -> ReadError {
        if let StoreError::Archive { cause, .. } = &error {
            return self.read_failed(&error, cause.as_ref());
        }
        let _stopping = self.shard.store_failed(error);
        ReadError::Stopped
    }

    pub(crate) fn corrupt(&self, error: ledger::Corrupt) -> ReadError {
        self.shard.stop.stop(StopReason::Record { shard: self.shard(), error });
        ReadError::Stopped
    }
}

/// The step from which an account's postings in the volumes are at or after `at`. `None` if all are
/// older. Uses binary search in the first volume that ends at or after `at`.
fn first_at(cold: &Cold, account: AccountId, at: Time) -> Result<Option<u64>, StoreError> {
    let (_, past_all) = posting_range(account);
    let volumes = cold.volumes();
    let Some(volume) = volumes.iter().find(|volume| volume.facts().interval.last_ms.0 >= at.0)
    else {
        return Ok(None);
    };
    let interval = volume.facts().interval;
    let (mut low, mut high) = (interval.first.0, interval.last.0.saturating_add(1));
    if at.0 <= interval.first_ms.0 {
        return Ok(Some(low));
    }
    while low < high {
        let middle = low.midpoint(high);
        let from = PostingKey { account, index: middle, position: 0, line: 0 };
        let mut lines = volume.range(&ColdName::Posting(from).key(), &past_all);
        let next = match lines.next().transpose()? {
            Some((key, value)) => step_of(volume, &key, &value)?,
            None => None,
        };
        match next.filter(|(_, time)| *time < at) {
            Some((earlier, _)) => low = earlier.saturating_add(1),
            None => high = middle,
        }
    }
    Ok(Some(low))
}

/// The step and the time of a posting in a volume. A reference has its time in the journal.
fn step_of(
    volume: &Arc<Volume>,
    key: &[u8],
    value: &[u8],
) -> Result<Option<(u64, Time)>, StoreError> {
    let Some(reference) = references::posting_key(key).filter(|_| value.is_empty()) else {
        return Ok(Posting::from_cold(key, value).ok().map(|it| (it.key.index, it.at)));
    };
    let (lower, upper) = JournalBlock::scan_from((reference.index, 0), 1).key_range();
    let record = volume.range(&lower, &upper).next().transpose()?;
    let block = record
        .and_then(|(key, value)| Child::from_cold(&key, &value).and_then(JournalBlock::read).ok());
    Ok(block.map(|block| (block.index, block.at)))
}
