//! A run's plan: the validated flags, with defaults filled in.

use std::collections::BTreeSet;
use std::time::Duration;

use super::args::{Api, Args, KeyOrder, Preset, Store, ViewApi, Workload, flag};
use super::chaos::{Fault, FaultSeries, ScheduledFault};
use super::flow::{Flow, wallet};
use super::gate::GatewayAddress;
use super::history::CALLS_MAX;
use super::marketplace;
use super::mass::{MassKind, MassPlan};
use super::production::Extent;
use super::rhythm::RateSchedule;
use super::rush::{self, Eve, Festival, Lateness, Rush};
use super::slo::Objective;
use super::threads::{self, Threads};
use app::config::settings::Client;
use app::exit;

const DURATION_DEFAULT: Duration = Duration::from_secs(30);

/// The default peak rate of `spring-festival`, in requests per second.
const FESTIVAL_RATE: u64 = 6_000;

/// The default transfer rate of `midnight` and the mass events, and the default duration of
/// `midnight`.
const MIDNIGHT_RATE: u64 = 5_000;
const MIDNIGHT_DURATION: Duration = Duration::from_secs(60);

/// The default rate of ordinary transfers in `transfer-flood`.
const FLOOD_RATE: u64 = 1_000;

/// The default `--trickle` of `new-years-eve`.
const EVE_TRICKLE: u16 = 20;

/// The default warm-up of `--find-peak`. Connections open and caches fill in a run's first second.
const PEAK_WARM_UP: Duration = Duration::from_secs(1);

/// The claims that an open loop keeps in flight before it waits: twice what a gateway takes.
const OPEN_CLAIMS_MAX: usize = 262_144;

/// A generated seed omits this many bits, so that JSON parsers that use doubles read it exactly.
const SEED_SPARE_BITS: u32 = 16;

#[derive(Clone, Debug)]
pub(super) struct Plan {
    pub(super) workload: Workload,
    pub(super) target: Target,
    pub(super) shards: u16,
    /// The number of Raft groups at the start. `None` if an existing cluster did not report it.
    pub(super) groups: Option<u16>,
    /// Those of an existing cluster.
    pub(super) node_addresses: BTreeSet<String>,
    pub(super) until: Until,
    pub(super) accounts: u32,
    /// Maximum requests per frame.
    pub(super) batch: usize,
    pub(super) connections: usize,
    /// Frames or calls in flight per connection.
    pub(super) inflight: usize,
    /// Requests per second. `None` for a closed loop.
    pub(super) rate: Option<u64>,
    pub(super) surge: Option<u64>,
    /// The trickle's payments per second, of each kind and tenant. 0 for none.
    pub(super) trickle: u16,
    pub(super) warm_up: Duration,
    /// Whether to retry requests that certainly had no effect.
    pub(super) retries: bool,
    /// The percentage of transfers that pay the merchant.
    pub(super) hot: u8,
    /// The percentage of cross-shard transfers. `None` for random payees.
    pub(super) cross: Option<u8>,
    /// Set for envelope workloads.
    pub(super) rush: Option<Rush>,
    /// Set for checkouts, offers and repayments.
    pub(super) flow: Option<Flow>,
    /// The number of deadlines in the `midnight` workload.
    pub(super) due: Option<u32>,
    /// Set for `credit-cycle` and `pay-score`.
    pub(super) mass: Option<MassPlan>,
    pub(super) api: Api,
    pub(super) view_api: ViewApi,
    /// From 1 to the number of connections.
    pub(super) generator_threads: usize,
    pub(super) start_at: Option<jiff::Timestamp>,
    pub(super) slo: Vec<Objective>,
    pub(super) keeps_data: bool,
    pub(super) keys: KeyOrder,
    /// Whether every frame is traced.
    pub(super) is_traced: bool,
    /// The faults to inject, in time order.
    pub(super) chaos: Vec<ScheduledFault>,
    pub(super) seed: u64,
    /// Maximum calls in a full history. A larger run keeps only what the verdict needs.
    pub(super) calls_max: u64,
}

