//! Fields and rules in which the format differs from paycore's own API.

use jiff::Timestamp;
use serde_json::{Value, json};

use super::site::{
    NATIVE, REFUNDS, RIVAL, SERVICE_ORDERS, SHOP, Site, order, refund, service_order,
};
use crate::support::mock_server::{MockServer, head};
use crate::support::until;

#[test]
fn orders_refunds_and_bills_follow_the_format() {
    let (site, receiver) = (Site::start(1), MockServer::start(None, |_, _| head("200 OK")));
    let url = format!("http://{}/", receiver.address);
    std::thread::scope(|scope| {
        // The checks run in turn. Each has a thread, so that one failure does not hide the next.
        let checks: [fn(&Site, &str); 8] = [
            cancellation,
            expiry,
            late_repetition,
            refund_fees,
            refund_number,
            refund_reason,
            fund_bills,
            code_url_in_a_wallet,
        ];
        let (site, url) = (&site, url.as_str());
        assert_eq!(
            checks.map(|check| scope.spawn(move || check(site, url)).join().is_ok()),
            [true; 8]
        );
    });
}

/// Creates an order, and returns its `transaction_id`.
fn create(site: &Site, order: &Value) -> String {
    let (status, answer) = site.call(order["mchid"].as_str().unwrap(), NATIVE, order);
    assert_eq!(status, 200, "{answer}");
    answer["code_url"].as_str().unwrap().replace("paycore:charges/chg_", "")
}

fn pay(site: &Site, payer: &str, order: &Value) -> String {
    let id = create(site, order);
    site.cluster.json(&format!("charge pay chg_{id} {payer} 100.00 --currency CNY"));
    id
}

fn expiry(site: &Site, url: &str) {
    let second = |time: &Value| time.as_str().unwrap().parse::<Timestamp>().unwrap().as_second();
    for (time, seconds) in [
        ("0001-01-01T00:00:00Z", 60),
        ("2027-03-01T09:00:30+08:00", 60),
        ("2028-03-01T09:00:00+08:00", 30 * 86_400),
        ("9999-12-31T23:59:59+08:00", 30 * 86_400),
    ] {
        let mut order = order(time.split_once('T').unwrap().0, url);
        order["time_expire"] = json!(time);
        let charge = site.read(&format!("/v1/charges/chg_{}", create(site, &order)));
        assert_eq!(second(&charge["expire_time"]) - second(&charge["create_time"]), seconds);
    }
}

fn late_repetition(site: &Site, url: &str) {
    let orders = ["paid", "unpaid"].map(|number| {
        let mut order = order(number, url);
        order["time_expire"] = json!("2027-03-01T10:00:00+08:00");
        order
    });
    pay(site, "acc_payer", &orders[0]);
    create(site, &orders[1]);
    site.cluster.json("clock advance 2h --timeout 60s");
    let codes = orders.map(|order| site.call(SHOP, NATIVE, &order).1["code"].clone());
    assert_eq!(codes, ["ORDERPAID", "ORDER_CLOSED"]);
}

/// The fee is 60 fen. Each part stays as it was first rounded, and they add up across the settlement.
fn refund_fees(site: &Site, url: &str) {
    let id = pay(site, "acc_payer", &order("fees", url));
    let send = |number: &str, fen| site.ok(REFUNDS, &refund("fees", number, fen, url));
    let (first, second) = (send("F-1", 100), send("F-2", 100));
    site.cluster.json(&format!("charge settle chg_{id}"));
    let last = send("F-3", 9_800);
    assert_eq!([&first, &second, &last].map(|it| it["amount"]["refund_fee"].clone()), [1, 0, 59]);
    assert_eq!(site.ok(&format!("{REFUNDS}/F-1"), &Value::Null), first);
}

fn refund_number(site: &Site, url: &str) {
    let request = refund("paid", "R@1", 100, url);
    let made = site.ok(REFUNDS, &request);
    assert_eq!(made["out_refund_no"], "R@1");
    assert_eq!(site.ok(REFUNDS, &request), made);
    assert_eq!(site.ok(&format!("{REFUNDS}/R%401"), &Value::Null), made);
}

fn refund_reason(site: &Site, url: &str) {
    let mut request = refund("paid", "R-2", 100, url);
    request["reason"] = json!("茶".repeat(80));
    site.ok(REFUNDS, &request);
    let stored = site.read("/v1/accounts/acc_shop/refunds/R-2");
    assert_eq!(stored["metadata"]["wechatpay.reason"], request["reason"]);
}

