//! One run. Callers and the nemesis run concurrently against a cluster. Then the faults stop, all
//! calls must finish, and the final state is read.

mod clock;
mod end;
mod paths;
mod races;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use anyhow::Context;
use client::{Client, Currency, TenantId, new_key};
use futures::future::try_join_all;
use tokio::task::{JoinHandle, LocalSet};
use tokio::time::Instant;

use crate::caller::{self, Book};
use crate::checkers::DIED;
use crate::history::{Call, End, Event, Meta, NoEffect};
use crate::hosts::cluster::{Cluster, Plan};
use crate::hosts::disks;
use crate::hosts::net::Net;
use crate::hosts::remote::Access;
use crate::hosts::shell::{text, works};
use crate::nemesis::members::spare;
use crate::nemesis::outside::{Hook, OUTSIDE, Watch};
use crate::nemesis::{Family, Fault, Needs, Nemesis};
use crate::recorder::Recorder;
use crate::workload::{
    Generator, OPENING, Workload, card_holders, credit, guarded, has_pictures, limits, signers,
    transactions, wallets,
};

/// The time allowed for everything to finish after the last fault.
const HEALED_MAX: Duration = Duration::from_secs(60);

/// The timeout for reading back every object that the run created.
const LOOK_BACK_MAX: Duration = Duration::from_secs(900);

/// The pause after a call that could not be sent.
const REST: Duration = Duration::from_millis(50);

/// Payments under limits and by code start on multiples of this interval. Unsynchronized callers
/// would rarely race.
const BEAT_NS: u64 = 200_000_000;

#[derive(Clone, Debug, Default)]
pub(crate) struct Wanted {
    pub(crate) workloads: Vec<Workload>,
    pub(crate) families: Vec<Family>,
    pub(crate) duration: Duration,
    pub(crate) seed: u64,
    /// Calls per second, of all callers together.
    pub(crate) rate: u64,
    pub(crate) callers: u64,
    pub(crate) nodes: u64,
    /// The initial number of groups. `None` for one per shard.
    pub(crate) groups: Option<u16>,
    /// Worker threads of each node and gateway, if the binary has the flag.
    pub(crate) threads: u16,
    /// The run directory.
    pub(crate) out: PathBuf,
    pub(crate) binary: PathBuf,
    /// A planted build, which is used if all of the run's faults need one.
    pub(crate) planted: Option<PathBuf>,
    /// The network namespaces. `None` for loopback.
    pub(crate) net: Option<Net>,
}

/// Two, so that one remains when the other is killed or partitioned.
const GATEWAYS: u64 = 2;

pub(crate) const SHARDS: u16 = 4;

impl Wanted {
    pub(crate) fn binary(&self) -> &Path {
        self.planted.as_ref().filter(|_| self.is_about_clocks()).unwrap_or(&self.binary)
    }

    /// Whether the run has only clock faults, which need a planted build.
    pub(crate) fn is_about_clocks(&self) -> bool {
        let mut all = self.families.iter().flat_map(|family| &family.faults).peekable();
        all.peek().is_some() && all.all(|fault| fault.needs() == Needs::Planted)
    }

