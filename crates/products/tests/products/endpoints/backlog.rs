//! Retries block no other event, keep their schedule, and take a bounded part of the body.

use std::collections::BTreeMap;

use ledger::Time;
use ledger::directory::{LEVEL_2, LEVEL_3};
use ledger::feature::{LEVEL_5, LEVEL_6};
use products::endpoint::DeliveryResult;

use super::*;

/// A leader that acts only on the ledger's external calls, and records the time of each attempt.
struct Leader {
    run: Run,
    attempts: BTreeMap<EventId, Vec<Time>>,
}

impl Leader {
    fn at_level(level: u32) -> Self {
        let mut run = Run::new();
        run.world.ledger.start_at_level(level).unwrap();
        Self { run, attempts: BTreeMap::new() }
    }

    fn cause_events(&mut self, count: usize) {
        for _ in 0..count {
            self.run.ask(accounts::transfer(CUSTOMER, SHOP, 1)).unwrap();
        }
    }

    /// Runs a lane's next round, and returns what the leader would propose.
    fn round(&mut self, lane: Lane, status: u16, pause_s: u32) -> Option<Action> {
        let (body, world) = (self.run.body(), &self.run.world);
        let wanted = match body.task(lane, world.at, world.ledger.directory().level())? {
            Task::Send(wanted) => wanted,
            Task::Load(queue) => {
                let pages = world.children(&queue.scan(endpoint()));
                return Some(Action::Load(queue.load(&body, &pages, world.at).unwrap()));
            }
        };
        let new = world.events_of(SHOP, wanted.after, wanted.filter, wanted.new_max);
        let new = new.into_iter().map(|(place, event)| EventId { shard: 0, place, at: event.at });
        let mut results = Vec::new();
        for event in wanted.late.into_iter().chain(new) {
            self.attempts.entry(event).or_default().push(world.at);
            self.run.taken.extend((status == 200).then_some(event.place));
            results.push(DeliveryResult { event, status: Ok(status) });
        }
        (!results.is_empty()).then(|| body.report(lane, results, pause_s))
    }

    fn propose(&mut self, action: &Action) {
        self.run.act(action).unwrap();
        let body = self.run.body();
        self.run.act(action).unwrap();
        assert_eq!(self.run.body(), body, "a second leader's copy changes nothing");
        assert!(body.late.len() <= 2 * LATE_MAX);
        assert_eq!(body.retries().count() == 0, body.retry_count() == 0);
    }

    fn send_all(&mut self, status: u16) {
        for lane in [Lane::Main, Lane::Retry] {
            while let Some(action) = self.round(lane, status, 0) {
                self.propose(&action);
            }
        }
    }

    fn run_next_timer(&mut self, status: u16) {
        let due = self.run.world.ledger.order(&endpoint()).unwrap().due.unwrap();
        assert_eq!(self.run.pass(due.0 - self.run.world.at.0).external_calls, [endpoint()]);
        self.send_all(status);
    }
}

#[test]
fn a_full_retry_queue_blocks_new_events_only_below_level_3() {
    for (level, taken, retries) in [(LEVEL_2, 0, 128), (LEVEL_3, 1, 300)] {
        let mut leader = Leader::at_level(level);
        leader.cause_events(300);
        leader.send_all(500);
        leader.cause_events(1);
        leader.send_all(200);
        assert_eq!((leader.run.taken.len(), leader.run.body().retry_count()), (taken, retries));
    }
}

