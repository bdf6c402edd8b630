//! A gateway of the last release beside this release's nodes.

use jiff::SignedDuration;

use crate::stored::fixture::Fixture;
use crate::stored::release::{Release, released_binary};
use crate::support::{BINARY, Cluster, until};

#[test]
#[ignore = "needs PAYCORE_RELEASED, a released binary; run by make upgrade"]
fn an_old_gateway_holds_up_the_raise_and_is_refused_after_it() {
    let released = released_binary();
    let mut cluster =
        Cluster::builder().program(&released).template("dev-1.toml").shards(4).start();
    cluster.introduced();
    cluster.json("account open --currency CNY --opening 100 --alias acc_payer");
    cluster.json("account open --currency CNY --alias acc_payee");
    cluster.set_program(BINARY.as_ref());
    assert!(cluster.stop_node(1).success());
    cluster.start_node(1);
    let send =
        |key| format!("envelope send acc_payer --total 20 --shares 2 --idempotency-key {key}");
    until("the new node takes a send", || (cluster.run(&send("before")).0 == 0).then_some(()));
    cluster.json("alias put acc_other acc_payee");

    let raise = format!("cluster raise-level {} --topology cluster.toml --yes", ledger::LEVEL_MAX);
    let raise = format!("{raise} --accept end-methods:0,end-methods:others,no-owners,cny-only");
    let (code, _, err) = cluster.run(&raise);
    assert!(code == 3 && err.contains("restart every gateway"), "{code}: {err}");
    assert!(cluster.stop_gateway().success());
    until("the level is raised", || (cluster.run(&raise).0 == 0).then_some(()));

    cluster.set_program(&released);
    cluster.start_gateway();
    cluster.set_program(BINARY.as_ref());
    let account = "acc_01920000000070008000000000abc001";
    until("the gateway is refused", || {
        let (_, _, err) = cluster.run(&format!("balance {account} --timeout 2s"));
        err.contains("restart every gateway").then_some(())
    });
    let (code, _, err) =
        cluster.run(&format!("account open --currency CNY --id {account} --timeout 2s"));
    assert!(code == 75 && err.contains("PEER_BEHIND"), "{code}: {err}");
    assert!(cluster.log_of("n1").contains("refusing a gateway of an older release"));

    assert!(cluster.stop_gateway().success());
    cluster.start_gateway();
    assert_eq!(cluster.json(&send("before"))["replayed"], true);
    cluster.json("transfer acc_payer acc_payee 80 --currency CNY");
    let (code, _, err) = cluster.run("transfer acc_payer acc_payee 0.01 --currency CNY");
    assert!(code == 3 && err.contains("INSUFFICIENT"), "{err}");
}

#[test]
#[ignore = "needs PAYCORE_RELEASED, a released binary; run by make upgrade"]
fn a_cluster_below_the_floor_is_not_rolled_and_its_gateway_pays_nothing_after_the_raise() {
    let mut fixture = Fixture::unpack(Release::V0_4);
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    let mut deployment = fixture.start_as_released();
    fixture.manifest.recording.await_directory(&deployment.api);
    let key = deployment.api.operator_key().to_owned();
    let cluster = &mut deployment.cluster;
    cluster.set_program(BINARY.as_ref());
    let roll =
        format!("cluster upgrade {} --stay --topology cluster.toml --yes", ledger::LEVEL_MAX);
    let (code, _, err) = cluster.run(&roll);
    assert!(
        code != 0 && err.contains("at feature level 4") && err.contains("stop all nodes"),
        "{err}"
    );

    assert!(cluster.stop_gateway().success());
    cluster.start_gateway();
    until("the new gateway refuses the old node", || {
        cluster
            .log_of("gateway")
            .contains("a node of an older release is at feature level 4")
            .then_some(())
    });
    let (code, _, err) =
        cluster.run(&format!("account open --currency CNY --api-key {key} --timeout 1s"));
    assert_eq!(code, 75, "{err}");
    assert!(cluster.stop_gateway().success());
    cluster.set_program(&released_binary());
    cluster.start_gateway();
    cluster.set_program(BINARY.as_ref());

    assert!(cluster.stop_node(1).success());
    cluster.start_node(1);
    until("the level is raised", || {
        deployment.serves_at(ledger::feature::LEVEL_FLOOR).then_some(())
    });
    let open =
        format!("account open --currency CNY --idempotency-key k --api-key {key} --timeout 2s");
    let (code, _, err) = deployment.cluster.run(&open);
    assert!(code == 75 && err.contains("PEER_BEHIND"), "{code}: {err}");

    // A restart forgets what the node has seen, but the mark still stands.
    assert!(deployment.cluster.stop_node(1).success());
    deployment.cluster.start_node(1);
    until("the gateway is refused", || {
        deployment.cluster.run(&open).2.contains("PEER_BEHIND").then_some(())
    });
    deployment.upgrade();
    assert_eq!(
        deployment.cli("account open --currency CNY --idempotency-key k")["replayed"],
        false
    );
}
