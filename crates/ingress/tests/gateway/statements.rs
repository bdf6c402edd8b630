//! Batch statement reads in both APIs, with their limits and paging, and statement filters.

use std::sync::atomic::Ordering;

use crate::support::http::Http;
use crate::support::{Cluster, code, transfer, wanted, yuan};
use ledger::feature::{LEVEL_5, LEVEL_6};
use serde_json::json;
use wire::proto::v1;

fn many(parents: Vec<String>, page_size: i32) -> v1::BatchListPostingsRequest {
    v1::BatchListPostingsRequest { parents, page_size, stale_ok: false }
}

#[tokio::test]
async fn accounts_share_an_answer_and_each_statement_goes_on_alone() {
    let mut cluster = Cluster::start().await;
    let lin = cluster.wallet("open lin", 1_000).await;
    let wang = cluster.wallet("open wang", 0).await;
    for n in 1..=20 {
        cluster.client.transfer(transfer(&format!("t{n}"), &lin, &wang, n)).await.unwrap();
    }
    let mut parents = vec![wang.clone(); 998];
    parents.extend(["acc_nobody".to_owned(), format!("acc_{:032x}", 1)]);
    let answer = cluster.client.batch_list_postings(many(parents, 1_000)).await.unwrap();
    let pages: Vec<_> = answer.into_inner().statements.into_iter().map(|one| one.page).collect();
    assert_eq!(pages[998..], [None, None]);
    assert!(pages[..998].iter().all(|page| page.as_ref().unwrap().postings.len() == 16));

    let first = pages[0].clone().unwrap();
    let page_token = first.next_page_token;
    let rest = v1::ListPostingsRequest { parent: wang.clone(), page_token, ..Default::default() };
    let rest = cluster.client.list_postings(rest).await.unwrap().into_inner();
    let postings = first.postings.into_iter().chain(rest.postings);
    assert!(postings.map(|posting| posting.amount.unwrap().units_minor).eq((1..=20).rev()));

    let mut http = Http::connect(&cluster.http).await;
    let alone = http.get(&format!("/v1/{wang}/postings?limit=3"), &[]).await.json();
    let body = json!({ "parents": ["acc_nobody", wang], "limit": 3 });
    let both = http.post("/v1/postings:batch-list", "", &body).await.json();
    assert_eq!(both, json!({ "data": [{ "page": null }, { "page": alone }] }));
}

#[tokio::test]
async fn too_few_too_many_and_what_is_no_account_are_refused() {
    let mut cluster = Cluster::start().await;
    let mut http = Http::connect(&cluster.http).await;
    let id = format!("acc_{:032x}", 1);
    for (parents, field) in [
        (Vec::new(), "parents: "),
        (vec![id.clone(); 1_001], "parents: "),
        (vec![id.clone(), "hold_1".to_owned()], "parents[1]: "),
    ] {
        let answer = http.post("/v1/postings:batch-list", "", &json!({ "parents": parents })).await;
        assert_eq!((answer.status, answer.code().as_str()), (400, "INVALID_FIELD"));
        let refused = cluster.client.batch_list_postings(many(parents, 0)).await.unwrap_err();
        assert_eq!(code(&refused), "INVALID_FIELD");
        assert!(refused.message().contains(field), "{refused:?}");
    }
    let refused = cluster.client.batch_list_postings(many(vec![id], -1)).await.unwrap_err();
    assert_eq!(code(&refused), "INVALID_FIELD");
}

/// Repays a card with 600, and returns the repayment's name.
async fn repay(cluster: &mut Cluster, payer: &str) -> String {
    let repayment = v1::CreateRepaymentRequest {
        idempotency_key: "repay".to_owned(),
        payer_account: payer.to_owned(),
        card: "sim/tok_lin".to_owned(),
        amount: Some(yuan(600)),
        from_card: String::new(),
        portion: 0,
        no_wait: false,
    };
    cluster.repayments.create_repayment(repayment).await.unwrap().into_inner().resource
}

#[tokio::test]
async fn a_summary_is_the_same_whether_the_node_or_the_gateway_adds_it_up() {
    for (level, postings_sent) in [(LEVEL_5, 1_102), (LEVEL_6, 0)] {
        let mut cluster = Cluster::start_at(level).await;
        let lin = cluster.wallet("open lin", 5_000).await;
        let wang = cluster.wallet("open wang", 0).await;
        repay(&mut cluster, &lin).await;
        let requests = (0..1_100).map(|n| wanted(transfer(&format!("t{n}"), &lin, &wang, 2)));
        let batch = v1::SubmitBatchRequest { requests: requests.collect(), reads: Vec::new() };
        cluster.client.submit_batch(batch).await.unwrap();

        let path =
            format!("/v1/{lin}/summary?since=2020-01-01T00:00:00Z&until=2100-01-01T00:00:00Z");
        let summary = Http::connect(&cluster.http).await.get(&path, &[]).await.json();
        let lines = summary["lines"].as_array().unwrap().iter().map(|line| {
            json!([line["kind"], line["repayment_kind"], line["side"], line["amount"]["amount"]])
        });
        let expected = [
            json!(["opening", null, "credit", 5_000]),
            json!(["transfer", null, "debit", 2_200]),
            json!(["repayment", "repayment", "debit", 600]),
        ];
        assert_eq!(Vec::from_iter(lines), expected, "{summary}");
        assert_eq!(summary["closing"]["amount"], 2_200);
        assert_eq!(cluster.shared.postings_sent.load(Ordering::SeqCst), postings_sent);
    }
}

#[tokio::test]
async fn a_filter_loses_no_line_to_a_replica_that_lags() {
    let mut cluster = Cluster::start().await;
    let lin = cluster.wallet("open lin", 1_000).await;
    let name = repay(&mut cluster, &lin).await;

    cluster.shared.orders_lag.store(true, Ordering::SeqCst);
    let filtered = v1::ListPostingsRequest {
        parent: lin,
        stale_ok: true,
        repayment_kind: v1::RepaymentKind::Repayment.into(),
        ..Default::default()
    };
    let page = cluster.client.list_postings(filtered).await.unwrap().into_inner();
    let counters: Vec<_> = page.postings.into_iter().map(|line| line.counter_account).collect();
    assert_eq!(counters, [name]);
}
