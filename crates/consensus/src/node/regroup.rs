//! The leaders' part of a split or a merge: they log the [seals](crate::group::seal).
//!
//! An operator's request logs one seal. The other groups of a merge have the same replicas, so
//! their leaders see that seal on their own nodes and log theirs. After the first seal, the cluster
//! therefore completes the operation by itself, under any leader.

use std::fmt::Debug;
use std::ops::RangeInclusive;
use std::sync::Arc;

use futures::future::{BoxFuture, join_all};
use ledger::Feature;
use ledger::GroupId;
use tokio::sync::OwnedMutexGuard;

use super::change::CHANGE_MAX;
use super::{Node, Site};
use crate::failpoint::Operation;
use crate::group::Group;
use crate::group::leadership::Leadership;
use crate::group::propose::ProposeError;
use crate::group::seal::{self, Donor, Seal, Sealed};
use crate::peers::failover;
use crate::runtime;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Regroup {
    /// A new group begins at each of these shards.
    Split(Vec<u16>),
    /// The groups of these shards become one. Send the request to any of them but the first.
    Merge(RangeInclusive<u16>),
}

/// Why a split or a merge did not start. Every variant but [`RegroupError::Unknown`] means that
/// nothing changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegroupError {
    /// Retry on the leader. The group may also have ended.
    #[error("this node does not lead the group")]
    NotLeader { leader: Option<u64> },
    /// List the groups again.
    #[error("the shards do not fit the present groups")]
    WrongShards,
    /// Raise the feature level.
    #[error("groups need feature level 3, and the cluster is at level {0}")]
    LevelTooLow(u32),
    /// Start the node, or replace it.
    #[error("node {0} has a replica and cannot be reached")]
    ReplicaDown(u64),
    /// Retry when the replica has caught up.
    #[error("node {node} has yet to apply {lag} entries")]
    Behind { node: u64, lag: u64 },
    /// Move the replicas first.
    #[error("the groups of a merge must have the same voters")]
    OtherReplicas,
    /// Free disk space.
    #[error("the disk has no room for the new groups' checkpoints")]
    DiskFull,
    /// Retry when the other change has finished.
    #[error("another change of the group is under way")]
    UnderWay,
    /// List the groups again. The operation may have started, or may still start.
    #[error("it is not known yet whether the change has begun")]
    Unknown,
}

impl Node {
    /// Starts a split or a merge of a group that this node leads. On success the group is sealed,
    /// and the rest is automatic.
    pub fn regroup(
        &self,
        group: GroupId,
        regroup: Regroup,
    ) -> BoxFuture<'_, Result<(), RegroupError>> {
        Box::pin(async move {
            let site = &self.0;
            site.pause_spreading();
            let group =
                site.responder.host(group).ok_or(RegroupError::NotLeader { leader: None })?;
            let Leadership { leads, leader, .. } = *group.leadership.borrow();
            if !leads {
                return Err(RegroupError::NotLeader { leader });
            }
            let turn =
                Arc::clone(&group.change).try_lock_owned().map_err(|_| RegroupError::UnderWay)?;
            site.first_seal(&group, &regroup)?;
            site.check_majorities(&group, &regroup).await?;
            // The other groups of a merge may have changed during that wait.
            let seal = site.first_seal(&group, &regroup)?;
            Operation::RegroupAsked.reached();
            match runtime::timeout(CHANGE_MAX, runtime::spawn(log_seal(group, seal, turn))).await {
                Ok(Ok(Ok(()))) => Ok(()),
                Ok(Ok(Err(ProposeError::NotProposed { leader, .. }))) => {
                    Err(RegroupError::NotLeader { leader })
                }
                _ => Err(RegroupError::Unknown),
            }
        })
    }
}

impl Site {
    fn first_seal(&self, group: &Group, regroup: &Regroup) -> Result<Seal, RegroupError> {
        match regroup {
            Regroup::Split(before) => {
                self.check_ready(group)?;
                Seal::split(group.id(), group.state.boundary(), before)
                    .ok_or(RegroupError::WrongShards)
            }
            Regroup::Merge(shards) => {
                Ok(Seal::Yield { towards: self.check_merge(group, shards.clone())? })
            }
        }
    }

    /// Payments pause until a majority has applied every seal, so a majority must be up to date in all of the groups.
    async fn check_majorities(&self, asked: &Group, regroup: &Regroup) -> Result<(), RegroupError> {
        let mut sources = self.groups();
        sources.retain(|source| match regroup {
            Regroup::Split(_) => source.id() == asked.id(),
            Regroup::Merge(shards) => shards.contains(&source.id().first()),
        });
        let (voters, mut behind) = (asked.status().voters, Vec::new());
        for &node in &voters {
            let lags: Vec<_> = sources.iter().map(|source| self.apply_lag(source, node)).collect();
            let lag = join_all(lags).await.into_iter().flatten().max();
            behind.extend(lag.map(|lag| RegroupError::Behind { node, lag }));
        }
        let has_majority = behind.len().saturating_mul(2) < voters.len();
        behind.pop().filter(|_| !has_majority).map_or(Ok(()), Err)
    }

