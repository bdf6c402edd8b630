//! Risk rules through the API. The products' tests have the verdicts for each kind of payment.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test that panics has failed")]

use std::sync::mpsc;

use serde_json::{Value, json};

use crate::phone::Phone;
use crate::script::{Request, Script, Step, lines};
use crate::support::sim::BankSim;
use crate::support::{Cluster, free, until};

const WALLET: &str = r#"
open $me = accounts {"currency_code": "CNY", "opening_balance": ¥9000, "is_protected": true}
open $me/customer:set-identity {"class": 3, "is_name_checked": true, "is_face_checked": true}
open $me/password:set {"new_password": "834159"}
open $shop = accounts {"currency_code": "CNY", "metadata": {"merchant": "true"}}
open $friend = accounts {"currency_code": "CNY", "opening_balance": ¥100}"#;

fn cluster(nodes: u64) -> Cluster {
    let builder = Cluster::builder().nodes(nodes).shards(4).groups(1).fast_elections();
    let cluster = builder.config("[passwords]\nsecret = 'secret'\n").secret("secret").start();
    cluster.introduced();
    cluster
}

fn script(cluster: &Cluster) -> Script {
    let mut script = Script::new(&cluster.http);
    script.run(WALLET, "open").unwrap();
    script
}

fn request(script: &Script, step: &str) -> Request {
    script.request(&Step::parse(step))
}

/// The error's code, or `posted`.
fn code(answer: Result<Value, Value>) -> String {
    answer.map_or_else(|error| error["code"].as_str().unwrap().to_owned(), |_| "posted".to_owned())
}

fn publish(script: &Script, text: &str) -> Result<Value, Value> {
    let body = Some(json!({ "text": text }).to_string());
    Request { body, ..request(script, "risk/rules:publish {}") }.send(&script.http)
}