    /// The available faults in order, and the unavailable ones with the reasons.
    ///
    /// # Errors
    /// When no fault of a requested family is available.
    fn faults(&self) -> anyhow::Result<(Vec<Fault>, Vec<String>)> {
        let all: Vec<Fault> =
            self.families.iter().flat_map(|family| family.faults.iter().copied()).collect();
        let needs_disks = all.iter().any(|fault| fault.needs() == Needs::Disks);
        let no_disks = needs_disks.then(|| disks::unavailable(&self.out)).flatten();
        // Only a planted build contains the name of this variable.
        let binary = self.binary();
        let is_planted = works(&["grep", "-q", "PAYCORE_CLOCK_FILE", &text(binary)]);
        let needs_true_time = self.workloads.iter().find_map(|workload| workload.needs_true_time());
        let unavailable = |fault: &Fault| match fault.needs() {
            Needs::Planted if needs_true_time.is_some() => needs_true_time.map(str::to_owned),
            Needs::Nothing => None,
            Needs::Net => self.net.is_none().then(|| "there are no network namespaces".to_owned()),
            Needs::Disks => no_disks.clone(),
            Needs::Groups => (!works(&[&text(binary), "cluster", "scale", "--help"]))
                .then(|| "this release has no `cluster scale`".to_owned()),
            Needs::Planted => (!is_planted).then(|| "it needs a planted build".to_owned()),
        };
        let refused: Vec<String> = all
            .iter()
            .filter_map(|fault| Some(format!("{}: {}", fault.name(), unavailable(fault)?)))
            .collect();
        let mut can = all.clone();
        can.retain(|fault| unavailable(fault).is_none());
        for family in self.families.iter().filter(|family| !family.faults.is_empty()) {
            let has_any = family.faults.iter().any(|fault| can.contains(fault));
            anyhow::ensure!(
                has_any,
                "no fault of {} is available: {}",
                family.name,
                refused.join("; ")
            );
        }
        let handover = self.workloads.contains(&Workload::Admin) && !can.contains(&Fault::Handover);
        can.extend(handover.then_some(Fault::Handover));
        Ok((can, refused))
    }

    /// The cluster's parameters, without disk images.
    pub(crate) fn plan(&self) -> Plan {
        Plan {
            binary: self.binary().to_owned(),
            dir: self.out.clone(),
            shards: SHARDS,
            groups: self.groups,
            threads: self.threads,
            nodes: self.nodes,
            gateways: GATEWAYS,
            net: self.net.clone(),
            has_disks: false,
            bank: self.has_bank().then_some(self.seed),
            has_test_clock: self.has_test_clock(),
            has_archive: self.workloads.contains(&Workload::Archive),
        }
    }

    fn has_test_clock(&self) -> bool {
        self.workloads.iter().any(|workload| workload.has_test_clock())
    }

    fn has_bank(&self) -> bool {
        self.workloads.iter().any(|workload| workload.has_bank())
    }

    fn meta(&self, faults: &[Fault], refused: Vec<String>) -> Meta {
        let calls = self.rate.saturating_mul(self.duration.as_secs());
        let payers = limits::payers(&self.workloads, calls);
        let guarded = guarded(&self.workloads, self.duration.as_secs());
        let credit_limits = credit::limits(&self.workloads, calls);
        let signers = signers(&self.workloads, self.duration.as_secs());
        let theirs = guarded.iter().chain(&signers).cloned().chain(credit::wallets(&credit_limits));
        let theirs = theirs.map(|name| (name, OPENING));
        Meta {
            accounts: wallets().into_iter().chain(limits::wallets(&payers)).chain(theirs).collect(),
            overdraft: false,
            seed: self.seed,
            workloads: self.workloads.iter().map(|workload| workload.name().to_owned()).collect(),
            faults: faults.iter().map(|fault| fault.name().to_owned()).collect(),
            refused,
            hosts: [
                if self.net.is_some() { "network namespaces, TLS" } else { "loopback, plaintext" },
                if has_disks(faults) { ", disks of their own" } else { "" },
            ]
            .concat(),
            duration_ms: u64::try_from(self.duration.as_millis()).unwrap_or(u64::MAX),
            limits: payers,
            credit_limits,
            guarded,
            traders: transactions::traders(&self.workloads, self.duration.as_secs()),
            signers,
            ..Meta::default()
        }
    }
}

/// Whether the nodes need their own disk images.
fn has_disks(faults: &[Fault]) -> bool {
    faults.iter().any(|fault| fault.needs() == Needs::Disks)
}

const fn cannot_be_looked_up(call: &Call) -> bool {
    matches!(
        call,
        Call::Envelope { .. }
            | Call::Charge { .. }
            | Call::Repay { .. }
            | Call::Offer { .. }
            | Call::Buy { .. }
            | Call::Spend { .. }
            | Call::Move { .. }
            | Call::Collect { .. }
            | Call::Transaction { .. }
            | Call::PostTransaction { .. }
            | Call::VoidTransaction { .. }
            | Call::ReverseTransaction { .. }
    )
}

