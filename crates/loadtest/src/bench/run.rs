//! A run from its first account to its verdict.

mod judging;

use std::cell::RefCell;
use std::path::Path;
use std::rc::Rc;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Context;
use futures::future::{OptionFuture, join_all};
use hdrhistogram::serialization::V2DeflateSerializer;
use hdrhistogram::serialization::interval_log::IntervalLogWriterBuilder;
use tokio::sync::Notify;

use super::accounts;
use super::args::{Api, Workload, flag};
use super::baseline::Baseline;
use super::books;
use super::chaos;
use super::cluster::{Cluster, Layout};
use super::config;
use super::coverage;
use super::environment::Environment;
use super::events;
use super::files::Files;
use super::flood::Traffic;
use super::flow::Customer;
use super::flow::wallet::{Holder, Wallets};
use super::gate::GatewayAddress;
use super::grpc::MethodHead;
use super::history::Calls;
use super::http::HttpCaller;
use super::intents::Intents;
use super::keyboard::{self, Keyboard};
use super::keys::Keys;
use super::lane::Lane;
use super::live::Live;
use super::load::{Clock, Load, Pace, SharedLoad};
use super::marketplace::Buyer;
use super::mass::{CLOCK_START, MassEvent};
use super::midnight::Midnight;
use super::page;
use super::plan::{Plan, Target};
use super::replicas;
use super::rush::{Envelopes, Rush, Sender, Viewer};
use super::session::{self, SendMode};
use super::stages;
use super::statements::Reader;
use super::status;
use super::steering;
use super::summary::{Cost, LOADER, Summary};
use super::tally::Tally;
use super::trial::Before;
use super::unary::{self, GrpcCaller};
use super::usage::Usage;
use super::watch::{self, Seen};
use crate::verify::{Check, Verdict};
use app::exit::Failure;
use app::output::Screen;

/// Those who look at envelopes over one connection.
const VIEWERS: usize = 16;

/// What surrounds a run.
pub(super) struct Stage<'a> {
    /// What is to be done.
    pub(super) plan: &'a Plan,
    /// Where it is written down.
    pub(super) files: &'a Files,
    /// Whom it is told to.
    pub(super) screen: Screen,
    /// `paycore` itself, for nodes and gateway.
    pub(super) program: &'a Path,
    /// What it is compared with.
    pub(super) baseline: Option<&'a Baseline>,
}

