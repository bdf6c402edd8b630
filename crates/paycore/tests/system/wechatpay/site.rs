//! A cluster with a listener, two merchants and two payers.

use std::fs;
use std::io::{BufReader, Write as _};
use std::net::TcpStream;
use std::process::Child;
use std::sync::LazyLock;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use ring::rand::SystemRandom;
use ring::signature::{RSA_PKCS1_SHA256, RsaKeyPair};
use serde_json::{Value, json};
use tokio_rustls::rustls::pki_types::PrivatePkcs8KeyDer;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use wechatpay::PemKeyPair;

use crate::support::mock_server::{self, Request};
use crate::support::{Cluster, PATIENCE, ask, free, get, until};

/// The merchants' ids, which are also the aliases of their accounts.
pub(super) const SHOP: &str = "acc_shop";
pub(super) const RIVAL: &str = "acc_rival";

pub(super) const APIV3_KEY: &str = "0123456789abcdef0123456789ABCDEF";
pub(super) const NATIVE: &str = "/v3/pay/transactions/native";
pub(super) const REFUNDS: &str = "/v3/refund/domestic/refunds";
pub(super) const SERVICE_ORDERS: &str = "/v3/payscore/serviceorder";

/// The listener's key and the merchants' key. Generating them is slow.
static KEYS: LazyLock<[PemKeyPair; 2]> =
    LazyLock::new(|| [(); 2].map(|()| PemKeyPair::generate().unwrap()));

const CLOCK: &str = "[test_clock]\nstart = \"2027-03-01T09:00:00+08:00\"\n";

/// A process that is killed when dropped.
pub(super) struct Process(pub(super) Child);

impl Drop for Process {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

pub(super) struct Site {
    pub(super) listener: Option<Process>,
    pub(super) cluster: Cluster,
    pub(super) address: String,
}

impl Site {
    pub(super) fn start(nodes: u64) -> Self {
        let builder = Cluster::builder().nodes(nodes).shards(2).webhooks().config(CLOCK);
        let passwords = "[passwords]\nsecret = \"passwords.secret\"\n";
        let cluster = builder.secret("passwords.secret").config(passwords).start();
        cluster.introduced();
        for alias in [SHOP, "acc_rival --buckets 8", "acc_empty", "acc_payer --opening 1000.00"] {
            cluster.json(&format!("account open --currency CNY --alias {alias}"));
        }
        let mut site = Self { listener: None, cluster, address: free() };
        site.configure();
        site.start_listener();
        site
    }