struct Shared {
    meta: Meta,
    clients: Vec<Client>,
    book: RefCell<Book>,
    generator: RefCell<Generator>,
    recorder: Recorder,
    /// The first call of each key.
    sent: RefCell<BTreeMap<String, Call>>,
    /// Keys for which at least one call failed without effect.
    undone: RefCell<Vec<String>>,
    /// Whether callers should stop making new calls.
    over: Cell<bool>,
    /// The end of the business day, while it is kept for the final reads.
    midnight: Cell<Option<u64>>,
    /// The next unused process number.
    processes: Cell<u64>,
    callers: u64,
    rate: u64,
}

/// Performs a run, and returns its history. Its files are written to the run directory.
///
/// # Errors
/// When the run could not be carried out, which proves nothing about the cluster.
pub(crate) async fn run(wanted: &Wanted) -> anyhow::Result<Vec<Event>> {
    anyhow::ensure!(
        !(wanted.has_bank() && wanted.has_test_clock()),
        "w11 and w14 cannot run with w24 or w25: the simulated bank does not follow the test clock"
    );
    let (faults, refused) = wanted.faults()?;
    let joins = faults.iter().any(|fault| fault.adds_nodes());
    let spare = if joins { spare(wanted.duration) } else { 0 };
    let plan = Plan { has_disks: has_disks(&faults), ..wanted.plan() };
    let cluster = Cluster::lay_out(plan, spare)?;
    cluster.start().await?;
    let clients =
        (1..=GATEWAYS).map(|number| cluster.client(number)).collect::<anyhow::Result<_>>()?;
    let shared = Shared::prepare(wanted, wanted.meta(&faults, refused), clients).await?;
    anyhow::ensure!(shared.book.borrow().shards() >= 3, "the accounts are on too few shards");
    let mut nemesis = Nemesis::new(&cluster, &shared.recorder, wanted.seed);
    let inject = async |until| nemesis.run_faults(&faults, until).await;
    LocalSet::new().run_until(Box::pin(shared.clone().go(wanted, inject, Some(&cluster)))).await?;
    for how in cluster.stop().await? {
        shared.recorder.phase(&format!("{DIED}{how}"))?;
    }
    shared.recorder.events()
}

/// Performs a run in a new tenant of a running cluster. Returns its history, and the nodes' release.
pub(crate) async fn attach(
    wanted: &Wanted,
    access: &Access,
    hook: Option<&Hook<'_>>,
) -> anyhow::Result<(Vec<Event>, String)> {
    let remote = access.connect().await?;
    let mut watch = Watch::start(&remote).await?;
    if hook.is_some() {
        watch.require_health().await?;
    }
    let releases = watch.releases();
    let (tenant, clients) = remote.new_tenant().await?;
    let first = clients.first().context("the cluster has no gateway")?;
    let meta = Meta {
        faults: hook.map_or_else(|| vec![OUTSIDE.to_owned()], |hook| hook.faults.to_vec()),
        hosts: format!("tenant {} at {}", tenant.0, remote.urls()),
        tenant: Some(tenant.0),
        day_offset: minutes(&first.day_offset().await?.to_string()),
        ..wanted.meta(&[], Vec::new())
    };
    if !meta.credit_limits.is_empty() {
        let cap = meta.credit_limits.values().sum();
        first.set_lending_cap(tenant, Currency::CNY, cap, &new_key()).await?;
    }
    let shared = Shared::prepare(wanted, meta, clients).await?;
    let inject = async |until| match hook {
        Some(hook) => watch.inject(hook, wanted.seed, &shared.recorder, until).await,
        None => watch.record(&shared.recorder, until).await,
    };
    LocalSet::new().run_until(Box::pin(shared.clone().go(wanted, inject, None))).await?;
    Ok((shared.recorder.events()?, releases))
}

