//! A wrong topology, directory or clock is refused or reported, and costs no money.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use crate::support::{Cluster, free, until};

const CONFIG: i32 = 78;
const STATUS: &str = "cluster status --topology cluster.toml";
const EDITED_NODE: &str = "node --topology edited.toml --id 1 --data n1";
const EDITED_GATEWAY: &str = "gateway --topology edited.toml";

/// Opens two accounts, and returns the command that pays from one to the other.
fn payment(cluster: &Cluster) -> String {
    let open = "account open --currency CNY --opening 100.00 --timeout 60s";
    let [payer, payee] =
        [open; 2].map(|open| cluster.json(open)["account"].as_str().unwrap().to_owned());
    format!("transfer {payer} {payee} 1.00 --currency CNY --timeout 60s")
}

#[track_caller]
fn assert_refused(cluster: &Cluster, words: &str, exit: i32, says: &str) -> String {
    let (code, err) = cluster.refused(words);
    assert!(code == exit && err.contains(says), "{words}: {code}: {err}");
    err
}

fn kill_all(cluster: &mut Cluster) {
    cluster.ids().into_iter().for_each(|node| cluster.kill_node(node));
}

fn start_all(cluster: &mut Cluster) {
    cluster.ids().into_iter().for_each(|node| cluster.start_node(node));
}

#[test]
fn a_changed_shard_count_is_refused_by_gateways_and_by_every_node() {
    // Two of the five nodes have no replica of the meta group.
    let mut cluster = Cluster::builder().nodes(5).shards(4).start();
    let pay = payment(&cluster) + " --idempotency-key once";
    cluster.json(&pay);
    cluster.introduced();
    cluster.stop_gateway();
    cluster.edit_topology("edited.toml", &[("shards = 4", "shards = 2")]);
    assert_refused(&cluster, EDITED_GATEWAY, CONFIG, "`shards` is 2 in the topology");
    kill_all(&mut cluster);
    assert_refused(&cluster, EDITED_NODE, CONFIG, "created with 4");

    cluster.edit_topology("edited.toml", &[("shards = 4", "shards = 8")]);
    for node in cluster.ids() {
        // The first release wrote no such file.
        fs::remove_file(cluster.data(node).join("SHARDS-4")).unwrap();
        let words = format!("node --topology edited.toml --id {node} --data n{node}");
        assert_refused(&cluster, &words, CONFIG, "created with 4");
    }
    start_all(&mut cluster);
    cluster.start_gateway();
    assert_eq!(cluster.json(&pay)["replayed"], true);
}

fn with_bank_and_secrets() -> Cluster {
    let sections = format!(
        "\n[[banks]]\nname = \"sim\"\nnumber = 1\naddress = \"{}\"\nsecret = \"a.key\"\n\
         [passwords]\nsecret = \"b.key\"\n[callbacks]\nsecret = \"c.key\"\n",
        free()
    );
    Cluster::builder().config(&sections).start_after(|cluster| {
        for digit in ["a", "b", "c", "d"] {
            fs::write(cluster.home.path().join(format!("{digit}.key")), digit.repeat(64)).unwrap();
        }
    })
}

#[test]
fn changed_banks_and_secrets_are_refused_until_they_are_accepted() {
    let mut cluster = with_bank_and_secrets();
    let pay = payment(&cluster);
    cluster.json("cluster backup backup --topology cluster.toml");
    cluster.stop_gateway();
    let changes = [
        (("number = 1", "number = 2"), "banks.sim.number"),
        (("\"sim\"", "\"other\""), "banks.1.name"),
        (("b.key", "d.key"), "passwords.secret"),
        (("c.key", "d.key"), "callbacks.secret"),
    ];
    for (edit, key) in changes {
        cluster.edit_topology("edited.toml", &[edit]);
        assert_refused(&cluster, EDITED_GATEWAY, CONFIG, key);
        assert_refused(
            &cluster,
            "cluster restore backup --topology edited.toml --node 1 --data new",
            3,
            key,
        );
    }
    cluster.kill_node(1);
    let [.., last] = changes.map(|(edit, key)| {
        cluster.edit_topology("edited.toml", &[edit]);
        assert_refused(&cluster, EDITED_NODE, CONFIG, key)
    });

    let entry = last.split('"').find(|part| part.starts_with("callbacks.secret=")).unwrap();
    let accepting = format!("accept_changes = [{entry:?}]\nshards = 1");
    cluster.edit_topology("cluster.toml", &[("c.key", "d.key"), ("shards = 1", &accepting)]);
    cluster.start_node(1);
    cluster.start_gateway();
    cluster.json(&pay);
}

