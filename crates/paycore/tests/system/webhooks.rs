//! Webhooks to receivers that are busy, broken, behind authentication or behind a proxy.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod backlog;

use std::path::Path;
use std::sync::Arc;

use client::{DeliveryFailure, EndpointRequest, EventFilter, Freshness};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use crate::support::bank::Bank;
use crate::support::mock_server::{MockServer, Reply, head};
use crate::support::{Cluster, Shared, get, post, until};

/// One node with a test clock, which trusts the CA in `certs`. `keys` go into `[callbacks]`.
fn cluster(keys: impl FnOnce(&Path) -> String) -> Cluster {
    let environment = [("SSL_CERT_FILE", "certs/ca.pem")];
    let cluster = Cluster::builder().env(&environment).secret("secret").start_after(|cluster| {
        cluster.make_certs("certs");
        let keys = keys(cluster.home.path());
        cluster.append_config(&format!("[test_clock]\n[callbacks]\nsecret = 'secret'\n{keys}\n"));
    });
    cluster.introduced();
    cluster
}

fn private_cluster() -> Cluster {
    cluster(|_| "private = true".to_owned())
}

/// For tests that use only their own accounts, and leave the clock alone.
fn shared_cluster() -> Arc<Cluster> {
    static SHARED: Shared = Shared::new();
    SHARED.get(private_cluster)
}

struct Shop<'a> {
    cluster: &'a Cluster,
    id: String,
}

impl<'a> Shop<'a> {
    fn open(cluster: &'a Cluster) -> Self {
        let opened = cluster.json("account open --currency CNY --opening 100.00");
        let id = opened["account"].as_str().unwrap().trim_start_matches("accounts/").to_owned();
        Self { cluster, id }
    }

    /// A new account whose one event is being delivered to `url`.
    fn sending_to(cluster: &'a Cluster, url: &str) -> Self {
        let shop = Self::open(cluster);
        assert_eq!(shop.set("set", &json!({ "url": url })).0, 200);
        shop.cause_event();
        shop
    }

    fn set(&self, key: &str, body: &Value) -> (u16, String) {
        let path = format!("/v1/accounts/{}/endpoint:set", self.id);
        post(&self.cluster.http, &path, key, &body.to_string()).unwrap()
    }

    fn cause_event(&self) {
        let payer = Self::open(self.cluster).id;
        self.cluster.json(&format!("transfer {payer} {} 0.01 --currency CNY", self.id));
    }

    /// The endpoint as HTTP shows it, once it has this many deliveries.
    fn after(&self, deliveries: usize) -> Value {
        until("the deliveries are recorded", || {
            let (_, body) = get(&self.cluster.http, &format!("/v1/accounts/{}/endpoint", self.id))?;
            let endpoint: Value = serde_json::from_str(&body).unwrap();
            (endpoint["deliveries"].as_array()?.len() >= deliveries).then_some(endpoint)
        })
    }

    fn first_failure(&self) -> Value {
        self.after(1)["deliveries"][0]["failure"].take()
    }
}

fn time(json: &Value) -> Timestamp {
    json.as_str().unwrap().parse().unwrap()
}

#[test]
fn retry_after_is_read_in_every_form() {
    let cluster = shared_cluster();
    let dated = |value| format!("{value}\r\nDate: Sun, 06 Nov 1994 08:00:00 GMT");
    let in_an_hour =
        (Timestamp::now() + SignedDuration::from_hours(1)).strftime("%a, %d %b %Y %T GMT");
    for (status, value, expected) in [
        (503, in_an_hour.to_string(), 3_400..=3_600),
        (429, "600".to_owned(), 600..=600),
        (503, dated("Sun, 06 Nov 1994 08:10:00 GMT"), 600..=600),
        (503, dated("Sunday, 06-Nov-94 08:10:00 GMT"), 600..=600),
        (503, dated("Sun Nov  6 08:10:00 1994"), 600..=600),
        (429, "9".repeat(30), 86_400..=86_400),
        (503, "Sun, 06 Nov 1994 08:10:00 GMT".to_owned(), 0..=0),
        (503, "soon".to_owned(), 0..=0),
        (200, "600".to_owned(), 0..=0),
    ] {
        let response = format!("{status} X\r\nRetry-After: {value}");
        let receiver = MockServer::start(None, move |_, _| head(&response));
        let endpoint =
            Shop::sending_to(&cluster, &format!("http://{}/", receiver.address)).after(1);
        let since = time(&endpoint["deliveries"][0]["time"]);
        let pause_s =
            endpoint.get("resume_time").map_or(0, |at| time(at).duration_since(since).as_secs());
        assert!(expected.contains(&pause_s), "{value}: {endpoint}");
    }
}

