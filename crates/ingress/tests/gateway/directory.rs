//! The directory through the gateway's APIs: tenants, keys, aliases and tables.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use crate::support::http::Http;
use crate::support::{Cluster, code, transfer};
use access::keyring::{KeyEntry, Scope};
use access::{ApiKey, Keyring, MacKey};
use ledger::TenantId;
use tokio::sync::watch;
use tonic::metadata::MetadataValue;
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Status};
use wire::proto::v1;
use wire::proto::v1::directory_client::DirectoryClient;

/// A timeout that is generous enough for a busy machine.
const PATIENCE: Duration = Duration::from_secs(30);

/// A gateway that requires API keys, and the operator's key.
struct Guarded {
    cluster: Cluster,
    root: String,
    _source: watch::Sender<Arc<Keyring>>,
}

impl Guarded {
    async fn start() -> Self {
        let secret = MacKey::random().unwrap();
        let root = ApiKey::random().unwrap();
        let entry = KeyEntry {
            name: "root".to_owned(),
            tenant: TenantId(0),
            scopes: [Scope::Admin].into_iter().collect(),
            mac: root.mac(&secret),
            expires: None,
        };
        let keyring = Keyring::new(secret, vec![entry], BTreeMap::new()).unwrap();
        let (source, keys) = watch::channel(Arc::new(keyring));
        let cluster = Cluster::start_with_keys(keys).await;
        Self { cluster, root: root.reveal(), _source: source }
    }

    fn directory(&self) -> DirectoryClient<Channel> {
        directory(&self.cluster)
    }

    fn asked<T>(&self, message: T) -> Request<T> {
        with_key(&self.root, message)
    }

    async fn made(&self, name: &str, tenant: u32, scope: v1::ApiKeyScope) -> String {
        let name = name.to_owned();
        let wanted = v1::ApiKey { name, tenant, scope: scope.into(), expire_time: None };
        let request = v1::CreateApiKeyRequest { api_key: Some(wanted) };
        let made = self.directory().create_api_key(self.asked(request)).await.unwrap();
        made.into_inner().secret
    }
}

fn directory(cluster: &Cluster) -> DirectoryClient<Channel> {
    let endpoint = Endpoint::from_shared(format!("http://{}", cluster.address)).unwrap();
    DirectoryClient::new(endpoint.connect_lazy())
}

fn with_key<T>(key: &str, message: T) -> Request<T> {
    let mut request = Request::new(message);
    let bearer = MetadataValue::try_from(format!("Bearer {key}")).unwrap();
    request.metadata_mut().insert("authorization", bearer);
    request
}

fn for_tenant<T>(mut request: Request<T>, tenant: u32) -> Request<T> {
    request.metadata_mut().insert("paycore-tenant", MetadataValue::from(tenant));
    request
}

fn refused<T: std::fmt::Debug>(answer: Result<T, Status>) -> &'static str {
    code(&answer.unwrap_err())
}

