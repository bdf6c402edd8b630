//! A leader that the operator chose is pinned: the cluster does not move it by itself.

use super::drive::Operator;
use super::plan::spread_leaders;
use super::view::View;
use app::exit::Failure;

impl View {
    pub(super) fn is_pinned(&self, group: u16) -> bool {
        let leader = self.shards.get(&group).and_then(|at| at.leader);
        leader.and_then(|leader| self.replica(group, leader)).is_some_and(|at| at.is_pinned)
    }

    /// The steps that unpin and spread all leaders, as the operator sees them.
    pub(super) fn leader_outline(&self) -> Vec<String> {
        let mut steps = self.unpin_steps();
        steps.extend(spread_leaders(self).iter().map(ToString::to_string));
        steps
    }

    fn unpin_steps(&self) -> Vec<String> {
        let pinned = self.shards.keys().filter(|group| self.is_pinned(**group));
        pinned.map(|group| format!("group {group}: unpin the leader")).collect()
    }
}

impl Operator {
    /// Clears every pin, and returns the steps that it took.
    pub(super) async fn unpin_all(&self) -> Result<Vec<String>, Failure> {
        let view = self.look().await?;
        for group in view.shards.keys().filter(|group| view.is_pinned(**group)) {
            self.set_pin(*group, None).await?;
        }
        Ok(view.unpin_steps())
    }

    /// Pins the leadership of a shard's group to a node. `None` clears the pin.
    pub(super) async fn set_pin(&self, shard: u16, node: Option<u64>) -> Result<(), Failure> {
        let what =
            format!("group {shard}: {} the leader", if node.is_some() { "pin" } else { "unpin" });
        let mut perhaps_until = None;
        loop {
            let view = self.look().await?;
            let leader = view.group_of(shard).and_then(|at| at.leader);
            let Some((leader, seen)) = leader.and_then(|leader| view.nodes.get_key_value(&leader))
            else {
                self.pause(&what).await?;
                continue;
            };
            match self
                .admin
                .set_pinned(&seen.address, shard, node.unwrap_or(*leader), node.is_some())
                .await
            {
                Ok(_) => return Ok(()),
                Err(failure) => self.later(&what, failure, &mut perhaps_until).await?,
            }
        }
    }
}
