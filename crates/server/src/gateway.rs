//! `paycore gateway`: the process that serves the public APIs. It is stateless, so a cluster can
//! have any number.

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::Arc;

use gateway::{
    ClusterCheck, FaultInjector, GatewayConfig, Meter, Mismatch, Options, Passwords, Sampling,
    Standing, Vitals,
};
pub use ingress::Web;
use ingress::{AllowedHosts, Gateway, ServeError};
use tokio::net::TcpListener;

use super::admin::{Admin, LivenessProbe, Metrics, Reading, Sample, flag, float, series};
use super::certificates::Certificates;
use super::memory_limit::MemoryLimit;
use super::{Ports, Sockets, Supervisor};

use app::Invocation;
use app::config::tls::Files;
use app::config::{GatewaySpec, Topology, Trace};
use app::exit::Failure;
use app::signals::StopSignal;

/// Run a gateway, which serves the gRPC and HTTP APIs
///
/// Gateways are stateless. You can run several, and kill or restart one at any time.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  paycore gateway --topology cluster-config/dev-3.toml")]
pub struct Args {
    /// Topology file of the cluster
    #[arg(long, value_name = "FILE")]
    topology: Option<PathBuf>,
    /// Position of this gateway in the topology, starting at 1
    #[arg(long, value_name = "N", default_value_t = 1)]
    number: usize,
    /// gRPC listen address, as HOST:PORT [default: from the topology]
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<String>,
    /// HTTP/JSON listen address, as HOST:PORT [default: from the topology]
    #[arg(long, value_name = "ADDRESS")]
    http: Option<String>,
    /// Zone that this gateway runs in; stale reads go to the nodes there [default: from the topology]
    #[arg(long, value_name = "ZONE")]
    zone: Option<String>,
    /// API key file written by `paycore keys new --file`; callers without a valid key are rejected
    #[arg(long, value_name = "FILE")]
    keys: Option<PathBuf>,
    /// Treat every caller as the operator, even from other machines; refused if the cluster has API keys
    #[arg(long, conflicts_with = "keys")]
    open: bool,
    /// Refuse requests whose Host or Origin is neither loopback nor in this comma-separated list [default: any with --keys, else the gateway's own names]
    #[arg(long, value_name = "HOSTS", value_delimiter = ',')]
    allowed_hosts: Option<Vec<String>>,
    /// Let web pages from these comma-separated origins call the HTTP API, such as `https://app.example.com`
    #[arg(long, value_name = "ORIGINS", value_delimiter = ',', value_parser = origin)]
    allowed_origins: Vec<String>,
    /// Origin at which customers reach the HTTP API; wallet and checkout addresses start with it [default: give paths alone]
    #[arg(long, value_name = "ORIGIN", value_parser = origin)]
    public_url: Option<String>,
    /// Your page that signs a customer in; the wallet sends visitors without a session there
    #[arg(long, value_name = "URL", value_parser = |text: &str| gateway::web_address(text).map(String::from))]
    sign_in_url: Option<String>,
    /// Allow connections without TLS, even to and from other machines
    #[arg(long)]
    plaintext: bool,
    /// Listen address for /livez, /readyz and /metrics, as HOST:PORT; never uses TLS [default: from the topology]
    #[arg(long, value_name = "ADDRESS")]
    admin: Option<String>,
    /// Worker threads, 1 to 64 [default: `gateway.threads`, or the cores available]
    #[arg(long, value_name = "N", value_parser = app::config::threads::parse)]
    threads: Option<usize>,
}

/// Parses an origin, and normalizes it as a browser does.
fn origin(text: &str) -> Result<String, String> {
    let url = gateway::web_address(text)?;
    if url.path() != "/" || url.query().is_some() || url.fragment().is_some() || text.contains('*')
    {
        return Err("write only the scheme, host and port, without a path or a wildcard".to_owned());
    }
    Ok(url.origin().ascii_serialization())
}

