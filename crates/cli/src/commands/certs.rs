//! `paycore config certs`: certificates for trying out a cluster with TLS.

pub(super) mod one;

use std::fs::File;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use access::tls::{Role, node_name};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
};
use serde::Serialize;

use app::Invocation;
use app::config::{GatewaySpec, Topology};
use app::exit::Failure;
use app::output::{Paint, Show};

/// The default validity: long enough not to interrupt development, but too short to rely on
/// permanently.
const GOOD_FOR_DAYS: u16 = 397;

/// Replacing a production CA touches every process and client, so it outlasts many certificates.
const PRODUCTION_CA_DAYS: u16 = 3_650;

#[derive(Clone, Copy)]
pub(super) enum Purpose {
    Development,
    Production,
}

/// Generate a development CA and certificates for a topology's nodes and gateways
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore config certs --out certs --topology cluster-config/dev-3.toml"
)]
pub(super) struct Args {
    /// Output directory; created if missing, and must not contain certificates
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Topology file of the cluster
    #[arg(long, value_name = "FILE")]
    topology: PathBuf,
}

pub(super) fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let topology = Topology::load(&args.topology).map_err(|wrong| Failure::of_problems(&wrong))?;
    std::fs::create_dir_all(&args.out).map_err(|why| Failure::io(args.out.display(), &why))?;
    let files = make(&topology, &args.out, Purpose::Development)?;
    invocation.screen.show(&Made { directory: args.out.display().to_string(), files })?;
    invocation.screen.say(format_args!("for development: keep ca.key away from a real cluster"));
    Ok(())
}

#[derive(Serialize)]
struct Made {
    directory: String,
    files: Vec<String>,
}

impl Show for Made {
    fn text(&self, paint: Paint) -> String {
        format!("{} {}: {}", paint.good("OK"), self.directory, self.files.join(" "))
    }
}

/// A node, gateway or client that gets a certificate.
struct Holder {
    /// The base name of its files.
    file: String,
    role: Role,
    node: Option<u64>,
    /// The host names that peers connect to.
    hosts: Vec<String>,
}

/// Writes a new CA and all certificates. Returns the file names.
pub(super) fn make(
    topology: &Topology,
    out: &Path,
    purpose: Purpose,
) -> Result<Vec<String>, Failure> {
    let authority = authority(&topology.name, purpose).map_err(broken)?;
    let mut files = vec!["ca.pem".to_owned(), "ca.key".to_owned()];
    write(&out.join("ca.pem"), &authority.pem(), 0o644)?;
    write(&out.join("ca.key"), &authority.key().serialize_pem(), 0o600)?;
    for holder in holders(topology) {
        let key = new_key().map_err(broken)?;
        let certificate = certificate(&holder, &topology.name, &key, GOOD_FOR_DAYS, &authority)
            .map_err(broken)?;
        let (pem, secret) = (format!("{}.pem", holder.file), format!("{}.key", holder.file));
        write(&out.join(&pem), &certificate, 0o644)?;
        write(&out.join(&secret), &key.serialize_pem(), 0o600)?;
        files.extend([pem, secret]);
    }
    Ok(files)
}

fn holders(topology: &Topology) -> Vec<Holder> {
    let nodes = topology.nodes.iter().map(|node| Holder {
        file: format!("node-{}", node.id),
        role: Role::Node,
        node: Some(node.id),
        hosts: vec![host(&node.grpc)],
    });
    let gateways = topology.gateways.iter().zip(1_usize..).map(|(gateway, number)| Holder {
        file: format!("gateway-{number}"),
        role: Role::Gateway,
        node: None,
        hosts: gateway_hosts(gateway),
    });
    let (role, node) = (Role::Client, None);
    let admin = Holder { file: "admin".to_owned(), role, node, hosts: Vec::new() };
    nodes.chain(gateways).chain([admin]).collect()
}

fn gateway_hosts(gateway: &GatewaySpec) -> Vec<String> {
    let mut hosts = vec![host(&gateway.grpc)];
    hosts.extend(gateway.http.as_deref().map(host));
    hosts.dedup();
    hosts
}

/// The host part of an address, without IPv6 brackets.
fn host(address: &str) -> String {
    let host = address.rsplit_once(':').map_or(address, |(host, _port)| host);
    host.trim_matches(['[', ']']).to_owned()
}

fn authority(
    cluster: &str,
    purpose: Purpose,
) -> Result<CertifiedIssuer<'static, KeyPair>, rcgen::Error> {
    let (kind, days) = match purpose {
        Purpose::Development => ("development authority", GOOD_FOR_DAYS),
        Purpose::Production => ("authority", PRODUCTION_CA_DAYS),
    };
    let mut params = begun(&format!("paycore {cluster} {kind}"), Vec::new(), days)?;
    // The CA signs only leaf certificates.
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    CertifiedIssuer::self_signed(params, new_key()?)
}

/// A certificate for `key` that is valid for `days`, as PEM.
fn certificate(
    holder: &Holder,
    cluster: &str,
    key: &KeyPair,
    days: u16,
    authority: &Issuer<'_, KeyPair>,
) -> Result<String, rcgen::Error> {
    let mut names = holder.hosts.clone();
    names.push(holder.role.name_in(cluster));
    names.extend(holder.node.map(|node| node_name(node, cluster)));
    let mut params = begun(&format!("paycore {cluster} {}", holder.file), names, days)?;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    // Nodes and gateways are both TLS clients and TLS servers.
    params.extended_key_usages = match holder.role {
        Role::Node | Role::Gateway => {
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth]
        }
        Role::Client => vec![ExtendedKeyUsagePurpose::ClientAuth],
    };
    params.use_authority_key_identifier_extension = true;
    Ok(params.signed_by(key, authority)?.pem())
}

fn begun(name: &str, names: Vec<String>, days: u16) -> Result<CertificateParams, rcgen::Error> {
    let mut params = CertificateParams::new(names)?;
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    let today = Timestamp::now().to_zoned_datetime(TimeZone::UTC).date();
    // Start a day early to allow for clock skew.
    let midnight = |date: Date| {
        let number = |field: i8| u8::try_from(field).expect("months and days are above 0");
        rcgen::date_time_ymd(date.year().into(), number(date.month()), number(date.day()))
    };
    params.not_before = midnight(today.saturating_sub(Span::new().days(1)));
    params.not_after = midnight(today.saturating_add(Span::new().days(i32::from(days))));
    Ok(params)
}

/// rcgen's default is P-384, with which each handshake takes many times as long to sign.
fn new_key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
}

#[expect(clippy::needless_pass_by_value, reason = "`map_err` passes the error by value")]
fn broken(why: rcgen::Error) -> Failure {
    Failure::internal(format!("cannot generate a certificate: {why}"))
}

/// Creates a file and never overwrites one: a new CA would not match existing certificates.
pub(super) fn write(path: &Path, text: &str, mode: u32) -> Result<(), Failure> {
    let new = File::options().write(true).create_new(true).mode(mode).open(path);
    new.and_then(|mut file| file.write_all(text.as_bytes()))
        .map_err(|why| Failure::io(path.display(), &why))
}