#[test]
fn a_secret_that_only_gateways_have_is_guarded_too() {
    let mut cluster = with_bank_and_secrets();
    let pay = payment(&cluster);
    cluster.stop_gateway();
    cluster.kill_node(1);
    let record = cluster.data(1).join("SETTINGS.json");
    fs::remove_file(&record).unwrap();
    let without = cluster.edit_topology("node.toml", &[("b.key", "absent.key")]);
    cluster.start_node_with(1, &without);
    cluster.start_gateway();
    cluster.json(&pay);
    until("it is recorded", || fs::read_to_string(&record).unwrap().find("passwords"));
    cluster.stop_gateway();
    cluster.edit_topology("edited.toml", &[("b.key", "d.key")]);
    assert_refused(&cluster, EDITED_GATEWAY, CONFIG, "passwords.secret");
}

#[test]
fn a_gateway_without_the_clusters_risk_hook_is_refused_until_that_is_accepted() {
    let hook = format!("\n[risk]\nurl = \"http://{}/\"\notherwise = \"allow\"\n", free());
    let mut cluster = Cluster::builder().config(&hook).start();
    cluster.introduced();
    cluster.stop_gateway();
    cluster.edit_topology("edited.toml", &[(&hook, "")]);
    assert_refused(&cluster, EDITED_GATEWAY, CONFIG, "risk=absent");

    let accepting = "accept_changes = [\"risk=absent\"]\nshards = 1";
    cluster.edit_topology("cluster.toml", &[(&hook, ""), ("shards = 1", accepting)]);
    cluster.start_gateway();
    cluster.json(&payment(&cluster));
}

#[test]
fn a_new_node_with_other_banks_gets_no_replica() {
    let mut cluster = with_bank_and_secrets();
    payment(&cluster);
    let address = cluster.name_node(2);
    let edited = cluster.edit_topology("edited.toml", &[("\"sim\"", "\"other\"")]);
    cluster.start_node_with(2, &edited);
    let add = format!("cluster add-node 2 {address} --topology cluster.toml --yes");
    assert_refused(&cluster, &add, 3, "banks.1.name");
}

#[test]
fn a_wrong_data_directory_is_named_and_the_right_one_still_works() {
    let mut cluster = Cluster::builder().nodes(3).start();
    let pay = payment(&cluster);
    cluster.json("cluster backup backup --topology cluster.toml");
    cluster.settled();
    cluster.stop_node(1);
    cluster.stop_node(2);
    for (data, exit, says) in [
        (".", CONFIG, "holds no node's data, but ./n"),
        ("n1/data/n1", CONFIG, "n1 does"),
        ("backup", CONFIG, "paycore cluster restore"),
        ("n2", CONFIG, "belongs to node 2"),
        ("typo", 70, "check --data"),
    ] {
        assert_refused(
            &cluster,
            &format!("node --topology cluster.toml --id 1 --data {data}"),
            exit,
            says,
        );
    }
    let restore = "cluster restore backup --topology cluster.toml --node 1 --data n1/data --drill";
    assert_refused(&cluster, restore, CONFIG, "inside the data directory");
    assert!(!cluster.data(1).join("data").exists() && !cluster.home.path().join("log").exists());
    cluster.start_node(1);
    cluster.start_node(2);
    cluster.json(&pay);
    cluster.settled();
}

