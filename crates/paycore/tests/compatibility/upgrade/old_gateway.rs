//! A released gateway beside this release's CLI and nodes.

use crate::stored::release::{Release, released_binary};
use crate::support::{BINARY, Cluster, until};

#[test]
#[ignore = "needs PAYCORE_RELEASED, a released binary; run by make upgrade"]
fn a_released_gateway_never_takes_the_whole_of_an_up_to_leg() {
    let release = Release::from_environment();
    let builder = Cluster::builder().program(&released_binary()).template("dev-1.toml");
    let mut cluster = builder.shards(release.shards).start();
    cluster.introduced();
    cluster.json("account open --currency CNY --opening 100 --alias acc_payer");
    cluster.json("account open --currency CNY --alias acc_payee");
    cluster.set_program(BINARY.as_ref());

    let (code, _, err) =
        cluster.run("transaction create --currency CNY --leg acc_payer:acc_payee:..500");
    // A gateway that dropped the field would ask for all 500.00, and the ledger would reject that.
    if release.level < Release::V0_4.level {
        assert_eq!(code, 3, "{err}");
        for part in ["TransactionLeg.up_to", &cluster.endpoint, "upgrade the gateway"] {
            assert!(err.contains(part), "{err}");
        }
        cluster.json("transfer acc_payer acc_payee 100 --currency CNY");
    } else {
        assert_eq!(code, 0, "{err}");
    }
    let (code, _, err) = cluster.run("transfer acc_payer acc_payee 0.01 --currency CNY");
    assert!(code == 3 && err.contains("INSUFFICIENT"), "{err}");
}

#[test]
#[ignore = "needs PAYCORE_RELEASED, a released binary; run by make upgrade"]
fn after_the_raise_a_released_gateway_pays_only_what_it_cannot_pay_twice() {
    let release = Release::from_environment();
    let builder = Cluster::builder().program(&released_binary()).template("dev-1.toml");
    let mut cluster = builder.shards(release.shards).start();
    cluster.introduced();
    cluster.json("account open --currency CNY --opening 100 --alias acc_payer");
    cluster.json("account open --currency CNY --alias acc_payee");
    cluster.set_program(BINARY.as_ref());
    assert!(cluster.stop_node(1).success());
    cluster.start_node(1);
    let send =
        |key| format!("envelope send acc_payer --total 20 --shares 2 --idempotency-key {key}");
    until("the new node takes a send", || (cluster.run(&send("before")).0 == 0).then_some(()));

    let raise = format!("cluster raise-level {} --topology cluster.toml --yes", ledger::LEVEL_MAX);
    until("the level is raised", || (cluster.run(&raise).0 == 0).then_some(()));
    let (code, _, err) = cluster.run(&format!("{} --timeout 2s", send("after")));
    if ledger::Feature::OtherScopes.is_on_at(u32::try_from(release.level).unwrap()) {
        assert_eq!(code, 0, "{err}");
    } else {
        assert!(code == 75 && err.contains("PEER_BEHIND"), "{code}: {err}");
        assert!(cluster.log_of("n1").contains("a gateway of an earlier release"));
    }
    cluster.json("transfer acc_payer acc_payee 60 --currency CNY");

    assert!(cluster.stop_gateway().success());
    cluster.start_gateway();
    cluster.json(&send("before"));
    cluster.json(&send("after"));
    let (code, _, err) = cluster.run("transfer acc_payer acc_payee 0.01 --currency CNY");
    assert!(code == 3 && err.contains("INSUFFICIENT"), "{err}");
}
