//! The settings of one machine or user, and their defaults.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::problem::Problem;
use crate::exit::Failure;
use crate::options::urls_of;
use crate::output::{Color, Format};

/// Long enough for an election and a retry.
const TIMEOUT_DEFAULT_MS: u64 = 10_000;

/// The longest call timeout that the server grants.
const TIMEOUT_MAX_MS: u64 = 60_000;

/// All settings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// How commands connect to the cluster.
    pub client: Client,
    /// Output of commands.
    pub output: Output,
    /// The cluster that a node, gateway or `paycore cluster` command uses.
    pub cluster: Cluster,
    /// The identity and data of a node.
    pub node: Node,
    /// The resources of a gateway.
    pub gateway: Gateway,
    /// Logging of nodes and gateways.
    pub log: Log,
    /// Trace export. Traces hold call names and timings but no account data.
    pub trace: Trace,
}

/// How a command reaches the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Client {
    /// gRPC URL of a gateway, or several separated by commas.
    pub endpoint: String,
    /// Time limit for one call, 1 to 60,000 milliseconds.
    pub timeout_ms: u64,
    /// API key sent to the gateway. `PAYCORE_API_KEY` also sets it.
    pub api_key: Option<Secret>,
    /// Whether the API key may go to another machine without TLS.
    pub plaintext: bool,
    /// Tenant to act for (operators only).
    pub tenant: Option<u32>,
    /// Reason to record in the audit log with privileged actions, up to 256 bytes.
    pub reason: Option<String>,
    /// A PEM file of the authorities to trust for an `https` endpoint; the system's when absent.
    #[schema(value_type = Option<String>)]
    pub ca: Option<PathBuf>,
    /// PEM file with a client certificate, for gateways that require one.
    #[schema(value_type = Option<String>)]
    pub cert: Option<PathBuf>,
    /// PEM file with the client certificate's private key.
    #[schema(value_type = Option<String>)]
    pub key: Option<PathBuf>,
}

/// A text that nothing shows.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(transparent)]
pub struct Secret(String);

impl Secret {
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl From<&str> for Secret {
    fn from(text: &str) -> Self {
        Self(text.to_owned())
    }
}

impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(HIDDEN)
    }
}

/// Printed in place of a secret.
pub const HIDDEN: &str = "(hidden)";

/// The settings that are secrets.
pub const SECRETS: [&str; 1] = ["client.api_key"];

impl Default for Client {
    fn default() -> Self {
        Self {
            endpoint: "http://127.0.0.1:7100".to_owned(),
            timeout_ms: TIMEOUT_DEFAULT_MS,
            api_key: None,
            plaintext: false,
            tenant: None,
            reason: None,
            ca: None,
            cert: None,
            key: None,
        }
    }
}

impl Client {
    /// The trusted CAs and the client certificate. `None` unless the endpoint is `https`.
    pub fn tls(&self) -> Result<Option<client::Tls>, Failure> {
        let read = |file: &PathBuf| {
            crate::input::read_bytes(file, crate::input::DOCUMENT_BYTES_MAX)
                .map_err(|why| Failure::io(file.display(), &why))
        };
        if urls_of(&self.endpoint).next().and_then(scheme_of).as_deref() != Some("https") {
            return Ok(None);
        }
        let tls = match &self.ca {
            Some(ca) => client::Tls::trusting(&read(ca)?),
            None => client::Tls::system_roots(),
        };
        let Some((cert, key)) = self.cert.as_ref().zip(self.key.as_ref()) else {
            return Ok(Some(tls));
        };
        Ok(Some(tls.showing(&read(cert)?, &read(key)?)))
    }

    /// Refuses to send the API key to another machine without TLS, unless `plaintext` allows it.
    pub fn check_plaintext(&self) -> Result<(), Failure> {
        let exposed = urls_of(&self.endpoint).find(|url| client::is_exposed(url));
        let Some(url) = exposed.filter(|_| self.api_key.is_some() && !self.plaintext) else {
            return Ok(());
        };
        Err(Failure::config(format!("client.endpoint: {url} would get the API key without TLS"))
            .with_hint("use https://, or pass --plaintext if the network encrypts by itself"))
    }