fn alias(key: &str, alias: &str, account: &str) -> v1::PutAliasRequest {
    let alias = v1::Alias { alias: alias.to_owned(), account: account.to_owned() };
    v1::PutAliasRequest { idempotency_key: key.to_owned(), alias: Some(alias) }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_opens_apis_from_when_it_is_made_until_it_is_revoked() {
    let guarded = Guarded::start().await;
    let shop = guarded.made("shop", 7, v1::ApiKeyScope::Tenant).await;
    let mut payments = guarded.cluster.client.clone();
    let open = |key: &str| v1::OpenAccountRequest {
        idempotency_key: key.to_owned(),
        currency_code: "CNY".into(),
        ..Default::default()
    };
    payments.open_account(with_key(&shop, open("one"))).await.unwrap();

    let again = v1::ApiKey { name: "shop".into(), tenant: 7, scope: 2, expire_time: None };
    let again = v1::CreateApiKeyRequest { api_key: Some(again) };
    let taken = guarded.directory().create_api_key(guarded.asked(again)).await;
    assert_eq!(refused(taken), "NAME_TAKEN");

    let revoke = v1::RevokeApiKeyRequest {
        idempotency_key: "r1".into(),
        name: "shop".into(),
        credentials: v1::CredentialAction::Keep.into(),
    };
    let revoked = guarded.directory().revoke_api_key(guarded.asked(revoke.clone())).await.unwrap();
    assert!(!revoked.into_inner().replayed);
    let again = guarded.directory().revoke_api_key(guarded.asked(revoke)).await.unwrap();
    assert!(again.into_inner().replayed, "the same key, the same answer");
    // The revocation is committed, but the keyring may be updated a moment later.
    let mut payments = guarded.cluster.client.clone();
    let refused_at_last = async {
        while payments.open_account(with_key(&shop, open("two"))).await.is_ok() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(PATIENCE, refused_at_last).await.unwrap();
    let nobody = payments.open_account(with_key(&shop, open("three"))).await;
    assert_eq!(refused(nobody), "UNAUTHENTICATED");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_directory_is_the_operators_but_for_a_tenants_own_aliases() {
    let guarded = Guarded::start().await;
    let shop = guarded.made("shop", 7, v1::ApiKeyScope::Tenant).await;
    let clerk = guarded.made("clerk", 7, v1::ApiKeyScope::Read).await;
    let mut directory = guarded.directory();
    let denied = "PERMISSION_DENIED";
    let show = || with_key(&shop, v1::GetDirectoryRequest {});
    assert_eq!(refused(directory.get_directory(show()).await), denied);
    let tenant = Some(v1::Tenant { tenant: 7, ..Default::default() });
    let put = v1::PutTenantRequest { idempotency_key: "t".into(), tenant, clear_rate: false };
    assert_eq!(refused(directory.put_tenant(with_key(&shop, put)).await), denied);
    let key = v1::CreateApiKeyRequest::default();
    assert_eq!(refused(directory.create_api_key(with_key(&shop, key)).await), denied);
    let revoke = v1::RevokeApiKeyRequest {
        idempotency_key: "r".into(),
        name: "clerk".into(),
        ..Default::default()
    };
    assert_eq!(refused(directory.revoke_api_key(with_key(&shop, revoke)).await), denied);
    let table = v1::PublishTableRequest { idempotency_key: "p".into(), ..Default::default() };
    assert_eq!(refused(directory.publish_table(with_key(&shop, table)).await), denied);
    let table = v1::WithdrawTableRequest { idempotency_key: "w".into(), ..Default::default() };
    assert_eq!(refused(directory.withdraw_table(with_key(&shop, table)).await), denied);
    let cards = v1::GetTableRequest { name: "cards".into(), at_time: None };
    assert!(directory.get_table(with_key(&shop, cards)).await.unwrap().into_inner().is_built_in);
    let table = v1::GetTableRequest::default();
    assert_eq!(refused(directory.get_table(with_key(&shop, table)).await), denied);
    let (bearer, mut http) = (format!("Bearer {shop}"), Http::connect(&guarded.cluster.http).await);
    let table = http.get("/v1/tables/fees", &[("Authorization", bearer.as_str())]).await;
    assert_eq!(table.code(), denied);
    let level = v1::RaiseLevelRequest { idempotency_key: "l".into(), level: 2, accept: Vec::new() };
    assert_eq!(refused(directory.raise_level(with_key(&shop, level)).await), denied);

    let account = format!("acc_{:032x}", 1);
    let named = alias("a", "acc_till", &account);
    assert_eq!(refused(directory.put_alias(with_key(&clerk, named.clone())).await), denied);
    assert_eq!(
        refused(directory.put_alias(for_tenant(with_key(&shop, named.clone()), 8)).await),
        denied
    );
    directory.put_alias(with_key(&shop, named)).await.unwrap();
    let asked = || v1::GetAliasRequest { alias: "acc_till".into() };
    let found = directory.get_alias(with_key(&clerk, asked())).await.unwrap().into_inner();
    assert_eq!(found.account, format!("accounts/{account}"));
    let other = guarded.made("other", 8, v1::ApiKeyScope::Tenant).await;
    let not_his = directory.get_alias(with_key(&other, asked())).await;
    assert_eq!(refused(not_his), "ALIAS_NOT_FOUND", "another tenant's alias is not visible");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_alias_stands_for_its_account_at_both_apis() {
    let mut cluster = Cluster::start().await;
    let lin = cluster.wallet("lin", 1_000).await;
    let wang = cluster.wallet("wang", 0).await;
    let mut directory = directory(&cluster);
    directory.put_alias(alias("a1", "acc_lin", &lin)).await.unwrap();
    directory.put_alias(alias("a2", "accounts/acc_wang", &wang)).await.unwrap();
    assert_eq!(refused(directory.put_alias(alias("a3", "acc_lin", &wang)).await), "NAME_TAKEN");
    let hidden = alias("a4", &format!("acc_{:032x}", 7), &wang);
    assert_eq!(refused(directory.put_alias(hidden).await), "INVALID_FIELD", "it would hide an id");

    cluster.client.transfer(transfer("t1", "acc_lin", "accounts/acc_wang", 300)).await.unwrap();
    let to_nobody = cluster.client.transfer(transfer("t2", "acc_lin", "acc_nobody", 1)).await;
    assert_eq!(refused(to_nobody), "ALIAS_NOT_FOUND");
    let asked = v1::GetAccountRequest { name: "acc_wang".into(), stale_ok: false };
    let account = cluster.client.get_account(asked).await.unwrap().into_inner();
    assert_eq!((account.name, account.posted.unwrap().units_minor), (wang.clone(), 300));
    let page = v1::ListPostingsRequest { parent: "acc_lin".into(), ..Default::default() };
    let postings = cluster.client.list_postings(page).await.unwrap().into_inner().postings;
    assert_eq!(postings.len(), 2);

    let mut http = Http::connect(&cluster.http).await;
    let account = http.get("/v1/accounts/acc_wang", &[]).await;
    assert_eq!((account.status, account.text().contains(&wang[9..])), (200, true), "{account:?}");
    let unknown = http.get("/v1/accounts/acc_nobody", &[]).await;
    assert_eq!((unknown.status, unknown.code().as_str()), (404, "ALIAS_NOT_FOUND"));

    let drop = v1::DeleteAliasRequest { idempotency_key: "d".into(), alias: "acc_lin".into() };
    directory.delete_alias(drop).await.unwrap();
    let gone = cluster.client.transfer(transfer("t3", "acc_lin", &wang, 1)).await;
    assert_eq!(refused(gone), "ALIAS_NOT_FOUND");
    assert_eq!(cluster.balance(&wang), 300);
}

#[tokio::test(flavor = "multi_thread")]
async fn tables_are_published_ahead_and_shown_by_their_time() {
    let cluster = Cluster::start().await;
    let mut directory = directory(&cluster);
    let now = SystemTime::now();
    let at = |hours: u64| {
        let at = now + Duration::from_secs(hours * 3_600 + 60);
        let since = at.duration_since(SystemTime::UNIX_EPOCH).unwrap();
        prost_types::Timestamp { seconds: i64::try_from(since.as_secs()).unwrap(), nanos: 0 }
    };
    let table = |hours, content: &str| v1::Table {
        name: "fees".into(),
        effective_time: Some(at(hours)),
        content: content.into(),
        ..Default::default()
    };
    let publish = |key: &str, table| v1::PublishTableRequest {
        idempotency_key: key.to_owned(),
        table: Some(table),
        previous_version: None,
    };
    directory.publish_table(publish("p1", table(1, "{\"rate\": 1}"))).await.unwrap();
    directory.publish_table(publish("p2", table(3, "{\"rate\": 2}"))).await.unwrap();
    let soon = directory.publish_table(publish("p3", table(0, "{}"))).await;
    assert_eq!(refused(soon), "TABLE_TOO_SOON");
    let other = directory.publish_table(publish("p4", table(3, "{}"))).await;
    assert_eq!(refused(other), "NAME_TAKEN", "a published table is immutable");
    let no_json = directory.publish_table(publish("p5", table(5, "rate = 1"))).await;
    assert_eq!(refused(no_json), "INVALID_FIELD");

    let outdated =
        v1::PublishTableRequest { previous_version: Some(0), ..publish("p6", table(5, "{}")) };
    assert_eq!(refused(directory.publish_table(outdated).await), "TABLE_CHANGED");

    let get = |at_time| v1::GetTableRequest { name: "fees".into(), at_time };
    assert_eq!(refused(directory.get_table(get(None)).await), "TABLE_NOT_FOUND");
    for (hours, content) in [(1, "{\"rate\": 1}"), (2, "{\"rate\": 1}"), (3, "{\"rate\": 2}")] {
        let found = directory.get_table(get(Some(at(hours)))).await.unwrap().into_inner();
        assert_eq!(found.content, content, "in {hours} hours");
    }
    let withdraw = v1::WithdrawTableRequest {
        idempotency_key: "w".into(),
        name: "fees".into(),
        effective_time: Some(at(3)),
    };
    directory.withdraw_table(withdraw).await.unwrap();
    let found = directory.get_table(get(Some(at(9)))).await.unwrap().into_inner();
    assert_eq!(found.content, "{\"rate\": 1}");
    let level = v1::RaiseLevelRequest {
        idempotency_key: "l".into(),
        level: ledger::LEVEL_MAX + 1,
        accept: Vec::new(),
    };
    assert_eq!(
        refused(directory.raise_level(level).await),
        "LEVEL_NOT_READY",
        "no node has reported"
    );

    let all = directory.get_directory(v1::GetDirectoryRequest {}).await.unwrap().into_inner();
    assert_eq!((all.level, all.tables.len(), all.aliases), (ledger::LEVEL_MAX, 1, 0));

    // Built-in values apply, by date, where no table is published or a table omits them.
    let content = r#"{"order_max_minor": 7}"#;
    let cards = v1::Table { name: "cards".into(), ..table(1, content) };
    directory.publish_table(publish("p6", cards)).await.unwrap();
    let resetting = v1::Table { name: "cards".into(), ..table(2, "{}") };
    let resetting = directory.publish_table(publish("p7", resetting)).await.unwrap_err();
    assert!(resetting.message().contains("`order_max_minor` from 7 to 5000000"), "{resetting}");
    let mut http = Http::connect(&cluster.http).await;
    for (when, is_built_in, order_max, free) in [
        ("2018-03-01T00:00:00Z".to_owned(), true, 5_000_000, 500_000),
        (at(0).to_string(), true, 5_000_000, 0),
        (at(1).to_string(), false, 7, 0),
    ] {
        let asked = v1::GetTableRequest { name: "cards".into(), at_time: when.parse().ok() };
        let found = directory.get_table(asked).await.unwrap().into_inner();
        assert_eq!((found.is_built_in, found.content != content), (is_built_in, is_built_in));
        let applied: serde_json::Value = serde_json::from_str(&found.applied_content).unwrap();
        assert_eq!(applied["order_max_minor"], order_max, "{when}");
        assert_eq!(applied["repayment"]["month_free_minor"], free, "{when}");
        let shown = http.get(&format!("/v1/tables/cards?at={when}"), &[]).await.json();
        assert_eq!(shown["is_built_in"], is_built_in, "{shown}");
        assert_eq!(shown["applied_content"], found.applied_content);
    }
    assert_eq!(http.get("/v1/tables/fees", &[]).await.code(), "TABLE_NOT_FOUND");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tenants_rate_holds_as_soon_as_it_is_put() {
    let guarded = Guarded::start().await;
    let shop = guarded.made("shop", 7, v1::ApiKeyScope::Tenant).await;
    let rate = Some(v1::RequestRate { requests_per_second: 1, burst: 2 });
    let tenant = v1::Tenant { tenant: 7, label: "shop".into(), rate };
    let put = v1::PutTenantRequest {
        idempotency_key: "t".into(),
        tenant: Some(tenant),
        clear_rate: false,
    };
    guarded.directory().put_tenant(guarded.asked(put)).await.unwrap();
    let mut payments = guarded.cluster.client.clone();
    let mut limited = false;
    for number in 0..1_000 {
        let open = v1::OpenAccountRequest {
            idempotency_key: format!("k{number}"),
            currency_code: "CNY".into(),
            ..Default::default()
        };
        if let Err(status) = payments.open_account(with_key(&shop, open)).await {
            assert_eq!(code(&status), "RATE_LIMITED");
            limited = true;
            break;
        }
    }
    assert!(limited);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_without_keys_makes_none() {
    let cluster = Cluster::start().await;
    let wanted = v1::ApiKey { name: "shop".into(), tenant: 7, scope: 2, expire_time: None };
    let request = v1::CreateApiKeyRequest { api_key: Some(wanted) };
    assert_eq!(refused(directory(&cluster).create_api_key(request).await), "KEYS_ABSENT");
}
