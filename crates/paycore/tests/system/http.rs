//! The demo's HTTP API, used with only what the demo prints.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::print_stderr,
    reason = "a test that cannot go on has failed"
)]

mod amounts;
mod causes;
mod created;
mod generators;

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::process::Command;
use std::sync::Arc;

use serde_json::{Value, json};

use crate::support::{Cluster, Shared, sample};

struct Demo {
    cluster: Arc<Cluster>,
    /// Keeps the idempotency keys of tests apart.
    key_prefix: u64,
}

impl Demo {
    /// For a test that does not depend on the balances or the events of the demo's accounts.
    fn shared() -> Self {
        static SHARED: Shared = Shared::new();
        Self {
            cluster: SHARED.get(|| Cluster::builder().start_demo("")),
            key_prefix: rand::random(),
        }
    }

    fn start() -> Self {
        Self { cluster: Arc::new(Cluster::builder().start_demo("")), key_prefix: 0 }
    }

    /// A write to `/v1/PATH` that succeeds.
    fn write(&self, path: &str, key: &str, body: &Value) -> Value {
        let (status, answer) = self.send("POST", &format!("/v1/{path}"), key, body);
        assert!(status < 300, "{path}: {answer}");
        answer
    }

    /// Creates a resource, and returns its name.
    fn create(&self, path: &str, body: &Value) -> String {
        self.write(path, path, body)["resource"].as_str().unwrap().to_owned()
    }

    fn read(&self, path: &str) -> Value {
        let (status, answer) = self.send("GET", &format!("/v1/{path}"), "none", &Value::Null);
        assert_eq!(status, 200, "{path}: {answer}");
        answer
    }

    /// Sends a request, and returns the status and the JSON body.
    fn send(&self, method: &str, path: &str, key: &str, body: &Value) -> (u16, Value) {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let bare = key.trim_matches('"');
        let key = key.replace(bare, &format!("{}-{bare}", self.key_prefix));
        let mut stream = TcpStream::connect(&self.cluster.http).unwrap();
        write!(
            stream,
            "{method} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nIdempotency-Key: {key}\r\n\
             Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        )
        .unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        let (head, body) = answer.split_once("\r\n\r\n").unwrap();
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        (status, serde_json::from_str(body).unwrap())
    }
}

fn cny(amount: i64) -> Value {
    json!({ "amount": amount, "currency": "CNY" })
}

#[test]
fn money_moves_over_http_once() {
    let demo = Demo::shared();
    let open = |key: &str, opening: u64| {
        let opening = (opening > 0).then(|| json!({ "amount": opening, "currency": "CNY" }));
        let body = json!({ "currency_code": "CNY", "opening_balance": opening });
        let (status, opened) = demo.send("POST", "/v1/accounts", key, &body);
        assert_eq!(status, 201, "{opened}");
        opened["resource"].as_str().unwrap().to_owned()
    };
    let (lin, wang) = (open("open-lin", 1_000), open("open-wang", 0));
    let amount = json!({ "amount": 300, "currency": "CNY" });
    let body = json!({ "debit_account": lin, "credit_account": wang, "amount": amount });
    let (status, first) = demo.send("POST", "/v1/transfers", "rent", &body);
    assert_eq!((status, &first["replayed"]), (200, &false.into()), "{first}");
    let (status, again) = demo.send("POST", "/v1/transfers", "\"rent\"", &body);
    assert_eq!((status, &again["replayed"]), (200, &true.into()), "{again}");
    assert_eq!(first["transfer"], again["transfer"]);

    let (status, account) = demo.send("GET", &format!("/v1/{wang}"), "none", &Value::Null);
    assert_eq!((status, &account["available"]), (200, &amount));
    let (status, page) = demo.send("GET", &format!("/v1/{wang}/postings"), "none", &Value::Null);
    assert_eq!((status, &page["data"][0]["transfer"]), (200, &first["transfer"]), "{page}");
    let other = json!({ "debit_account": lin, "credit_account": wang, "amount": { "amount": 1, "currency": "CNY" } });
    let (status, reused) = demo.send("POST", "/v1/transfers", "rent", &other);
    assert_eq!((status, &reused["code"]), (422, &"KEY_REUSED".into()));
}

#[test]
fn a_balance_without_a_time_is_the_current_one() {
    let demo = Demo::start();
    let account = demo.create("accounts", &json!({ "currency_code": "CNY" }));
    assert_eq!(
        demo.read(&format!("{account}/balance")),
        json!({ "account": account, "balance": cny(0) })
    );
    let body = json!({ "debit_account": "acc_lin", "credit_account": account, "amount": cny(300) });
    demo.write("transfers", "pay", &body);
    assert_eq!(demo.read("accounts/acc_lin/balance")["balance"], cny(9_999_700));
    assert_eq!(demo.read("accounts/acc_lin/balance?at=2020-01-01T00:00:00Z")["balance"], cny(0));
}

/// `PAYCORE_TEST_PYTHON` names a Python that has `outside/requirements.txt`.
#[test]
#[ignore = "needs PAYCORE_TEST_PYTHON; run by `make full`"]
fn schemathesis_finds_no_answer_that_the_description_does_not_have() {
    let python = std::env::var_os("PAYCORE_TEST_PYTHON").expect("PAYCORE_TEST_PYTHON is set");
    let demo = Demo::start();
    let home = tempfile::tempdir().unwrap();
    let config = home.path().join("schemathesis.toml");
    let settings = include_str!("../outside/schemathesis.toml");
    std::fs::write(&config, format!("max-time = {}\n{settings}", sample::size(10, 60))).unwrap();
    let mut command = Command::new(python);
    command.args(["-m", "schemathesis.cli", "--config-file"]).arg(config);
    command.args(["run", &format!("http://{}/openapi.json", demo.cluster.http)]);
    if !sample::is_full() {
        let (_, api) = demo.send("GET", "/openapi.json", "none", &Value::Null);
        for path in sample::choose(20, api["paths"].as_object().unwrap().keys()) {
            command.args(["--include-path", path]);
        }
    }
    let output = command.current_dir(home.path()).output().expect("a Python runs");
    let said = String::from_utf8_lossy(&output.stdout);
    let complained = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{said}{complained}");
}
