//! A payroll's row is paid once, whichever API sends it.

use client::{AccountId, Amount, Client, Currency, Error, Money, Payroll};
use serde_json::json;
use tonic::transport::Endpoint;
use wire::proto::v1;
use wire::proto::v1::charges_client::ChargesClient;

use crate::support::http::Http;
use crate::support::{Cluster, said, yuan};

#[tokio::test]
async fn each_row_is_paid_once() {
    let mut cluster = Cluster::start().await;
    let (shop, lin) = (cluster.wallet("shop", 300).await, cluster.wallet("lin", 1).await);
    let mut http = Http::connect(&cluster.http).await;
    let body = |ids: &[&str], total: i64, currency: &str| {
        let row = |id| json!({ "id": id, "account": lin, "units_minor": 100 });
        json!({ "payer_account": shop, "batch": "12", "rows": ids.iter().map(row).collect::<Vec<_>>(),
            "amount": { "amount": total, "currency": currency } })
    };
    for (wrong, place) in [
        (body(&["a", "b"], 201, "CNY"), "/amount/amount"),
        (body(&["a", "b", "c", "d"], 400, "CNY"), "/amount/amount"),
        (body(&["a"], 100, "USD"), "/amount/currency"),
        (body(&["a", "a"], 200, "CNY"), "/rows/1/id"),
        (body(&["a", "b c"], 200, "CNY"), "/rows/1/id"),
        (body(&vec!["a"; 8_193], 100, "CNY"), "/rows"),
    ] {
        assert_eq!(http.post("/v1/payrolls", "", &wrong).await.places(), [place]);
    }
    assert_eq!(cluster.balance(&shop), 300);

    // Send a row the way that the CLI does.
    let amount = json!({ "amount": 100, "currency": "CNY" });
    let first = json!({ "debit_account": shop, "credit_account": lin, "amount": amount });
    let first = json!({ "requests": [{ "idempotency_key": "payroll 12 a", "transfer": first }] });
    http.post("/v1/batches", "", &first).await;
    let paid = http.post("/v1/payrolls", "", &body(&["b", "a"], 200, "CNY")).await.json();
    assert_eq!(paid["outcomes"][1]["posted"]["replayed"], true, "{paid}");
    assert_eq!(cluster.balance(&shop), 100);

    let row = |(id, units_minor): (&str, _)| v1::PayrollRow {
        id: id.into(),
        account: lin.clone(),
        units_minor,
    };
    let rows = [("a", 100), ("b", 101), ("c", 60)].map(row).to_vec();
    let (payer_account, batch, amount) = (shop.clone(), "12".into(), Some(yuan(261)));
    let (allow_repeats, whole_batch) = (true, false);
    let asked =
        v1::SubmitPayrollRequest { payer_account, batch, amount, rows, allow_repeats, whole_batch };
    let gateway = Endpoint::from_shared(format!("http://{}", cluster.address)).unwrap();
    let mut client = ChargesClient::new(gateway.connect_lazy());
    for _ in 0..2 {
        let outcomes = client.submit_payroll(asked.clone()).await.unwrap().into_inner().outcomes;
        assert_eq!(said(&outcomes[1]), "KEY_REUSED");
        assert!(matches!(outcomes[1].result, Some(v1::outcome::Result::KeyInUse(_))));
        assert_eq!((cluster.balance(&shop), cluster.balance(&lin)), (40, 261));
    }
}

