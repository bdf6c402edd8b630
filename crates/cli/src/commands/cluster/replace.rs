//! `paycore cluster replace-node`: moves a dead node's replicas to a new node.

use super::drive::{Operator, PERHAPS_MAX, after, too_few};
use super::plan;
use super::view::View;
use super::zones;
use app::exit::Failure;

impl Operator {
    /// Moves a dead node's replicas to `heir`, and retires the dead node permanently.
    pub(super) async fn replace_node(
        &mut self,
        dead: u64,
        heir: u64,
        address: &str,
        yes: bool,
    ) -> Result<(), Failure> {
        if dead == heir {
            return Err(Failure::usage(format!(
                "DEAD and NEW are both {dead}; give the new node an unused id"
            )));
        }
        self.meet(heir, address).await?;
        let view = self.is_dead(dead).await?;
        has_majorities(&view, dead)?;
        let steps = plan::without(&view, dead, Some(heir));
        let steps = steps.map_err(|shard| too_few(&view, shard, dead))?;
        zones::check_no_worse(&view, &steps)?;
        self.agree(&steps, &format!("replace node {dead} permanently"), yes)?;
        self.take_all(&steps).await?;
        self.retire(dead).await?;
        self.finish(&steps)
    }

    /// Waits until no peer reports `node` as up, and returns that view.
    async fn is_dead(&self, node: u64) -> Result<View, Failure> {
        let until = after(PERHAPS_MAX);
        loop {
            let view = self.look().await?;
            if view.status(node).is_some() {
                return Err(Failure::coded("NODE_ALIVE", format!("node {node} is still running")));
            }
            let Some(other) = view.peer_that_reaches(node) else { return Ok(view) };
            let what =
                format!("node {node} does not answer here, but node {other} still reaches it");
            if std::time::Instant::now() >= until {
                return Err(Failure::coded("NODE_ALIVE", what));
            }
            self.pause(&what).await?;
        }
    }
}

/// Checks that every group with a replica on the dead node still has a quorum.
fn has_majorities(view: &View, dead: u64) -> Result<(), Failure> {
    for (shard, at) in &view.shards {
        // If no node reports a group, all its replicas are down.
        let is_concerned = at.has(dead) || at.voters.is_empty();
        let (alive, voters) = (at.voters.iter().filter(|node| view.is_up(**node)), at.voters.len());
        let alive = alive.count();
        if is_concerned && alive <= voters / 2 {
            let what = format!("shard {shard}: only {alive} of {voters} voters are alive");
            return Err(Failure::coded("QUORUM_AT_RISK", what)
                .with_hint("start the voters that are down; replacing a node needs a quorum"));
        }
    }
    Ok(())
}
