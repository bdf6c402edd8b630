//! A gateway serves what it can while a shard or the meta group has no leader.

use gateway::Topology;
use ledger::Shards;
use tonic_health::pb::health_check_response::ServingStatus;
use wire::proto::v1;

use crate::support::http::Http;
use crate::support::{Cluster, said, transfer, wanted};

#[tokio::test]
async fn one_leaderless_shard_leaves_the_gateway_ready() {
    let cluster = Cluster::start_leaderless(|config| {
        let nodes = &config.topology.replicas()[0];
        config.topology = Topology::everywhere(Shards::new(2).unwrap(), nodes);
    })
    .await;
    *cluster.shared.leaderless.lock().unwrap() = Some(1);
    cluster.elect(1);
    cluster.wait_for(ServingStatus::Serving).await;
    assert_eq!(cluster.vitals.standing().leaders, [Some(1), None]);
}

#[tokio::test]
async fn before_the_directory_is_read_ids_work_and_aliases_can_be_retried() {
    let mut cluster = Cluster::start_leaderless(|_| ()).await;
    *cluster.shared.leaderless.lock().unwrap() = Some(1);
    cluster.elect(1);
    let (lin, wang) = (cluster.wallet("lin", 9).await, cluster.wallet("wang", 0).await);
    cluster.wait_for(ServingStatus::NotServing).await;
    let requests = [&wang, "acc_shop"].map(|to| wanted(transfer(to, &lin, to, 1))).to_vec();
    let answer = cluster
        .client
        .submit_batch(v1::SubmitBatchRequest { requests, reads: Vec::new() })
        .await
        .unwrap();
    let codes: Vec<_> = answer.get_ref().outcomes.iter().map(said).collect();
    assert_eq!(codes, ["posted", "NO_LEADER"]);
    let mut http = Http::connect(&cluster.http).await;
    assert_eq!(http.get("/v1/accounts/acc_shop", &[]).await.code(), "NO_LEADER");

    *cluster.shared.leaderless.lock().unwrap() = None;
    cluster.wait_for(ServingStatus::Serving).await;
    assert_eq!(http.get("/v1/accounts/acc_shop", &[]).await.code(), "ALIAS_NOT_FOUND");
}
