//! The topology's `[tls]`: how the processes of a cluster authenticate each other.
//!
//! ```toml
//! [tls]
//! ca = "certs/ca.pem"            # relative to the topology file
//! cert = "certs/{id}.pem"        # {id} is the process name: node-1, gateway-1
//! key = "certs/{id}.key"
//! clients = "optional"           # or "required": client certificates at gateways
//! public_cert = "public.pem"     # optional: replaces `cert` on the gateways' public listeners
//! public_key = "public.key"
//! ```
//!
//! Without TLS, an attacker on the network can read and forge votes and payments, so plaintext is
//! never the default. `plaintext = true` is enough for a cluster that is entirely on loopback. Any
//! other cluster also needs `--plaintext` on every process.
//!
//! Running processes watch their files ([`follow`]), so certificates can be replaced without a
//! restart.

mod follow;

use std::path::{Path, PathBuf};

use access::tls::{ClientAuth, Identity};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::topology::Topology;
use crate::exit::Failure;

/// The section as it is written.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Tls {
    /// Disable TLS. Unless all addresses are on loopback, each process also needs `--plaintext`.
    plaintext: bool,
    /// PEM file with the certificate of the cluster's CA.
    #[schema(value_type = Option<String>)]
    ca: Option<PathBuf>,
    /// PEM file with a process's certificate. `{id}` is replaced with its name, such as `node-1` or `gateway-1`.
    #[schema(value_type = Option<String>)]
    cert: Option<PathBuf>,
    /// PEM file with a process's private key. `{id}` is replaced as in `cert`.
    #[schema(value_type = Option<String>)]
    key: Option<PathBuf>,
    /// The certificate chain that a gateway's gRPC and HTTP listeners show; `cert` when absent.
    #[schema(value_type = Option<String>)]
    public_cert: Option<PathBuf>,
    /// The private key of `public_cert`.
    #[schema(value_type = Option<String>)]
    public_key: Option<PathBuf>,
    /// Whether a gateway's callers must present a client certificate.
    clients: Clients,
    /// Where the topology's file is.
    #[serde(skip)]
    pub(super) directory: PathBuf,
}

/// Whether a gateway's callers must show a certificate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Clients {
    /// They may; their API key says who they are.
    #[default]
    Optional,
    /// They must.
    Required,
}

impl Tls {
    /// Returns the validation error, if any.
    pub(super) fn wrong(&self) -> Option<String> {
        let files = [&self.ca, &self.cert, &self.key].into_iter().flatten().count();
        if self.public_cert.is_some() != self.public_key.is_some() {
            return Some("`tls`: `public_cert` and `public_key` go together".to_owned());
        }
        if self.public_cert.is_some() && files == 0 {
            let why =
                "`tls`: `public_cert` needs TLS inside the cluster; set `ca`, `cert` and `key` too";
            return Some(why.to_owned());
        }
        match (self.plaintext, files) {
            (true, 0) | (false, 0 | 3) => None,
            (true, _) => Some(
                "`tls`: `plaintext` conflicts with `ca`, `cert` and `key`; remove it or them"
                    .to_owned(),
            ),
            (false, _) => {
                Some("`tls`: only some of `ca`, `cert` and `key` are set; set all three".to_owned())
            }
        }
    }

    /// Whether a gateway's public listeners require a client certificate.
    pub const fn callers(&self) -> ClientAuth {
        match self.clients {
            Clients::Optional => ClientAuth::Everybody,
            Clients::Required => ClientAuth::Certified,
        }
    }

    fn path(&self, file: &Path, process: &str) -> PathBuf {
        self.directory.join(file.to_string_lossy().replace("{id}", process))
    }
}

/// The paths of a process's certificate, its key and the CA that it trusts.
#[derive(Clone, Debug)]
pub struct Files {
    cluster: String,
    ca: PathBuf,
    cert: PathBuf,
    key: PathBuf,
    /// The certificate and key of a gateway's public listeners.
    public: Option<[PathBuf; 2]>,
}

impl Files {
    /// Adds the public listeners' certificate, if the topology has one. Only gateways need to read its key.
    #[must_use]
    pub fn with_public(self, tls: &Tls, process: &str) -> Self {
        let public = tls.public_cert.as_ref().zip(tls.public_key.as_ref());
        let public = public.map(|(cert, key)| [cert, key].map(|file| tls.path(file, process)));
        Self { public, ..self }
    }

