//! Tests a snapshot transfer step by step, without a network.

use std::path::Path;

use ledger::{Batch, Books, Ledger, Shards, Time};
use openraft::storage::RaftSnapshotBuilder;

use super::*;
use crate::group::checkpoint::Builder;
use crate::meter::Meter;
use crate::node::Ground;
use crate::raft::log_id;
use crate::stop::StopSwitch;
use storage::store::{MemoryStore, RealFiles};

/// A group of two shards.
fn group(dir: &Path) -> Arc<GroupState> {
    group_with(dir, Offload::Inline)
}

fn group_with(dir: &Path, offload: Offload) -> Arc<GroupState> {
    std::fs::create_dir_all(dir).unwrap();
    let parts = Ground::parts(Arc::new(RealFiles), Arc::new(MemoryStore::default()));
    let id = GroupId::new(0..=1, 1).unwrap();
    let shards = id.shards().map(|shard| {
        let books = Books { shard, shards: Shards::new(2).unwrap() };
        let (checkpoints, _new) =
            image::open(&dir.join(shard.to_string()), parts.clone(), books).unwrap();
        Shard::new(Ledger::new(books), checkpoints, &ledger::NoProducts, offload, StopSwitch::new())
    });
    GroupState::new(id, shards.collect(), None, Meter::default())
}

/// A group that has applied something and made a checkpoint of it.
async fn sender(dir: &Path) -> Arc<GroupState> {
    let group = group(dir);
    checkpoint_at(&group, 7).await;
    group
}

async fn checkpoint_at(group: &Arc<GroupState>, index: u64) {
    for (shard, step) in group.shards.iter().zip(index..) {
        shard.step(step, &Batch::empty(Time(step)), &Meter::default()).await.unwrap();
    }
    let meta = Meta { last_log_id: Some(log_id(2, index)), group: group.id, ..Meta::default() };
    Builder::new(Arc::clone(group), meta).await.build_snapshot().await.unwrap();
}

fn ledgers(group: &GroupState) -> Vec<(u64, u128)> {
    let ledgers = group.shards.iter().map(|shard| shard.state.ledger());
    ledgers.map(|ledger| (ledger.index(), ledger.digest())).collect()
}

fn piece(of: &Outgoing, Next(wanted): Next) -> (Bytes, Vec<u8>) {
    let (file, offset, len) = wanted.unwrap();
    // Small pieces, so that there are several.
    let Chunk { offset, bytes, crc, .. } = of.piece(file, offset, len.min(40)).unwrap();
    let offer = OfferId::of(&of.offers.encode());
    (codec::encode(&PieceHead { offer, file, offset, crc }), bytes)
}

#[tokio::test]
async fn a_transfer_resumes_and_damaged_pieces_are_requested_again() {
    let dir = tempfile::tempdir().unwrap();
    let from = sender(&dir.path().join("from")).await;
    let to = group(&dir.path().join("to"));
    let source = Outgoing::open(&from).unwrap();
    let offer = source.offers.encode();
    let id = OfferId::of(&offer);

    let mut receiver = Receiver::default();
    let head = codec::encode(&PieceHead { offer: id, file: FileId::default(), offset: 0, crc: 0 });
    assert!(receiver.piece(&to, 1, (&head, b"x")).await.is_err(), "a piece of no offer");
    assert!(receiver.offered(&to, 1, &offer[1..]).await.is_err(), "an offer that is damaged");
    let first = receiver.offered(&to, 1, &offer).await.unwrap();
    let (head, mut body) = piece(&source, first);
    body[3] ^= 1;
    assert_eq!(receiver.piece(&to, 1, (&head, &body)).await.unwrap(), first, "damaged in transit");
    body[3] ^= 1;
    // A deposed leader's piece is refused, and an incomplete snapshot is not installed.
    assert!(receiver.piece(&to, 2, (&head, &body)).await.is_err(), "another node's");
    assert!(
        receiver.finish(1, id).is_none() && receiver.finish(2, id).is_none(),
        "the snapshot is incomplete"
    );
    let second = receiver.piece(&to, 1, (&head, &body)).await.unwrap();
    assert_ne!(first, second);
    assert_eq!(receiver.piece(&to, 1, (&head, &body)).await.unwrap(), second, "it came twice");

    // A new attempt, even by another process, resumes where this one ended.
    let mut receiver = Receiver::default();
    assert_eq!(receiver.offered(&to, 1, &offer).await.unwrap(), second);
    let mut next = second;
    while next.0.is_some() {
        let (head, body) = piece(&source, next);
        next = receiver.piece(&to, 1, (&head, &body)).await.unwrap();
    }
    assert!(receiver.finish(2, id).is_none(), "another node's");
    let (meta, received) = receiver.finish(1, id).unwrap();
    assert_eq!(meta.last_log_id, Some(log_id(2, 7)));
    Box::pin(received.install(&to)).await.unwrap();
    let mark = to.mark().unwrap();
    assert_eq!((mark.index, mark.purge_upto), (7, Some(7)));
    assert_eq!(ledgers(&to), ledgers(&from));
    assert!(receiver.finish(1, id).is_none());

    // A repeated install request gets the same reply, until the next offer.
    let vote = |term| Vote::new_committed(term, 1);
    let asked = |term| InstallRequest { vote: vote(term), offer: id };
    assert_eq!(receiver.answered(asked(2)), None);
    receiver.set_answered(asked(2), vote(3));
    assert_eq!(receiver.answered(asked(2)), Some(vote(3)));
    assert_eq!(receiver.answered(asked(1)), None, "another request");
    receiver.offered(&to, 1, &offer).await.unwrap();
    assert_eq!(receiver.answered(asked(2)), None);
}

