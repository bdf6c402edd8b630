//! `cluster backup --data`.

use super::{SHARDS, absolute, files, one_node, restore, three_nodes, time};
use crate::support::payments::{Payers, Payment, account_on_each};

#[test]
fn one_disk_of_three_has_every_payment_or_the_report_covers_it() {
    let mut old = three_nodes().start();
    let pause = std::time::Duration::from_millis(50);
    let payers = Payers::start(&old, &account_on_each(&old, SHARDS), pause);
    old.load(3_000, "load");
    payers.wait_for(40);
    // The survivor leads one group and follows in the other, so its logs end at different points.
    old.json("cluster transfer-leader 0 3 --topology cluster.toml --yes");
    old.json("cluster transfer-leader 2 1 --topology cluster.toml --yes");
    payers.wait_for(40);
    for node in [1, 2] {
        old.kill_node(node);
        std::fs::remove_dir_all(old.data(node)).unwrap();
    }
    let acknowledged = payers.stop(&mut old);
    let (code, _, err) = old.run("cluster backup early --data n3");
    assert!(code != 0 && err.contains("n3"), "a running node's disk is refused: {err}");
    old.kill_node(3);

    let before = files(&old.data(3));
    let report = old.json("cluster backup backup --data n3");
    assert!(files(&old.data(3)) == before, "the disk was changed");
    let (new, _) = restore(one_node(), &absolute(&old, "backup"), "");
    let mut missing = 0;
    for (at, payment) in &acknowledged {
        if !payment.is_replayed_by(&new) {
            let shard = &report["shards"][payment.payer_shard];
            assert!(*at >= time(&shard["complete_until"]), "{payment:?} of {at}: {shard}");
            missing += 1;
        }
    }
    assert!(missing < 20, "{missing} of {} are missing", acknowledged.len());
}

#[test]
fn the_newest_of_several_disks_counts() {
    let mut old = three_nodes().start();
    let accounts = account_on_each(&old, SHARDS);
    old.kill_node(1);
    let payment = Payment::new("late", &accounts, 0, 3);
    payment.is_replayed_by(&old);
    old.kill_node(2);
    old.kill_node(3);
    old.json("cluster backup backup --data n1 --data n2");
    let (new, _) = restore(one_node(), &absolute(&old, "backup"), "");
    assert!(payment.is_replayed_by(&new));
}
