//! Transfers a checkpoint to a replica that has fallen behind the log.
//!
//! The sender starts with an *offer*, which describes the checkpoint's files. The receiver replies
//! to each message with the range that it needs next. So an interrupted transfer resumes, volumes
//! that the receiver already has are skipped, and damaged pieces are requested again.
//!
//! The shards are sent one after the other, and the receiver's state does not change until all have
//! arrived. The state machine then installs them in turn. A crash in between leaves no checkpoint
//! that all shards have, and the replica is [rebuilt](super::rebuild).

use std::fmt::Debug;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use ledger::GroupId;
use openraft::error::{NetworkError, StreamingError, Unreachable};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use storage::store::{CHUNK_LEN_MAX, Chunk, FileNumber, Offer, StoreError, Wanted};
use xxhash_rust::xxh3::xxh3_128;

use crate::group::checkpoint::{Mark, Meta};
use crate::group::state::GroupState;
use crate::offload::Offload;
use crate::raft::{Snapshot, Types, Vote, codec};
use crate::runtime;
use crate::shard::{Shard, image};
use crate::transport::{CallError, Kind, Lane, Link, Message};

/// How long one piece may take: the receiver writes at most a megabyte, and syncs at the end of a file.
const PIECE_TIMEOUT: Duration = Duration::from_secs(10);

/// The install request is resent after this long, so that a lost reply does not cost the whole
/// install timeout.
const INSTALL_ASK: Duration = Duration::from_secs(5);

/// Where the state machine finds a snapshot.
#[derive(Clone, Debug)]
pub(crate) enum Source {
    /// This group's newest checkpoint.
    Here(Arc<GroupState>),
    /// Fully received, but not installed yet.
    Received(Offers),
}

/// The file, offset and length that the receiver needs next. `None` when it has everything.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Next(Option<(FileId, u64, u64)>);

/// One file of one shard. For a group's first shard, this encodes as the 32-bit file number of feature levels 1 and 2.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct FileId {
    number: u16,
    /// The shard's position in the group.
    place: u16,
}

/// The offers of all shards of a group, for checkpoints at the same entry.
#[derive(Clone, Debug)]
pub(crate) struct Offers {
    meta: Meta,
    shards: Vec<Offer>,
}

impl Offers {
    fn new(group: GroupId, shards: Vec<Offer>) -> Result<Self, StoreError> {
        let label = shards.first().map_or(&[][..], |first| &first.checkpoint.meta);
        let is_whole = shards.len() == group.shards().len()
            && shards.iter().all(|offer| offer.checkpoint.meta == label);
        let meta =
            Meta::decode(label, group.first()).ok().filter(|meta| is_whole && meta.group == group);
        Ok(Self { meta: meta.ok_or(NO_CHECKPOINT)?, shards })
    }

    /// Each offer but the last is prefixed with its length.
    fn encode(&self) -> Bytes {
        let mut bytes = Vec::new();
        for (offer, shard) in self.shards.iter().map(Offer::encode).zip(self.meta.group.shards()) {
            if shard != self.meta.group.last() {
                bytes.extend((offer.len() as u64).to_le_bytes());
            }
            bytes.extend(offer);
        }
        bytes.into()
    }

    fn decode(group: GroupId, mut bytes: &[u8]) -> Result<Self, StoreError> {
        let (path, mut shards) = (Path::new("a peer's offer"), Vec::new());
        for _ in group.shards().skip(1) {
            let parts = bytes.split_first_chunk().and_then(|(len, rest)| {
                rest.split_at_checked(u64::from_le_bytes(*len).try_into().ok()?)
            });
            let (offer, rest) = parts.ok_or(NO_CHECKPOINT)?;
            shards.push(Offer::decode(offer, path)?);
            bytes = rest;
        }
        shards.push(Offer::decode(bytes, path)?);
        Self::new(group, shards)
    }
}

/// A checkpoint is being written, so the sender should retry.
const NO_CHECKPOINT: StoreError =
    StoreError::Refused { what: "the shards have no whole checkpoint of the group" };

