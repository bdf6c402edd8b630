//! Notifications are retried by the ledger, and obey the address guard of webhooks.

use serde_json::json;

use super::site::{NATIVE, SHOP, Site, order};
use crate::support::mock_server::{MockServer, Reply, head};
use crate::support::until;

#[test]
fn a_notification_is_retried_until_accepted_and_never_sent_to_a_blocked_address() {
    let mut site = Site::start(1);
    let answers = ["410 Gone", "202 Accepted", "307 Moved\r\nLocation: /elsewhere"];
    let receiver =
        MockServer::start(None, move |_, before| head(answers.get(before).unwrap_or(&"200 OK")));
    let url = format!("http://{}/notify", receiver.address);
    let pay = |site: &Site, number: &str| {
        site.ok(&format!("/sandbox/transactions/{number}/pay"), &json!({ "openid": "acc_payer" }))
    };
    for number in ["retried", "stored"] {
        site.ok(NATIVE, &order(number, &url));
    }
    pay(&site, "retried");
    let retries = |site: &Site| site.read("/v1/accounts/acc_shop/endpoint")["retries"].clone();
    until("the first attempt fails", || retries(&site).get(0).cloned());
    site.start_listener();
    site.cluster.json("webhook rotate acc_shop --keep-old-keys");
    until("the notification is accepted", || {
        site.cluster.json("clock advance 20s");
        (receiver.requests().len() > answers.len() && retries(&site) == json!([])).then_some(())
    });

    // The listener alone gets the rules of production, so the nodes still reach it.
    site.cluster.edit_topology("listener-topology.toml", &[("private = true", "")]);
    site.start_listener();
    let with_tls = url.replace("http:", "https:");
    for url in [&url, &with_tls] {
        let (status, error) = site.call(SHOP, NATIVE, &order("refused", url));
        assert_eq!((status, &error["detail"]["field"]), (400, &json!("/notify_url")));
    }
    site.ok(NATIVE, &order("named", &with_tls.replace("127.0.0.1", "localhost")));
    for (number, why) in [("stored", "the address is private"), ("named", "no public address")] {
        pay(&site, number);
        until(why, || site.cluster.log_of("wechatpay").contains(why).then_some(()));
    }
    let targets: Vec<_> = receiver.requests().into_iter().map(|request| request.target).collect();
    assert_eq!(targets, ["/notify"; 4]);

    site.listener = None;
    site.cluster.json(&format!("webhook set acc_rival {url} --clear-header"));
    let endpoint = &site.cluster.endpoint;
    let (_, error) = site.cluster.refused(&format!("wechatpay wechatpay.toml -e {endpoint}"));
    assert!(error.contains("has another webhook endpoint"), "{error}");
}

#[test]
fn a_notify_url_that_refuses_or_hangs_blocks_no_other() {
    let site = Site::start(1);
    let receiver = MockServer::start(None, |request, _| match request.target.as_str() {
        "/refuses" => head("404 Not Found"),
        "/hangs" => Reply::Stall,
        _ => head("200 OK"),
    });
    for (path, count) in [("refuses", 130), ("hangs", 16), ("accepts", 1)] {
        for number in 0..count {
            let number = format!("{path}-{number}");
            let mut order = order(&number, &format!("http://{}/{path}", receiver.address));
            order["amount"]["total"] = json!(100);
            site.ok(NATIVE, &order);
            let payer = json!({ "openid": "acc_payer" });
            site.ok(&format!("/sandbox/transactions/{number}/pay"), &payer);
        }
    }
    until("the last order's notification", || {
        receiver.requests().into_iter().find(|request| request.target == "/accepts")
    });
    until("the others await a retry", || {
        (site.read("/v1/accounts/acc_shop/endpoint")["retry_count"] == 146).then_some(())
    });
    assert!(site.cluster.log_of("wechatpay").contains("the URL has stalled before"));
}

#[test]
fn a_merchant_is_not_notified_of_an_order_in_which_it_is_the_customer() {
    let site = Site::start(1);
    let receiver = MockServer::start(None, |_, _| head("200 OK"));
    let url = |path| format!("http://{}/{path}", receiver.address);
    let own = json!({
        "appid": "wx1",
        "service_id": site.open_service(),
        "out_order_no": "N-1",
        "service_introduction": "Umbrella",
        "time_range": { "start_time": "OnAccept" },
        "risk_fund": { "name": "DEPOSIT", "amount": 100 },
        "notify_url": url("unconfirmed"),
    });
    site.ok("/v3/payscore/serviceorder", &own);
    for command in [
        "transfer acc_payer acc_shop 1.00 --currency CNY",
        "service apply acc_rival van --mode deposit-free --threshold 550 --risk-cap 1.00 --currency CNY",
        "service waive acc_rival/van --to live",
        "service-order create acc_rival/van N-1 1.00",
        "service-order confirm acc_rival/N-1 acc_shop",
        "service-order complete acc_rival/N-1 --item Van=1.00",
    ] {
        site.cluster.json(command);
    }
    site.ok(NATIVE, &order("later-1", &url("later")));
    site.ok("/sandbox/transactions/later-1/pay", &json!({ "openid": "acc_payer" }));
    let first = until("a notification", || receiver.requests().into_iter().next());
    assert_eq!(first.target, "/later");
}
