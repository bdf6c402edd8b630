//! This CLI sends a released gateway only the fields that it knows.

use crate::stored::release::{Release, released_binary};
use crate::support::{BINARY, Cluster};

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
