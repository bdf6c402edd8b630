//! Tests the ports of real processes, with TLS and API keys, against ordinary clients and silent
//! peers.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "a test that cannot go on has failed"
)]

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::{Value, json};
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};

use crate::support::{BINARY, Cluster, PATIENCE, until};

/// A cluster with TLS, the operator's key from a key file, and a tenant's key from the directory.
struct Secured {
    cluster: Cluster,
    root: String,
    shop: String,
}

impl Secured {
    /// Tenant 7 has `acc_lin` and `acc_wang`, with 1.00 each.
    fn start() -> Self {
        let mut root = String::new();
        let cluster = Cluster::builder().tls("optional").api_keys().start_after(|cluster| {
            let words = "keys new --file keys.toml --tenant 0 --scope admin --name root".split(' ');
            root = output(
                Command::new(BINARY).env_clear().current_dir(cluster.home.path()).args(words),
            );
        });
        wait_until_ready(&cluster);
        let mut secured = Self { cluster, root, shop: String::new() };
        secured.shop = output(&mut secured.command("keys new --scope tenant --name shop"));
        for alias in ["acc_lin", "acc_wang"] {
            let opened = secured.json("account open --currency CNY --opening 1.00");
            secured.json(&format!("alias put {alias} {}", opened["account"].as_str().unwrap()));
        }
        secured
    }

    fn command(&self, words: &str) -> Command {
        let mut command = self.cluster.command(&format!("{words} --tenant 7"));
        command.env("PAYCORE__CLIENT__API_KEY", &self.root);
        command
    }

    fn json(&self, words: &str) -> Value {
        serde_json::from_str(&output(self.command(words).args(["-o", "json"]))).unwrap()
    }

    fn path(&self, name: &str) -> PathBuf {
        self.cluster.home.path().join(name)
    }

    /// The status of a read of `acc_lin`, with curl's ALPN offer; `None` if there is no trusted connection.
    fn get(&self, ca: &str, key: &str) -> Option<u16> {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(self.path(ca)).unwrap()).unwrap();
        let mut config = ClientConfig::builder_with_provider(access::tls::provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(roots)
            .with_no_client_auth();
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        let session = ClientConnection::new(Arc::new(config), "127.0.0.1".try_into().unwrap());
        let socket = TcpStream::connect(&self.cluster.http).ok()?;
        socket.set_read_timeout(Some(PATIENCE)).unwrap();
        let mut stream = StreamOwned::new(session.unwrap(), socket);
        let head = "GET /v1/accounts/acc_lin HTTP/1.1\r\nHost: paycore";
        write!(stream, "{head}\r\nAuthorization: Bearer {key}\r\n\r\n").ok()?;
        let mut start = [0; 12];
        stream.read_exact(&mut start).ok()?;
        assert_eq!(stream.conn.alpn_protocol(), Some(&b"http/1.1"[..]));
        String::from_utf8_lossy(&start[9..]).parse().ok()
    }
}

fn wait_until_ready(cluster: &Cluster) {
    until("the gateway is ready", || cluster.ask("gateway", "/readyz").filter(|it| it.0 == 200));
}

