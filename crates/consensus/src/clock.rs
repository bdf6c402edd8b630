//! The cluster clock: what a leader stamps its batches with.
//!
//! Nodes tell each other their wall clocks. The cluster clock is their median, so one wrong clock among three moves
//! nothing. A stamp is only a proposal (the ledger takes the maximum), so the clock promises no agreement, only that no
//! single machine's mistake becomes log time:
//!
//! - it runs at most twice as fast as real time, and stands still while the median is behind it;
//! - of only two clocks more than a second apart, or of two halves, nobody can say which is wrong: its last value goes on by
//!   the monotonic clock;
//! - a node whose own clock is more than a second off the median does not lead;
//! - a jump of the median by more than a minute (at start: by more than seven days from the log) is not followed until
//!   an operator accepts it. A cluster that was just restored from a backup follows a jump forward at once;
//! - a node that missed the acceptance learns of it from the log: once log time has made the jump, waiting protects nothing.
//!
//! All clocks are kept as offsets to this machine's monotonic clock, so they are compared without asking when each was
//! heard. [`Clock`] is a plain value: readings come in as numbers, nothing here looks at a clock.
//!
//! A cluster that was created with a test clock stamps with that instead (`test_clock`).

mod test_clock;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::Instant;

use ledger::Time;

use self::test_clock::TestClock;

/// How far two clocks may be apart before one of them counts as wrong.
const APART_MS_MAX: u64 = 1_000;

/// A change of the median that no honest drift explains while nodes talk several times a second.
const JUMP_MS_MAX: u64 = 60_000;

/// How far a cluster may have slept: a week of maintenance is normal, a year is a dead clock battery.
const START_JUMP_MS_MAX: u64 = 7 * 24 * 60 * 60 * 1_000;

/// A clock not heard for so long is no longer counted: fifteen missed beats.
const FRESH_MS: u64 = 3_000;

/// An answer that took longer says too little about when its clock was read.
const ROUND_TRIP_MS_MAX: u64 = 1_000;

/// Where wall time and monotonic time come from; the simulator has its own.
pub trait TimeSource: Send + Sync {
    /// Reads both clocks of this machine.
    fn read(&self) -> Reading;
}

/// This machine's clocks at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reading {
    /// Milliseconds since 1970-01-01 UTC. May jump.
    pub wall_ms: u64,
    /// Milliseconds since some fixed moment. Never jumps, never goes back.
    pub uptime_ms: u64,
}

/// The operating system's clocks.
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

/// What an operator should look at. None of these stops the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClockAlarm {
    /// Repair this machine's time service. The node does not lead until then.
    #[error("this machine's clock is {by_ms} ms off the cluster's")]
    Off {
        /// How far, in either direction.
        by_ms: u64,
    },
    /// Repair the time service of one of the two machines that are left.
    #[error("the only two clocks are {by_ms} ms apart")]
    Disagree {
        /// How far.
        by_ms: u64,
    },
    /// Find out why most clocks moved. If they are right now, accept the jump.
    #[error("the cluster's clock would jump by {by_ms} ms")]
    Jump {
        /// How far, in either direction.
        by_ms: u64,
    },
    /// A wrong time has reached the log, and log time never runs backwards.
    #[error(
        "log time is {by_ms} ms ahead of the clocks and stands still until they catch up; nothing expires or comes due meanwhile"
    )]
    LogAhead {
        /// How far.
        by_ms: u64,
    },
}

/// A jump of the median that the cluster clock has not followed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Jump {
    /// What the cluster clock shows.
    pub from: Time,
    /// What the machines' clocks show.
    pub to: Time,
}

/// The machines' clocks no longer show the time that the operator confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the machines' clocks have moved again")]
pub struct OtherJump;

/// Another node's clock, as last heard.
#[derive(Clone, Copy, Debug)]
struct Heard {
    offset_ms: i64,
    at_uptime_ms: u64,
}

/// What the clock showed last.
#[derive(Clone, Copy, Debug)]
struct Shown {
    time_ms: u64,
    uptime_ms: u64,
}

/// What the fresh clocks say.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    /// Only this node's clock is known, in a cluster of several.
    Alone,
    /// Half of the clocks are too far from the other half.
    Disagree { by_ms: u64 },
    /// The median's offset, and how far this node's clock is off it.
    Median { offset_ms: i64, own_off_ms: u64 },
}

/// The cluster clock as a plain value.
#[derive(Debug)]
pub struct Clock {
    nodes: usize,
    peers: BTreeMap<u64, Heard>,
    shown: Option<Shown>,
    /// Log time when the node started, until the first reading is judged by it.
    started_from: Option<Time>,
    /// The node's state comes from a backup, and nothing has been logged since.
    is_restored: bool,
    jump_accepted: bool,
    /// The newest log time that this node has applied.
    log_time: Time,
    /// Log time has moved since the clock was last compared with the median.
    log_has_moved: bool,
    /// Where the last jump landed.
    jumped_to: Time,
}

