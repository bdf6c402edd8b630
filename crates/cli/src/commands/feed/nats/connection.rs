//! The connection to NATS: servers, credentials and certificates.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use app::exit::{Failure, TEMPORARY};
use async_nats::connection::State;
use async_nats::{ConnectError, ConnectErrorKind, ConnectOptions, Event, ServerError, jetstream};
use url::Url;

use super::interruption::Interruption;

#[derive(Debug, clap::Args)]
pub(super) struct Servers {
    /// The NATS server, as nats://HOST:PORT or tls://HOST:PORT; separate the servers of a cluster with commas. Off loopback, only NATS_URL can add USER:PASSWORD@ or TOKEN@
    #[arg(long, value_name = "URL", env = "NATS_URL", hide_env_values = true)]
    nats_url: String,
    /// CA certificate of the NATS server [default: the system's]
    #[arg(long, value_name = "FILE")]
    nats_ca: Option<PathBuf>,
    /// A .creds file with a NATS user's JWT and seed
    #[arg(long, value_name = "FILE")]
    nats_creds: Option<PathBuf>,
    /// Client certificate for the NATS server, in PEM
    #[arg(long, value_name = "FILE", requires = "nats_key")]
    nats_cert: Option<PathBuf>,
    /// Private key of --nats-cert, in PEM
    #[arg(long, value_name = "FILE", requires = "nats_cert")]
    nats_key: Option<PathBuf>,
    /// Allow nats:// without TLS off loopback, such as inside a tunnel
    #[arg(long)]
    nats_plaintext: bool,
}

pub(super) struct Connection {
    client: async_nats::Client,
    /// NATS reports a missing permission out of band. The request itself just times out.
    denied: Arc<OnceLock<String>>,
}

impl Connection {
    pub(super) async fn open(servers: &Servers) -> Result<Self, Interruption> {
        let urls = parse_urls(&servers.nats_url)?;
        let denied = Arc::new(OnceLock::new());
        let reported = Arc::clone(&denied);
        let options = servers.options(&urls)?.event_callback(move |event| {
            if let Event::ServerError(ServerError::Other(why)) = event
                && why.to_lowercase().contains("permissions violation")
            {
                reported.get_or_init(|| why);
            }
            std::future::ready(())
        });
        let addresses: Vec<String> = urls.iter().map(address).collect();
        match Box::pin(options.connect(&addresses)).await {
            Ok(client) => Ok(Self { client, denied }),
            Err(why) => Err(not_connected(&addresses, &why)),
        }
    }

    /// The client reconnects by itself, but never gives up or reports why it fails. So a broken
    /// connection is also reopened, which picks up renewed credentials.
    pub(super) async fn jetstream(
        &mut self,
        servers: &Servers,
    ) -> Result<jetstream::Context, Interruption> {
        if self.client.connection_state() != State::Connected {
            *self = Self::open(servers).await?;
        }
        Ok(jetstream::new(self.client.clone()))
    }

    pub(super) fn check_permissions(&self) -> Result<(), Failure> {
        let Some(why) = self.denied.get() else { return Ok(()) };
        Err(Failure::config(format!("NATS: {why}")).with_hint("allow the NATS user that subject"))
    }
}

impl Servers {
    fn options(&self, urls: &[Url]) -> Result<ConnectOptions, Failure> {
        let is_argument = std::env::var("NATS_URL").ok().as_ref() != Some(&self.nats_url);
        if is_argument && urls.iter().any(|url| !url.username().is_empty()) {
            let urls = urls.iter().map(Url::as_str);
            app::options::check_secret_argument("--nats-url", urls, "set NATS_URL")?;
        }
        let mut options = login(urls)?.name("paycore feed");
        let has_tls = self.nats_ca.is_some() || self.nats_cert.is_some();
        if !has_tls && !self.nats_plaintext {
            check_not_exposed(urls)?;
        }
        if let Some(path) = &self.nats_creds {
            options = options.credentials(&read("--nats-creds", path)?).map_err(|why| {
                Failure::config(format!("--nats-creds {}: {why}", path.display()))
            })?;
        }
        // The client reads these files itself, but does not name one that is missing.
        if let Some(ca) = &self.nats_ca {
            read("--nats-ca", ca)?;
            options = options.add_root_certificates(ca.clone()).require_tls(true);
        }
        if let (Some(cert), Some(key)) = (&self.nats_cert, &self.nats_key) {
            read("--nats-cert", cert)?;
            read("--nats-key", key)?;
            options = options.add_client_certificate(cert.clone(), key.clone()).require_tls(true);
        }
        Ok(options)
    }
}