/// The digest of an offer's bytes. Later messages of the transfer refer to the offer by it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OfferId(u128);

impl OfferId {
    pub(crate) fn of(offer: &[u8]) -> Self {
        Self(xxh3_128(offer))
    }
}

#[derive(Debug, Serialize, Deserialize)]
struct PieceHead {
    offer: OfferId,
    file: FileId,
    offset: u64,
    crc: u32,
}

/// The last message of a transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct InstallRequest {
    pub(crate) vote: Vote,
    pub(crate) offer: OfferId,
}

/// A group's checkpoint, opened for sending. Opening and reading it block.
struct Outgoing {
    offers: Offers,
    shards: Vec<storage::store::Snapshot>,
}

impl Outgoing {
    fn open(state: &GroupState) -> Result<Self, StoreError> {
        // Opening reads every image, so check first that the checkpoints match.
        let newest = state.shards.iter().filter_map(|shard| shard.checkpoints.newest());
        Offers::new(state.id, newest.map(|checkpoint| Offer { checkpoint }).collect())?;
        let shards =
            state.shards.iter().map(|shard| shard.checkpoints.snapshot()?.ok_or(NO_CHECKPOINT));
        let shards = shards.collect::<Result<Vec<_>, _>>()?;
        let offers =
            Offers::new(state.id, shards.iter().map(|shard| shard.offer().clone()).collect())?;
        Ok(Self { offers, shards })
    }

    fn piece(&self, file: FileId, offset: u64, len: u64) -> Result<Chunk, StoreError> {
        let shard = self.shards.get(usize::from(file.place)).ok_or(NO_CHECKPOINT)?;
        shard.chunk(FileNumber(file.number.into()), offset, chunk_len(len))
    }

    /// Copies the checkpoint to other shards of this process. Only openraft's test suite uses this.
    fn copy_to(self, shards: &[Shard]) -> Result<Offers, StoreError> {
        for (from, to) in self.shards.iter().zip(shards) {
            let mut install = to.checkpoints.install(from.offer().clone())?;
            while let Some(wanted) = install.wanted() {
                install.write(&from.chunk(wanted.file, wanted.offset, chunk_len(wanted.len))?)?;
            }
        }
        Ok(self.offers)
    }
}

impl Source {
    /// Makes the snapshot the group's only checkpoint, and replaces the ledgers.
    pub(crate) async fn install(self, state: &GroupState) -> io::Result<Meta> {
        let _locks = state.lock_folders().await;
        let Offers { meta, shards: offers } = match self {
            Self::Received(offers) => offers,
            Self::Here(from) => Outgoing::open(&from)
                .and_then(|from| from.copy_to(&state.shards))
                .map_err(io::Error::other)?,
        };
        for (shard, offer) in state.shards.iter().zip(offers) {
            let (books, checkpoints) = (shard.books, Arc::clone(&shard.checkpoints));
            let before = checkpoints.cold().volumes();
            shard.state.begin_install();
            let installed = shard.offload.run(move || {
                checkpoints
                    .install(offer)?
                    .finish(|checkpoint, pages| image::read(books, checkpoint, pages))
            });
            let (published, mut ledger) =
                Box::pin(installed).await.map_err(|error| shard.store_failed(error))?;
            meta.resume(&mut ledger, &published.checkpoint);
            shard.state.replace(ledger);
            shard.keep_replaced(&before);
            shard.state.set_image_bytes(published.checkpoint.pages.stream_len);
        }
        state.bytes_since_image.store(0, Ordering::Relaxed);
        state.logged_since_image.store(0, Ordering::Relaxed);
        state.set_mark(Mark::new(meta.clone(), Some(meta.index())));
        Ok(meta)
    }
}

fn chunk_len(left: u64) -> usize {
    usize::try_from(left).unwrap_or(usize::MAX).min(CHUNK_LEN_MAX)
}