#[test]
fn retry_after_pauses_the_whole_endpoint_across_a_restart() {
    let mut cluster = private_cluster();
    let receiver = MockServer::start(None, |_, before| {
        head(if before < 8 { "429 Busy\r\nRetry-After: 3600" } else { "200 OK" })
    });
    let shop = Shop::open(&cluster);
    (0..11).for_each(|_| shop.cause_event());
    shop.set("set", &json!({ "url": format!("http://{}/", receiver.address) }));
    cluster.json(&format!("event replay {} --all", shop.id));
    let (paused, id) = (shop.after(8), shop.id);
    assert_eq!(receiver.requests().len(), 8, "only the requests that were in flight");
    assert_eq!(paused["retries"][0]["next_time"], paused["resume_time"]);

    cluster.kill_node(1);
    cluster.start_node(1);
    cluster.leader();
    let shop = Shop { cluster: &cluster, id };
    shop.cause_event();
    let (_, shown, _) = cluster.run(&format!("webhook show {}", shop.id));
    assert!(shown.contains("paused     until"), "{shown}");
    cluster.json("clock advance 1h");
    let resumed = shop.after(8 + 13);
    for delivery in &resumed["deliveries"].as_array().unwrap()[8..] {
        assert!(time(&delivery["time"]) >= time(&paused["resume_time"]), "{resumed}");
        assert_eq!(delivery["status"], 200);
    }
    assert_eq!(resumed.get("resume_time"), None);
}

#[test]
fn each_failure_has_its_reason_and_the_time_out_is_15_seconds() {
    let cluster = shared_cluster();
    cluster.make_certs("other");
    let untrusted =
        MockServer::start(Some(&cluster.home.path().join("other")), |_, _| head("200 OK"));
    let receiver = MockServer::start(None, |request, _| match request.target.as_str() {
        "/stall" => Reply::Stall,
        "/close" => Reply::Close,
        "/redirect" => head("307 Moved\r\nLocation: /inside"),
        _ => head("200 OK"),
    });
    let not_listening = tokio::net::TcpSocket::new_v4().unwrap();
    not_listening.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let at = |path| format!("http://{}/{path}", receiver.address);
    let cases = [
        (at("stall"), Some(DeliveryFailure::Timeout)),
        (at("close"), Some(DeliveryFailure::ConnectionFailed)),
        (at("redirect"), Some(DeliveryFailure::HttpStatus)),
        (at("fine"), None),
        (format!("https://{}/", untrusted.address), Some(DeliveryFailure::Tls)),
        (
            format!("http://{}/", not_listening.local_addr().unwrap()),
            Some(DeliveryFailure::ConnectionRefused),
        ),
    ];
    let sdk = Bank::open(&cluster.endpoint);
    for (shop, expected) in cases.map(|(url, why)| (Shop::sending_to(&cluster, &url), why)) {
        let name = json!(expected.map(DeliveryFailure::name));
        assert_eq!(shop.first_failure(), name);
        for command in ["webhook show", "event endpoint"] {
            let shown = cluster.json(&format!("{command} {}", shop.id));
            assert_eq!(shown["deliveries"][0]["failure"], name);
        }
        let details =
            sdk.client.endpoint_details(shop.id.parse().unwrap(), Freshness::Linearizable);
        let (delivery, failure) =
            sdk.runtime.block_on(details).unwrap().deliveries().next().unwrap();
        assert_eq!(failure, expected);
        if failure == Some(DeliveryFailure::Timeout) {
            assert!(
                (14_900..29_000).contains(&(delivery.at.0 - delivery.event.at.0)),
                "{delivery:?}"
            );
        }
    }
    assert!(receiver.requests().iter().all(|request| request.target != "/inside"));
}

#[test]
fn the_time_out_can_be_configured() {
    let cluster = cluster(|_| "private = true\ntimeout_ms = 50".to_owned());
    let receiver = MockServer::start(None, |_, _| Reply::Stall);
    let endpoint = Shop::sending_to(&cluster, &format!("http://{}/", receiver.address)).after(1);
    let delivery = &endpoint["deliveries"][0];
    let event: client::EventId = delivery["event"].as_str().unwrap().parse().unwrap();
    assert_eq!(delivery["failure"], "timeout");
    assert!(time(&delivery["time"]).as_millisecond().unsigned_abs() - event.at.0 < 14_000);
}

fn is_on_disk(path: &Path, text: &str) -> bool {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().any(|entry| is_on_disk(&entry.path(), text)),
        Err(_) => String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()).contains(text),
    }
}