#[tokio::test]
async fn the_sdk_gives_each_row_its_result() {
    let mut cluster = Cluster::start().await;
    let (shop, lin) = (cluster.wallet("shop", 300).await, cluster.wallet("lin", 1).await);
    let client = Client::connect(format!("http://{}", cluster.address)).await.unwrap();
    let id = |name: &str| name.trim_start_matches("accounts/").parse::<AccountId>().unwrap();
    let send = async |total, rows: &[(&str, u64)]| {
        let payroll = Payroll::new(id(&shop), "12", Money::minor(total, Currency::CNY).unwrap());
        let payroll = rows.iter().fold(payroll, |payroll, (row, minor)| {
            payroll.with_row(*row, id(&lin), Amount::from_minor(*minor).unwrap())
        });
        let told = client.send_payroll(&payroll).await.into_iter();
        let word = |told: Result<client::Posted, Error>| match told {
            Ok(posted) => if posted.replayed { "again" } else { "paid" }.to_owned(),
            Err(why) => why.code().unwrap().to_owned(),
        };
        told.map(word).collect::<Vec<_>>()
    };
    assert_eq!(send(31, &[("a", 10), ("b", 20)]).await, ["INVALID_FIELD"; 2]);
    assert_eq!(send(30, &[("a", 10), ("b", 20)]).await, ["paid"; 2]);
    assert_eq!(send(31, &[("b", 21), ("a", 10)]).await, ["KEY_REUSED", "again"]);
    assert_eq!(send(40, &[("c", 40)]).await, ["INVALID_FIELD"], "it may be a corrected row");
    assert_eq!(send(70, &[("c", 40), ("b", 20), ("a", 10)]).await, ["paid", "again", "again"]);
    assert_eq!((cluster.balance(&shop), cluster.balance(&lin)), (230, 71));
}

#[tokio::test]
async fn a_paid_row_is_not_paid_again_under_a_new_id() {
    let mut cluster = Cluster::start().await;
    let (shop, lin) = (cluster.wallet("shop", 900).await, cluster.wallet("lin", 1).await);
    let nobody = format!("acc_{:032x}", 1);
    let mut http = Http::connect(&cluster.http).await;
    let mut send = async |rows: &[(&str, &String)], allow_repeats: bool| {
        let row =
            |(id, to): &(&str, &String)| json!({ "id": id, "account": to, "units_minor": 100 });
        let body = json!({ "payer_account": shop, "batch": "12", "allow_repeats": allow_repeats,
            "rows": rows.iter().map(row).collect::<Vec<_>>(),
            "amount": { "amount": rows.len() * 100, "currency": "CNY" } });
        http.post("/v1/payrolls", "", &body).await
    };
    send(&[("001", &lin), ("002", &nobody)], false).await;
    assert_eq!(send(&[("2", &nobody), ("1", &lin)], false).await.places(), ["/rows/1/id"]);
    assert_eq!(send(&[("2", &nobody)], false).await.status, 200, "that row was rejected");
    assert_eq!(cluster.balance(&lin), 101);

    // Beside the paid row it is a second payment, which can then be sent alone.
    assert_eq!(send(&[("001", &lin), ("1", &lin)], false).await.places(), ["/rows/1/id"]);
    for rows in [&[("001", &lin), ("b", &lin)][..], &[("b", &lin)]] {
        assert_eq!(send(rows, false).await.status, 200);
    }
    send(&[("3", &lin)], true).await;
    assert_eq!(cluster.balance(&lin), 301);
}

#[tokio::test]
async fn a_paid_row_is_not_paid_again_under_another_batch() {
    let mut cluster = Cluster::start().await;
    let (shop, lin) = (cluster.wallet("shop", 900).await, cluster.wallet("lin", 1).await);
    let mut http = Http::connect(&cluster.http).await;
    let mut send = async |batch: &str, amounts: &[i64], allow_repeats: bool| {
        let row =
            |minor: &i64| json!({ "id": minor.to_string(), "account": lin, "units_minor": minor });
        let body = json!({ "payer_account": shop, "batch": batch, "allow_repeats": allow_repeats,
            "rows": amounts.iter().map(row).collect::<Vec<_>>(),
            "amount": { "amount": amounts.iter().sum::<i64>(), "currency": "CNY" } });
        http.post("/v1/payrolls", "", &body).await
    };
    assert_eq!(send("2027-03", &[10, 20], false).await.status, 200);
    assert_eq!(send("2027-3", &[10, 40], false).await.places(), ["/batch"]);
    assert_eq!(send("March", &[40, 10], false).await.places(), ["/rows/1/account"]);
    assert_eq!(send("bonus", &[11, 39], false).await.status, 200);
    assert_eq!(send("March", &[20, 10], true).await.status, 200);
    assert_eq!(send("March", &[20, 10], false).await.status, 200, "a replay");
    assert_eq!(cluster.balance(&lin), 111);
}
