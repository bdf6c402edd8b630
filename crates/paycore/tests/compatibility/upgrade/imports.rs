//! An import that the released binary began continues with the same rows and accounts.

use std::process::Command;

use crate::stored::release::{Release, released_binary};
use crate::support::Cluster;

const MAP: &str = r#"
currency = "CNY"
payer = { account = "{from}", opening = "1000" }
payee = { account = "{to}" }
[payment]
amount = "amount"
"#;

/// Today's form of a map. Earlier releases do not know the keys that it adds.
fn opening_accounts(map: &str) -> String {
    format!("hashes = 'unkeyed'\n{}", map.replace("{ account =", "{ existing = false, account ="))
}

/// The first is clean. A new import would refuse each of the others, or read it differently.
const FILES: [&str; 6] = [
    "1,till,ann,5\n\n2,till,ann,.5",
    "1 ,till ,ann,5\n2,till,Ann ,5",
    "1,till ,ann,5\n2,till,bo,5",
    "1,till,ann,2,500.75\n2,till,bo,5",
    "1,till,ann,5\n2,till,Total,5",
    "1,till,acc_019200000000700080000000deadb123,5\n2,till,bo,5",
];

#[test]
#[ignore = "needs PAYCORE_RELEASED, a released binary; run by make upgrade"]
fn an_import_of_the_released_binary_is_replayed_and_continued() {
    let cluster = Cluster::builder().shards(2).start();
    cluster.introduced();
    let home = cluster.home.path();
    let continue_released = |rows: &str, tenant: u32| {
        std::fs::write(home.join("in.csv"), format!("no,from,to,amount\n{rows}\n")).unwrap();
        let words =
            format!("import in.csv --map map.toml -e {} --tenant {tenant}", cluster.endpoint);
        let mut released = Command::new(released_binary());
        released.env_clear().env("HOME", home).current_dir(home).args(words.split(' '));
        assert!(released.output().unwrap().status.success(), "{rows}");
        let map = opening_accounts(&std::fs::read_to_string(home.join("map.toml")).unwrap());
        std::fs::write(home.join("new.toml"), map).unwrap();
        let summary = cluster.json(&format!("{words} --periods 2").replace("map.toml", "new.toml"));
        ["replayed", "posted", "accounts_opened"].map(|field| summary[field].as_u64().unwrap())
    };
    cluster.json("tenants put 8 --label other");
    cluster.json("tenants allow 0 8");
    // Later releases read files as this one does, and keep tenants apart.
    let is_first = Release::from_environment() == Release::V0_1;
    let files = if is_first { &FILES[..] } else { &FILES[..1] };
    for identity in ["", "identity = \"{no}\""] {
        for (number, rows) in files.iter().enumerate() {
            let map = format!("namespace = \"{number}-{}\"{MAP}{identity}", identity.len());
            std::fs::write(home.join("map.toml"), map).unwrap();
            assert_eq!(continue_released(rows, 0), [2, 2, 0], "{identity} {rows}");
        }
        // Release 0.1.0 paid tenant 0's `bo`. That is replayed, and the next period goes to tenant 8's own.
        assert_eq!(continue_released("1,kiosk,bo,5", 8), [1, 1, u64::from(is_first)]);
    }
}

#[test]
#[ignore = "needs PAYCORE_RELEASED, a released binary; run by make upgrade"]
fn the_released_reading_does_not_pay_a_changed_file() {
    if Release::from_environment() != Release::V0_1 {
        eprintln!("skipped: only release 0.1.0 reads files differently");
        return;
    }
    let cluster = Cluster::builder().shards(2).start();
    cluster.introduced();
    let home = cluster.home.path();
    let map = format!("namespace = \"n\"{MAP}identity = \"{{no}}\"");
    std::fs::write(home.join("map.toml"), &map).unwrap();
    let import = |rows: &str| {
        std::fs::write(home.join("in.csv"), format!("no,from,to,amount\n{rows}\n")).unwrap();
        format!("import in.csv --map map.toml -e {}", cluster.endpoint)
    };
    let mut released = Command::new(released_binary());
    released.env_clear().env("HOME", home).current_dir(home);
    assert!(released.args(import("1 ,till,ann,5").split(' ')).output().unwrap().status.success());
    std::fs::write(home.join("map.toml"), opening_accounts(&map)).unwrap();
    cluster.json(&import("2 ,till,bo,7"));
    for added in ["2 ,till,bo,7", "3,till,合计,5", "Total,till,ann,5"] {
        let (code, _, err) = cluster.run(&import(&format!("1 ,till,ann,5\n{added}")));
        assert!(code == 2 && err.contains("a file of their own"), "{added}: {err}");
    }
    // An interrupted run has opened all its accounts, and looks like this.
    assert_eq!(cluster.json(&import("1 ,till,ann,5\n4 ,till,ann,6"))["posted"], 1);
    assert_eq!(cluster.run(&import("4,till,ann,6")).0, 2);
}
