//! Payments continue while a majority of nodes can reach each other and a gateway. The simulator
//! tries many more such faults.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

use std::time::{Duration, Instant};

use crate::support::payments::{Payment, account_on_each};
use crate::support::proxy::Proxy;
use crate::support::{Cluster, until};

const PAYMENT_MAX: Duration = Duration::from_secs(10);

fn cluster() -> Cluster {
    Cluster::builder().nodes(3).shards(2).fast_elections().build()
}

fn lead(cluster: &Cluster, shard: u32, node: u64) {
    cluster.json(&format!("cluster transfer-leader {shard} {node} --topology cluster.toml --yes"));
}

/// A transfer succeeds only when its payee has the money.
fn assert_payments_cross(cluster: &Cluster, accounts: &[String], round: &str) {
    for payer in 0..2 {
        let began = Instant::now();
        Payment::new(&format!("{round}-{payer}"), accounts, payer, 1 - payer)
            .is_replayed_by(cluster);
        assert!(began.elapsed() < PAYMENT_MAX, "{round}: {:?}", began.elapsed());
    }
}

#[test]
fn payments_cross_between_two_leaders_whose_link_is_cut() {
    let mut cluster = cluster();
    let links = [(1, 2), (2, 1)].map(|(from, to)| {
        let link = Proxy::to(cluster.address(to));
        let edit = [(cluster.address(to), link.address.clone())];
        let edit = edit.each_ref().map(|(old, new)| (old.as_str(), new.as_str()));
        let topology = cluster.edit_topology(&format!("from-{from}.toml"), &edit);
        cluster.start_node_with(from, &topology);
        link
    });
    cluster.start_node(3);
    cluster.start_gateway();
    let accounts = account_on_each(&cluster, 2);
    lead(&cluster, 0, 1);
    lead(&cluster, 1, 2);
    assert_payments_cross(&cluster, &accounts, "before");

    drop(links);
    for round in ["first", "second", "third"] {
        assert_payments_cross(&cluster, &accounts, round);
    }
    let status = cluster.run("cluster status --topology cluster.toml").1;
    assert!(status.contains("but node 1 dials"), "the link is cut: {status}");
}

#[test]
fn a_drained_node_with_the_longest_log_ends_the_election() {
    let mut cluster = cluster();
    cluster.start_all();
    let accounts = account_on_each(&cluster, 2);
    // A node that has only just started may not know yet that its peers can lead.
    until("node 2 is drained", || {
        let (_, shown, said) = cluster.run("cluster drain 2 --topology cluster.toml --yes -o json");
        (!shown.contains("NO_HEIR") && !said.contains("NO_HEIR")).then_some(())
    });
    cluster.json("cluster drain 2 --topology cluster.toml --yes");
    (0..2).for_each(|shard| lead(&cluster, shard, 1));
    cluster.kill_node(3);
    assert_payments_cross(&cluster, &accounts, "that node 3 lacks");
    cluster.kill_node(1);
    cluster.start_node(3);
    assert_payments_cross(&cluster, &accounts, "after");
    until("the drained node hands over", || {
        (0..2).all(|shard| cluster.leader_of(shard) == 3).then_some(())
    });
}

#[test]
fn a_leader_that_the_gateway_cannot_reach_hands_over() {
    let mut cluster = cluster();
    (1..=3).for_each(|node| cluster.start_node(node));
    let link = Proxy::to(cluster.address(1));
    let topology = cluster.edit_topology("gateway.toml", &[(&cluster.address(1), &link.address)]);
    cluster.start_gateway_with(&topology);
    let accounts = account_on_each(&cluster, 2);
    lead(&cluster, 0, 1);
    lead(&cluster, 1, 2);
    assert_payments_cross(&cluster, &accounts, "before");

    drop(link);
    assert_payments_cross(&cluster, &accounts, "after");
    assert_ne!(cluster.leader_of(0), 1);
    until("the gateway says why", || cluster.log_of("gateway").find("cannot reach a node"));
}

#[test]
fn money_in_transit_shows_its_age() {
    let builder = Cluster::builder().nodes(2).shards(2);
    let mut cluster = builder.build();
    cluster.edit_topology("cluster.toml", &[("shards = 2", "shards = 2\nreplicas = 1")]);
    cluster.start_all();
    let accounts = account_on_each(&cluster, 2);
    let (payer, payee) = (cluster.leader_of(0), cluster.leader_of(1));
    let age = |cluster: &Cluster| {
        let ages = cluster.metric(&format!("n{payer}"), "paycore_in_transit_age_seconds");
        ages.into_iter().reduce(f64::max).unwrap()
    };
    cluster.kill_node(payee);
    let (payment, http) = (Payment::new("stuck", &accounts, 0, 1), cluster.http.clone());
    let paying = std::thread::spawn(move || until("it is paid", || payment.try_at(&http)));
    until("it has waited", || (age(&cluster) > 1.0).then_some(()));
    cluster.start_node(payee);
    paying.join().unwrap();
    until("nothing waits", || (age(&cluster) < 0.001).then_some(()));
}
