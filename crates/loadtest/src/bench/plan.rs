//! What a run will do: the flags, with what they leave open filled in.

use std::time::Duration;

use super::args::{Api, Args, KeyOrder, Store, Workload};
use super::chaos::{Fault, FaultSeries, ScheduledFault};
use super::flow::{Flow, wallet};
use super::gate::GatewayAddress;
use super::history::CALLS_MAX;
use super::marketplace;
use super::mass::{MassKind, MassPlan};
use super::rhythm::Rhythm;
use super::rush::{self, Rush};
use super::threads::Threads;
use app::config::settings::Client;
use app::exit;

/// How long a run makes requests when nothing is said.
const DURATION_DEFAULT: Duration = Duration::from_secs(30);

/// Requests a second at midnight when nothing is said.
const FESTIVAL_RATE: u64 = 6_000;

/// Transfers a second while very much falls due, when nothing is said; and how long they are made.
const MIDNIGHT_RATE: u64 = 5_000;
const MIDNIGHT_DURATION: Duration = Duration::from_secs(60);

/// Ordinary transfers a second beside a flood, by default.
const FLOOD_RATE: u64 = 1_000;

/// Bits that a seed of our own making leaves out: the rest is exact in every language that reads the summary.
const SEED_SPARE_BITS: u32 = 16;

/// A run's plan.
#[derive(Clone, Debug)]
pub(super) struct Plan {
    /// What is done.
    pub(super) workload: Workload,
    /// Where.
    pub(super) target: Target,
    /// How many shards there are.
    pub(super) shards: u16,
    /// How many groups carry them at the start. `None` if an existing cluster has not said.
    pub(super) groups: Option<u16>,
    /// When requests end.
    pub(super) until: Until,
    /// How many accounts.
    pub(super) accounts: u32,
    /// Requests in one frame at the most.
    pub(super) batch: usize,
    /// How many connections.
    pub(super) connections: usize,
    /// How many frames or calls each keeps open.
    pub(super) inflight: usize,
    /// Requests a second; `None` for a closed loop.
    pub(super) rate: Option<u64>,
    /// The rate during a surge, if there is one.
    pub(super) surge: Option<u64>,
    /// Whether what was surely not done is sent again.
    pub(super) retries: bool,
    /// How many of a hundred transfers pay the merchant.
    pub(super) hot: u8,
    /// How many of a hundred transfers pay another shard; `None` for as many as chance has it.
    pub(super) cross: Option<u8>,
    /// How envelopes are claimed, if they are.
    pub(super) rush: Option<Rush>,
    /// What customers do, if a request takes more than a transfer.
    pub(super) flow: Option<Flow>,
    /// How many things fall due at once beside it, if any do.
    pub(super) due: Option<u32>,
    /// The mass event beside it, if there is one.
    pub(super) mass: Option<MassPlan>,
    /// How requests are carried.
    pub(super) api: Api,
    /// What keys look like.
    pub(super) keys: KeyOrder,
    /// Whether every frame asks to be traced.
    pub(super) is_traced: bool,
    /// What goes wrong, in the order of time.
    pub(super) chaos: Vec<ScheduledFault>,
    /// What requests are made from.
    pub(super) seed: u64,
    /// How many calls may become a history; of more, only what the verdict needs is kept.
    pub(super) calls_max: u64,
}

/// Where the load goes.
#[derive(Clone, Debug)]
pub(super) enum Target {
    /// A cluster of the run's own.
    Spawn {
        /// How many nodes.
        nodes: u8,
        /// Their worker threads, and the gateway's.
        threads: Threads,
        /// What they keep their checkpoints in.
        store: Store,
        /// How many of a hundred things the run's bank does wrong in each way, if it has one.
        bank_errors: Option<u8>,
    },
    /// A cluster that is there.
    Cluster {
        /// One of its gateways.
        gate: GatewayAddress,
        /// Whether nobody else moves money there while the run goes on.
        is_alone: bool,
    },
}

/// When requests end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Until {
    /// After this long.
    Time(Duration),
    /// After so many.
    Count(u64),
}