impl Stage<'_> {
    /// Runs it all, and writes everything down.
    pub(super) async fn run(&self) -> anyhow::Result<Summary> {
        let environment = Environment::gather(self.files.dir());
        self.files.write_json("env.json", &environment)?;
        self.files.write("config.toml", config::write(self.plan)?.as_bytes())?;
        let (cluster, gate) = self.target().await?;
        let (midnight, mass) = Box::pin(self.prepare_deadlines(cluster.as_ref())).await?;
        let scene = self.scene(&gate).await?;
        let performance =
            self.perform(cluster.as_ref(), &gate, midnight.as_ref(), mass.as_ref()).await?;
        let Performance { load, seen, struck, cost, wallets } = performance;
        let mut summary = Summary::of(self.plan, &load, &cost, &seen);
        summary.steered = load.steering.steered().to_vec();
        if self.plan.is_flood() {
            summary = summary.of_flood(&load.tally.latency_flood);
        }
        if load.intents.rush.is_some() {
            let (envelopes, views) = load.envelopes.counts();
            summary = summary.of_rush(envelopes, views);
        }

        self.screen.say(format_args!("reading the ledger's record …"));
        let mut gap = scene.gap;
        let mut verdict = match self.judge_flow(&load, &scene, (cluster.as_ref(), wallets)).await? {
            Some(judged) => {
                summary = summary.of_flow(judged.ended);
                gap = judged.gap;
                judged.verdict
            }
            None => {
                let done = match &midnight {
                    Some(midnight) => vec![midnight.ended().await?, midnight.counted().await?],
                    None => Vec::new(),
                };
                let mut verdict = self.judge(&load, &scene, &mut summary).await?;
                for check in done {
                    verdict.add(check, |verdict| &mut verdict.wrong);
                }
                verdict
            }
        };
        if cluster.is_some() {
            events::check_some(&scene.reader, (load.intents, load.count()), &mut verdict).await;
        }
        if let Some(midnight) = &midnight {
            midnight.reported(&scene.reader, &mut verdict).await;
        }
        if let Some(mass) = &mass {
            summary = summary
                .of_mass_event(Box::pin(mass.judge(&mut verdict, &struck, self.screen)).await?);
        }
        if let Some(audits) = seen.audits.clone() {
            verdict.add(audits, |verdict| &mut verdict.broken_books);
        }
        summary.conservation = books::audit(&scene.reader, gap, &mut verdict).await;
        if let Some(cluster) = &cluster {
            Box::pin(check_cluster(cluster, &struck, &mut verdict)).await;
            cluster.stop_all().await?;
        }
        let summary = summary.with(struck, verdict.closed()).beside(self.baseline)?;
        if let (Some(cluster), true) = (&cluster, summary.verdict.ok) {
            // What is only evidence of nothing having happened would soon fill the disk.
            cluster.remove_data()?;
        }

        self.files.write_json("summary.json", &summary)?;
        self.files.write("latency.hdr", &latency_log(&load.tally)?)?;
        let page = page::write(&summary, &load.tally, &seen.applied, &environment)?;
        self.files.write("report.html", page.as_bytes())?;
        Ok(summary)
    }

    /// Sets up whatever comes due during the run.
    async fn prepare_deadlines<'c>(
        &self,
        cluster: Option<&'c Cluster>,
    ) -> anyhow::Result<(Option<Midnight>, Option<MassEvent<'c>>)> {
        if let Some((due, cluster)) = self.plan.due.zip(cluster) {
            self.screen.say(format_args!("{due} things are set to midnight …"));
            return Ok((Some(Midnight::set(cluster.gateway(), due).await?), None));
        }
        let Some((plan, cluster)) = self.plan.mass.zip(cluster) else { return Ok((None, None)) };
        Ok((None, Some(MassEvent::prepare(plan, cluster, self.screen).await?)))
    }

    /// A cluster to run against.
    async fn target(&self) -> anyhow::Result<(Option<Cluster>, GatewayAddress)> {
        let shards = self.plan.shards;
        let layout = match &self.plan.target {
            Target::Cluster { gate, .. } => return Ok((None, gate.clone())),
            Target::Spawn { nodes, threads, store, bank_errors } => Layout {
                nodes: *nodes,
                shards,
                groups: self.plan.groups.unwrap_or(shards),
                threads: *threads,
                store: *store,
                bank_errors: *bank_errors,
                is_retail: self.plan.is_wallet(),
                clock_start: self.plan.mass.map(|_| CLOCK_START),
            },
        };
        self.screen.say(format_args!("starting {} nodes and a gateway …", layout.nodes));
        let cluster = Cluster::lay_out(self.program, self.files.dir(), layout)?;
        cluster.start_all()?;
        cluster.ready().await?;
        let gate = GatewayAddress::plain(cluster.gateway());
        Ok((Some(cluster), gate))
    }

    /// What has to be known before the run to judge it afterwards.
    async fn scene<'g>(&self, gate: &'g GatewayAddress) -> anyhow::Result<Scene<'g>> {
        let (reader, shards) = (Reader::to(gate)?, self.plan.shards);
        let mut gap = Some(0);
        let before = match &self.plan.target {
            // Those for whom something falls due have opened accounts.
            Target::Spawn { .. } if self.plan.due.is_some() || self.plan.mass.is_some() => {
                Some(Before::read(&reader, shards).await?)
            }
            Target::Spawn { .. } => Some(Before::nothing(shards)?),
            Target::Cluster { is_alone, .. } => {
                let audit = reader.audit().await?;
                gap = is_alone.then(|| coverage::gap(&audit));
                let found = audit.parts.len();
                if found != usize::from(shards) {
                    let what = format!("the cluster has {found} shards, and not {shards}");
                    let hint = "leave --shards out: the bench asks the cluster";
                    return Err(Failure::usage(what).with_hint(hint).into());
                }
                if *is_alone { Some(Before::read(&reader, shards).await?) } else { None }
            }
        };
        Ok(Scene { gate, reader, before, gap })
    }

    /// What the run's requests are made from.
    fn intents(&self) -> anyhow::Result<Intents> {
        Ok(Intents {
            seed: self.plan.seed,
            accounts: self.plan.accounts,
            hot: self.plan.hot,
            shards: self.plan.shards,
            cross: self.plan.cross,
            rush: self.plan.rush,
            flow: self.plan.flow,
            is_wallet: self.plan.is_wallet(),
            is_marketplace: self.plan.workload == Workload::Marketplace,
            flood_from: self.plan.flood_from(),
            began_ms: unix_ms()?,
        })
    }

    /// Opens the accounts, then makes requests until the plan is fulfilled and everything is answered.
    async fn perform(
        &self,
        cluster: Option<&Cluster>,
        gate: &GatewayAddress,
        midnight: Option<&Midnight>,
        mass: Option<&MassEvent<'_>>,
    ) -> anyhow::Result<Performance> {
        let intents = self.intents()?;
        let wallets = self.open_accounts(gate, cluster, intents).await?;
        let sender =
            intents.rush.map(|rush| Sender::to(gate, (intents, rush), self.plan.count_max()));
        let sender = sender.transpose()?;
        let envelopes = match &sender {
            Some(sender) => sender.first().await.context("sending the first envelopes")?,
            None => Envelopes::none(),
        };

        if let Some(midnight) = midnight {
            midnight.begins().await?;
        }
        let lines_before = self.statement_lines(cluster).await;
        let seen = RefCell::new(Seen::default());
        stages::begin(cluster, &seen).await;
        let before = cost(cluster);
        let clock = Clock::start();
        let keys = Keys::new(self.plan.keys, intents);
        let Plan { until, retries, .. } = *self.plan;
        let pace = Pace { until, rhythm: self.plan.rhythm(), retries };
        let calls = Calls::up_to(self.plan.calls_max);
        let load = Rc::new(RefCell::new(Load::new((intents, envelopes), keys, pace, calls, clock)));
        let (over, asked) = (Notify::new(), Notify::new());

        let mut workers = self.workers(&load, gate, (cluster, wallets.as_ref()))?;
        if let Some((sender, rush)) = sender.zip(intents.rush) {
            workers.extend(self.others_in_rush(&load, gate, sender, rush)?);
        }
        let working = async {
            join_all(workers).await;
            over.notify_one();
        };
        let strike = chaos::strike(self.plan, cluster, (&load, &seen), (&over, &asked));
        let is_live = self.plan.is_festival() && self.screen.progress_is_live();
        let nodes = watch::nodes(cluster, self.plan.shards, clock, &seen, is_live);
        let auditor = self.plan.is_festival().then(|| Reader::to(gate)).transpose()?;
        let audits = Box::pin(books::watch(auditor, &seen));
        let keyboard = is_live.then(Keyboard::open).flatten();
        let live = is_live.then(|| Live::new(keyboard.is_some(), cluster.is_some()));
        let presses = keyboard::listen(keyboard, &load, &asked);
        let seconds = watch::seconds(Rc::clone(&load), &seen, self.screen, live);
        let event = OptionFuture::from(mass.map(|mass| Box::pin(mass.run(&load))));
        // A run is over when its requests are; what was killed is started again all the same.
        let requests = async { tokio::join!(working, strike, event) };
        let ((), struck, event) = tokio::select! {
            done = requests => done,
            () = nodes => unreachable!("it looks until it is dropped"),
            () = audits => unreachable!("it asks until it is dropped"),
            () = seconds => unreachable!("it counts until it is dropped"),
            () = presses => unreachable!("it listens until it is dropped"),
        };
        event.transpose()?;
        let struck = struck.context("the faults")?;
        let by_hand = steering::faults(load.borrow().steering.steered());
        let missed = self.plan.chaos.len().saturating_add(by_hand).saturating_sub(struck.len());
        if cluster.is_some() && missed > 0 {
            self.screen.warn(format_args!("the run was over before {missed} of its faults"));
        }

        load.borrow_mut().close();
        load.borrow_mut().tally.tick(clock.now_ms());
        let cost = cost(cluster).since(&before);
        let lines = lines_before.zip(self.statement_lines(cluster).await);
        stages::read(cluster, &seen).await;
        let mut seen = seen.into_inner();
        seen.history_indexed = lines.and_then(|(before, now)| status::lines_since(&before, &now));
        let load = Rc::try_unwrap(load).ok().context("a worker outlived the run")?.into_inner();
        Ok(Performance { load, seen, struck, cost, wallets })
    }

    /// Opens the accounts, and binds cards to them where customers are to use some.
    async fn open_accounts(
        &self,
        gate: &GatewayAddress,
        cluster: Option<&Cluster>,
        intents: Intents,
    ) -> anyhow::Result<Option<Rc<Wallets>>> {
        self.screen.say(format_args!("opening {} accounts …", intents.accounts));
        accounts::open(&Lane::to(gate), intents).await.context("opening the accounts")?;
        let Some(cluster) = cluster.filter(|_| intents.is_wallet) else { return Ok(None) };
        self.screen.say(format_args!("binding two cards to each …"));
        let wallets = Wallets::fill(cluster.gateway(), intents).await;
        Ok(Some(Rc::new(wallets.context("binding their cards")?)))
    }

    /// Statements' lines so far, where nodes are not restarted and forget how many.
    async fn statement_lines(&self, cluster: Option<&Cluster>) -> Option<status::Lines> {
        let cluster = cluster.filter(|_| self.plan.chaos.is_empty())?;
        status::statement_lines(cluster, self.plan.shards).await
    }

    /// Who makes the requests.
    fn workers(
        &self,
        load: &SharedLoad,
        gate: &GatewayAddress,
        (cluster, wallets): (Option<&Cluster>, Option<&Rc<Wallets>>),
    ) -> anyhow::Result<Vec<Worker>> {
        let mut workers: Vec<Worker> = Vec::new();
        let method = Rc::new(MethodHead::new(gate, unary::PATH)?);
        let intents = load.borrow().intents;
        if let Some(flow) = self.plan.flow {
            return self.callers(load, || Customer::at(&Lane::to(gate), (flow, intents)));
        }
        if intents.is_marketplace {
            return self.callers(load, || Buyer::at(&Lane::to(gate), intents));
        }
        if let Some(wallets) = wallets {
            return self.callers(load, || Holder::at(&Lane::to(gate), (wallets, intents)));
        }
        let kinds =
            [Traffic::Ordinary].into_iter().chain(intents.flood_from.map(|_| Traffic::Flood));
        for traffic in kinds.flat_map(|kind| std::iter::repeat_n(kind, self.plan.connections)) {
            match self.plan.api {
                Api::Session => {
                    let send_mode = SendMode {
                        gate: gate.clone(),
                        batch: self.plan.batch,
                        inflight: self.plan.inflight,
                        is_traced: self.plan.is_traced,
                    };
                    workers.push(Box::pin(session::run(Rc::clone(load), send_mode)));
                }
                Api::Unary => {
                    let lane = Lane::to(gate);
                    for _ in 0..self.plan.inflight {
                        let caller = GrpcCaller::on(&lane, &method);
                        workers.push(Box::pin(unary::run(Rc::clone(load), traffic, caller)));
                    }
                }
                Api::Http => {
                    let address = cluster.context("a cluster of the run's own")?.http();
                    let caller = HttpCaller::to(address.into());
                    workers.push(Box::pin(unary::run(Rc::clone(load), traffic, caller)));
                }
            }
        }
        Ok(workers)
    }

    /// As many as are in flight on each connection that `connect` makes.
    fn callers<C: unary::Caller + Clone + 'static>(
        &self,
        load: &SharedLoad,
        connect: impl Fn() -> anyhow::Result<C>,
    ) -> anyhow::Result<Vec<Worker>> {
        let mut workers: Vec<Worker> = Vec::new();
        for _ in 0..self.plan.connections {
            for caller in std::iter::repeat_n(connect()?, self.plan.inflight) {
                workers.push(Box::pin(unary::run(Rc::clone(load), Traffic::Ordinary, caller)));
            }
        }
        Ok(workers)
    }

    /// Who sends the envelopes of a rush, and who looks at them.
    fn others_in_rush(
        &self,
        load: &SharedLoad,
        gate: &GatewayAddress,
        sender: Sender,
        rush: Rush,
    ) -> anyhow::Result<Vec<Worker>> {
        let mut others: Vec<Worker> = vec![Box::pin(sender.keep_ahead(Rc::clone(load)))];
        let connections = if rush.views == 0 { 0 } else { self.plan.connections };
        for _ in 0..connections {
            for viewer in Viewer::several(&Lane::to(gate), VIEWERS)? {
                others.push(Box::pin(viewer.run(Rc::clone(load), rush)));
            }
        }
        Ok(others)
    }

    /// What is done, in words.
    pub(super) fn announce(&self) {
        let plan = self.plan;
        let (workload, api) = (flag(&plan.workload), flag(&plan.api));
        let pace =
            plan.rate.map_or("closed loop".to_owned(), |rate| format!("open loop, {rate}/s"));
        self.screen.say(format_args!(
            "{workload} · {pace} · {api}, {} connections × {} in flight × {} a frame · {} accounts · seed {}",
            plan.connections, plan.inflight, plan.batch, plan.accounts, plan.seed
        ));
    }
}

