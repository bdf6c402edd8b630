//! Queries the status of the nodes, and the readiness of the gateway.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Context;
use ledger::GroupId;
use prost::Message;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::{ReadReply, ReadRequest, ReplicaStatus, StatusQuestion};
use wire::proto::v1::{ClusterStatus, GetAccountRequest, GetClusterRequest};

use super::cluster::Cluster;
use super::gate::GatewayAddress;
use super::grpc::{CallError, Channel, MethodHead, encoded};

const ASK_MAX: Duration = Duration::from_secs(1);

/// How long a gateway may take to report on all nodes.
const CLUSTER_MAX: Duration = Duration::from_secs(5);

/// Attempts to get the line counts from all leaders, and the pause between them.
const LINES_TRIES: usize = 10;
const ASK_AGAIN: Duration = Duration::from_millis(200);

/// The status of a node's replicas of these shards. Shards that it does not host are omitted.
pub(super) async fn ask(
    node: &GatewayAddress,
    shards: &[u16],
) -> anyhow::Result<Vec<(u16, ReplicaStatus)>> {
    let method = MethodHead::new(node, "/paycore.cluster.v1.Shard/Read")?;
    let asking = async {
        let channel = Channel::connect(node).await?;
        let mut statuses = Vec::new();
        for shard in shards {
            let question = ReadRequest {
                level: ledger::LEVEL_MAX,
                may_forward: false,
                shard: u32::from(*shard),
                stale_ok: true,
                timeout_ms: u32::try_from(ASK_MAX.as_millis())?,
                question: Some(Question::Status(StatusQuestion::default())),
            };
            let answer = match channel.unary(&method, encoded(&question)).await {
                Ok(answer) => answer,
                Err(CallError::Status(_)) => continue,
                Err(why) => return Err(why.into()),
            };
            if let Some(Answer::Status(status)) = ReadReply::decode(answer)?.answer {
                statuses.push((*shard, status));
            }
        }
        anyhow::Ok(statuses)
    };
    tokio::time::timeout(ASK_MAX, asking).await.context("no answer in time")?
}

/// The group that carries a shard on the node that answered.
pub(super) fn group(shard: u16, status: &ReplicaStatus) -> GroupId {
    status.group_id.map_or(GroupId::single(shard), GroupId::from_bits)
}

async fn cluster_status(gate: &GatewayAddress) -> Option<ClusterStatus> {
    let method = MethodHead::new(gate, "/paycore.v1.Cluster/GetCluster").ok()?;
    let asking = async {
        let channel = Channel::connect(gate).await.ok()?;
        channel.unary(&method, encoded(&GetClusterRequest {})).await.ok()
    };
    let answer = tokio::time::timeout(CLUSTER_MAX, Box::pin(asking)).await.ok()??;
    ClusterStatus::decode(answer).ok()
}

/// The addresses of the nodes behind a gateway, which tell one cluster from another.
pub(super) async fn node_addresses(gate: &GatewayAddress) -> BTreeSet<String> {
    let nodes = cluster_status(gate).await.map(|it| it.nodes).unwrap_or_default();
    nodes.into_iter().map(|node| node.address).collect()
}

/// The number of groups behind a gateway, without the meta group. `None` unless it reports on every shard.
pub(super) async fn group_count(gate: &GatewayAddress) -> Option<u16> {
    let mut shards = cluster_status(gate).await?.shards;
    shards.retain(|shard| !shard.is_meta);
    if shards.iter().any(|shard| shard.replicas.is_empty()) {
        return None;
    }
    shards.dedup_by_key(|shard| shard.group.unwrap_or(shard.shard));
    u16::try_from(shards.len()).ok()
}

/// By shard: the leader's node id, and the number of customer statement lines that it has written.
pub(super) type Lines = BTreeMap<u16, (u64, u64)>;

/// Queries every shard's leader. `None` if some shard has no leader that responds in time.
pub(super) async fn statement_lines(cluster: &Cluster, shards: u16) -> Option<Lines> {
    let shards: Vec<u16> = (0..shards).collect();
    for _ in 0..LINES_TRIES {
        let mut lines = Lines::new();
        for (node, address) in cluster.addresses() {
            let statuses = ask(address, &shards).await.unwrap_or_default().into_iter();
            let leading = statuses.filter(|(_, status)| status.leads);
            lines.extend(leading.map(|(shard, status)| (shard, (*node, status.statement_lines))));
        }
        if lines.len() == shards.len() {
            return Some(lines);
        }
        tokio::time::sleep(ASK_AGAIN).await;
    }
    None
}

/// The lines written between two queries. `None` if a leader changed, because the new one may count
/// from a snapshot.
pub(super) fn lines_since(before: &Lines, now: &Lines) -> Option<u64> {
    let since = now.iter().map(|(shard, (node, lines))| {
        let (_, before) = before.get(shard).filter(|(leader, _)| leader == node)?;
        lines.checked_sub(*before)
    });
    since.sum()
}

/// Checks that the gateway can reach a shard, by reading an account that does not exist.
pub(super) async fn gateway_answers(gate: &GatewayAddress) -> anyhow::Result<()> {
    let method = MethodHead::new(gate, "/paycore.v1.Payments/GetAccount")?;
    let nobody = GetAccountRequest { name: format!("acc_{:032x}", 1), stale_ok: false };
    let asking = async {
        let channel = Channel::connect(gate).await?;
        match channel.unary(&method, encoded(&nobody)).await {
            Err(CallError::Status(status)) if status.code() == tonic::Code::NotFound => Ok(()),
            Ok(_) => Ok(()),
            Err(why) => Err(why.into()),
        }
    };
    tokio::time::timeout(ASK_MAX, asking).await.context("no answer in time")?
}
