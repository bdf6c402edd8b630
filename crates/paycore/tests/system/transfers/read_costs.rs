//! What filters, summaries and lists cost, in pages and in calls to the nodes.

use client::AccountId;
use serde_json::Value;

use super::{Tenant, account, pay};
use crate::support::{Cluster, get};

const TRANSFERS: u64 = 3_000;

/// Checks the reads of new accounts of tenant 0, on a cluster of two shards.
pub(super) fn check(cluster: &Cluster) {
    let accounts @ [payer, near, far] = [account(0, 11), account(0, 12), account(1, 13)];
    let tenant = Tenant::new(cluster, 0, &accounts);
    tenant.post_all((0..TRANSFERS).map(|_| pay(payer, near)));

    let (postings, pages) = walk(cluster, payer, "kind=opening&limit=50");
    assert!(postings.len() == 1 && pages <= 3, "{postings:?} in {pages} pages");
    let all = walk(cluster, payer, "limit=1000").0;
    assert_eq!(walk(cluster, payer, "kind=transfer&limit=700").0, all[..all.len() - 1]);

    let period = "since=2020-01-01T00:00:00Z&until=2100-01-01T00:00:00Z";
    let (summary, calls) = counted(cluster, &format!("/v1/accounts/{payer}/summary?{period}"));
    let transfers = &summary["lines"][1];
    assert_eq!(transfers["amount"]["amount"], 5 * TRANSFERS, "{summary}");
    assert_eq!(summary["closing"], all[0]["balance"]);
    let (_, when_idle) = counted(cluster, &format!("/v1/accounts/{far}/summary?{period}"));
    assert!(calls <= when_idle, "{calls} calls, and {when_idle} for an idle account");

    for _ in 0..4 {
        tenant.post_all((0..8).flat_map(|_| [pay(payer, far), pay(far, payer)]));
    }
    for (list, rows, calls_max) in [("transfers", 50, 3.0), ("accounts", 3, 1.0)] {
        let (page, calls) = counted(cluster, &format!("/v1/{list}?limit={rows}"));
        assert_eq!(page["data"].as_array().unwrap().len(), rows, "{list}");
        assert!(calls <= calls_max, "{list}: {calls} calls");
    }
}

fn read(cluster: &Cluster, path: &str) -> Value {
    let (status, body) = get(&cluster.http, path).unwrap();
    assert_eq!(status, 200, "{path}: {body}");
    serde_json::from_str(&body).unwrap()
}

/// An account's postings under a query, and the number of their pages.
fn walk(cluster: &Cluster, account: AccountId, query: &str) -> (Vec<Value>, usize) {
    let (mut postings, mut pages, mut cursor) = (Vec::new(), 0, String::new());
    loop {
        let page = read(cluster, &format!("/v1/accounts/{account}/postings?{query}{cursor}"));
        postings.extend_from_slice(page["data"].as_array().unwrap());
        pages += 1;
        let Some(next) = page["next_cursor"].as_str() else { return (postings, pages) };
        cursor = format!("&cursor={next}");
    }
}

/// A response, and its calls to the nodes. The gateway also reads the directory now and then, so this is the least of several tries.
#[allow(clippy::float_arithmetic, reason = "counters are whole numbers")]
fn counted(cluster: &Cluster, path: &str) -> (Value, f64) {
    let calls = || cluster.metric("gateway", "paycore_gateway_read_calls_total")[0];
    let tries = (0..5).map(|_| {
        let before = calls();
        (read(cluster, path), calls() - before)
    });
    tries.min_by(|(_, one), (_, other)| one.total_cmp(other)).unwrap()
}