type Worker = std::pin::Pin<Box<dyn Future<Output = ()>>>;

/// What a run leaves before it is judged.
struct Performance {
    load: Load,
    seen: Seen,
    struck: Vec<chaos::InjectedFault>,
    cost: Cost,
    wallets: Option<Rc<Wallets>>,
}

/// A run's cluster as it was found.
struct Scene<'g> {
    gate: &'g GatewayAddress,
    reader: Reader,
    /// What the shards' own accounts had, if the run has them for itself.
    before: Option<Before>,
    /// How much of what customers were owed had no cover, likewise.
    gap: Option<i64>,
}

/// Checks the replicas, the processes and the scalings of the run's own cluster.
async fn check_cluster(cluster: &Cluster, faults: &[chaos::InjectedFault], verdict: &mut Verdict) {
    let alike = replicas::check(cluster, cluster.shards()).await;
    verdict.add(alike, |verdict| &mut verdict.broken_books);
    verdict.add(crashes(cluster), |verdict| &mut verdict.crashed);
    let mut scaled = Check::of("every scaling reached its number of groups");
    for fault in faults.iter().filter(|it| matches!(it.fault, chaos::Fault::Scale(_))) {
        scaled.looked_at(1);
        if let Some(error) = &fault.error {
            scaled.broken(|| format!("{}: {error}", fault.fault));
        }
    }
    if scaled.facts > 0 {
        verdict.add(scaled, |verdict| &mut verdict.undecided);
    }
}

