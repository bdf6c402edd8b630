//! Checkpoints: the ledger written to disk while it goes on, and the log let go behind it.
//!
//! A checkpoint is what openraft calls a snapshot: one mechanism, not two. Its image is taken by the state machine's
//! task, in the order of the log; its history is [spilled](crate::spill) and its pages are written elsewhere; when `CURRENT` names
//! them, the log may go up to the older of the two checkpoints that are kept.
//!
//! [`Keeper`] decides when: the shards of a node take turns, each when enough log has gathered since its last one.

use std::io;
use std::panic::resume_unwind;
use std::path::Path;
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use ledger::{
    AccountId, Books, ColdName, ColdValue, Image, ImagePage, LEVEL_MAX, Ledger, Plant, Restore,
    made_at, posting_filter,
};
use openraft::async_runtime::WatchReceiver;
use openraft::storage::RaftSnapshotBuilder;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, Semaphore, watch};
use xxhash_rust::xxh3::xxh3_64;

use crate::codec;
use crate::log_store::LogStore;
use crate::machine::{Machine, Shard};
use crate::raft::{Group, LogId, Raft, Snapshot, SnapshotMeta, StoredMembership};
use crate::runtime;
use crate::snapshot::Source;
use crate::space::Room;
use crate::spill;
use crate::state::Writing;
use storage::store::{
    Checkpoint, Checkpoints, FilterItem, LogIndex, MadeMs, Opened, Page, Parts, Published, Sought,
    StoreError, Summary,
};

/// When a shard's next checkpoint is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CheckpointOptions {
    /// Bytes of batches since the last one, at the least. 256 MiB: half a second of writing for some seconds of replay.
    pub log_bytes_min: u64,
    /// And at the least so many times the last image: a large shard is not rewritten for every few transfers.
    pub image_factor: u64,
    /// But no more than this, or half of the image where that is more: whoever starts again applies them once more, a hundred megabytes in
    /// three seconds.
    pub replay_bytes_max: u64,
    /// In any case when the shard's oldest entry keeps so many bytes of the node's log from being removed.
    pub log_held_bytes_max: u64,
    /// So many bytes of batches since the last image, and twice what makes the next one due, are all that a restart is given: then
    /// the leader takes nothing more until it is written.
    pub gathered_bytes_max: u64,
    /// Before that, history is spilled after so many bytes of batches. 32 MiB: memory has three to five times as many.
    pub spill_bytes: u64,
    /// With so many the spill is late, and nothing more is applied until the one before is written: memory has the history of twice as
    /// many at the most. 40 MiB, and no less than [`Self::spill_bytes`].
    pub spill_bytes_max: u64,
    /// How often this is looked at.
    pub look_every: Duration,
}

impl Default for CheckpointOptions {
    fn default() -> Self {
        Self {
            log_bytes_min: 256 << 20,
            image_factor: 2,
            replay_bytes_max: 320 << 20,
            log_held_bytes_max: 1 << 30,
            gathered_bytes_max: 1 << 30,
            spill_bytes: 32 << 20,
            spill_bytes_max: 40 << 20,
            look_every: Duration::from_millis(250),
        }
    }
}

/// What is kept beside a checkpoint: where its ledger stands in Raft's terms.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Meta {
    pub(crate) last_log_id: Option<LogId>,
    pub(crate) last_membership: StoredMembership,
}

impl Meta {
    pub(crate) fn decode(bytes: &[u8]) -> io::Result<Self> {
        Ok(codec::decode(bytes)?)
    }
}

/// The newest checkpoint, as far as anybody asks who must not wait for the disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Mark {
    /// The last entry that it covers.
    pub(crate) index: u64,
    /// Bytes of its image.
    pub(crate) image_bytes: u64,
    /// The log may go up to here, this entry included.
    pub(crate) purge_upto: Option<u64>,
    pub(crate) meta: Meta,
}

impl Mark {
    pub(crate) fn of(checkpoint: &Checkpoint, purge_upto: Option<LogIndex>) -> io::Result<Self> {
        Ok(Self {
            index: checkpoint.log_index.0,
            image_bytes: checkpoint.pages.stream_len,
            purge_upto: purge_upto.map(|upto| upto.0),
            meta: Meta::decode(&checkpoint.meta)?,
        })
    }

    /// As openraft sees it.
    pub(crate) fn into_snapshot(self, shard: &Shard) -> Snapshot {
        let snapshot = Source::Here(Arc::clone(&shard.checkpoints));
        Snapshot { meta: self.meta.into(), snapshot }
    }
}

impl From<Meta> for SnapshotMeta {
    fn from(meta: Meta) -> Self {
        Self { last_log_id: meta.last_log_id, last_membership: meta.last_membership }
    }
}