#[test]
fn exactly_five_of_a_hundred_pass_through_two_gateways() {
    let mut cluster = cluster(3);
    let (grpc, http) = (free(), free());
    let mut second = Cluster::builder()
        .gateway_flags(&["--number", "2", "--listen", &grpc, "--http", &http])
        .build();
    (second.endpoint, second.http) = (grpc, http);
    second.start_gateway_with(cluster.topology());
    let gateways = [cluster.http.clone(), second.http.clone()];
    for kills_leader in [false, true] {
        let mut script = script(&cluster);
        publish(&script, "rule sixth: deny if payments_hour > 5").unwrap();
        let standing = r#"{"scope": "account", "payee": "$shop", "payment_max": ¥1, "day_max": ¥500, "password": "834159"}"#;
        script.step(&format!("$me/standing-authorizations {standing}")).unwrap();
        until("the second gateway serves", || request(&script, "$me").send(&gateways[1]).ok());
        let transfer =
            r#"transfers {"debit_account": "$me", "credit_account": "$shop", "amount": ¥1}"#;
        let paths = [transfer, r#"$me:pay {"payee": "$shop", "amount": ¥1}"#];
        let (leader, (answers, answered)) = (cluster.leader(), mpsc::channel());
        let mut codes = Vec::new();
        std::thread::scope(|scope| {
            for number in 0..100 {
                let (payment, gateway) =
                    (request(&script, paths[number / 2 % 2]), &gateways[number % 2]);
                let is_final = |code: &String| {
                    !["NO_LEADER", "OUTCOME_UNKNOWN", "DEADLINE_PASSED"].contains(&code.as_str())
                };
                let answers = answers.clone();
                scope.spawn(move || {
                    answers.send(until("an outcome", || {
                        Some(code(payment.send(gateway))).filter(is_final)
                    }))
                });
            }
            if kills_leader {
                cluster.kill_node(leader);
            }
        });
        codes.extend(answered.try_iter());
        let count = |wanted: &str| codes.iter().filter(|code| *code == wanted).count();
        assert_eq!((count("posted"), count("RISK_DENIED")), (5, 95), "{codes:?}");
        script.step("$shop/events ~> \"balance\":{\"amount\":500").unwrap();
        script.step("$shop/events !> \"balance\":{\"amount\":600").unwrap();
    }
    let counts = cluster.json("risk counts");
    let stopped =
        counts["data"].as_array().unwrap().iter().map(|day| day["stopped"].as_u64().unwrap());
    assert_eq!(stopped.sum::<u64>(), 190, "{counts}");
}

const REPORTS: &str = r#"
report $charge = charges {"merchant_account": "$shop", "amount": ¥7}
report $fraud/transfer = $charge:pay {"payer_account": "$friend", "amount": ¥7}
report $session = $me/sessions {}
report as $session !TRANSFER_NOT_FOUND $me/fraud-reports:request {"transfer": "$fraud"}
report $friend/fraud-reports:request {"transfer": "$fraud"}
report fraud-reports?state=requested -> $shop
report $friend/events ~> paycore.fraud_report.requested.v1
report events?without_postings=true ~> paycore.fraud_report.requested.v1
report $me/authorizations {"password": "834159", "payments": [{"payee": "$shop", "amount": ¥1}]}
report as $session $me:pay {"payee": "$shop", "amount": ¥1}
report fraud-reports {"transfer": "$fraud"}
report fraud-reports?state=requested !> $shop
report fraud-reports?state=reported -> $shop
report $bought = charges {"merchant_account": "$shop", "amount": ¥5}
report $line = $me/credit-lines {"product": "pay-later", "limit": ¥5000, "bill_day": 1, "decision_id": "D-1"}

seen as $session $me/security /risk_decisions/0/reason "reported_payee"
seen as $session $me/events -> paycore.risk.challenged.v1
seen risk/findings?account=$me&verdict=challenge /data/0/rules/0/rule "reported_payee"

last risk/mode:set {"mode": "flag"}
last $me/authorizations {"password": "834159", "payments": [{"payee": "$shop", "amount": ¥9}, {"payee": "$shop", "amount": ¥8}]}
last $me:pay {"payee": "$shop", "amount": ¥9}
last risk/findings /data/0/is_stopped false
last risk/findings?is_stopped=true !> "is_stopped":false
last risk/mode:set {"mode": "enforce"}
last !RISK_CHALLENGED $me:pay {"payee": "$shop", "amount": ¥8}
last fraud-reports:withdraw {"transfer": "$fraud"}
last !RECORD_NOT_FOUND fraud-reports:withdraw {"transfer": "$fraud"}
last $me:pay {"payee": "$shop", "amount": ¥8}"#;

#[test]
fn a_reported_payee_is_paid_once_after_the_password_in_every_way() {
    let cluster = cluster(1);
    let mut script = script(&cluster);
    script.run(REPORTS, "report").unwrap();
    let leg = |debit: &str| {
        format!(r#"{{"debit_account": "{debit}", "credit_account": "$shop", "amount": ¥5}}"#)
    };
    for (payment, authorized) in [
        (format!("transfers {}", leg("$me")), r#""payee": "$shop""#),
        (
            format!(r#"transactions {{"legs": [{}, {}]}}"#, leg("$friend"), leg("$me")),
            r#""payee": "$shop""#,
        ),
        (
            r#"as $session $me:pay {"payee": "$bought", "amount": ¥5}"#.to_owned(),
            r#""payee": "$bought""#,
        ),
        (
            r#"$line:pay {"payee": "$shop", "amount": ¥5}"#.to_owned(),
            r#""payee": "$shop", "credit_line": "$line""#,
        ),
    ] {
        let authorize = format!(
            r#"$me/authorizations {{"password": "834159", "payments": [{{{authorized}, "amount": ¥5}}]}}"#
        );
        let same = request(&script, &payment);
        script.step(&authorize).unwrap();
        for _ in 0..2 {
            assert_eq!(code(same.send(&script.http)), "RISK_CHALLENGED", "{payment}");
        }
        script.step(&authorize).unwrap();
        assert_eq!(same.send(&script.http).unwrap()["replayed"], false, "{payment}");
        assert_eq!(same.send(&script.http).unwrap()["replayed"], true, "{payment}");
        script.step("$me/protection !> auth_").unwrap();
    }
    script.run(REPORTS, "seen").unwrap();
    script.run(REPORTS, "last").unwrap();
}

#[test]
fn a_reported_purchase_on_credit_protects_the_customers_of_the_merchants_service() {
    let address = free();
    let cluster = Cluster::builder().nodes(1).shards(4).start_with_bank(&address, 60);
    let _bank = BankSim::start(&cluster, &address, "");
    cluster.introduced();
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/system/risk_rules.txt");
    let (story, mut script) = (std::fs::read_to_string(path).unwrap(), Script::new(&cluster.http));
    script.run(&story, "do").unwrap();
    for consent in lines(&story, "twice") {
        let same = request(&script, consent);
        let codes = [(); 2].map(|()| code(same.send(&script.http)));
        assert_eq!(codes, ["RISK_CHALLENGED", "posted"], "{consent}");
    }
    script.run(&story, "last").unwrap();
}

const ENVELOPE: &str = r#"
do $envelope = envelopes {"sender_account": "$friend", "amount": ¥6, "share_count": 3, "split": "even"}
do $envelope:claim {"receiver_account": "$shop"}
do $friend/postings?kind=envelope -> $envelope"#;

#[test]
fn the_receiver_of_a_claimed_share_can_be_reported() {
    let cluster = cluster(1);
    let mut script = script(&cluster);
    script.run(ENVELOPE, "do").unwrap();
    let postings = request(&script, "$friend/postings?kind=envelope").send(&script.http).unwrap();
    script.set("$paid", postings["data"][0]["transfer"].as_str().unwrap());
    let stranger = r#"fraud-reports {"transfer": "$paid", "payee_account": "$me"}"#;
    let refused = request(&script, stranger).send(&script.http).unwrap_err();
    assert!(refused.to_string().contains("has not paid that payee_account"), "{refused}");
    script.step(r#"fraud-reports {"transfer": "$paid"}"#).unwrap();
    script.step("fraud-reports?payee_account=$shop /data/0/amount/amount 200").unwrap();
}

#[test]
fn a_new_device_is_challenged_only_for_a_large_and_unusual_amount() {
    let cluster = cluster(1);
    let (mut script, mut phone) = (script(&cluster), Phone::new());
    script.set("$public", &phone.public_key());
    script
        .step(r#"$phone/name = $me/device-keys {"password": "834159", "public_key": "$public"}"#)
        .unwrap();
    phone.name = script.fill("$phone");
    let pay = |script: &Script, yuan: u32| {
        request(script, &format!(r#"$me:pay {{"payee": "$friend", "amount": ¥{yuan}}}"#))
            .signed(&phone)
    };
    for yuan in [20, 30, 10, 25, 15, 999] {
        pay(&script, yuan).send(&script.http).unwrap();
    }
    let large = pay(&script, 2_000);
    assert_eq!(code(large.send(&script.http)), "RISK_CHALLENGED");
    script.step(r#"$me/security /risk_decisions/0/reason "new_device""#).unwrap();
    script.step(r#"$me/authorizations {"password": "834159", "payments": [{"payee": "$friend", "amount": ¥2000}]}"#).unwrap();
    large.send(&script.http).unwrap();
    script.step("$me/protection !> auth_").unwrap();
}

#[test]
fn a_long_file_replaces_the_rules_whole_and_a_mistake_leaves_them() {
    let mut cluster = cluster(1);
    let mut script = script(&cluster);
    script.step("risk/rules /is_default true").unwrap();
    let leaves = (1..=900)
        .map(|minor| format!("rule model: 1 if amount_minor >= {minor}  # 第{minor}片叶子\r\n"));
    let long: String = std::iter::once("hold at 900\r\n".to_owned()).chain(leaves).collect();
    publish(&script, &long).unwrap();
    let refused = publish(&script, "flag at 1\n\nrule a: 1 if amount > 5").unwrap_err();
    assert!(refused.to_string().contains(r#"line 3: \"amount\" is no feature"#), "{refused}");
    assert_eq!(request(&script, "risk/rules").send(&script.http).unwrap()["text"], long);

    cluster.kill_node(1);
    cluster.start_node(1);
    let authorize = r#"$me/authorizations {"password": "834159", "payments": [{"payee": "$shop", "amount": ¥9}]}"#;
    until("the node is back", || request(&script, "$me").send(&script.http).ok());
    script.step(authorize).unwrap();
    let payment = request(&script, r#"$me:pay {"payee": "$shop", "amount": ¥9}"#);
    assert_eq!(code(payment.send(&script.http)), "RISK_HELD");
    script.step(authorize).unwrap();
    assert_eq!(code(payment.send(&script.http)), "RISK_HELD", "no password releases it");
    publish(&script, "shadow large: deny if amount_minor >= 900").unwrap();
    payment.send(&script.http).unwrap();
    script.step(r#"risk/findings?rule=large /data/0/shadow_verdict "deny""#).unwrap();
    script.step("$me/events !> risk.flagged").unwrap();
}
