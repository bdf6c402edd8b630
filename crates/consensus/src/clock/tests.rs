#![allow(clippy::arithmetic_side_effects, reason = "tests with small numbers")]

use super::*;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
const NOON: u64 = 1_800_000_000_000;

/// A reading after `uptime_ms` of uptime, with a wall clock that is off by `wrong_ms`.
fn reading(uptime_ms: u64, wrong_ms: i64) -> Reading {
    Reading { wall_ms: (NOON + uptime_ms).saturating_add_signed(wrong_ms), uptime_ms }
}

/// Three nodes with fresh samples. This node is off by `own`, and the others by `others`.
fn three(own: i64, others: [i64; 2]) -> (Clock, Reading) {
    let now = reading(10_000, own);
    let mut clock = Clock::new(3);
    for (peer, wrong) in (2..).zip(others) {
        clock.heard(peer, reading(10_000, wrong).wall_ms, 0, now);
    }
    (clock, now)
}

#[test]
fn the_median_outvotes_one_wrong_clock_wherever_it_is() {
    for (own, others) in [(DAY_MS as i64, [0, 3]), (0, [-(DAY_MS as i64), 3]), (3, [0, 5_000])] {
        let (mut clock, now) = three(own, others);
        let off = clock.now(now).0.abs_diff(NOON + 10_000);
        assert!(off <= 3, "off by {off}");
        assert_eq!(clock.may_lead(now), own.unsigned_abs() <= 1_000);
    }
    let (clock, now) = three(1_500, [0, 0]);
    assert_eq!(clock.alarm(now), Some(ClockAlarm::Off { by_ms: 1_500 }));
}

#[test]
fn the_travel_time_of_an_answer_is_split_in_half() {
    let now = reading(10_000, 0);
    let mut clock = Clock::new(3);
    clock.heard(2, now.wall_ms - 200, 400, now);
    clock.heard(3, now.wall_ms - 200, 400, now);
    assert_eq!(clock.now(now).0, now.wall_ms);
    // A sample with too long a round trip is ignored.
    clock.heard(2, now.wall_ms + 50_000, 1_001, now);
    assert_eq!(clock.now(now).0, now.wall_ms);
}

#[test]
fn it_runs_at_most_twice_as_fast_and_never_back() {
    let (mut clock, now) = three(0, [0, 0]);
    let first = clock.now(now).0;
    // Two clocks move ahead by 30 s; within 100 ms of real time the cluster clock moves by 200.
    let later = reading(10_100, 0);
    for peer in [2, 3] {
        clock.heard(peer, reading(10_100, 30_000).wall_ms, 0, later);
    }
    assert_eq!(clock.now(later).0, first + 200);
    // They fall 30 s behind, and the cluster clock stops.
    let later = reading(10_200, 0);
    for peer in [2, 3] {
        clock.heard(peer, reading(10_200, -30_000).wall_ms, 0, later);
    }
    assert_eq!(clock.now(later).0, first + 200);
    assert_eq!(clock.now(reading(10_300, 0)).0, first + 200);
}

#[test]
fn two_clocks_that_disagree_are_both_ignored() {
    let mut clock = Clock::new(3);
    let now = reading(10_000, 0);
    clock.heard(2, now.wall_ms + 800, 0, now);
    assert_eq!(clock.now(now).0, now.wall_ms + 400, "800 ms apart: the middle");
    let later = reading(11_000, 0);
    clock.heard(2, later.wall_ms + 5_000, 0, later);
    assert_eq!(clock.now(later).0, later.wall_ms + 400, "carried on by the monotonic clock");
    assert_eq!(clock.alarm(later), Some(ClockAlarm::Disagree { by_ms: 5_000 }));
    assert!(clock.may_lead(later), "neither clock is known to be wrong");
}

#[test]
fn a_jump_waits_for_the_operator() {
    let (mut clock, now) = three(0, [0, 0]);
    let first = clock.now(now).0;
    let jumped = |uptime| reading(uptime, 90_000);
    for peer in [2, 3] {
        clock.heard(peer, jumped(11_000).wall_ms, 0, jumped(11_000));
    }
    assert_eq!(clock.now(jumped(11_000)).0, first + 1_000);
    assert_eq!(clock.alarm(jumped(11_000)), Some(ClockAlarm::Jump { by_ms: 90_000 }));
    clock.accept_jump();
    assert_eq!(clock.now(jumped(11_500)).0, jumped(11_500).wall_ms);
    assert_eq!(clock.alarm(jumped(11_500)), None);
}