/// The minutes of an offset such as `-05:30`.
fn minutes(offset: &str) -> Option<i64> {
    let (hours, minutes) = offset.get(1..)?.split_once(':')?;
    let all = hours.parse::<i64>().ok()?.checked_mul(60)?.checked_add(minutes.parse().ok()?)?;
    if offset.starts_with('-') { all.checked_neg() } else { Some(all) }
}

/// Opens all accounts, and sets up limits, credit lines, cards, passwords and device keys.
async fn open_accounts(
    first: &Client,
    book: &RefCell<Book>,
    meta: &Meta,
    workloads: &[Workload],
) -> anyhow::Result<()> {
    let accounts = meta.accounts.iter();
    try_join_all(accounts.map(|(name, opening)| caller::open(first, book, name, *opening))).await?;
    let payers = meta.limits.iter();
    try_join_all(payers.map(|(name, his)| caller::set_limit(first, book, name, his.own_day)))
        .await?;
    let lines = meta.credit_limits.iter();
    try_join_all(lines.map(|(name, limit)| caller::open_line(first, book, name, *limit))).await?;
    let holders: Vec<String> =
        card_holders().filter(|_| workloads.contains(&Workload::Cards)).collect();
    try_join_all(holders.iter().map(|name| caller::bind_cards(first, book, name))).await?;
    for name in &meta.guarded {
        caller::set_password(first, book, name).await?;
    }
    for name in &meta.signers {
        caller::enrol_device(first, book, name).await?;
    }
    Box::pin(caller::open_traders(first, book, &meta.traders)).await
}

impl Shared {
    /// Opens the accounts, and starts the history.
    async fn prepare(
        wanted: &Wanted,
        mut meta: Meta,
        clients: Vec<Client>,
    ) -> anyhow::Result<Rc<Self>> {
        let book = RefCell::new(Book::default());
        book.borrow_mut().tenant = meta.tenant.map(TenantId);
        let first = clients.first().context("the cluster has no gateway")?;
        Box::pin(open_accounts(first, &book, &meta, &wanted.workloads)).await?;
        // A `read-all` reveals each account's shard.
        let (end, _) = caller::carry_out(first, &book, &Call::ReadAll, &BTreeMap::new()).await?;
        anyhow::ensure!(matches!(end, End::Ok(_)), "the first read-all failed: {end:?}");
        meta.shards.clone_from(&book.borrow().shards);
        let generator = Generator::new(&wanted.workloads, wanted.seed).with_payers(&meta);
        let recorder = Recorder::create(&wanted.out.join("history.jsonl"))?;
        recorder.put(Event::Meta(meta.clone()))?;
        Ok(Rc::new(Self {
            meta,
            clients,
            book,
            generator: RefCell::new(generator),
            recorder,
            sent: RefCell::default(),
            undone: RefCell::default(),
            over: Cell::new(false),
            midnight: Cell::new(None),
            processes: Cell::new(wanted.callers.saturating_add(1)),
            callers: wanted.callers,
            rate: wanted.rate,
        }))
    }

    fn start_callers(self: &Rc<Self>, wanted: &Wanted) -> Vec<JoinHandle<anyhow::Result<()>>> {
        let mut callers: Vec<JoinHandle<anyhow::Result<()>>> = Vec::new();
        for number in 1..=self.callers {
            callers.push(tokio::task::spawn_local(self.clone().caller(number)));
        }
        if has_pictures(&wanted.workloads) {
            callers.push(tokio::task::spawn_local(self.clone().read_all_loop()));
        }
        if wanted.workloads.contains(&Workload::Passwords) {
            callers.push(tokio::task::spawn_local(self.clone().guesser()));
        }
        if wanted.workloads.contains(&Workload::Payroll) {
            callers.push(tokio::task::spawn_local(self.clone().paymaster()));
        }
        if wanted.workloads.contains(&Workload::Transactions) {
            callers.push(tokio::task::spawn_local(self.clone().freezer()));
            callers.push(tokio::task::spawn_local(self.clone().closer()));
        }
        if wanted.workloads.contains(&Workload::Batches) {
            callers.push(tokio::task::spawn_local(self.clone().framer()));
        }
        if wanted.workloads.contains(&Workload::Devices) {
            callers.push(tokio::task::spawn_local(self.clone().signer()));
        }
        if wanted.workloads.contains(&Workload::Feed) {
            callers.push(tokio::task::spawn_local(self.clone().consumer()));
        }
        callers
    }

