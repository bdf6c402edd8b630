//! The files of a new cluster. A host's folder is a subset of the operator's, under the same paths.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use access::MacKey;
use access::keyring::Scope;

use super::plan::{Host, Plan};
use crate::commands::certs::{self, Purpose};
use app::config::Topology;
use app::context::Target;
use app::exit::Failure;
use app::key_file::{self, NewKey};

pub(in crate::commands) const TOPOLOGY: &str = "cluster.toml";
pub(in crate::commands) const KEYS: &str = "keys.toml";
pub(super) const CONTEXT: &str = "context.toml";
pub(super) const CERTS: &str = "certs";
pub(super) const HOSTS: &str = "hosts";
pub(super) const CALLBACKS_SECRET: &str = "secrets/callbacks.secret";
pub(super) const PASSWORDS_SECRET: &str = "secrets/passwords.secret";

/// Tells the gateway's systemd unit its number.
const GATEWAY_ENVIRONMENT: &str = "gateway.env";

/// `@FILES@` stands for the host's files.
const INSTALL: &str = include_str!("install.sh");

/// Fills an empty folder.
pub(super) fn write(root: &Path, plan: &Plan, topology: &Topology) -> Result<(), Failure> {
    create(&root.join(TOPOLOGY), &plan.topology(), 0o600)?;
    create_directory(&root.join(CERTS))?;
    certs::make(topology, &root.join(CERTS), Purpose::Production)?;
    for file in [CALLBACKS_SECRET, PASSWORDS_SECRET] {
        let secret = MacKey::random()
            .map_err(|why| Failure::internal(format!("cannot generate a secret: {why}")))?;
        create(&root.join(file), &secret.reveal(), 0o600)?;
    }
    let operator =
        NewKey { name: "root".into(), tenant: 0, scope: Scope::Admin, expires: None, rate: None };
    let key = key_file::add(&root.join(KEYS), operator)?;
    let target = Target {
        endpoint: plan.endpoint(),
        ca: Some(Path::new(CERTS).join("ca.pem")),
        api_key: Some(key.reveal().as_str().into()),
        plaintext: false,
        topology: Some(TOPOLOGY.into()),
    };
    target.write(&root.join(CONTEXT))?;
    for (name, host) in plan.hosts() {
        write_host(&root.join(HOSTS).join(name), &host)?;
    }
    Ok(())
}

fn write_host(folder: &Path, host: &Host) -> Result<(), Failure> {
    let mut files = vec![TOPOLOGY.to_owned(), format!("{CERTS}/ca.pem"), CALLBACKS_SECRET.into()];
    let identity = |process: String| ["pem", "key"].map(|end| format!("{CERTS}/{process}.{end}"));
    if let Some(id) = host.node {
        files.extend(identity(format!("node-{id}")));
    }
    if let Some(number) = host.gateway {
        files.extend(identity(format!("gateway-{number}")));
        files.extend([PASSWORDS_SECRET, KEYS].map(str::to_owned));
    }
    files.iter().try_for_each(|file| link(folder, Path::new(file)))?;
    if let Some(number) = host.gateway {
        create(&folder.join(GATEWAY_ENVIRONMENT), &format!("GATEWAY_NUMBER={number}\n"), 0o600)?;
        files.push(GATEWAY_ENVIRONMENT.to_owned());
    }
    create(&folder.join("install"), &INSTALL.replace("@FILES@", &files.join(" ")), 0o700)
}

/// Puts a link to one of the operator's files into a host's folder. A copy would miss the operator's edits.
fn link(folder: &Path, file: &Path) -> Result<(), Failure> {
    let path = folder.join(file);
    path.parent().map(create_directory).transpose()?;
    let to_root: PathBuf = file.components().map(|_| "..").chain([".."]).collect();
    symlink(to_root.join(file), &path).map_err(|why| Failure::io(path.display(), &why))
}

fn create(path: &Path, text: &str, mode: u32) -> Result<(), Failure> {
    path.parent().map(create_directory).transpose()?;
    certs::write(path, text, mode)
}

fn create_directory(path: &Path) -> Result<(), Failure> {
    fs::create_dir_all(path).map_err(|why| Failure::io(path.display(), &why))
}
