//! The status and the leadership of the cluster.
//!
//! The gateway asks the nodes at their operator API, over the connections that it already has, and keeps nothing. The nodes
//! decide whether a change is safe, and record it in the audit log.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use ledger::GroupId;
use runtime::{Instant, timeout_at};
use tonic::transport::Channel;
use tonic::{Request, Response, Status};
use wire::audit_log::{REASON, REASON_BYTES_MAX, reason_header};
use wire::convert::{Refusal, invalid};
use wire::proto::cluster::cluster_client::ClusterClient;
use wire::proto::cluster::{
    ChangeReply, GetNodeRequest, NodeStatus, ReplicaState, Role, SetDrainedRequest,
    TransferLeaderRequest,
};
use wire::proto::v1;
use wire::proto::v1::cluster_server::Cluster;
use wire::status::{self, DecodedStatus};
use wire::{AdminError, Failure};

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::deadline;
use crate::nodes::Nodes;

/// How long a node may take to report its status before it counts as down.
const STATUS_MAX: Duration = Duration::from_secs(1);

/// The status of each node that answered.
type Statuses = BTreeMap<u64, NodeStatus>;

#[derive(Debug)]
pub struct ClusterApi {
    pub api: Arc<Api>,
    pub nodes: Arc<Nodes>,
}

#[tonic::async_trait]
impl Cluster for ClusterApi {
    async fn get_cluster(
        &self,
        call: Request<v1::GetClusterRequest>,
    ) -> Result<Response<v1::ClusterStatus>, Status> {
        let (_, deadline) = self.api.authorize_operator(&call)?;
        let statuses = self.statuses(deadline).await;
        let nodes = self.nodes.addresses().into_iter();
        let meta = self.api.router.shards().meta().into();
        Ok(Response::new(v1::ClusterStatus {
            nodes: nodes.map(|(id, address)| node(id, address, statuses.get(&id))).collect(),
            shards: (0..=meta).map(|number| shard(number, meta, &statuses)).collect(),
            traffic: Some(self.api.router.meter().traffic()),
        }))
    }

    async fn move_leader(
        &self,
        call: Request<v1::MoveLeaderRequest>,
    ) -> Result<Response<v1::ClusterChange>, Status> {
        let (grant, deadline) = self.api.authorize_operator(&call)?;
        let v1::MoveLeaderRequest { shard: number, node_id } = call.into_inner();
        let meta = self.api.router.shards().meta().into();
        if number > meta {
            let expected = format!("0 to {meta}; the last is the meta group");
            return Err(refused(Refusal::field("shard", invalid::number(number, expected))));
        }
        self.check_known(node_id)?;
        let leader = shard(number, meta, &self.statuses(deadline).await).leader;
        let leader = leader.ok_or_else(|| status::failure(Failure::NoLeader, None))?;
        let request = TransferLeaderRequest { shard: number, node_id, is_unpinned: false };
        let request = attributed(request, &grant)?;
        let mut client = self.client(leader)?;
        changed(leader, deadline, client.transfer_leader(request)).await
    }

    async fn drain_node(
        &self,
        call: Request<v1::DrainNodeRequest>,
    ) -> Result<Response<v1::ClusterChange>, Status> {
        let (grant, deadline) = self.api.authorize_operator(&call)?;
        self.set_drained(grant, deadline, call.into_inner().node_id, true).await
    }

    async fn undrain_node(
        &self,
        call: Request<v1::UndrainNodeRequest>,
    ) -> Result<Response<v1::ClusterChange>, Status> {
        let (grant, deadline) = self.api.authorize_operator(&call)?;
        self.set_drained(grant, deadline, call.into_inner().node_id, false).await
    }
}

impl ClusterApi {
    async fn statuses(&self, deadline: Instant) -> Statuses {
        let deadline = deadline.min(deadline::within(STATUS_MAX));
        let calls = self.nodes.ids().into_iter().map(|node| async move {
            let mut client = self.client(node).ok()?;
            let answer = timeout_at(deadline, client.get_node(GetNodeRequest {})).await;
            let status = answer.ok()?.ok()?.into_inner();
            // Another node may have taken over the address.
            (status.node_id == node).then_some((node, status))
        });
        join_all(calls).await.into_iter().flatten().collect()
    }

    async fn set_drained(
        &self,
        grant: Grant,
        deadline: Instant,
        node: u64,
        is_drained: bool,
    ) -> Result<Response<v1::ClusterChange>, Status> {
        self.check_known(node)?;
        if !self.statuses(deadline).await.contains_key(&node) {
            return Err(status::admin_error(AdminError::NodeUnreachable { node }));
        }
        let request = attributed(SetDrainedRequest { is_drained, for_restart: false }, &grant)?;
        let mut client = self.client(node)?;
        changed(node, deadline, client.set_drained(request)).await
    }