/// A rebuilding replica has requested a checkpoint, and the leader sends the next one on its own
/// initiative.
#[tokio::test]
async fn two_checkpoints_of_one_sender_are_not_mixed() {
    let dir = tempfile::tempdir().unwrap();
    let (from, to) = (sender(&dir.path().join("from")).await, group(&dir.path().join("to")));
    let older = Outgoing::open(&from).unwrap();
    checkpoint_at(&from, 9).await;
    let newer = Outgoing::open(&from).unwrap();
    let (older_offer, newer_offer) = (older.offers.encode(), newer.offers.encode());

    let mut receiver = Receiver::default();
    let wanted = receiver.offered(&to, 1, &older_offer).await.unwrap();
    let mut next = receiver.offered(&to, 1, &newer_offer).await.unwrap();
    let (head, body) = piece(&older, wanted);
    assert!(
        receiver.piece(&to, 1, (&head, &body)).await.is_err(),
        "the piece fits, but belongs to another offer"
    );
    while next.0.is_some() {
        let (head, body) = piece(&newer, next);
        next = receiver.piece(&to, 1, (&head, &body)).await.unwrap();
    }
    assert!(
        receiver.finish(1, OfferId::of(&older_offer)).is_none(),
        "a different offer was received"
    );
    let (_, received) = receiver.finish(1, OfferId::of(&newer_offer)).unwrap();
    Box::pin(received.install(&to)).await.unwrap();
    let mark = to.mark().unwrap();
    assert_eq!((mark.index, ledgers(&to)), (9, ledgers(&from)));
}

#[tokio::test]
async fn a_checkpoint_reported_late_does_not_hide_a_newer_one() {
    let dir = tempfile::tempdir().unwrap();
    let shard = sender(dir.path()).await;
    let older = shard.mark().unwrap();
    checkpoint_at(&shard, 9).await;
    shard.set_mark(older);
    assert_eq!(shard.mark().unwrap().index, 9);
}

#[tokio::test]
async fn no_read_sees_a_snapshots_files_beside_the_ledger_before_it() {
    let dir = tempfile::tempdir().unwrap();
    let from = sender(&dir.path().join("from")).await;
    let to = group_with(&dir.path().join("to"), Offload::Threads);
    let shard = to.first();
    let files = || shard.checkpoints.newest().map(|newest| newest.log_index.0);
    let read = || shard.state.consistent(async { (shard.state.ledger().index(), files()) });
    assert_eq!(read().await, Some((0, None)));
    let (go_on, waiting) = tokio::sync::oneshot::channel::<()>();
    let mut long_read = Box::pin(shard.state.consistent(waiting));
    assert!(futures::poll!(&mut long_read).is_pending());

    // The files are put in place on another thread. The ledger follows only with the next poll.
    let mut install = Box::pin(Source::Here(from).install(&to));
    assert!(futures::poll!(&mut install).is_pending());
    while files().is_none() {
        tokio::task::yield_now().await;
    }
    assert_eq!(read().await, None);
    install.await.unwrap();
    assert_eq!(read().await, Some((7, Some(7))));
    go_on.send(()).unwrap();
    assert_eq!(long_read.await, None);
}