    fn configure(&self) {
        let Self { cluster, address, .. } = self;
        cluster.edit_topology("listener-topology.toml", &[]);
        let mut config = format!(
            r#"listen = "{address}"
            url = "http://{address}"
            topology = "listener-topology.toml"
            private_key = "platform.key"
            public_key_id = "PUB_KEY_ID_1"
            "#
        );
        for (id, payers) in [(SHOP, r#"test_payers = ["acc_payer", "acc_empty"]"#), (RIVAL, "")] {
            config += &format!(
                r#"[[merchants]]
                mchid = "{id}"
                appid = "wx1"
                account = "{id}"
                serial_no = "5E"
                public_key = "merchant.pub"
                apiv3_key = "apiv3.key"
                {payers}
                "#
            );
        }
        let [platform, merchant] = &*KEYS;
        for (name, content) in [
            ("apiv3.key", APIV3_KEY),
            ("wechatpay.toml", &config),
            ("platform.key", &platform.private),
            ("platform.pub", &platform.public),
            ("merchant.key", &merchant.private),
            ("merchant.pub", &merchant.public),
        ] {
            fs::write(cluster.home.path().join(name), content).unwrap();
        }
    }

    /// Starts the listener, killing any running one first.
    pub(super) fn start_listener(&mut self) {
        self.listener = None;
        let log = fs::File::create(self.cluster.home.path().join("wechatpay.log")).unwrap();
        let mut command = self.cluster.command("wechatpay wechatpay.toml --timeout 60s");
        let mut process =
            Process(command.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap());
        until("the listener serves", || {
            assert!(
                process.0.try_wait().unwrap().is_none(),
                "{}",
                self.cluster.log_of("wechatpay")
            );
            get(&self.address, "/")
        });
        self.listener = Some(process);
    }

    /// Makes the shop's live service and the payers' scores, and returns the `service_id`.
    pub(super) fn open_service(&self) -> String {
        let run = |words: &str| self.cluster.json(words);
        run(
            "tables publish score --effective 1970-01-01T00:00:00Z --set requires_verification=false",
        );
        let service = run(&format!(
            "service apply {SHOP} rental --mode deposit-free --threshold 550 --risk-cap 200.00 --currency CNY"
        ));
        let id = service.to_string().split_once("svc_").unwrap().1[..32].to_owned();
        run(&format!("service waive svc_{id} --to live"));
        for payer in ["acc_payer", "acc_empty"] {
            let open = format!("score open {payer} --born 1990-01-01 --social 700 --assets 700");
            until("the shard has the table", || (self.cluster.run(&open).0 == 0).then_some(()));
        }
        id
    }

    /// Reads from paycore's own HTTP API.
    pub(super) fn read(&self, path: &str) -> Value {
        let read = || get(&self.cluster.http, path).filter(|(status, _)| *status == 200);
        serde_json::from_str(&until(path, read).1).unwrap()
    }

    pub(super) fn balance(&self, account: &str) -> Value {
        self.read(&format!("/v1/accounts/{account}/balance"))["balance"]["amount"].clone()
    }

    /// A signed `POST`, or a `GET` if the body is null.
    pub(super) fn call(&self, mchid: &str, target: &str, body: &Value) -> (u16, Value) {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        self.send(&authorization(mchid, target, &body, 0), target, &body)
    }

    /// A call of the shop that must succeed.
    #[track_caller]
    pub(super) fn ok(&self, target: &str, body: &Value) -> Value {
        let (status, answer) = self.call(SHOP, target, body);
        assert_eq!(status, 200, "{answer}");
        answer
    }

    /// The whole response to a call with this `Wechatpay-Serial`, which must succeed.
    pub(super) fn exchange(
        &self,
        mchid: &str,
        serial: &str,
        target: &str,
        body: &Value,
    ) -> Request {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let head = head(&authorization(mchid, target, &body, 0), target, &body);
        let mut stream = TcpStream::connect(&self.address).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        write!(stream, "{head}Host: {}\r\nWechatpay-Serial: {serial}\r\n\r\n{body}", self.address)
            .unwrap();
        let response = mock_server::read(&mut BufReader::new(stream)).unwrap();
        assert_eq!(response.target, "200", "{target}: {}", response.body);
        response
    }

    pub(super) fn send(&self, authorization: &str, target: &str, body: &str) -> (u16, Value) {
        let head = head(authorization, target, body);
        let (status, answer) = ask(&self.address, &head, body).unwrap();
        (status, serde_json::from_str(&answer).unwrap_or_default())
    }
}

fn head(authorization: &str, target: &str, body: &str) -> String {
    let (method, length) = (method(body), body.len());
    format!(
        "{method} {target} HTTP/1.1\r\nAuthorization: {authorization}\r\nContent-Length: {length}\r\n"
    )
}

fn method(body: &str) -> &'static str {
    if body.is_empty() { "GET" } else { "POST" }
}

/// The header of a request that was signed `age_s` seconds ago.
pub(super) fn authorization(mchid: &str, target: &str, body: &str, age_s: i64) -> String {
    let der = PrivatePkcs8KeyDer::from_pem_slice(KEYS[1].private.as_bytes()).unwrap();
    let key = RsaKeyPair::from_pkcs8(der.secret_pkcs8_der()).unwrap();
    let (time, mut signature) = (jiff::Timestamp::now().as_second() - age_s, [0; 256]);
    let message = format!("{}\n{target}\n{time}\nN\n{body}\n", method(body));
    key.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), message.as_bytes(), &mut signature).unwrap();
    let signature = BASE64.encode(signature);
    format!(
        r#"WECHATPAY2-SHA256-RSA2048 mchid="{mchid}",nonce_str="N",timestamp="{time}",serial_no="5E",signature="{signature}""#
    )
}

/// The shop's order for ¥100.
pub(super) fn order(number: &str, notify_url: &str) -> Value {
    json!({
        "mchid": SHOP,
        "appid": "wx1",
        "out_trade_no": number,
        "description": "茶".repeat(127),
        "notify_url": notify_url,
        "time_expire": "2027-03-02T09:00:00+08:00",
        "amount": { "total": 10_000, "currency": "CNY" },
    })
}

/// A refund of such an order.
pub(super) fn refund(order: &str, number: &str, fen: u64, notify_url: &str) -> Value {
    json!({
        "out_trade_no": order,
        "out_refund_no": number,
        "notify_url": notify_url,
        "amount": { "refund": fen, "total": 10_000, "currency": "CNY" },
    })
}

/// One body serves all calls on a service order or a permission, because each ignores the fields of the others.
pub(super) fn service_order(number: &str, service: &str, notify_url: &str) -> Value {
    json!({
        "appid": "wx1",
        "service_id": service,
        "out_order_no": number,
        "authorization_code": number,
        "reason": "Goodwill",
        "service_introduction": "Umbrella",
        "time_range": { "start_time": "OnAccept" },
        "risk_fund": { "name": "DEPOSIT", "amount": 9_900 },
        "notify_url": notify_url,
        "attach": "1",
        "need_user_confirm": true,
        "openid": "acc_empty",
        "post_payments": [{ "name": "Rent", "amount": 500 }],
        "total_amount": 500,
    })
}
