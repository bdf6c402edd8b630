//! Wrong, repeated and foreign requests.

use serde_json::{Value, json};

use super::site::{
    NATIVE, REFUNDS, RIVAL, SERVICE_ORDERS, SHOP, Site, authorization, order, service_order,
};
use crate::support::mock_server::{MockServer, head};

const QUERY: &str = "/v3/pay/transactions/out-trade-no/A%7C1?mchid=acc_shop";

#[test]
fn only_correct_requests_move_money_and_only_once() {
    let (site, receiver) = (Site::start(1), MockServer::start(None, |_, _| head("200 OK")));
    let url = format!("http://{}/", receiver.address);
    let first = order("A|1", &url);
    wrong_signatures(&site, &first);
    wrong_fields(&site, &first);
    assert_error(site.call(SHOP, QUERY, &Value::Null), 404, "ORDER_NOT_EXIST");
    repeated_orders(&site, &first);
    refunds(&site, &payments(&site, &first));
    failed_payment(&site, &order("B", &url));
    service_orders(&site, &url);
    assert_eq!(site.balance("acc_payer"), 100_000 - 10_000 + 6_000 - 500);
}

#[track_caller]
fn assert_error((got, body): (u16, Value), status: u16, code: &str) -> Value {
    assert_eq!((got, body["code"].as_str()), (status, Some(code)), "{body}");
    assert!(body["message"].is_string() && body["detail"].is_object(), "{body}");
    body["detail"].clone()
}

fn with(body: &Value, field: &str, value: impl Into<Value>) -> Value {
    let mut body = body.clone();
    *body.pointer_mut(field).unwrap() = value.into();
    body
}

fn wrong_signatures(site: &Site, order: &Value) {
    let body = order.to_string();
    for (header, field) in [
        (String::new(), "Authorization"),
        (authorization("nobody", NATIVE, &body, 0), "mchid"),
        (authorization(SHOP, NATIVE, &body, 0).replace("\"5E\"", "\"5F\""), "serial_no"),
        (authorization(SHOP, NATIVE, &body, 400), "timestamp"),
        (authorization(SHOP, NATIVE, &body, -400), "timestamp"),
        (authorization(SHOP, &format!("{NATIVE}?a=1"), &body, 0), "signature"),
        // The same JSON, serialized differently.
        (authorization(SHOP, NATIVE, &format!("{order:#}"), 0), "signature"),
    ] {
        assert_eq!(
            assert_error(site.send(&header, NATIVE, &body), 401, "SIGN_ERROR")["field"],
            field
        );
    }
    assert_error(site.send("", "/paycore/wechatpay/acc_shop", "{}"), 401, "SIGN_ERROR");
}

fn wrong_fields(site: &Site, order: &Value) {
    for (field, value) in [
        ("/mchid", json!(RIVAL)),
        ("/amount/total", json!(0)),
        ("/amount/total", json!(1.5)),
        ("/amount/total", json!("100")),
        ("/amount/total", json!(u64::MAX)),
        ("/amount/currency", json!("USD")),
        ("/description", json!("茶".repeat(128))),
        ("/out_trade_no", json!("A 1")),
        ("/notify_url", json!("notify")),
        ("/notify_url", json!("http://127.0.0.1:9/notify?token=1")),
        ("/notify_url", Value::Null),
        ("/time_expire", json!("2027-03-02T09:00:00")),
    ] {
        let answer = site.call(SHOP, NATIVE, &with(order, field, value.clone()));
        let detail = assert_error(answer, 400, "PARAM_ERROR");
        assert_eq!((&detail["field"], &detail["value"]), (&json!(field), &value));
    }
    assert_error(
        site.call(SHOP, NATIVE, &with(order, "/appid", "wx2")),
        400,
        "APPID_MCHID_NOT_MATCH",
    );
    for (name, value, field) in [
        ("sub_mchid", json!(RIVAL), "/sub_mchid"),
        ("payer", json!({ "identity": { "type": "IDCARD" } }), "/payer/identity"),
        ("settle_info", json!({ "subsidy_amount": 10 }), "/settle_info/subsidy_amount"),
    ] {
        let mut order = order.clone();
        (order["goods_tag"], order[name]) = (json!("WXG"), value);
        assert_eq!(
            assert_error(site.call(SHOP, NATIVE, &order), 400, "PARAM_ERROR")["field"],
            field
        );
    }
    assert_error(site.call(SHOP, NATIVE, &json!([])), 400, "PARAM_ERROR");
    assert_error(site.call(SHOP, "/v3/pay/transactions/h5", order), 404, "NOT_FOUND");
    for (date, code) in [("2027-02-28", "NO_STATEMENT_EXIST"), ("2027-02-29", "PARAM_ERROR")] {
        let target = format!("/v3/bill/tradebill?bill_date={date}");
        assert_error(site.call(SHOP, &target, &Value::Null), 400, code);
    }
}

fn repeated_orders(site: &Site, order: &Value) {
    assert_eq!(site.ok(NATIVE, order), site.ok(NATIVE, order));
    for other in [
        with(order, "/amount/total", 1),
        with(order, "/description", "Coffee"),
        with(order, "/time_expire", "2027-03-01T12:00:00+08:00"),
    ] {
        assert_error(site.call(SHOP, NATIVE, &other), 403, "OUT_TRADE_NO_USED");
    }
}

