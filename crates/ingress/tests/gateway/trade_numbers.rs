//! A merchant's order number identifies one charge, and appears wherever that charge is shown.

use client::{ChargeRequest, Client, Currency, Freshness, Money, Request};
use products::BusinessDate;
use serde_json::json;
use tonic::transport::Endpoint;
use wire::proto::v1;
use wire::proto::v1::bills_client::BillsClient;

use crate::support::Cluster;
use crate::support::http::Http;

#[tokio::test]
async fn an_order_number_names_one_charge() {
    let cluster = Cluster::start().await;
    let address = format!("http://{}", cluster.address);
    let client = Client::connect(address.clone()).await.unwrap();
    let money = |minor| Money::minor(minor, Currency::CNY).unwrap();
    let open = async || {
        let open = Request::open_account(Currency::CNY).with_opening(money(900).amount);
        client.send(&open).await.unwrap().account.unwrap()
    };
    let (shop, lin) = (open().await, open().await);
    let create = async |merchant, minor, number: &str| {
        let request =
            ChargeRequest::create(merchant, money(minor), false).with_out_trade_no(number);
        let made = client.send_charge(&request).await;
        made.map(|made| made.charge.unwrap()).map_err(|why| why.code().unwrap().to_owned())
    };
    let charge = create(shop, 300, "-A1*B1").await.unwrap();
    assert_eq!(create(shop, 300, "-A1*B1").await, Ok(charge), "under another key");
    assert_eq!(create(shop, 301, "-A1*B1").await.unwrap_err(), "TRADE_NO_CONFLICT");
    assert_eq!(create(shop, 300, "A,1").await.unwrap_err(), "INVALID_FIELD");
    let others = create(lin, 300, "-A1*B1").await.unwrap();
    client.send_charge(&ChargeRequest::close(others)).await.unwrap();
    assert_eq!(create(lin, 300, "-A1*B1").await.unwrap_err(), "CHARGE_CLOSED");
    let paid = client.send_charge(&ChargeRequest::pay(charge, lin, money(300))).await.unwrap();
    let found = client.charge(charge, Freshness::Linearizable).await.unwrap();
    assert_eq!(found.out_trade_no.as_deref(), Some("-A1*B1"));

    let mut http = Http::connect(&cluster.http).await;
    let amount = json!({ "amount": 300, "currency": "CNY" });
    let body =
        json!({ "merchant_account": shop.to_string(), "amount": amount, "out_trade_no": "-A1*B1" });
    assert_eq!(http.post("/v1/charges", "again", &body).await.code(), "CHARGE_PAID");
    for path in [format!("/v1/charges/{charge}"), format!("/v1/accounts/{shop}/events")] {
        let shown = http.get(&path, &[]).await;
        assert!(shown.text().contains(r#""out_trade_no":"-A1*B1""#), "{}", shown.text());
    }

    cluster.shared.pass(24 * 3_600_000);
    let (account, date) = (shop.to_string(), BusinessDate::at(paid.at).to_string());
    let asked = v1::DownloadBillRequest { account, date, kind: v1::BillKind::Trade.into() };
    let mut bills = BillsClient::new(Endpoint::from_shared(address).unwrap().connect_lazy());
    let mut parts = bills.download_bill(asked).await.unwrap().into_inner();
    // The apostrophe keeps a spreadsheet from taking the number for a formula.
    for end in [",out_trade_no\n", ",'-A1*B1\n"] {
        let csv = parts.message().await.unwrap().unwrap().csv;
        assert!(csv.ends_with(end), "{csv}");
    }
}
