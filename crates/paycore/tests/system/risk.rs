//! A mock risk engine over HTTP. Its verdicts apply, and the topology's default applies when it
//! does not answer.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use crate::support;

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};

use client::{Currency, Money, Request};
use serde_json::{Value, json};

use crate::phone::Phone;
use crate::script::{Script, Step};
use crate::support::Cluster;
use crate::support::bank::Bank;

static HOLDING: support::Shared = support::Shared::new();

/// The engine's verdict for an amount. It does not answer for 5.
fn verdict(payment: &Value) -> Option<&'static str> {
    if payment["by"] == "service" || payment["by"] == "autopay" {
        return Some(if payment["proof"] == "face" { "allow" } else { "deny" });
    }
    match (payment["units_minor"].as_u64().unwrap(), payment["proof"].as_str()) {
        (1, _) | (_, Some("face")) => Some("allow"),
        (6, Some(proof)) if proof.to_lowercase().contains("device") => Some("allow"),
        (2 | 6 | 100.., _) => Some("challenge"),
        (3, _) => Some("deny"),
        (4, _) => Some("hold"),
        _ => None,
    }
}

fn serve(stream: &TcpStream) {
    let mut reader = BufReader::new(stream);
    loop {
        let (mut length, mut line) = (0, String::new());
        loop {
            line.clear();
            if reader.read_line(&mut line).unwrap_or(0) == 0 {
                return;
            }
            let line = line.trim_end().to_ascii_lowercase();
            if line.is_empty() {
                break;
            }
            if let Some(said) = line.strip_prefix("content-length: ") {
                length = said.parse().unwrap();
            }
        }
        let mut body = vec![0; length];
        reader.read_exact(&mut body).unwrap();
        let question: Value = serde_json::from_slice(&body).unwrap();
        let payments = question["payments"].as_array().unwrap();
        let Some(verdicts) = payments.iter().map(verdict).collect::<Option<Vec<_>>>() else {
            continue;
        };
        let answer = json!({ "verdicts": verdicts }).to_string();
        let length = answer.len();
        let mut stream = stream;
        write!(stream, "HTTP/1.1 200 OK\r\nContent-Length: {length}\r\n\r\n{answer}").unwrap();
    }
}

fn engine() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/judge", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            std::thread::spawn(move || serve(&stream));
        }
    });
    url
}

fn cluster(otherwise: &str) -> Cluster {
    let url = engine();
    let risk = format!("[risk]\nurl = \"{url}\"\notherwise = \"{otherwise}\"\n");
    let cluster = Cluster::builder()
        .config(&risk)
        .config("[passwords]\nsecret = 'secret'\n")
        .secret("secret")
        .start();
    cluster.introduced();
    cluster
}

#[test]
fn a_default_allow_is_still_recorded_after_a_restart() {
    let mut cluster = cluster("allow");
    let open = || cluster.json("account open --currency CNY --opening 1.00")["account"].take();
    let (lin, wang) = (open(), open());
    let (lin, wang) = (lin.as_str().unwrap(), wang.as_str().unwrap());
    cluster.json(&format!("transfer {lin} {wang} 0.05 --currency CNY"));
    cluster.kill_node(1);
    cluster.start_node(1);
    let events = support::until("the node is back", || {
        let (code, events, _) = cluster.run(&format!("event list {lin}"));
        (code == 0).then_some(events)
    });
    assert!(events.contains("risk.allowed_by_default transfers/"), "{events}");
}

#[test]
fn payments_are_judged_before_they_are_made() {
    let cluster = HOLDING.get(|| cluster("hold"));
    let Bank { client, runtime, .. } = Bank::open(&cluster.endpoint);
    let yuan = |fen| Money::minor(fen, Currency::CNY).unwrap();
    let open = |request| runtime.block_on(client.send(&request)).unwrap().account.unwrap();
    let lin = open(Request::open_account(Currency::CNY).with_opening(yuan(1_000).amount));
    let wang = open(Request::open_account(Currency::CNY));
    let pay = |fen| Request::transfer(lin, wang, yuan(fen));
    let code = |client: &client::Client, request: &Request| {
        let answer = runtime.block_on(client.send(request));
        answer.err().map(|why| why.code().unwrap().to_owned())
    };
    assert_eq!(code(&client, &pay(1)), None);
    let challenged = pay(2);
    assert_eq!(code(&client, &challenged).as_deref(), Some("RISK_CHALLENGED"));
    assert_eq!(code(&client.clone().with_proof("face").unwrap(), &challenged), None);
    assert_eq!(code(&client, &pay(3)).as_deref(), Some("RISK_DENIED"));
    let soon = client.clone().with_timeout(std::time::Duration::from_secs(10));
    assert_eq!(code(&soon, &pay(4)).as_deref(), Some("RISK_HELD"));
    assert_eq!(code(&soon, &pay(5)).as_deref(), Some("RISK_HELD"), "nothing was said");
    let posted = runtime.block_on(client.account(wang, client::Freshness::default()));
    assert_eq!(posted.unwrap().posted, 3);
    let (_, events, _) = cluster.run(&format!("event list {lin}"));
    for (waited, count) in [("risk.challenged requests/", 1), ("risk.held requests/", 2)] {
        assert_eq!(events.matches(waited).count(), count, "{events}");
    }
}

