//! Overdrafts, assets and payouts of income through the API, and what a released client then reads.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use client::{Client, Currency, ListFilter, ListQuery, Money};
use serde_json::{Value, json};
use wire::proto::v1;

use crate::support::{Cluster, get, post};
use crate::tenants::key;

/// Accounts on the first shard, and on the second.
fn id(number: u8, shard: u8) -> String {
    format!("acc_0192000000007000800000000{number:04}{}", ["001", "f00"][usize::from(shard)])
}

fn fails(cluster: &Cluster, words: &str, code: &str) {
    let (status, _, error) = cluster.run(words);
    assert!(status != 0 && error.contains(code), "{words}: {error}");
}

#[test]
fn every_client_reads_assets_and_the_kinds_of_accounts() {
    let cluster = Cluster::builder().shards(2).start();
    cluster.introduced();
    let [bank, wallet, issuer, member] = [id(1, 0), id(2, 1), id(3, 1), id(4, 0)];
    for words in [
        "treasury cap 0 100.00 --currency CNY".to_owned(),
        "asset create PTS/0".to_owned(),
        format!("account open --currency CNY --kind external --limit 100.00 --id {bank}"),
        format!("account open --currency CNY --id {wallet}"),
        format!("account open --currency PTS/0 --kind external --id {issuer}"),
        format!("account open --currency PTS/0 --id {member}"),
        format!("transfer {bank} {wallet} 30.00 --currency CNY"),
        format!("transfer {issuer} {member} 70 --currency PTS/0"),
        format!("hold place {bank} {wallet} 5.00 --currency CNY --for 1h"),
        format!("hold place {member} {issuer} 7 --currency PTS/0 --for 1h"),
    ] {
        cluster.json(&words);
    }
    let unopened = id(5, 0);
    let open = format!("account open --currency CNY --kind overdraft --limit 0.01 --id {unopened}");
    fails(&cluster, &open, "OVERDRAFT_CAP_EXCEEDED");
    fails(&cluster, &format!("account show {unopened}"), "ACCOUNT_NOT_FOUND");
    let shown = cluster.json(&format!("account show {bank}"));
    let amounts = ["balance", "available", "overdraft_limit"].map(|it| &shown[it]["amount"]);
    assert_eq!(json!([shown["kind"], amounts]), json!(["external", [-3_000, 6_500, 10_000]]));
    let sums = &cluster.json("audit")["sums"];
    assert_eq!([0, 1].map(|at| &sums[at]["overdrawn"]["amount"]), [3_000, 70]);
    assert_eq!(cluster.run("read-all").0, 0);

    let list = |path| serde_json::from_str::<Value>(&get(&cluster.http, path).unwrap().1).unwrap();
    let accounts = list("/v1/accounts")["data"].as_array().unwrap().clone();
    let external = accounts.iter().filter(|it| it["kind"] == "external");
    assert_eq!((external.count(), accounts.len()), (2, 4));
    assert_eq!(list("/v1/transfers")["data"].as_array().unwrap().len(), 2);
    assert_eq!(list("/v1/assets")["assets"][0]["currency_code"], "PTS/0");
    let (status, body) =
        post(&cluster.http, "/v1/assets", "k", r#"{"code":"GEM","scale":3}"#).unwrap();
    assert!(status == 400 && body.contains("0 to 2"), "{body}");

    let endpoint = format!("http://{}", cluster.endpoint);
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let client = Client::connect(&endpoint).await.unwrap();
        let (filter, query) = (ListFilter::accounts(), ListQuery::default());
        assert_eq!(client.list_accounts(&filter, &query).await.unwrap().items.len(), 4);
        for codes in generated_clients_currencies(endpoint).await {
            assert!(
                codes.contains(&"CNY".to_owned()) && codes.contains(&"PTS/0".to_owned()),
                "{codes:?}"
            );
        }
    });
}

