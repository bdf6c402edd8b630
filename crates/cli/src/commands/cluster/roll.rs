//! Rolling restarts.
//!
//! Each node is drained, restarted and, once it has caught up, undrained before the next one
//! starts. Progress is read from the nodes: their start times, and whether they are drained for a
//! restart. So an interrupted command can be run again with `--since` and its original start time.
//! It then completes the restart in progress and continues with the remaining nodes.

use std::time::{Duration, Instant, SystemTime};

use consensus::failpoint::Operation;
use jiff::Timestamp;
use wire::proto::cluster::NodeStatus;

use super::drive::{Operator, after};
use super::hook::Hook;
use super::plan;
use super::turn::{self, Turn};
use super::view::View;
use app::exit::Failure;

#[derive(Clone, Debug)]
pub(super) struct Roll {
    /// Empty for all nodes.
    pub(super) nodes: Vec<u64>,
    /// The command that restarts a node. Without one, the node is asked to exit.
    pub(super) hook: Option<Hook>,
    /// How long a node may take to come back.
    pub(super) wait: Duration,
    pub(super) due: Due,
}

/// The condition under which a node needs a restart.
#[derive(Clone, Copy, Debug)]
pub(super) enum Due {
    /// The node was started before this time.
    Since(Timestamp),
    /// The node's release does not support this feature level.
    Below(u32),
}

/// This command's progress with one node.
#[derive(Clone, Copy, Debug, Default)]
struct Begun {
    /// The id of the process run that was stopped.
    ended: Option<u64>,
    /// The deadline for the node to come back.
    back_by: Option<Instant>,
    /// The deadline for retrying errors that may be permanent.
    perhaps_until: Option<Instant>,
}

impl Roll {
    fn is_due(&self, status: &NodeStatus, asked_at: SystemTime) -> bool {
        let is_meant = self.nodes.is_empty() || self.nodes.contains(&status.node_id);
        is_meant
            && match self.due {
                Due::Below(level) => !ledger::feature::knows(status.level_max, level),
                Due::Since(since) => {
                    let up = Duration::from_millis(status.up_ms);
                    asked_at.checked_sub(up).is_none_or(|began| began < app::system_time(since))
                }
            }
    }
}

impl Operator {
    pub(super) async fn restart(&mut self, roll: &Roll, yes: bool) -> Result<(), Failure> {
        let steps = self.roll(roll, "restart these nodes one at a time", yes).await?;
        self.finish(&steps)
    }

    /// Restarts every node that is due, and returns the steps taken.
    pub(super) async fn roll(
        &mut self,
        roll: &Roll,
        what: &str,
        yes: bool,
    ) -> Result<Vec<String>, Failure> {
        let nodes = self.all_due(roll).await?;
        let mut done: Vec<String> =
            nodes.iter().map(|node| format!("restart node {node}")).collect();
        self.agree(&done, what, yes)?;
        if let (Due::Since(since), false) = (roll.due, nodes.is_empty()) {
            self.screen.say(format_args!("  if interrupted, resume with --since {since}"));
        }
        Operation::CommandPlanned.reached();
        for (node, step) in nodes.iter().zip(&done) {
            let turn = self.take_turn(*node, roll).await;
            turn.map_err(|failure| resumable(failure, roll.due))?;
            Operation::CommandDone.reached();
            self.say_done(step);
        }
        if !nodes.is_empty() {
            // The node that was restarted last leads no group, so rebalance.
            let view = self.led().await?;
            let leads = plan::spread_leaders_of(&view, |group| !view.is_pinned(group));
            self.take_all(&leads).await?;
            done.extend(leads.iter().map(ToString::to_string));
        }
        Ok(done)
    }

    /// The nodes to restart, starting with those whose restart was interrupted. Waits for nodes
    /// that are down.
    async fn all_due(&mut self, roll: &Roll) -> Result<Vec<u64>, Failure> {
        let back_by = after(roll.wait);
        let (view, asked_at) = loop {
            let asked_at = SystemTime::now();
            let view = self.look_around().await?;
            // A node that answers but has not finished starting does not yet know why it was
            // drained.
            let away = view.members().into_iter().find(|node| !view.is_up(*node));
            match away {
                None => break (view, asked_at),
                Some(node) if Instant::now() >= back_by => return Err(not_back(node)),
                Some(node) => self.pause(&format!("node {node} is down")).await?,
            }
        };
        if let Some(stranger) = roll.nodes.iter().find(|node| view.status(**node).is_none()) {
            let what = format!("node {stranger} does not answer");
            return Err(Failure::coded("NODE_UNREACHABLE", what));
        }
        let answer =
            view.nodes.iter().filter_map(|(node, seen)| Some((*node, seen.status.as_ref()?)));
        let due = answer.filter(|(_, status)| {
            // Complete an interrupted restart even if that node was not selected.
            status.is_restarting || roll.is_due(status, asked_at)
        });
        let mut due: Vec<(bool, u64)> =
            due.map(|(node, status)| (!status.is_restarting, node)).collect();
        due.sort_unstable();
        let nodes: Vec<u64> = due.into_iter().map(|(_, node)| node).collect();
        can_do_without(&view, &nodes)?;
        Ok(nodes)
    }

