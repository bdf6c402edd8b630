//! A tenant with one event, a NATS server of its own, and feeds between them.

use std::fs::File;
use std::process::{Command, Stdio};

use async_nats::ConnectOptions;
use serde_json::Value;
use tokio::runtime::Runtime;

use super::Process;
use crate::support::{Cluster, free, until};

pub(super) struct Fixture {
    server: Option<Process>,
    pub(super) tenant: Cluster,
    pub(super) address: String,
    pub(super) login: ConnectOptions,
    runtime: Runtime,
}

impl Fixture {
    pub(super) fn start(config: &str) -> Self {
        let (tenant, runtime) = (Cluster::shared_tenant(), Runtime::new().unwrap());
        let login = ConnectOptions::new();
        let mut fixture = Self { server: None, tenant, address: free(), login, runtime };
        fixture.replace_server(config);
        fixture.add_event();
        fixture
    }

    /// Replaces the running server with one that has no data.
    pub(super) fn replace_server(&mut self, config: &str) {
        self.server = None;
        let (home, store) = (self.tenant.home.path(), rand::random::<u32>());
        let address = &self.address;
        let config =
            format!("listen: {address:?}\njetstream {{ store_dir: nats{store} }}\n{config}");
        std::fs::write(home.join("nats.conf"), config).unwrap();
        let mut server = Command::new("nats-server");
        server.args(["--config", "nats.conf"]).current_dir(home).stderr(Stdio::null());
        self.server = Some(Process(server.spawn().expect("nats-server is on the PATH")));
        until("NATS listens", || std::net::TcpStream::connect(&self.address).ok());
    }

    pub(super) fn add_event(&self) {
        self.tenant.json("account open --currency CNY");
    }

    pub(super) fn feed(&self, flags: &str) -> Process {
        let log = File::create(self.tenant.home.path().join("feed.log")).unwrap();
        let mut feed = self.tenant.command(&format!("feed nats {flags}"));
        feed.env("NATS_URL", format!("nats://{}", self.address)).stderr(log);
        Process(feed.spawn().unwrap())
    }

    /// What the latest feed has printed.
    pub(super) fn log(&self) -> String {
        std::fs::read_to_string(self.tenant.home.path().join("feed.log")).unwrap()
    }

    pub(super) fn assert_exits(&self, mut feed: Process, cause: &str) {
        let status = until(&format!("the feed exits with {cause}"), || feed.0.try_wait().unwrap());
        assert!(!status.success() && self.log().contains(cause), "{cause}: {}", self.log());
    }

    /// Calls JetStream's API for streams, as in `INFO.PAYCORE`.
    pub(super) fn call(&self, method: &str, body: &Value) -> Value {
        until("NATS answers", || {
            self.runtime.block_on(async {
                let client = Box::pin(self.login.clone().connect(&self.address)).await.ok()?;
                let body = if body.is_null() { String::new() } else { body.to_string() };
                let reply = client.request(format!("$JS.API.STREAM.{method}"), body.into()).await;
                serde_json::from_slice::<Value>(&reply.ok()?.payload).ok()
            })
        })
    }

    pub(super) fn wait_for(&self, stream: &str, messages: u64) {
        until(&format!("{stream} has {messages} messages"), || {
            let info = self.call(&format!("INFO.{stream}"), &Value::Null);
            (info["state"]["messages"] == messages).then_some(())
        });
    }
}