/// The currencies that a call without metadata gets: of accounts, holds, transfers, the audit, and a snapshot's holds.
async fn generated_clients_currencies(endpoint: String) -> [Vec<String>; 5] {
    let channel =
        tonic::transport::Endpoint::from_shared(endpoint).unwrap().connect().await.unwrap();
    let mut lists = v1::lists_client::ListsClient::new(channel.clone());
    let mut admin = v1::admin_client::AdminClient::new(channel.clone());
    let mut transfers = v1::transfers_client::TransfersClient::new(channel);
    let code = |money: &Option<v1::Money>| money.clone().unwrap().currency_code;
    let accounts = lists.list_accounts(v1::ListAccountsRequest::default()).await.unwrap();
    assert!(accounts.get_ref().accounts.iter().any(|it| it.kind() == v1::AccountKind::External));
    let holds = lists.list_holds(v1::ListHoldsRequest::default()).await.unwrap();
    let transfers = transfers.list_transfers(v1::ListTransfersRequest::default()).await.unwrap();
    let audit = admin.audit(v1::AuditRequest {}).await.unwrap();
    let mut pieces = admin.read_all(v1::ReadAllRequest::default()).await.unwrap().into_inner();
    let mut all = Vec::new();
    while let Some(piece) = pieces.message().await.unwrap() {
        if let Some(v1::read_all_response::Piece::Holds(page)) = piece.piece {
            all.extend(page.holds.iter().map(|it| code(&it.hold.as_ref().unwrap().amount)));
        }
    }
    [
        accounts.get_ref().accounts.iter().map(|it| code(&it.posted)).collect(),
        holds.get_ref().holds.iter().map(|it| code(&it.amount)).collect(),
        transfers.get_ref().transfers.iter().map(|it| code(&it.legs[0].amount)).collect(),
        audit.get_ref().sums.iter().map(|it| it.currency_code.clone()).collect(),
        all,
    ]
}

#[test]
fn only_the_operator_grants_and_pays_out_and_racing_payouts_stop_at_the_income() {
    let mut keys = Vec::new();
    let cluster = Cluster::builder().shards(2).api_keys().start_after(|cluster| {
        let flags =
            ["--tenant 0 --scope admin --name root", "--tenant 7 --scope tenant --name shop"];
        keys.extend(flags.map(|flags| key(cluster.home.path(), flags)));
    });
    let operator =
        |words: String| cluster.json(&format!("{words} --tenant 7 --api-key {}", keys[0]));
    let (payer, shops) = (id(1, 0), [id(2, 0), id(3, 1)]);
    operator(format!("account open --currency CNY --opening 200.00 --id {payer}"));
    for shop in &shops {
        operator(format!("account open --currency CNY --id {shop}"));
        operator(format!("treasury fee {shop} --ppm 50000"));
        let charge = operator(format!("charge create {shop} 100.00 --currency CNY --shared"));
        let charge = charge["charge"].as_str().unwrap();
        operator(format!("charge pay {charge} {payer} 100.00 --currency CNY"));
        operator(format!("charge settle {charge}"));
    }
    for words in [
        "treasury cap 7 1.00 --currency CNY --overdraft".to_owned(),
        format!("treasury fee {payer} --ppm 0"),
        format!("treasury payout {payer} 0.01 --currency CNY"),
    ] {
        fails(&cluster, &format!("{words} --api-key {}", keys[1]), "PERMISSION_DENIED");
    }

    let paid = tokio::runtime::Runtime::new().unwrap().block_on(async {
        let client = Client::connect(format!("http://{}", cluster.endpoint)).await.unwrap();
        let client = &client.with_api_key(&keys[0]).unwrap().with_timeout(crate::support::PATIENCE);
        let payouts = shops.iter().cycle().take(12).map(|shop| async move {
            let money = Money::minor(300, Currency::CNY).unwrap();
            client.pay_out_income(shop.parse().unwrap(), money, &client::new_key()).await
        });
        futures::future::join_all(payouts).await
    });
    let rejected: Vec<_> = paid.iter().filter_map(|it| it.as_ref().err()?.code()).collect();
    assert_eq!(rejected, ["INCOME_EXCEEDED"; 9]);
    let income = &operator("audit".to_owned())["sums"][0]["income"];
    assert_eq!(
        ["collected", "paid_out", "payable"].map(|it| &income[it]["amount"]),
        [1_000, 900, 100]
    );
}
