//! Changes a group's learners, voters and leader.
//!
//! Every change goes to the group's leader, has a timeout, and is idempotent. A group runs one
//! change at a time. A change of voters uses Raft's joint consensus. If the leader dies in the
//! joint configuration, the next change completes it first. So repeating the request finishes the
//! change, and requesting the opposite undoes it.
//!
//! - **Invariant:** no change starts that would leave fewer than a majority of the voters alive.
//! - **Invariant:** no change costs a group its [redundancy](super::redundancy).
//! - **Invariant:** a learner becomes a voter only when it has applied all but the last entries.
//! - **Invariant:** a node id is never accepted with a different data directory than the recorded
//!   one.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use openraft::async_runtime::WatchReceiver;
use openraft::error::{ChangeMembershipError, ClientWriteError, RaftError};
use openraft::raft::ClientWriteResponse;
use openraft::{ChangeMembers, Precondition, ServerState};

use super::{Node, Site, redundancy};
use crate::failpoint::Operation;
use crate::group::Group;
use crate::peers::roster::TurnedAway;
use crate::raft::{DiskId, LogId, Member, Membership, Payload, Types};
use crate::runtime;
use crate::transport::{Kind, Lane, Message};

/// After this long, a change is reported as unknown. It needs two commits, each a round trip and a
/// sync.
pub(super) const CHANGE_MAX: Duration = Duration::from_secs(10);

/// The timeout of a leadership transfer: an election, and the new leader's first entry.
const LEAD_MAX: Duration = Duration::from_secs(5);

/// About a round trip and a sync, which a new leader needs for its first commit.
const FIRST_COMMIT_LOOK: Duration = Duration::from_millis(10);

/// How often a committed change looks for itself in the metrics. They stand still only if Raft has stopped.
const METRICS_LOOKS_MAX: u32 = 100;

/// The timeout for connecting to a new learner.
const REACH_MAX: Duration = Duration::from_secs(5);
const REACH_LOOK: Duration = Duration::from_millis(25);

/// The most entries that a learner may lack when it is promoted, or a follower when it is made
/// leader. A busy leader sends this many in a second or two.
const LAG_MAX: u64 = 1_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// Adds a non-voting replica on a node.
    AddLearner {
        node: u64,
        /// The node's peer address.
        address: String,
    },
    /// One learner becomes a voter, one voter becomes a learner, or both in one step.
    Voters {
        add: Option<u64>,
        remove: Option<u64>,
    },
    Remove {
        node: u64,
    },
    /// Transfers leadership to a voter. Leader balancing may move it again.
    LeadUnpinned {
        node: u64,
    },
    /// Transfers leadership to a voter, and pins it there until the next election.
    Lead {
        node: u64,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Changed {
    /// False if the requested state already held.
    pub is_new: bool,
}

const DONE: Changed = Changed { is_new: true };
const WAS_SO: Changed = Changed { is_new: false };

/// Why a change failed. Every variant but [`ChangeError::Unknown`] means that nothing changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    /// Retry on the leader.
    #[error("this node does not lead the shard")]
    NotLeader { leader: Option<u64> },
    /// Retry when the other change has finished.
    #[error("another change of the shard's replicas is under way")]
    UnderWay,
    /// Start the node, or correct its address.
    #[error("node {0} cannot be reached")]
    Unreachable(u64),
    /// Give the data directory another node id.
    #[error("node {0} is known with another data directory")]
    OtherDisk(u64),
    /// Compare the two nodes' topologies and releases.
    #[error("node {0} is another node, of another cluster, or of another release")]
    Stranger(u64),
    /// Retry when the replica has caught up.
    #[error("node {node} lacks {lag} entries")]
    Behind { node: u64, lag: u64 },
    /// Start nodes that are down, or add others first.
    #[error("only {alive} of {voters} voters would be alive")]
    AtRisk { alive: usize, voters: usize },
    /// Add a voter first.
    #[error("the group would have fewer than {wanted} voters")]
    TooFew { wanted: usize },
    /// Use a node of another zone.
    #[error("the zone of node {node} would hold {held} of the {voters} voters")]
    ZoneMajority { node: u64, held: usize, voters: usize },
    /// Move leadership to another node first.
    #[error("node {0} leads the shard")]
    Leads(u64),
    /// Make it a learner or a voter first, as the change needs.
    #[error("node {0} does not have the required role in the shard")]
    WrongRole(u64),
    /// Undrain the node, repair its clock, or free its disk.
    #[error("node {0} must not lead")]
    MustNotLead(u64),
    /// Retry. The change may have been made, or may still be made.
    #[error("it is not known yet whether the change was made")]
    Unknown,
}