/// Bytes on disk for a byte of a request, about: a transfer leaves one, what ends a hold more.
const DISK_BYTES_PER_REQUEST_BYTE: u64 = 2;

/// Bytes on disk for a byte of an image, about: 1.54 were measured.
const DISK_BYTES_PER_IMAGE_BYTE: u64 = 2;

/// What a checkpoint of next to nothing takes on disk: a store's file has half a mebibyte at the least.
const DISK_BYTES_MIN: u64 = 1 << 20;

/// Every so many looks it is said again that a checkpoint lacks room: once a minute.
const SAY_AGAIN_AFTER: u32 = 240;

/// Pages that are read before they are taken in: a dozen megabytes.
const PAGES_AHEAD: usize = 64;

/// What a filter knows a record by. All postings and events of an account share an item, so that a statement skips volumes.
/// So do all children of a parent.
pub(crate) fn filter_of(key: &[u8], value: &[u8]) -> Option<Sought> {
    let history = key.strip_prefix(b"p").or_else(|| key.strip_prefix(b"e"));
    let account = history.and_then(|rest| rest.first_chunk::<16>());
    let mut sought = match account {
        Some(account) => of_account(AccountId::from_u128(u128::from_be_bytes(*account))),
        None => by_name(ledger::parent_key(key).unwrap_or(key)),
    };
    if Plant::SkewedKeys.is_on() && sought.made.is_some() {
        sought.made = executed_at(key, value);
    }
    Some(sought)
}

/// What a record is known by that is looked for by its whole name.
fn by_name(key: &[u8]) -> Sought {
    Sought { item: FilterItem(xxh3_64(key)), made: made_at(key).map(|made| MadeMs(made.0)) }
}

/// When a key was used, and not when it was made.
fn executed_at(key: &[u8], value: &[u8]) -> Option<MadeMs> {
    match ColdValue::read(&ColdName::parse(key).ok()?, value).ok()? {
        ColdValue::Outcome(kept) => Some(MadeMs(kept.at.0)),
        ColdValue::Hold(_)
        | ColdValue::Reversal(_)
        | ColdValue::Legs(..)
        | ColdValue::Posting(_)
        | ColdValue::Incoming(_)
        | ColdValue::Order(_)
        | ColdValue::Child(_)
        | ColdValue::Event(_) => None,
    }
}

/// What a filter knows all postings and events of an account by.
pub(crate) fn of_account(account: AccountId) -> Sought {
    Sought { item: FilterItem(posting_filter(account)), made: None }
}

/// The same, by a record's name.
pub(crate) fn filter_of_name(name: &ColdName) -> Sought {
    match name {
        ColdName::Posting(posting) => of_account(posting.account),
        ColdName::Event(event) => of_account(event.account),
        ColdName::Child(parent, _) => by_name(&ColdName::Newest(*parent).key()),
        ColdName::Outcome(_)
        | ColdName::Newest(_)
        | ColdName::Hold(_)
        | ColdName::Reversal(_)
        | ColdName::Legs(_)
        | ColdName::Incoming(_)
        | ColdName::Order(_) => by_name(&name.key()),
    }
}

/// Opens a shard's directory, and makes a ledger of the newest checkpoint that is whole.
pub(crate) fn open(
    dir: &Path,
    parts: Parts,
    books: Books,
) -> Result<(Checkpoints, Opened<Ledger>), StoreError> {
    Checkpoints::open(dir, parts, |checkpoint, pages| read(books, checkpoint, pages))
}

/// Makes a ledger of a checkpoint's pages, and checks that it is the one that was written.
///
/// What a newer release wrote is not looked at: read wrongly, it would pass for damaged.
pub(crate) fn read(
    books: Books,
    checkpoint: &Checkpoint,
    pages: impl IntoIterator<Item = Result<Page, StoreError>>,
) -> Result<Ledger, StoreError> {
    if checkpoint.level > LEVEL_MAX {
        return Err(StoreError::Newer { level: checkpoint.level, level_max: LEVEL_MAX });
    }
    let ledger = take_in(Restore::with_room(books, checkpoint.records), pages)?;
    if ledger.digest() != checkpoint.digest {
        return Err(StoreError::Refused { what: "the ledger's digest is not the checkpoint's" });
    }
    Ok(ledger)
}

/// While one thread reads pages, another one puts what they have where it is found again: both take about as long.
fn take_in(
    mut restore: Restore,
    pages: impl IntoIterator<Item = Result<Page, StoreError>>,
) -> Result<Ledger, StoreError> {
    thread::scope(|scope| {
        let (sender, read) = mpsc::sync_channel::<ImagePage>(PAGES_AHEAD);
        let taking = scope.spawn(move || {
            read.into_iter().try_for_each(|page| restore.take(page))?;
            restore.finish()
        });
        for page in pages {
            let (name, value) = page?;
            let page = ImagePage::read(&name, &value).map_err(|error| refused(&error))?;
            if sender.send(page).is_err() {
                // The other one has found something wrong, and says what.
                break;
            }
        }
        drop(sender);
        let taken = taking.join().unwrap_or_else(|panic| resume_unwind(panic));
        taken.map_err(|error| refused(&error))
    })
}

