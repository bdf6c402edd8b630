//! The cluster clock, which leaders use to timestamp batches.
//!
//! Nodes exchange their wall clocks. The cluster clock is the median, so one wrong clock in three
//! has no effect. A timestamp is only a proposal (the ledger takes the maximum), so nodes need not
//! agree exactly. The clock guarantees only that one machine's error never becomes log time:
//!
//! - It runs at most twice as fast as real time, and stops while the median is behind it.
//! - If two clocks, or two equal halves of the clocks, are more than a second apart, there is no
//!   median. The last value then advances by the monotonic clock.
//! - A node whose own clock is more than a second off the median does not lead.
//! - A jump of the median by more than a minute (at startup: more than seven days from log time) is
//!   not followed until an operator accepts it. A newly restored cluster follows a forward jump at
//!   once.
//! - While a forward jump would change the business day, the clock is *stale*: either it or most machines are wrong, so nothing may be dated by it.
//! - A node that missed the acceptance follows once log time has jumped, because waiting then
//!   protects nothing.
//!
//! All clocks are stored as offsets from this machine's monotonic clock, so samples of different
//! ages can be compared. [`Clock`] is a plain value: it takes readings as arguments and reads no
//! clock itself.
//!
//! A cluster created with a test clock uses that for timestamps instead (`test_clock`).

mod test_clock;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::Instant;

use ledger::Time;
use ledger::days::Date;

use self::test_clock::TestClock;

/// How far two clocks may be apart before one of them counts as wrong.
const APART_MS_MAX: u64 = 1_000;

/// A larger change of the median cannot be drift, since nodes exchange clocks several times a
/// second.
const JUMP_MS_MAX: u64 = 60_000;

/// The longest plausible downtime: a week may be maintenance, but a year is a dead clock battery.
const START_JUMP_MS_MAX: u64 = 7 * 24 * 60 * 60 * 1_000;

/// A peer's sample expires after this long: fifteen missed heartbeats.
const FRESH_MS: u64 = 3_000;

/// A sample with a longer round trip is too imprecise, and is ignored.
const ROUND_TRIP_MS_MAX: u64 = 1_000;

/// The source of wall time and monotonic time. The simulator has its own.
pub trait TimeSource: Send + Sync {
    fn read(&self) -> Reading;
}

/// This machine's clocks at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reading {
    /// Milliseconds since 1970-01-01 UTC. May jump.
    pub wall_ms: u64,
    /// Monotonic milliseconds since an arbitrary start.
    pub uptime_ms: u64,
}

#[derive(Debug)]
pub struct SystemClocks {
    started: Instant,
}

impl Default for SystemClocks {
    fn default() -> Self {
        Self { started: Instant::now() }
    }
}

impl TimeSource for SystemClocks {
    fn read(&self) -> Reading {
        Reading {
            wall_ms: ::runtime::wall_ms(),
            uptime_ms: u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX),
        }
    }
}

/// A clock problem that needs an operator. None of these stops the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClockAlarm {
    /// Repair this machine's time service. The node does not lead until then.
    #[error("this machine's clock is {by_ms} ms off the cluster's")]
    Off { by_ms: u64 },
    /// Repair the time service of one of the two machines that are left.
    #[error("the only two clocks are {by_ms} ms apart")]
    Disagree { by_ms: u64 },
    /// Find out why most clocks moved. If they are right now, accept the jump.
    #[error("the cluster's clock would jump by {by_ms} ms")]
    Jump { by_ms: u64 },
    /// A wrong time has reached the log, and log time never runs backwards.
    #[error(
        "log time is {by_ms} ms ahead of the clocks and stands still until they catch up; nothing expires or comes due meanwhile"
    )]
    LogAhead { by_ms: u64 },
}

/// A jump of the median (`to`) that the cluster clock (`from`) has not followed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Jump {
    pub from: Time,
    pub to: Time,
}

/// The machines' clocks no longer show the time that the operator confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the machines' clocks have moved again")]
pub struct OtherJump;

/// The latest sample of another node's clock.
#[derive(Clone, Copy, Debug)]
struct Heard {
    offset_ms: i64,
    at_uptime_ms: u64,
}

/// The last value that the clock returned.
#[derive(Clone, Copy, Debug)]
struct Shown {
    time_ms: u64,
    uptime_ms: u64,
}

