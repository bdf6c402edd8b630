//! Runs a benchmark, from starting the cluster to writing the report.

mod beside;
mod judging;

use std::cell::RefCell;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Context;
use futures::future::OptionFuture;
use hdrhistogram::serialization::V2DeflateSerializer;
use hdrhistogram::serialization::interval_log::IntervalLogWriterBuilder;
use tokio::sync::Notify;

use self::beside::{Beside, Running};
use super::accounts;
use super::args::{Api, Workload, flag};
use super::baseline::Baseline;
use super::books;
use super::chaos;
use super::cluster::{Cluster, Layout};
use super::config;
use super::connections::Connections;
use super::coverage;
use super::environment::Environment;
use super::events;
use super::files::Files;
use super::flow::wallet::Wallets;
use super::flow::{self, Flow};
use super::gate::GatewayAddress;
use super::history::Calls;
use super::intents::Intents;
use super::keyboard::{self, Keyboard};
use super::keys::Keys;
use super::lane::Lane;
use super::live::Live;
use super::load::{Clock, Load, Pace, SharedLoad, nanos};
use super::mass::{CLOCK_START, MassEvent};
use super::midnight::Midnight;
use super::page;
use super::plan::{Plan, Target};
use super::replicas;
use super::rush::{Crowd, Envelopes, Payers, Phones, Sender};
use super::stages;
use super::statements::Reader;
use super::status;
use super::steering;
use super::summary::{Cost, LOADER, Summary};
use super::tally::Tally;
use super::timings::Timings;
use super::trial::Before;
use super::trickle;
use super::usage::{self, Usage};
use super::watch::{self, Seen};
use crate::verify::{Check, Verdict};
use app::exit::Failure;
use app::output::Screen;

pub(super) struct Stage<'a> {
    pub(super) plan: &'a Plan,
    pub(super) files: &'a Files,
    pub(super) screen: Screen,
    /// The `paycore` binary, for starting nodes and the gateway.
    pub(super) program: &'a Path,
    pub(super) baseline: Option<&'a Baseline>,
}

