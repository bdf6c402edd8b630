//! One leader state for several shards.

use super::*;

/// Only shard 0's channels are full.
struct FirstIsFull;

impl GroupBooks for FirstIsFull {
    type Shard<'a> = Full;

    fn with_shard<T>(&self, shard: u16, read: impl FnOnce(&Self::Shard<'_>) -> T) -> T {
        read(&Full(if shard == 0 { ledger::UNSETTLED_MAX as u64 } else { 0 }))
    }
}

#[test]
fn a_frame_for_several_shards_takes_one_entry_and_one_answer() {
    let shards = Shards::new(4).unwrap();
    let mut counter = Counter::new();
    counter.leader_state = LeaderState::open(1, shards, GroupId::new(0..=2, 1).unwrap());
    let account = |shard| AccountId::in_slot(1 << 20, shards.first_slot(shard));
    let (amount, currency) = (Amount::from_minor(1).unwrap(), Currency::CNY);
    let requests = [(0, 1), (1, 2), (2, 0), (3, 0)].map(|(from, to)| {
        request(
            7,
            Command::Transfer { debit: account(from), credit: account(to), amount, currency },
        )
    });
    let mut records = Vec::new();
    requests.iter().for_each(|request| put_record(request, &mut records).unwrap());
    let effects = counter.leader_state.take(&frame(1, 4, records.into()), NOW, &FirstIsFull);
    counter.perform(effects);
    let entry = counter.under_way.remove(0);
    assert_eq!(Batch::decode(&entry.bytes).unwrap().requests(), &requests[1..3]);

    let outcome = Err(ledger::Rejection::AccountClosed);
    let finals = [(requests[2].scoped_key(), outcome), (requests[1].scoped_key(), outcome)];
    let effects = counter.leader_state.landed(entry, Ok(&decided(2, WAITS, &finals)));
    counter.perform(effects);
    let ended = Reply::Answer(Answer { outcome, replayed: false });
    let [behind, elsewhere] = [Failure::PeerBehind, Failure::NoLeader].map(Reply::Failure);
    assert_eq!(counter.answers[&1], [behind, ended, ended, elsewhere]);
    assert_eq!(counter.told.len(), 1);
}