#[test]
fn no_restore_gives_a_transfer_name_twice() {
    let mut cluster = Cluster::builder().start();
    let pay = payment(&cluster);
    let payee = pay.split(' ').nth(2).unwrap();
    let reverse = |name: &str| format!("reverse {name} {payee}");
    let mut names = BTreeSet::new();
    let mut pay_often = |cluster: &Cluster| {
        [&pay; 12].map(|pay| {
            let name = cluster.json(pay)["transfer"].as_str().unwrap().to_owned();
            assert!(names.insert(name.clone()), "{name} was given twice");
            name
        })
    };
    let [kept, ..] = pay_often(&cluster);
    // The same backup twice, then a backup of a restored cluster, then an id that the operator chose.
    let chosen = format!("--birth {}", "5a".repeat(16));
    for (backup, id) in [("first", ""), ("first", ""), ("second", ""), ("second", &chosen)] {
        if !cluster.home.path().join(backup).exists() {
            cluster.json(&format!("cluster backup {backup} --topology cluster.toml"));
        }
        let [.., lost] = pay_often(&cluster);
        cluster.kill_gateway();
        cluster.kill_node(1);
        fs::remove_dir_all(cluster.data(1)).unwrap();
        cluster.json(&format!(
            "cluster restore {backup} --topology cluster.toml --node 1 --data n1 {id}"
        ));
        cluster.start_node(1);
        cluster.start_gateway();
        let [new, ..] = pay_often(&cluster);
        assert_refused(&cluster, &reverse(&lost), 4, "TRANSFER_NOT_FOUND");
        cluster.json(&reverse(&new));
    }
    cluster.kill_node(1);
    cluster.start_node(1);
    pay_often(&cluster);
    cluster.json(&reverse(&kept));
    cluster.json("audit");
}

#[test]
fn log_time_ahead_of_repaired_clocks_raises_an_alarm() {
    let offset = tempfile::NamedTempFile::new().unwrap();
    fs::write(&offset, "172800000").unwrap();
    let environment = [("PAYCORE_CLOCK_FILE", offset.path().to_str().unwrap())];
    let mut cluster = Cluster::builder().nodes(3).env(&environment).start();
    payment(&cluster);
    assert!(!cluster.run(STATUS).1.contains("ahead"));
    kill_all(&mut cluster);
    fs::write(&offset, "0").unwrap();
    start_all(&mut cluster);
    until("the status says so", || cluster.run(STATUS).1.find("ahead of the clocks"));
    until("the log says so", || cluster.log_of("n1").find("ahead of the clocks"));
    until("the metric says so", || {
        cluster.ask("n1", "/metrics")?.1.find("paycore_clock_alarm{alarm=\"log_ahead\"} 1")
    });
}

#[test]
fn a_moved_node_is_unreachable_until_the_topology_is_corrected() {
    let mut cluster = Cluster::builder().nodes(3).start();
    let pay = payment(&cluster);
    cluster.kill_node(3);
    let (old, new) = (cluster.address(3), free());
    let edited = cluster.edit_topology("edited.toml", &[(&old, &new)]);
    cluster.start_node_with(3, &edited);
    until("the status names the old address", || {
        let status = cluster.run("cluster status --topology edited.toml").1;
        status.find("unreachable").and(status.find(&format!("node 1 dials {old}")))
    });

    // Neither the other nodes nor the gateway are restarted.
    cluster.edit_topology("cluster.toml", &[(&old, &new)]);
    until("it is reached", || (!cluster.run(STATUS).1.contains("warning")).then_some(()));
    cluster.json("cluster transfer-leader 0 3 --yes --topology cluster.toml");
    cluster.json(&pay);
}