impl Stage<'_> {
    pub(super) async fn run(&self) -> anyhow::Result<Summary> {
        let environment = Environment::gather(self.files.dir());
        self.files.write_json("env.json", &environment)?;
        self.files.write("config.toml", config::write(self.plan)?.as_bytes())?;
        let (cluster, gate) = self.target().await?;
        let (midnight, mass) = Box::pin(self.prepare_deadlines(cluster.as_ref())).await?;
        let mut scene = self.scene(&gate).await?;
        let performance = self.perform(cluster.as_ref(), &gate, midnight.as_ref(), mass.as_ref());
        let performance = Box::pin(performance).await?;
        let mut summary = self.summary(&performance, cluster.as_ref());
        let Performance { load, seen, struck, wallets, payers, beside, .. } = performance;

        self.screen.say(format_args!("reading the ledger's record …"));
        let of_beside = Box::pin(beside.judge(&load, &mut scene)).await?;
        let mut gap = scene.gap;
        let mut verdict = match self.judge_flow(&load, &scene, cluster.as_ref(), wallets).await? {
            Some(judged) => {
                summary = summary.of_flow(judged.ended);
                gap = gap.zip(judged.gap).map(|(before, more)| before.saturating_add(more));
                judged.verdict
            }
            None => {
                let done = match &midnight {
                    Some(midnight) => vec![midnight.ended().await?, midnight.counted().await?],
                    None => Vec::new(),
                };
                let mut verdict =
                    self.judge(&load, &scene, payers.as_deref(), &mut summary).await?;
                for check in done {
                    verdict.add(check, |verdict| &mut verdict.wrong);
                }
                verdict
            }
        };
        verdict.merge(of_beside);
        if cluster.is_some() {
            events::check_some(&scene.reader, load.intents, load.count(), &mut verdict).await;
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
        let summary =
            summary.with(struck, verdict.closed()).judged(&self.plan.slo).beside(self.baseline)?;
        if let (Some(cluster), true) = (&cluster, summary.verdict.ok && !self.plan.keeps_data) {
            // The data of runs that passed is not needed, and would soon fill the disk.
            cluster.remove_data()?;
        }

        self.write_results(&summary, &load.tally, &seen, &environment)?;
        Ok(summary)
    }

    /// The measurements, without a verdict.
    fn summary(&self, performance: &Performance, cluster: Option<&Cluster>) -> Summary {
        let Performance { load, seen, cost, beside, crowd, started_ms, .. } = performance;
        let mut summary = Summary::of(self.plan, load, cost, seen);
        summary.started_ms = *started_ms;
        summary.risk_engine = cluster.and_then(Cluster::judged);
        summary.steered = load.steering.steered().to_vec();
        summary.crowd = *crowd;
        summary.trickle =
            trickle::lines(&beside.trickle, nanos(self.plan.warm_up), load.surge().as_ref());
        summary.feed = beside.feed.as_ref().map(|read| read.report);
        if self.plan.is_flood() {
            summary = summary.of_flood(&load.tally.latency_flood);
        }
        if let Some(rush) = load.intents.rush {
            summary = summary.of_rush(rush, load);
        }
        summary
    }

    fn write_results(
        &self,
        summary: &Summary,
        tally: &Tally,
        seen: &Seen,
        environment: &Environment,
    ) -> anyhow::Result<()> {
        self.files.write_json("summary.json", summary)?;
        self.files.write("latency.hdr", &latency_log(tally)?)?;
        let timings = Timings::of(tally);
        self.files.write_json("timings.json", &timings)?;
        let page = page::write(summary, &timings, &seen.applied, environment)?;
        self.files.write("report.html", page.as_bytes())
    }

    /// Sets up the deadlines that fall due during the run.
    async fn prepare_deadlines<'c>(
        &self,
        cluster: Option<&'c Cluster>,
    ) -> anyhow::Result<(Option<Midnight>, Option<MassEvent<'c>>)> {
        if let Some((due, cluster)) = self.plan.due.zip(cluster) {
            self.screen.say(format_args!("scheduling {due} autopays and holds …"));
            return Ok((Some(Midnight::set(cluster.gateway(), due).await?), None));
        }
        let Some((plan, cluster)) = self.plan.mass.zip(cluster) else { return Ok((None, None)) };
        Ok((None, Some(MassEvent::prepare(plan, cluster, self.screen).await?)))
    }

    /// Starts a cluster, unless the plan uses an existing one.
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
                production: self.plan.production(),
            },
        };
        self.screen.say(format_args!("starting {} nodes and a gateway …", layout.nodes));
        let cluster = Cluster::lay_out(self.program, self.files.dir(), layout)?;
        cluster.start_all()?;
        cluster.ready().await?;
        cluster.start_backup()?;
        let gate = cluster.operator();
        Ok((Some(cluster), gate))
    }

    /// Captures the state before the run that verification needs.
    async fn scene<'g>(&self, gate: &'g GatewayAddress) -> anyhow::Result<Scene<'g>> {
        let (reader, shards) = (Reader::to(gate)?, self.plan.shards);
        let mut gap = Some(0);
        let before = match &self.plan.target {
            // The setup of the deadlines has already opened accounts.
            Target::Spawn { .. } if self.plan.due.is_some() || self.plan.mass.is_some() => {
                Some(Before::read(&reader, shards).await?)
            }
            Target::Spawn { .. } => Some(Before::nothing(shards)?),
            Target::Cluster { is_alone, .. } => {
                let audit = reader.audit().await?;
                gap = is_alone.then(|| coverage::gap(&audit));
                let found = audit.parts.len();
                if found != usize::from(shards) {
                    let what = format!("the cluster has {found} shards, not {shards}");
                    let hint = "leave --shards out: the bench asks the cluster";
                    return Err(Failure::usage(what).with_hint(hint).into());
                }
                if *is_alone { Some(Before::read(&reader, shards).await?) } else { None }
            }
        };
        Ok(Scene { gate, reader, before, gap })
    }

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

    /// Opens the accounts, then sends requests until the plan is complete and all have an outcome.
    async fn perform(
        &self,
        cluster: Option<&Cluster>,
        gate: &GatewayAddress,
        midnight: Option<&Midnight>,
        mass: Option<&MassEvent<'_>>,
    ) -> anyhow::Result<Performance> {
        let intents = self.intents()?;
        let wallets = self.open_accounts(gate, cluster, intents).await?;
        let shops = Box::pin(self.open_shops(gate, cluster, intents)).await?;
        let auditor = self.plan.is_festival().then(|| Reader::to(gate)).transpose()?;
        let gate = cluster.and_then(Cluster::tenant).unwrap_or(gate);
        let payers = Box::pin(self.enrol(gate, cluster, intents)).await?;
        let (sender, envelopes) =
            Box::pin(self.first_envelopes(gate, intents, payers.clone())).await?;
        self.wait_for_start().await;
        if let Some(midnight) = midnight {
            midnight.begins().await?;
        }
        let feed = Box::pin(self.divide_feed(gate, intents)).await?;
        let lines_before = self.statement_lines(cluster).await;
        let seen = RefCell::new(Seen::default());
        stages::begin(cluster, &seen).await;
        let before = cost(cluster);
        let (clock, started_ms) = (Clock::start(), unix_ms()?);
        let load = self.load(intents, envelopes, clock);
        let running = Running::start(self.plan, shops, feed, clock, started_ms)?;
        let (over, asked) = (Notify::new(), Notify::new());

        let connections =
            self.connections(&load, gate, cluster, wallets.clone(), payers.as_deref());
        let sends = OptionFuture::from(sender.map(|it| Box::pin(it.keep_ahead(load.clone()))));
        let working = async {
            let (worked, crowd) = tokio::join!(Box::pin(connections.run()), sends);
            over.notify_one();
            worked.map(|()| crowd.flatten())
        };
        let strike = chaos::strike(self.plan, cluster, &load, &seen, &over, &asked);
        let is_live = self.plan.is_festival() && self.screen.progress_is_live();
        let nodes = watch::nodes(cluster, self.plan.shards, clock, &seen, is_live);
        let audits = Box::pin(books::watch(auditor, &seen));
        let keyboard = is_live.then(Keyboard::open).flatten();
        let live = is_live.then(|| Live::new(keyboard.is_some(), cluster.is_some()));
        let presses = keyboard::listen(keyboard, &load, &asked);
        let seconds = watch::seconds(load.clone(), &seen, self.screen, live);
        let event = OptionFuture::from(mass.map(|mass| Box::pin(mass.run(&load))));
        // The run ends with its requests, but killed processes are still restarted.
        let requests = async { tokio::join!(working, strike, event) };
        let (worked, struck, event) = tokio::select! {
            done = requests => done,
            () = nodes => unreachable!("runs until it is dropped"),
            () = audits => unreachable!("runs until it is dropped"),
            () = seconds => unreachable!("runs until it is dropped"),
            () = presses => unreachable!("runs until it is dropped"),
        };
        let (crowd, _) = (worked?, event.transpose()?);
        let struck = struck.context("the faults")?;
        self.warn_of_missed_faults(cluster, &load, struck.len());

        let (load, beside) = Box::pin(running.finish(load)).await?;
        let cost = cost(cluster).since(&before);
        let lines = lines_before.zip(self.statement_lines(cluster).await);
        stages::read(cluster, &seen).await;
        let mut seen = seen.into_inner();
        seen.history_indexed = lines.and_then(|(before, now)| status::lines_since(&before, &now));
        Ok(Performance { load, seen, struck, cost, wallets, payers, beside, crowd, started_ms })
    }

    fn connections(
        &self,
        load: &SharedLoad,
        gate: &GatewayAddress,
        cluster: Option<&Cluster>,
        wallets: Option<Arc<Wallets>>,
        payers: Option<&Payers>,
    ) -> Connections {
        Connections {
            plan: self.plan.clone(),
            load: load.clone(),
            gate: gate.clone(),
            http: cluster.map(|cluster| cluster.http().to_owned()),
            wallets,
            phones: payers.and_then(Payers::phones),
        }
    }

    fn load(&self, intents: Intents, envelopes: Envelopes, clock: Clock) -> SharedLoad {
        let Plan { until, retries, keys, warm_up, calls_max, .. } = *self.plan;
        let pace = Pace { until, rhythm: self.plan.rhythm(), retries, warm_up: nanos(warm_up) };
        let (keys, calls) = (Keys::new(keys, intents), Calls::up_to(calls_max));
        SharedLoad::new(Load::new(intents, envelopes, keys, pace, calls, clock))
    }

    fn warn_of_missed_faults(&self, cluster: Option<&Cluster>, load: &SharedLoad, struck: usize) {
        let by_hand = steering::faults(load.lock().steering.steered());
        let missed = self.plan.chaos.len().saturating_add(by_hand).saturating_sub(struck);
        if cluster.is_some() && missed > 0 {
            self.screen.warn(format_args!("the run ended before {missed} of its faults"));
        }
    }

    /// Opens the accounts, and binds cards to them for the `wallet` workload.
    async fn open_accounts(
        &self,
        gate: &GatewayAddress,
        cluster: Option<&Cluster>,
        intents: Intents,
    ) -> anyhow::Result<Option<Arc<Wallets>>> {
        self.screen.say(format_args!("opening {} accounts …", intents.accounts));
        let lane = Lane::to(gate);
        accounts::open(&lane, intents).await.context("opening the accounts")?;
        // An existing cluster has its own fees, and may lack the bank.
        match intents.flow.filter(|_| cluster.is_none()) {
            Some(Flow::Checkout) => {
                let merchants = (0..intents.accounts).map(|number| intents.account(number));
                Box::pin(flow::waive_fees(&lane, merchants)).await.context("waiving their fees")?;
            }
            Some(Flow::Repayment) => {
                let bound = Box::pin(flow::bind_card(&lane, intents.account(0), 0)).await;
                bound.context("repayment needs a simulated bank named `sim`")?;
            }
            Some(Flow::Offer) | None => {}
        }
        let Some(cluster) = cluster.filter(|_| intents.is_wallet) else { return Ok(None) };
        self.screen.say(format_args!("binding two cards to each account …"));
        let wallets = Wallets::fill(cluster.gateway(), intents).await;
        Ok(Some(Arc::new(wallets.context("binding their cards")?)))
    }

    /// Gives the senders of `new-years-eve` their passwords and device keys, and phones their sessions.
    async fn enrol(
        &self,
        gate: &GatewayAddress,
        cluster: Option<&Cluster>,
        intents: Intents,
    ) -> anyhow::Result<Option<Rc<Payers>>> {
        let Some(rush) = intents.rush.filter(|_| self.plan.is_eve()) else { return Ok(None) };
        let senders = rush.senders(intents.accounts);
        self.screen.say(format_args!("enrolling the devices of {senders} senders …"));
        let mut payers = Payers::enrol(gate, intents, rush)
            .await
            .context("enrolling the senders, which needs a password secret and feature level 5")?;
        if let Some(cluster) = cluster.filter(|_| self.plan.api.is_http()) {
            let mut phones = Phones::with_key(&gate.at(cluster.http()), intents)?;
            if self.plan.api == Api::Phone {
                self.screen.say(format_args!("signing in {} customers …", intents.accounts));
                phones.sign_in(&Lane::to(gate)).await.context("creating the sessions")?;
            }
            payers.send_from(phones);
        }
        Ok(Some(Rc::new(payers)))
    }

    /// The nodes' counts of statement lines. `None` with faults, because a restart resets them.
    async fn statement_lines(&self, cluster: Option<&Cluster>) -> Option<status::Lines> {
        let cluster = cluster.filter(|_| self.plan.chaos.is_empty())?;
        status::statement_lines(cluster, self.plan.shards).await
    }

    /// Sends the envelopes that the first claims need, in an envelope workload.
    async fn first_envelopes(
        &self,
        gate: &GatewayAddress,
        intents: Intents,
        payers: Option<Rc<Payers>>,
    ) -> anyhow::Result<(Option<Sender>, Envelopes)> {
        let Some(rush) = intents.rush else { return Ok((None, Envelopes::none())) };
        let sender = Sender::to(gate, intents, rush, self.plan.count_max(), payers)?;
        let envelopes = sender.first().await.context("sending the first envelopes")?;
        Ok((Some(sender), envelopes))
    }

    async fn wait_for_start(&self) {
        let Some(start) = self.plan.start_at else { return };
        match start.duration_since(jiff::Timestamp::now()).try_into() {
            Ok(wait) => {
                self.screen.say(format_args!("waiting until {start} …"));
                tokio::time::sleep(wait).await;
            }
            Err(_) => self.screen.warn(format_args!("--start-at {start} has passed; starting now")),
        }
    }

    /// Prints a one-line description of the run.
    pub(super) fn announce(&self) {
        let plan = self.plan;
        let (workload, api) = (flag(&plan.workload), flag(&plan.api));
        let pace =
            plan.rate.map_or("closed loop".to_owned(), |rate| format!("open loop, {rate}/s"));
        self.screen.say(format_args!(
            "{workload} · {pace} · {api}, {} connections × {} in flight × {} a frame · {} accounts · seed {}",
            plan.connections, plan.inflight, plan.batch, plan.accounts, plan.seed
        ));
        if plan.is_eve() && matches!(plan.target, Target::Cluster { .. }) {
            self.screen.say(format_args!(
                "note: with --cluster, TLS, the risk engine and the backup are only what that cluster has"
            ));
        }
        if cfg!(debug_assertions) {
            self.screen.say(format_args!(
                "warning: this binary is not optimised; for real figures, use `cargo build --release`"
            ));
        }
    }
}

/// The raw results of a run, before verification.
struct Performance {
    load: Load,
    seen: Seen,
    struck: Vec<chaos::InjectedFault>,
    cost: Cost,
    started_ms: u64,
    wallets: Option<Arc<Wallets>>,
    payers: Option<Rc<Payers>>,
    beside: Beside,
    crowd: Option<Crowd>,
}

/// The cluster's state before the run.
struct Scene<'g> {
    gate: &'g GatewayAddress,
    reader: Reader,
    /// The balances of the shards' system accounts. `None` if the cluster may have other traffic.
    before: Option<Before>,
    /// The coverage gap. `None` if the cluster may have other traffic.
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
    let mut check = Check::of("no process exited unexpectedly");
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
        cost.loopback_bytes = usage::loopback_bytes();
    }
    cost.usage.insert(LOADER.to_owned(), Usage::of_self());
    cost
}

/// All latencies in microseconds, as one interval of an HdrHistogram V2 log.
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