impl Node {
    /// Changes the members or the leader of a shard's group. This node must be its leader.
    pub fn change(
        &self,
        shard: u16,
        change: Change,
    ) -> BoxFuture<'_, Result<Changed, ChangeError>> {
        Box::pin(async move {
            let site = Arc::clone(&self.0);
            let replica = self.replica(shard).ok_or(ChangeError::NotLeader { leader: None })?;
            let host = Arc::clone(replica.group());
            site.pause_spreading();
            // Take the lock here and not in the task: tasks start in any order, so a later call
            // could overtake this one.
            let turn =
                Arc::clone(&host.change).try_lock_owned().map_err(|_| ChangeError::UnderWay)?;
            // The change runs in its own task, so that a cancelled caller does not leave the group
            // in joint consensus.
            let changing = async move {
                let _turn = turn;
                site.change(&host, shard, change).await
            };
            // Spawn on the group's worker. Another thread could get Raft's reply before its metrics
            // show the change.
            let changing = replica.group().worker.enter(|| runtime::spawn(changing));
            match runtime::timeout(CHANGE_MAX, changing).await {
                Ok(Ok(changed)) => changed,
                Ok(Err(_)) | Err(_) => Err(ChangeError::Unknown),
            }
        })
    }
}

/// A group's current membership, as its leader sees it.
struct Now {
    log_id: Option<LogId>,
    targets: BTreeSet<u64>,
    is_joint: bool,
    members: BTreeMap<u64, Member>,
    matched: BTreeMap<u64, u64>,
    last: u64,
}

impl Now {
    fn of(host: &Group) -> Result<Self, ChangeError> {
        let metrics = host.raft.metrics();
        let metrics = metrics.borrow_watched();
        if metrics.state != ServerState::Leader {
            return Err(ChangeError::NotLeader { leader: metrics.current_leader });
        }
        let membership = metrics.membership_config.membership();
        let configs = membership.get_joint_config();
        let matched = metrics.replication.iter().flatten();
        Ok(Self {
            log_id: *metrics.membership_config.log_id(),
            targets: configs.last().cloned().unwrap_or_default(),
            is_joint: configs.len() > 1,
            members: membership.nodes().map(|(node, member)| (*node, member.clone())).collect(),
            matched: matched
                .map(|(node, matched)| (*node, matched.map_or(0, |matched| matched.index)))
                .collect(),
            last: metrics.last_log_index.unwrap_or(0),
        })
    }

    fn lag(&self, node: u64) -> u64 {
        self.last.saturating_sub(self.matched.get(&node).copied().unwrap_or(0))
    }
}

impl Site {
    pub(super) async fn change(
        &self,
        host: &Group,
        shard: u16,
        change: Change,
    ) -> Result<Changed, ChangeError> {
        let is_joint = Now::of(host)?.is_joint;
        if host.state.is_sealed() || self.owed_seal(host, true).is_some() {
            return Err(ChangeError::UnderWay);
        }
        if is_joint {
            tracing::warn!(shard, "completing a change that an earlier leader began");
            leave_joint(host).await?;
        }
        let now = Now::of(host)?;
        match change {
            Change::AddLearner { node, address } => {
                self.add_learner(host, &now, node, address).await
            }
            Change::Voters { add, remove } => self.change_voters(host, &now, add, remove).await,
            Change::Remove { node } => remove(host, &now, node).await,
            Change::Lead { node } => self.lead(host, &now, node, true).await,
            Change::LeadUnpinned { node } => self.lead(host, &now, node, false).await,
        }
    }

    async fn add_learner(
        &self,
        host: &Group,
        now: &Now,
        node: u64,
        address: String,
    ) -> Result<Changed, ChangeError> {
        if now.members.contains_key(&node) {
            return self.is_same(node).map(|()| WAS_SO);
        }
        if node != self.config.node_id {
            self.peers.roster.introduce(node, address);
        }
        Operation::LearnerIntroduced.reached();
        let disk = self.reach(node).await?;
        Operation::LearnerReached.reached();
        let address = self.peers.roster.address(node).ok_or(ChangeError::Unreachable(node))?;
        let members = BTreeMap::from([(node, Member::new(address, disk))]);
        let added = commit(host, ChangeMembers::AddNodes(members)).await?;
        Operation::LearnerMade.reached();
        Ok(added)
    }

