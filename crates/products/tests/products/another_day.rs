//! The tests that depend on dates, run again in a process whose days end at UTC-5.

use std::env;
use std::process::Command;

use ledger::DayOffset;

const OFFSET: &str = "PAYCORE_TEST_DAY_OFFSET";
const THIS: &str = "another_day::the_date_tests_pass_at_utc_minus_5";

const DATE_TESTS: &[&str] = &[
    "charges::",
    "closures::golden",
    "credit::score",
    "credit::servicing",
    "credit::timers",
    "credit::rules::autopay",
    "customers::",
    "lines::scripts",
    "midnight::",
    "scores::scripts",
    "service_orders::scripts",
    "treasury::",
    "wallets::",
    "worked_examples::",
];

/// On one thread, tests run in the order of their names. So in the second process this one runs first, and sets the offset.
#[test]
#[allow(clippy::disallowed_methods, reason = "the test reads the environment, and no rule does")]
fn the_date_tests_pass_at_utc_minus_5() {
    if let Ok(offset) = env::var(OFFSET) {
        return offset.parse::<DayOffset>().unwrap().adopt();
    }
    let mut again = Command::new(env::current_exe().unwrap());
    again.env(OFFSET, "-05:00").env_remove("UPDATE_GOLDENFILES");
    let output = again.args(["--test-threads=1", THIS]).args(DATE_TESTS).output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success(), "{printed}");
    assert!(printed.contains(&format!(" tests\ntest {THIS} ")), "{printed}");
    for filter in DATE_TESTS {
        assert!(printed.contains(filter), "no test matches {filter}");
    }
}
