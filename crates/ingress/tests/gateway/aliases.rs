//! Aliases over HTTP.

use ledger::directory::{Name, Record};
use ledger::privacy::PrivacyMessage;
use ledger::{AccountId, Command, Key, Message, Request, TenantId};
use serde_json::json;

use crate::support::http::Http;
use crate::support::{Cluster, code, tenants, transfer};

#[tokio::test]
async fn an_alias_works_from_its_creation_to_its_deletion() {
    let mut cluster = Cluster::start().await;
    let (lin, wang) = (cluster.wallet("lin", 1).await, cluster.wallet("wang", 1).await);
    let mut http = Http::connect(&cluster.http).await;
    let alias = json!({ "alias": "acc_till", "account": lin });
    for is_replay in [false, true] {
        let created = http.post("/v1/aliases", "create", &alias).await;
        assert_eq!(
            (created.status, created.header("location")),
            (201, Some("/v1/aliases/acc_till"))
        );
        assert_eq!(created.json()["replayed"], is_replay);
        assert_eq!(http.get("/v1/accounts/acc_till", &[]).await.json()["name"], lin);
    }
    assert_eq!(http.get("/v1/aliases/acc_till", &[]).await.json(), alias);
    let other = json!({ "alias": "acc_till", "account": wang });
    assert_eq!(http.post("/v1/aliases", "other", &other).await.code(), "NAME_TAKEN");
    assert_eq!(http.post("/v1/aliases/acc_till:delete", "delete", &json!({})).await.status, 200);
    assert_eq!(http.get("/v1/aliases/acc_till", &[]).await.code(), "ALIAS_NOT_FOUND");

    assert_eq!(http.post("/v1/aliases", "k", &json!({})).await.places(), ["/alias", "/account"]);
    assert_eq!(http.post("/v1/aliases/till:delete", "k", &json!({})).await.places(), ["id"]);
    assert_eq!(http.get("/v1/aliases/till", &[]).await.places(), ["id"]);
}

#[tokio::test]
async fn an_alias_belongs_to_its_tenant_and_a_read_key_cannot_change_it() {
    let (cluster, [owner, stranger, reader]) = tenants::start(|_| ()).await;
    let mut http = Http::connect(&cluster.http).await;
    let mut post = async |bearer: &str, path: &str, body: serde_json::Value| {
        let headers = [
            ("Authorization", bearer),
            ("Idempotency-Key", path),
            ("Content-Type", "application/json"),
        ];
        http.send("POST", path, &headers, Some(body.to_string().as_bytes())).await
    };
    let opened = post(&owner, "/v1/accounts", json!({ "currency_code": "CNY" })).await.json();
    let alias = json!({ "alias": "acc_till", "account": opened["resource"] });
    assert_eq!(post(&reader, "/v1/aliases", alias.clone()).await.status, 403);
    assert_eq!(post(&owner, "/v1/aliases", alias).await.status, 201);
    assert_eq!(post(&reader, "/v1/aliases/acc_till:delete", json!({})).await.status, 403);
    post(&stranger, "/v1/aliases/acc_till:delete", json!({})).await;
    for (bearer, status) in [(&reader, 200), (&stranger, 404)] {
        assert_eq!(
            http.get("/v1/aliases/acc_till", &[("Authorization", bearer)]).await.status,
            status
        );
    }
}