    /// Fails if the member's last handshake was refused, for example for a different data
    /// directory.
    fn is_same(&self, node: u64) -> Result<(), ChangeError> {
        match self.peers.link(node).found() {
            Some(Err(away)) => Err(refused(node, away)),
            Some(Ok(_)) | None => Ok(()),
        }
    }

    /// Waits for a handshake with a node, and returns its disk id.
    ///
    /// The last handshake result may be stale: the address may have been corrected since, or the
    /// node may not have known this one yet. So a wrong disk id fails at once, but other refusals
    /// fail only if they last until the timeout.
    async fn reach(&self, node: u64) -> Result<DiskId, ChangeError> {
        let link = self.peers.link(node);
        let found = async {
            loop {
                match link.found() {
                    Some(Err(away @ TurnedAway::OtherDisk(_))) => return Err(refused(node, away)),
                    Some(Ok(disk)) if link.is_up(Lane::Control) => return Ok(disk),
                    Some(Ok(_) | Err(_)) | None => runtime::sleep(REACH_LOOK).await,
                }
            }
        };
        let last = || match link.found() {
            Some(Err(away)) => refused(node, away),
            Some(Ok(_)) | None => ChangeError::Unreachable(node),
        };
        runtime::timeout(REACH_MAX, found).await.unwrap_or_else(|_late| Err(last()))
    }

    async fn change_voters(
        &self,
        host: &Group,
        now: &Now,
        add: Option<u64>,
        remove: Option<u64>,
    ) -> Result<Changed, ChangeError> {
        let mut voters = now.targets.clone();
        if let Some(node) = remove
            && voters.remove(&node)
            && node == self.config.node_id
        {
            return Err(ChangeError::Leads(node));
        }
        if let Some(node) = add.filter(|node| !voters.contains(node)) {
            if !now.members.contains_key(&node) {
                return Err(ChangeError::WrongRole(node));
            }
            self.check_caught_up(host, now, node).await?;
            voters.insert(node);
        }
        if voters == now.targets {
            return Ok(WAS_SO);
        }
        let roster = &self.peers.roster;
        redundancy::check(&now.targets, &voters, self.config.voters_min, |node| roster.zone(node))?;
        self.is_safe(&voters)?;
        enter_joint(host, now, voters).await?;
        let changed = leave_joint(host).await?;
        Operation::VotersMade.reached();
        Ok(changed)
    }

    async fn check_caught_up(&self, host: &Group, now: &Now, node: u64) -> Result<(), ChangeError> {
        let lag = match now.lag(node) {
            ..=LAG_MAX => self.apply_lag(host, node).await,
            lag => Some(lag),
        };
        lag.map_or(Ok(()), |lag| Err(ChangeError::Behind { node, lag }))
    }

    /// Whether a majority of these voters is alive.
    fn is_safe(&self, voters: &BTreeSet<u64>) -> Result<(), ChangeError> {
        let alive = voters.iter().filter(|node| self.is_alive(**node)).count();
        if alive > voters.len() / 2 {
            return Ok(());
        }
        Err(ChangeError::AtRisk { alive, voters: voters.len() })
    }

    pub(super) fn is_alive(&self, node: u64) -> bool {
        node == self.config.node_id || self.peers.link(node).is_up(Lane::Control)
    }

    /// Transfers leadership to a voter, and waits until it leads.
    async fn lead(
        &self,
        host: &Group,
        now: &Now,
        node: u64,
        pins: bool,
    ) -> Result<Changed, ChangeError> {
        if node == self.config.node_id {
            host.set_pinned(pins);
            return Ok(WAS_SO);
        }
        if !now.targets.contains(&node) {
            return Err(ChangeError::WrongRole(node));
        }
        if !self.is_alive(node) {
            return Err(ChangeError::Unreachable(node));
        }
        if !self.peers.link(node).may_lead() {
            return Err(ChangeError::MustNotLead(node));
        }
        self.check_caught_up(host, now, node).await?;
        Operation::LeadAsked.reached();
        let stopped = |_| ChangeError::Unknown;
        host.raft.trigger().transfer_leader(node).await.map_err(stopped)?;
        // If the target does not take over, a normal election follows, and the caller can retry.
        let led = runtime::timeout(LEAD_MAX, led_by(host, node)).await;
        let led = led.unwrap_or(Err(ChangeError::Unknown))?;
        Operation::LeadSeen.reached();
        if pins {
            self.pin(host, node).await?;
        }
        Ok(led)
    }

