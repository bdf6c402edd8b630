//! Clients reconnect from time to time, so that a balancer can give them to another gateway, and lose nothing by it.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use client::{AccountId, Client, Currency, Money, Request};
use futures::StreamExt;
use futures::future::join_all;
use gateway::Options;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tonic::codegen::http;
use tonic::transport::Endpoint;
use tonic_health::pb::health_check_response::ServingStatus;

use crate::support::Cluster;
use crate::support::http::Http;

const PATIENCE: Duration = Duration::from_secs(600);
const AGE: Duration = Duration::from_millis(100);

async fn start() -> Cluster {
    let cluster = Cluster::begin_as(|it| it.with_renewal_age(AGE), |_| (), Options::default());
    cluster.elect(1);
    cluster.wait_for(ServingStatus::Serving).await;
    cluster
}

/// Forwards connections as a Kubernetes Service does, and counts them.
struct Balancer {
    url: String,
    connections: Arc<AtomicUsize>,
}

impl Balancer {
    async fn before(cluster: &Cluster) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (connections, gateway) = (Arc::<AtomicUsize>::default(), cluster.address.clone());
        let count = Arc::clone(&connections);
        tokio::spawn(async move {
            loop {
                let mut front = listener.accept().await.unwrap().0;
                let mut back = TcpStream::connect(&gateway).await.unwrap();
                front.set_nodelay(true).and(back.set_nodelay(true)).unwrap();
                count.fetch_add(1, Ordering::SeqCst);
                tokio::spawn(
                    async move { tokio::io::copy_bidirectional(&mut front, &mut back).await },
                );
            }
        });
        Self { url, connections }
    }

    fn connections(&self) -> usize {
        self.connections.load(Ordering::SeqCst)
    }

    async fn client(&self) -> Client {
        Client::connect(&self.url).await.unwrap().with_timeout(PATIENCE)
    }
}

async fn accounts(client: &Client) -> (AccountId, AccountId) {
    let open = || Request::open_account(Currency::CNY).with_owner("lin");
    let rich = open().with_opening(Money::minor(1_000_000_000, Currency::CNY).unwrap().amount);
    let payer = client.send(&rich).await.unwrap().account.unwrap();
    (payer, client.send(&open()).await.unwrap().account.unwrap())
}

fn payment((payer, payee): (AccountId, AccountId)) -> Request {
    Request::transfer(payer, payee, Money::minor(1, Currency::CNY).unwrap())
}

/// Returns once a connection that is opened now, by a library of the gRPC project, has been asked to reconnect.
async fn until_goaway(cluster: &Cluster) {
    let socket = TcpStream::connect(&cluster.address).await.unwrap();
    let (mut calls, connection) = h2::client::handshake(socket).await.unwrap();
    let call =
        http::Request::post(format!("http://{}/grpc.health.v1.Health/Check", cluster.address))
            .header("user-agent", "shop/2 grpc-java-netty/1.70.0");
    let _answer = calls.send_request(call.body(()).unwrap(), true).unwrap();
    timeout(Duration::from_secs(60), connection).await.unwrap().unwrap();
}

#[tokio::test]
async fn the_sdk_reconnects_without_failing_a_call_or_breaking_a_stream() {
    let cluster = start().await;
    let balancer = Balancer::before(&cluster).await;
    let client = balancer.client().await;
    let (busy, watched) = (accounts(&client).await, accounts(&client).await);
    let mut events = Box::pin(client.watch_events(watched.1, None).await.unwrap());
    events.next().await.unwrap().unwrap();

    let pay = async || {
        while balancer.connections() < 6 {
            assert!(!client.send(&payment(busy)).await.unwrap().replayed);
        }
    };
    timeout(Duration::from_secs(60), join_all((0..8).map(|_| pay()))).await.unwrap();

    // A call that is never retried, as the first on a connection that a stream keeps open after its GOAWAY.
    let _open = client.watch_events(busy.1, None).await.unwrap();
    until_goaway(&cluster).await;
    until_goaway(&cluster).await;
    let before = balancer.connections();
    drop(client.watch_events(watched.1, None).await.unwrap());
    assert_eq!(balancer.connections(), before + 1);

    client.send(&payment(watched)).await.unwrap();
    events.next().await.unwrap().unwrap();
}

#[tokio::test]
async fn a_session_moves_to_a_new_connection_without_resending() {
    let cluster = start().await;
    let balancer = Balancer::before(&cluster).await;
    let accounts = accounts(&Balancer::before(&cluster).await.client().await).await;
    let session = balancer.client().await.session();
    let pay = async |key: &str| {
        let results = session.send(&[payment(accounts).with_key(key)]).await.unwrap().await;
        assert!(!results[0].as_ref().unwrap().replayed);
        assert_eq!(cluster.seen(key), 1);
    };
    pay("first").await;
    until_goaway(&cluster).await;
    until_goaway(&cluster).await;
    pay("after the GOAWAY").await;
    assert_eq!(balancer.connections(), 1, "the gateway ends no stream");

    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(161)).await;
    tokio::time::resume();
    pay("on an old stream").await;
    assert_eq!(balancer.connections(), 2);
}

#[tokio::test]
async fn plain_tonic_keeps_its_connection_because_it_would_fail_a_call() {
    let cluster = start().await;
    let balancer = Balancer::before(&cluster).await;
    let endpoint = Endpoint::from_shared(balancer.url.clone()).unwrap();
    let client = Client::over(endpoint.user_agent("grpc-tool/1").unwrap().connect_lazy());
    let accounts = accounts(&client).await;
    until_goaway(&cluster).await;
    until_goaway(&cluster).await;
    client.send(&payment(accounts)).await.unwrap();
    assert_eq!(balancer.connections(), 1);
}

#[tokio::test]
async fn an_old_http_connection_ends_with_a_whole_response() {
    let cluster = start().await;
    let mut http = Http::connect(&cluster.http).await;
    let closed = async {
        loop {
            let answer = http.get("/docs/errors", &[]).await;
            assert_eq!(answer.status, 200);
            if answer.headers.get("connection").is_some_and(|it| it == "close") {
                return;
            }
        }
    };
    timeout(Duration::from_secs(60), closed).await.unwrap();
}
