//! `cluster backup --data`.

use std::process::Stdio;

use super::{
    Running, SHARDS, absolute, assert_restores, copy_dir, files, one_node, pay, restore,
    three_nodes, time,
};
use crate::support::payments::{Payers, Payment, account_on_each};
use crate::support::{Cluster, until};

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
#[ignore = "slow; run by `make full`"]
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

#[test]
#[ignore = "slow; run by `make full`"]
fn groups_without_a_checkpoint_are_replayed_through_their_predecessors_seal() {
    let mut old = Cluster::builder().nodes(3).shards(SHARDS).groups(1).fast_elections().start();
    let accounts = account_on_each(&old, SHARDS);
    let mut payments = pay(&old, &accounts, "before", 4);
    // On a slow machine, this stops each node before it purges the predecessor's log.
    for node in old.ids() {
        std::fs::write(old.failpoints().join(format!("regroup.retired@n{node}")), "").unwrap();
    }
    let mut scale = old.command("cluster scale --groups 2 --topology cluster.toml --yes");
    let _scale = Running(scale.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
    until("it splits", || old.log_of("n1").find("takes over its shards"));
    let after = (0..4).map(|n| Payment::new(&format!("after-{n}"), &accounts, n, 3 - n));
    payments.extend(after.take_while(|payment| payment.try_at(&old.http).is_some()));
    old.ids().into_iter().for_each(|node| old.kill_node(node));

    // First only one successor has written its checkpoints, and then neither.
    for (backup, shards) in [("half", 2..4), ("none", 0..2)] {
        for (node, shard) in shards.flat_map(|shard| [1, 2, 3].map(|node| (node, shard))) {
            std::fs::remove_dir_all(old.data(node).join(format!("shard-0{shard}"))).unwrap();
        }
        old.json(&format!("cluster backup {backup} --data n1 --data n2 --data n3"));
        assert_restores(one_node(), &absolute(&old, backup), &payments);
    }
}

#[test]
fn a_survivor_that_lags_far_gives_balanced_books_and_a_list_of_what_is_newer() {
    let builder = Cluster::builder().nodes(4).shards(2).fast_elections();
    let mut old = builder.config("[store]\ncheckpoint_log_bytes = 1024\n").start();
    let accounts = account_on_each(&old, 2);
    let early = pay(&old, &accounts, "early", 2);
    old.introduced();
    old.json("cluster backup earlier --topology cluster.toml");
    let [first_only, both, second_only] = [[true, false], [true, true], [false, true]].map(|has| {
        let fits = |node: &u64| [0, 1].map(|shard| old.status_of(*node, shard).is_some()) == has;
        until("a node has these shards", || old.ids().into_iter().find(fits))
    });
    old.kill_node(first_only);
    copy_dir(&old, &format!("n{first_only}"), "first-only");
    old.start_node(first_only);
    until("it is back", || old.status(first_only));
    old.kill_node(both);

    let mut late = pay(&old, &accounts, "late", 2);
    let mut checkpoints = std::collections::BTreeSet::new();
    until("no checkpoint is as old as the lagging disks", || {
        late.extend(pay(&old, &accounts, &late.len().to_string(), 10));
        checkpoints.insert(old.status_of(second_only, 1)?.checkpoint_index);
        (checkpoints.len() > 3).then_some(())
    });
    let leader = old.status_of(old.leader_of(1), 1).unwrap().last_log_index;
    until("it has all", || old.status_of(second_only, 1).filter(|it| it.applied_index >= leader));
    old.kill_node(second_only);

    let words = |backup: &str, lagging: &str| {
        format!("cluster backup {backup} --data n{second_only} --data {lagging}")
    };
    for (backup, lagging) in [("a", &*format!("n{both}")), ("b", "first-only --data earlier")] {
        let report = old.json(&words(backup, lagging));
        assert_eq!(report["shards"][1]["left_out_journals"], late.len(), "{report}");
        let rows = std::fs::read_to_string(old.home.path().join(backup).join("left-out.csv"));
        assert_eq!(rows.unwrap().matches(&accounts[1]).count(), late.len());
        old.json(&format!("cluster check-backup {backup} --restore"));
        assert_restores(Cluster::builder().shards(2), &absolute(&old, backup), &early);
    }
    let (code, _, err) = old.run(&words("c", "first-only"));
    assert!(code == 78 && err.contains("intact, but too far apart"), "{err}");
}
