//! `paycore config cert`: issues or renews one certificate under an existing authority.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use access::tls::{Role, expiry_times};
use jiff::Timestamp;
use rcgen::{Issuer, KeyPair};
use serde::Serialize;
use x509_parser::extensions::GeneralName;

use super::{GOOD_FOR_DAYS, Holder, broken, certificate, holders, new_key, write};
use crate::commands::init::{parse_host, refresh_copies};
use app::config::Topology;
use app::exit::Failure;
use app::output::{Paint, Show};
use app::{Invocation, replace_file};

/// The names that give a certificate its role in a cluster end with this.
const ROLE_SUFFIX: &str = ".paycore";

/// Issue or renew one certificate with the CA in a directory
///
/// An existing private key is kept, and the certificate is replaced in one step. A running process uses it within two
/// seconds. In a folder from `paycore init`, the host's copy is replaced too.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore config cert node-2 --dir certs --topology cluster-config/dev-3.toml"
)]
pub(in crate::commands) struct Args {
    /// Whose certificate: a node or gateway of the topology, such as node-2 or gateway-1, or admin
    #[arg(value_name = "NAME")]
    name: String,
    /// Directory with ca.pem and ca.key, to which NAME.pem and NAME.key are written
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Topology file of the cluster
    #[arg(long, value_name = "FILE")]
    topology: PathBuf,
    /// Days for which it is valid, 1 to 3,650
    #[arg(long, value_name = "N", default_value_t = GOOD_FOR_DAYS, value_parser = clap::value_parser!(u16).range(1..=3_650))]
    days: u16,
    /// Further host names or IP addresses of a gateway, such as its load balancer's, separated by commas [default: those in
    /// the existing certificate]
    #[arg(long, value_name = "HOSTS", value_delimiter = ',', value_parser = parse_host)]
    hosts: Vec<String>,
}

#[derive(Serialize)]
struct Issued {
    certificate: String,
    key: String,
    is_key_new: bool,
    expires: String,
    hosts: Vec<String>,
}

impl Show for Issued {
    fn text(&self, paint: Paint) -> String {
        let Self { certificate, key, is_key_new, expires, hosts } = self;
        let which = if *is_key_new { "a new" } else { "the existing" };
        let hosts =
            if hosts.is_empty() { String::new() } else { format!("; hosts: {}", hosts.join(", ")) };
        format!(
            "{} {certificate}: valid until {expires}, for {which} {key}{hosts}",
            paint.good("OK")
        )
    }
}

pub(in crate::commands) fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let Args { name, dir, days, .. } = args;
    let topology = Topology::load(&args.topology).map_err(|wrong| Failure::of_problems(&wrong))?;
    let Some(mut holder) = holders(&topology).into_iter().find(|holder| holder.file == *name)
    else {
        let names: Vec<_> = holders(&topology).into_iter().map(|holder| holder.file).collect();
        let what = format!("the topology has no `{name}`");
        return Err(Failure::usage(what).with_hint(format!("name one of {}", names.join(", "))));
    };
    let (authority, issuer) = read_authority(dir)?;
    let (pem_path, key_path) = (dir.join(format!("{name}.pem")), dir.join(format!("{name}.key")));
    add_hosts(&mut holder, &args.hosts, &pem_path)?;
    let is_key_new = !key_path.exists();
    let key = if is_key_new { new_key().map_err(broken)? } else { read_key(&key_path)? };
    let pem = certificate(&holder, &topology.name, &key, *days, &issuer).map_err(broken)?;
    if is_key_new {
        write(&key_path, &key.serialize_pem(), 0o600)?;
    }
    if pem_path.exists() {
        replace_file::write(&pem_path, &pem)?;
    } else {
        write(&pem_path, &pem, 0o644)?;
    }
    if is_key_new {
        refresh_copies(&key_path, &invocation.screen)?;
    }
    refresh_copies(&pem_path, &invocation.screen)?;

    let (expires, authority_expires) = (expiry(&pem), expiry(&authority));
    invocation.screen.show(&Issued {
        certificate: pem_path.display().to_string(),
        key: key_path.display().to_string(),
        is_key_new,
        expires: expires.to_string(),
        hosts: holder.hosts,
    })?;
    if authority_expires < expires {
        invocation.screen.warn(format_args!("the CA expires earlier, at {authority_expires}"));
    }
    Ok(())
}