#[test]
fn every_refused_event_has_its_whole_schedule_and_is_then_reported() {
    let mut leader = Leader::at_level(LEVEL_3);
    for _ in 0..6 {
        leader.cause_events(70);
        leader.send_all(500);
        leader.run.world.checkpoint();
        leader.run_next_timer(500);
    }
    leader.run.world.restart(0);
    assert_eq!(leader.run.world.ledger.endpoints(None).count(), 1);
    while leader.run.body().retry_count() > 0 {
        leader.run_next_timer(500);
    }
    assert_eq!(leader.attempts.len(), 420);
    for times in leader.attempts.values() {
        assert_eq!(times.len(), 16);
        for (pair, wait_s) in times.windows(2).zip(AGAIN_S) {
            assert!((wait_s * 1_000..wait_s * 1_200).contains(&(pair[1].0 - pair[0].0)));
        }
    }

    let given_up = leader.run.body().given_up().unwrap();
    assert_eq!(given_up.count, 420);
    leader.run.act(&Action::Replay(given_up.oldest.place)).unwrap();
    assert_eq!(leader.run.body().given_up(), Some(given_up), "that replay leaves one out");
    leader.run.act(&Action::Replay(given_up.oldest.place.before())).unwrap();
    leader.send_all(200);
    assert_eq!((leader.run.taken.len(), leader.run.body().given_up()), (420, None));
}

#[test]
fn events_outlast_an_outage_of_days_and_are_given_up_after_a_month() {
    for (level, days, taken) in [(LEVEL_5, 4, 0), (LEVEL_6, 4, 140), (LEVEL_6, 32, 0)] {
        let mut leader = Leader::at_level(level);
        leader.cause_events(140);
        for _ in 0..days * 6 {
            leader.send_all(503);
            leader.run.pass(DAY_MS / 6);
        }
        leader.run.pass(2 * DAY_MS);
        leader.send_all(200);
        let given_up = leader.run.body().given_up().map_or(0, |it| it.count);
        // The shop's charges settle after 30 days, and add events of their own.
        let early = leader.attempts.keys().take(140);
        let arrived = early.filter(|event| leader.run.taken.contains(&event.place)).count();
        assert_eq!((arrived as u64, given_up), (taken, 140 - taken), "{days} days");
    }
}

#[test]
fn one_lane_does_not_end_the_pause_of_the_other() {
    let mut leader = Leader::at_level(LEVEL_3);
    leader.cause_events(1);
    leader.send_all(500);
    leader.run.pass(20_000);
    leader.cause_events(1);
    for action in [leader.round(Lane::Retry, 429, 600), leader.round(Lane::Main, 200, 0)] {
        leader.propose(&action.unwrap());
    }
    let now = leader.run.world.at;
    assert_eq!(leader.run.body().paused_until(now), Some(now.plus_ms(600_000)));
}

proptest! {
    #![proptest_config(crate::properties::sampled(32))]

    /// Each lane's result is proposed at its next turn, so anything can happen in between.
    #[test]
    fn overlapping_rounds_and_replays_lose_no_event(
        steps in vec((0..16_usize, 0..300_usize), 1..90),
    ) {
        let mut leader = Leader::at_level(LEVEL_3);
        let start = leader.run.body().after;
        leader.cause_events(300);
        leader.send_all(500);
        let mut in_flight: [Option<Action>; 2] = [None, None];
        for (step, number) in steps {
            match step {
                0 => leader.cause_events(number / 4),
                1 => leader.run.world.checkpoint(),
                2 => drop(leader.run.act(&Action::Set("https://shop.example/".to_owned()))),
                3 => {
                    let after = leader.run.all(SHOP)[number].0;
                    leader.run.act(&Action::Replay(after)).unwrap();
                    leader.run.taken.retain(|place| *place <= after);
                }
                4 | 5 => drop(leader.run.pass(number as u64 * 100)),
                _ => {
                    if let Some(action) = in_flight[step % 2].take() {
                        leader.propose(&action);
                    }
                    let status = if number < 60 { 200 } else { 500 };
                    in_flight[step % 2] = leader.round([Lane::Main, Lane::Retry][step % 2], status, 0);
                }
            }
        }
        leader.send_all(200);
        leader.run.pass(DAY_MS);
        leader.send_all(200);
        prop_assert_eq!(leader.run.body().retry_count(), 0);
        for (place, _) in leader.run.all(SHOP) {
            prop_assert!(place <= start || leader.run.taken.contains(&place), "{:?}", place);
        }
    }
}