#[test]
fn a_start_far_from_the_log_waits_too() {
    for (slept_ms, follows) in [(6 * DAY_MS, true), (8 * DAY_MS, false)] {
        let now = reading(1_000, 0);
        let mut clock = Clock::new(1);
        clock.start_from(Time(now.wall_ms - slept_ms));
        let shown = clock.now(now).0;
        assert_eq!(shown, if follows { now.wall_ms } else { now.wall_ms - slept_ms });
        assert_eq!(clock.alarm(now).is_some(), !follows);
        clock.accept_jump();
        assert_eq!(clock.now(now).0, now.wall_ms);
    }
}

#[test]
fn an_isolated_node_settles_no_time_and_may_not_lead() {
    let wrong = reading(1_000, 90_000);
    let mut clock = Clock::new(3);
    assert_eq!(clock.now(wrong).0, wrong.wall_ms);
    assert!(!clock.may_lead(wrong));
    for peer in [2, 3] {
        clock.heard(peer, reading(1_000, 0).wall_ms, 0, wrong);
    }
    assert_eq!(clock.now(wrong).0, NOON + 1_000, "the first settled value is the median, no jump");
    assert!(!clock.may_lead(wrong), "its own clock is the wrong one");
    // Cut off from the others, the clock advances by the monotonic clock.
    let later = reading(1_000 + FRESH_MS + 1, 90_000);
    assert_eq!(clock.now(later).0, NOON + later.uptime_ms);
    // Two clocks that never agreed do not settle the time until an operator accepts them.
    let now = reading(10_000, 0);
    let mut clock = Clock::new(3);
    clock.heard(2, now.wall_ms + 5_000, 0, now);
    assert_eq!((clock.now(now).0, clock.may_lead(now)), (now.wall_ms, false));
    clock.accept_jump();
    assert_eq!((clock.now(now).0, clock.may_lead(now)), (now.wall_ms, true));
    // A single-node cluster needs no peer.
    assert!(Clock::new(1).may_lead(wrong));
}

#[test]
fn two_equal_halves_give_no_median() {
    let now = reading(10_000, 0);
    let hour = 3_600_000;
    let mut clock = Clock::new(7);
    for (peer, wrong) in [(2, 5), (3, hour), (4, hour)] {
        clock.heard(peer, reading(10_000, wrong).wall_ms, 0, now);
    }
    // The midpoint of the two halves does not settle the time.
    assert_eq!(clock.now(now).0, now.wall_ms);
    assert!(!clock.may_lead(now));
    assert!(matches!(clock.alarm(now), Some(ClockAlarm::Disagree { .. })));
    clock.heard(5, reading(10_000, 3).wall_ms, 0, now);
    assert!(clock.now(now).0.abs_diff(now.wall_ms) <= 5 && clock.may_lead(now));
}

/// A single node that starts with a log that is `slept_ms` old.
fn after_sleeping(slept_ms: u64) -> (Clock, Reading) {
    let now = reading(1_000, 0);
    let mut clock = Clock::new(1);
    clock.start_from(Time(now.wall_ms - slept_ms));
    (clock, now)
}

#[test]
fn an_operator_accepts_only_the_jump_that_was_shown() {
    let (mut clock, now) = after_sleeping(30 * DAY_MS);
    let (old, present) = (Time(now.wall_ms - 30 * DAY_MS), Time(now.wall_ms));
    assert_eq!(clock.accept_jump_to(present.minus_ms(DAY_MS), now), Err(OtherJump));
    assert_eq!(clock.jump(now), Some(Jump { from: old, to: present }));
    assert!(!clock.needs_stamp(old));

    assert_eq!(clock.accept_jump_to(present.minus_ms(5_000), now), Ok(true));
    assert_eq!((clock.now(now), clock.jump(now)), (present, None));
    assert!(clock.needs_stamp(old) && !clock.needs_stamp(present));

    assert_eq!(clock.accept_jump_to(present, now), Ok(false));
    let jumped_again = reading(2_000, DAY_MS as i64);
    assert_eq!(clock.now(jumped_again), present.plus_ms(1_000), "a repeat accepts no later jump");
}