    /// `inject` makes the faults until the time that it is given. `cluster` is absent if the run did
    /// not start it.
    async fn go(
        self: Rc<Self>,
        wanted: &Wanted,
        inject: impl AsyncFnOnce(u64) -> anyhow::Result<()>,
        cluster: Option<&Cluster>,
    ) -> anyhow::Result<()> {
        if wanted.has_test_clock() {
            self.skip_days(wanted).await?;
        }
        if !self.meta.traders.is_empty() {
            Box::pin(self.insist(0, &transactions::funding())).await?;
        }
        let (callers, began) = (self.start_callers(wanted), Instant::now());
        let until = u64::try_from(wanted.duration.as_nanos())?.saturating_add(self.recorder.now());
        inject(until).await?;
        tokio::time::sleep(wanted.duration.saturating_sub(began.elapsed())).await;
        self.over.set(true);
        if let Some(cluster) = cluster.filter(|it| it.plan().has_archive) {
            self.until_archived(cluster).await?;
        }
        self.recorder.phase("liveness")?;
        let stop: Vec<_> = callers.iter().map(JoinHandle::abort_handle).collect();
        let quiet = tokio::time::timeout(HEALED_MAX, self.finish(callers)).await;
        // On a timeout, the history lacks its `end` phase, which the checkers report.
        let Ok(finished) = quiet else {
            stop.iter().for_each(tokio::task::AbortHandle::abort);
            return Ok(());
        };
        finished?;
        let has_bank = wanted.has_bank();
        if let Some(cluster) = cluster.filter(|_| has_bank) {
            cluster.heal_bank()?;
            self.until_repaid().await?;
        }
        let Ok(read) = tokio::time::timeout(HEALED_MAX, self.read_end()).await else {
            return Ok(());
        };
        read?;
        if wanted.workloads.contains(&Workload::Feed) {
            self.drain_feed().await?;
        }
        let looked_back = tokio::time::timeout(LOOK_BACK_MAX, self.look_back()).await;
        looked_back.context("the final reads timed out")??;
        if has_bank { self.look_at_bank(&wanted.out) } else { Ok(()) }
    }

    /// Makes one call after another, and retries each until it has an outcome.
    async fn caller(self: Rc<Self>, number: u64) -> anyhow::Result<()> {
        let (mut process, mut gateway) = (number, usize::try_from(number)?);
        // A call with an unknown outcome. It may have taken effect, even if a retry fails without
        // effect.
        let mut unanswered: Option<Call> = None;
        let mut began = Instant::now();
        loop {
            let is_copy = unanswered.is_some();
            let call = match unanswered.take() {
                Some(call) => call,
                None => {
                    let pause = self.generator.borrow_mut().pause_ms(self.callers, self.rate);
                    // The last call's duration counts towards the pause, so that slow responses do
                    // not lower the rate.
                    let pause = Duration::from_millis(pause).saturating_sub(began.elapsed());
                    // At a low rate, a pause can outlast the time allowed for finishing.
                    let over = async {
                        while !self.over.get() {
                            tokio::time::sleep(REST).await;
                        }
                    };
                    if tokio::time::timeout(pause, over).await.is_ok() {
                        return Ok(());
                    }
                    began = Instant::now();
                    self.generator.borrow_mut().next()
                }
            };
            if let Some(id) = call.id() {
                self.sent.borrow_mut().entry(id.to_owned()).or_insert_with(|| call.clone());
            }
            if matches!(call, Call::Spend { .. } | Call::Buy { .. } | Call::Collect { .. }) {
                let now = self.recorder.now();
                let wait = now.next_multiple_of(BEAT_NS).saturating_sub(now);
                tokio::time::sleep(Duration::from_nanos(wait)).await;
            }
            let end = self.call(process, gateway, &call).await?;
            match &end {
                End::Info => {
                    unanswered = Some(call);
                    process = self.fresh_process();
                    gateway = gateway.saturating_add(1);
                }
                End::Fail(NoEffect { rejected: false, .. }, code) => {
                    if is_copy {
                        unanswered = Some(call);
                    } else if !cannot_be_looked_up(&call) {
                        self.undone.borrow_mut().extend(call.id().map(str::to_owned));
                    }
                    if code == "no_answer" {
                        gateway = gateway.saturating_add(1);
                    }
                    tokio::time::sleep(REST).await;
                }
                End::Fail(..) | End::Ok(_) => self.generator.borrow_mut().learn(&call, &end),
            }
        }
    }

