//! Three data centres: what calls cost, where stale reads go, and outages of each zone.

use sim::{StaleReads, Zones, round_trips, stale_reads};

use super::{SEEDS, run_all, sample};

#[test]
fn each_call_takes_its_round_trips() {
    let expected = [
        ("transfer in a group", 1),
        ("claim", 1),
        ("linearizable read", 1),
        ("envelope", 1),
        ("signed envelope", 1),
        ("signed envelope within limits", 1),
        ("stale read", 0),
        ("transfer between groups", 3),
        ("transaction in a group", 2),
        ("transaction in a group, and its object", 3),
        ("transaction over three groups", 7),
        ("transaction over three groups, and its object", 8),
    ];
    assert_eq!(round_trips(1), expected);
}

#[test]
fn stale_reads_stay_near_unless_the_replica_is_behind_or_silent() {
    let [behind, back, silent, cut_off] = stale_reads(1);
    assert_eq!(behind, StaleReads { far: 20, slow: 0, old: 0 });
    assert_eq!(back, StaleReads { far: 0, slow: 0, old: 0 });
    assert!(silent.slow == 1 && silent.old == 0, "{silent:?}");
    assert!(cut_off.slow <= 1 && cut_off.old == 20, "{cut_off:?}");
}

#[test]
fn payments_resume_and_leaders_return_whichever_zone_fails() {
    let runs = (1..=SEEDS).map(|seed| (seed, Zones::draw(seed)));
    for report in run_all(&sample::choose(1, runs)) {
        assert!(report.broken.is_empty() && report.counts(), "{report}");
    }
}
