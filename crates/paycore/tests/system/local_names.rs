//! The names of accounts that the CLI keeps in its own files.

#![allow(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

use crate::support::Cluster;

#[test]
fn erasing_a_wallet_removes_its_local_names() {
    let cluster = Cluster::shared_tenant();
    for name in ["mei.erased", "wang.kept"] {
        cluster.json(&format!("account open --currency CNY --alias {name}"));
    }
    cluster.json("account close mei.erased");
    cluster.json("closure erase mei.erased");
    for file in ["context.toml", "context.toml.labels"] {
        let path = cluster.home.path().join(".config/paycore").join(file);
        let text = std::fs::read_to_string(path).unwrap();
        assert!(text.contains("wang.kept") && !text.contains("mei.erased"), "{file}: {text}");
    }
}
