//! Erased data leaves the directory, the gateways and the nodes' disks.

#![allow(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

use std::path::{Path, PathBuf};

use crate::script::{Request, Script, Step, lines};
use crate::support::{Cluster, until};

const MARK: &str = "13800138000";

const STEPS: &str = r#"
before $me = accounts {"currency_code": "CNY", "memo": "13800138000"}
before $other = accounts {"currency_code": "CNY", "opening_balance": ¥7, "memo": "kept"}
before aliases {"alias": "acc_other", "account": "$other"}
before aliases {"alias": "acc_13800138000", "account": "$me"}
before aliases {"alias": "acc_old13800138000", "account": "$me"}
before aliases/acc_old13800138000:delete {}
erase $me:close {}
erase $me/closure:erase {}
erase !ALIAS_NOT_FOUND aliases/acc_13800138000 ~> ALIAS_NOT_FOUND
erase !ACCOUNT_CLOSED aliases {"alias": "acc_new13800138000", "account": "$me"}
wait clock:advance {"to_time": "2027-01-16T00:00:00Z"}
"#;

/// Runs the steps that begin with `word`, and retries them through elections.
fn run(script: &mut Script, word: &str) {
    let http = script.http.clone();
    let send = |request: Request| {
        until(&request.path, || match request.send(&http) {
            Err(error) if error.get("retryable").is_some_and(|it| it == true) => None,
            answer => Some(answer),
        })
    };
    for step in lines(STEPS, word) {
        script.step_with(&Step::parse(step), send).unwrap();
    }
}

fn marked_files(path: &Path) -> Vec<PathBuf> {
    crate::erasure::files_with(path, MARK.as_bytes())
}

#[test]
#[ignore = "slow; run by `make full`"]
fn a_day_after_an_erasure_no_file_has_the_data() {
    let builder = Cluster::builder().nodes(3).shards(2).groups(2);
    let mut cluster = builder
        .config("[test_clock]\nstart = '2027-01-15'\n[passwords]\nsecret = 'secret'\n")
        .secret("secret")
        .start();
    let is_clean = |cluster: &Cluster, id| {
        cluster.metric(&format!("n{id}"), "paycore_erasure_pending_seconds") == [0.0]
    };
    let back_up = |cluster: &Cluster, name: &str, flags: &str| {
        let (folder, topology) = (cluster.home.path().join(name), cluster.topology().display());
        cluster.json(&format!("cluster backup {} {flags} --topology {topology}", folder.display()));
        marked_files(&folder)
    };
    let mut script = Script::new(&cluster.http);
    until("the shards have leaders", || script.step("accounts").ok());
    run(&mut script, "before");
    // This also makes nodes take checkpoints, and is a backup that then lags for good.
    assert!(!back_up(&cluster, "older", "--incremental").is_empty());
    for leftover in ["meta/bad", "shard-00/incoming"].map(|name| cluster.data(1).join(name)) {
        std::fs::create_dir(&leftover).unwrap();
        std::fs::write(leftover.join("file"), MARK).unwrap();
    }
    assert!(is_clean(&cluster, 1));
    cluster.stop_node(3);
    run(&mut script, "erase");
    until("the gauge shows the erasure", || (!is_clean(&cluster, 1)).then_some(()));
    assert!(!marked_files(&cluster.data(1).join("log")).is_empty());

    run(&mut script, "wait");
    for id in 1..=3 {
        if id == 3 {
            cluster.start_node(id);
        }
        let name = format!("n{id}");
        until("the node has purged", || {
            let has_purged = cluster.log_of(&name).contains("erased data was removed");
            (has_purged && is_clean(&cluster, id)).then_some(())
        });
        assert_eq!(marked_files(&cluster.data(id)), Vec::<PathBuf>::new());
    }
    assert_eq!(back_up(&cluster, "newer", ""), Vec::<PathBuf>::new());

    (1..=3).for_each(|id| cluster.kill_node(id));
    (1..=3).for_each(|id| cluster.start_node(id));
    until("the rest is whole", || script.step("accounts/acc_other -> kept").ok());
    until("the purge is remembered", || is_clean(&cluster, 1).then_some(()));
}