impl Plan {
    /// Fills in what the flags leave open; the settings say how a cluster is reached that is there.
    ///
    /// # Errors
    /// When flags do not go together, or certificates cannot be read.
    pub(super) fn of(args: &Args, settings: &Client) -> Result<Self, exit::Failure> {
        let flow = flow(args)?;
        let is_flow = flow.is_some() || args.workload == Workload::Wallet;
        let is_flood = args.workload == Workload::TransferFlood;
        let is_single = matches!(args.workload, Workload::TransferSingle | Workload::Marketplace);
        let single = is_single || is_flood || is_flow;
        let api = args.door.unwrap_or(if single { Api::Unary } else { Api::Session });
        let one_each = single || api != Api::Session;
        if one_each && args.batch.is_some_and(|batch| batch != 1) {
            return Err(exit::Failure::usage(
                "--batch must be 1 when each request is its own call; omit --batch",
            ));
        }
        if api == Api::Http && (args.inflight != 1 || args.cluster.is_some()) {
            return Err(exit::Failure::usage(
                "--api http supports neither --cluster nor --inflight above 1; omit them",
            ));
        }
        let is_rush = is_rush(args);
        let (batch, connections) = match (is_rush, one_each) {
            (true, _) => (64, 50),
            (false, true) => (1, connections_single(is_flow, single)),
            (false, false) => (8_192, 4),
        };
        let batch = args.batch.unwrap_or(batch);
        let connections = args.connections.unwrap_or(connections);
        let (length, rate) = length_and_rate(args)?;
        let until = args.count.map_or(Until::Time(length), Until::Count);
        let mass = mass(args, length)?;
        let chaos = chaos(args, until, mass)?;
        check_bank(args)?;
        check_marketplace(args, api)?;
        check_groups(args)?;
        if !args.discovers_shards() {
            check_cross(args, args.shards)?;
        }
        let rush = rush(args, api)?;
        Ok(Self {
            workload: args.workload,
            target: target(args, settings)?,
            shards: args.shards,
            groups: args.cluster.is_none().then_some(args.groups.unwrap_or(args.shards)),
            until,
            accounts: args.accounts.saturating_add(is_flood.into()),
            batch: usize::from(batch),
            connections: usize::from(connections),
            inflight: usize::from(args.inflight),
            rate,
            surge: surge(args)?,
            retries: !args.no_retries,
            hot: if args.workload == Workload::TransferHot { args.hot } else { 0 },
            cross: args.cross,
            rush,
            flow,
            due: (args.workload == Workload::Midnight).then_some(args.due),
            mass,
            api,
            keys: args.keys,
            is_traced: is_traced(args, api)?,
            chaos,
            seed: args.seed.unwrap_or_else(|| rand::random::<u64>() >> SEED_SPARE_BITS),
            calls_max: CALLS_MAX,
        })
    }

    /// The worker threads of a cluster that the run starts.
    pub(super) const fn threads(&self) -> Option<Threads> {
        match &self.target {
            Target::Spawn { threads, .. } => Some(*threads),
            Target::Cluster { .. } => None,
        }
    }

    /// How many requests there are at the most.
    pub(super) const fn count_max(&self) -> u64 {
        match self.until {
            Until::Count(count) => count,
            Until::Time(_) => u64::MAX,
        }
    }

    /// When each request begins, if on time.
    pub(super) fn rhythm(&self) -> Option<Rhythm> {
        let rate = self.rate?;
        if let (Some(surge), Until::Time(length)) = (self.surge, self.until) {
            return Some(Rhythm::surge(rate, surge, length));
        }
        Some(match self.until {
            Until::Time(length) if self.is_festival() => Rhythm::festival(rate, length),
            Until::Time(length) if self.is_flood() => Rhythm::flood(rate, length),
            Until::Time(_) if self.due.is_some() => Rhythm::midnight(rate),
            Until::Time(_) if self.mass.is_some() => Rhythm::beginning_with("before", rate),
            Until::Time(_) | Until::Count(_) => Rhythm::steady(rate),
        })
    }

    /// Whether one account is flooded.
    pub(super) fn is_flood(&self) -> bool {
        self.workload == Workload::TransferFlood
    }