    fn check_known(&self, node: u64) -> Result<(), Status> {
        if self.nodes.ids().contains(&node) {
            return Ok(());
        }
        Err(refused(Refusal::field(
            "node_id",
            invalid::required_number(node, "a node of this cluster"),
        )))
    }

    fn client(&self, node: u64) -> Result<ClusterClient<Channel>, Status> {
        let client = self.nodes.channel(node).map(ClusterClient::new);
        client.ok_or_else(|| status::admin_error(AdminError::NodeUnreachable { node }))
    }
}

/// A node records the gateway as the actor, so the caller is named at the start of the reason.
fn attributed<T>(message: T, grant: &Grant) -> Result<Request<T>, Status> {
    let by = grant.attribution();
    let mut reason = format!("for {}", by.actor);
    if !by.reason.is_empty() {
        reason.extend([": ", &by.reason]);
    }
    while reason.len() > REASON_BYTES_MAX {
        reason.pop();
    }
    let mut request = Request::new(message);
    request.metadata_mut().insert(REASON, reason_header(&reason).map_err(refused)?);
    Ok(request)
}

/// Waits for a node's answer to a change.
async fn changed(
    node: u64,
    deadline: Instant,
    call: impl Future<Output = Result<Response<ChangeReply>, Status>>,
) -> Result<Response<v1::ClusterChange>, Status> {
    let unknown = || status::failure(Failure::OutcomeUnknown, None);
    match timeout_at(deadline, Box::pin(call)).await.map_err(|_| unknown())? {
        Ok(reply) => Ok(Response::new(v1::ClusterChange { is_new: reply.get_ref().is_new })),
        Err(status) => Err(match DecodedStatus::read(&status) {
            DecodedStatus::Coded { .. } => status,
            DecodedStatus::NotConnected { .. } => {
                status::admin_error(AdminError::NodeUnreachable { node })
            }
            DecodedStatus::Foreign { .. } => unknown(),
        }),
    }
}

fn node(node_id: u64, address: String, status: Option<&NodeStatus>) -> v1::ClusterNode {
    let Some(status) = status.filter(|status| status.is_started) else {
        return v1::ClusterNode { node_id, address, ..v1::ClusterNode::default() };
    };
    v1::ClusterNode {
        node_id,
        address,
        is_up: true,
        is_drained: status.is_drained,
        release: status.release.clone(),
        uptime: Duration::from_millis(status.up_ms).try_into().ok(),
        free_bytes: status.free_bytes,
        clock_alarm: status.clock_alarm.clone(),
    }
}

fn shard(number: u32, meta: u32, statuses: &Statuses) -> v1::ClusterShard {
    let unknown = v1::ClusterShard { shard: number, is_meta: number == meta, ..Default::default() };
    let reports = statuses.iter().flat_map(|(node, status)| {
        let replicas = status.replicas.iter().filter(move |replica| replica.shard == number);
        replicas.map(move |replica| (*node, replica))
    });
    // A deposed leader may still report itself as leading, in an earlier term or in a group that has ended.
    let best = reports.max_by_key(|(_, replica)| {
        (group(replica).epoch(), replica.term, replica.role() == Role::Leader)
    });
    let Some((reporter, report)) = best else { return unknown };
    let leader = (report.role() == Role::Leader && !report.is_sealed).then_some(reporter);
    let replicas = report.members.iter().map(|member| {
        // A new leader knows nothing about a member until that member answers.
        let behind = (member.matched_index > 0)
            .then(|| report.last_log_index.saturating_sub(member.matched_index));
        v1::ClusterReplica {
            node_id: member.node_id,
            is_voter: member.is_voter,
            lag: leader.and_then(|leader| if leader == member.node_id { Some(0) } else { behind }),
        }
    });
    v1::ClusterShard {
        group: Some(group(report).first().into()),
        leader,
        term: report.term,
        committed_index: report.committed_index,
        replicas: replicas.collect(),
        ..unknown
    }
}

/// A single-shard group's id is the shard's number.
fn group(replica: &ReplicaState) -> GroupId {
    GroupId::from_bits(replica.group_id.unwrap_or(replica.shard))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shard_is_reported_by_its_newest_group() {
        let leading = |group: Option<GroupId>, term: u64| {
            let (group_id, role) = (group.map(GroupId::to_bits), i32::from(Role::Leader));
            let replica = ReplicaState { shard: 3, group_id, role, term, ..Default::default() };
            NodeStatus { replicas: vec![replica], ..Default::default() }
        };
        let mut statuses = Statuses::from([(1, leading(None, 9))]);
        assert_eq!((shard(3, 4, &statuses).group, shard(0, 4, &statuses).group), (Some(3), None));
        statuses.insert(2, leading(GroupId::new(2..=3, 1), 1));
        let merged = shard(3, 4, &statuses);
        assert_eq!((merged.group, merged.leader, merged.term), (Some(2), Some(2), 1));
    }
}
