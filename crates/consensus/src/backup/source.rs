//! Serves a continuous backup from a running replica: the committed log, and occasional
//! checkpoints.
//!
//! A running group retains nothing for the backup. If its log is purged past the backup's position,
//! the backup needs a new checkpoint.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use ledger::{GroupId, Time};
use openraft::EntryPayload;
use serde::{Deserialize, Serialize};
use storage::store::{
    CHUNK_LEN_MAX, Checkpoint, FileNumber, Offer, Snapshot, StoreError, VolumeFacts,
};

use super::retention::SealedLog;
use crate::group::Group;
use crate::group::checkpoint::Meta;
use crate::group::reads::ReadError;
use crate::group::seal::Seal;
use crate::raft::log_store::LogStore;
use crate::raft::{BatchBytes, codec};
use crate::runtime;

/// The maximum size of a page's entries, unless a single entry is larger.
const PAGE_BYTES: u64 = 2 << 20;

/// A merged volume is sent again if the backup has its records in more files than this, so that a
/// restore reads few files.
const PIECES_MAX: usize = 32;

/// Opening fails while the next checkpoint is being written, and is retried for about a minute.
const OPEN_ATTEMPTS: u32 = 240;
const OPEN_PAUSE: Duration = Duration::from_millis(250);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogPage {
    /// The entries as the log stores them. `None` if the first one has been purged.
    pub entries: Option<Vec<Bytes>>,
    /// Everything that was acknowledged before `asked_at` is at or before this index.
    pub last_index: u64,
    /// Cluster time when the page was requested. `None` for a sealed group.
    pub asked_at: Option<Time>,
    /// No entry of the page has a later time.
    pub log_time: Time,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardFiles {
    /// The checkpoint. Volumes that are not sent are replaced by the backup's own.
    pub offer: Offer,
    /// Whether each volume is sent. The sent ones follow the pages, in order.
    pub is_sent: Vec<bool>,
}

/// The header that precedes a checkpoint's files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckpointHead {
    /// The last log entry that it covers.
    pub index: u64,
    /// The group's shards, in order.
    pub shards: Vec<ShardFiles>,
}

/// A checkpoint that is being sent. Its files stay on the disk until it is dropped.
pub struct OpenCheckpoint {
    head: CheckpointHead,
    files: Vec<(Snapshot, Vec<FileNumber>)>,
}

/// The maximum encoded size of a group's volume list, enough for 100,000 volumes.
const FACTS_BYTES_MAX: usize = 16 << 20;

fn encode(value: &impl Serialize) -> Vec<u8> {
    bincode::serde::encode_to_vec(value, bincode::config::standard())
        .expect("plain structs can be written to memory")
}

fn decode<T: serde::de::DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    let config = bincode::config::standard().with_limit::<FACTS_BYTES_MAX>();
    Ok(bincode::serde::decode_from_slice(bytes, config).map_err(io::Error::other)?.0)
}

/// Encodes the volumes that a backup has of each of a group's shards, for [`Group::open_checkpoint`].
#[must_use]
pub fn encode_stored(stored: &[&[VolumeFacts]]) -> Vec<u8> {
    encode(&stored)
}

impl CheckpointHead {
    /// Decodes the first piece of [`OpenCheckpoint::send`].
    pub fn decode(bytes: &[u8]) -> io::Result<Self> {
        decode(bytes)
    }
}

/// What a reader of the log needs to know of an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryKind {
    /// It holds its leader's time, so no other history has the same bytes.
    Batch,
    /// It ends the group. Each successor's log begins after the index beside it.
    Seal(Vec<(GroupId, u64)>),
    Other,
}

impl EntryKind {
    #[must_use]
    pub fn of(index: u64, body: &Bytes) -> Self {
        let payload = codec::decode_entry(index, body).map(|entry| entry.payload);
        let Ok(EntryPayload::Normal(BatchBytes(bytes))) = payload else { return Self::Other };
        match Seal::decode(&bytes) {
            None => Self::Batch,
            Some(Seal::Yield { .. }) => Self::Seal(Vec::new()),
            Some(Seal::Replace(next)) => Self::Seal(
                next.successors.iter().map(|id| (*id, next.origin_index(index))).collect(),
            ),
        }
    }
}

async fn entries(log: &LogStore, after: u64, last: u64) -> Result<Option<Vec<Bytes>>, ReadError> {
    let first = after.saturating_add(1);
    let read = log.bodies(first..last.saturating_add(1).max(first), PAGE_BYTES).await;
    let bodies = read.map_err(|_| ReadError::Stopped)?;
    let follows = bodies.first().map_or(after == last, |(index, _)| *index == first);
    Ok(follows.then(|| bodies.into_iter().map(|(_, body)| body).collect()))
}

impl SealedLog {
    /// Needs no leader, since nothing follows a seal. It vouches for no time, because the
    /// successors may have acknowledged more.
    pub(crate) async fn read(&self, after: u64) -> Result<LogPage, ReadError> {
        if after >= self.seal_index {
            return Err(ReadError::NotLeader { leader: None });
        }
        let entries = entries(&self.log, after, self.seal_index).await?;
        Ok(LogPage { entries, last_index: self.seal_index, asked_at: None, log_time: self.at })
    }
}

