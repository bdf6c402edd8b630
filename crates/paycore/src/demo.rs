//! `paycore demo`: three real nodes and a gateway in one process, for trying paycore out.
//!
//! Each node has its own thread, port, log and data directory, and syncs its writes. Only the
//! process is shared. The demo opens sample accounts, starts a simulated bank, and prints commands
//! to try.

mod bench;
mod biller;
mod customers;
mod faults;
mod history;
mod node;
mod rush;
mod scaling;
mod services;
mod tariff;
mod wallet;
mod wechat;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use access::MacKey;
use ledger::{AccountId, GroupId, Time};
use tokio::sync::watch;
use tonic::transport::{Channel, Endpoint};
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::cluster::shard_client::ShardClient;
use wire::proto::cluster::{ReadRequest, ReplicaStatus, StatusQuestion};
use wire::proto::v1::directory_client::DirectoryClient;
use wire::proto::v1::payments_client::PaymentsClient;
use wire::proto::v1::{Alias, Money, OpenAccountRequest, PutAliasRequest};
use wire::status::DecodedStatus;

use app::Invocation;
use app::config::{Topology, Trace};
use app::context::{self, Aliases, Contexts};
use app::exit::Failure;
use app::output::Screen;
use bank::{self, Secret};
use loadtest::bench::Workload;
use server::gateway::Authentication;
use server::{Ports, Sockets, Supervisor, gateway as gateway_process, node as node_process};

use self::customers::Customers;
use self::faults::Faults;

const NODES: u16 = 3;

const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// The shards of a new demo: enough for most payments to cross shards.
const SHARDS: u16 = 4;

/// The groups of a new demo, which can then be split as well as merged.
const GROUPS: u16 = 2;

const TOPOLOGY: &str = "cluster.toml";

/// The offset of the gateway's HTTP port from its gRPC port.
const HTTP_ABOVE: u16 = 100;

/// The offset of the bank's port from the gateway's gRPC port.
const BANK_ABOVE: u16 = 200;

/// The timeout for the first election.
const READY_MAX: Duration = Duration::from_secs(30);

/// The polling interval while waiting for it.
const ASK_EVERY: Duration = Duration::from_millis(20);

/// The accounts of the demo: alias, and opening balance in fen.
const ACCOUNTS: [(&str, i64); 3] =
    [("acc_lin", 10_000_000), ("acc_wang", 5_000_000), ("acc_shop", 10_000_000)];

/// The accounts in data created by release 0.1.0. Their keys replay only with these balances.
const RELEASED_ACCOUNTS: [(&str, i64); 2] = [("acc_lin", 100_000), ("acc_wang", 50_000)];

/// The offset of a process's admin port from its gRPC port.
const ADMIN_ABOVE: u16 = 300;

/// Run a local demo cluster with sample accounts
///
/// Runs three nodes, a gateway and a simulated bank in one process, and prints commands to try.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore demo --random-ports")]
pub(crate) struct Args {
    /// Gateway's gRPC port. Node N uses PORT+N, HTTP PORT+100 and the bank PORT+200; each admin port is its gRPC port
    /// plus 300
    #[arg(long, value_name = "PORT", default_value_t = 7_100, conflicts_with = "random_ports")]
    base_port: u16,
    /// Serve gRPC and HTTP on this IP address, such as 0.0.0.0 in a container. Anyone who reaches it is the operator
    /// [default: 127.0.0.1]
    #[arg(long, value_name = "IP", conflicts_with = "bench")]
    listen: Option<IpAddr>,
    /// Hosts that a request's Host and Origin may name beside loopback, separated by commas
    #[arg(long, value_name = "HOSTS", value_delimiter = ',')]
    allowed_hosts: Vec<String>,
    /// Use any free ports
    #[arg(long)]
    random_ports: bool,
    /// Number of Raft groups that carry the demo's 4 shards. An existing data directory keeps its groups [default: 2]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=i64::from(SHARDS)))]
    groups: Option<u16>,
    /// Run a bench workload, then exit. The transfer workloads and envelope-rush use the demo cluster; the others start
    /// their own processes on free ports
    #[arg(long, value_name = "WORKLOAD", value_enum)]
    bench: Option<Workload>,
    /// Open the bench report in a browser afterwards
    #[arg(long, requires = "bench")]
    open: bool,
    /// Keep data in this directory instead of deleting it on exit
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Create the demo with a test clock, for `paycore clock advance`. START is a date (midnight UTC) or an RFC 3339
    /// time, and defaults to now. An existing data directory keeps its clock
    #[arg(long, value_name = "START", num_args = 0..=1, require_equals = true, default_missing_value = "now", value_parser = test_clock_start, conflicts_with = "bench")]
    test_clock: Option<Time>,
    /// Also serve the WeChat Pay API v3 wire format on PORT+400, and print the keys and ids to use
    #[arg(long, conflicts_with = "bench")]
    wechatpay: bool,
    /// Flags for the bench, such as `-- --duration 10s`
    #[arg(last = true, value_name = "BENCH_FLAGS", requires = "bench")]
    bench_flags: Vec<String>,
}

