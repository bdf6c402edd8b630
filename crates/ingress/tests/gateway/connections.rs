//! Stalled connections are closed, and a full port still serves new clients.

use std::time::Duration;

use access::tls::Acceptor;
use access::{Connection, Port};
use futures::StreamExt;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, timeout};

use crate::support::http::Http;
use crate::support::tenants;

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const HOUR: Duration = Duration::from_secs(3_600);

/// Both ends of a connection on which the client has sent these bytes.
async fn pair(port: Port, sent: &[u8]) -> (TcpStream, Connection) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    client.write_all(sent).await.unwrap();
    let mut incoming = Box::pin(access::connections(listener, 8, Acceptor::plaintext(), port));
    let mut server = incoming.next().await.unwrap().unwrap();
    server.read_exact(&mut vec![0; sent.len()]).await.unwrap();
    (client, server)
}

#[tokio::test]
async fn a_silent_connection_is_closed_in_time() {
    for (port, sent, limit) in [
        (Port::Grpc, &b""[..], 10),
        (Port::Grpc, &PREFACE[..23], 10),
        (Port::Node, b"", 10),
        (Port::Http, b"GET / HT", 150),
        // After the preface, only a failed ping closes the connection.
        (Port::Grpc, PREFACE, HOUR.as_secs()),
    ] {
        let began = Instant::now();
        let (_client, mut server) = pair(port, sent).await;
        tokio::time::pause();
        let read = timeout(HOUR, server.read_u8()).await;
        assert_eq!(read.is_err(), sent == PREFACE, "{port:?} {sent:?}");
        assert!((limit..limit + 10).contains(&began.elapsed().as_secs()), "{port:?} {sent:?}");
        tokio::time::resume();
    }
}

#[tokio::test]
async fn a_connection_that_is_not_read_is_closed() {
    let (_client, mut server) = pair(Port::Grpc, PREFACE).await;
    tokio::time::pause();
    let (began, bytes) = (Instant::now(), vec![0; 1 << 20]);
    timeout(HOUR, async { while server.write_all(&bytes).await.is_ok() {} }).await.unwrap();
    assert!(began.elapsed().as_secs() >= 60);
}

#[tokio::test]
async fn a_full_port_closes_anonymous_connections_then_the_largest_tenants() {
    let (cluster, [large, small, _]) =
        tenants::start_on(3, |config| config.limits.connections = 4).await;
    let call = async |http: &mut Http, bearer: &str| {
        let headers = [("Authorization", bearer)];
        let answer = timeout(Duration::from_secs(30), http.get("/v1/accounts/acc_x", &headers));
        assert_eq!(answer.await.unwrap().code(), "ALIAS_NOT_FOUND");
    };
    let mut oldest = Http::connect(&cluster.http).await;
    call(&mut oldest, &small).await;
    let mut anonymous = Http::connect(&cluster.http).await;
    assert_eq!(anonymous.get("/docs/errors", &[]).await.status, 200);
    let mut many = Vec::new();
    for _ in 0..8 {
        many.push(Http::connect(&cluster.http).await);
        call(many.last_mut().unwrap(), &large).await;
    }
    for closed in many[..5].iter_mut().chain([&mut anonymous]) {
        assert!(timeout(Duration::from_secs(30), closed.is_closed()).await.unwrap());
    }
    call(&mut oldest, &small).await;
}