    /// Connects to one of the gateways.
    ///
    /// # Errors
    /// When the endpoint does not answer or needs other TLS settings, a TLS file cannot be read, or the API key is malformed.
    pub async fn connect(&self) -> Result<client::Client, Failure> {
        self.check_plaintext()?;
        let tls = self.tls()?;
        let connecting = async {
            match tls {
                None => client::Client::connect(&self.endpoint).await,
                Some(tls) => client::Client::connect_tls(&self.endpoint, tls).await,
            }
        };
        let connecting = tokio::time::timeout(self.timeout(), Box::pin(connecting));
        let (checked, connected) = tokio::join!(crate::endpoint_check::check(self), connecting);
        checked?;
        let Ok(client) = connected else {
            let message = format!("{} does not answer", self.endpoint);
            return Err(client::Error::NotConnected { message }.into());
        };
        self.configure(client?)
    }

    /// Creates a client that connects on first use. Must be called inside a tokio runtime.
    ///
    /// # Errors
    /// When the endpoint is not a valid URL, a TLS file cannot be read, or the API key is
    /// malformed.
    pub fn connect_lazy(&self) -> Result<client::Client, Failure> {
        self.check_plaintext()?;
        self.configure(match self.tls()? {
            None => client::Client::connect_lazy(&self.endpoint)?,
            Some(tls) => client::Client::connect_lazy_tls(&self.endpoint, tls)?,
        })
    }

    fn configure(&self, client: client::Client) -> Result<client::Client, Failure> {
        let mut client = client.with_timeout(self.timeout());
        if self.plaintext {
            client = client.with_plaintext();
        }
        if let Some(key) = &self.api_key {
            client = client.with_api_key(key.reveal())?;
        }
        if let Some(reason) = &self.reason {
            client = client.with_reason(reason)?;
        }
        if let Some(tenant) = self.tenant {
            client = client.for_tenant(ledger::TenantId(tenant));
        }
        Ok(client)
    }

    pub const fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms)
    }
}

/// How output looks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Output {
    /// Format of results on standard output.
    pub format: Format,
    /// When to use colours. `auto` uses them on a terminal, unless `NO_COLOR` is set.
    pub color: Color,
}

/// Which cluster a node or a gateway belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Cluster {
    /// Path of the topology file.
    #[schema(value_type = String)]
    pub topology: PathBuf,
}

impl Default for Cluster {
    fn default() -> Self {
        Self { topology: PathBuf::from("/etc/paycore/cluster.toml") }
    }
}

/// Which node this is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Node {
    /// This node's id in the topology. A node needs this key or `--id`. Two nodes must never share an id.
    pub id: Option<u64>,
    /// Directory for the log and checkpoints.
    #[schema(value_type = String)]
    pub data_dir: PathBuf,
    /// Worker threads that run the groups, 1 to 64. Default: the cores available, and at most one for each 64 MiB of a memory limit.
    pub threads: Option<usize>,
}

impl Default for Node {
    fn default() -> Self {
        Self { id: None, data_dir: PathBuf::from("/var/lib/paycore"), threads: None }
    }
}

/// The resources of a gateway.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Gateway {
    /// Worker threads, 1 to 64. Default: the cores available, and at most one for each 64 MiB of a memory limit.
    pub threads: Option<usize>,
}

/// What a process writes about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Log {
    /// Log filter, such as `info` or `info,consensus=debug`.
    pub level: String,
    /// Format of the log on standard error. `auto` is `human` on a terminal and `json` elsewhere.
    pub format: LogFormat,
}

impl Default for Log {
    fn default() -> Self {
        Self { level: "info".to_owned(), format: LogFormat::default() }
    }
}