/// Appends a newline, which the credentials parser needs and secret stores often strip.
fn read(flag: &str, path: &Path) -> Result<String, Failure> {
    let text = app::input::read_text(path)
        .map_err(|why| Failure::io(format_args!("cannot read {flag} {}", path.display()), &why))?;
    Ok(text + "\n")
}

fn parse_urls(text: &str) -> Result<Vec<Url>, Failure> {
    let parse = |text: &str| {
        let url = Url::parse(text).ok()?;
        let is_valid = matches!(url.scheme(), "nats" | "tls") && !url.host_str()?.contains(',');
        is_valid.then_some(url)
    };
    // A comma in a single URL is part of its password.
    let parts =
        if text.matches("://").count() > 1 { text.split(',').collect() } else { vec![text] };
    parts.into_iter().map(parse).collect::<Option<Vec<Url>>>().ok_or_else(|| {
        // The error does not repeat the URL, which may hold a password.
        Failure::usage("--nats-url is not a NATS URL or a list of them")
            .with_hint("write nats://127.0.0.1:4222, or nats://a:4222,nats://b:4222")
    })
}

/// Refuses a server to which the credentials and the events could go in plaintext.
fn check_not_exposed(urls: &[Url]) -> Result<(), Failure> {
    let Some(url) = urls.iter().find(|url| url.scheme() != "tls" && !is_on_loopback(url)) else {
        return Ok(());
    };
    Err(Failure::usage(format!("--nats-url: {} has no TLS, and is not on loopback", address(url)))
        .with_hint("write tls://, or add --nats-plaintext inside a tunnel"))
}

fn is_on_loopback(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// A URL without its credentials.
fn address(url: &Url) -> String {
    let port = url.port().map(|port| format!(":{port}")).unwrap_or_default();
    format!("{}://{}{port}", url.scheme(), url.host_str().unwrap_or_default())
}

fn login(urls: &[Url]) -> Result<ConnectOptions, Failure> {
    let logins = urls.iter().map(|url| (url.username(), url.password()));
    let mut logins: Vec<_> = logins.filter(|(user, _)| !user.is_empty()).collect();
    logins.dedup();
    let decode =
        |text: &str| percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned();
    match logins.as_slice() {
        [] => Ok(ConnectOptions::new()),
        [(token, None)] => Ok(ConnectOptions::with_token(decode(token))),
        [(user, Some(password))] => {
            Ok(ConnectOptions::with_user_and_password(decode(user), decode(password)))
        }
        _ => Err(Failure::usage("the servers in --nats-url have different credentials")
            .with_hint("write them once; they apply to all servers")),
    }
}

fn not_connected(addresses: &[String], why: &ConnectError) -> Interruption {
    let message = format!("cannot connect to NATS at {}: {why}", addresses.join(", "));
    let is_login = matches!(
        why.kind(),
        ConnectErrorKind::Authentication | ConnectErrorKind::AuthorizationViolation
    );
    // The client reports a refused certificate as an IO error.
    let hint = if why.to_string().to_lowercase().contains("certificate") {
        "check --nats-ca, --nats-cert and --nats-key"
    } else if is_login {
        "check the credentials in --nats-url, or --nats-creds"
    } else {
        return Interruption::Temporary(message);
    };
    Failure::new(TEMPORARY, message).with_hint(hint).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plaintext_is_refused_off_loopback() {
        let is_allowed = |text| check_not_exposed(&parse_urls(text).unwrap()).is_ok();
        assert!(is_allowed("nats://127.0.0.1:1,nats://[::1]:1,nats://localhost,tls://a"));
        assert!(!is_allowed("nats://t@a:1") && !is_allowed("tls://a,nats://10.0.0.1"));
    }

    #[test]
    fn a_comma_separates_servers_but_not_a_password() {
        let addresses = |text: &str| {
            parse_urls(text).ok().map(|urls| urls.iter().map(address).collect::<Vec<_>>().join(" "))
        };
        assert_eq!(addresses("nats://u:p@a:1, tls://b").as_deref(), Some("nats://a:1 tls://b"));
        assert_eq!(addresses("nats://u:p,q@a:1").as_deref(), Some("nats://a:1"));
        for wrong in ["", "nats://a,b", "nats://a:1,http://b", "nats://a,,nats://b"] {
            assert_eq!(addresses(wrong), None, "{wrong}");
        }
        assert!(login(&parse_urls("nats://t@a,nats://b,nats://t@c").unwrap()).is_ok());
        assert!(login(&parse_urls("nats://t@a,nats://u@b").unwrap()).is_err());
    }
}