    /// Makes one `read-all` after another.
    async fn read_all_loop(self: Rc<Self>) -> anyhow::Result<()> {
        let mut gateway = 0_usize;
        while !self.over.get() {
            if matches!(self.call(0, gateway, &Call::ReadAll).await?, End::Fail(..)) {
                gateway = gateway.saturating_add(1);
            }
            tokio::time::sleep(REST).await;
        }
        Ok(())
    }

    /// Makes a call, and records it in the history.
    async fn call(&self, process: u64, gateway: usize, call: &Call) -> anyhow::Result<End> {
        let client = self.client(gateway)?;
        let mut of = BTreeMap::new();
        if let Call::Lookup { id } = call {
            of.extend(self.sent.borrow().get(id).map(|call| (id.clone(), call.clone())));
        }
        self.recorder.begin(process, call)?;
        let (end, words) = caller::carry_out(client, &self.book, call, &of).await?;
        self.recorder.end(process, call, &end, words)?;
        Ok(end)
    }

    /// The gateways are counted round and round.
    fn client(&self, gateway: usize) -> anyhow::Result<&Client> {
        let place = gateway.checked_rem(self.clients.len()).unwrap_or(0);
        self.clients.get(place).context("the cluster has no gateway")
    }

    fn fresh_process(&self) -> u64 {
        let process = self.processes.get();
        self.processes.set(process.saturating_add(1));
        process
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wanted(families: &[&str]) -> Wanted {
        Wanted {
            workloads: vec![Workload::Bank],
            families: families.iter().map(|name| name.parse().unwrap()).collect(),
            duration: Duration::from_secs(1),
            seed: 1,
            rate: 1,
            callers: 1,
            nodes: 3,
            groups: None,
            threads: 1,
            out: PathBuf::from("out"),
            binary: PathBuf::from("ordinary"),
            planted: Some(PathBuf::from("planted")),
            net: None,
        }
    }

    #[test]
    fn a_planted_build_runs_only_where_every_fault_needs_it() {
        for (families, binary) in [
            (&["n7"][..], "planted"),
            (&["n7", "clock-jump"], "planted"),
            (&["n7", "n2"], "ordinary"),
            (&["n18"], "ordinary"),
            (&["n1"], "ordinary"),
        ] {
            assert_eq!(wanted(families).binary(), Path::new(binary), "{families:?}");
        }
    }

    #[test]
    fn days_end_at_the_offset_of_the_cluster() {
        for (offset, midnight) in [("+08:00", 16 * 60), ("-05:30", 5 * 60 + 30), ("-00:30", 30)] {
            let (meta, at) =
                (Meta { day_offset: minutes(offset), ..Meta::default() }, midnight * 60_000);
            assert_eq!(meta.day(at), meta.day(at - 1) + 1, "{offset}");
        }
    }

    #[test]
    fn unavailable_faults_are_listed() {
        let why = wanted(&["n2", "loss"]).faults().unwrap_err().to_string();
        assert!(why.contains("no fault of loss") && why.contains("no network namespaces"), "{why}");
        let (can, refused) = wanted(&["n6"]).faults().unwrap();
        assert_eq!((can.len(), refused.len()), (1, 2), "{refused:?}");
        let clocks = Wanted { workloads: vec![Workload::Repayments], ..wanted(&["n7"]) };
        let why = clocks.faults().unwrap_err().to_string();
        assert!(why.contains("no bank is asked again"), "{why}");
    }
}
