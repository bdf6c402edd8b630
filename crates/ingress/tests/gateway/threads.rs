//! Several worker threads act as one gateway.

use std::time::Duration;

use access::Port;
use access::tls::Acceptor;
use futures::StreamExt;
use futures::future::select_all;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{interval, timeout};
use wire::proto::v1;
use wire::proto::v1::payments_client::PaymentsClient;

use crate::support::tenants::{self, authorized};
use crate::support::{said, transfer, wanted};

const PATIENCE: Duration = Duration::from_secs(60);

pub(crate) async fn until(holds: impl Fn() -> bool) {
    let mut checks = interval(Duration::from_millis(5));
    let waiting = async {
        while !holds() {
            checks.tick().await;
        }
    };
    timeout(PATIENCE, waiting).await.unwrap();
}

#[tokio::test]
async fn a_connection_goes_to_the_worker_with_the_fewest() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let (dealer, mut workers) = access::deal(listener, 16, &Acceptor::plaintext(), Port::Http, 3);
    tokio::spawn(dealer);
    let mut open: Vec<(usize, _)> = Vec::new();
    let mut chosen = Vec::new();
    for count in 0..9 {
        if count == 6 {
            open.retain(|(worker, _)| *worker != 1);
        }
        let _client = TcpStream::connect(address).await.unwrap();
        let (connection, worker, _) = select_all(workers.iter_mut().map(|it| it.next())).await;
        open.push((worker, connection));
        chosen.push(worker);
    }
    assert_eq!(chosen, [0, 1, 2, 0, 1, 2, 1, 1, 0]);
}

#[tokio::test]
async fn workers_share_a_tenants_budget_and_all_answer_before_the_gateway_ends() {
    let (mut cluster, [bearer, ..]) =
        tenants::start_on(3, |config| config.limits.requests_in_flight = 40).await;
    cluster.elect(0);
    let [payer, payee] = [1, 2].map(|id: u32| format!("acc_{id:032x}"));
    let mut calls = Vec::new();
    for in_flight in [12, 24, 31] {
        let pay = |n: u32| wanted(transfer(&format!("{in_flight}-{n}"), &payer, &payee, 1));
        let batch =
            v1::SubmitBatchRequest { requests: (0..12).map(pay).collect(), reads: Vec::new() };
        let mut request = authorized(&bearer, batch);
        request.set_timeout(PATIENCE);
        let endpoint =
            tonic::transport::Endpoint::from_shared(format!("http://{}", cluster.address));
        let mut client = PaymentsClient::new(endpoint.unwrap().connect_lazy());
        calls.push(tokio::spawn(async move { client.submit_batch(request).await }));
        until(|| cluster.vitals.requests_in_flight() >= in_flight).await;
    }
    cluster.tell_to_stop();
    until(|| cluster.vitals.standing().draining).await;
    cluster.elect(1);
    let mut outcomes = Vec::new();
    for call in calls {
        outcomes.extend(call.await.unwrap().unwrap().into_inner().outcomes);
    }
    let codes: Vec<_> = outcomes.iter().map(said).collect();
    // The tenant's three quarters, and the reserve of its priority.
    assert_eq!(codes, [vec!["ACCOUNT_NOT_FOUND"; 31], vec!["OVERLOADED"; 5]].concat());
    cluster.stop_gateway().await;
}
