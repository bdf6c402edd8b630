//! The floor is the lowest feature level at which this release serves. A rolling upgrade starts only from there.

use app::exit::Failure;
use app::output::time;
use ledger::directory::{Name, Record};
use ledger::feature::{self, LEVEL_FLOOR};

use super::drive::Operator;
use super::level::in_force;
use super::view::View;

const STOP_ALL: &str = "stop all nodes and gateways, and start them with this release";

impl Operator {
    /// Refuses a roll in which the restarted nodes would not serve the running gateways.
    pub(super) async fn check_rollable(&mut self) -> Result<(), Failure> {
        let view = self.look_around().await?;
        let Some(&(node, oldest)) = old_nodes(&view).iter().min_by_key(|(_, level)| *level) else {
            return Ok(());
        };
        let refused = |what: String, first: &str| {
            let what =
                format!("{what}, so a rolling upgrade would stop payments; no node was restarted");
            Failure::coded("LEVEL_NOT_READY", what).with_hint(format!("{first}, or {STOP_ALL}"))
        };
        if oldest < LEVEL_FLOOR {
            let what = format!("node {node} runs a release before 0.5.0");
            return Err(refused(what, "upgrade to release 0.5.0 and its feature level first"));
        }
        let level = in_force(&self.led().await?);
        if level < LEVEL_FLOOR {
            let what = format!("the cluster is at feature level {level}");
            return Err(refused(what, "raise it to level 5 with the CLI of release 0.5.0 first"));
        }
        match self.directory().await?.get(&Name::EnvelopesMoved) {
            Some(Record::AllowedUntil(end)) => {
                let what = "the last raise of the feature level is too recent".to_owned();
                Err(refused(what, &format!("run the command again after {}", time(*end))))
            }
            _ => Ok(()),
        }
    }
}

/// Refuses a node that would stop when it hears of the cluster's level.
pub(super) fn check_knows_level(view: &View, node: u64) -> Result<(), Failure> {
    let level = in_force(view);
    if view.status(node).is_none_or(|status| feature::knows(status.level_max, level)) {
        return Ok(());
    }
    let what = format!("node {node} runs a release that does not support feature level {level}");
    Err(Failure::coded("NODE_MISMATCH", what).with_hint("start it with this release, or stop it"))
}

/// The members whose release has no floor, with the highest level that each knows.
fn old_nodes(view: &View) -> Vec<(u64, u32)> {
    let known =
        view.members().into_iter().filter_map(|node| Some((node, view.status(node)?.level_max)));
    known.filter(|(_, level)| *level <= LEVEL_FLOOR).collect()
}

/// What `cluster status` prints while nodes of this release wait to raise old data.
pub(super) fn advice(view: &View) -> Option<String> {
    let is_upgraded = |node: &u64| view.status(*node).is_some_and(|it| it.level_max > LEVEL_FLOOR);
    let (upgraded, awaited): (Vec<u64>, Vec<u64>) =
        view.members().into_iter().partition(is_upgraded);
    let (level, node) = (in_force(view), awaited.first()?);
    (!upgraded.is_empty() && (1..LEVEL_FLOOR).contains(&level)).then(|| {
        format!(
            "upgraded nodes serve nothing until the data is raised from feature level {level}, which waits for node {node}. Start it with this release, or if it is lost, start a new node and run `paycore cluster replace-node {node} NEW ADDRESS`"
        )
    })
}