/// The result of comparing the unexpired samples.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    /// Only this node's clock is known, in a cluster of several.
    Alone,
    /// Half of the clocks are too far from the other half.
    Disagree { by_ms: u64 },
    /// The median's offset, and how far this node's clock is off it.
    Median { offset_ms: i64, own_off_ms: u64 },
}

#[derive(Debug)]
#[allow(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Clock {
    nodes: usize,
    peers: BTreeMap<u64, Heard>,
    shown: Option<Shown>,
    /// Log time at node start, until the first reading has been checked against it.
    started_from: Option<Time>,
    /// The node's state comes from a backup, and nothing has been logged since.
    is_restored: bool,
    jump_accepted: bool,
    /// The clock started from log time, because the median was implausible, and has not met the median since.
    is_provisional: bool,
    /// Kept while there is no median, so that a lost sample does not end it.
    is_stale: bool,
    /// The newest log time that this node has applied.
    log_time: Time,
    /// Log time has moved since the clock was last compared with the median.
    log_has_moved: bool,
    /// The target of the last jump.
    jumped_to: Time,
}

impl Clock {
    #[must_use]
    pub fn new(nodes: usize) -> Self {
        Self {
            nodes,
            peers: BTreeMap::new(),
            shown: None,
            started_from: None,
            is_restored: false,
            jump_accepted: false,
            is_provisional: false,
            is_stale: false,
            log_time: Time(0),
            log_has_moved: false,
            jumped_to: Time(0),
        }
    }

    pub fn set_nodes(&mut self, nodes: usize) {
        self.nodes = nodes;
    }

    /// Sets the newest log time of an existing cluster. The first reading is checked against it.
    pub fn start_from(&mut self, log_time: Time) {
        // A status request during startup may have read the clock before log time was known.
        // Discard that reading.
        self.shown = None;
        self.started_from = Some(log_time);
        self.log_time = log_time;
    }

    /// As [`Self::start_from`], for the first start after a restore: the backup may be of any age.
    pub fn start_from_backup(&mut self, log_time: Time) {
        self.start_from(log_time);
        self.is_restored = true;
    }

    /// Records the log time of one of this node's replicas.
    pub fn observe(&mut self, log_time: Time) {
        if log_time > self.log_time {
            (self.log_time, self.log_has_moved) = (log_time, true);
        }
    }

    /// Whether a group with this log time has yet to log the last jump. Its leader then proposes an empty batch.
    #[must_use]
    pub fn needs_stamp(&self, log_time: Time) -> bool {
        log_time < self.jumped_to
    }

    /// Records a peer's wall clock, which the peer read during the `round_trip_ms` before `now`.
    pub fn heard(&mut self, peer: u64, wall_ms: u64, round_trip_ms: u64, now: Reading) {
        if round_trip_ms > ROUND_TRIP_MS_MAX {
            return;
        }
        let there_now = wall_ms.saturating_add(round_trip_ms / 2);
        self.peers
            .insert(peer, Heard { offset_ms: offset(there_now, now), at_uptime_ms: now.uptime_ms });
    }

    /// The cluster's time. It goes backwards only through an accepted jump.
    pub fn now(&mut self, reading: Reading) -> Time {
        let verdict = self.verdict(reading);
        let shown = match (self.shown, verdict) {
            // Without a median, the node's own clock is used. It becomes the settled value only if
            // an operator has accepted it.
            (None, Verdict::Disagree { .. }) if std::mem::take(&mut self.jump_accepted) => {
                self.is_stale = false;
                reading.wall_ms
            }
            (None, Verdict::Alone | Verdict::Disagree { .. }) => {
                let from = self.started_from.filter(|_| !self.is_restored);
                self.is_stale = from.is_some_and(|from| is_far_behind(from.0, reading.wall_ms));
                return Time(self.unsettled(reading));
            }
            (None, Verdict::Median { offset_ms, .. }) => self.first(at(offset_ms, reading)),
            (Some(shown), Verdict::Alone | Verdict::Disagree { .. }) => carried(shown, reading),
            (Some(shown), Verdict::Median { offset_ms, .. }) => {
                self.next(shown, at(offset_ms, reading), reading)
            }
        };
        if let Verdict::Median { offset_ms, .. } = verdict {
            let machines = at(offset_ms, reading);
            self.is_stale = machines.saturating_sub(shown) > JUMP_MS_MAX
                && Date::at(Time(shown)) != Date::at(Time(machines));
        }
        self.shown = Some(Shown { time_ms: shown, uptime_ms: reading.uptime_ms });
        Time(shown)
    }