impl Clock {
    /// A clock for a cluster of `nodes`.
    #[must_use]
    pub fn new(nodes: usize) -> Self {
        Self {
            nodes,
            peers: BTreeMap::new(),
            shown: None,
            started_from: None,
            is_restored: false,
            jump_accepted: false,
            log_time: Time(0),
            log_has_moved: false,
            jumped_to: Time(0),
        }
    }

    /// The cluster has grown or shrunk.
    pub fn set_nodes(&mut self, nodes: usize) {
        self.nodes = nodes;
    }

    /// Tells the newest log time of a cluster that was there before: the first reading is judged by it.
    pub fn start_from(&mut self, log_time: Time) {
        // A status request during the start has read the clock without knowing the log. That reading must not count.
        self.shown = None;
        self.started_from = Some(log_time);
        self.log_time = log_time;
    }

    /// As [`Self::start_from`], for the first start after a restore: the backup may be of any age.
    pub fn start_from_backup(&mut self, log_time: Time) {
        self.start_from(log_time);
        self.is_restored = true;
    }

    /// Takes in the log time of one of this node's replicas.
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

    /// Takes in another node's wall clock: read by it sometime within the `round_trip_ms` before `now`.
    pub fn heard(&mut self, peer: u64, wall_ms: u64, round_trip_ms: u64, now: Reading) {
        if round_trip_ms > ROUND_TRIP_MS_MAX {
            return;
        }
        let there_now = wall_ms.saturating_add(round_trip_ms / 2);
        self.peers
            .insert(peer, Heard { offset_ms: offset(there_now, now), at_uptime_ms: now.uptime_ms });
    }

    /// The cluster's time. It never runs back, except when an accepted jump does.
    pub fn now(&mut self, reading: Reading) -> Time {
        let verdict = self.verdict(reading);
        let shown = match (self.shown, verdict) {
            // Whoever is alone leads nothing: its own clock will do, and binds nobody later.
            (None, Verdict::Disagree { .. }) if std::mem::take(&mut self.jump_accepted) => {
                reading.wall_ms
            }
            (None, Verdict::Alone | Verdict::Disagree { .. }) => {
                return Time(self.unsettled(reading));
            }
            (None, Verdict::Median { offset_ms, .. }) => self.first(at(offset_ms, reading)),
            (Some(shown), Verdict::Alone | Verdict::Disagree { .. }) => carried(shown, reading),
            (Some(shown), Verdict::Median { offset_ms, .. }) => {
                self.next(shown, at(offset_ms, reading), reading)
            }
        };
        self.shown = Some(Shown { time_ms: shown, uptime_ms: reading.uptime_ms });
        Time(shown)
    }

    /// What [`Self::now`] has shown in this millisecond, unless a jump may be due.
    fn unchanged(&self, reading: Reading) -> Option<Time> {
        let shown = self.shown.filter(|_| !self.jump_accepted && !self.log_has_moved)?;
        (shown.uptime_ms == reading.uptime_ms).then_some(Time(shown.time_ms))
    }

    /// Whether this node may lead: it has once settled the time with others, and its own clock is not the wrong one.
    #[must_use]
    pub fn may_lead(&self, reading: Reading) -> bool {
        match self.verdict(reading) {
            Verdict::Alone | Verdict::Disagree { .. } => self.shown.is_some(),
            Verdict::Median { own_off_ms, .. } => own_off_ms <= APART_MS_MAX,
        }
    }

    /// What an operator should look at now.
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

    /// The jump that waits for an operator, if there is one.
    #[must_use]
    pub fn jump(&self, reading: Reading) -> Option<Jump> {
        let Verdict::Median { offset_ms, .. } = self.verdict(reading) else { return None };
        let (from, to) = (carried(self.shown?, reading), at(offset_ms, reading));
        (from.abs_diff(to) > JUMP_MS_MAX).then_some(Jump { from: Time(from), to: Time(to) })
    }

    /// Follows the waiting jump, provided that it leads to about `to`. Returns whether there was one.
    ///
    /// # Errors
    /// When it leads elsewhere.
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

    /// Whether another node has answered a beat lately.
    #[must_use]
    pub fn has_heard(&self, peer: u64, now: Reading) -> bool {
        let heard = self.peers.get(&peer);
        heard.is_some_and(|heard| now.uptime_ms.saturating_sub(heard.at_uptime_ms) <= FRESH_MS)
    }