    fn check_ready(&self, group: &Group) -> Result<(), RegroupError> {
        let levels =
            group.state.shards.iter().map(|shard| shard.state.ledger().directory().level());
        if let Some(level) = levels.min().filter(|level| !Feature::Scaling.is_on_at(*level)) {
            return Err(RegroupError::LevelTooLow(level));
        }
        let status = group.status();
        if let Some(down) = status.members.keys().find(|node| !self.is_alive(**node)) {
            return Err(RegroupError::ReplicaDown(*down));
        }
        if !self.responder.has_room() {
            return Err(RegroupError::DiskFull);
        }
        let is_busy = status.is_sealed
            || status.is_settling
            || status.is_changing
            || self.owed_seal(group, true).is_some();
        if is_busy { Err(RegroupError::UnderWay) } else { Ok(()) }
    }

    /// Validates a merge, and returns the id of the resulting group.
    fn check_merge(
        &self,
        asked: &Group,
        shards: RangeInclusive<u16>,
    ) -> Result<GroupId, RegroupError> {
        let mut sources = self.groups();
        sources.retain(|source| source.id().shards().any(|shard| shards.contains(&shard)));
        let epoch = sources
            .iter()
            .map(|source| source.id().epoch())
            .max()
            .and_then(|epoch| epoch.checked_add(1));
        let merged = epoch.and_then(|epoch| GroupId::new(shards, epoch)).filter(|merged| {
            let is_inside = |id: GroupId| merged.has(id.first()) && merged.has(id.last());
            merged.is_of(self.config.shards)
                && is_inside(asked.id())
                && merged.first() < asked.id().first()
                && sources.iter().all(|source| is_inside(source.id()))
        });
        let merged = merged.ok_or(RegroupError::WrongShards)?;
        sources.iter().try_for_each(|source| self.check_ready(source))?;
        let voters = asked.status().voters;
        let are_here = sources.iter().flat_map(|source| source.id().shards()).eq(merged.shards());
        if !are_here || sources.iter().any(|source| source.status().voters != voters) {
            return Err(RegroupError::OtherReplicas);
        }
        Ok(merged)
    }

    /// The seal with which a group must absorb the donors on this node, if any.
    pub(super) fn owed_seal(&self, group: &Group, is_overdue: bool) -> Option<Seal> {
        let voters = group.status().voters;
        // The voters that have every donor accepted so far. A donor that would leave too few waits
        // for the next merge.
        let mut complete = voters.clone();
        let donor = |other: &Arc<Group>| {
            let sealed = other.state.sealed.borrow();
            let Some(Sealed { seal: Seal::Yield { towards }, index, membership }) = &*sealed else {
                return None;
            };
            // The successor inherits this group's voters, and only voters that have all of its
            // shards can elect its first leader.
            let mut shared = complete.clone();
            shared.retain(|voter| membership.get_node(voter).is_some());
            if shared.len() <= voters.len() / 2 {
                return None;
            }
            if other.id().first() > group.id().last() {
                complete = shared;
            }
            Some(Donor {
                id: other.id(),
                towards: *towards,
                index: *index,
                boundary: other.state.boundary(),
            })
        };
        let donors: Vec<Donor> = self.groups().iter().filter_map(donor).collect();
        seal::answer_donors(group.id(), group.state.boundary(), &donors, is_overdue)
    }

    /// Replaces a leader that must absorb a donor but cannot see it. That happens if the leader's
    /// replica moved to a node without the donor while the yield was in flight.
    pub(super) async fn claim_for_donors(&self) {
        let groups = self.groups();
        for group in &groups {
            let status = group.status();
            let lacks_donor = |leader: u64| {
                let mut others = groups.iter().map(|other| other.status());
                others.any(|other| other.is_sealed && !other.members.contains_key(&leader))
            };
            if !status.is_sealed
                && !status.is_leader
                && status.leader.is_some_and(lacks_donor)
                && status.voters.contains(&self.config.node_id)
                && self.responder.may_campaign()
                && self.owed_seal(group, true).is_some()
            {
                failover::claim_lead(group).await;
            }
        }
    }

    /// Logs the seals that absorb donors, for the groups that this node leads.
    pub(super) fn answer_donors(&self, is_overdue: bool) {
        for group in self.groups() {
            let leads = group.leadership.borrow().leads;
            if leads
                && !group.state.is_sealed()
                && let Ok(turn) = Arc::clone(&group.change).try_lock_owned()
                && let Some(seal) = self.owed_seal(&group, is_overdue)
            {
                Operation::RegroupFollowing.reached();
                // If it fails, the next leader sees the same donors.
                runtime::spawn(log_seal(group, seal, turn));
            }
        }
    }
}

/// Logs a seal. No membership change starts until it is applied or lost.
async fn log_seal(
    group: Arc<Group>,
    seal: Seal,
    _turn: OwnedMutexGuard<()>,
) -> Result<(), ProposeError> {
    group.write(seal.encode()).await.map(drop)
}
