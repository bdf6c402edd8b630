//! A gateway that starts before the nodes of a level-1 cluster answers as the first release did.

use std::io::{Read, Write};
use std::net::TcpStream;

use jiff::SignedDuration;

use super::deployment::KEY_FILES;
use super::fixture::{Fixture, Source};
use super::release::Release;
use crate::support::{ask, until};

const ACCOUNT: &str = "acc_01920000000070008000000000abc001";

#[test]
fn an_operators_risk_freeze_is_replayed() {
    let mut fixture = Fixture::unpack(Release::V0_1);
    fixture.set_clock(fixture.ended_at() + SignedDuration::from_secs(30));
    let mut deployment = fixture.start(Source::DataDirectory);
    deployment.cli(&format!("account open --currency CNY --id {ACCOUNT} --idempotency-key early"));
    let cluster = &mut deployment.cluster;
    let [_, operator] = KEY_FILES;
    let key = std::fs::read_to_string(cluster.home.path().join(operator)).unwrap();
    let body = r#"{"scope": "all", "authority": "risk"}"#;
    let head = format!(
        "POST /v1/accounts/{ACCOUNT}:freeze HTTP/1.1\r\nAuthorization: Bearer {key}\r\nIdempotency-Key: early\r\n\
         Grpc-Timeout: 60S\r\nContent-Type: application/json\r\nContent-Length: {}\r\n",
        body.len()
    );
    until("the freeze succeeds", || ask(&cluster.http, &head, body).filter(|it| it.0 == 200));

    cluster.stop_gateway();
    cluster.stop_node(1);
    cluster.start_gateway();
    let mut retry = until("the gateway listens", || TcpStream::connect(&cluster.http).ok());
    write!(retry, "{head}Host: {}\r\nConnection: close\r\n\r\n{body}", cluster.http).unwrap();
    cluster.start_node(1);
    let mut answer = String::new();
    retry.read_to_string(&mut answer).unwrap();
    assert!(answer.contains(r#""replayed":true"#), "{answer}");
}
