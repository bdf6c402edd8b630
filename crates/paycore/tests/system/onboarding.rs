//! A service from application to offboarding, with curl, real API keys and four shards.

#![allow(clippy::unwrap_used, reason = "a test that panics has failed")]

use std::fs;
use std::process::Command;

use crate::support::sim::BankSim;
use crate::support::{Cluster, free};
use crate::tenants::key;

const KEYS: [(&str, &str); 3] =
    [("OPERATOR", "admin"), ("TENANT", "tenant"), ("STRANGER", "tenant")];

#[test]
#[ignore = "needs curl; run by `make ignored`"]
fn the_stage_the_gray_release_and_the_breaker_govern_orders() {
    let (bank, mut script) = (free(), Command::new("bash"));
    script.env_clear().env("PATH", std::env::var("PATH").unwrap());
    let cluster = Cluster::builder().shards(4).api_keys().start_after(|cluster| {
        let home = cluster.home.path();
        for (tenant, (name, scope)) in KEYS.into_iter().enumerate() {
            script.env(
                name,
                key(home, &format!("--tenant {tenant} --scope {scope} --name k{tenant}")),
            );
        }
        fs::write(home.join("bank.secret"), "known to the bank and the cluster").unwrap();
        let more = format!(
            "\n[test_clock]\n[[banks]]\nname = 'sim'\nnumber = 1\naddress = '{bank}'\nsecret = 'bank.secret'\n"
        );
        cluster.append_config(&more);
    });
    let _bank = BankSim::start(&cluster, &bank, "");
    script.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/outside/onboarding.sh"));
    let output = script.env("API", format!("http://{}", cluster.http)).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}
