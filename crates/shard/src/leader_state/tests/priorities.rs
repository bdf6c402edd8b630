//! A group commit with a backlog.

use super::*;

/// Queues a frame of `count` requests for accounts of its own, and seals nothing.
fn queue(counter: &mut Counter, id: u64, lane: Lane, count: u32) {
    let mut records = Vec::new();
    for number in 0..count {
        let own = u128::from(id) * 10_000 + u128::from(number);
        put_record(&request(own, open(own)), &mut records).unwrap();
    }
    let frame = FrameIn { lane, ..frame(id, count, records.into()) };
    for effect in counter.leader_state.take(&frame, NOW, &counter.ledger) {
        let Effect::Answer(answered) = effect else { panic!("{effect:?}") };
        counter.hear(answered);
    }
}

#[test]
fn a_full_queue_refuses_its_backlog_and_serves_the_others_in_the_next_entry() {
    let (mut counter, flood) = (Counter::new(), Lane::new(Priority::Bulk, 1));
    for id in 0..8 {
        queue(&mut counter, id, flood, 8_192);
    }
    assert_eq!(counter.leader_state.waiting(), CLIENTS_WAITING_MAX);
    queue(&mut counter, 10, flood, 1);
    queue(&mut counter, 11, Lane::new(Priority::Bulk, 2), 1);
    queue(&mut counter, 12, Lane::new(Priority::Merchant, 1), 1);
    assert_eq!(Vec::from_iter(counter.answers.keys()), [&10]);
    assert_eq!(counter.answers[&10], [Reply::Failure(Failure::Overloaded)]);

    let entry = counter.leader_state.seal_at(512, NOW).unwrap();
    let batch = Batch::decode(&entry.bytes).unwrap();
    let keys = Vec::from_iter(batch.requests().iter().map(|it| it.key));
    let expected = [120_000, 110_000].into_iter().chain(0..512).map(|it| request(it, open(it)).key);
    assert_eq!(keys, Vec::from_iter(expected));
}