fn test_clock_start(text: &str) -> Result<Time, String> {
    if text == "now" { Ok(Time(runtime::wall_ms())) } else { app::config::test_time(text) }
}

/// Runs the demo until it is asked to stop.
pub(crate) fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    if let Some(workload) = args.bench.filter(|workload| workload.wants_own_cluster()) {
        return bench::alone(args, workload);
    }
    let mut log = invocation.settings.log.clone();
    if log.level == "info" {
        // Keep the screen for the demo's output. Warnings still show, except that a node has no connection to a peer, which
        // is normal while the nodes start.
        log.level = "warn,consensus::transport::dial=error".to_owned();
    }
    app::logging::begin(&log)?;
    app::private_files::restrict_new();
    let temporary =
        tempfile::tempdir().map_err(|why| Failure::io("a temporary directory", &why))?;
    let data = args.data.clone().unwrap_or_else(|| temporary.path().to_owned());
    std::fs::create_dir_all(&data).map_err(|why| Failure::io(data.display(), &why))?;
    let (ports, sockets) = open_ports(args)?;
    let wechat_socket =
        args.wechatpay.then(|| bind(args, LOOPBACK, wechat::PORT_ABOVE)).transpose()?;
    let topology = topology(&data, &ports, args)?;
    if let Some(ip) = args.listen {
        warn_of_listening(ip, args, invocation);
    }

    let (stop, stopping) = watch::channel(false);
    let faults =
        Arc::new(Faults::new(topology.nodes.iter().map(|node| node.id), data.join(TOPOLOGY)));
    let threads = start(&topology, &data, &sockets, args, &faults, &stopping)?;
    let shown = app::block_on(async {
        let statuses = ready(&topology, &threads, 0).await?;
        let groups = ready_groups(&topology, &threads).await?;
        tariff::publish(gateway_address(&topology)).await?;
        open_accounts(&topology).await?;
        Box::pin(wallet::open(gateway_address(&topology))).await?;
        Box::pin(services::open(gateway_address(&topology))).await?;
        // A bench does not need the sample customers, and their loans would appear in its audit.
        let customers = match args.bench {
            None => {
                Box::pin(Customers::open(gateway_address(&topology), &invocation.screen)).await?
            }
            Some(_) => None,
        };
        show_pages(&invocation.screen, &topology, customers.as_ref())?;
        show(args, invocation, &topology, &statuses, &groups)?;
        let mut listener = None;
        if let Some(socket) = wechat_socket {
            let start = wechat::Listener::start(&data, gateway_address(&topology), socket);
            listener.insert(Box::pin(start).await?).show(&invocation.screen)?;
        }
        invocation.screen.line("\nCtrl-C ends it.")?;
        if let Some(workload) = args.bench {
            return bench::run(args, workload, Some(gateway_address(&topology))).await;
        }
        let ended = tokio::select! {
            asked = app::signals::asked_to_stop() => asked,
            () = any_ended(&threads) => Ok(()),
            () = faults.rush.serve(gateway_address(&topology)) => Ok(()),
        };
        if let Some(listener) = listener {
            listener.server.stop().await;
        }
        ended
    });
    stop.send_replace(true);
    let ended = threads.into_iter().map(|thread| match thread.join() {
        Ok(ended) => ended,
        Err(_panic) => Err(Failure::internal("a part of the demo panicked")),
    });
    // A thread's own error is more informative than the report that it ended.
    ended.fold(Ok(()), Result::and).and(shown)
}