/// Returns the `transaction_id`.
fn payments(site: &Site, order: &Value) -> String {
    let pay = |mchid, openid: &str| {
        site.call(mchid, "/sandbox/transactions/A%7C1/pay", &json!({ "openid": openid }))
    };
    assert_eq!(site.call(RIVAL, NATIVE, &with(order, "/mchid", RIVAL)).0, 200);
    assert_error(pay(RIVAL, "acc_payer"), 403, "NO_AUTH");
    assert_error(pay(SHOP, "oUnknown"), 400, "PARAM_ERROR");
    assert_error(pay(SHOP, "acc_empty"), 403, "NOT_ENOUGH");
    assert_eq!(pay(SHOP, "acc_payer"), pay(SHOP, "acc_payer"));
    assert_error(site.call(SHOP, NATIVE, order), 400, "ORDERPAID");
    let close = "/v3/pay/transactions/out-trade-no/A%7C1/close";
    assert_error(site.call(SHOP, close, order), 400, "ORDERPAID");
    site.ok(QUERY, &Value::Null)["transaction_id"].as_str().unwrap().to_owned()
}

fn refunds(site: &Site, id: &str) {
    let amount = json!({ "refund": 6_000, "total": 10_000, "currency": "CNY" });
    let refund = json!({ "transaction_id": id, "out_refund_no": "R", "amount": amount });
    let foreign_query = format!("/v3/pay/transactions/id/{id}?mchid={RIVAL}");
    assert_error(site.call(RIVAL, &foreign_query, &Value::Null), 404, "ORDER_NOT_EXIST");
    assert_error(site.call(RIVAL, REFUNDS, &refund), 404, "RESOURCE_NOT_EXISTS");
    assert_error(
        site.call(SHOP, REFUNDS, &with(&refund, "/amount/total", 9_999)),
        400,
        "INVALID_REQUEST",
    );
    let copies = std::thread::scope(|scope| {
        [(); 4].map(|()| scope.spawn(|| site.ok(REFUNDS, &refund))).map(|copy| copy.join().unwrap())
    });
    assert!(copies.iter().all(|copy| *copy == copies[0]), "{copies:?}");
    for (other, code) in [
        (with(&refund, "/amount/refund", 1), "REFUND_NO_CONFLICT"),
        (with(&refund, "/out_refund_no", "S"), "REFUND_EXCEEDED"),
    ] {
        let detail = assert_error(site.call(SHOP, REFUNDS, &other), 400, "INVALID_REQUEST");
        assert_eq!(detail["paycore_code"], code);
    }
}

fn failed_payment(site: &Site, order: &Value) {
    let payer = json!({ "openid": "acc_payer" });
    site.ok(NATIVE, order);
    for _ in 0..2 {
        assert_eq!(site.ok("/sandbox/transactions/B/fail", &payer)["trade_state"], "PAYERROR");
    }
    assert_error(site.call(SHOP, "/sandbox/transactions/B/pay", &payer), 400, "ORDER_CLOSED");
    assert_error(site.call(SHOP, "/sandbox/transactions/A%7C1/fail", &payer), 400, "ORDERPAID");
}

fn service_orders(site: &Site, notify_url: &str) {
    let (path, service) = (SERVICE_ORDERS, site.open_service());
    let order = service_order("S", &service, notify_url);
    assert_error(site.call(RIVAL, path, &order), 403, "NO_AUTH");
    // A refusal for a missing authorization leaves the number free.
    assert_error(site.call(SHOP, path, &with(&order, "/need_user_confirm", false)), 403, "NO_AUTH");
    let created = site.ok(path, &order);
    assert_eq!(site.ok(path, &order), created);
    for other in [with(&order, "/attach", "2"), with(&order, "/risk_fund/amount", 1)] {
        assert_error(site.call(SHOP, path, &other), 403, "OUT_TRADE_NO_USED");
    }
    let id = created["order_id"].as_str().unwrap();
    let query = format!("{path}?appid=wx1&service_id={service}&query_id={id}");
    assert_eq!(site.ok(&query, &Value::Null), created);
    assert_error(site.call(RIVAL, &query, &Value::Null), 404, "ORDER_NOT_EXIST");

    let complete = format!("{path}/S/complete");
    assert_error(site.call(SHOP, &complete, &order), 400, "INVALID_ORDER_STATE");
    site.ok("/sandbox/serviceorder/S/confirm", &order);
    site.ok(&complete, &order);
    crate::support::until("the collection fails", || {
        let order = site.read(&format!("/v1/service-orders/sord_{id}"));
        (order["collection"]["in_progress"] == false).then_some(())
    });
    site.cluster.json("transfer acc_payer acc_empty 5.00 --currency CNY");
    for _ in 0..2 {
        assert_eq!(site.ok("/sandbox/serviceorder/S/pay", &order)["state"], "DONE");
    }
    assert_eq!(site.balance("acc_empty"), 0);
}