/// A gateway's resolved configuration.
#[derive(Clone, Debug)]
pub struct Plan {
    pub topology: Topology,
    pub listeners: GatewaySpec,
    pub trace: Trace,
    pub sockets: Sockets,
    pub authentication: Authentication,
    /// The hosts that requests may name beside loopback. `None` allows all with API keys, and otherwise the gateway's own.
    pub allowed_hosts: Option<Vec<String>>,
    /// The origins that may call it, and the wallet's sign-in page.
    pub web: Web,
    /// The origin at which customers reach the gateway. May be empty.
    pub public_url: String,
    /// Its TLS files, or `None` for plaintext.
    pub files: Option<Files>,
    /// Serves the fault routes. `None` outside the demo.
    pub faults: Option<Arc<dyn FaultInjector>>,
    /// Its worker threads. A single worker runs on the calling thread.
    pub threads: NonZeroUsize,
}

#[derive(Clone, Debug)]
pub enum Authentication {
    /// By the API keys in this file and in the directory.
    Keys(PathBuf),
    /// Every caller is the operator, and the listeners must be on loopback.
    ThisMachine,
    /// Every caller is the operator, from any address.
    Everybody,
}

pub fn run(args: &Args, invocation: &Invocation) -> Result<(), Failure> {
    let settings = &invocation.settings;
    app::logging::begin(&settings.log)?;
    let topology = args.topology.as_ref().unwrap_or(&settings.cluster.topology);
    let topology = Topology::load(topology).map_err(|wrong| Failure::of_problems(&wrong))?;
    let spec = args.number.checked_sub(1).and_then(|number| topology.gateways.get(number));
    let grpc =
        args.listen.clone().or_else(|| spec.map(|spec| spec.grpc.clone())).ok_or_else(|| {
            Failure::usage(format!(
                "--number: the topology has no gateway {}; [[gateways]] count from 1",
                args.number
            ))
        })?;
    let authentication = match (&args.keys, args.open) {
        (Some(file), _) => Authentication::Keys(file.clone()),
        (None, true) => Authentication::Everybody,
        (None, false) => {
            refuse_public_pages(args)?;
            Authentication::ThisMachine
        }
    };
    let process = format!("gateway-{}", args.number);
    let files = app::config::tls::files(&topology, &process, args.plaintext)?;
    let files = files.map(|files| files.with_public(&topology.tls, &process));
    let http = args.http.clone().or_else(|| spec.and_then(|spec| spec.http.clone()));
    let admin = args.admin.clone().or_else(|| spec.and_then(|spec| spec.admin.clone()));
    if let Some(why) = args.zone.as_deref().and_then(|zone| topology.unknown_zone(zone)) {
        return Err(Failure::usage(format!("--zone is {why}")));
    }
    let zone = args.zone.clone().or_else(|| spec.and_then(|spec| spec.zone.clone()));
    let (listeners, trace) = (GatewaySpec { grpc, http, admin, zone }, settings.trace.clone());
    let sockets = Sockets::default();
    let allowed_hosts = args.allowed_hosts.clone();
    let plan = Plan {
        topology,
        listeners,
        trace,
        sockets,
        authentication,
        allowed_hosts,
        web: Web {
            allowed_origins: args.allowed_origins.clone(),
            sign_in_url: args.sign_in_url.clone(),
        },
        public_url: args.public_url.clone().unwrap_or_default(),
        files,
        faults: None,
        threads: MemoryLimit::of_process().threads(args.threads.or(settings.gateway.threads)),
    };
    serve(plan, Supervisor::of_environment(), Box::pin(app::signals::asked_to_stop()))
}

/// The services' options that come from the topology.
fn options(topology: &Topology) -> Result<Options, Failure> {
    let directory = topology.directory();
    let passwords = topology.passwords.as_ref().map(|spec| {
        let passwords = Passwords::new(spec.read(directory)?);
        spec.secret_for_owners(directory).map(|secret| passwords.with_secret_for_owners(secret))
    });
    let risk = topology.risk.as_ref().map(|spec| crate::risk::engine(spec, directory));
    Ok(Options {
        banks: topology.known_banks(),
        card_banks: bank::card_banks(topology)?,
        tariff: topology.tariff(),
        callbacks: topology.callbacks()?,
        passwords: passwords.transpose()?,
        risk: risk.transpose()?,
        has_test_clock: topology.has_test_clock(),
        ..Options::default()
    })
}