    /// Runs one node's restart to completion.
    async fn take_turn(&mut self, node: u64, roll: &Roll) -> Result<(), Failure> {
        let mut begun = Begun::default();
        loop {
            self.in_time(&format!("restart node {node}"))?;
            let asked_at = SystemTime::now();
            let view = self.look_around().await?;
            let status = view.status(node).filter(|status| begun.ended != Some(status.run));
            let Some(status) = status else {
                self.await_back(node, roll, &mut begun).await?;
                continue;
            };
            begun.back_by = None;
            let is_due = roll.is_due(status, asked_at);
            if let (Due::Below(level), true, Some(_)) = (roll.due, is_due, begun.ended) {
                let what =
                    format!("node {node} restarted, but does not support feature level {level}");
                return Err(Failure::coded("LEVEL_NOT_READY", what)
                    .with_hint("install the new release on that node"));
            }
            match turn::next(&view, status, is_due && begun.ended.is_none()) {
                Turn::Done => return Ok(()),
                Turn::Wait(why) => self.pause(&why).await?,
                turn @ (Turn::Drain | Turn::End | Turn::Undrain) => {
                    self.do_turn(&view, node, turn, roll, &mut begun).await?;
                }
            }
        }
    }

    /// Pauses for a node that is down, or fails after `roll.wait`.
    async fn await_back(&self, node: u64, roll: &Roll, begun: &mut Begun) -> Result<(), Failure> {
        if Instant::now() >= *begun.back_by.get_or_insert_with(|| after(roll.wait)) {
            return Err(not_back(node));
        }
        self.pause(&format!("node {node} has not come back yet")).await
    }

    async fn do_turn(
        &self,
        view: &View,
        node: u64,
        turn: Turn,
        roll: &Roll,
        begun: &mut Begun,
    ) -> Result<(), Failure> {
        let Some(seen) = view.nodes.get(&node) else { return Ok(()) };
        let run = seen.status.as_ref().map_or(0, |status| status.run);
        let address = &seen.address;
        let (what, done) = match turn {
            Turn::Drain => ("drain", self.admin.set_restarting(address, true).await.map(drop)),
            Turn::Undrain => ("undrain", self.admin.set_restarting(address, false).await.map(drop)),
            Turn::End => {
                begun.back_by = Some(after(roll.wait));
                let ended = match &roll.hook {
                    Some(hook) => hook.run(node, address, after(roll.wait)).await,
                    None => self.admin.restart(address, run).await.map(drop),
                };
                if ended.is_ok() {
                    begun.ended = Some(run);
                }
                ("restart", ended)
            }
            Turn::Wait(_) | Turn::Done => return Ok(()),
        };
        Operation::CommandAnswered.reached();
        match done {
            Ok(()) => {
                begun.perhaps_until = None;
                Ok(())
            }
            Err(failure) => {
                let step = format!("{what} node {node}");
                self.later(&step, failure, &mut begun.perhaps_until).await
            }
        }
    }
}

fn resumable(failure: Failure, due: Due) -> Failure {
    match due {
        Due::Since(since) => {
            let hint = failure.hint().map(|hint| format!("{}. ", hint.trim_end_matches('.')));
            let hint = hint.unwrap_or_default();
            failure.with_hint(format!("{hint}Resume with --since {since}"))
        }
        Due::Below(_) => failure,
    }
}

/// Checks that every group keeps its quorum during each of these restarts.
fn can_do_without(view: &View, nodes: &[u64]) -> Result<(), Failure> {
    let alone = nodes.iter().find_map(|node| Some((*node, turn::alone(view, *node)?)));
    let Some((node, shard)) = alone else { return Ok(()) };
    let what =
        format!("shard {shard} loses quorum without node {node}: it has fewer than 3 replicas");
    Err(Failure::coded("QUORUM_AT_RISK", what)
        .with_hint("add nodes first, or restart the node manually and accept the shard's downtime"))
}

fn not_back(node: u64) -> Failure {
    Failure::coded("NODE_NOT_BACK", format!("node {node} has not come back"))
}
