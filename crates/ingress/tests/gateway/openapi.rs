//! What code generators need of `/openapi.json`. The system tests also run third-party tools on it.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::support::http::Http;
use crate::support::tenants;

/// Follows a `$ref`, if the value is one.
pub(crate) fn resolve<'a>(api: &'a Value, value: &'a Value) -> &'a Value {
    value["$ref"].as_str().map_or(value, |target| api.pointer(&target[1..]).unwrap())
}

fn operations(paths: &Value) -> impl Iterator<Item = (&String, &String, &Value)> {
    paths.as_object().unwrap().iter().flat_map(|(path, item)| {
        item.as_object().unwrap().iter().map(move |(method, operation)| (path, method, operation))
    })
}

#[tokio::test]
async fn the_document_is_small_and_has_unique_ids_and_no_dangling_reference() {
    let (cluster, _) = tenants::start(|_| ()).await;
    let answer = Http::connect(&cluster.http).await.get("/openapi.json", &[]).await;
    assert!(answer.body.len() < 1_000_000, "{} bytes", answer.body.len());
    let api = answer.json();
    let mut ids = BTreeSet::new();
    for (path, _, operation) in operations(&api["paths"]).chain(operations(&api["webhooks"])) {
        let id = operation["operationId"].as_str().unwrap();
        assert!(ids.insert(id), "{path} repeats the id {id}; set `operation_id` on its handler");
    }
    for rest in api.to_string().split("\"$ref\":\"#").skip(1) {
        let (pointer, _) = rest.split_once('"').unwrap();
        assert!(api.pointer(pointer).is_some(), "{pointer} is missing");
    }
}

#[tokio::test]
async fn every_operation_declares_and_demands_an_api_key() {
    let (cluster, _) = tenants::start(|_| ()).await;
    let mut http = Http::connect(&cluster.http).await;
    let api = http.get("/openapi.json", &[]).await.json();
    assert_eq!(api["security"][0], json!({ "ApiKey": [] }));
    assert_eq!(api["components"]["securitySchemes"]["ApiKey"]["scheme"], "bearer");
    for (path, method, operation) in operations(&api["paths"]) {
        let target = path.replace(['{', '}'], "");
        let answer = http.send(&method.to_uppercase(), &target, &[], None).await;
        assert_eq!(answer.status, 401, "{path}");
        for (status, code) in
            [("401", "UNAUTHENTICATED"), ("403", "PERMISSION_DENIED"), ("429", "RATE_LIMITED")]
        {
            assert_eq!(resolve(&api, &operation["responses"][status])["description"], code);
        }
    }
}