/// Runs a gateway until `asked` completes.
///
/// # Errors
/// If it cannot start, or a server stops unexpectedly.
pub fn serve(plan: Plan, supervisor: Supervisor, asked: StopSignal<'_>) -> Result<(), Failure> {
    plan.topology.day_offset().adopt();
    app::block_on(serve_until(plan, supervisor, asked))
}

async fn serve_until(
    plan: Plan,
    supervisor: Supervisor,
    mut asked: StopSignal<'_>,
) -> Result<(), Failure> {
    let hosts = hosts(&plan)?;
    let Plan {
        topology, listeners, trace, sockets, authentication, files, faults, threads, ..
    } = plan;
    let own = [Some(&listeners.grpc), listeners.http.as_ref(), listeners.admin.as_ref()];
    // The first poll installs the signal handlers, so that a stop request during startup is not lost.
    tokio::select! {
        biased;
        asked = &mut asked => return asked,
        resolved = sockets.resolve(&own) => resolved?,
    }
    let identity = files.map(Files::follow).transpose()?;
    let (tls, certificates) = (identity.is_some(), Certificates::new(identity.clone()));
    let listener = listen(&sockets, &listeners.grpc)?;
    let web = listeners.http.as_ref().map(|address| listen(&sockets, address)).transpose()?;
    let metrics = Metrics::new(&[("cluster", topology.name.clone()), ("role", "gateway".into())])?;
    let places = gateway::Topology::everywhere(topology.shards(), &topology.peers());
    let places = places.with_distances(topology.distances(listeners.zone.as_deref()));
    let keys = match authentication {
        Authentication::Keys(file) => Some(crate::keys::follow(&file)?),
        Authentication::ThisMachine => {
            let is_open = |listener: &&TcpListener| !is_private(listener);
            if let Some(listener) = std::iter::once(&listener).chain(&web).find(is_open) {
                return Err(too_open(listener));
            }
            None
        }
        Authentication::Everybody => None,
    };
    let meter = Arc::new(Meter::new(&*metrics.recorder()));
    let sampling =
        trace.otlp.as_ref().map(|_| Sampling::of(trace.sample_ratio)).unwrap_or_default();
    let (public_url, allowed_origins) = (plan.public_url, plan.web.allowed_origins.clone());
    let options =
        Options { keys, meter, sampling, public_url, allowed_origins, ..options(&topology)? };
    let check = cluster_check(&topology, &options, faults.is_some());
    let gateway = Gateway::new(GatewayConfig::new(places), options)
        .map_err(|why| Failure::config(why.to_string()))?;
    let gateway = match identity {
        None => gateway,
        Some(identity) => gateway
            .with_tls(identity, topology.tls.callers())
            .map_err(|why| Failure::config(why.to_string()))?,
    };
    let gateway = gateway.with_allowed_hosts(hosts).with_web(plan.web);
    let gateway = web.into_iter().fold(gateway, Gateway::with_http);
    let gateway = following(gateway, &topology).with_check(check).with_threads(threads);
    let gateway = faults.into_iter().fold(gateway, Gateway::with_faults);
    let ports = Ports { admin: listeners.admin, trace, sockets };
    let _admin = Admin::open(&ports, metrics, probe(&gateway, certificates), supervisor.share())?;
    let zone = listeners.zone;
    tracing::info!(grpc = listeners.grpc, http = listeners.http, zone, tls, threads, "opened");
    supervisor.ready();
    let shutdown = async {
        if let Err(why) = asked.await {
            tracing::error!(why = why.message(), "cannot listen for signals; stopping");
        }
        supervisor.stopping();
        tracing::info!("asked to stop");
    };
    gateway.serve(listener, Box::pin(shutdown)).await.map_err(stopped)
}

fn stopped(why: ServeError) -> Failure {
    match why {
        ServeError::Mismatch(Mismatch::Setting(changed)) => changed.into(),
        ServeError::Mismatch(Mismatch::HasKeys) => Failure::config(why.to_string()).with_hint(
            "pass --keys FILE; if the file is lost, `paycore keys new --file FILE` makes a new one",
        ),
        ServeError::Mismatch(Mismatch::Restored) => {
            Failure::new(app::exit::TEMPORARY, why.to_string())
                .with_hint("start it again, with the restored cluster's topology")
        }
        _ => Failure::internal(why.to_string()),
    }
}

