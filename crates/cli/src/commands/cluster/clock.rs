//! `paycore cluster accept-clock`: lets the cluster clock follow a jump of the machines' clocks.
//!
//! The command notifies every reachable node. It then waits until the new time is in every group's
//! log, where a node that is down finds it later.

use std::time::Instant;

use app::exit::Failure;
use app::output::{Paint, Show, time};
use ledger::Time;
use serde::Serialize;
use wire::proto::cluster::NodeStatus;

use super::confirm::confirm;
use super::drive::Operator;
use super::view::View;

/// How far two nodes may disagree about where a jump ends.
const SKEW_MS: u64 = 2_000;

#[derive(Debug, Default, Serialize)]
struct Accepted {
    /// Absent when there was nothing to accept.
    jump: Option<Jump>,
    /// The nodes that were waiting for the jump to be accepted.
    nodes: Vec<u64>,
    down: Vec<u64>,
}

#[derive(Debug, Serialize)]
struct Jump {
    from: String,
    to: String,
    /// Negative for a jump back.
    by_ms: i64,
}

impl Jump {
    fn of(status: &NodeStatus) -> Self {
        let (from, to) = (status.clock_ms, status.clock_jump_to_ms);
        let by_ms = to.checked_signed_diff(from).unwrap_or(i64::MAX);
        Self { from: time(Time(from)), to: time(Time(to)), by_ms }
    }

    fn describe(&self) -> String {
        let Self { from, to, by_ms } = self;
        let minutes = by_ms.unsigned_abs() / 60_000;
        let (days, hours, minutes) = (minutes / 1_440, minutes / 60 % 24, minutes % 60);
        let direction = if *by_ms < 0 { "back" } else { "forward" };
        format!("{direction} by {days}d {hours}h {minutes}m, from {from} to {to}")
    }
}

impl Show for Accepted {
    fn text(&self, paint: Paint) -> String {
        let Some(jump) = &self.jump else {
            return paint.good("nothing to accept: no node has detected a clock jump");
        };
        format!("{} the cluster's clock moved {}", paint.good("accepted:"), jump.describe())
    }
}

/// The advice that `cluster status` prints if a node is waiting for a jump to be accepted.
pub(super) fn advice(view: &View) -> Option<String> {
    let jump = Jump::of(waiting(view).next()?).describe();
    Some(format!(
        "the machines' clocks have moved {jump}. If they are right, run `paycore cluster accept-clock`"
    ))
}

fn started(view: &View) -> impl Iterator<Item = &NodeStatus> {
    view.nodes.values().filter_map(|seen| seen.status.as_ref()).filter(|status| status.is_started)
}

fn waiting(view: &View) -> impl Iterator<Item = &NodeStatus> {
    started(view).filter(|status| status.clock_jump_to_ms > 0)
}

/// Whether every group has a leader whose log time has reached `to`.
fn is_logged(view: &View, to: u64) -> bool {
    view.shards.iter().all(|(group, state)| {
        let replica = state.leader.and_then(|leader| view.replica(*group, leader));
        replica.is_some_and(|replica| replica.log_time_ms >= to)
    })
}

impl Operator {
    /// Shows the jump, asks for confirmation, and has the nodes follow it.
    pub(super) async fn accept_clock(&mut self, yes: bool) -> Result<(), Failure> {
        let view = self.led().await?;
        let seen_at = Instant::now();
        let down = view.nodes.keys().copied().filter(|node| !view.is_up(*node)).collect();
        let mut accepted = Accepted { down, ..Accepted::default() };
        if let Some(first) = waiting(&view).next() {
            let jump = Jump::of(first);
            let effect = if jump.by_ms < 0 {
                "Log time never goes back, so it stands still until the clock catches up"
            } else {
                "Everything that came due in between expires or runs, and this cannot be undone"
            };
            let what = format!("move the cluster's clock {}. {effect}", jump.describe());
            confirm(&self.screen, &what, "yes", yes)?;
            self.follow_jump(Time(first.clock_jump_to_ms), seen_at).await?;
            accepted.nodes = waiting(&view).map(|status| status.node_id).collect();
            accepted.jump = Some(jump);
            for node in &accepted.down {
                self.screen
                    .say(format_args!("node {node} is down; it follows the log when it is back"));
            }
        }
        self.report_alarms().await?;
        self.screen.show(&accepted)
    }

    /// Warns about any remaining clock alarms.
    async fn report_alarms(&mut self) -> Result<(), Failure> {
        for status in started(&self.look_around().await?) {
            let (node, alarm) = (status.node_id, &status.clock_alarm);
            if !alarm.is_empty() {
                self.screen
                    .warn(format_args!("node {node}: {alarm}; check the machines' time service"));
            }
        }
        Ok(())
    }

    /// Tells every waiting node to follow the jump to `to`, as it was seen at `seen_at`, until all groups have logged it.
    async fn follow_jump(&mut self, to: Time, seen_at: Instant) -> Result<(), Failure> {
        const STEP: &str = "accept the jump of the clock";
        let mut perhaps_until = None;
        loop {
            let view = self.look_around().await?;
            if waiting(&view).next().is_none() && is_logged(&view, to.minus_ms(SKEW_MS).0) {
                return Ok(());
            }
            for seen in waiting(&view).filter_map(|status| view.nodes.get(&status.node_id)) {
                let elapsed_ms = u64::try_from(seen_at.elapsed().as_millis()).unwrap_or(u64::MAX);
                let asked = self.admin.accept_clock(&seen.address, to.plus_ms(elapsed_ms)).await;
                if let Err(failure) = asked {
                    self.later(&STEP, failure, &mut perhaps_until).await?;
                }
            }
            self.pause(STEP).await?;
        }
    }
}