/// Adds the hosts that were asked for. Without any, a gateway keeps those of its `existing` certificate, so that a renewal does
/// not lock out the clients of a load balancer.
fn add_hosts(holder: &mut Holder, asked: &[String], existing: &Path) -> Result<(), Failure> {
    let is_gateway = matches!(holder.role, Role::Gateway);
    if !is_gateway && !asked.is_empty() {
        return Err(Failure::usage(format!("--hosts: {} is not a gateway", holder.file))
            .with_hint("clients connect only to gateways; name one, such as gateway-1"));
    }
    if let Some(host) = asked.iter().find(|host| host.ends_with(ROLE_SUFFIX)) {
        return Err(Failure::usage(format!("--hosts: `{host}` would be a role in a cluster"))
            .with_hint(format!("use a name that does not end in {ROLE_SUFFIX}")));
    }
    let keeps = is_gateway && asked.is_empty() && existing.exists();
    let further =
        if keeps { hosts_in(&read(existing)?).unwrap_or_default() } else { asked.to_vec() };
    for host in further {
        if !holder.hosts.contains(&host) {
            holder.hosts.push(host);
        }
    }
    Ok(())
}

/// The host names and IP addresses in a certificate, without its roles.
fn hosts_in(pem: &str) -> Option<Vec<String>> {
    let (_, pem) = x509_parser::pem::parse_x509_pem(pem.as_bytes()).ok()?;
    let certificate = pem.parse_x509().ok()?;
    let names = certificate.subject_alternative_name().ok()??;
    let hosts = names.value.general_names.iter().filter_map(|name| match *name {
        GeneralName::DNSName(host) if !host.ends_with(ROLE_SUFFIX) => Some(host.to_owned()),
        GeneralName::IPAddress(bytes) => {
            let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
            let ip = v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from));
            ip.ok().map(|ip| ip.to_string())
        }
        _ => None,
    });
    Some(hosts.collect())
}

/// Returns the certificate in `ca.pem` that matches `ca.key`, and an issuer built from the two. The
/// file holds several certificates during a CA rotation.
fn read_authority(dir: &Path) -> Result<(String, Issuer<'static, KeyPair>), Failure> {
    const END: &str = "-----END CERTIFICATE-----";
    let (pem_path, key_path) = (dir.join("ca.pem"), dir.join("ca.key"));
    let (all, key) = (read(&pem_path)?, read_key(&key_path)?);
    let own = all.split_inclusive(END).find(|pem| has_public_key(pem, &key)).ok_or_else(|| {
        let what =
            format!("{}: no certificate belongs to {}", pem_path.display(), key_path.display());
        Failure::config(what).with_hint("put the CA's certificate and its own key there")
    })?;
    let issuer = Issuer::from_ca_cert_pem(own, key)
        .map_err(|why| Failure::config(format!("{}: {why}", pem_path.display())))?;
    Ok((own.to_owned(), issuer))
}

fn has_public_key(pem: &str, key: &KeyPair) -> bool {
    x509_parser::pem::parse_x509_pem(pem.as_bytes()).is_ok_and(|(_, pem)| {
        pem.parse_x509().is_ok_and(|certificate| {
            certificate.public_key().subject_public_key.data.as_ref() == key.public_key_raw()
        })
    })
}

fn read(path: &Path) -> Result<String, Failure> {
    app::input::read_text(path).map_err(|why| Failure::io(path.display(), &why))
}

fn read_key(path: &Path) -> Result<KeyPair, Failure> {
    KeyPair::from_pem(&read(path)?).map_err(|why| {
        Failure::config(format!("{}: {why}", path.display()))
            .with_hint("it must be an unencrypted PKCS #8 key; convert it with `openssl pkey`")
    })
}

fn expiry(pem: &str) -> Timestamp {
    let at_s = expiry_times(pem.as_bytes()).next();
    at_s.and_then(|at_s| Timestamp::from_second(at_s).ok()).unwrap_or_default()
}