/// Makes the gateway follow the nodes' addresses in the topology file.
fn following(gateway: Gateway, topology: &Topology) -> Gateway {
    let (edits, addresses) = tokio::sync::watch::channel(topology.peers());
    tokio::spawn(crate::addresses::follow(topology.clone(), move |edited| {
        drop(edits.send(edited));
    }));
    gateway.with_addresses(addresses)
}

/// The demo has no real money, so its gateway goes on while keys are tried out on another.
fn cluster_check(topology: &Topology, options: &Options, is_demo: bool) -> ClusterCheck {
    let (settings, has_keys) = (topology.fixed_settings(), options.keys.is_some());
    ClusterCheck {
        shards: topology.shards(),
        has_test_clock: topology.has_test_clock(),
        settings: if has_keys { settings.with_api_keys() } else { settings },
        accepted: topology.accepted_changes(),
        lacks_keys: !has_keys && !is_demo,
        findings: Arc::clone(&options.findings),
    }
}

fn hosts(plan: &Plan) -> Result<AllowedHosts, Failure> {
    match (&plan.allowed_hosts, &plan.authentication) {
        (Some(names), _) => AllowedHosts::only(names)
            .map_err(|why| Failure::usage(format!("--allowed-hosts: {why}"))),
        (None, Authentication::Keys(_)) => Ok(AllowedHosts::default()),
        (None, Authentication::ThisMachine | Authentication::Everybody) => {
            let gateways = plan.topology.gateways.iter().chain([&plan.listeners]);
            let listeners = gateways.filter_map(|it| Some(format!("http://{}", it.http.as_ref()?)));
            let pages = plan.web.allowed_origins.iter().chain([&plan.public_url]).cloned();
            Ok(AllowedHosts::of_origins(listeners.chain(pages)))
        }
    }
}

/// Whether a listener is on loopback.
fn is_private(listener: &TcpListener) -> bool {
    listener.local_addr().is_ok_and(|address| address.ip().is_loopback())
}

/// A proxy on this machine would make every visitor of such a page the operator.
fn refuse_public_pages(args: &Args) -> Result<(), Failure> {
    let mut pages = args.public_url.iter().chain(&args.allowed_origins);
    pages.find(|page| !app::outbound::is_loopback(page)).map_or(Ok(()), |page| Err(unguarded(page)))
}

fn too_open(listener: &TcpListener) -> Failure {
    unguarded(&listener.local_addr().map_or_else(|_| "it".to_owned(), |at| at.to_string()))
}

fn unguarded(address: &str) -> Failure {
    let what =
        format!("no API keys are configured, so any caller of {address} could move all money");
    Failure::config(what).with_hint("pass --keys FILE, or --open on a trusted network")
}

fn listen(sockets: &Sockets, address: &str) -> Result<TcpListener, Failure> {
    sockets
        .listen(address)
        .map_err(|why| Failure::io(format!("the gateway cannot listen on {address}"), &why))
}

/// A probe that is answered only while this thread and every worker thread run.
fn probe(gateway: &Gateway, certificates: Certificates) -> LivenessProbe {
    let (probe, mut asked) = LivenessProbe::new();
    let (vitals, workers) = (gateway.vitals(), gateway.probe());
    tokio::spawn(async move {
        while let Some(reply) = asked.recv().await {
            workers.ping().await;
            drop(reply.send(sample(&vitals, &certificates)));
        }
    });
    probe
}

fn sample(vitals: &Vitals, certificates: &Certificates) -> Sample {
    let standing = vitals.standing();
    let ready = standing.readiness().map_err(str::to_owned);
    let Standing { leaders, draining, .. } = standing;
    let count = |number: usize| float(u64::try_from(number).unwrap_or(u64::MAX));
    let mut readings = vec![
        Reading::new(series::GATEWAY_REQUESTS, count(vitals.requests_in_flight())),
        Reading::new(series::GATEWAY_BYTES, count(vitals.bytes_in_flight())),
        Reading::new(series::DRAINING, flag(draining)),
    ];
    for (shard, leader) in leaders.iter().enumerate() {
        let known = flag(leader.is_some());
        readings.push(Reading::new(series::GATEWAY_LEADER, known).with("shard", &shard));
    }
    readings.extend(certificates.readings());
    Sample { ready, readings }
}
