//! Partial answers: a deferred record does not delay the rest of its frame.

use super::*;

/// A frame's answers in order: the positions in each, and whether more follows.
fn told(counter: &Counter, id: u64) -> Vec<(Vec<u32>, bool)> {
    let its = counter.told.iter().filter(|answered| answered.id == id);
    its.map(|answered| (answered.places.clone(), answered.goes_on)).collect()
}

fn land_as(counter: &mut Counter, answers: Vec<RequestResult>, finals: &[(ScopedKey, Outcome)]) {
    let entry = counter.under_way.remove(0);
    let decided = Decided { answers, finals: finals.to_vec(), ..Decided::default() };
    let effects = counter.leader_state.landed(entry, Ok(&decided));
    counter.perform(effects);
}

const POSTED: RequestResult =
    RequestResult::Now(Answer { outcome: Err(ledger::Rejection::KeyReused), replayed: false });

#[test]
fn a_cross_shard_payment_does_not_delay_its_frame() {
    let mut counter = Counter::new();
    let requests: Vec<_> = (0..4).map(|n| request(n, transfer(0, 1, 1))).collect();
    counter.take(1, &requests);
    counter.take(2, &[request(9, transfer(0, 1, 1))]);
    land_as(&mut counter, vec![POSTED, WAITS, POSTED, WAITS], &[]);
    assert_eq!(told(&counter, 1), [(vec![0, 2], true)]);
    let outcome = Err(ledger::Rejection::AccountClosed);
    land_as(&mut counter, vec![POSTED], &[(requests[3].scoped_key(), outcome)]);
    assert_eq!(told(&counter, 1), [(vec![0, 2], true), (vec![3], true)]);
    // The last record's shard never answers.
    let effects = counter.leader_state.tick(1_000);
    counter.perform(effects);
    assert_eq!(told(&counter, 1)[2..], [(vec![1], false)]);
    assert_eq!(counter.answers[&1][1], Reply::Failure(Failure::OutcomeUnknown));
}

#[test]
fn a_fully_deferred_frame_gets_an_empty_part() {
    let mut counter = Counter::new();
    let one = request(7, transfer(0, 1, 1));
    for id in [1, 2] {
        counter.take(id, std::slice::from_ref(&one));
    }
    land_as(&mut counter, vec![WAITS], &[]);
    assert_eq!(told(&counter, 1), [(vec![], true)]);
    assert_eq!(told(&counter, 2), [], "it did not say that it may be answered in parts");
    counter.take(3, &[request(8, transfer(0, 1, 1))]);
    land_as(
        &mut counter,
        vec![POSTED],
        &[(one.scoped_key(), Err(ledger::Rejection::AccountClosed))],
    );
    assert_eq!(told(&counter, 1)[1..], [(vec![0], false)]);
    assert_eq!(told(&counter, 2), [(vec![], false)]);
}

#[test]
fn a_part_waits_for_what_the_shard_works_on() {
    let mut counter = Counter::new();
    counter.open(101);
    let requests: Vec<_> = (0..4_096).map(|n| request(n, transfer(n % 100, 100, 1))).collect();
    counter.take(1, &requests);
    land_as(&mut counter, vec![WAITS; 2_048], &[]);
    assert_eq!(told(&counter, 1), [], "half of it is on its way into the log");
    land_as(&mut counter, vec![POSTED; 2_048], &[]);
    assert_eq!(told(&counter, 1), [((2_048..4_096).collect(), true)]);
}

#[test]
fn a_request_for_a_hot_account_does_not_delay_its_frame() {
    let mut counter = Counter::new();
    counter.open(3);
    let hot = |n: u128| request(n, transfer(0, 1, 1));
    counter.take(2, &(0..2_048).map(hot).collect::<Vec<_>>());
    counter.take(1, &[hot(3_000), request(3_001, transfer(2, 1, 1))]);
    let quick = counter.under_way.remove(1);
    let slow = std::mem::replace(&mut counter.under_way, vec![quick]);
    counter.land();
    assert_eq!(told(&counter, 1), [(vec![1], true)]);
    counter.under_way = slow;
    counter.land_all();
    assert_eq!(told(&counter, 1), [(vec![1], true), (vec![0], false)]);
    assert!(counter.answers[&1].iter().all(is_posted));
}
