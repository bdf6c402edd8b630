//! Flags that several commands share.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use crate::config::Flag;
use crate::config::settings::Secret;
use crate::exit::Failure;
use crate::outbound::is_loopback;
use crate::output::{Format, duration};

/// Output and settings flags, accepted anywhere on any command line.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Output and settings")]
pub struct Global {
    /// Output format
    #[arg(short, long, value_name = "FORMAT", global = true, value_enum)]
    pub output: Option<Format>,
    /// Hide progress and notes; still print results, warnings and errors
    #[arg(short, long, global = true)]
    pub quiet: bool,
    /// Disable colours (same as setting NO_COLOR)
    #[arg(long, global = true)]
    pub no_color: bool,
    /// Settings file to use instead of ~/.config/paycore/config.toml
    #[arg(long, value_name = "FILE", global = true)]
    pub config: Option<PathBuf>,
    /// Named context to use instead of the current one; see `paycore context`
    #[arg(long, value_name = "NAME", global = true)]
    pub context: Option<String>,
}

/// How a command reaches the cluster.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Cluster")]
pub struct Connection {
    /// gRPC address of a gateway, or several separated by commas [default: the client.endpoint setting]
    #[arg(short, long, visible_alias = "cluster", value_name = "URL")]
    pub endpoint: Option<String>,
    /// Time limit for the call, such as 500ms or 10s [default: the client.timeout_ms setting]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    pub timeout: Option<Duration>,
    /// The API key and the tenant.
    #[command(flatten)]
    pub credentials: Credentials,
}

/// The caller's credentials.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Cluster")]
pub struct Credentials {
    /// PEM file of the CA to trust for an https:// endpoint [default: the client.ca setting]
    #[arg(long, value_name = "FILE")]
    pub ca: Option<String>,
    /// API key for a gateway on loopback; for any other, set PAYCORE_API_KEY [default: the client.api_key setting]
    #[arg(long, value_name = "KEY")]
    pub api_key: Option<Secret>,
    /// Allow the API key to go to another machine without TLS [default: the client.plaintext setting]
    #[arg(long)]
    pub plaintext: bool,
    /// Act for this tenant (operators only) [default: the client.tenant setting]
    #[arg(long, value_name = "N")]
    pub tenant: Option<u32>,
    /// Reason to record in the audit log, if the action is privileged
    #[arg(long, value_name = "TEXT")]
    pub reason: Option<String>,
}

/// Flags of a request that changes something.
#[derive(Clone, Debug, Args)]
pub struct KeyArg {
    /// Key that makes the request safe to retry [default: a new key, which is printed. After a run without an answer, the
    /// same command needs this flag]
    #[arg(long, value_name = "KEY")]
    pub idempotency_key: Option<String>,
    /// Proof of the payer's identity, for the risk engine after RISK_CHALLENGED. Off loopback, set PAYCORE_PROOF instead
    #[arg(long, value_name = "TEXT")]
    pub proof: Option<String>,
}

impl KeyArg {
    /// The proof to send to these gateways.
    ///
    /// # Errors
    /// If it is on the command line, and one of them is not on loopback.
    pub fn proof_for(&self, endpoint: &str) -> Result<Option<String>, Failure> {
        if self.proof.is_some() {
            check_secret_argument("--proof", urls_of(endpoint), "set PAYCORE_PROOF")?;
        }
        let from_variable = || std::env::var("PAYCORE_PROOF").ok().filter(|it| !it.is_empty());
        Ok(self.proof.clone().or_else(from_variable))
    }
}

impl Global {
    pub fn flags(&self) -> Vec<Flag> {
        let mut flags = Vec::new();
        if let Some(format) = self.output {
            let value = match format {
                Format::Table => "table",
                Format::Json => "json",
                Format::Jsonl => "jsonl",
            };
            flags.push(Flag::new("--output", "output.format", value));
        }
        if self.no_color {
            flags.push(Flag::new("--no-color", "output.color", "never"));
        }
        flags
    }
}

impl Connection {
    pub fn flags(&self) -> Vec<Flag> {
        let endpoint = self.endpoint.iter().map(|endpoint| reach("--endpoint", endpoint));
        let timeout = self.timeout.iter().map(|timeout| {
            let ms = u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX);
            Flag::new("--timeout", "client.timeout_ms", ms)
        });
        endpoint.chain(timeout).chain(self.credentials.flags()).collect()
    }
}

impl Credentials {
    pub fn flags(&self) -> Vec<Flag> {
        let api_key =
            self.api_key.iter().map(|key| Flag::new("--api-key", "client.api_key", key.reveal()));
        let tenant =
            self.tenant.iter().map(|tenant| Flag::new("--tenant", "client.tenant", *tenant));
        let reason =
            self.reason.iter().map(|text| Flag::new("--reason", "client.reason", text.as_str()));
        let ca = self.ca.iter().map(|file| Flag::new("--ca", "client.ca", file.as_str()));
        let plaintext = self.plaintext.then(|| Flag::new("--plaintext", "client.plaintext", true));
        api_key.chain(plaintext).chain(tenant).chain(reason).chain(ca).collect()
    }
}

/// A flag that names gateways, as a setting.
pub fn reach(flag: &'static str, endpoint: &str) -> Flag {
    Flag::new(flag, "client.endpoint", with_scheme(endpoint))
}

/// Refuses a secret in the argument `flag`, which every user of the machine can read, unless it is for a server on loopback.
///
/// # Errors
/// When one of `urls` names another host. `instead` is the advice.
pub fn check_secret_argument<'a>(
    flag: &str,
    urls: impl IntoIterator<Item = &'a str>,
    instead: &str,
) -> Result<(), Failure> {
    if urls.into_iter().all(is_loopback) {
        return Ok(());
    }
    let what = format!(
        "{flag} shows a secret in the process list, so it works only for a server on loopback"
    );
    Err(Failure::usage(what).with_hint(instead))
}

/// The URLs in an endpoint setting, which separates them by commas.
pub fn urls_of(endpoint: &str) -> impl Iterator<Item = &str> {
    endpoint.split(',').map(str::trim)
}

/// Gives each address without a scheme, such as `localhost:7100`, the first scheme in the list, or else `http://`.
pub fn with_scheme(endpoint: &str) -> String {
    let first = urls_of(endpoint).find_map(|url| url.split_once("://"));
    let scheme = first.map_or("http", |(scheme, _)| scheme);
    let complete =
        |url: &str| if url.contains("://") { url.to_owned() } else { format!("{scheme}://{url}") };
    urls_of(endpoint).map(complete).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proof_on_the_command_line_is_only_for_loopback() {
        let key = KeyArg { idempotency_key: None, proof: Some("sms:482913".to_owned()) };
        assert_eq!(key.proof_for("http://127.0.0.1:7100").unwrap(), key.proof);
        assert_eq!(
            key.proof_for("https://gateway.invalid").unwrap_err().hint(),
            Some("set PAYCORE_PROOF")
        );
    }
}