#[test]
fn the_clock_is_stale_from_a_late_start_until_the_jump_is_accepted() {
    let (now, mut clock) = (reading(1_000, 0), Clock::new(3));
    clock.start_from(Time(now.wall_ms - 8 * DAY_MS));
    let is_stale = |clock: &mut Clock, reading| {
        clock.now(reading);
        clock.is_stale()
    };
    assert!(is_stale(&mut clock, now), "before any peer has answered");
    clock.heard(2, now.wall_ms, 0, now);
    assert!(is_stale(&mut clock, now));
    let later = reading(2_000 + FRESH_MS, 0);
    assert!(is_stale(&mut clock, later), "without a median");
    clock.heard(2, later.wall_ms, 0, later);
    clock.accept_jump();
    assert!(!is_stale(&mut clock, later));
}

#[test]
fn machines_that_were_suspended_until_another_business_day_have_a_stale_clock() {
    let (mut clock, now) = after_sleeping(0);
    clock.now(now);
    for (days, is_stale) in [(1, true), (8, true), (-8, false), (0, false)] {
        assert_eq!(clock.now(reading(1_000, days * DAY_MS as i64)).0, now.wall_ms);
        assert_eq!(clock.is_stale(), is_stale, "{days} days");
    }
    let midnight = Date::at(Time(now.wall_ms + DAY_MS)).start();
    clock.now(reading(1_000, (midnight.0 - now.wall_ms - 1) as i64));
    assert!(!clock.is_stale(), "a jump within the day");
}

#[test]
fn clocks_that_were_wrong_at_the_start_are_followed_once_they_are_repaired() {
    for wrong_days in [400, -400] {
        let (mut clock, now) = after_sleeping(DAY_MS);
        assert_eq!(clock.now(reading(1_000, wrong_days * DAY_MS as i64)).0, now.wall_ms - DAY_MS);
        assert_eq!((clock.now(now).0, clock.is_stale()), (now.wall_ms, false));
        assert_eq!(clock.now(reading(1_000, DAY_MS as i64)).0, now.wall_ms, "but no later jump");
    }
}

#[test]
fn a_node_that_missed_the_acceptance_follows_the_log() {
    let (mut clock, now) = after_sleeping(30 * DAY_MS);
    let old = clock.now(now);
    clock.observe(old.plus_ms(500));
    assert_eq!(clock.now(now), old, "the others are still waiting too");
    clock.observe(old.plus_ms(DAY_MS));
    assert_eq!(clock.now(now), old.plus_ms(DAY_MS), "no further than the log vouches for");
    assert!(clock.jump(now).is_some());
    clock.observe(Time(now.wall_ms - 600_000));
    assert_eq!((clock.now(now).0, clock.alarm(now)), (now.wall_ms, None));
}

#[test]
fn log_time_that_was_ahead_all_along_accepts_no_jump() {
    let now = reading(1_000, 0);
    let mut clock = Clock::new(1);
    clock.start_from(Time(now.wall_ms + DAY_MS));
    assert_eq!(clock.now(now).0, now.wall_ms);
    clock.observe(Time(now.wall_ms + DAY_MS));
    assert_eq!(clock.now(reading(1_000, 2 * DAY_MS as i64)).0, now.wall_ms);
}

#[test]
fn a_restored_cluster_starts_at_the_present_but_never_goes_back_by_itself() {
    let now = reading(1_000, 0);
    let (old, future) = (Time(now.wall_ms - 400 * DAY_MS), Time(now.wall_ms + 400 * DAY_MS));
    for (backup, shown) in [(old, Time(now.wall_ms)), (future, future)] {
        let mut clock = Clock::new(1);
        clock.start_from_backup(backup);
        assert_eq!(clock.now(now), shown);
        assert_eq!(clock.needs_stamp(backup), backup == old);
    }
}

#[test]
fn a_reading_before_the_log_is_known_settles_nothing() {
    let now = reading(1_000, 0);
    let mut clock = Clock::new(1);
    clock.now(now);
    clock.start_from(Time(now.wall_ms - 30 * DAY_MS));
    assert_eq!(clock.now(now).0, now.wall_ms - 30 * DAY_MS);
}