fn warn_of_listening(ip: IpAddr, args: &Args, invocation: &Invocation) {
    let hosts = if args.allowed_hosts.is_empty() {
        "List the names by which HTTP clients call it in --allowed-hosts, which does not guard gRPC"
    } else {
        "--allowed-hosts guards only HTTP, not gRPC"
    };
    invocation.screen.warn(format_args!(
            "the demo listens on {ip} without TLS or API keys: anyone who reaches it is the operator, and can \
         make it call any address. {hosts}"
        ));
}

/// Binds all ports and keeps them open. The order is gRPC and admin for the gateway and for each
/// node, then HTTP, then the bank.
fn open_ports(args: &Args) -> Result<(Vec<SocketAddr>, Sockets), Failure> {
    let (mut addresses, mut open) = (Vec::new(), Vec::new());
    let both = |number: u16| [number, number.saturating_add(ADMIN_ABOVE)];
    for above in (0..=NODES).flat_map(both).chain([HTTP_ABOVE, BANK_ABOVE]) {
        let is_api = matches!(above, 0 | HTTP_ABOVE);
        let listener = bind(args, args.listen.filter(|_| is_api).unwrap_or(LOOPBACK), above)?;
        let mut address = listener.local_addr().map_err(|why| Failure::io("a port", &why))?;
        // The demo's own calls, and the addresses that it prints, need one that can be connected to.
        if address.ip().is_unspecified() {
            address.set_ip(if address.is_ipv4() { LOOPBACK } else { Ipv6Addr::LOCALHOST.into() });
        }
        addresses.push(address);
        open.push((address.to_string(), listener));
    }
    Ok((addresses, Sockets::opened(open)))
}

/// Binds the port at an offset from the base port, or any free port.
fn bind(args: &Args, ip: IpAddr, above: u16) -> Result<TcpListener, Failure> {
    let wanted = if args.random_ports { 0 } else { args.base_port.saturating_add(above) };
    TcpListener::bind((ip, wanted)).map_err(|why| {
        if why.kind() == std::io::ErrorKind::AddrNotAvailable {
            return Failure::usage(format!("--listen: {ip} is not an address of this machine"));
        }
        Failure::io(format!("port {wanted}"), &why)
            .with_hint("choose others with --base-port PORT, or --random-ports")
    })
}

