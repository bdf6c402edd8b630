//! The flags of `paycore node`.

use std::path::PathBuf;

use app::Invocation;
use app::config::{Store, Topology, threads};
use app::exit::Failure;

use super::{Plan, serve};
use crate::memory_limit::MemoryLimit;
use crate::{Ports, Supervisor};

/// Run a cluster node
///
/// The node stores its log and checkpoints under --data. An id belongs to one directory for life, so the node refuses
/// another node's, and the cluster refuses an empty one under a known id.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Example:\n  paycore node --topology cluster-config/dev-1.toml --id 1 --data data/n1"
)]
pub struct Args {
    /// Topology file of the cluster
    #[arg(long, value_name = "FILE")]
    topology: Option<PathBuf>,
    /// Id of this node in the topology
    #[arg(long, value_name = "N")]
    id: Option<u64>,
    /// Data directory for the log and checkpoints
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Listen address, as HOST:PORT [default: the node's address in the topology]
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<String>,
    /// Allow connections without TLS, even to and from other machines
    #[arg(long)]
    plaintext: bool,
    /// Join an existing cluster: start empty and wait for `paycore cluster add-node` or `move-replica`
    #[arg(long)]
    join: bool,
    /// Listen address for /livez, /readyz and /metrics, as HOST:PORT; never uses TLS [default: from the topology]
    #[arg(long, value_name = "ADDRESS")]
    admin: Option<String>,
    /// Worker threads that run the groups, 1 to 64 [default: `node.threads`, or the cores available]
    #[arg(long, value_name = "N", value_parser = threads::parse)]
    threads: Option<usize>,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let settings = &invocation.settings;
    crate::memory::keep_freed_memory();
    app::logging::begin(&settings.log)?;
    let topology = args.topology.as_ref().unwrap_or(&settings.cluster.topology);
    let mut topology = Topology::load(topology).map_err(|wrong| Failure::of_problems(&wrong))?;
    let (limit, store) = (MemoryLimit::of_process(), &mut topology.store);
    store.memory_bytes = limit.budget(store.memory_bytes, Store::default().memory_bytes);
    let id = args
        .id
        .or(settings.node.id)
        .ok_or_else(|| Failure::usage("the node id is missing; pass --id N or set node.id"))?;
    let data = args.data.clone().unwrap_or_else(|| settings.node.data_dir.clone());
    app::private_files::restrict_new();
    app::private_files::restrict_existing(&data);
    let admin = args.admin.clone();
    let admin = admin.or_else(|| topology.node(id).and_then(|node| node.admin.clone()));
    let ports = Ports { admin, trace: settings.trace.clone(), ..Ports::default() };
    let files = app::config::tls::files(&topology, &format!("node-{id}"), args.plaintext)?;
    let (listen, joins) = (args.listen.clone(), args.join);
    let threads = limit.threads(args.threads.or(settings.node.threads));
    let plan = Plan {
        topology,
        id,
        listen,
        data,
        ports,
        joins,
        hands_over: true,
        files,
        partition: None,
        threads,
    };
    serve(plan, Supervisor::of_environment(), Box::pin(app::signals::asked_to_stop()))
}