    pub fn read(&self) -> Result<Identity, Failure> {
        let Self { cluster, ca, cert, key, public } = self;
        let read = |path: &Path| {
            crate::input::read_bytes(path, crate::input::DOCUMENT_BYTES_MAX)
                .map_err(|why| Failure::io(path.display(), &why))
        };
        let mut identity = Identity::new(cluster.clone(), read(ca)?, read(cert)?, read(key)?);
        if let Some([cert, key]) = public {
            identity = identity.with_public(read(cert)?, read(key)?);
        }
        identity.check().map_err(|why| Failure::config(why.to_string()))?;
        Ok(identity)
    }
}

/// The TLS files of a process, or `None` for plaintext. `process` is its name, such as `node-1`.
/// `plaintext` is the `--plaintext` flag.
///
/// # Errors
/// When there are no certificates and plaintext is not allowed.
pub fn files(
    topology: &Topology,
    process: &str,
    plaintext: bool,
) -> Result<Option<Files>, Failure> {
    let Tls { ca, cert, key, .. } = &topology.tls;
    let files = ca.as_ref().zip(cert.as_ref()).zip(key.as_ref());
    if let Some(((ca, cert), key)) = files.filter(|_| !plaintext) {
        let path = |file: &Path| topology.tls.path(file, process);
        let (ca, cert, key) = (path(ca), path(cert), path(key));
        return Ok(Some(Files { cluster: topology.name.clone(), ca, cert, key, public: None }));
    }
    if plaintext || (topology.tls.plaintext && topology.is_on_loopback()) {
        return Ok(None);
    }
    let what = if topology.tls.plaintext {
        "`tls.plaintext` is true, but the topology has addresses outside loopback"
    } else {
        "the topology sets neither certificates nor `plaintext = true` under [tls]"
    };
    Err(Failure::config(what).with_hint(
        "generate development certificates with `paycore config certs`, or \
         pass --plaintext on a trusted network",
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topology(host: &str, tls: &str) -> Result<Topology, String> {
        let text = format!(
            "name = \"t\"\nshards = 1\n[[nodes]]\nid = 1\ngrpc = \"{host}:1\"\n[[gateways]]\n\
             grpc = \"127.0.0.1:2\"\n{tls}"
        );
        let home = tempfile::tempdir().unwrap();
        let file = home.path().join("t.toml");
        std::fs::write(&file, text).unwrap();
        Topology::load(&file).map_err(|wrong| wrong[0].to_string())
    }

    #[test]
    fn plaintext_must_be_explicit_and_needs_the_flag_beyond_loopback() {
        let plain = "[tls]\nplaintext = true\n";
        let admin = format!("admin = \"0.0.0.0:3\"\n{plain}");
        for (host, tls, flag, works) in [
            ("127.0.0.1", "", false, false),
            ("127.0.0.1", "", true, true),
            ("127.0.0.1", plain, false, true),
            ("[::1]", plain, false, true),
            ("127.0.0.1", &admin, false, true),
            ("localhost", plain, false, true),
            ("10.0.0.1", plain, false, false),
            ("n1.example.com", plain, false, false),
            ("n1.example.com", plain, true, true),
        ] {
            let files = files(&topology(host, tls).unwrap(), "node-1", flag);
            assert_eq!(files.is_ok_and(|files| files.is_none()), works, "{host} {tls}");
        }
        let missing = topology("127.0.0.1", "[tls]\nca = \"a\"\ncert = \"{id}\"\nkey = \"k\"\n");
        let files = files(&missing.unwrap(), "node-1", false).unwrap().unwrap();
        let failure = files.read().unwrap_err();
        assert_eq!(failure.exit(), 74, "{failure}");
    }

    #[test]
    fn a_contradictory_section_is_refused() {
        for tls in ["plaintext = true\nca = \"a\"", "ca = \"a\"", "cert = \"a\"\nkey = \"b\""] {
            let wrong = topology("127.0.0.1", &format!("[tls]\n{tls}\n")).unwrap_err();
            assert!(wrong.contains("`tls`: "), "{wrong}");
        }
        let wrong = topology("127.0.0.1", "[tls]\nclients = \"requird\"\n").unwrap_err();
        assert!(wrong.contains("did you mean `required`?"), "{wrong}");
    }
}