/// Runs a command that must succeed, and returns its output.
fn output(command: &mut Command) -> String {
    let ended = command.output().unwrap();
    let [out, err] = [&ended.stdout, &ended.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    assert!(ended.status.success(), "{command:?}: {out}{err}");
    out.trim().to_owned()
}

#[test]
fn https_negotiates_the_protocol_that_it_speaks() {
    let secured = Secured::start();
    assert_eq!(secured.get("certs/ca.pem", &secured.shop), Some(200));
}

#[test]
#[ignore = "needs curl, Node and PAYCORE_TEST_PYTHON; run by `make ignored`"]
fn curl_python_and_node_transfer_over_https() {
    let python = std::env::var_os("PAYCORE_TEST_PYTHON").expect("PAYCORE_TEST_PYTHON is set");
    let secured = Secured::start();
    let (ca, key) = (secured.path("certs/ca.pem"), &secured.shop);
    let url = format!("https://{}/v1/transfers", secured.cluster.http);
    let amount = json!({ "amount": 10, "currency": "CNY" });
    let body =
        json!({ "debit_account": "acc_lin", "credit_account": "acc_wang", "amount": amount });
    let body = body.to_string();
    let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/outside");

    let mut curl = Command::new("curl");
    curl.args(["-fsS", &url, "-d", &body, "--cacert"]).arg(&ca);
    curl.args(["-H", &format!("Authorization: Bearer {key}"), "-H", "Idempotency-Key: curl"]);
    curl.args(["-H", "Content-Type: application/json"]);
    let mut python = Command::new(python);
    python.arg(scripts.join("transfer.py")).arg(&url).arg(&ca).args([key, &body]);
    let mut node = Command::new("node");
    node.arg(scripts.join("transfer.mjs")).args([&url, key, &body]).env("NODE_EXTRA_CA_CERTS", &ca);
    for mut client in [curl, python, node] {
        let posted = output(client.env("no_proxy", "127.0.0.1"));
        assert_eq!(serde_json::from_str::<Value>(&posted).unwrap()["replayed"], false);
    }
    assert_eq!(secured.json("balance acc_wang")["available"]["amount"], 130);
}

#[test]
fn the_public_listeners_show_and_renew_their_own_certificate() {
    let mut secured = Secured::start();
    let topology = secured.cluster.topology().to_owned();
    let public = "[tls]\npublic_cert = \"public/{id}.pem\"\npublic_key = \"public/{id}.key\"\n";
    fs::write(&topology, fs::read_to_string(&topology).unwrap().replace("[tls]\n", public))
        .unwrap();
    // A node starts without the public files.
    secured.cluster.kill_node(1);
    secured.cluster.start_node(1);
    secured.cluster.leader();
    secured.cluster.make_certs("public");
    secured.cluster.stop_gateway();
    secured.cluster.start_gateway();
    wait_until_ready(&secured.cluster);
    assert_eq!(secured.get("public/ca.pem", &secured.shop), Some(200));
    assert_eq!(secured.get("certs/ca.pem", &secured.shop), None);

    // The CLI, and the SDK under it, trust a CA file or else the system's authorities.
    for variable in ["PAYCORE__CLIENT__CA", "SSL_CERT_FILE"] {
        let mut balance = secured.command("balance acc_lin");
        balance.env_remove("PAYCORE__CLIENT__CA");
        assert!(output(balance.env(variable, "public/ca.pem")).contains("1.00"));
        assert!(!balance.env(variable, "certs/ca.pem").output().unwrap().status.success());
    }

    secured.cluster.make_certs("renewed");
    for file in ["gateway-1.pem", "gateway-1.key"] {
        fs::rename(secured.path("renewed").join(file), secured.path("public").join(file)).unwrap();
    }
    assert_eq!(until("it is renewed", || secured.get("renewed/ca.pem", &secured.shop)), 200);
}

#[test]
fn a_key_and_an_alias_can_be_retried_until_the_directory_is_read() {
    let mut secured = Secured::start();
    secured.cluster.kill_node(1);
    secured.cluster.stop_gateway();
    secured.cluster.start_gateway();
    for key in [&secured.shop, &secured.root] {
        assert_eq!(until("it answers", || secured.get("certs/ca.pem", key)), 503);
    }
    secured.cluster.start_node(1);
    let settled = || secured.get("certs/ca.pem", &secured.shop).filter(|status| *status != 503);
    assert_eq!(until("it has read the directory", settled), 200);
}

#[test]
#[ignore = "needs a hard limit of 10,240 open files; run by `make full`"]
fn silent_connections_close_no_port() {
    let limit = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: limit.current.max(Some(10_240)), ..limit })
        .unwrap();
    let behind_silent_peers = |address: &str, is_served: &dyn Fn() -> bool| {
        let connect = |_| TcpStream::connect_timeout(&address.parse().unwrap(), PATIENCE).unwrap();
        let _silent: Vec<_> = (0..4_200).map(connect).collect();
        let began = Instant::now();
        assert!(is_served() && began.elapsed() < Duration::from_secs(30), "{address}");
    };
    for cluster in [Cluster::builder().start(), Cluster::builder().tls("optional").start()] {
        wait_until_ready(&cluster);
        behind_silent_peers(&cluster.endpoint, &|| {
            cluster.run("account open --currency CNY").0 == 0
        });
        behind_silent_peers(&cluster.address(1), &|| cluster.status(1).is_some());
        behind_silent_peers(cluster.admin_of("n1"), &|| cluster.ask("n1", "/livez").is_some());
    }
    let secured = Secured::start();
    let read = || secured.get("certs/ca.pem", &secured.shop) == Some(200);
    behind_silent_peers(&secured.cluster.http, &read);
}