    /// Whether the clock was a jump and a business day behind the machines' clocks when it was last read.
    #[must_use]
    pub const fn is_stale(&self) -> bool {
        self.is_stale
    }

    /// The value that [`Self::now`] returned in this millisecond, unless a jump may be due.
    fn unchanged(&self, reading: Reading) -> Option<Time> {
        let shown = self.shown.filter(|_| !self.jump_accepted && !self.log_has_moved)?;
        (shown.uptime_ms == reading.uptime_ms).then_some(Time(shown.time_ms))
    }

    /// Whether this node may lead: its clock is near the median or, without a median, the time was
    /// settled earlier.
    #[must_use]
    pub fn may_lead(&self, reading: Reading) -> bool {
        match self.verdict(reading) {
            Verdict::Alone | Verdict::Disagree { .. } => self.shown.is_some(),
            Verdict::Median { own_off_ms, .. } => own_off_ms <= APART_MS_MAX,
        }
    }

    #[must_use]
    pub fn alarm(&self, reading: Reading) -> Option<ClockAlarm> {
        match self.verdict(reading) {
            Verdict::Alone => None,
            Verdict::Disagree { by_ms } => Some(ClockAlarm::Disagree { by_ms }),
            Verdict::Median { own_off_ms, .. } if own_off_ms > APART_MS_MAX => {
                Some(ClockAlarm::Off { by_ms: own_off_ms })
            }
            Verdict::Median { offset_ms, .. } => {
                if let Some(Jump { from, to }) = self.jump(reading) {
                    return Some(ClockAlarm::Jump { by_ms: from.0.abs_diff(to.0) });
                }
                let by_ms = self.log_time.0.saturating_sub(at(offset_ms, reading));
                (by_ms > JUMP_MS_MAX).then_some(ClockAlarm::LogAhead { by_ms })
            }
        }
    }

    /// The jump that awaits an operator's acceptance, if any.
    #[must_use]
    pub fn jump(&self, reading: Reading) -> Option<Jump> {
        let Verdict::Median { offset_ms, .. } = self.verdict(reading) else { return None };
        let (from, to) = (carried(self.shown?, reading), at(offset_ms, reading));
        (from.abs_diff(to) > JUMP_MS_MAX).then_some(Jump { from: Time(from), to: Time(to) })
    }

    /// Follows the pending jump, and returns whether there was one.
    ///
    /// # Errors
    /// If the jump does not end near `to`.
    pub fn accept_jump_to(&mut self, to: Time, reading: Reading) -> Result<bool, OtherJump> {
        self.now(reading);
        let Some(jump) = self.jump(reading) else { return Ok(false) };
        if jump.to.0.abs_diff(to.0) > JUMP_MS_MAX {
            return Err(OtherJump);
        }
        self.accept_jump();
        self.now(reading);
        Ok(true)
    }

    /// Whether the peer has answered a heartbeat recently.
    #[must_use]
    pub fn has_heard(&self, peer: u64, now: Reading) -> bool {
        let heard = self.peers.get(&peer);
        heard.is_some_and(|heard| now.uptime_ms.saturating_sub(heard.at_uptime_ms) <= FRESH_MS)
    }

    /// Records that an operator has confirmed the machines' clocks.
    pub fn accept_jump(&mut self) {
        self.jump_accepted = true;
    }

    fn verdict(&self, now: Reading) -> Verdict {
        let own = offset(now.wall_ms, now);
        let is_fresh =
            |heard: &&Heard| now.uptime_ms.saturating_sub(heard.at_uptime_ms) <= FRESH_MS;
        let mut offsets: Vec<i64> =
            self.peers.values().filter(is_fresh).map(|heard| heard.offset_ms).collect();
        offsets.push(own);
        offsets.sort_unstable();
        let (low, high) = middle(&offsets);
        let by_ms = low.abs_diff(high);
        match offsets.as_slice() {
            [_] if self.nodes > 1 => Verdict::Alone,
            // The clocks form two equal halves. Their midpoint would be a time that no clock shows.
            _ if by_ms > APART_MS_MAX => Verdict::Disagree { by_ms },
            sorted => {
                let median = low.midpoint(high);
                // Two clocks are equally far from their midpoint, so neither counts as off.
                let own_off_ms = if sorted.len() > 2 { own.abs_diff(median) } else { 0 };
                Verdict::Median { offset_ms: median, own_off_ms }
            }
        }
    }

