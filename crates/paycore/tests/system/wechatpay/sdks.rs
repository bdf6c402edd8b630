//! Two third-party SDKs complete orders, refunds, bills and service orders across a leader's death.
//!
//! Each script asks for a change to the cluster with a line of output, and waits for a line of input.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Command, Stdio};

use super::site::{APIV3_KEY, Process, SHOP, Site};
use crate::support::until;

#[test]
#[ignore = "needs PAYCORE_TEST_PYTHON; run by `make ignored`"]
fn the_python_sdk_trades_across_a_leaders_death() {
    let mut python = Command::new(std::env::var("PAYCORE_TEST_PYTHON").unwrap());
    run(python.env_clear(), "wechatpay_merchant.py");
}

#[test]
#[ignore = "needs PAYCORE_TEST_NODE_MODULES; run by `make full`"]
fn the_node_sdk_trades_across_a_leaders_death() {
    let modules = std::env::var("PAYCORE_TEST_NODE_MODULES").unwrap();
    run(Command::new("node").env("NODE_PATH", modules), "wechatpay_merchant.mjs");
}

fn run(interpreter: &mut Command, script: &str) {
    let mut site = Site::start(3);
    let account = |alias| site.read(&format!("/v1/accounts/{alias}"));
    let openid = |alias| account(alias)["name"].as_str().unwrap().replace("accounts/", "");
    for (name, value) in [
        ("MCHID", SHOP),
        ("URL", &format!("http://{}", site.address)),
        ("APPID", "wx1"),
        ("SERIAL_NO", "5E"),
        ("PRIVATE_KEY", "merchant.key"),
        ("APIV3_KEY", APIV3_KEY),
        ("PUBLIC_KEY", "platform.pub"),
        ("PUBLIC_KEY_ID", "PUB_KEY_ID_1"),
        ("SERVICE_ID", &site.open_service()),
        ("OPENID", &openid("acc_payer")),
        ("EMPTY_OPENID", &openid("acc_empty")),
    ] {
        interpreter.env(format!("WECHATPAY_{name}"), value);
    }
    interpreter.arg(format!("{}/tests/outside/{script}", env!("CARGO_MANIFEST_DIR")));
    interpreter.current_dir(&site.cluster.home).stdin(Stdio::piped()).stdout(Stdio::piped());
    let Process(merchant) = &mut Process(interpreter.spawn().unwrap());
    for line in BufReader::new(merchant.stdout.take().unwrap()).lines() {
        match line.unwrap().as_str() {
            "kill" => {
                let endpoint = format!("/v1/accounts/{SHOP}/endpoint");
                let retry = until("two notifications await a retry", || {
                    site.read(&endpoint)["retries"].get(1).cloned()
                });
                // An event's id begins with its shard: `evt_SHARD-…`.
                let mut parts = retry["event"].as_str().unwrap().split(['_', '-']);
                let shard: u32 = parts.nth(1).unwrap().parse().unwrap();
                site.listener = None;
                site.cluster.kill_node(site.cluster.leader_of(shard));
            }
            // Only the listener comes back. The clock skips the wait for the retries.
            "restart" => {
                site.start_listener();
                site.cluster.json("clock advance 5m --timeout 60s");
            }
            "next day" => drop(site.cluster.json("clock advance 1d --timeout 60s")),
            other => panic!("{script} asked for {other:?}"),
        }
        writeln!(merchant.stdin.as_ref().unwrap()).unwrap();
    }
    assert!(merchant.wait().unwrap().success(), "{}", site.cluster.log_of("wechatpay"));
    // ¥105 were paid and ¥42 refunded, and the fees are ¥0.38.
    assert_eq!(["acc_payer", SHOP].map(|account| site.balance(account)), [93_700, 6_262]);
    site.cluster.json("audit");
}
