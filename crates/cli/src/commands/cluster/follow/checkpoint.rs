//! Reads a group's checkpoint from a node. All calls block.

use std::fmt::Display;
use std::io;
use std::time::Duration;

use app::exit::Failure;
use bytes::Bytes;
use consensus::backup::CheckpointHead;
use storage::store::OfferedFile;
use tokio::runtime::Handle;
use tokio::time::timeout;
use tonic::Streaming;
use wire::proto::cluster::{CheckpointPiece, ReadCheckpointRequest};
use xxhash_rust::xxh3::Xxh3;

use super::super::admin_client::{AdminClient, failure};

/// How long a node may take to write a checkpoint, and then for each piece of it.
const CHECKPOINT_WAIT_MAX: Duration = Duration::from_secs(300);
const PIECE_WAIT_MAX: Duration = Duration::from_secs(30);

/// The files of a checkpoint, in the order of its head.
pub(super) struct Files {
    pieces: Streaming<CheckpointPiece>,
    runtime: Handle,
}

pub(super) fn unreadable(address: &str, why: impl Display) -> Failure {
    Failure::coded("NODE_UNREACHABLE", format!("the checkpoint from {address}: {why}"))
}

pub(super) fn open(
    admin: &AdminClient,
    runtime: &Handle,
    address: &str,
    request: ReadCheckpointRequest,
) -> Result<(CheckpointHead, Files), Failure> {
    let pieces = runtime.block_on(async {
        let mut client = admin.for_backup(address).await?;
        let opened = timeout(CHECKPOINT_WAIT_MAX, client.read_checkpoint(request)).await;
        opened.map_err(|why| unreadable(address, why))?.map_err(|why| failure(&why))
    })?;
    let mut files = Files { pieces: pieces.into_inner(), runtime: runtime.clone() };
    let head = files.piece().and_then(|head| CheckpointHead::decode(&head));
    Ok((head.map_err(|why| unreadable(address, why))?, files))
}

impl Files {
    /// Passes on the next file. A volume that is corrupt on the node must not reach the store.
    pub(super) fn copy(
        &mut self,
        file: OfferedFile,
        mut take: impl FnMut(&[u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        let (mut left, mut hash) = (file.len, Xxh3::new());
        while left > 0 {
            let piece = self.piece()?;
            hash.update(&piece);
            take(&piece)?;
            left = left.saturating_sub(piece.len() as u64);
        }
        let is_pages = file.file.0 == 0;
        if is_pages || hash.digest128() == file.digest {
            Ok(())
        } else {
            Err(io::Error::other("the node's copy is damaged"))
        }
    }

    fn piece(&mut self) -> io::Result<Bytes> {
        let piece = self
            .runtime
            .block_on(async { timeout(PIECE_WAIT_MAX, self.pieces.message()).await })?;
        let piece = piece
            .map_err(|why| io::Error::other(format!("reading from the node: {}", why.message())))?;
        Ok(piece.ok_or_else(|| io::Error::other("the node ended its stream early"))?.content)
    }
}