fn crashes(cluster: &Cluster) -> Check {
    let mut check = Check::of("no process ended without being told to");
    check.looked_at(u64::try_from(cluster.nodes().count()).unwrap_or(u64::MAX).saturating_add(1));
    for (role, how) in cluster.died() {
        check.broken(|| format!("{role}: {how}"));
    }
    check
}

fn cost(cluster: Option<&Cluster>) -> Cost {
    let mut cost = Cost::default();
    if let Some(cluster) = cluster {
        cost.usage = cluster.usage();
        cost.disk_bytes = cluster.disk_bytes();
    }
    cost.usage.insert(LOADER.to_owned(), Usage::of_self());
    cost
}

/// All latencies as one interval of the standard log: microseconds, V2.
fn latency_log(tally: &Tally) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut serializer = V2DeflateSerializer::new();
    let now = SystemTime::now();
    let length = std::time::Duration::from_nanos(tally.ended_at);
    let mut log = IntervalLogWriterBuilder::new()
        .add_comment("microseconds from when a request should have been sent to its final outcome")
        .with_start_time(now.checked_sub(length).unwrap_or(now))
        .begin_log_with(&mut bytes, &mut serializer)?;
    log.write_histogram(&tally.latency, std::time::Duration::ZERO, length, None)
        .map_err(|why| anyhow::anyhow!("the latency log: {why:?}"))?;
    Ok(bytes)
}

fn unix_ms() -> anyhow::Result<u64> {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).context("the clock is before 1970")?;
    Ok(u64::try_from(since.as_millis())?)
}
