//! A cluster that is restored from a backup, and has lost a payout.

use super::model::{entry, mt940};
use super::tenant::{FAR, RULES, Tenant};
use crate::support::Cluster;

#[test]
fn a_restored_cluster_does_not_pay_a_lost_row_again() {
    let builder = || Cluster::builder().shards(2);
    let cluster = builder().start();
    cluster.introduced();
    let tenant = Tenant::of(cluster, "0");
    let statement = mt940(0, &[entry(1, 100, "", FAR)]);
    tenant.reconcile(&[&statement], &[]);
    tenant.0.json("cluster backup backup --topology cluster.toml");
    tenant.0.json(&tenant.paying("a,acc_far,10"));
    assert_eq!(tenant.upload().len(), 1);

    let restored = Tenant(builder().start_drill_of(&tenant.0, "backup"));
    restored.set_profile(RULES);
    let (code, out, err) = restored.0.run(&restored.paying("a,acc_far,10"));
    assert!(code == 3 && out.contains("a restore"), "{out}{err}");
    assert!(restored.upload().is_empty());
    restored.reconcile(&[&statement], &["restored"]);
}
