//! The calendar of a credit run: three months in 25 seconds.
//!
//! The cluster has a test clock, which skips to just before each midnight that matters to a line
//! with billing day 1. So requests race with bills, autopay and arrears, and a node that was down
//! or cut off wakes up days behind.

use std::time::Duration;

use ledger::Time;
use products::BusinessDate;
use runtime::simulated;

use crate::cluster::Cluster;
use crate::machine::Calendar;

/// The kind of day that begins at a midnight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Day {
    Billing,
    Due,
    /// The first day after the grace days.
    Late,
}

/// The days, counted from 1 January.
const DAYS: [(Day, u32); 7] = [
    (Day::Billing, 31),
    (Day::Due, 39),
    (Day::Late, 43),
    (Day::Billing, 59),
    (Day::Due, 67),
    (Day::Late, 71),
    (Day::Billing, 90),
];

/// When the first midnight comes, in simulated time. It leaves time to open the credit lines.
const FIRST_MS: u64 = 7_000;
const APART_MS: usize = 3_000;

/// The clock skips to this long before each midnight: enough for a few requests.
pub(crate) const EVENING_MS: u64 = 1_500;

/// How long faults last, so that they cover every midnight.
pub(crate) const HARM_MS: u64 = 25_000;

/// How often the nodes' clocks are moved.
const ADVANCE_EVERY: Duration = Duration::from_millis(50);

#[derive(Clone, Copy, Debug)]
pub(crate) struct Night {
    pub(crate) day: Day,
    pub(crate) midnight: Time,
    /// The simulated time of that midnight.
    pub(crate) elapsed_ms: u64,
}

pub(crate) fn first_day() -> BusinessDate {
    BusinessDate::at(Time(Calendar::USUAL.due_ms))
}

pub(crate) fn all() -> impl Iterator<Item = Night> {
    DAYS.into_iter().zip((FIRST_MS..).step_by(APART_MS)).map(|((day, days), elapsed_ms)| Night {
        day,
        midnight: first_day().plus_days(days).start(),
        elapsed_ms,
    })
}

/// The test clock's time, from the first evening on.
pub(crate) fn time_at(elapsed_ms: u64) -> Option<Time> {
    let has_begun = |night: &Night| night.elapsed_ms <= elapsed_ms.saturating_add(EVENING_MS);
    let night = all().take_while(has_begun).last()?;
    Some(night.midnight.plus_ms(elapsed_ms).minus_ms(night.elapsed_ms))
}

/// Keeps the test clock of every running node on the calendar.
pub(crate) async fn advance_clocks(cluster: Cluster) {
    loop {
        for host in cluster.ids().into_iter().filter_map(|id| cluster.host(id)) {
            host.node.clock().advance_to(Time(Calendar::NIGHTS.honest_ms()));
        }
        simulated::sleep(ADVANCE_EVERY).await;
    }
}
