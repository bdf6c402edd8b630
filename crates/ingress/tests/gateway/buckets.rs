//! A merchant with buckets appears as one merchant in both APIs, and a refund is made once
//! whichever of its steps fails.

use client::{
    AccountId, ChargeId, ChargeRequest, Client, Currency, Error, Money, Operation, Posted, Request,
    Subject,
};
use products::merchant::DEPOSIT_MS;
use serde_json::json;
use wire::Failure;

use crate::support::http::Http;
use crate::support::{Cluster, Fault};

fn money(minor: u64) -> Money {
    Money::minor(minor, Currency::CNY).unwrap()
}

fn code(said: Result<Posted, Error>) -> String {
    said.unwrap_err().code().unwrap().to_owned()
}

/// A merchant with four buckets and 500 yuan, and a payer who has spent the whole balance on 16
/// charges of 100 yuan.
async fn paid(cluster: &Cluster) -> (Client, [AccountId; 2], Vec<ChargeId>) {
    let client = Client::connect(format!("http://{}", cluster.address)).await.unwrap();
    let open = |minor| Request::open_account(Currency::CNY).with_opening(money(minor).amount);
    let shop =
        client.send(&open(50_000).with_buckets(4).with_key("shop")).await.unwrap().account.unwrap();
    let lin = client.send(&open(160_000)).await.unwrap().account.unwrap();
    let mut charges = Vec::new();
    for number in 0..16 {
        let create =
            ChargeRequest::create(shop, money(10_000), true).with_out_trade_no(number.to_string());
        let charge = client.send_charge(&create).await.unwrap().charge.unwrap();
        client.send_charge(&ChargeRequest::pay(charge, lin, money(10_000))).await.unwrap();
        charges.push(charge);
    }
    (client, [shop, lin], charges)
}

#[tokio::test]
async fn buckets_are_one_merchants() {
    let cluster = Cluster::start().await;
    let (client, [shop, lin], _) = paid(&cluster).await;
    let mut http = Http::connect(&cluster.http).await;
    let pending = http.get(&format!("/v1/accounts/{shop}/pending"), &[]).await.json();
    assert_eq!(pending["pending"]["amount"], 160_000);
    let used = pending["buckets"].as_array().unwrap().iter().filter(|one| one["charges"] != 0);
    assert_eq!(used.count(), 4, "{pending}");
    assert_eq!(client.events(shop, None, 100).await.unwrap().len(), 33, "opened; made, paid");

    let nobody = lin.with_buckets(shop.buckets());
    for number in 0..16 {
        let create = async |merchant, money| {
            let create =
                ChargeRequest::create(merchant, money, true).with_out_trade_no(number.to_string());
            code(client.send_charge(&create).await)
        };
        assert_eq!(create(shop, money(10_000)).await, "CHARGE_PAID");
        assert_eq!(create(nobody, money(1)).await, "INVALID_FIELD");
        let yen = Money::minor(1, Currency::from_code("JPY").unwrap()).unwrap();
        assert_eq!(create(shop, yen).await, "INVALID_FIELD");
    }

    for (account, buckets) in [(String::new(), 0), (String::new(), 65), (nobody.to_string(), 2)] {
        let open = json!({ "currency_code": "CNY", "account": account, "buckets": buckets });
        assert_eq!(http.post("/v1/accounts", "open", &open).await.places(), ["/buckets"]);
    }
    client.send(&Request::open_account(Currency::CNY).with_account(nobody)).await.unwrap();
    assert_eq!(code(client.send(&Request::close_account(nobody)).await), "ACCOUNT_IN_USE");
}

#[tokio::test]
async fn a_refund_that_stops_between_its_steps_is_made_once() {
    let cluster = Cluster::start().await;
    let (client, [shop, lin], charges) = paid(&cluster).await;
    let charge = charges.into_iter().find(|charge| charge.order().slot() != shop.slot()).unwrap();
    client.send_charge(&ChargeRequest::settle(charge)).await.unwrap();
    let have = || [shop, lin].map(|who| cluster.balance(&who.to_string()));
    let look_up =
        async |key: &str| client.outcome(Subject::Charge(charge), Operation::Act, key).await;
    let refund = async |key: &str, minor| {
        client.send_charge(&ChargeRequest::refund(charge, money(minor).amount).with_key(key)).await
    };

    let mut http = Http::connect(&cluster.http).await;
    for key in ["first", "second"] {
        cluster.inject([Fault::None, Fault::Fail(Failure::DiskFull)]);
        let (path, body) =
            (format!("/v1/charges/{charge}:refund"), json!({ "units_minor": 6_000 }));
        assert_eq!(http.post(&path, key, &body).await.code(), "DISK_FULL");
        assert_eq!(code(look_up(key).await), "OUTCOME_NOT_FOUND");
    }
    assert_eq!(have(), [59_940, 0]);

    cluster.inject([Fault::None, Fault::CutAfter]);
    for _ in 0..2 {
        let made = refund("first", 6_000).await.unwrap();
        assert_eq!(look_up("first").await.unwrap().transfer, made.transfer);
        assert_eq!(code(refund("first", 1).await), "KEY_REUSED");
        assert_eq!(code(refund("second", 6_000).await), "REFUND_EXCEEDED");
        assert_eq!(code(look_up("second").await), "REFUND_EXCEEDED");
        assert_eq!(have(), [53_976, 6_000]);
    }
}

#[tokio::test]
async fn refunds_resume_after_an_upgrade_and_after_their_deposit_has_gone_back() {
    let cluster = Cluster::start().await;
    {
        // The first refunds leave the keys that release 0.1.0 stored.
        let mut ledger = cluster.shared.ledger.lock().unwrap();
        *ledger = ledger::Ledger::new(ledger.books()).with_products(&products::Business);
    }
    let (client, [shop, lin], charges) = paid(&cluster).await;
    let charge = charges.into_iter().find(|charge| charge.order().slot() != shop.slot()).unwrap();
    client.send_charge(&ChargeRequest::settle(charge)).await.unwrap();
    let have = || [shop, lin].map(|who| cluster.balance(&who.to_string()));
    let look_up =
        async |key: &str| client.outcome(Subject::Charge(charge), Operation::Act, key).await;
    let mut http = Http::connect(&cluster.http).await;
    let (path, body) = (format!("/v1/charges/{charge}:refund"), json!({ "units_minor": 1_000 }));
    let full = || Fault::Fail(Failure::DiskFull);

    assert_eq!(http.post(&path, "done-at-level-1", &body).await.status, 200);
    cluster.inject([Fault::None, full()]);
    assert_eq!(http.post(&path, "begun-at-level-1", &body).await.code(), "DISK_FULL");
    cluster.shared.ledger.lock().unwrap().start_at_level(ledger::LEVEL_MAX).unwrap();

    cluster.inject([Fault::None, Fault::None, full()]);
    assert_eq!(http.post(&path, "deposited", &body).await.code(), "DISK_FULL");
    assert_eq!(code(look_up("deposited").await), "OUTCOME_NOT_FOUND");
    assert_eq!(have(), [59_940 - 2 * 994, 1_000]);
    cluster.shared.pass(DEPOSIT_MS);
    assert_eq!(have(), [59_940 - 994, 1_000]);

    for _ in 0..2 {
        for key in ["done-at-level-1", "begun-at-level-1", "deposited"] {
            let posted = http.post(&path, key, &body).await.json();
            let transfer = look_up(key).await.unwrap().transfer;
            assert_eq!(posted["transfer"], format!("transfers/{transfer}"));
        }
        assert_eq!(have(), [59_940 - 3 * 994, 3_000]);
    }
}
