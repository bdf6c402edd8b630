//! TLS to banks, the risk engine and a trace collector, and the warnings without it.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

use serde_json::{Value, json};
use tonic::transport::Identity;

use crate::support::collector::Collector;
use crate::support::mock_server::{MockServer, Reply};
use crate::support::sim::BankSim;
use crate::support::{Cluster, free, post, until};

const CARD: &str = "6200000000000005";
const CA: &str = "ca = 'certs/ca.pem'";
const IDENTITY: &str = "cert = 'certs/admin.pem'\nkey = 'certs/admin.key'";

/// One node, with certificates in `certs` and more sections in its topology.
fn cluster(sections: impl FnOnce(&Cluster) -> String) -> Cluster {
    let cluster = Cluster::builder().start_after(|cluster| {
        cluster.make_certs("certs");
        std::fs::write(cluster.home.path().join("bank.secret"), "0123456789abcdef").unwrap();
        cluster.append_config(&sections(cluster));
    });
    cluster.introduced();
    cluster
}

fn bank(name: &str, number: u16, address: &str, more: &str) -> String {
    format!(
        "\n[[banks]]\nname = '{name}'\nnumber = {number}\naddress = '{address}'\nsecret = 'bank.secret'\n{more}\n"
    )
}

fn open(cluster: &Cluster) -> String {
    let opened = cluster.json("account open --currency CNY --opening 100.00");
    opened["account"].as_str().unwrap().trim_start_matches("accounts/").to_owned()
}

fn bind(cluster: &Cluster, account: &str, card: &Value) -> (u16, String) {
    let path = format!("/v1/accounts/{account}/cards");
    post(&cluster.http, &path, &client::new_key(), &card.to_string()).unwrap()
}

fn await_log(cluster: &Cluster, process: &str, parts: &[&str]) {
    until(&format!("{process} logs {parts:?}"), || {
        let log = cluster.log_of(process);
        log.lines().any(|line| parts.iter().all(|part| line.contains(part))).then_some(())
    });
}

#[test]
fn a_bank_is_reached_over_mutual_tls_and_only_when_verified() {
    let address = free();
    let (url, trusted) = (format!("https://{address}"), format!("{CA}\n{IDENTITY}"));
    let cluster = cluster(|cluster| {
        cluster.make_certs("other");
        [
            bank("sim", 1, &url, &trusted),
            bank("wrong-ca", 2, &url, &format!("ca = 'other/ca.pem'\n{IDENTITY}")),
            bank("wrong-name", 3, &url.replace("127.0.0.1", "localhost"), &trusted),
            bank("anonymous", 4, &url, CA),
        ]
        .concat()
    });
    let flags = "--tls-cert certs/node-1.pem --tls-key certs/node-1.key --client-ca certs/ca.pem";
    let _bank = BankSim::start(&cluster, &address, flags);
    let account = open(&cluster);
    let (status, body) = bind(&cluster, &account, &json!({ "bank": "sim", "number": CARD }));
    assert!(status < 300, "{body}");
    for (name, cause) in
        [("wrong-ca", "certificate"), ("wrong-name", "not valid for"), ("anonymous", "failed")]
    {
        let (_, body) = bind(&cluster, &account, &json!({ "bank": name, "number": CARD }));
        assert!(body.contains("BANK_SILENT"), "{name}: {body}");
        await_log(&cluster, "gateway", &["WARN", name, cause]);
    }

    // The node and the reconciliation command have clients of their own.
    let sent = cluster.json(&format!("repayment send {account} sim/tok_1 6.00 --currency CNY"));
    let show = format!("repayment show {}", sent["repayment"].as_str().unwrap());
    until("the card is repaid", || (cluster.json(&show)["state"] == "done").then_some(()));
    let today = products::BusinessDate::at(ledger::Time(runtime::wall_ms()));
    let reconcile = |name| format!("repayment reconcile {name} {today} --topology cluster.toml");
    assert_eq!(cluster.json(&reconcile("sim"))["differences"], json!([]));
    let (code, _, error) = cluster.run(&reconcile("wrong-ca"));
    assert!(code != 0 && error.contains("certificate"), "{error}");
}

#[test]
fn undeclared_plaintext_off_loopback_and_bad_settings_are_refused() {
    let address = MockServer::start(None, |_, _| Reply::Close).address.to_string();
    let (http, https) = (format!("http://{address}"), format!("https://{address}"));
    let cluster = cluster(|_| {
        [
            bank("declared", 1, &http, "plaintext = true"),
            bank("local", 2, &address, ""),
            bank("notifying", 3, &https, &format!("{CA}\nnotify = '{http}'")),
        ]
        .concat()
    });

    let callbacks = |more: &str| format!("[callbacks]\nsecret = 's'\n{more}\n");
    for (section, expected) in [
        (bank("b", 9, "http://bank.example", ""), "card numbers would travel in plaintext"),
        (bank("b", 9, "bank.example:80", ""), "card numbers would travel in plaintext"),
        (bank("b", 9, &https, "notify = 'http://pay.example'"), "notifications would travel"),
        ("[risk]\nurl = 'http://risk.example'\n".to_owned(), "verdicts would travel in plaintext"),
        (bank("b", 9, &address, CA), "the address has no TLS"),
        (bank("b", 9, &https, "cert = 'c.pem'"), "set both or neither"),
        (bank("b", 9, &format!("{https}/api"), ""), "without a path"),
        (callbacks("timeout_ms = 0"), "use 1 to 60000"),
        (callbacks(&format!("proxy = '{address}'")), "write http://HOST:PORT"),
        (callbacks(&format!("proxy = 'http://u:p@{address}'")), "`proxy_credentials` file"),
    ] {
        let text = std::fs::read_to_string(cluster.topology()).unwrap() + &section;
        std::fs::write(cluster.home.path().join("bad.toml"), text).unwrap();
        let (code, out, _) = cluster.run("config validate bad.toml");
        assert!(code != 0 && out.contains(expected), "{section}: {out}");
    }
}

#[test]
fn the_risk_engine_is_asked_over_tls_with_a_private_ca() {
    let cluster = cluster(|cluster| {
        let certs = cluster.home.path().join("certs");
        let engine =
            MockServer::start(Some(&certs), |_, _| Reply::Json(r#"{"verdicts":["allow"]}"#));
        let url = format!("https://{}/judge", engine.address);
        format!("\n[risk]\nurl = '{url}'\n{CA}\ntimeout_ms = 5000\n")
    });
    let (payer, payee) = (open(&cluster), open(&cluster));
    let (code, _, error) = cluster.run(&format!("transfer {payer} {payee} 1.00 --currency CNY"));
    assert_eq!(code, 0, "{error}");
}

#[test]
fn traces_are_exported_over_tls() {
    let (collector, runtime) = (Collector::default(), tokio::runtime::Runtime::new().unwrap());
    let issued = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let identity = Identity::from_pem(issued.cert.pem(), issued.signing_key.serialize_pem());
    let url = collector.serve_tls(&runtime, identity);
    let environment = [
        ("PAYCORE__TRACE__OTLP", url.as_str()),
        ("PAYCORE__TRACE__CA", "collector.pem"),
        ("PAYCORE__TRACE__SAMPLE_RATIO", "1"),
        ("OTEL_BSP_SCHEDULE_DELAY", "50"),
    ];
    let cluster =
        Cluster::builder().env(&environment).file("collector.pem", &issued.cert.pem()).start();
    cluster.introduced();
    open(&cluster);
    for role in ["gateway", "node"] {
        until("a span arrives", || {
            collector.0.lock().unwrap().iter().any(|(by, _)| by == role).then_some(())
        });
    }
}
