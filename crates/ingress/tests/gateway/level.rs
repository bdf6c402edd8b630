//! A gateway whose copy of the directory is unread or old asks a shard for the feature level.

use ledger::directory::LEVEL_2;
use ledger::{Answer, Authority, Command, Key, Request, TenantId};
use wire::Reply;
use wire::proto::v1;

use crate::support::{Cluster, said};

/// Has the operator freeze a new account alone, in a batch and in a session. Counts the freezes that its tenant can lift.
async fn liftable_freezes(cluster: &mut Cluster) -> usize {
    let mut lifted = 0;
    for way in ["alone", "batch", "session"] {
        let name = cluster.wallet(way, 1).await;
        let account = wire::convert::account_id("name", &name).unwrap();
        let freeze = v1::FreezeAccountRequest {
            idempotency_key: way.to_owned(),
            name,
            scope: v1::FreezeScope::All.into(),
            authority: v1::Authority::Risk.into(),
        };
        let command = Some(v1::request::Command::FreezeAccount(freeze.clone()));
        let requests = vec![v1::Request { command }];
        if way == "batch" {
            let answer = cluster
                .client
                .submit_batch(v1::SubmitBatchRequest { requests, reads: Vec::new() })
                .await;
            assert_eq!(said(&answer.unwrap().get_ref().outcomes[0]), "posted");
        } else if way == "session" {
            let frame = v1::SessionRequest { requests, ..Default::default() };
            let answers = cluster.client.session(futures::stream::iter([frame])).await;
            let answer = answers.unwrap().into_inner().message().await.unwrap().unwrap();
            assert_eq!(said(&answer.outcomes[0]), "posted");
        }
        let posted = cluster.client.freeze_account(freeze).await.unwrap().into_inner();
        assert_eq!(posted.replayed, way != "alone");

        let command = Command::Unfreeze { account, authority: Authority::Risk };
        let lift = Request { key: Key::from_digest([7; 16]), tenant: TenantId(0), command };
        let reply = cluster.shared.apply(&[lift])[0];
        lifted += usize::from(matches!(reply, Reply::Answer(Answer { outcome: Ok(_), .. })));
    }
    lifted
}

#[tokio::test]
async fn a_freeze_has_its_level_1_form_before_the_directory_is_read() {
    let mut cluster = Cluster::start_leaderless(|_| ()).await;
    *cluster.shared.leaderless.lock().unwrap() = Some(1);
    cluster.elect(1);
    assert_eq!(liftable_freezes(&mut cluster).await, 3);
}

#[tokio::test]
async fn a_freeze_is_the_operators_before_the_gateway_has_heard_of_the_raise() {
    let mut cluster = Cluster::start().await;
    *cluster.shared.leaderless.lock().unwrap() = Some(1);
    cluster.shared.ledger.lock().unwrap().start_at_level(LEVEL_2).unwrap();
    assert_eq!(liftable_freezes(&mut cluster).await, 0);
}
