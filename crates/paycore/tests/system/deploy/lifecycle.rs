//! The life of each deployment, from its own files and the commands in the docs: first start, backup, replacement of a
//! lost node, and restore.

use std::fs::{self, File};
use std::process::Command;

use serde_json::Value;

use super::platform::{Host, Platform, Role, service};
use super::runbook::{blocks, commands, split};
use super::site::{Site, json};
use super::{deploy, run};
use crate::support::{PATIENCE, until};

/// The node that is lost in the docs' replacement example.
const LOST: u64 = 2;

#[test]
#[ignore = "slow; run by `make full`"]
fn compose_starts_replaces_a_node_and_restores() {
    let mut deployment = Deployment::prepare(Platform::Compose);
    deployment.site.start(&service("bank"));
    deployment.rehearse();
    deployment.top_up_from_a_card();
    for name in ["node-1", "gateway"] {
        let compose = &super::yaml("compose.yaml")[0];
        let check = compose["services"][name]["healthcheck"]["test"][3].as_str().unwrap();
        let admin = deployment.site.address(name, 7400).replace(':', "/");
        let (before, after) = check.split_once(&format!("{name}/7400")).unwrap();
        let check = format!("{before}{admin}{after}");
        until("the health check passes", || run("bash", &["-c", &check]).0.then_some(()));
    }
}

#[test]
fn kubernetes_starts_replaces_a_node_and_restores() {
    Deployment::prepare(Platform::Kubernetes).rehearse();
}

#[test]
#[ignore = "slow; run by `make full`"]
fn systemd_starts_replaces_a_node_and_restores() {
    Deployment::prepare(Platform::Systemd).rehearse();
}

#[test]
fn a_node_mounts_no_secret_of_another_process() {
    for platform in [Platform::Compose, Platform::Kubernetes, Platform::Systemd] {
        for (file, _) in platform.host(Role::Node(2)).files {
            let is_foreign_key = file.ends_with(".key") && file != "certs/node-2.key";
            let is_for_gateways = file.contains("passwords") || file == "keys.toml";
            assert!(!is_foreign_key && !is_for_gateways, "{platform:?}: {file}");
        }
    }
}

struct Deployment {
    platform: Platform,
    site: Site,
    nodes: Vec<Host>,
    spare: Host,
    spare_id: u64,
    gateway: Host,
    api_key: String,
}

impl Deployment {
    /// Creates the secrets, the certificates and the operator's key.
    fn prepare(platform: Platform) -> Self {
        let site = Site::new(platform.topology());
        let spare_id = u64::try_from(site.topology.matches("[[nodes]]").count()).unwrap() + 1;
        let nodes = (1..spare_id).map(|id| platform.host(Role::Node(id))).collect();
        let (spare, gateway) =
            (platform.host(Role::Joining(spare_id)), platform.host(Role::Gateway));

        let made = Command::new(deploy("make-secrets")).arg(site.file("secrets")).output().unwrap();
        assert!(made.status.success(), "{made:?}");
        let all = format!(
            "{}\n[[nodes]]\nid = {spare_id}\ngrpc = \"{}:7100\"\n",
            site.topology, spare.name
        );
        fs::write(site.file("cluster.toml"), site.translate_topology(&gateway, &all)).unwrap();
        let setup = commands(&blocks("deployment.md").concat(), "paycore ", 1);
        let step = |name: &str| {
            json(site.paycore().args(setup.iter().find(|words| words[0] == name).unwrap()))
        };
        step("config");
        let api_key = step("keys")["key"].as_str().unwrap().to_owned();
        Self { platform, site, nodes, spare, spare_id, gateway, api_key }
    }

    fn rehearse(&mut self) {
        self.start();
        self.operate("deployment.md", "status");
        let open = |flags: &str| {
            let opened = json(&mut self.client(&format!("account open --currency CNY {flags}")));
            opened["account"].as_str().unwrap().to_owned()
        };
        let accounts = [open("--opening 100.00 --alias payer"), open("--alias payee")];
        let first = self.pay_over_http(&accounts, "before-the-backup");
        assert_eq!(self.received(), 100);

        let folder = &self.operate("backup.md", "backup")[2];
        let folder = self.site.path(&self.platform.host(Role::Cli), folder);
        fs::rename(folder, self.site.file("backup")).unwrap();

        self.replace_a_node();
        self.pay_over_http(&accounts, "after-the-backup");
        assert_eq!(self.received(), 200);

        self.restore();
        self.start();
        assert_eq!(self.received(), 100, "the balance at the backup");
        assert_eq!(self.pay_over_http(&accounts, "before-the-backup"), first);
        self.pay_over_http(&accounts, "after-the-restore");
        assert_eq!(self.received(), 200);
        assert_eq!(json(&mut self.client("audit"))["sums"][0]["customers"]["amount"], 10_000);
    }