#[test]
fn a_header_is_sent_but_never_stored_or_shown() {
    let cluster = shared_cluster();
    let receiver = MockServer::start(None, |_, _| head("200 OK"));
    let (shop, url) = (Shop::open(&cluster), format!("http://{}/", receiver.address));
    let next_header = || {
        let before = receiver.requests().len();
        shop.cause_event();
        assert!(!shop.after(before + 1).to_string().contains("hunter"));
        receiver.requests()[before].headers.get("authorization").cloned()
    };
    let with =
        |name: &str, value: &str| json!({ "url": url, "header": { "name": name, "value": value } });
    for _retry in 0..2 {
        assert_eq!(shop.set("k", &with("Authorization", "Bearer hunter-http")).0, 200);
    }
    assert!(shop.set("k", &with("Authorization", "other")).1.contains("KEY_REUSED"));
    for (name, value, expected) in [
        ("Host", "hunter", "is reserved"),
        ("Webhook-Signature", "hunter", "is reserved"),
        ("Bearer hunter", "x", "is not a header name"),
        ("X-Key", "hunter\r\nX-Other: 1", "control or non-ASCII"),
        ("X-Key", &"x".repeat(2_049), "has 2049 bytes"),
        ("X-Key", " ", "has 0 bytes"),
    ] {
        let (status, body) = shop.set("bad", &with(name, value));
        assert!(status == 400 && body.contains(expected) && !body.contains("hunter"), "{body}");
    }
    assert_eq!(next_header().unwrap(), "Bearer hunter-http");
    assert_eq!(shop.after(1)["header_name"], "Authorization");

    let (sdk, longest) = (Bank::open(&cluster.endpoint), format!("{:x<2048}", "hunter-sdk"));
    let (account, header) = (shop.id.parse().unwrap(), ("Authorization", longest.as_str()));
    let request = EndpointRequest::set_with_header(account, &url, EventFilter::All, header);
    assert!(!format!("{request:?}").contains("hunter"));
    sdk.runtime.block_on(sdk.client.change_endpoint(&request)).unwrap();
    let counts = || {
        let keys = cluster.json(&format!("webhook secret {}", shop.id));
        ["signing_secrets", "sealing_keys"].map(|kind| keys[kind].as_array().unwrap().len())
    };
    cluster.json(&format!("webhook rotate {} --keep-old-keys", shop.id));
    assert_eq!(counts(), [1, 2]);
    assert_eq!(next_header().unwrap(), longest);
    for (words, code) in [
        (format!("webhook rotate {} --keep-old-keys", shop.id), "ROTATION_IN_PROGRESS"),
        (format!("webhook set {} {url}other", shop.id), "HEADER_OMITTED"),
    ] {
        assert!(cluster.run(&words).2.contains(code), "{words}");
    }
    cluster.json(&format!("webhook rotate {} --revoke-old-keys", shop.id));
    assert_eq!(counts(), [1, 1]);

    std::fs::write(cluster.home.path().join("header"), "Authorization: hunter:file\r\n").unwrap();
    for (flags, expected) in [
        ("--header Authorization:hunter-flag", Some("hunter-flag")),
        ("--header-file header", Some("hunter:file")),
        ("", Some("hunter:file")),
        ("--clear-header", None),
    ] {
        cluster.json(&format!("webhook set {} {url} {flags}", shop.id));
        assert_eq!(next_header().as_deref(), expected);
    }
    assert!(
        is_on_disk(&cluster.data(1), "Authorization") && !is_on_disk(&cluster.data(1), "hunter")
    );
}

#[test]
fn deliveries_go_through_the_proxy() {
    let mut servers = None;
    let cluster = cluster(|home| {
        let receiver = MockServer::start(Some(&home.join("certs")), |_, _| head("200 OK"));
        let allowed = receiver.address;
        let proxy = MockServer::start(None, move |request, _| {
            if request.target == allowed.to_string() {
                Reply::Tunnel(allowed)
            } else {
                head("403 No")
            }
        });
        std::fs::write(home.join("proxy"), "user:p%41@s\n").unwrap();
        let url = format!("http://localhost:{}", proxy.address.port());
        servers = Some((receiver, proxy));
        format!("private = true\nproxy = '{url}'\nproxy_credentials = 'proxy'")
    });
    let (receiver, proxy) = servers.unwrap();
    let shop = Shop::sending_to(&cluster, &format!("https://{}/hook", receiver.address));
    assert_eq!(shop.after(1)["deliveries"][0]["status"], 200);
    assert_eq!(proxy.requests()[0].headers["proxy-authorization"], "Basic dXNlcjpwJTQxQHM=");
    assert!(!receiver.requests()[0].headers.contains_key("proxy-authorization"));

    let denied = MockServer::start(Some(&cluster.home.path().join("certs")), |_, _| head("200 OK"));
    let shop = Shop::sending_to(&cluster, &format!("https://{}/hook", denied.address));
    assert_eq!(shop.first_failure(), "proxy");
    assert!(denied.requests().is_empty());
}

#[test]
fn a_name_with_a_private_address_is_blocked_with_or_without_a_proxy() {
    let server = MockServer::start(None, |_, _| head("403 No"));
    let host = format!("localhost:{}", server.address.port());
    for keys in [String::new(), format!("proxy = 'http://{host}'")] {
        let cluster = cluster(|_| keys);
        let shop = Shop::sending_to(&cluster, &format!("https://{host}/"));
        assert_eq!(shop.first_failure(), "blocked_address");
        assert_eq!(shop.set("plain", &json!({ "url": format!("http://{host}/") })).0, 400);
    }
    assert!(server.requests().is_empty());
}
