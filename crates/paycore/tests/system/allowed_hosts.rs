//! A web page cannot use a gateway that has no keys.

#![allow(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

use wire::proto::v1::GetAccountRequest;
use wire::proto::v1::payments_client::PaymentsClient;

use crate::support::Cluster;

fn status(cluster: &Cluster, header: &str, value: &str) -> u16 {
    let client = app::outbound::trusting([]).no_proxy().build().unwrap();
    let request = client.get(format!("http://{}/v1/clock", cluster.http)).header(header, value);
    cluster.runtime.block_on(async { request.send().await }).unwrap().status().as_u16()
}

#[test]
fn the_demo_refuses_a_foreign_host_or_origin() {
    let demo = Cluster::builder().start_demo("");
    for (header, value, expected) in [
        ("host", "LOCALHOST:7200", 200),
        ("host", "[::1]:7200", 200),
        ("origin", "http://127.0.0.1:5173", 200),
        ("host", "page.example:7200", 403),
        ("host", "127.0.0.1.page.example", 403),
        ("origin", "https://localhost.page.example", 403),
        ("origin", "null", 403),
    ] {
        assert_eq!(status(&demo, header, value), expected, "{header}: {value}");
    }

    let endpoint = tonic::transport::Endpoint::new(format!("http://{}", demo.endpoint)).unwrap();
    let mut client = PaymentsClient::new(demo.runtime.block_on(endpoint.connect()).unwrap());
    let mut request = tonic::Request::new(GetAccountRequest::default());
    request.metadata_mut().insert("origin", "https://page.example".parse().unwrap());
    assert_eq!(
        demo.runtime.block_on(client.get_account(request)).unwrap_err().code(),
        tonic::Code::PermissionDenied
    );
}

#[test]
fn the_demo_serves_only_its_apis_on_another_address_and_warns() {
    let demo = Cluster::builder().start_demo("--listen 127.0.0.2 --allowed-hosts paycore");
    assert!(demo.endpoint.starts_with("127.0.0.2:") && demo.http.starts_with("127.0.0.2:"));
    assert!(demo.log_of("demo").contains("listens on 127.0.0.2 without TLS or API keys"));
    assert!(demo.log_of("demo").contains("any address. --allowed-hosts guards only HTTP"));
    for label in ["Metrics:", "Card codes"] {
        assert!(demo.demo_address(label).starts_with("127.0.0.1:"), "{label}");
    }
    demo.json("transfer acc_lin acc_wang 1.00 --currency CNY");
    assert_eq!(status(&demo, "host", "paycore:7200"), 200);
    assert_eq!(status(&demo, "host", "page.example:7200"), 403);
}

#[test]
fn a_gateway_without_keys_answers_only_to_its_own_names() {
    let own: &[&str] = &["--public-url", "https://pay.example", "--open"];
    for (flags, address) in [(own, 403), (&["--allowed-hosts", "pay.example,10.0.0.5"], 200)] {
        let cluster = Cluster::builder().gateway_flags(flags).start();
        cluster.leader();
        let (code, said) =
            cluster.refused("gateway --topology cluster.toml --public-url https://pay.example");
        assert!(code == 78 && said.contains("any caller of https://pay.example"), "{said}");
        assert_eq!(status(&cluster, "host", "pay.example:8080"), 200);
        assert_eq!(status(&cluster, "origin", "https://10.0.0.5"), address);
        assert_eq!(status(&cluster, "host", "page.example"), 403);
    }
}