/// One transfer, from the sender's side.
pub(crate) struct Transfer<'a> {
    pub(crate) link: &'a Link,
    pub(crate) group: GroupId,
    pub(crate) offload: Offload,
    /// How long the receiver may take to verify and install the snapshot.
    pub(crate) install_timeout: Duration,
}

impl Transfer<'_> {
    /// Sends a snapshot, and waits until it is installed. Returns the receiver's vote.
    pub(crate) async fn send(
        self,
        vote: Vote,
        snapshot: Snapshot,
    ) -> Result<Vote, StreamingError<Types>> {
        let Source::Here(state) = snapshot.snapshot else {
            return Err(StreamingError::Network(NetworkError::from_string(
                "not a snapshot of ours",
            )));
        };
        let opened = self.offload.run(move || Outgoing::open(&state).map(Arc::new)).await;
        let opened = opened.map_err(|error| streaming_error(&error))?;
        let offered = opened.offers.encode();
        let offer = OfferId::of(&offered);
        let mut next: Next = self.ask(Kind::Offer, offered, Vec::new(), PIECE_TIMEOUT).await?;
        while let Next(Some((file, offset, len))) = next {
            let source = Arc::clone(&opened);
            let read = move || source.piece(file, offset, len);
            let chunk = self.offload.run(read).await.map_err(|error| streaming_error(&error))?;
            let Chunk { offset, bytes, crc, .. } = chunk;
            let head = codec::encode(&PieceHead { offer, file, offset, crc });
            next = self.ask(Kind::Piece, head, vec![bytes.into()], PIECE_TIMEOUT).await?;
        }
        self.install(InstallRequest { vote, offer }).await
    }

    /// Requests the installation, and retries on timeouts, since the request or the reply may be
    /// lost. The request is idempotent.
    pub(crate) async fn install(
        &self,
        request: InstallRequest,
    ) -> Result<Vote, StreamingError<Types>> {
        let head = codec::encode(&request);
        let asking = async {
            loop {
                let question = (head.clone(), Vec::new());
                match self.call(Kind::Install, question, INSTALL_ASK).await {
                    Err(CallError::TimedOut) => {}
                    answer @ (Ok(_)
                    | Err(
                        CallError::Unreachable
                        | CallError::Broken
                        | CallError::Refused(_)
                        | CallError::Unreadable,
                    )) => return answer,
                }
            }
        };
        let answer = runtime::timeout(self.install_timeout, asking).await;
        read_answer(answer.unwrap_or(Err(CallError::TimedOut)))
    }

    async fn ask<A: DeserializeOwned>(
        &self,
        kind: Kind,
        head: Bytes,
        bodies: Vec<Bytes>,
        within: Duration,
    ) -> Result<A, StreamingError<Types>> {
        read_answer(self.call(kind, (head, bodies), within).await)
    }

    async fn call(
        &self,
        kind: Kind,
        (head, bodies): (Bytes, Vec<Bytes>),
        within: Duration,
    ) -> Result<Bytes, CallError> {
        let mut question = Message::question(self.group, kind, head);
        question.bodies = bodies;
        self.link.call(Lane::Snapshot, question, within).await
    }
}

fn read_answer<A: DeserializeOwned>(
    answer: Result<Bytes, CallError>,
) -> Result<A, StreamingError<Types>> {
    let answer = answer.map_err(|error| match error {
        CallError::Unreachable | CallError::Refused(_) => {
            StreamingError::Unreachable(Unreachable::new(&error))
        }
        CallError::Broken | CallError::TimedOut | CallError::Unreadable => streaming_error(&error),
    })?;
    codec::decode(&answer).map_err(|error| streaming_error(&error))
}

fn streaming_error<E: std::error::Error + 'static>(error: &E) -> StreamingError<Types> {
    StreamingError::Network(NetworkError::new(error))
}

/// The receiving end of a transfer. A group receives one at a time.
///
/// Invariant: pieces of different transfers are never mixed. A deposed leader may send at the same
/// time as the new one. One node may also send two checkpoints at once: one as the leader, and one
/// for a rebuild. The latest offer wins.
#[derive(Debug, Default)]
pub(crate) struct Receiver {
    coming: Option<Coming>,
    /// The last install request and its reply, kept until the next offer.
    answered: Option<(InstallRequest, Vote)>,
}