/// Writes the demo's topology into its data directory, and loads it.
fn topology(data: &Path, ports: &[SocketAddr], args: &Args) -> Result<Topology, Failure> {
    use std::fmt::Write as _;
    let (shards, test_clock) = (shard_count(data), args.test_clock);
    let groups = args.groups.unwrap_or(GROUPS).min(shards);
    let mut text =
        format!("# The demo's own.\nname = \"demo\"\nshards = {shards}\ngroups = {groups}\n");
    let [listeners @ .., http, bank] = ports else {
        return Err(Failure::internal("the demo has too few ports"));
    };
    for (number, [grpc, admin]) in listeners.as_chunks::<2>().0.iter().enumerate() {
        let head = match number {
            0 => format!("[[gateways]]\nhttp = \"{http}\""),
            id => format!("[[nodes]]\nid = {id}"),
        };
        let written = writeln!(text, "\n{head}\ngrpc = \"{grpc}\"\nadmin = \"{admin}\"");
        written.expect("writing to a string does not fail");
    }
    text.push_str("\n[tls]\nplaintext = true\n");
    let bank =
        format!("address = \"{bank}\"\nsecret = \"bank.secret\"\nnotify = \"http://{http}\"");
    text.push_str(&format!("\n[[banks]]\nname = \"sim\"\nnumber = 1\nplaintext = true\n{bank}\n"));
    text.push_str("\n[callbacks]\nsecret = \"callbacks.secret\"\nprivate = true\n");
    text.push_str("\n[passwords]\nsecret = \"passwords.secret\"\n");
    if consensus::has_test_clock(&data.join("n1")) || test_clock.is_some() {
        text.push_str("\n[test_clock]\n");
        text.extend(test_clock.map(|start| format!("start = \"{}\"\n", app::output::time(start))));
    }
    for name in ["bank.secret", "callbacks.secret", "passwords.secret"] {
        let secret = MacKey::random().map_err(|why| Failure::internal(why.to_string()))?.reveal();
        let path = data.join(name);
        // Keep existing secrets, because stored passwords and fingerprints depend on them.
        if path.exists() {
            continue;
        }
        let file = std::fs::File::options().write(true).create_new(true).mode(0o600).open(&path);
        file.and_then(|file| file.write_all_at(secret.as_bytes(), 0))
            .map_err(|why| Failure::io(path.display(), &why))?;
    }
    let path = data.join(TOPOLOGY);
    std::fs::write(&path, text).map_err(|why| Failure::io(path.display(), &why))?;
    Topology::load(&path).map_err(|wrong| Failure::of_problems(&wrong))
}

/// Existing data keeps its shard count. Data that records none has one shard.
fn shard_count(data: &Path) -> u16 {
    let nodes = || (1..=NODES).map(|id| data.join(format!("n{id}")));
    let recorded = nodes().find_map(|node| consensus::recorded_shard_count(&node));
    recorded.unwrap_or_else(|| if nodes().any(|node| node.exists()) { 1 } else { SHARDS })
}

type Part = JoinHandle<Result<(), Failure>>;

fn start(
    topology: &Topology,
    data: &Path,
    sockets: &Sockets,
    args: &Args,
    faults: &Arc<Faults>,
    stopping: &watch::Receiver<bool>,
) -> Result<Vec<Part>, Failure> {
    let mut threads = Vec::new();
    let name = |what: &str| std::thread::Builder::new().name(what.to_owned());
    for spec in &topology.nodes {
        let data = data.join(format!("n{}", spec.id));
        let (id, topology) = (spec.id, topology.clone());
        let ports =
            Ports { admin: spec.admin.clone(), sockets: sockets.clone(), ..Ports::default() };
        let (is_stopped, partition) = faults.of(id);
        let (partition, stopping) = (Some(partition), stopping.clone());
        let plan = node_process::Plan {
            topology,
            id,
            listen: None,
            data,
            ports,
            joins: false,
            hands_over: false,
            files: None,
            partition,
            threads: std::num::NonZeroUsize::MIN,
        };
        let thread = name(&format!("n{id}")).spawn(move || node::run(&plan, is_stopped, stopping));
        threads.push(thread.map_err(|why| Failure::io("a thread", &why))?);
    }
    if let Some(spec) = topology.banks.first() {
        let bank = bank::sim::without_faults(Secret::read(&spec.secret(data))?);
        let (address, sockets) = (spec.address.clone(), sockets.clone());
        let clock_at =
            topology.has_test_clock().then(|| format!("http://{}", gateway_address(topology)));
        let asked = asked(stopping.clone());
        let thread = name("bank").spawn(move || {
            app::block_on(async {
                let bank = match clock_at.map(client::Client::connect_lazy).transpose()? {
                    Some(cluster) => bank.with_clock(bank::Clock::Cluster(Box::new(cluster))),
                    None => bank,
                };
                let listener = sockets.listen(&address);
                let listener = listener.map_err(|why| Failure::io(&address, &why))?;
                tokio::select! {
                    () = bank::sim::serve(listener, bank) => Ok(()),
                    asked = asked => asked,
                }
            })
        });
        threads.push(thread.map_err(|why| Failure::io("a thread", &why))?);
    }
    let (topology, sockets) = (topology.clone(), sockets.clone());
    let asked = asked(stopping.clone());
    let faults: Option<Arc<dyn gateway::FaultInjector>> = Some(Arc::<Faults>::clone(faults));
    let (authentication, allowed_hosts) = admission(args);
    let thread = name("gateway").spawn(move || {
        let Some(listeners) = topology.gateways.first().cloned() else { return Ok(()) };
        let public_url = listeners.http.as_ref().map(|address| format!("http://{address}"));
        let plan = gateway_process::Plan {
            topology,
            listeners,
            trace: Trace::default(),
            sockets,
            authentication,
            allowed_hosts: Some(allowed_hosts),
            web: gateway_process::Web::default(),
            public_url: public_url.unwrap_or_default(),
            files: None,
            faults,
            threads: std::num::NonZeroUsize::MIN,
        };
        gateway_process::serve(plan, Supervisor::none(), Box::pin(asked))
    });
    threads.push(thread.map_err(|why| Failure::io("a thread", &why))?);
    Ok(threads)
}

