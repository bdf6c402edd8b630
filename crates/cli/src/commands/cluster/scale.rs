//! `paycore cluster scale`: splits and merges Raft groups, and then spreads their replicas and leaders.
//!
//! The plan follows from what the nodes report, so a second run continues an interrupted one. If the groups change in a
//! way that the plan did not foresee, the command plans again.

mod planner;
mod step;
#[cfg(test)]
mod tests;

use std::time::{Duration, Instant};

use consensus::failpoint::Operation;
use serde::Serialize;

use super::drive::{Operator, after};
use super::plan::spread_leaders;
use super::view::View;
use app::exit::Failure;
use app::output::{Paint, Show};
use planner::Target;
use step::{Action, ScaleStep};

/// How long a node may take to answer after a start, and a sealed group to get its successor.
const GRACE: Duration = Duration::from_secs(5);

/// The result of a dry run.
#[derive(Debug, Serialize)]
struct Planned {
    steps: Vec<String>,
}

impl Show for Planned {
    fn text(&self, paint: Paint) -> String {
        if self.steps.is_empty() {
            return paint.good("nothing to change");
        }
        let lines =
            (1_usize..).zip(&self.steps).map(|(number, step)| format!("{number:>3}. {step}"));
        format!("{}\ndry run: nothing was changed", lines.collect::<Vec<_>>().join("\n"))
    }
}

impl Operator {
    /// Prints what [`Self::scale`] would do.
    pub(super) async fn show_scale_plan(&mut self, groups: u16) -> Result<(), Failure> {
        let (view, steps) = self.plan_scale(groups).await?;
        self.warn_of_plan(&view, &steps);
        self.screen.show(&Planned { steps: outline(&view, &steps) })
    }

    /// Changes the number of groups to `groups`. Returns the steps taken.
    pub(super) async fn scale(&mut self, groups: u16, yes: bool) -> Result<Vec<String>, Failure> {
        let (view, mut steps) = self.plan_scale(groups).await?;
        self.warn_of_plan(&view, &steps);
        let outline = outline(&view, &steps);
        if outline.is_empty() {
            return Ok(Vec::new());
        }
        let what = format!("set the number of groups to {groups}");
        self.agree(&outline, &what, yes)?;
        Operation::CommandPlanned.reached();
        let mut done = Vec::new();
        while !steps.is_empty() {
            for step in &steps {
                if !self.take_scale_step(step).await? {
                    break;
                }
                Operation::CommandDone.reached();
                self.say_done(step);
                done.push(step.to_string());
            }
            self.pause(&what).await?;
            steps = self.plan_scale(groups).await?.1;
        }
        done.extend(self.unpin_all().await?);
        let leads = spread_leaders(&self.led().await?);
        self.take_all(&leads).await?;
        done.extend(leads.iter().map(ToString::to_string));
        Ok(done)
    }

    fn warn_of_plan(&self, view: &View, steps: &[ScaleStep]) {
        for node in view.nodes.keys().filter(|node| !view.is_up(**node) && !view.is_retired(**node))
        {
            self.screen.warn(format_args!("node {node} does not answer, and gets no replica"));
        }
        if let Some(advice) = thread_advice(view, steps) {
            self.screen.warn(format_args!("after this command, {advice}"));
        }
    }

    /// Checks the request, and plans once every group is ready or is stuck in a merge.
    async fn plan_scale(&mut self, groups: u16) -> Result<(View, Vec<ScaleStep>), Failure> {
        let (mut refuse_at, mut stuck_at) = (None, None);
        loop {
            let view = self.look_around().await?;
            let grace = GRACE.min(self.left().checked_div(2).unwrap_or_default());
            let is_over =
                |at: &mut Option<Instant>| *at.get_or_insert(after(grace)) <= Instant::now();
            let target = match Target::new(&view, groups) {
                Ok(target) => target,
                Err(why) if may_pass(&why) && !is_over(&mut refuse_at) => {
                    self.pause(why.message()).await?;
                    continue;
                }
                Err(why) => return Err(why),
            };
            refuse_at = None;
            let busy = view.shards.values().find(|group| {
                if group.is_sealed {
                    !is_over(&mut stuck_at)
                } else {
                    !step::is_ready(&view, group)
                }
            });
            let Some(busy) = busy.map(|group| group.id.first()) else {
                let steps = target.plan(&view);
                return Ok((view, steps));
            };
            self.pause(&format!("group {busy} has no leader, or a replica is not ready")).await?;
        }
    }

    /// Completes a step. Returns false if it no longer fits the cluster.
    async fn take_scale_step(&mut self, step: &ScaleStep) -> Result<bool, Failure> {
        let (mut perhaps_until, what) = (None, step.to_string());
        loop {
            self.in_time(&what)?;
            let view = self.look_around().await?;
            match step.next(&view) {
                Action::Replan => return Ok(false),
                Action::Advance(next) => {
                    if self.advance(&view, &what, step.group(), next, &mut perhaps_until).await? {
                        return Ok(true);
                    }
                }
                Action::Regroup { leader, request } => {
                    let answered = self.admin.regroup(&leader, request).await;
                    Operation::CommandAnswered.reached();
                    if let Err(failure) = answered {
                        self.later(&what, failure, &mut perhaps_until).await?;
                    }
                }
            }
        }
    }
}

/// What `cluster status` will say about threads once the steps are taken.
fn thread_advice(view: &View, steps: &[ScaleStep]) -> Option<String> {
    let mut after = view.clone();
    steps.iter().for_each(|step| planner::apply(&mut after, step));
    super::threads::advice(&after)
}

/// Whether a refusal may only mean that a node has just started.
fn may_pass(refusal: &Failure) -> bool {
    matches!(refusal.code(), Some("NODE_UNREACHABLE" | "LEVEL_TOO_LOW"))
}

/// The plan as the operator sees it. The leaders of new groups are not known in advance.
fn outline(view: &View, steps: &[ScaleStep]) -> Vec<String> {
    if steps.is_empty() {
        return view.leader_outline();
    }
    steps.iter().map(ToString::to_string).chain(["spread the leaders".to_owned()]).collect()
}