#[derive(Debug)]
struct Coming {
    from: u64,
    id: OfferId,
    offers: Offers,
    /// The number of shards received in full.
    received: u16,
}

impl Coming {
    fn is(&self, from: u64, offer: OfferId) -> bool {
        (self.from, self.id) == (from, offer)
    }

    /// Stores `chunk` for the current shard, if given, and returns the next missing range.
    async fn advance(
        &mut self,
        state: &GroupState,
        mut chunk: Option<Chunk>,
    ) -> Result<Next, StoreError> {
        for (shard, offer) in
            state.shards.iter().zip(&self.offers.shards).skip(self.received.into())
        {
            if let Some(Wanted { file, offset, len }) =
                take(shard, offer.clone(), chunk.take()).await?
            {
                let number = u16::try_from(file.0)
                    .map_err(|_| StoreError::Refused { what: "a shard has over 65,535 volumes" })?;
                return Ok(Next(Some((FileId { number, place: self.received }, offset, len))));
            }
            self.received = self.received.saturating_add(1);
        }
        Ok(Next(None))
    }
}

impl Receiver {
    /// Accepts a node's offer, and returns the first range needed.
    pub(crate) async fn offered(
        &mut self,
        state: &GroupState,
        from: u64,
        offer: &[u8],
    ) -> Result<Next, StoreError> {
        let (id, offers) = (OfferId::of(offer), Offers::decode(state.id, offer)?);
        self.answered = None;
        self.coming.insert(Coming { from, id, offers, received: 0 }).advance(state, None).await
    }

    /// Stores a piece, and returns the next range needed.
    pub(crate) async fn piece(
        &mut self,
        state: &GroupState,
        from: u64,
        (head, body): (&[u8], &[u8]),
    ) -> Result<Next, StoreError> {
        let PieceHead { offer, file, offset, crc } = codec::decode(head)
            .map_err(|_| StoreError::Refused { what: "a piece that cannot be read" })?;
        let coming = self.coming.as_mut().filter(|coming| coming.is(from, offer));
        let coming = coming.ok_or(StoreError::Refused { what: "a piece of no offer" })?;
        let chunk =
            Chunk { file: FileNumber(file.number.into()), offset, bytes: body.to_vec(), crc };
        coming.advance(state, (file.place == coming.received).then_some(chunk)).await
    }

    /// Takes the snapshot from this node and offer, if it is complete.
    pub(crate) fn finish(&mut self, from: u64, offer: OfferId) -> Option<(Meta, Source)> {
        let is_complete =
            |coming: &Coming| usize::from(coming.received) == coming.offers.shards.len();
        let Coming { offers, .. } =
            self.coming.take_if(|coming| coming.is(from, offer) && is_complete(coming))?;
        Some((offers.meta.clone(), Source::Received(offers)))
    }

    pub(crate) fn set_answered(&mut self, asked: InstallRequest, answer: Vote) {
        self.answered = Some((asked, answer));
    }

    /// The earlier reply to the same request, which the sender may not have received.
    pub(crate) fn answered(&self, asked: InstallRequest) -> Option<Vote> {
        self.answered.filter(|(last, _)| *last == asked).map(|(_, answer)| answer)
    }
}

/// Stores `chunk`, if given, and returns the next missing range.
async fn take(
    shard: &Shard,
    offer: Offer,
    chunk: Option<Chunk>,
) -> Result<Option<Wanted>, StoreError> {
    let checkpoints = Arc::clone(&shard.checkpoints);
    let work = move || {
        let mut install = checkpoints.install(offer)?;
        if let Some(chunk) = chunk {
            match install.write(&chunk) {
                // A piece that was damaged in transit is requested again.
                Ok(()) | Err(StoreError::Corrupt { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(install.wanted())
    };
    shard.offload.run(work).await
}

#[cfg(test)]
mod tests;