    fn unsettled(&self, reading: Reading) -> u64 {
        self.started_from.map_or(reading.wall_ms, |from| from.0.max(reading.wall_ms))
    }

    /// The first value: the median, unless it is implausibly far from log time.
    fn first(&mut self, target: u64) -> u64 {
        match self.started_from.take() {
            Some(from) if from.0.abs_diff(target) > START_JUMP_MS_MAX => {
                self.is_provisional = true;
                if self.is_restored && from.0 < target { self.land(target) } else { from.0 }
            }
            Some(_) | None => target,
        }
    }

    fn next(&mut self, shown: Shown, target: u64, reading: Reading) -> u64 {
        // An acceptance applies only to the jump that the operator saw, not to a later one.
        let is_accepted = std::mem::take(&mut self.jump_accepted);
        let log_has_moved = std::mem::take(&mut self.log_has_moved);
        let carried = carried(shown, reading);
        if carried.abs_diff(target) > JUMP_MS_MAX {
            let log_has_jumped =
                log_has_moved && self.log_time.0 > carried.saturating_add(JUMP_MS_MAX);
            // Clocks that were wrong at the start have been repaired. A node that started now would follow them.
            let is_repaired =
                self.is_provisional && carried < target && !is_far_behind(carried, target);
            return match (is_accepted || is_repaired, log_has_jumped) {
                (true, _) => self.land(target),
                (false, true) => self.follow_log(target),
                (false, false) => carried,
            };
        }
        self.is_provisional = false;
        let elapsed = reading.uptime_ms.saturating_sub(shown.uptime_ms);
        target.clamp(shown.time_ms, carried.saturating_add(elapsed))
    }

    /// Follows a jump that another node has logged, as far as a node that started now would.
    fn follow_log(&mut self, target: u64) -> u64 {
        let logged = self.log_time.0;
        let is_near = logged <= target.saturating_add(JUMP_MS_MAX)
            && target <= logged.saturating_add(START_JUMP_MS_MAX);
        if is_near { self.land(target) } else { logged }
    }

    fn land(&mut self, target: u64) -> u64 {
        (self.jumped_to, self.is_provisional) = (Time(target), false);
        target
    }
}

const fn is_far_behind(time_ms: u64, machines_ms: u64) -> bool {
    machines_ms.saturating_sub(time_ms) > START_JUMP_MS_MAX
}

fn offset(wall_ms: u64, now: Reading) -> i64 {
    i64::try_from(i128::from(wall_ms).saturating_sub(i128::from(now.uptime_ms))).unwrap_or(i64::MAX)
}

fn at(offset_ms: i64, now: Reading) -> u64 {
    now.uptime_ms.saturating_add_signed(offset_ms)
}

fn carried(shown: Shown, now: Reading) -> u64 {
    shown.time_ms.saturating_add(now.uptime_ms.saturating_sub(shown.uptime_ms))
}

/// The two middle values of a sorted, non-empty slice. They are the same value if the length is
/// odd.
fn middle(sorted: &[i64]) -> (i64, i64) {
    let upper = sorted.len() / 2;
    let lower = sorted.len().saturating_sub(1) / 2;
    let pick = |index: usize| sorted.get(index).copied().unwrap_or_default();
    (pick(lower), pick(upper))
}

/// The node's cluster clock, shared by all its shards.
pub struct ClusterClock {
    source: Arc<dyn TimeSource>,
    clock: RwLock<Clock>,
    /// Replaces the time of `clock`, which then only decides whether this node may lead.
    test_clock: Option<Mutex<TestClock>>,
    /// The latest log time that a reader has waited for.
    wanted_ms: AtomicU64,
}

impl ClusterClock {
    #[must_use]
    pub fn new(source: Arc<dyn TimeSource>, clock: Clock) -> Self {
        Self { source, clock: RwLock::new(clock), test_clock: None, wanted_ms: AtomicU64::new(0) }
    }

    /// Adds a test clock that starts at `start`, if that is given.
    pub(crate) fn with_test_clock(self, start: Option<Time>) -> Self {
        let test_clock = start.map(|start| Mutex::new(TestClock::new(start, self.source.read())));
        Self { test_clock, ..self }
    }

    #[must_use]
    pub const fn is_test_clock(&self) -> bool {
        self.test_clock.is_some()
    }