#[derive(Clone, Debug)]
pub(super) enum Target {
    Spawn {
        nodes: u8,
        threads: Threads,
        store: Store,
        /// The percentage for each of the bank's faults. `None` for no bank.
        bank_errors: Option<u8>,
    },
    Cluster {
        gate: GatewayAddress,
        /// Whether the cluster has no other traffic during the run.
        is_alone: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Until {
    Time(Duration),
    Count(u64),
}

impl Plan {
    /// Validates the flags and fills in defaults. `settings` are used to connect to an existing
    /// cluster.
    pub(super) fn of(args: &Args, settings: &Client) -> Result<Self, exit::Failure> {
        let flow = flow(args)?;
        let is_flow = flow.is_some() || args.workload == Workload::Wallet;
        let is_flood = args.workload == Workload::TransferFlood;
        let is_single = matches!(args.workload, Workload::TransferSingle | Workload::Marketplace);
        let single = is_single || is_flood || is_flow;
        let api = args.door.unwrap_or(if single { Api::Unary } else { Api::Session });
        let one_each = single || api != Api::Session;
        check_api(args, api, one_each)?;
        let is_rush = is_rush(args);
        let (batch, connections) = match (is_rush, one_each) {
            (true, false) => (64, 50),
            (true, true) => (1, 256),
            (false, true) => (1, connections_single(is_flow, single)),
            (false, false) => (8_192, 4),
        };
        let batch = args.batch.unwrap_or(batch);
        let connections = args.connections.unwrap_or(connections);
        let (length, rate) = length_and_rate(args)?;
        let until = args.count.map_or(Until::Time(length), Until::Count);
        let mass = mass(args, length)?;
        let chaos = chaos(args, until, mass)?;
        let trickle = trickle(args, api)?;
        check_bank(args, trickle)?;
        check_marketplace(args, api)?;
        check_groups(args)?;
        if !args.discovers_shards() {
            check_cross(args, args.shards)?;
        }
        let groups = args.groups.or(args.preset.map(|_| 1)).unwrap_or(args.shards);
        let plan = Self {
            workload: args.workload,
            target: target(args, settings, trickle)?,
            shards: args.shards,
            groups: args.cluster.is_none().then_some(groups),
            node_addresses: BTreeSet::new(),
            until,
            accounts: args.accounts.saturating_add(is_flood.into()),
            batch: usize::from(batch),
            connections: usize::from(connections),
            inflight: usize::from(args.inflight),
            rate,
            surge: surge(args)?,
            trickle,
            warm_up: warm_up(args, until)?,
            retries: !args.no_retries,
            hot: if args.workload == Workload::TransferHot { args.hot } else { 0 },
            cross: args.cross,
            rush: rush(args, api)?,
            flow,
            due: (args.workload == Workload::Midnight).then_some(args.due),
            mass,
            api,
            view_api: args.view_api,
            generator_threads: threads::of_generator(args).min(connections.into()),
            start_at: args.start_at,
            slo: args.slo.clone(),
            keeps_data: args.keep_data,
            keys: args.keys,
            is_traced: is_traced(args, api)?,
            chaos,
            seed: args.seed.unwrap_or_else(|| rand::random::<u64>() >> SEED_SPARE_BITS),
            // A history would lack the late claims, which are not stored.
            calls_max: if args.preset.is_some() { 0 } else { CALLS_MAX },
        };
        plan.check_objectives().map(|()| plan)
    }

    fn check_objectives(&self) -> Result<(), exit::Failure> {
        let lacking = self.slo.iter().find_map(|it| Some((it, it.lacks(self)?)));
        lacking.map_or(Ok(()), |(objective, needed)| {
            Err(exit::Failure::usage(format!("--slo: {objective} needs {needed}")))
        })
    }

    /// The worker threads of a cluster that the run starts.
    pub(super) const fn threads(&self) -> Option<Threads> {
        match &self.target {
            Target::Spawn { threads, .. } => Some(*threads),
            Target::Cluster { .. } => None,
        }
    }

    /// What a cluster that the run starts has of production.
    pub(super) fn production(&self) -> Option<Extent> {
        let credentials = (self.trickle > 0).then_some(Extent::Credentials);
        self.is_eve().then_some(Extent::Full).or(credentials)
    }

    /// The frames in flight per connection while requests are overdue.
    pub(super) fn inflight_max(&self) -> usize {
        if self.rush.is_none() || !self.is_open_loop() {
            return self.inflight;
        }
        let round = self.connections.saturating_mul(self.batch);
        OPEN_CLAIMS_MAX.checked_div(round).unwrap_or(0).max(self.inflight)
    }

    /// An upper bound on the number of requests.
    pub(super) const fn count_max(&self) -> u64 {
        match self.until {
            Until::Count(count) => count,
            Until::Time(_) => u64::MAX,
        }
    }

    /// The schedule of an open loop. `None` for a closed loop.
    pub(super) fn rhythm(&self) -> Option<RateSchedule> {
        let rate = self.rate?;
        if let (Some(surge), Until::Time(length)) = (self.surge, self.until) {
            return Some(RateSchedule::surge(rate, surge, length));
        }
        Some(match self.until {
            Until::Time(length) if self.is_festival() => RateSchedule::festival(rate, length),
            Until::Time(length) if self.is_flood() => RateSchedule::flood(rate, length),
            Until::Time(_) if self.due.is_some() => RateSchedule::midnight(rate),
            Until::Time(_) if self.mass.is_some() => RateSchedule::beginning_with("before", rate),
            Until::Time(_) | Until::Count(_) => RateSchedule::steady(rate),
        })
    }

    pub(super) fn is_flood(&self) -> bool {
        self.workload == Workload::TransferFlood
    }

    /// The first request of the flood, if there is one.
    pub(super) fn flood_from(&self) -> Option<u64> {
        Some(self.rhythm().filter(|_| self.is_flood())?.parts().last()?.first)
    }

    pub(super) fn is_festival(&self) -> bool {
        self.workload == Workload::SpringFestival
    }

    pub(super) fn is_eve(&self) -> bool {
        self.rush.and_then(Rush::eve).is_some()
    }

    pub(super) fn is_wallet(&self) -> bool {
        self.workload == Workload::Wallet
    }

    pub(super) const fn is_open_loop(&self) -> bool {
        self.rate.is_some()
    }
}

/// The run's duration, and its rate if it is an open loop.
fn length_and_rate(args: &Args) -> Result<(Duration, Option<u64>), exit::Failure> {
    let is_midnight = args.workload == Workload::Midnight;
    let length =
        args.duration.unwrap_or(if is_midnight { MIDNIGHT_DURATION } else { DURATION_DEFAULT });
    if args.workload == Workload::SpringFestival {
        if args.count.is_some() {
            return Err(exit::Failure::usage("spring-festival: use --duration, not --count"));
        }
        return Ok((length, args.rate.or(Some(FESTIVAL_RATE))));
    }
    if args.workload == Workload::TransferFlood {
        if args.count.is_some() || args.door == Some(Api::Session) {
            let why = "transfer-flood supports neither --count nor --api session; omit them";
            return Err(exit::Failure::usage(why));
        }
        return Ok((length, args.rate.or(Some(FLOOD_RATE))));
    }
    if !is_midnight && mass_kind(args).is_none() {
        return Ok((length, args.rate));
    }
    if args.cluster.is_some() || args.count.is_some() {
        let name = args.workload.name();
        let why =
            format!("{name} supports neither --count nor --cluster; use --duration and --spawn");
        return Err(exit::Failure::usage(why));
    }
    Ok((length, args.rate.or(Some(MIDNIGHT_RATE))))
}

fn surge(args: &Args) -> Result<Option<u64>, exit::Failure> {
    let has_phases = mass_kind(args).is_some()
        || matches!(
            args.workload,
            Workload::SpringFestival | Workload::TransferFlood | Workload::Midnight
        );
    if args.surge.is_some() && has_phases {
        let why = format!("--surge: {} has phases of its own; omit --surge", args.workload.name());
        return Err(exit::Failure::usage(why));
    }
    Ok(args.surge)
}

fn trickle(args: &Args, api: Api) -> Result<u16, exit::Failure> {
    let is_eve = args.preset == Some(Preset::NewYearsEve);
    let rate = args.trickle.unwrap_or(if is_eve { EVE_TRICKLE } else { 0 });
    let fits = is_rush(args) || !args.workload.wants_own_cluster() && !api.is_http();
    if rate > 0 && !fits {
        let why =
            "--trickle needs a transfer or marketplace workload over gRPC, or an envelope workload";
        return Err(exit::Failure::usage(why));
    }
    Ok(rate)
}

fn warm_up(args: &Args, until: Until) -> Result<Duration, exit::Failure> {
    let Until::Time(length) = until else { return Ok(args.warm_up.unwrap_or_default()) };
    let of_peak = args.find_peak.then(|| PEAK_WARM_UP.min(length.checked_div(2).unwrap_or(length)));
    if args.warm_up.is_some_and(|warm_up| warm_up >= length) {
        return Err(exit::Failure::usage("--warm-up leaves nothing to measure; raise --duration"));
    }
    Ok(args.warm_up.or(of_peak).unwrap_or_default())
}

fn mass_kind(args: &Args) -> Option<MassKind> {
    let billing = (args.workload == Workload::CreditCycle).then_some(MassKind::Billing);
    billing.or((args.workload == Workload::PayScore).then_some(MassKind::Scoring))
}

fn mass(args: &Args, length: Duration) -> Result<Option<MassPlan>, exit::Failure> {
    let Some(kind) = mass_kind(args) else { return Ok(None) };
    if args.store == Store::Memory {
        let why =
            format!("--store memory: {} restarts nodes; use sled or redb", args.workload.name());
        return Err(exit::Failure::usage(why));
    }
    Ok(Some(MassPlan { kind, due: args.due, begins: length.checked_div(2).unwrap_or(length) }))
}

/// The faults in time order: those of `--chaos`, or else the workload's default ones.
fn chaos(
    args: &Args,
    until: Until,
    mass: Option<MassPlan>,
) -> Result<Vec<ScheduledFault>, exit::Failure> {
    let mut chaos: Vec<_> = args.chaos.iter().flat_map(FaultSeries::faults).collect();
    chaos.sort_by_key(|blow| blow.at);
    let Until::Time(length) = until else { return Ok(chaos) };
    if chaos.iter().any(|blow| blow.at >= length) {
        return Err(exit::Failure::usage("--chaos: a fault is too late; raise --duration"));
    }
    if chaos.is_empty() && args.cluster.is_none() {
        let festival = (args.workload == Workload::SpringFestival)
            .then(|| RateSchedule::festival(FESTIVAL_RATE, length).worst_moment());
        let update = mass.filter(|it| it.kind == MassKind::Scoring).map(|it| it.worst_moment());
        let kill = |at| ScheduledFault { fault: Fault::LeaderKill, at, awaits_recovery: false };
        chaos.extend(festival.or(update).map(kill));
    }
    Ok(chaos)
}

/// The default number of connections. Unary calls need many.
const fn connections_single(is_flow: bool, single: bool) -> u16 {
    match (is_flow, single) {
        (true, _) => 64,
        (false, true) => 256,
        (false, false) => 4,
    }
}

/// `wallet` needs the run's own cluster, because its verification reads the bank's data file.
fn flow(args: &Args) -> Result<Option<Flow>, exit::Failure> {
    let flow = match args.workload {
        Workload::Checkout => Some(Flow::Checkout),
        Workload::Offer => Some(Flow::Offer),
        Workload::Repayment => Some(Flow::Repayment),
        Workload::Wallet if args.accounts < wallet::ACCOUNTS_MIN => {
            let why =
                format!("--accounts is too low for wallet; use at least {}", wallet::ACCOUNTS_MIN);
            return Err(exit::Failure::usage(why));
        }
        Workload::Wallet => None,
        _ => return Ok(None),
    };
    let is_batched = matches!(flow, Some(Flow::Checkout | Flow::Repayment));
    let is_session = is_batched && args.door == Some(Api::Session);
    if !is_session && args.door.is_some_and(|api| api != Api::Unary) {
        let apis = if is_batched { "unary or session" } else { "unary" };
        return Err(exit::Failure::usage(format!("{} needs --api {apis}", args.workload.name())));
    }
    if is_session && args.trace {
        let why = format!("--trace: {} does not trace its frames; omit it", args.workload.name());
        return Err(exit::Failure::usage(why));
    }
    if flow.is_none() && args.cluster.is_some() {
        return Err(exit::Failure::usage("wallet cannot use --cluster; use --spawn"));
    }
    if args.count.is_some_and(|count| count > CALLS_MAX) {
        let why = format!("--count is too high for this workload; use at most {CALLS_MAX}");
        return Err(exit::Failure::usage(why));
    }
    Ok(flow)
}

const fn is_rush(args: &Args) -> bool {
    matches!(args.workload, Workload::EnvelopeRush | Workload::SpringFestival)
}

/// There must be more accounts than claims per envelope, so that no account claims an envelope
/// twice, or claims its own.
fn rush(args: &Args, api: Api) -> Result<Option<Rush>, exit::Failure> {
    let eve = eve(args, api)?;
    if !is_rush(args) {
        if args.preset.is_some() || args.view_api != ViewApi::Unary {
            let why = "--preset and --view-api need envelope-rush or spring-festival";
            return Err(exit::Failure::usage(why));
        }
        return Ok(None);
    }
    let is_open = api == Api::Session || eve.is_some() && api.is_http();
    if !is_open || args.cross.is_some() {
        return Err(exit::Failure::usage(
            "envelope workloads need --api session and cannot use --cross",
        ));
    }
    // `spring-festival` uses fewer and smaller envelopes at a time, so that shares are paid at an
    // even rate.
    let is_festival = args.workload == Workload::SpringFestival;
    let (shares, together) = if is_festival { (10, 8) } else { (100, rush::TOGETHER) };
    let late = args.late.unwrap_or(Lateness::MINUTE);
    let festival = args.preset.map(|_| Festival::new(args.shares, args.claims, late, eve));
    let rush = Rush {
        shares: args.shares.or(festival.map(|_| rush::LARGEST)).unwrap_or(shares),
        claims: args.claims,
        views: args.views,
        together,
        festival,
    };
    if rush.claims_each() >= args.accounts {
        let claims = rush.claims_each();
        let why = format!("each envelope gets {claims} claims; set --accounts higher than that");
        return Err(exit::Failure::usage(why));
    }
    Ok(Some(rush))
}

fn eve(args: &Args, api: Api) -> Result<Option<Eve>, exit::Failure> {
    if args.preset != Some(Preset::NewYearsEve) {
        if api == Api::Phone || args.by_password.is_some() {
            let why = "--api phone and --by-password need --preset new-years-eve";
            return Err(exit::Failure::usage(why));
        }
        return Ok(None);
    }
    if api.is_http() && args.view_api == ViewApi::Session {
        let why = format!("--api {} also reads over HTTP; omit --view-api", flag(&api));
        return Err(exit::Failure::usage(why));
    }
    Ok(Some(Eve { by_password: args.by_password.unwrap_or(0) }))
}

fn is_traced(args: &Args, api: Api) -> Result<bool, exit::Failure> {
    if args.trace && api != Api::Session {
        let hint = "to trace single calls, set the gateway's `trace.sample_ratio`";
        return Err(exit::Failure::usage("--trace needs --api session").with_hint(hint));
    }
    Ok(args.trace)
}

fn check_api(args: &Args, api: Api, one_each: bool) -> Result<(), exit::Failure> {
    if one_each && args.batch.is_some_and(|batch| batch != 1) {
        return Err(exit::Failure::usage(
            "--batch must be 1 when each request is its own call; omit --batch",
        ));
    }
    if api.is_http() && (args.inflight != 1 || args.cluster.is_some()) {
        return Err(exit::Failure::usage(format!(
            "--api {} supports neither --cluster nor --inflight above 1; omit them",
            flag(&api)
        )));
    }
    Ok(())
}

fn check_bank(args: &Args, trickle: u16) -> Result<(), exit::Failure> {
    let has_bank = trickle > 0 || matches!(args.workload, Workload::Repayment | Workload::Wallet);
    if !has_bank && args.chaos.iter().any(|blow| blow.fault == Fault::BankKill) {
        return Err(exit::Failure::usage(
            "--chaos bank-kill needs the repayment or wallet workload, or --trickle",
        ));
    }
    Ok(())
}

fn check_marketplace(args: &Args, api: Api) -> Result<(), exit::Failure> {
    if args.workload != Workload::Marketplace {
        return Ok(());
    }
    if api != Api::Unary || args.cross.is_some() {
        return Err(exit::Failure::usage("marketplace needs --api unary and cannot use --cross"));
    }
    let least = marketplace::ACCOUNTS_MIN;
    if args.accounts < least {
        let why = format!("--accounts is too low for marketplace; use at least {least}");
        return Err(exit::Failure::usage(why));
    }
    Ok(())
}

fn check_groups(args: &Args) -> Result<(), exit::Failure> {
    let first = args.groups.map(|groups| ("--groups ", groups));
    let later = args.chaos.iter().filter_map(|series| match series.fault {
        Fault::Scale(groups) => Some(("--chaos scale-", groups)),
        _ => None,
    });
    match first.into_iter().chain(later).find(|(_, groups)| *groups > args.shards) {
        Some((flag, groups)) => Err(exit::Failure::usage(format!(
            "{flag}{groups}: each group needs a shard, and --shards is {}; raise --shards",
            args.shards
        ))),
        None => Ok(()),
    }
}

/// `--cross` needs two accounts on each shard, and two shards unless it is 0.
pub(super) fn check_cross(args: &Args, shards: u16) -> Result<(), exit::Failure> {
    let Some(cross) = args.cross else { return Ok(()) };
    if cross > 0 && shards < 2 {
        let what = format!("--cross {cross}% needs two shards or more, and the cluster has one");
        let hint = "leave --cross out, or use --spawn with --shards";
        return Err(exit::Failure::usage(what).with_hint(hint));
    }
    if args.accounts < u32::from(shards).saturating_mul(2) {
        return Err(exit::Failure::usage(
            "--cross needs two accounts for each shard; raise --accounts",
        ));
    }
    Ok(())
}

fn target(args: &Args, settings: &Client, trickle: u16) -> Result<Target, exit::Failure> {
    if args.cluster.is_none() {
        let bank_errors = match args.workload {
            Workload::Repayment | Workload::Wallet => Some(args.bank_errors),
            Workload::Midnight => Some(0),
            _ => (trickle > 0).then_some(0),
        };
        let nodes = args.spawn.unwrap_or(3);
        let threads = Threads::of(args, nodes);
        return Ok(Target::Spawn { nodes, threads, store: args.store, bank_errors });
    }
    let gate =
        GatewayAddress::of(settings).map_err(|why| exit::Failure::config(format!("{why:#}")))?;
    let is_a_trial = settings.api_key.is_none() && app::outbound::is_loopback(&settings.endpoint);
    if !is_a_trial && !args.disposable {
        let what = format!(
            "--cluster {}: the run would leave invented money in this cluster's books for ever",
            settings.endpoint
        );
        return Err(
            exit::Failure::usage(what).with_hint("if it is a test cluster, pass --disposable")
        );
    }
    Ok(Target::Cluster { gate, is_alone: args.alone })
}