/// Who may call the gateway, and by which host names beside loopback.
fn admission(args: &Args) -> (Authentication, Vec<String>) {
    let mut hosts = args.allowed_hosts.clone();
    match args.listen {
        None => return (Authentication::ThisMachine, hosts),
        Some(ip) if ip.is_unspecified() => {}
        Some(IpAddr::V4(ip)) => hosts.push(ip.to_string()),
        Some(IpAddr::V6(ip)) => hosts.push(format!("[{ip}]")),
    }
    (Authentication::Everybody, hosts)
}

async fn asked(mut stopping: watch::Receiver<bool>) -> Result<(), Failure> {
    // A dropped sender means that the demo has ended, so stop then too.
    let _ = stopping.wait_for(|stop| *stop).await;
    Ok(())
}

fn gateway_address(topology: &Topology) -> &str {
    topology.gateways.first().map_or("", |gateway| &gateway.grpc)
}

fn http_address(topology: &Topology) -> Option<&str> {
    topology.gateways.first()?.http.as_deref()
}

/// Waits until every group has a leader, and returns all but the meta group.
async fn ready_groups(topology: &Topology, threads: &[Part]) -> Result<Vec<GroupId>, Failure> {
    let mut groups = Vec::new();
    for shard in 0..topology.shards().count() {
        let statuses = ready(topology, threads, shard).await?;
        let id = statuses.iter().find(|status| status.leads).and_then(|status| status.group_id);
        groups.push(id.map_or(GroupId::single(shard), GroupId::from_bits));
    }
    ready(topology, threads, topology.shards().meta()).await?;
    groups.dedup();
    Ok(groups)
}

/// Waits until one node leads a group and the others know it.
async fn ready(
    topology: &Topology,
    threads: &[Part],
    group: u16,
) -> Result<Vec<ReplicaStatus>, Failure> {
    let begun = Instant::now();
    loop {
        let mut statuses = Vec::new();
        for spec in &topology.nodes {
            statuses.extend(status(&spec.grpc, group).await);
        }
        let leader = statuses.iter().find(|status| status.leads).map(|status| status.node_id);
        let agreed = statuses.iter().all(|status| {
            leader.is_some() && status.leader.as_ref().map(|leader| leader.node_id) == leader
        });
        if agreed && statuses.len() == topology.nodes.len() {
            return Ok(statuses);
        }
        if threads.iter().any(JoinHandle::is_finished) {
            return Err(Failure::internal("a part of the demo could not start"));
        }
        if begun.elapsed() > READY_MAX {
            return Err(Failure::coded("NO_LEADER", "the nodes did not agree on a leader in time"));
        }
        tokio::time::sleep(ASK_EVERY).await;
    }
}

async fn connect(address: &str) -> Result<Channel, tonic::transport::Error> {
    Endpoint::from_shared(format!("http://{address}"))?.connect().await
}

