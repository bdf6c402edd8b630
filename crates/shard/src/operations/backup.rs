//! The calls by which a continuous backup reads a group's log and checkpoints.

use std::sync::Arc;
use std::time::Duration;

use consensus::Group;
use ledger::GroupId;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use wire::Failure;
use wire::proto::cluster::{CheckpointPiece, LogPage, ReadCheckpointRequest, ReadLogRequest};
use wire::status::failure;

use super::{Operations, PIECES_WAITING_MAX};

/// A reader that stalls this long is dropped, because it keeps the checkpoint's files on disk. On a
/// slow link, one part of an upload can take minutes.
const READER_PATIENCE: Duration = Duration::from_secs(600);

pub(super) type Pieces = ReceiverStream<Result<CheckpointPiece, Status>>;

impl Operations {
    fn group(&self, id: u32) -> Result<Arc<Group>, Status> {
        let group = self.node.groups().into_iter().find(|group| group.id().to_bits() == id);
        group.ok_or_else(|| failure(Failure::NoLeader, None))
    }

    pub(super) async fn log_page(&self, request: ReadLogRequest) -> Result<LogPage, Status> {
        let ReadLogRequest { group_id, after, backed_up_ms } = request;
        self.node.note_backed_up(backed_up_ms);
        let page = self.node.read_log(GroupId::from_bits(group_id), after).await;
        let page = page.map_err(|_| failure(Failure::NoLeader, None))?;
        Ok(LogPage {
            group_id,
            first_index: after.saturating_add(1),
            is_gone: page.entries.is_none(),
            entries: page.entries.unwrap_or_default(),
            last_index: page.last_index,
            asked_ms: page.asked_at.map_or(backed_up_ms, |at| at.0),
            log_time_ms: page.log_time.0,
        })
    }

    pub(super) async fn checkpoint_pieces(
        &self,
        request: ReadCheckpointRequest,
    ) -> Result<Pieces, Status> {
        let turn = Arc::clone(&self.readers).try_acquire_owned();
        let turn = turn.map_err(|_| failure(Failure::Overloaded, None))?;
        let opened = self.group(request.group_id)?.open_checkpoint(request.stored).await;
        let checkpoint = opened.map_err(|error| {
            tracing::warn!(%error, "no checkpoint for a backup");
            let is_full = error.kind() == std::io::ErrorKind::StorageFull;
            failure(if is_full { Failure::DiskFull } else { Failure::NoLeader }, None)
        })?;
        let ((pieces, stream), runtime) = (mpsc::channel(PIECES_WAITING_MAX), Handle::current());
        // Use a dedicated thread, so that a slow reader does not hold up the node's shutdown.
        std::thread::spawn(move || {
            let sent = checkpoint.send(|content| {
                let piece = Ok(CheckpointPiece { content: content.into() });
                runtime.block_on(pieces.send_timeout(piece, READER_PATIENCE)).is_ok()
            });
            if let Err(error) = sent {
                tracing::error!(%error, "a checkpoint cannot be read for a backup");
            }
            drop(turn);
        });
        Ok(ReceiverStream::new(stream))
    }
}