    async fn pin(&self, host: &Group, leader: u64) -> Result<(), ChangeError> {
        let question = Message::question(host.id(), Kind::PinLead, bytes::Bytes::new());
        match self.peers.link(leader).call(Lane::Control, question, LEAD_MAX).await {
            Ok(_) => Ok(()),
            Err(_) => Err(ChangeError::Unknown),
        }
    }
}

async fn led_by(host: &Group, node: u64) -> Result<Changed, ChangeError> {
    let mut server = host.raft.server_metrics();
    while server.borrow_watched().current_leader != Some(node) {
        server.changed().await.map_err(|_| ChangeError::Unknown)?;
    }
    Ok(DONE)
}

fn refused(node: u64, away: TurnedAway) -> ChangeError {
    match away {
        TurnedAway::OtherDisk(_) => ChangeError::OtherDisk(node),
        TurnedAway::WrongNode(_)
        | TurnedAway::UnknownNode(_)
        | TurnedAway::OtherCertificate { .. }
        | TurnedAway::OtherClock
        | TurnedAway::OtherDayOffset
        | TurnedAway::TooOld(_)
        | TurnedAway::OtherCluster => ChangeError::Stranger(node),
    }
}

async fn remove(host: &Group, now: &Now, node: u64) -> Result<Changed, ChangeError> {
    if now.targets.contains(&node) {
        return Err(ChangeError::WrongRole(node));
    }
    if !now.members.contains_key(&node) {
        return Ok(WAS_SO);
    }
    let removed = commit(host, ChangeMembers::RemoveNodes(BTreeSet::from([node]))).await?;
    Operation::RemovalMade.reached();
    Ok(removed)
}

/// Commits the joint configuration of the present voters and `voters`. openraft would skip it if
/// their majorities overlap, but only a joint configuration shows others that a change is under way.
async fn enter_joint(
    host: &Group,
    now: &Now,
    voters: BTreeSet<u64>,
) -> Result<Changed, ChangeError> {
    let joint = Membership::new(vec![now.targets.clone(), voters], now.members.clone())
        .map_err(|missing| ChangeError::WrongRole(missing.node_id))?;
    let unchanged = [Precondition::LastMembershipLogId { last_membership_log_id: now.log_id }];
    write(host, || host.raft.append_membership(joint.clone(), Payload::Blank, unchanged.clone()))
        .await
}

/// Commits the new voters of a joint configuration alone.
async fn leave_joint(host: &Group) -> Result<Changed, ChangeError> {
    commit(host, ChangeMembers::AddVoterIds(BTreeSet::new())).await
}

/// A demoted voter stays a learner, so that it receives the change.
async fn commit(host: &Group, change: ChangeMembers<u64, Member>) -> Result<Changed, ChangeError> {
    write(host, || host.raft.change_membership(change.clone(), true)).await
}

async fn write<F>(host: &Group, propose: impl Fn() -> F) -> Result<Changed, ChangeError>
where
    F: Future<
        Output = Result<ClientWriteResponse<Types>, RaftError<Types, ClientWriteError<Types>>>,
    >,
{
    let shard = host.id().first();
    let changed = loop {
        match propose().await {
            // A new leader must first commit an entry of its own term, or lose its lease.
            Err(RaftError::APIError(ClientWriteError::ChangeMembershipError(
                ChangeMembershipError::UncommittedLeaderLog(_),
            ))) => runtime::sleep(FIRST_COMMIT_LOOK).await,
            changed => break changed,
        }
    };
    match changed {
        Ok(done) => {
            tracing::info!(shard, index = done.log_id.index, "the membership has changed");
            // A lone voter can commit before its metrics show the entry, and the next change starts from them.
            let is_shown = || {
                *host.raft.metrics().borrow_watched().membership_config.log_id()
                    >= Some(done.log_id)
            };
            for _ in (0..METRICS_LOOKS_MAX).take_while(|_| !is_shown()) {
                runtime::sleep(FIRST_COMMIT_LOOK).await;
            }
            Ok(DONE)
        }
        Err(RaftError::APIError(ClientWriteError::ForwardToLeader(forward))) => {
            Err(ChangeError::NotLeader { leader: forward.leader_id })
        }
        Err(RaftError::APIError(
            ClientWriteError::ChangeMembershipError(ChangeMembershipError::InProgress(_))
            | ClientWriteError::PreconditionFailed(_),
        )) => Err(ChangeError::UnderWay),
        Err(error) => {
            tracing::warn!(shard, %error, "a membership change failed");
            Err(ChangeError::Unknown)
        }
    }
}