    fn start(&mut self) {
        for host in self.nodes.iter().chain([&self.gateway]) {
            self.site.start(host);
        }
        for host in self.nodes.iter().chain([&self.gateway]) {
            self.site.probe(host, "/readyz");
        }
        until("every shard answers", || {
            self.client("audit").output().unwrap().status.success().then_some(())
        });
    }

    fn replace_a_node(&mut self) {
        let lost = self.platform.host(Role::Node(LOST));
        self.site.destroy(&lost);
        self.site.start(&lost);
        assert!(!self.site.exit_of(&lost).success(), "an empty volume under the old id is refused");
        self.site.destroy(&lost);

        let renamed = self.site.topology.replace(&lost.name, &self.spare.name);
        self.site.topology =
            renamed.replace(&format!("id = {LOST}"), &format!("id = {}", self.spare_id));
        assert!(self.spare.args.iter().any(|word| word == "--join"));
        self.site.start(&self.spare);
        self.site.probe(&self.spare, "/livez");
        self.operate("cluster-operations.md", "replace-node");
        // Shards that had both these nodes now have a majority only if the new one votes.
        self.site.destroy(&self.nodes[0]);
    }

    fn restore(&mut self) {
        for host in self.nodes.iter().chain([&self.spare, &self.gateway]) {
            self.site.destroy(host);
        }
        self.site.topology = self.platform.topology();
        let mut script = blocks("backup.md").concat();
        for (host, id) in self.nodes.iter().zip(1..) {
            let found = commands(&script, &format!("{} ", host.launcher), id);
            let mut restores = found.iter().filter(|words| words[1] == "restore");
            let words = if id == 1 { restores.next() } else { restores.next_back() }.unwrap();
            let mut command = self.site.command(host, words);
            let copy = self.site.path(host, &words[2]);
            std::os::unix::fs::symlink(self.site.file("backup"), &copy).unwrap();
            script = script.replace("$RESTORE_ID", json(&mut command)["birth"].as_str().unwrap());
            fs::remove_file(copy).unwrap();
        }
    }

    /// Needs the bank's secret on the gateway, the nodes and the bank.
    fn top_up_from_a_card(&self) {
        fs::write(self.site.file("card"), "6200000000000005\n").unwrap();
        let number = File::open(self.site.file("card")).unwrap();
        json(self.client("card bind payee sim --label salary").stdin(number));
        json(&mut self.client("card top-up payee salary 5.00"));
        until("the bank pays", || (self.received() == 700).then_some(()));
    }

    /// Runs the `paycore cluster` command that a page gives for this platform, and returns its words.
    fn operate(&self, page: &str, verb: &str) -> Vec<String> {
        let host = self.platform.host(Role::Cli);
        let found = commands(&blocks(page).concat(), &format!("{} ", host.launcher), 1);
        let words = found.into_iter().find(|words| words[1] == verb).unwrap();
        json(&mut self.site.command(&host, &words));
        words
    }

    fn url(&self, port: u64) -> String {
        assert!(self.gateway.ports.contains(&port), "port {port} is not published");
        let scheme = if self.site.has_tls { "https" } else { "http" };
        format!("{scheme}://{}", self.site.address(&self.gateway.name, port))
    }

    fn client(&self, line: &str) -> Command {
        let mut command = self.site.paycore();
        command.args(split(line)).env("PAYCORE__CLIENT__ENDPOINT", self.url(7100));
        command.env("PAYCORE__CLIENT__TIMEOUT_MS", "60000");
        if self.site.has_tls {
            command
                .env("PAYCORE__CLIENT__CA", "certs/ca.pem")
                .env("PAYCORE_API_KEY", &self.api_key);
        }
        command
    }

    /// The payee's balance in fen.
    fn received(&self) -> u64 {
        json(&mut self.client("balance payee"))["balance"]["amount"].as_u64().unwrap()
    }

    /// Transfers 1.00, and returns the transfer's name.
    fn pay_over_http(&self, [payer, payee]: &[String; 2], key: &str) -> String {
        let ca = reqwest::Certificate::from_pem(&fs::read(self.site.file("certs/ca.pem")).unwrap());
        let client = app::outbound::trusting([ca.unwrap()]).no_proxy().timeout(PATIENCE);
        let client = client.build().unwrap();
        let amount = serde_json::json!({"amount": 100, "currency": "CNY"});
        let body =
            serde_json::json!({"debit_account": payer, "credit_account": payee, "amount": amount});
        let mut request = client.post(self.url(7200) + "/v1/transfers").body(body.to_string());
        request = request.header("Content-Type", "application/json").header("Idempotency-Key", key);
        if self.site.has_tls {
            request = request.bearer_auth(&self.api_key);
        }
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let (status, body) = until("the transfer has an outcome", || {
            runtime.block_on(async {
                let response = request.try_clone().unwrap().send().await.unwrap();
                let status = response.status();
                (!status.is_server_error()).then_some((status, response.text().await.unwrap()))
            })
        });
        assert!(status.is_success(), "{status}: {body}");
        serde_json::from_str::<Value>(&body).unwrap()["transfer"].as_str().unwrap().to_owned()
    }
}