    /// The request with which the flood begins, if there is one.
    pub(super) fn flood_from(&self) -> Option<u64> {
        Some(self.rhythm().filter(|_| self.is_flood())?.parts().last()?.first)
    }

    /// Whether it is New Year's Eve.
    pub(super) fn is_festival(&self) -> bool {
        self.workload == Workload::SpringFestival
    }

    /// Whether customers do all sorts of things with their wallets.
    pub(super) fn is_wallet(&self) -> bool {
        self.workload == Workload::Wallet
    }

    /// Whether requests begin on time, whatever became of earlier ones.
    pub(super) const fn is_open_loop(&self) -> bool {
        self.rate.is_some()
    }
}

/// How long requests are made, and how many a second, if they begin on time.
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

/// The faults in the order of time: those asked for, or else the workload's own.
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
            .then(|| Rhythm::festival(FESTIVAL_RATE, length).worst_moment());
        let update = mass.filter(|it| it.kind == MassKind::Scoring).map(|it| it.worst_moment());
        let kill = |at| ScheduledFault { fault: Fault::LeaderKill, at, awaits_recovery: false };
        chaos.extend(festival.or(update).map(kill));
    }
    Ok(chaos)
}

/// Single calls come from many customers.
const fn connections_single(is_flow: bool, single: bool) -> u16 {
    match (is_flow, single) {
        (true, _) => 64,
        (false, true) => 256,
        (false, false) => 4,
    }
}

/// What customers do is judged with the help of what the run's own cluster and bank have written down.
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
    if args.cluster.is_some() || args.door.is_some_and(|api| api != Api::Unary) {
        return Err(exit::Failure::usage(
            "checkout, offer, repayment and wallet need --api unary and cannot use --cluster",
        ));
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

/// There must be more accounts than claim one envelope, so that nobody claims it twice or claims what he sent.
fn rush(args: &Args, api: Api) -> Result<Option<Rush>, exit::Failure> {
    if !is_rush(args) {
        return Ok(None);
    }
    if api != Api::Session || args.cross.is_some() {
        return Err(exit::Failure::usage(
            "envelope workloads need --api session and cannot use --cross",
        ));
    }
    // On New Year's Eve shares are paid out all the time, and not most of them at the beginning.
    let is_festival = args.workload == Workload::SpringFestival;
    let (shares, together) = if is_festival { (10, 8) } else { (100, rush::TOGETHER) };
    let rush = Rush {
        shares: args.shares.unwrap_or(shares),
        claims: args.claims,
        views: args.views,
        together,
    };
    if rush.claims_each() >= args.accounts {
        let claims = rush.claims_each();
        let why = format!("each envelope gets {claims} claims; set --accounts higher than that");
        return Err(exit::Failure::usage(why));
    }
    Ok(Some(rush))
}

fn is_traced(args: &Args, api: Api) -> Result<bool, exit::Failure> {
    if args.trace && api != Api::Session {
        let hint = "to trace single calls, set the gateway's `trace.sample_ratio`";
        return Err(exit::Failure::usage("--trace needs --api session").with_hint(hint));
    }
    Ok(args.trace)
}

fn check_bank(args: &Args) -> Result<(), exit::Failure> {
    let has_bank = matches!(args.workload, Workload::Repayment | Workload::Wallet);
    if !has_bank && args.chaos.iter().any(|blow| blow.fault == Fault::BankKill) {
        return Err(exit::Failure::usage(
            "--chaos bank-kill needs the repayment or wallet workload",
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

/// There must be accounts to pay: in every shard two, or in two shards one each.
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

fn target(args: &Args, settings: &Client) -> Result<Target, exit::Failure> {
    if args.cluster.is_none() {
        let bank_errors = match args.workload {
            Workload::Repayment | Workload::Wallet => Some(args.bank_errors),
            Workload::Midnight => Some(0),
            _ => None,
        };
        let nodes = args.spawn.unwrap_or(3);
        let threads = Threads::of(args, nodes);
        return Ok(Target::Spawn { nodes, threads, store: args.store, bank_errors });
    }
    let gate =
        GatewayAddress::of(settings).map_err(|why| exit::Failure::config(format!("{why:#}")))?;
    Ok(Target::Cluster { gate, is_alone: args.alone })
}
