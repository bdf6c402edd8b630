//! A deposed leader must not answer a linearizable read, however late its acknowledgements arrive.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use std::process::Stdio;
use std::time::Duration;

use ledger::{Account, AccountId};
use tonic::transport::Endpoint;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::shard_client::ShardClient;
use wire::proto::cluster::{AccountQuestion, ReadRequest};

use crate::support::proxy::Proxy;
use crate::support::{Cluster, until};

#[test]
fn late_acknowledgements_do_not_confirm_a_read_at_a_deposed_leader() {
    let mut cluster = Cluster::builder().nodes(3).start();
    let open = "account open --currency CNY --opening 100.00";
    let [payer, payee] =
        [open; 2].map(|open| cluster.json(open)["account"].as_str().unwrap().to_owned());
    let transfer = format!("transfer {payer} {payee} 1.00 --currency CNY --timeout 60s");
    let [to_leader, to_followers @ ..] = restart_behind_proxies(&mut cluster);
    cluster.json("cluster transfer-leader 0 1 --yes --topology cluster.toml");
    cluster.json(&transfer);
    cluster.introduced();
    cluster.settled();

    // Both followers store an entry, and their acknowledgements are delayed.
    let last_index = |node| cluster.status(node).unwrap().last_log_index;
    let before = last_index(1);
    to_followers.iter().for_each(|link| link.hold_responses(true));
    let mut in_flight = cluster.command(&transfer).stdout(Stdio::null()).spawn().unwrap();
    until("the followers have it", || (last_index(2).min(last_index(3)) > before).then_some(()));
    to_followers.iter().for_each(|link| link.hold_requests(true));
    drop(to_leader);
    assert!(in_flight.wait().unwrap().success());
    cluster.json(&transfer);

    // The first acknowledgement commits the entry. The second then looks like the answer to the commit notice.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let balance = runtime.block_on(async {
        let mut read = Box::pin(balance_at(cluster.address(1), payer.parse().unwrap()));
        for link in &to_followers {
            if let Ok(balance) = tokio::time::timeout(Duration::from_millis(150), &mut read).await {
                return balance;
            }
            link.hold_responses(false);
        }
        read.await
    });
    assert_eq!(balance, None, "the deposed leader answered; the balance is 9700");
}

/// Sends all traffic to and from node 1 through proxies, and returns the proxies to nodes 1, 2 and 3.
fn restart_behind_proxies(cluster: &mut Cluster) -> [Proxy; 3] {
    let addresses = [1, 2, 3].map(|node| cluster.address(node));
    let proxies = addresses.clone().map(Proxy::to);
    let through = |at: usize| (addresses[at].as_str(), proxies[at].address.as_str());
    cluster.stop_gateway();
    (1..=3).for_each(|node| cluster.kill_node(node));
    let first = cluster.edit_topology("first.toml", &[through(1), through(2)]);
    cluster.edit_topology("cluster.toml", &[through(0)]);
    cluster.start_node_with(1, &first);
    cluster.start_node(2);
    cluster.start_node(3);
    cluster.start_gateway();
    cluster.leader();
    proxies
}

/// A linearizable read at one node; `None` if the node refuses.
async fn balance_at(address: String, account: AccountId) -> Option<i128> {
    let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
    let mut node = ShardClient::new(endpoint.connect().await.unwrap());
    let account = account.to_u128().to_be_bytes().to_vec().into();
    let question =
        Some(Question::Account(AccountQuestion { account, tenant: 0, of_any_tenant: false }));
    let request = ReadRequest {
        level: ledger::LEVEL_MAX,
        may_forward: false,
        shard: 0,
        stale_ok: false,
        timeout_ms: 10_000,
        question,
    };
    let answer = node.read(request).await.ok()?.into_inner().answer;
    let Some(Answer::Account(bytes)) = answer else { panic!("{answer:?}") };
    Some(ledger::codec::get_hot::<Account>(&bytes).unwrap().posted)
}
