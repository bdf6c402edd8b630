//! The listener's configuration file. A field's doc comment is its description in the configuration reference.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use app::config::{Problem, Topology, WebhookTransport};
use app::exit::Failure;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::format::ID_CHARS_MAX;

/// The longest id of a key. A certificate's serial number has 40 characters.
const KEY_ID_CHARS_MAX: usize = 64;

/// The configuration of a listener.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// Address to listen on, as `HOST:PORT`. It serves plain HTTP, so any address but loopback needs `plaintext`.
    pub(crate) listen: String,
    /// Allow `listen` off loopback, where the network to the TLS proxy is trusted.
    #[serde(default)]
    plaintext: bool,
    /// Where merchants and the cluster's nodes reach the listener, as `https://HOST` with an optional port.
    pub(crate) url: String,
    /// The cluster's topology file. Its `[callbacks]` decides where notifications may go, and through which proxy.
    topology: String,
    /// PEM file with the RSA key that signs responses and notifications.
    pub(crate) private_key: String,
    /// The name under which merchants know its public key, such as `PUB_KEY_ID_0001`.
    pub(crate) public_key_id: String,
    /// The merchants that may call.
    pub(crate) merchants: Vec<MerchantSpec>,
    #[serde(skip)]
    directory: PathBuf,
}

/// One merchant.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct MerchantSpec {
    /// The merchant id in requests.
    pub(crate) mchid: String,
    /// The app id in requests.
    pub(crate) appid: String,
    /// The merchant's CNY account, by id or alias. The listener uses its webhook endpoint.
    pub(crate) account: String,
    /// The serial number under which the merchant signs.
    pub(crate) serial_no: String,
    /// PEM file with the merchant's RSA public key.
    pub(crate) public_key: String,
    /// File with the 32 characters that encrypt the merchant's notifications.
    pub(crate) apiv3_key: String,
    /// Sign under the platform certificate's serial number, not `public_key_id`, if a request's `Wechatpay-Serial` names neither.
    #[serde(default)]
    pub(crate) certificate_mode: bool,
    /// Accounts that the merchant may spend from through the `/sandbox` calls. List test accounts only.
    #[serde(default)]
    pub(crate) test_payers: Vec<String>,
}

impl Config {
    pub fn load(path: &Path) -> Result<Self, Failure> {
        let text = app::input::read_text(path).map_err(|why| Failure::io(path.display(), &why))?;
        let mut config: Self = toml::from_str(&text)
            .map_err(|why| Failure::of_problems(&[Problem::in_toml(path, &text, &why)]))?;
        config.directory = path.with_file_name("");
        config.url = config.url.trim_end_matches('/').to_owned();
        config.check().map_err(|why| Failure::config(format!("{}: {why}", path.display())))?;
        Ok(config)
    }

    fn check(&self) -> Result<(), String> {
        if !app::outbound::is_origin(&self.url) {
            return Err(format!("`url` is {:?}; write https://HOST, without a path", self.url));
        }
        if !self.plaintext && !app::outbound::is_loopback(&format!("http://{}", self.listen)) {
            return Err(format!(
                "`listen` is {:?}, where orders would cross the network unencrypted; listen on loopback beside the TLS proxy, \
                 or set `plaintext = true`",
                self.listen
            ));
        }
        check_id("public_key_id", &self.public_key_id, KEY_ID_CHARS_MAX)?;
        let mut seen = BTreeSet::new();
        for MerchantSpec { mchid, appid, serial_no, .. } in &self.merchants {
            check_id("mchid", mchid, ID_CHARS_MAX)?;
            check_id("appid", appid, ID_CHARS_MAX)?;
            check_id("serial_no", serial_no, KEY_ID_CHARS_MAX)?;
            if !seen.insert(mchid) {
                return Err(format!("two merchants have the `mchid` {mchid:?}"));
            }
        }
        Ok(())
    }

    /// Reads a key file. An error from `parse` describes what the file should contain.
    pub(crate) fn read_key<T>(
        &self,
        file: &str,
        parse: fn(&str) -> Result<T, &'static str>,
    ) -> Result<T, Failure> {
        let path = self.directory.join(file);
        let text = app::input::read_text(&path).map_err(|why| Failure::io(path.display(), &why))?;
        parse(text.trim())
            .map_err(|wanted| Failure::config(format!("{} must hold {wanted}", path.display())))
    }

    /// The rules under which the cluster sends webhooks.
    pub(crate) fn transport(&self) -> Result<WebhookTransport, Failure> {
        let path = self.directory.join(&self.topology);
        let topology = Topology::load(&path).map_err(|wrong| Failure::of_problems(&wrong))?;
        topology.webhook_transport()?.ok_or_else(|| {
            Failure::config(format!("{} has no [callbacks]", path.display()))
                .with_hint("add it on all nodes and gateways; notifications travel as webhooks")
        })
    }
}

fn check_id(key: &str, id: &str, chars_max: usize) -> Result<(), String> {
    let is_plain = id.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    if is_plain && (1..=chars_max).contains(&id.len()) {
        return Ok(());
    }
    Err(format!("`{key}` is {id:?}; use 1 to {chars_max} letters, digits or `_`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_http_stays_on_loopback_unless_it_is_allowed() {
        let check = |listener: &str| {
            let rest = "url = 'https://pay.example'\ntopology = ''\nprivate_key = ''\npublic_key_id = 'K'\nmerchants = []";
            toml::from_str::<Config>(&format!("{listener}\n{rest}")).unwrap().check()
        };
        assert!(check("listen = '0.0.0.0:7500'").unwrap_err().contains("unencrypted"));
        assert_eq!(check("listen = '0.0.0.0:7500'\nplaintext = true"), Ok(()));
        assert_eq!(check("listen = '[::1]:7500'"), Ok(()));
    }
}