    /// Moves a test clock forward to `to`. The real clock does not move.
    pub fn advance_to(&self, to: Time) {
        if let Some(mut test_clock) = self.test_clock() {
            test_clock.advance_to(to, self.source.read());
        }
    }

    /// The cluster's time, which leaders use for timestamps.
    #[must_use]
    pub fn now(&self) -> Time {
        let reading = self.source.read();
        let unchanged = self.read().unchanged(reading);
        // The source is read again under the lock, so that the readings of several threads arrive in order.
        let real = unchanged.unwrap_or_else(|| self.clock().now(self.source.read()));
        self.test_clock().map_or(real, |test_clock| test_clock.now(reading))
    }

    /// This machine's own clocks.
    #[must_use]
    pub fn reading(&self) -> Reading {
        self.source.read()
    }

    #[must_use]
    pub fn may_lead(&self) -> bool {
        let reading = self.source.read();
        self.read().may_lead(reading)
    }

    #[must_use]
    pub fn alarm(&self) -> Option<ClockAlarm> {
        let reading = self.source.read();
        let alarm = self.read().alarm(reading);
        alarm.filter(|alarm| !(self.is_test_clock() && matches!(alarm, ClockAlarm::Jump { .. })))
    }

    #[must_use]
    pub fn has_heard(&self, peer: u64) -> bool {
        let reading = self.source.read();
        self.read().has_heard(peer, reading)
    }

    #[must_use]
    pub fn jump(&self) -> Option<Jump> {
        let reading = self.source.read();
        self.read().jump(reading).filter(|_| !self.is_test_clock())
    }

    /// See [`Clock::is_stale`].
    #[must_use]
    pub fn is_stale(&self) -> bool {
        !self.is_test_clock() && self.read().is_stale()
    }

    /// See [`Clock::accept_jump_to`].
    pub fn accept_jump_to(&self, to: Time) -> Result<bool, OtherJump> {
        let reading = self.source.read();
        self.clock().accept_jump_to(to, reading)
    }

    pub fn observe(&self, log_time: Time) {
        match self.test_clock() {
            Some(mut test_clock) => test_clock.observe(log_time, self.source.read()),
            None => self.clock().observe(log_time),
        }
    }

    /// Whether the leader of a group with this log time should propose an empty batch to bring it up to the clock.
    #[must_use]
    pub fn needs_stamp(&self, log_time: Time) -> bool {
        if log_time.0 < self.wanted_ms.load(Ordering::Relaxed) {
            return log_time < self.now();
        }
        match self.test_clock() {
            Some(test_clock) => test_clock.needs_stamp(log_time, self.source.read()),
            None => self.read().needs_stamp(log_time),
        }
    }

    /// Has this node's idle leaders bring their log times up to `time`, as far as the clock has come.
    pub fn ask_for_stamp(&self, time: Time) {
        self.wanted_ms.fetch_max(time.min(self.now()).0, Ordering::Relaxed);
    }

    /// Sets the newest log time on this node's disk, and whether that disk was just restored from a
    /// backup.
    pub(crate) fn start_from(&self, log_time: Time, is_restored: bool) {
        if self.is_test_clock() {
            self.observe(log_time);
        } else if is_restored {
            self.clock().start_from_backup(log_time);
        } else {
            self.clock().start_from(log_time);
        }
    }

    pub(crate) fn set_nodes(&self, nodes: usize) {
        self.clock().set_nodes(nodes);
    }

    /// Records a peer's clock from its reply to a request sent at `sent`.
    pub(crate) fn heard(&self, peer: u64, wall_ms: u64, sent: Reading) {
        let reading = self.source.read();
        let round_trip_ms = reading.uptime_ms.saturating_sub(sent.uptime_ms);
        self.clock().heard(peer, wall_ms, round_trip_ms, reading);
    }

    fn test_clock(&self) -> Option<std::sync::MutexGuard<'_, TestClock>> {
        Some(self.test_clock.as_ref()?.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn read(&self) -> std::sync::RwLockReadGuard<'_, Clock> {
        self.clock.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn clock(&self) -> std::sync::RwLockWriteGuard<'_, Clock> {
        // Every change is a single assignment, so a poisoned lock still guards a valid state.
        self.clock.write().unwrap_or_else(PoisonError::into_inner)
    }
}

impl std::fmt::Debug for ClusterClock {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ClusterClock").field("clock", &*self.clock()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