fn refused(error: &ledger::Corrupt) -> StoreError {
    tracing::error!(%error, "a checkpoint's image");
    StoreError::Refused { what: "a page of the image is corrupt" }
}

/// Writes one image; what openraft calls a snapshot builder.
#[derive(Debug)]
pub(crate) struct Builder {
    shard: Shard,
    meta: Meta,
    frozen: Option<(Image, Writing)>,
}

impl Builder {
    /// Takes the image. Called by the state machine's task, between two batches.
    pub(crate) async fn new(shard: Shard, meta: Meta) -> Self {
        let frozen = Some(shard.state.freeze().await);
        Self { shard, meta, frozen }
    }
}

impl RaftSnapshotBuilder<Group> for Builder {
    type SnapshotData = Source;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let Some((image, writing)) = self.frozen.take() else {
            return Err(io::Error::other("an image is written once"));
        };
        let (shard, meta) = (self.shard.clone(), self.meta.clone());
        let (checkpoints, state) = (Arc::clone(&shard.checkpoints), Arc::clone(&shard.state));
        let begun = Instant::now();
        let work = move || write(&checkpoints, image, &meta, || state.is_written(writing));
        let written = shard.offload.run(work).await;
        let made = written.map(|published| Mark::of(&published.checkpoint, published.purge_upto));
        let mark = match made {
            Ok(mark) => {
                let mark = mark?;
                shard.meter.checkpoint(shard.number, begun.elapsed());
                let took = begun.elapsed();
                tracing::info!(shard = shard.number, index = mark.index, ?took, "checkpoint");
                shard.state.set_mark(mark.clone());
                Some(mark)
            }
            // A snapshot came in between: it is the newer checkpoint, which the store knows before the state does.
            Err(StoreError::Superseded) => {
                let newest = shard.checkpoints.newest();
                newest
                    .map(|newest| Mark::of(&newest, shard.checkpoints.purge_upto()))
                    .transpose()?
            }
            Err(error) => return Err(shard.store_failed(error)),
        };
        shard.state.images_written.send_modify(|count| *count = count.saturating_add(1));
        let mark = mark.ok_or_else(|| io::Error::other("no checkpoint is named"))?;
        Ok(mark.into_snapshot(&shard))
    }
}

/// Writes an image's history, says so, writes its pages, and names both. Blocks.
pub(crate) fn write(
    checkpoints: &Checkpoints,
    mut image: Image,
    meta: &Meta,
    is_spilled: impl FnOnce(),
) -> Result<Published, StoreError> {
    let log_index = LogIndex(meta.last_log_id.map_or(0, |last| last.index));
    spill::write(checkpoints, image.take_history(), log_index, None)?;
    is_spilled();
    let mut writer = checkpoints.begin()?;
    for (name, value) in image.take_pages() {
        writer.page(name, value)?;
    }
    writer.finish(Summary {
        log_index,
        meta: codec::encode(meta).into(),
        records: image.records(),
        digest: image.digest(),
        level: image.level(),
    })
}

/// What a checkpoint takes on the disk, about, after the newest one and with the history of so many bytes of batches.
pub(crate) fn bytes_of(newest: Option<&Mark>, since: u64) -> u64 {
    let image = newest.map_or(0, |mark| mark.image_bytes);
    DISK_BYTES_MIN
        .saturating_add(image.saturating_mul(DISK_BYTES_PER_IMAGE_BYTE))
        .saturating_add(since.saturating_mul(DISK_BYTES_PER_REQUEST_BYTE))
}

/// Decides when a shard's checkpoint is due, and tidies up after it.
pub(crate) struct Keeper {
    pub(crate) shard: Shard,
    pub(crate) raft: Raft,
    pub(crate) log: LogStore,
    pub(crate) options: CheckpointOptions,
    /// One permit a node: its shards take turns.
    pub(crate) turns: Arc<Semaphore>,
    pub(crate) room: Room,
    /// Who looks for volumes to merge is told of each checkpoint, and when no more will come.
    pub(crate) merges: Notify,
}

impl Keeper {
    /// Looks every now and then whether a checkpoint is due, until the node stops.
    pub(crate) async fn run(self: Arc<Self>, stop: watch::Receiver<bool>) {
        self.look(stop).await;
        self.merges.notify_one();
    }

