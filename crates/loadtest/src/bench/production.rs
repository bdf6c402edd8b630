//! What a production cluster has beside its nodes and its gateway: certificates, API keys, a
//! password secret and, in full, a [risk engine](super::risk) and a continuous backup.
//!
//! They are made with the commands that an operator would use. All files are in the run's `data`
//! folder, so a run that passes leaves no secret behind.

use std::cell::RefCell;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};
use launcher::Process;
use serde::Deserialize;

use super::gate::GatewayAddress;
use super::risk::{self, RiskEngine};
use super::trickle;
use app::config::settings::{Client, Secret};

/// The backup's name among the processes, and that of its folder.
pub(super) const BACKUP: &str = "backup";

/// Far above the engine's 20 ms, because it shares its cores with the load.
const RISK_TIMEOUT_MS: u32 = 1_000;

/// How much of it a cluster has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Extent {
    /// Certificates, API keys and the password secret.
    Credentials,
    Full,
}

/// The risk engine's listener, and the topology's sections that name it and the files.
pub(super) fn sections(extent: Extent) -> anyhow::Result<(Option<TcpListener>, String)> {
    let text = "\n[tls]\nca = \"data/certs/ca.pem\"\ncert = \"data/certs/{id}.pem\"\nkey = \"data/certs/{id}.key\"\n\
                \n[passwords]\nsecret = \"data/passwords.secret\"\n";
    if extent == Extent::Credentials {
        return Ok((None, text.to_owned()));
    }
    let listener = risk::listen()?;
    let address = listener.local_addr()?;
    let text = format!(
        "{text}\n[risk]\nurl = \"https://{address}/judge\"\nca = \"data/certs/ca.pem\"\ntimeout_ms = {RISK_TIMEOUT_MS}\n"
    );
    Ok((Some(listener), text))
}

#[derive(Debug)]
pub(super) struct Production {
    data: PathBuf,
    /// The gateway with the operator's key, which opens funded accounts and audits.
    pub(super) operator: GatewayAddress,
    /// The gateway with the key of a tenant's server, which sends the load.
    pub(super) tenant: GatewayAddress,
    /// The same for the trickle's other tenant.
    pub(super) other_tenant: GatewayAddress,
    /// The gateway's own certificate, without which a node answers no question.
    pub(super) peer: GatewayAddress,
    pub(super) risk: Option<RiskEngine>,
    pub(super) backup: Option<RefCell<Process>>,
}

/// The output of `paycore keys new`.
#[derive(Deserialize)]
struct NewKey {
    key: String,
}

impl Production {
    /// Makes the files that [`sections`] names, and starts the risk engine. The backup is not
    /// started yet.
    pub(super) fn prepare(
        paycore: impl Fn() -> Command,
        processes: &launcher::Cluster,
        gateway: &str,
        risk: Option<TcpListener>,
    ) -> anyhow::Result<Self> {
        let topology = processes.topology();
        let data = topology.with_file_name("data");
        let certs = data.join("certs");
        output(
            paycore()
                .args(["config", "certs", "--topology"])
                .arg(topology)
                .arg("--out")
                .arg(&certs),
        )?;
        let [high, low]: [u128; 2] = rand::random();
        std::fs::write(data.join("passwords.secret"), format!("{high:032x}{low:032x}"))?;

        let client = Client {
            endpoint: format!("https://{gateway}"),
            ca: Some(certs.join("ca.pem")),
            ..Client::default()
        };
        let with_key = |scope: &str, tenant: u32| {
            let mut command = paycore();
            command.args(["keys", "new", "-o", "json", "--tenant", &tenant.to_string()]);
            command.args(["--scope", scope, "--name", &format!("{scope}-{tenant}")]);
            command.arg("--file").arg(key_file(&data));
            let NewKey { key } = serde_json::from_slice(&output(&mut command)?)?;
            GatewayAddress::of(&Client { api_key: Some(Secret::from(&*key)), ..client.clone() })
        };
        let (operator, tenant) = (with_key("admin", 0)?, with_key("tenant", 0)?);
        let other_tenant = with_key("tenant", trickle::other_tenant(None))?;
        let (cert, key) = (certs.join("gateway-1.pem"), certs.join("gateway-1.key"));
        let risk = risk.map(|listener| RiskEngine::start(listener, &cert, &key)).transpose()?;
        let peer = GatewayAddress::of(&Client { cert: Some(cert), key: Some(key), ..client })?;

        let mut backup = paycore();
        backup.args(["cluster", "backup", "--follow", "--topology"]).arg(topology);
        backup.arg(data.join(BACKUP));
        let backup =
            risk.is_some().then(|| RefCell::new(Process::new(backup, processes.log(BACKUP))));
        Ok(Self { data, operator, tenant, other_tenant, peer, risk, backup })
    }

    pub(super) fn key_file(&self) -> PathBuf {
        key_file(&self.data)
    }

    pub(super) fn backup_folder(&self) -> Option<PathBuf> {
        self.backup.is_some().then(|| self.data.join(BACKUP))
    }
}

fn key_file(data: &Path) -> PathBuf {
    data.join("keys.toml")
}

fn output(command: &mut Command) -> anyhow::Result<Vec<u8>> {
    let output = command.stdin(Stdio::null()).output().with_context(|| format!("{command:?}"))?;
    ensure!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(output.stdout)
}