/// A replica's status, if its node answers.
async fn status(address: &str, group: u16) -> Option<ReplicaStatus> {
    let mut node = ShardClient::new(connect(address).await.ok()?);
    let question = Some(Question::Status(StatusQuestion::default()));
    let ask = ReadRequest {
        level: ledger::LEVEL_MAX,
        may_forward: false,
        shard: group.into(),
        stale_ok: true,
        timeout_ms: 1_000,
        question,
    };
    let answer = node.read(ask).await.ok()?.into_inner().answer?;
    let Answer::Status(status) = answer else { return None };
    Some(status)
}

/// Opens the demo's accounts. Fixed idempotency keys give the same accounts on every start.
async fn open_accounts(topology: &Topology) -> Result<(), Failure> {
    let connected = connect(gateway_address(topology)).await;
    let channel = connected
        .map_err(|why| Failure::internal(format!("the gateway does not answer: {why}")))?;
    let mut payments = PaymentsClient::new(channel.clone());
    let mut directory = DirectoryClient::new(channel);
    let mut aliases = Aliases::open(context::path()?)?;
    let request = |(alias, opening): (&str, i64)| OpenAccountRequest {
        idempotency_key: format!("paycore demo: {alias}"),
        currency_code: "CNY".to_owned(),
        opening_balance: Some(Money { currency_code: "CNY".to_owned(), units_minor: opening }),
        ..OpenAccountRequest::default()
    };
    let [first, ..] = ACCOUNTS;
    let is_released = payments.open_account(request(first)).await.is_err_and(|status| {
        matches!(DecodedStatus::read(&status), DecodedStatus::Coded { entry, .. } if entry.code == "KEY_REUSED")
    });
    let accounts = if is_released { RELEASED_ACCOUNTS.as_slice() } else { ACCOUNTS.as_slice() };
    for &(alias, opening) in accounts {
        let request = request((alias, opening));
        let posted = payments.open_account(request).await.map_err(|status| {
            Failure::internal(format!("{alias} could not be opened: {status}"))
        })?;
        let name = posted.into_inner().resource;
        let id = name.trim_start_matches("accounts/").parse::<AccountId>();
        let id = id.map_err(|why| Failure::internal(format!("{name}: {why}")))?;
        aliases.label(alias, id, None)?;
        let named = Alias { alias: alias.to_owned(), account: name };
        let request = PutAliasRequest {
            idempotency_key: format!("paycore demo: name {alias}"),
            alias: Some(named),
        };
        directory
            .put_alias(request)
            .await
            .map_err(|status| Failure::internal(format!("{alias} could not be named: {status}")))?;
    }
    Ok(())
}

const COMMANDS: &[&str] = &[
    "transfer acc_lin acc_wang 8.88 --currency CNY",
    "balance acc_lin",
    "statement acc_wang",
    "hold place acc_lin acc_wang 20.00 --currency CNY --for 1h",
    "envelope send acc_lin --total 88.88 --shares 10 --random",
    "envelope claim env_… acc_wang",
    "offer send acc_lin acc_wang 20.00 --currency CNY",
    "repayment send acc_lin sim/tok_lin 600.00 --currency CNY",
    "card list acc_lin",
    "charge create acc_wang 30.00 --currency CNY",
    "code merchant acc_wang",
    "pay acc_lin acc_wang 5.20 --currency CNY",
    "account open --alias acc_chen --currency CNY",
];

/// Prints the title, and the pages for a browser. The console's is the first address that the demo prints.
fn show_pages(
    screen: &Screen,
    topology: &Topology,
    customers: Option<&Customers>,
) -> Result<(), Failure> {
    let paint = screen.paint();
    screen.line(&paint.bold("paycore demo: three replicas and a gateway in one process"))?;
    screen.line(&paint.dim("demo only – not for production"))?;
    let Some(http) = http_address(topology) else { return Ok(()) };
    screen.line(&paint.bold(&format!("\nConsole http://{http}/")))?;
    let Some(customers) = customers else { return Ok(()) };
    // Browsers offer no passkey at an IP address.
    let http = http.replace("127.0.0.1", "localhost");
    screen.line(&paint.bold(&format!("Wallet  http://{http}/wallet")))?;
    customers.show(screen, &http)
}

