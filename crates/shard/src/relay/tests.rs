//! The relay of shards 0 and 1, which pay shards 2 and 3.

use ledger::{Batch, Shards, Time};

use super::*;
use crate::cross_shard_batch::CrossShardBatch;
use crate::cross_shard_batch::tests::paying;

struct Sender {
    relay: Relay,
    ledgers: [Ledger; 2],
}

fn shards() -> Shards {
    Shards::new(4).unwrap()
}

fn group(first: u16, last: u16, epoch: u16) -> GroupId {
    GroupId::new(first..=last, epoch).unwrap()
}

impl Sender {
    /// Shard 0 has `busy` payments for shard 2. The other three channels have three each.
    fn new(busy: usize) -> Self {
        let ledgers =
            [paying(shards(), 0, &[(2, busy), (3, 3)]), paying(shards(), 1, &[(2, 3), (3, 3)])];
        let mut relay = Relay::default();
        ledgers.iter().for_each(|ledger| relay.written(ledger.books().shard, ledger.unread()));
        Self { relay, ledgers }
    }

    /// The same, once answers have named the group 2-3.
    fn informed(busy: usize) -> Self {
        let mut sender = Self::new(busy);
        for (trip, _) in sender.batches::<2>() {
            sender.answer(&trip, group(2, 3, 1), &[]);
        }
        sender
    }

    #[track_caller]
    fn batches<const N: usize>(&mut self) -> [(Trip, CrossShardBatch); N] {
        let mut batches = Vec::new();
        while let Some((trip, bytes)) =
            self.relay.next_batch(|shard, read| read(&self.ledgers[usize::from(shard)]))
        {
            let batch = CrossShardBatch::read(&bytes, shards(), trip.peer).unwrap();
            assert!(batch.is_within(trip.peer));
            assert_eq!(batch.channels, trip.channels);
            batches.push((trip, batch));
        }
        assert_eq!(batches.len(), N);
        batches.try_into().unwrap()
    }

    fn answer(&mut self, trip: &Trip, group: GroupId, cursors: &[u64]) {
        self.relay.answered(trip, &Receipt { group, cursors: cursors.to_vec() });
    }
}

#[test]
fn one_full_batch_carries_every_channel_however_busy_one_is() {
    let mut sender = Sender::informed(3_000);
    let [(trip, batch)] = sender.batches();
    assert_eq!((batch.count, batch.channels.len()), (2_048, 4));
    sender.relay.written(0, [2, 3].into_iter().collect());
    sender.batches::<0>();
    sender.answer(&trip, trip.peer, &[2_039, 3, 3, 3]);
    let [(trip, batch)] = sender.batches();
    assert_eq!((batch.count, batch.channels), (961, vec![Channel { to: 2, from: 0 }]));
    sender.answer(&trip, trip.peer, &[7]);
    let [(trip, batch)] = sender.batches();
    assert_eq!(batch.count, 961, "a cursor never goes back");
    sender.answer(&trip, trip.peer, &[3_000]);
    sender.batches::<0>();
    assert!(sender.relay.lanes.is_empty() && sender.relay.due.is_empty());
}

#[test]
fn a_lane_of_unawaited_messages_gathers_until_its_time_or_an_urgent_message() {
    let (mut sender, peer) = (Sender::informed(3), PeerSet::from_iter([2]));
    let send_unawaited = |sender: &mut Sender| {
        sender.relay.written_unawaited(0, peer);
        let [(trip, _)] = sender.batches();
        trip
    };
    let trip = send_unawaited(&mut sender);
    sender.answer(&trip, trip.peer, &[1]);
    sender.relay.tick(GATHER_MS - 1);
    sender.batches::<0>();
    sender.relay.tick(GATHER_MS);

    let trip = send_unawaited(&mut sender);
    sender.answer(&trip, trip.peer, &[1]);
    sender.batches::<0>();
    sender.relay.written(0, peer);
    let trip = send_unawaited(&mut sender);
    sender.answer(&trip, trip.peer, &[1]);

    // An urgent message that comes while a batch is in flight does not wait either.
    let trip = send_unawaited(&mut sender);
    sender.relay.written(0, peer);
    sender.answer(&trip, trip.peer, &[1]);
    sender.batches::<1>();
}

#[test]
fn an_answer_from_a_part_of_a_group_splits_its_lane() {
    let mut sender = Sender::informed(3);
    let [(trip, batch)] = sender.batches();
    assert!(!batch.is_within(group(2, 2, 2)));
    sender.answer(&trip, group(2, 2, 2), &[]);
    let sent = sender.batches::<2>().map(|(trip, batch)| (trip.peer, batch.count));
    assert_eq!(sent, [(GroupId::single(3), 6), (group(2, 2, 2), 6)]);
}

#[test]
fn a_shard_that_is_down_is_retried_and_does_not_block_its_former_group() {
    let mut sender = Sender::informed(3);
    let [(trip, _)] = sender.batches();
    sender.relay.failed(&trip, 0);
    sender.relay.tick(10);
    let [(mut down, _), (up, _)] = sender.batches();
    assert_eq!((down.peer.first(), up.peer.first()), (2, 3));
    sender.answer(&up, group(3, 3, 2), &[3, 3]);
    for pause in [20, 40, 80, 160, 160] {
        sender.relay.failed(&down, 0);
        sender.relay.tick(pause - 1);
        sender.batches::<0>();
        sender.relay.tick(pause);
        let [(again, _)] = sender.batches();
        down = again;
    }
    sender.answer(&down, down.peer, &[1, 1]);
    let [(trip, _)] = sender.batches();
    sender.relay.failed(&trip, 0);
    sender.relay.tick(10);
    assert_eq!(sender.batches::<1>()[0].1.count, 4, "an answer ends the long pauses");
}

#[test]
fn an_unanswered_batch_does_not_block_the_lane_that_replaces_its_own() {
    let mut sender = Sender::new(3);
    let [_unanswered, (trip, _)] = sender.batches();
    sender.answer(&trip, group(2, 3, 1), &[3, 3]);
    let [(trip, batch)] = sender.batches();
    assert_eq!((trip.peer, batch.count), (group(2, 3, 1), 6));
}

#[test]
fn the_meta_group_tells_every_shard_the_time() {
    let mut meta = Ledger::new(ledger::Books { shard: 4, shards: shards() });
    let fetched = meta.begin_fetch();
    let decided = meta.apply(1, &Batch::empty(Time(1_767_225_600_000)), &fetched);
    let mut relay = Relay::default();
    relay.written(4, decided.sent_to);
    let trips = std::iter::from_fn(|| relay.next_batch(|_, read| read(&meta)));
    assert!(trips.map(|(trip, _)| trip.peer.first()).eq(0..4));
}
