//! The requests that take the most memory for their size.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

use std::time::Instant;

use prost::encoding::bytes;
use tonic::client::Grpc;
use tonic::transport::Endpoint;
use tonic_prost::ProstCodec;
use wire::Encoded;
use wire::limits::{BATCH_REQUESTS_MAX, MESSAGE_BYTES_MAX};

use crate::support::{Cluster, post_without_key};

fn field(number: u32, value: &[u8]) -> Vec<u8> {
    let mut field = Vec::new();
    bytes::encode(number, &value.to_vec(), &mut field);
    field
}

/// As many copies of a part as fit a message, but at most `count`.
fn copies(part: &[u8], count: usize) -> Vec<u8> {
    part.repeat(count.min((MESSAGE_BYTES_MAX - 64) / part.len()))
}

fn grpc(cluster: &Cluster, path: &str, request: Vec<u8>) -> String {
    cluster.runtime.block_on(async {
        let endpoint = Endpoint::from_shared(format!("http://{}", cluster.endpoint)).unwrap();
        let mut grpc = Grpc::new(endpoint.connect().await.unwrap());
        grpc.ready().await.unwrap();
        let (request, path) = (tonic::Request::new(request.into()), path.parse().unwrap());
        match grpc.unary(request, path, ProstCodec::<Encoded, Encoded>::default()).await {
            Ok(_) => "outcomes".to_owned(),
            Err(status) => status.message().to_owned(),
        }
    })
}

/// Each case has a gateway of its own, because a process has only one peak.
#[test]
fn a_gateway_refuses_them_within_ten_times_the_size_limit() {
    let all = usize::MAX;
    let empty = |number| copies(&field(number, &[]), all);
    let legs = |command, list, count| field(1, &field(command, &field(list, &[]).repeat(count)));
    let json = |item: &str, count| {
        [b"{\"requests\":[", &copies(format!("{item},").as_bytes(), count)[..], b"{}]}"].concat()
    };
    let json_legs = |count| {
        let legs = vec!["{}"; count].join(",");
        json(&format!(r#"{{"create_transaction":{{"legs":[{legs}]}}}}"#), BATCH_REQUESTS_MAX - 1)
    };
    let batch = "/paycore.v1.Payments/SubmitBatch";
    let cases = [
        (batch, empty(1), "the batch has 2097120 requests"),
        (batch, copies(&legs(14, 2, 64), BATCH_REQUESTS_MAX), "too many items"),
        (batch, copies(&legs(2, 4, 27), BATCH_REQUESTS_MAX), "outcomes"),
        ("/paycore.v1.Credit/SubmitCreditBatch", empty(1), "too many items"),
        ("/paycore.v1.Feed/WatchFeed", empty(3), "too many items"),
        ("/v1/batches", json("{}", all), "send fewer in one call"),
        ("/v1/batches", json_legs(64), "send fewer in one call"),
        ("/v1/batches", json_legs(9), "outcomes"),
    ];
    let mut cluster = Cluster::builder().nodes(1).start();
    for (place, (path, request, said)) in cases.into_iter().enumerate() {
        cluster.kill_gateway();
        cluster.start_gateway();
        cluster.run("status");
        let (before, began) = (cluster.gateway_peak_bytes(), Instant::now());
        let answer = if path.starts_with("/v1") {
            let body = str::from_utf8(&request).unwrap();
            post_without_key(&cluster.http, path, body).unwrap().1
        } else {
            grpc(&cluster, path, request)
        };
        let grown = cluster.gateway_peak_bytes() - before;
        eprintln!("case {place}: {} MiB, {:?}", grown >> 20, began.elapsed());
        assert!(answer.contains(said), "case {place}: {answer:.500}");
        assert!(grown <= 10 * MESSAGE_BYTES_MAX, "case {place}: {} MiB", grown >> 20);
    }
}