fn show(
    args: &Args,
    invocation: &Invocation,
    topology: &Topology,
    statuses: &[ReplicaStatus],
    groups: &[GroupId],
) -> Result<(), Failure> {
    let screen = &invocation.screen;
    let http = http_address(topology);
    screen.line("")?;
    for spec in &topology.nodes {
        let status = statuses.iter().find(|status| status.node_id == spec.id);
        let role = if status.is_some_and(|status| status.leads) { "leader" } else { "follower" };
        let term = status.map_or(0, |status| status.term);
        screen.line(&format!("  n{:<8}{role:<9}· term {term} · grpc {}", spec.id, spec.grpc))?;
    }
    screen.line(&format!(
        "  {:<9}{:<9}·        · grpc {}",
        "gateway",
        "",
        gateway_address(topology)
    ))?;
    screen.line(&format!(
        "\nShards: {} (the roles above are those of shard 0)",
        topology.shards().count()
    ))?;
    let runs: Vec<String> = groups.iter().map(GroupId::to_string).collect();
    screen.line(&format!("Groups: {} (shards {})", runs.len(), runs.join(", ")))?;
    if let Some(http) = http {
        screen.line(&format!("\nAPI docs http://{http}/docs"))?;
    }
    for bank in &topology.banks {
        screen.line(&format!("Card codes http://{}/codes/LAST_FOUR_DIGITS", bank.address))?;
    }
    let admins = topology.nodes.iter().map(|node| node.admin.as_deref());
    let admins = admins.chain(topology.gateways.iter().map(|gateway| gateway.admin.as_deref()));
    let admins = admins.flatten().map(|admin| format!("http://{admin}/metrics"));
    screen.line(&format!("Metrics: {}", admins.collect::<Vec<_>>().join(" ")))?;
    let data = match &args.data {
        Some(kept) => format!("Data: {}", kept.display()),
        None => "Data: temporary, removed on exit (--data DIR keeps it)".to_owned(),
    };
    screen.line(&format!("{data}\n"))?;
    show_commands(screen, topology)
}

fn show_commands(screen: &Screen, topology: &Topology) -> Result<(), Failure> {
    screen.line("Try in a second terminal:\n")?;
    let program = program();
    let mut endpoint_flag = if gateway_address(topology) == "127.0.0.1:7100" {
        String::new()
    } else {
        format!(" --endpoint http://{}", gateway_address(topology))
    };
    if Contexts::selected(None)?.is_some() {
        endpoint_flag.push_str(" --context default");
    }
    for line in COMMANDS {
        screen.line(&format!("  {program} {line}{endpoint_flag}"))?;
    }
    wallet::show(screen, &program, &endpoint_flag)?;
    services::show(screen, &program, &endpoint_flag)?;
    if topology.has_test_clock() {
        screen.line("\nThis demo has a test clock:\n")?;
        for line in ["clock show", "clock advance 40d"] {
            screen.line(&format!("  {program} {line}{endpoint_flag}"))?;
        }
    }
    screen.line("\nUnder load, each on a cluster of its own, with a verdict and a report:\n")?;
    for workload in ["spring-festival", "envelope-rush", "checkout", "repayment", "wallet"] {
        screen.line(&format!("  {program} bench {workload} --duration 30s"))?;
    }
    Ok(())
}

/// The path of this program, for commands that can be copied.
fn program() -> String {
    let called = std::env::current_exe().ok();
    let here = std::env::current_dir().ok();
    match (called, here) {
        (Some(called), Some(here)) => {
            called.strip_prefix(&here).unwrap_or(&called).display().to_string()
        }
        (_, _) => "paycore".to_owned(),
    }
}

async fn any_ended(threads: &[Part]) {
    while !threads.iter().any(JoinHandle::is_finished) {
        tokio::time::sleep(ASK_EVERY).await;
    }
}
