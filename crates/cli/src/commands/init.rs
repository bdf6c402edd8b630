//! `paycore init`: everything that a new cluster needs, in one folder.
//!
//! The folder is written under a temporary name and then renamed, so it is either whole or absent.

mod copies;
mod folder;
mod plan;
mod report;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use ledger::SHARDS_MAX;

pub(super) use self::copies::refresh as refresh_copies;
pub(super) use self::folder::{KEYS, TOPOLOGY};
pub(super) use self::plan::parse_host;
use self::plan::{NodeHost, Plan};
use self::report::Report;
use app::Invocation;
use app::config::{Topology, settings};
use app::context::{self, Aliases, Contexts};
use app::exit::Failure;

/// The default name and folder of a local cluster.
pub(super) const LOCAL: &str = "local";

/// Create the files of a new cluster, with TLS and API keys
///
/// Writes the topology, a CA and certificates, the secrets, the operator's API key and a folder for each host, and adds a
/// context for the CLI. It starts nothing, overwrites nothing, and prints the next commands.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore init 10.0.0.1 10.0.0.2 10.0.0.3 --name prod --day-offset +08:00"
)]
pub struct Args {
    /// Host name or IP address of each node. Write HOST=ZONE to name its data centre or rack
    #[arg(value_name = "HOST", required_unless_present = "local", value_parser = NodeHost::parse)]
    nodes: Vec<NodeHost>,
    /// Put three nodes and a gateway on this machine's loopback, for `paycore local start`
    #[arg(long, conflicts_with_all = ["nodes", "gateways", "leader_zones"])]
    local: bool,
    /// Hosts of the gateways, separated by commas. Write HOST=ZONE, unless the host is a node's [default: the hosts of the
    /// first three nodes, or of the first two in each leader zone]
    #[arg(long, value_name = "HOSTS", value_delimiter = ',', value_parser = NodeHost::parse)]
    gateways: Vec<NodeHost>,
    /// Zones that should lead, the best first, separated by commas [default: leaders spread over all zones]
    #[arg(long, value_name = "ZONES", value_delimiter = ',')]
    leader_zones: Vec<String>,
    /// Name of the cluster and of its context [default: prod, or local with --local]
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// Folder to create [default: the name]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Number of shards, 1 to 64: the most Raft groups that the cluster can ever have
    #[arg(long, value_name = "N", default_value_t = 16, value_parser = clap::value_parser!(u16).range(1..=i64::from(SHARDS_MAX)))]
    shards: u16,
    /// Copies of each shard, 1 to 9, and at most one for each node
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=9))]
    replicas: u8,
    /// First gRPC port on each host. Further processes there take the next ports; HTTP is at PORT+100, and each admin
    /// port is its gRPC port plus 300
    #[arg(long, value_name = "PORT", default_value_t = 7_100, value_parser = clap::value_parser!(u16).range(1..=65_000))]
    base_port: u16,
    /// Archive history that is older than 90 days in s3://BUCKET/PREFIX, or in a folder that all nodes share
    #[arg(long, value_name = "LOCATION")]
    archive: Option<String>,
    /// Offset from UTC at which business days end, such as -05:00. It can never be changed, so it is required, except that
    /// +08:00 is the default with --local and on a machine in that time zone
    #[arg(long, value_name = "OFFSET", allow_hyphen_values = true)]
    day_offset: Option<ledger::DayOffset>,
    /// Serve the probes and metrics at each host's address, for a Prometheus on another machine. They have no authentication
    /// [default: on loopback]
    #[arg(long)]
    open_admin: bool,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let plan = Plan::new(args)?;
    let text = plan.topology();
    let topology = Topology::read(Path::new("the new topology"), &text)
        .map_err(|wrong| Failure::usage(Failure::of_problems(&wrong).message()))?;
    check_choices(args, &topology)?;
    let out = args.out.clone().unwrap_or_else(|| PathBuf::from(&plan.name));
    let (parent, destination) = locate(&out)?;
    let contexts = Contexts::of_user()?;
    // Examples that are typed later must not reach production unasked.
    let may_switch = args.local && is_unconfigured(&contexts, &plan.name, invocation)?;

    app::private_files::restrict_new();
    let failed = |why| Failure::io(out.display(), &why);
    let draft = tempfile::Builder::new().prefix(".paycore-init-").tempdir_in(parent);
    let mut draft = draft.map_err(failed)?;
    folder::write(draft.path(), &plan, &topology)?;
    let is_new_context = contexts.link(&plan.name, &destination.join(folder::CONTEXT))?;
    // If another process has filled the destination meanwhile, this fails.
    if let Err(why) = std::fs::rename(draft.path(), &destination) {
        if is_new_context {
            drop(contexts.remove(&plan.name));
        }
        return Err(failed(why));
    }
    draft.disable_cleanup(true);

    // If the choice cannot be stored, the report lists it among the next commands.
    let is_current = may_switch && contexts.switch_to(&plan.name).is_ok();
    invocation.screen.show(&Report::new(&plan, &topology, &out, is_current))?;
    if topology.spare_nodes() == 0 {
        invocation.screen.warn(format_args!("with fewer than 3 replicas, no node may fail"));
    }
    if std::env::var_os("PAYCORE_API_KEY").is_some_and(|key| !key.is_empty()) {
        invocation.screen.warn(format_args!("PAYCORE_API_KEY overrides the new key; unset it"));
    }
    Ok(())
}