/// Trace export. Spans name calls and their durations, never accounts or amounts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Trace {
    /// `http://` or `https://` URL of an OTLP/gRPC collector. Tracing is off without it.
    pub otlp: Option<String>,
    /// Fraction of calls to trace, 0 to 1, when the caller sends no sampling decision.
    pub sample_ratio: f64,
    /// PEM file with the CAs to trust for an https:// collector. Default: the system's CAs.
    #[schema(value_type = Option<String>)]
    pub ca: Option<PathBuf>,
}

impl Default for Trace {
    fn default() -> Self {
        Self { otlp: None, sample_ratio: 0.001, ca: None }
    }
}

/// How log lines are written, on stderr.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// For people on a terminal, JSON elsewhere.
    #[default]
    Auto,
    /// For people.
    Human,
    /// One JSON object a line.
    Json,
}

impl Settings {
    /// Validates what the types cannot express. An error includes the offending key.
    pub(super) fn check(&self) -> Result<(), (&'static str, Problem)> {
        let Client { endpoint, timeout_ms, cert, key, .. } = &self.client;
        if let Err(what) = check_endpoint(endpoint) {
            return Err(("client.endpoint", Problem::new("client.endpoint", what)));
        }
        if cert.is_some() != key.is_some() {
            let what = "only one of `client.cert` and `client.key` is set; set both or neither";
            return Err(("client.cert", Problem::new("client.cert", what)));
        }
        if !(1..=TIMEOUT_MAX_MS).contains(timeout_ms) {
            let what = format!("{timeout_ms} ms is out of range; use 1 to {TIMEOUT_MAX_MS} ms");
            return Err(("client.timeout_ms", Problem::new("client.timeout_ms", what)));
        }
        let is_http =
            |address: &String| matches!(scheme_of(address).as_deref(), Some("http" | "https"));
        if let Some(otlp) = self.trace.otlp.as_ref().filter(|otlp| !is_http(otlp)) {
            let what = format!("`{otlp}` is not an HTTP URL; write it as http://127.0.0.1:4317");
            return Err(("trace.otlp", Problem::new("trace.otlp", what)));
        }
        if let Some(Err(what)) = self.gateway.threads.map(super::threads::check) {
            return Err(("gateway.threads", Problem::new("gateway.threads", what)));
        }
        if !(0.0..=1.0).contains(&self.trace.sample_ratio) {
            let what = format!("{} is out of range; use 0 to 1", self.trace.sample_ratio);
            return Err(("trace.sample_ratio", Problem::new("trace.sample_ratio", what)));
        }
        if let Some(Err(what)) = self.node.threads.map(super::threads::check) {
            return Err(("node.threads", Problem::new("node.threads", what)));
        }
        if self.node.id == Some(0) {
            return Err(("node.id", Problem::new("node.id", "0 is invalid; node ids start at 1")));
        }
        Ok(())
    }
}

/// Checks a list of gateways. They share one scheme, so that a failover never sends the API key without TLS.
///
/// # Errors
/// What is wrong with the list.
pub fn check_endpoint(endpoint: &str) -> Result<(), String> {
    let first = urls_of(endpoint).next().and_then(scheme_of);
    for url in urls_of(endpoint) {
        let scheme = scheme_of(url);
        if !matches!(scheme.as_deref(), Some("http" | "https")) {
            return Err(format!("`{url}` is not an HTTP URL; write it as http://127.0.0.1:7100"));
        }
        if scheme != first {
            return Err(format!("`{endpoint}` mixes http:// and https://; use one for all"));
        }
    }
    Ok(())
}

/// The URL's scheme. `None` if the URL has no host.
fn scheme_of(address: &str) -> Option<String> {
    let uri = address.parse::<http::Uri>().ok().filter(|uri| uri.authority().is_some());
    uri.as_ref().and_then(http::Uri::scheme_str).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_leaves_the_machine_only_with_tls() {
        let open = Client { endpoint: "http://gw.invalid:7100".to_owned(), ..Client::default() };
        open.check_plaintext().unwrap();
        let with_key = Client { api_key: Some("pk_1".into()), ..open };
        assert_eq!(with_key.check_plaintext().unwrap_err().exit(), crate::exit::CONFIG);
        Client { plaintext: true, ..with_key }.check_plaintext().unwrap();
    }
}