impl Group {
    /// Reads the committed entries after an index. Requires the leader, which alone knows that
    /// there are no more.
    ///
    /// # Errors
    /// As [`Self::read_index`].
    pub(crate) fn read_log(&self, after: u64) -> BoxFuture<'_, Result<LogPage, ReadError>> {
        Box::pin(async move {
            let asked_at = Some(self.clock.now());
            self.read_index().await?;
            let last_index = self.state.applied_index();
            let log_time = self.state.log_time().unwrap_or_default();
            let entries = entries(&self.log, after, last_index).await?;
            Ok(LogPage { entries, last_index, asked_at, log_time })
        })
    }

    /// Takes a checkpoint and opens it for sending. Volumes whose records the backup already has
    /// (`stored`) are left out.
    ///
    /// # Errors
    /// During a split or a merge, or if the group has no checkpoint and no room for one.
    pub fn open_checkpoint(&self, stored: Bytes) -> BoxFuture<'_, io::Result<OpenCheckpoint>> {
        Box::pin(async move {
            let stored: Arc<Vec<Vec<VolumeFacts>>> = Arc::new(decode(&stored)?);
            if self.state.is_settling() || self.state.is_sealed() {
                return Err(io::Error::other("the group is being split or merged"));
            }
            let covered = self.state.mark().map(|mark| mark.index);
            if covered < Some(self.state.applied_index()) {
                // An older checkpoint also works; the backup then needs more log.
                self.checkpoint().await.or_else(|error| covered.ok_or(error))?;
            }
            for _ in 0..OPEN_ATTEMPTS {
                let (state, stored) = (Arc::clone(&self.state), Arc::clone(&stored));
                let opening = move || {
                    let snapshots = state.shards.iter().map(|shard| shard.checkpoints.snapshot());
                    let snapshots = snapshots
                        .collect::<Result<Option<Vec<_>>, _>>()
                        .map_err(io::Error::other)?;
                    snapshots
                        .map_or(Ok(None), |all| OpenCheckpoint::new(all, state.id.first(), &stored))
                };
                if let Some(open) = self.state.first().offload.run(opening).await? {
                    return Ok(open);
                }
                runtime::sleep(OPEN_PAUSE).await;
            }
            Err(io::Error::other("the group's shards have no checkpoint in common"))
        })
    }
}

impl OpenCheckpoint {
    /// `None` unless the shards' checkpoints belong together.
    fn new(
        snapshots: Vec<Snapshot>,
        first: u16,
        stored: &[Vec<VolumeFacts>],
    ) -> io::Result<Option<Self>> {
        let mut labels = snapshots.iter().map(|snapshot| &snapshot.offer().checkpoint.meta);
        let Some(label) = labels.next().filter(|label| labels.all(|other| other == *label)) else {
            return Ok(None);
        };
        let index = Meta::decode(label, first)?.index();
        let (mut shards, mut files) = (Vec::new(), Vec::new());
        for (place, snapshot) in snapshots.into_iter().enumerate() {
            let checkpoint = &snapshot.offer().checkpoint;
            let stored = stored.get(place).map_or(&[][..], Vec::as_slice);
            let (mut volumes, mut is_sent, mut sent) =
                (Vec::new(), Vec::new(), vec![FileNumber(0)]);
            for (file, volume) in (1..).map(FileNumber).zip(&checkpoint.volumes) {
                let pieces = pieces_of(volume, stored);
                sent.extend(pieces.is_none().then_some(file));
                volumes.extend_from_slice(pieces.unwrap_or(std::slice::from_ref(volume)));
                is_sent.resize(volumes.len(), pieces.is_none());
            }
            (1..).zip(&mut volumes).for_each(|(number, volume)| volume.number = number);
            let offer = Offer { checkpoint: Checkpoint { volumes, ..checkpoint.clone() } };
            shards.push(ShardFiles { offer, is_sent });
            files.push((snapshot, sent));
        }
        Ok(Some(Self { head: CheckpointHead { index, shards }, files }))
    }

    /// Passes the header and then the files to `take` in pieces, until it returns false. Blocks.
    pub fn send(&self, mut take: impl FnMut(Vec<u8>) -> bool) -> Result<(), StoreError> {
        let mut goes_on = take(encode(&self.head));
        for (snapshot, files) in &self.files {
            for file in snapshot.offer().files().filter(|file| files.contains(&file.file)) {
                for offset in (0..file.len).step_by(CHUNK_LEN_MAX) {
                    goes_on =
                        goes_on && take(snapshot.chunk(file.file, offset, CHUNK_LEN_MAX)?.bytes);
                }
            }
        }
        Ok(())
    }
}

/// The stored volumes that together hold a volume's records. Merges rewrite the files, but preserve
/// their step ranges and digests.
fn pieces_of<'a>(volume: &VolumeFacts, stored: &'a [VolumeFacts]) -> Option<&'a [VolumeFacts]> {
    let first = stored.iter().position(|piece| piece.interval.first == volume.interval.first)?;
    let last = stored.iter().position(|piece| piece.interval.last == volume.interval.last)?;
    let pieces = stored.get(first..=last)?;
    let digest = pieces.iter().map(|piece| piece.digest).fold(0, u128::wrapping_add);
    (digest == volume.digest && (1..=PIECES_MAX).contains(&pieces.len())).then_some(pieces)
}
