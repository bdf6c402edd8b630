//! The console's files, and who may call the routes that it needs.

use serde_json::{Value, json};

use crate::support::http::Http;
use crate::support::{Cluster, tenants, transfer};

/// The operator's routes, with a body where they are a POST.
fn operator_routes() -> [(&'static str, Option<Value>); 13] {
    [
        ("/v1/cluster", None),
        ("/v1/cluster:transfer-leader", Some(json!({ "shard": 0, "node_id": 1 }))),
        ("/v1/cluster:drain", Some(json!({ "node_id": 1 }))),
        ("/v1/cluster:undrain", Some(json!({ "node_id": 1 }))),
        ("/v1/audit:run", Some(json!({}))),
        ("/v1/directory", None),
        ("/v1/api-keys", Some(json!({ "api_key": { "name": "mine", "scope": "admin" } }))),
        ("/v1/api-keys/tenant-2:revoke", Some(json!({}))),
        ("/v1/faults", None),
        ("/v1/faults:set-node", Some(json!({ "node_id": 1, "condition": "stopped" }))),
        ("/v1/faults:start-rush", Some(json!({ "requests_per_second": 100, "duration_ms": 1000 }))),
        ("/v1/faults:stop-rush", Some(json!({}))),
        ("/v1/faults:start-scaling", Some(json!({ "groups": 1 }))),
    ]
}

async fn code(http: &mut Http, (path, body): &(&str, Option<Value>), bearer: &str) -> String {
    let headers =
        [("Authorization", bearer), ("Idempotency-Key", "k"), ("Content-Type", "application/json")];
    let body = body.as_ref().map(Value::to_string);
    let method = if body.is_some() { "POST" } else { "GET" };
    http.send(method, path, &headers, body.as_deref().map(str::as_bytes)).await.code()
}

#[tokio::test]
async fn the_files_need_no_key_and_carry_a_policy_and_a_tag() {
    let (cluster, _) = tenants::start(|_| ()).await;
    let mut http = Http::connect(&cluster.http).await;
    for (path, media_type) in [
        ("/", "text/html"),
        ("/console/console.js", "text/javascript"),
        ("/console/console.css", "text/css"),
        ("/console/icon.svg", "image/svg+xml"),
    ] {
        let file = http.get(path, &[]).await;
        assert_eq!(file.status, 200, "{path}");
        assert!(file.header("content-type").unwrap().starts_with(media_type), "{path}");
        let policy = file.header("content-security-policy").unwrap();
        assert!(policy.starts_with("default-src 'none'") && !policy.contains("unsafe"), "{policy}");
        for (tag, status) in [(file.header("etag").unwrap(), 304), ("\"older\"", 200)] {
            let again = http.send("HEAD", path, &[("If-None-Match", tag)], None).await;
            assert_eq!(again.status, status, "{path}");
        }
    }
    assert_eq!(http.get("/console/other.js", &[]).await.code(), "ROUTE_NOT_FOUND");
}

#[tokio::test]
async fn a_tenant_is_refused_at_every_operator_route() {
    let (cluster, [tenant, _, reader]) = tenants::start(|_| ()).await;
    let unknown = format!("Bearer pk_{:064}", 0);
    for route in &operator_routes() {
        for (bearer, refusal) in [
            (&tenant, "PERMISSION_DENIED"),
            (&reader, "PERMISSION_DENIED"),
            (&unknown, "UNAUTHENTICATED"),
        ] {
            let mut http = Http::connect(&cluster.http).await;
            assert_eq!(code(&mut http, route, bearer).await, refusal, "{}", route.0);
        }
    }
}

#[tokio::test]
async fn faults_are_refused_outside_the_demo() {
    let cluster = Cluster::start().await;
    let mut http = Http::connect(&cluster.http).await;
    for route in operator_routes().iter().filter(|(path, _)| path.starts_with("/v1/faults")) {
        assert_eq!(code(&mut http, route, "none").await, "DEMO_ONLY", "{}", route.0);
    }
    let caller = http.get("/v1/caller", &[]).await.json();
    assert_eq!(
        caller,
        json!({ "tenant": 0, "scope": "admin", "key_name": "", "is_demo": false, "day_offset": "+08:00" })
    );
}

#[tokio::test]
async fn a_caller_learns_its_tenant_and_scope() {
    let (cluster, [_, second, reader]) = tenants::start(|_| ()).await;
    let mut http = Http::connect(&cluster.http).await;
    for (bearer, tenant, scope) in [(second, 2, "tenant"), (reader, 1, "read")] {
        let name = format!("{scope}-{tenant}");
        assert_eq!(
            http.get("/v1/caller", &[("Authorization", &bearer)]).await.json(),
            json!({ "tenant": tenant, "scope": scope, "key_name": name, "is_demo": false, "day_offset": "+08:00" })
        );
    }
}

#[tokio::test]
async fn the_status_counts_writes_and_a_change_names_a_known_shard_and_node() {
    let mut cluster = Cluster::start().await;
    let (payer, payee) = (cluster.wallet("a", 1).await, cluster.wallet("b", 0).await);
    cluster.client.transfer(transfer("t", &payer, &payee, 2)).await.unwrap_err();
    let mut http = Http::connect(&cluster.http).await;
    let traffic = http.get("/v1/cluster", &[]).await.json()["traffic"].take();
    assert_eq!((&traffic["posted"], &traffic["rejected"]), (&json!(2), &json!(1)));
    for (path, body, place) in [
        ("/v1/cluster:transfer-leader", json!({ "shard": 9999, "node_id": 1 }), "/shard"),
        ("/v1/cluster:transfer-leader", json!({ "shard": 0, "node_id": 99 }), "/node_id"),
        ("/v1/cluster:drain", json!({ "node_id": 99 }), "/node_id"),
    ] {
        let places = http.post(path, "k", &body).await.places();
        assert!(places.len() == 1 && places[0].ends_with(place), "{path}: {places:?}");
    }
}