#[tokio::test]
async fn an_alias_that_is_moved_and_erased_between_two_polls_stops_resolving() {
    let mut cluster = Cluster::start().await;
    let alias = json!({ "alias": "acc_till", "account": cluster.wallet("lin", 1).await });
    let mut http = Http::connect(&cluster.http).await;
    assert_eq!(http.post("/v1/aliases", "create", &alias).await.status, 201);

    let ([books, wang], tenant) = ([0, 1].map(AccountId::from_u128), TenantId(0));
    let put = |record| Command::Direct { books, name: Name::Alias(tenant, "till".into()), record };
    let message = Some((1, Message::Privacy(Box::new(PrivacyMessage::Erased(wang)))));
    let erase = Command::Deliver { books, from: 0, acked: 0, message };
    let requests = [(1, put(Record::Gone)), (2, put(Record::Alias(wang))), (3, erase)];
    cluster.shared.direct(&requests.map(|(key, command)| Request {
        key: Key::from_u128(key),
        tenant,
        command,
    }));
    let gone = async {
        while http.get("/v1/aliases/acc_till", &[]).await.status != 404 {
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(std::time::Duration::from_secs(60), gone).await.unwrap();
}

#[tokio::test]
async fn the_same_request_pays_once_after_its_payers_alias_has_moved() {
    let mut cluster = Cluster::start().await;
    let (old, new) = (cluster.wallet("old", 1_000).await, cluster.wallet("new", 1_000).await);
    let shop = cluster.wallet("shop", 0).await;
    let mut http = Http::connect(&cluster.http).await;
    let to = |account: &str| json!({ "alias": "acc_payer", "account": account });
    let mut pay = async |key: &str, payer: &str, amount| {
        let paid = cluster.client.transfer(transfer(key, payer, &shop, amount)).await;
        paid.map(|it| it.into_inner().replayed).map_err(|status| code(&status))
    };
    assert_eq!(http.post("/v1/aliases", "first", &to(&old)).await.status, 201);
    assert_eq!(pay("paid", "acc_payer", 100).await, Ok(false));
    assert_eq!(pay("rejected", "acc_payer", 950).await, Err("INSUFFICIENT"));
    assert_eq!(pay("both", &old, 1).await, Ok(false));
    assert_eq!(http.post("/v1/aliases/acc_payer:delete", "delete", &json!({})).await.status, 200);
    assert_eq!(http.post("/v1/aliases", "second", &to(&new)).await.status, 201);

    assert_eq!(pay("paid", "acc_payer", 100).await, Ok(true));
    assert_eq!(pay("paid", "acc_payer", 101).await, Err("KEY_REUSED"));
    assert_eq!(pay("rejected", "acc_payer", 950).await, Err("INSUFFICIENT"));
    // An id names its own payer, whose outcome the alias then gets too.
    assert_eq!(pay("both", &new, 2).await, Ok(false));
    assert_eq!(pay("both", "acc_payer", 2).await, Ok(true));
    assert_eq!(pay("later", "acc_payer", 10).await, Ok(false));
    assert_eq!(pay("later", "acc_payer", 10).await, Ok(true));
    // This is what a gateway sends that has not seen the move.
    assert_eq!(pay("later", &old, 10).await, Err("KEY_REUSED"));

    assert_eq!([&old, &new, &shop].map(|it| cluster.balance(it)), [899, 988, 113]);
    assert_eq!(http.get("/v1/aliases", &[]).await.json()["data"], json!([to(&new)]));
}

#[tokio::test]
async fn the_sdk_pays_once_from_an_alias_that_it_has_looked_up() {
    let mut cluster = Cluster::start().await;
    let payers = [cluster.wallet("old", 100).await, cluster.wallet("new", 100).await];
    let wang = cluster.wallet("wang", 0).await;
    let payee = wire::convert::account_id("name", &wang).unwrap();
    let price = client::Money::minor(8, client::Currency::CNY).unwrap();
    let mut http = Http::connect(&cluster.http).await;
    for (payer, is_replay) in payers.iter().zip([false, true]) {
        let alias = json!({ "alias": "acc_lin", "account": payer });
        assert_eq!(http.post("/v1/aliases", payer, &alias).await.status, 201);
        let sdk = client::Client::connect(format!("http://{}", cluster.address)).await.unwrap();
        let lin = sdk.alias("acc_lin").await.unwrap();
        let invoice = client::Request::transfer(lin, payee, price).with_key("invoice");
        assert_eq!(sdk.send(&invoice).await.unwrap().replayed, is_replay);
        let refused = sdk.session().send(std::slice::from_ref(&invoice)).await.unwrap_err();
        assert_eq!(refused.code(), Some("INVALID_FIELD"));
        let key = format!("delete-{payer}");
        assert_eq!(http.post("/v1/aliases/acc_lin:delete", &key, &json!({})).await.status, 200);
    }
    assert_eq!(cluster.balance(&wang), 8);
}

#[tokio::test]
async fn a_batch_pays_once_from_more_moved_aliases_than_one_call_can_name() {
    let mut cluster = Cluster::start().await;
    let (old, new) = (cluster.wallet("old", 100).await, cluster.wallet("new", 100).await);
    let id = |name: &str| wire::convert::account_id("name", name).unwrap();
    let price = client::Money::minor(1, client::Currency::CNY).unwrap();
    let sdk = client::Client::connect(format!("http://{}", cluster.address)).await.unwrap();
    let (payer, mut pairs, mut batch) = (id(&cluster.wallet("firm", 100).await), vec![], vec![]);
    for number in 0..wire::convert::HEADER_ALIASES_MAX {
        let payee = id(&cluster.wallet(&format!("payee-{number}"), 0).await);
        pairs.push((format!("acc_payee-{number}"), payee));
        batch.push(client::Request::transfer(payer, payee, price));
    }
    let invoice =
        |from: &str| client::Request::transfer(id(from), payer, price).with_key("invoice");
    sdk.send(&invoice(&old)).await.unwrap();
    let mut http = Http::connect(&cluster.http).await;
    let to = |account: &str| json!({ "alias": "acc_lin", "account": account });
    assert_eq!(http.post("/v1/aliases", "first", &to(&old)).await.status, 201);
    assert_eq!(http.post("/v1/aliases/acc_lin:delete", "delete", &json!({})).await.status, 200);
    assert_eq!(http.post("/v1/aliases", "second", &to(&new)).await.status, 201);

    // The moved alias comes after as many others as a call can name.
    pairs.push(("acc_lin".to_owned(), id(&new)));
    batch.push(invoice(&new));
    let sdk = sdk.with_aliases(pairs.iter().map(|(alias, id)| (alias.as_str(), *id)));
    let replays = sdk.send_batch(&batch).await.into_iter().map(|it| it.unwrap().replayed);
    assert_eq!(replays.enumerate().filter(|(_, it)| *it).collect::<Vec<_>>(), [(64, true)]);
    let refused = sdk.session().send(&[invoice(&new)]).await.unwrap_err();
    assert_eq!(refused.code(), Some("INVALID_FIELD"));
    assert_eq!(cluster.balance(&new), 100);
}