    /// An operator has looked at the jump and says the clocks are right now.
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
            // As many clocks on one side as on the other: what lies between them is a time that none shows.
            _ if by_ms > APART_MS_MAX => Verdict::Disagree { by_ms },
            sorted => {
                let median = low.midpoint(high);
                // Of two clocks, both are equally far from their middle.
                let own_off_ms = if sorted.len() > 2 { own.abs_diff(median) } else { 0 };
                Verdict::Median { offset_ms: median, own_off_ms }
            }
        }
    }

    fn unsettled(&self, reading: Reading) -> u64 {
        self.started_from.map_or(reading.wall_ms, |from| from.0.max(reading.wall_ms))
    }

    /// The first value: the median, unless that is absurdly far from what the log says.
    fn first(&mut self, target: u64) -> u64 {
        match self.started_from.take() {
            Some(from) if from.0.abs_diff(target) > START_JUMP_MS_MAX => {
                if self.is_restored && from.0 < target { self.land(target) } else { from.0 }
            }
            Some(_) | None => target,
        }
    }

    fn next(&mut self, shown: Shown, target: u64, reading: Reading) -> u64 {
        // The operator's word is good for the jump he saw, not for a later one.
        let is_accepted = std::mem::take(&mut self.jump_accepted);
        let log_has_moved = std::mem::take(&mut self.log_has_moved);
        let carried = carried(shown, reading);
        if carried.abs_diff(target) > JUMP_MS_MAX {
            let log_has_jumped =
                log_has_moved && self.log_time.0 > carried.saturating_add(JUMP_MS_MAX);
            return match (is_accepted, log_has_jumped) {
                (true, _) => self.land(target),
                (false, true) => self.follow_log(target),
                (false, false) => carried,
            };
        }
        let elapsed = reading.uptime_ms.saturating_sub(shown.uptime_ms);
        target.clamp(shown.time_ms, carried.saturating_add(elapsed))
    }

    /// Another node has logged a jump. This node goes as far forward as it would if it were started now.
    fn follow_log(&mut self, target: u64) -> u64 {
        let logged = self.log_time.0;
        let is_near = logged <= target.saturating_add(JUMP_MS_MAX)
            && target <= logged.saturating_add(START_JUMP_MS_MAX);
        if is_near { self.land(target) } else { logged }
    }

    fn land(&mut self, target: u64) -> u64 {
        self.jumped_to = Time(target);
        target
    }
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

/// The middle one of sorted numbers, twice; or the two middle ones. Never called without any.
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
}

impl ClusterClock {
    /// A clock that reads this source.
    #[must_use]
    pub fn new(source: Arc<dyn TimeSource>, clock: Clock) -> Self {
        Self { source, clock: RwLock::new(clock), test_clock: None }
    }

    /// The same with a test clock that starts at `start`, if that is given.
    pub(crate) fn with_test_clock(self, start: Option<Time>) -> Self {
        let test_clock = start.map(|start| Mutex::new(TestClock::new(start, self.source.read())));
        Self { test_clock, ..self }
    }

    /// Whether the cluster has a test clock.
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

    /// The cluster's time: what a leader stamps with.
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

    /// Whether this node may lead.
    #[must_use]
    pub fn may_lead(&self) -> bool {
        let reading = self.source.read();
        self.read().may_lead(reading)
    }

    /// What an operator should look at now.
    #[must_use]
    pub fn alarm(&self) -> Option<ClockAlarm> {
        let reading = self.source.read();
        let alarm = self.read().alarm(reading);
        alarm.filter(|alarm| !(self.is_test_clock() && matches!(alarm, ClockAlarm::Jump { .. })))
    }

    /// Whether another node has answered a beat lately.
    #[must_use]
    pub fn has_heard(&self, peer: u64) -> bool {
        let reading = self.source.read();
        self.read().has_heard(peer, reading)
    }

    /// The jump that waits for an operator, if there is one.
    #[must_use]
    pub fn jump(&self) -> Option<Jump> {
        let reading = self.source.read();
        self.read().jump(reading).filter(|_| !self.is_test_clock())
    }

    /// See [`Clock::accept_jump_to`].
    ///
    /// # Errors
    /// When the jump leads elsewhere.
    pub fn accept_jump_to(&self, to: Time) -> Result<bool, OtherJump> {
        let reading = self.source.read();
        self.clock().accept_jump_to(to, reading)
    }

    /// Takes in the log time of one of this node's replicas.
    pub fn observe(&self, log_time: Time) {
        match self.test_clock() {
            Some(mut test_clock) => test_clock.observe(log_time, self.source.read()),
            None => self.clock().observe(log_time),
        }
    }

    /// Whether the leader of a group with this log time should propose an empty batch to bring it up to the clock.
    #[must_use]
    pub fn needs_stamp(&self, log_time: Time) -> bool {
        match self.test_clock() {
            Some(test_clock) => test_clock.needs_stamp(log_time, self.source.read()),
            None => self.read().needs_stamp(log_time),
        }
    }

    /// Tells the newest log time on this node's disk, and whether that disk was just restored from a backup.
    pub(crate) fn start_from(&self, log_time: Time, is_restored: bool) {
        if self.is_test_clock() {
            self.observe(log_time);
        } else if is_restored {
            self.clock().start_from_backup(log_time);
        } else {
            self.clock().start_from(log_time);
        }
    }

    /// The cluster has grown or shrunk.
    pub(crate) fn set_nodes(&self, nodes: usize) {
        self.clock().set_nodes(nodes);
    }

    /// Takes in the answer of another node to a question sent at `sent`.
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
        // Every change is a single assignment: a panic elsewhere leaves nothing half done.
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