#[test]
fn consent_to_a_service_is_judged() {
    let cluster = HOLDING.get(|| cluster("hold"));
    for command in [
        "account open --currency CNY --alias acc_shop",
        "account open --currency CNY --alias acc_lin --opening 1.00",
        "service apply acc_shop van --mode deposit-free --threshold 550 --risk-cap 1.00 --currency CNY",
        "service waive acc_shop/van --to live",
        "service-order create acc_shop/van V-1 1.00",
    ] {
        cluster.json(command);
    }
    for consent in ["confirm acc_shop/V-1 acc_lin", "authorize acc_lin acc_shop/van"] {
        let (_, _, error) = cluster.run(&format!("service-order {consent}"));
        assert!(error.contains("RISK_DENIED"), "{error}");
        cluster.json(&format!("service-order {consent} --proof face"));
    }
    let (_, _, error) = cluster.run("service-order pay acc_shop/V-1");
    assert!(error.contains("RISK_CHALLENGED"), "{error}");
}

#[test]
fn only_an_enrolled_device_looks_like_a_signature() {
    let cluster = HOLDING.get(|| cluster("hold"));
    let (mut script, mut phone) = (Script::new(&cluster.http), Phone::new());
    script.set("$public", &phone.public_key());
    let steps = r#"
given $me = accounts {"currency_code": "CNY", "opening_balance": ¥1}
given $shop = accounts {"currency_code": "CNY"}
given $me/password:set {"new_password": "834159"}
given $phone/name = $me/device-keys {"password": "834159", "public_key": "$public"}"#;
    script.run(steps, "given").unwrap();
    phone.name = script.fill("$phone");
    let amount = json!({"amount": 6, "currency": "CNY"});
    let body = json!({"debit_account": "$me", "credit_account": "$shop", "amount": amount});
    let transfer = || script.request(&Step::parse(&format!("transfers {body}")));

    for claim in ["device_key", "Device-Key", "sms,device_key:1"] {
        let mut claimed = transfer();
        claimed.headers.push(("paycore-proof", claim.to_owned()));
        assert_eq!(claimed.send(&script.http).unwrap_err()["code"], "RISK_CHALLENGED", "{claim}");
    }
    let stranger = Phone { name: phone.name.clone(), ..Phone::new() };
    let forged = transfer().signed(&stranger).send(&script.http);
    assert_eq!(forged.unwrap_err()["code"], "DEVICE_KEY_NOT_FOUND");
    transfer().signed(&phone).send(&script.http).unwrap();
}

#[test]
fn a_mandate_for_bills_is_judged() {
    let cluster = HOLDING.get(|| cluster("hold"));
    let mut script = Script::new(&cluster.http);
    script.step(r#"$me = accounts {"currency_code": "CNY"}"#).unwrap();
    let mandate = r#"{"password": "834159", "scope": "bills", "payee": "$me/bill-links/link_0000000000000001", "payment_max": ¥5}"#;
    script.step(&format!("!RISK_DENIED $me/standing-authorizations {mandate}")).unwrap();
}

#[test]
fn credit_is_judged_when_it_is_spent_or_repaid_from_a_card() {
    let cluster = cluster("hold");
    cluster.json("account open --currency CNY --opening 1.00 --alias me");
    cluster.json("account open --currency CNY --alias shop --metadata merchant=true");
    cluster.json("credit open me --limit 1000 --decision app-1");
    for (operation, code) in [
        ("pay me shop 0.03", "RISK_DENIED"),
        ("draw me 0.02", "RISK_CHALLENGED"),
        ("repay me 0.03 --card card_0000000000000001", "RISK_DENIED"),
    ] {
        let (_, _, error) = cluster.run(&format!("credit {operation}"));
        assert!(error.contains(code), "{operation}: {error}");
    }
    for operation in ["pay me shop 0.01", "draw me 0.02 --proof face", "repay me 0.03"] {
        cluster.json(&format!("credit {operation}"));
    }

    // The ledger would not find this card. The engine challenges only if it learns the price.
    let by_card = |operation: &str, code: &str| {
        let (_, _, error) =
            cluster.run(&format!("credit {operation} --card card_0000000000000001"));
        assert!(error.contains(code), "{operation}: {error}");
    };
    cluster.json("credit pay me shop 0.02 --proof face");
    by_card("pay-off me", "RISK_CHALLENGED");
    by_card("pay-off me --proof face", "CARD_NOT_FOUND");
    cluster.json("credit draw me 900 --periods 3 --proof face");
    by_card("settle me 1", "RISK_CHALLENGED");
    by_card("prepay me 1 300", "RISK_CHALLENGED");
    by_card("autopay me full", "RISK_DENIED");
}