/// Refuses a layout that the loss of one zone would stop, and a business day that nobody chose.
fn check_choices(args: &Args, topology: &Topology) -> Result<(), Failure> {
    topology.check_new()?;
    let zones = BTreeSet::from_iter(topology.nodes.iter().map(|it| it.zone.as_ref()));
    let gateway_zones = BTreeSet::from_iter(topology.gateways.iter().map(|it| it.zone.as_ref()));
    if let [Some(zone)] = Vec::from_iter(gateway_zones).as_slice()
        && zones.len() > 1
    {
        return Err(Failure::usage(format!(
            "--gateways: all are in zone {zone}, so its loss would stop payments"
        ))
        .with_hint("add one in another zone"));
    }
    let here = jiff::Timestamp::now().to_zoned_datetime(jiff::tz::TimeZone::system());
    let (here, usual) = (here.strftime("%:z").to_string(), ledger::DayOffset::DEFAULT.to_string());
    if args.day_offset.is_some() || args.local || here == usual {
        return Ok(());
    }
    Err(Failure::usage(
        "--day-offset is missing; it says when business days end, and can never be changed",
    )
    .with_hint(format!("pass --day-offset {usual} for China; this machine is at {here}")))
}

/// The absolute paths of a new folder's parent and of the folder.
fn locate(out: &Path) -> Result<(PathBuf, PathBuf), Failure> {
    let Some(name) = out.file_name().filter(|_| out.symlink_metadata().is_err()) else {
        return Err(Failure::usage(format!(
            "{} already exists; nothing was written",
            out.display()
        ))
        .with_hint("name a new folder with --out, or another cluster with --name"));
    };
    let parent = out.parent().filter(|parent| !parent.as_os_str().is_empty());
    let parent = parent.unwrap_or(Path::new("."));
    let parent = parent.canonicalize().map_err(|why| Failure::io(parent.display(), &why))?;
    let destination = parent.join(name);
    Ok((parent, destination))
}

/// Whether the CLI points at no other cluster. If it does, switching would redirect the user's scripts.
fn is_unconfigured(
    contexts: &Contexts,
    name: &str,
    invocation: &Invocation,
) -> Result<bool, Failure> {
    if let Some(current) = contexts.current()? {
        return Ok(current == name);
    }
    let client = &invocation.settings.client;
    Ok(client.endpoint == settings::Client::default().endpoint
        && client.api_key.is_none()
        && Aliases::open(context::path()?).is_ok_and(|file| file.settings().is_empty()))
}