    async fn look(&self, mut stop: watch::Receiver<bool>) {
        let mut looks_without_room = 0_u32;
        loop {
            tokio::select! {
                biased;
                _ = stop.changed() => return,
                () = runtime::sleep(self.options.look_every) => {}
            }
            if *stop.borrow() || self.shard.stop.is_stopped() {
                return;
            }
            let failed = if self.is_due() { self.checkpoint().await.err() } else { None };
            let is_said = looks_without_room.is_multiple_of(SAY_AGAIN_AFTER);
            let lacks_room =
                failed.as_ref().is_some_and(|error| error.kind() == io::ErrorKind::StorageFull);
            looks_without_room = if lacks_room { looks_without_room.wrapping_add(1) } else { 0 };
            self.shard.state.set_lacks_room(lacks_room);
            if let Some(error) = failed.filter(|_| is_said || !lacks_room) {
                tracing::warn!(shard = self.shard.number, %error, "no checkpoint");
            }
        }
    }

    /// How many bytes of batches make the next checkpoint due.
    fn enough(&self, mark: Option<&Mark>) -> u64 {
        let image_bytes = mark.map_or(0, |mark| mark.image_bytes);
        let by_image = image_bytes.saturating_mul(self.options.image_factor);
        let most = self.options.replay_bytes_max.max(image_bytes / 2);
        by_image.min(most).max(self.options.log_bytes_min)
    }

    /// Whether so much has gathered since the last image that nothing more must be taken.
    pub(crate) fn is_behind(&self) -> bool {
        let state = &self.shard.state;
        let gathered = state.bytes_since_image();
        gathered >= self.options.gathered_bytes_max
            && gathered >= self.enough(state.mark().as_ref()).saturating_mul(2)
    }

    fn is_due(&self) -> bool {
        let state = &self.shard.state;
        let mark = state.mark();
        let enough = self.enough(mark.as_ref());
        // The first comes early, on each replica by another part, so that they do not all write at once.
        let enough = if mark.is_some() { enough } else { self.part_of(enough) };
        // A shard that rests still holds the segments that others have filled since.
        let holds_too_much = self.log.bytes_held() >= self.options.log_held_bytes_max;
        let purge_upto = mark.and_then(|mark| mark.purge_upto);
        let could_let_go = purge_upto < Some(state.applied_index());
        state.bytes_since_image() >= enough || (holds_too_much && could_let_go)
    }

    /// A part of so many bytes: the first of three replicas' a third, the last one's all of it.
    fn part_of(&self, bytes: u64) -> u64 {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let voters: Vec<u64> = metrics.membership_config.membership().voter_ids().collect();
        let before = voters.iter().filter(|voter| **voter < metrics.id).count() as u64;
        let parts = (voters.len() as u64).max(1);
        bytes
            .checked_div(parts)
            .unwrap_or(bytes)
            .saturating_mul(before.saturating_add(1).min(parts))
    }

    /// What the next checkpoint takes on the disk, about. The older ones go only when it is there.
    pub(crate) fn bytes_needed(&self) -> u64 {
        let state = &self.shard.state;
        bytes_of(state.mark().as_ref(), state.bytes_since_history())
    }

    /// What it will take when it falls due, about.
    pub(crate) fn bytes_when_due(&self) -> u64 {
        let mark = self.shard.state.mark();
        bytes_of(mark.as_ref(), self.enough(mark.as_ref()))
    }

    /// Makes a checkpoint now, and returns the log index that it covers.
    ///
    /// # Errors
    /// `StorageFull` when the disk has no room for it: then none is begun. Others when the shard stops.
    pub(crate) async fn checkpoint(&self) -> io::Result<u64> {
        let turn = self.turns.acquire().await.map_err(io::Error::other)?;
        let bytes = self.bytes_needed();
        if !self.room.fits(bytes).await {
            let why = format!("the disk has no room for the {bytes} bytes that it takes, about");
            return Err(io::Error::new(io::ErrorKind::StorageFull, why));
        }
        self.shard.state.make_way_for_image().await;
        let mut written = self.shard.state.images_written.subscribe();
        let mut running = self.raft.server_metrics();
        self.raft.trigger().snapshot().await.map_err(io::Error::other)?;
        loop {
            tokio::select! {
                biased;
                _ = written.changed() => break,
                // What else the group does is of no interest, but it must not end meanwhile.
                changed = running.changed() => changed.map_err(io::Error::other)?,
            }
        }
        drop(turn);
        let evicted = self.raft.with_state_machine(|machine: &mut Machine| {
            machine.evict();
            Box::pin(std::future::ready(()))
        });
        evicted.await.map_err(io::Error::other)?;
        let mark = self.shard.state.mark().ok_or_else(|| io::Error::other("no checkpoint"))?;
        if let Some(up_to) = mark.purge_upto {
            self.raft.trigger().purge_log(up_to).await.map_err(io::Error::other)?;
        }
        self.merges.notify_one();
        Ok(mark.index)
    }
}

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests;