#[test]
fn a_node_stops_rather_than_lose_committed_entries() {
    let mut cluster = Cluster::builder().nodes(3).start();
    let pay = payment(&cluster);
    cluster.settled();
    kill_all(&mut cluster);
    let home = cluster.home.path().to_owned();
    let shell = |line| {
        assert!(
            Command::new("sh").args(["-ec", line]).current_dir(&home).status().unwrap().success()
        );
    };
    shell("mkdir old; cp -R n1 n2 old");
    start_all(&mut cluster);
    (0..10).for_each(|_| drop(cluster.json(&pay)));
    cluster.settled();
    let term = cluster.status(3).unwrap().term;

    kill_all(&mut cluster);
    shell("rm -r n1 n2; mv old/* .");
    // Node 2 passes for a volume's snapshot, and node 1 does once it has been refused as a copy.
    shell("rm n2/ORIGIN");
    cluster.start_node(2);
    assert_refused(&cluster, "node --topology cluster.toml --id 1 --data n1", 70, "is a copy");
    cluster.kill_node(2);
    shell("rm n1/ORIGIN");
    cluster.start_node(1);
    cluster.start_node(2);
    until("the old copies are in a later term", || {
        let other = if cluster.leader() == 1 { 2 } else { 1 };
        cluster.json(&format!("cluster transfer-leader 0 {other} --yes --topology cluster.toml"));
        (cluster.status(other)?.term > term).then_some(())
    });
    assert_refused(
        &cluster,
        "node --topology cluster.toml --id 3 --data n3",
        70,
        "only record of acknowledged payments",
    );
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_new_demo_has_four_shards_and_kept_data_keeps_its_count() {
    let mut cluster = Cluster::builder().nodes(3).start();
    payment(&cluster);
    kill_all(&mut cluster);
    for node in cluster.ids() {
        fs::remove_file(cluster.data(node).join("SHARDS-1")).unwrap();
    }
    for (data, shards, groups) in [
        (".", "Shards: 1 ", "Groups: 1 (shards 0)"),
        ("new --groups 3", "Shards: 4 ", "Groups: 3 (shards 0-1, 2, 3)"),
        ("new", "Shards: 4 ", "Groups: 3 (shards 0-1, 2, 3)"),
    ] {
        cluster.restart_demo(&format!("--data {data}"));
        let screen = cluster.log_of("demo");
        assert!(screen.contains(shards) && screen.contains(groups), "{data}: {screen}");
    }
}

#[test]
fn log_inspect_finds_the_log_of_a_data_directory_and_calls_only_damage_damage() {
    let mut cluster = Cluster::builder().start();
    cluster.leader();
    cluster.stop_node(1);
    let whole = cluster.run("log inspect n1 --brief");
    assert_eq!((whole.0, &whole), (0, &cluster.run("log inspect n1/log --brief")));
    let (code, _, err) = cluster.run("log inspect .");
    assert!(code == 74 && err.contains("no Raft log"), "{err}");
    std::fs::remove_file(cluster.data(1).join("log/identity")).unwrap();
    let (code, _, err) = cluster.run("log inspect n1 --brief");
    assert!(code == 74 && err.contains("damaged"), "{err}");
}

#[test]
fn the_status_of_a_forming_cluster_invents_no_groups() {
    let mut cluster = Cluster::builder().nodes(3).shards(16).groups(1).build();
    cluster.start_node(1);
    let status = "cluster status --topology cluster.toml";
    until("the node answers", || (cluster.run(status).0 == 0).then_some(()));
    let status = cluster.json(status);
    let groups = status["groups"].as_array().unwrap().iter().map(|it| it["shards"].as_str());
    assert_eq!(Vec::from_iter(groups.flatten()), ["0-15", "16"]);
    let [warning] = &status["group_warnings"].as_array().unwrap()[..] else { panic!("{status}") };
    assert!(warning.as_str().unwrap().contains("runs shards 0-15 or the meta group"), "{warning}");
}
