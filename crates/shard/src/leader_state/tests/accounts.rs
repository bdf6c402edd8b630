//! Account actors: their life cycle and their share.

use super::*;

fn flood(frame: u64, count: u128) -> Vec<Request> {
    (0..count).map(|n| request(u128::from(frame) * 10_000 + n, transfer(0, 1, 1))).collect()
}

#[test]
fn an_actor_lives_from_its_first_request_to_its_last_answer() {
    let mut counter = Counter::new();
    counter.open(3);
    counter.leader_state.take_activity();
    let first = request(1, transfer(0, 1, 1));
    counter.take(1, &[first.clone(), first, request(2, transfer(2, 1, 1))]);
    counter.take(2, &[request(3, transfer(0, 1, 1))]);
    let activity = counter.leader_state.take_activity();
    assert_eq!(activity, Activity { live: 2, waiting: 0, activations: 2 });
    counter.land();
    assert_eq!(counter.leader_state.take_activity().live, 1);
    counter.land();
    assert_eq!(counter.leader_state.take_activity(), Activity::default());

    // The pooled actor must not take this for a copy of a request in flight.
    counter.take(3, &[request(3, transfer(0, 1, 1))]);
    counter.land();
    assert!(is_replayed(&counter.answers[&3][0]));
}

#[test]
fn a_flood_gets_a_share_of_the_batches_while_other_accounts_are_active() {
    let mut counter = Counter::new();
    counter.open(100);
    let others: Vec<_> = (2..100).map(|n| request(n, transfer(n, 1, 1))).collect();
    counter.take(0, &others);
    (1..=3).for_each(|frame| counter.take(frame, &flood(frame, 500)));
    counter.take(4, &[request(1, transfer(1, 2, 1))]);
    let sizes: Vec<_> = counter.under_way.iter().map(|entry| entry.count).collect();
    assert_eq!(sizes, [98, 500, 1], "one frame of the flood goes whole, and the rest is overtaken");
    counter.land_all();
    assert_eq!(counter.answers.values().flatten().filter(|reply| is_posted(reply)).count(), 1_599);
}

#[test]
fn requests_that_expire_in_a_mailbox_are_not_proposed_and_free_their_actor() {
    let mut counter = Counter::new();
    counter.open(2);
    (0..4).for_each(|frame| counter.take(frame, &flood(frame, 2_048)));
    let effects = counter.leader_state.tick(1_000);
    counter.perform(effects);
    counter.land();
    assert!(counter.under_way.is_empty());
    let Activity { live, waiting, .. } = counter.leader_state.take_activity();
    assert_eq!((live, waiting), (0, 0));
}