fn cancellation(site: &Site, url: &str) {
    let order = service_order("S", &site.open_service(), url);
    let call = |verb: &str| site.call(SHOP, &format!("{SERVICE_ORDERS}/S/{verb}"), &order);
    site.ok(SERVICE_ORDERS, &order);
    site.ok("/sandbox/serviceorder/S/confirm", &order);
    assert_eq!(call("complete").1["collection"]["state"], "USER_PAYING");
    let (_, cancelled) =
        until("the collection fails", || Some(call("cancel")).filter(|it| it.0 != 429));
    assert_eq!(cancelled["state"], "REVOKED", "{cancelled}");
    assert_eq!((&cancelled["need_collection"], cancelled.get("collection")), (&json!(false), None));
    assert_eq!(call("cancel").1, cancelled);
    for verb in ["complete", "modify", "pay"] {
        assert_eq!(call(verb).1["code"], "INVALID_ORDER_STATE", "{verb}");
    }
}

/// The rival has buckets, so deposits pay for the refunds of some of its orders. The shop is its customer.
fn fund_bills(site: &Site, url: &str) {
    site.cluster.json("transfer acc_payer acc_shop 100.00 --currency CNY");
    let (mut expected, mut purchase) = (Vec::new(), String::new());
    for number in ["T0", "T1", "T2", "T3", "T4", "T5"] {
        let mut order = order(number, url);
        order["mchid"] = json!(RIVAL);
        purchase = pay(site, SHOP, &order);
        site.cluster.json(&format!("charge settle chg_{purchase}"));
        until("the settlement arrives", || (site.balance(RIVAL) == 9_940).then_some(()));
        expected.push(format!("{purchase} 交易 收入 {number}"));
        for half in [format!("{number}-1"), format!("{number}-2")] {
            let (_, made) = site.call(RIVAL, REFUNDS, &refund(number, &half, 5_000, url));
            expected.push(format!("{} 退款 支出 {half}", made["refund_id"].as_str().unwrap()));
        }
        until("the shop has its money back", || {
            (site.balance(SHOP).as_i64() >= Some(10_000)).then_some(())
        });
    }
    site.cluster.json("clock advance 1d --timeout 60s");
    assert_eq!(bill(site, RIVAL, "fundflowbill", &[1, 4, 5, 10]), expected);
    let rows = bill(site, SHOP, "fundflowbill", &[1, 4, 5]);
    for kind in ["交易 支出", "退款 收入"] {
        assert!(rows.contains(&format!("{purchase} {kind}")), "{rows:?}");
    }
    let fees = bill(site, SHOP, "tradebill", &[15, 22]);
    assert_eq!(fees[2..6], ["F-1 -0.01", "F-2 0.00", "F-3 -0.59", "R@1 -0.01"]);
}

fn code_url_in_a_wallet(site: &Site, url: &str) {
    let cli = |words: &str| site.cluster.json(words);
    let (_, answer) = site.call(SHOP, NATIVE, &order("W-1", url));
    let payment = format!("acc_mei {} 100.00 --currency CNY", answer["code_url"].as_str().unwrap());
    cli("account open --currency CNY --opening 100.00 --protected --alias acc_mei");
    let typed = site.cluster.home.path().join("password");
    std::fs::write(&typed, "246810\n").unwrap();
    for words in ["password set acc_mei", &format!("wallet authorize {payment}")] {
        let (mut command, input) = (site.cluster.command(words), std::fs::File::open(&typed));
        assert!(command.stdin(input.unwrap()).output().unwrap().status.success(), "{words}");
    }
    let session = cli("session create acc_mei");
    cli(&format!("pay {payment} --api-key {}", session["secret"].as_str().unwrap()));
    assert_eq!(cli("charge find acc_shop W-1")["state"], "paid");
}

/// Some columns of each row in a bill of the first day.
fn bill(site: &Site, mchid: &str, kind: &str, columns: &[usize]) -> Vec<String> {
    let (status, offer) =
        site.call(mchid, &format!("/v3/bill/{kind}?bill_date=2027-03-01"), &Value::Null);
    assert_eq!(status, 200, "{offer}");
    let (_, target) = offer["download_url"].as_str().unwrap().split_once(&site.address).unwrap();
    let file = site.exchange(mchid, "", target, &Value::Null).body;
    let select = |line: &str| {
        let cells: Vec<_> = line.split(",`").collect();
        columns.iter().map(|column| cells[*column]).collect::<Vec<_>>().join(" ")
    };
    file.lines().skip(1).take_while(|line| line.starts_with('`')).map(select).collect()
}
