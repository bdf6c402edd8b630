//! One run: creates a cluster, injects faults, heals them, and checks the invariants.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use consensus::failpoint::{self, Observed};
use futures::FutureExt;
use futures::future::{BoxFuture, join, join_all};
use ledger::{AccountId, Event, EventFilter, EventPlace, Order, OrderId, Posting};
use runtime::simulated;
use tracing::subscriber::NoSubscriber;

use crate::accounts;
use crate::archive::Reads;
use crate::client::Client;
use crate::cluster::Cluster;
use crate::draw::Draw;
use crate::effects::Effects;
use crate::faults::FaultCounts;
use crate::gateways::Gateways;
use crate::invariants::{self, View};
use crate::nemesis::Nemesis;
use crate::operator::Operator;
use crate::oracle::Oracle;
use crate::overload;
use crate::owners::Owners;
use crate::report::Report;
use crate::session::Session;
use crate::trace::Trace;
use crate::{credit, nights};

/// The timeout for progress without faults, at the start and at the end of a run.
const LIVENESS: Duration = Duration::from_secs(60);

/// The timeout for a credit line, which may wait for the bank once for each month that it is
/// behind.
const BANK_LIVENESS: Duration = Duration::from_secs(240);

const LOOK_EVERY: Duration = Duration::from_millis(100);

/// The time for the last webhook deliveries to be reported.
const LAST_EVENTS: Duration = Duration::from_secs(2);

/// The page size for reading statements.
const PAGE: usize = 1_000;

const EVENTS_MAX: usize = 100_000;

/// Runs one simulation. With `prints`, the trace is printed as it happens.
#[must_use]
pub fn run(seed: u64, draw: &Draw, prints: bool) -> Report {
    // Install a subscriber that discards everything. Without one, each of openraft's many tracing
    // calls falls back to looking for a logger. An error means that a subscriber is already set.
    let _ = tracing::subscriber::set_global_default(NoSubscriber::new());
    simulated::run(seed, live(seed, draw.clone(), prints))
}

async fn live(seed: u64, draw: Draw, prints: bool) -> Report {
    let trace = Trace::new(prints);
    trace.note(format_args!("{draw}"));
    let (cluster, oracle) = (Cluster::new(seed, &draw, trace.clone()), Oracle::default());
    let accounts = Arc::new(accounts::all(cluster.plan.shards));
    let (bites, streams) = (FaultCounts::default(), Arc::new(AtomicU64::new(1)));
    let operator = Operator::new(cluster.clone(), bites.clone());
    let gateways = Gateways::new(seed, &draw, cluster.clone(), oracle.clone());
    let around = || (cluster.clone(), gateways.clone(), oracle.clone());
    let client = |number, via: &[u64]| {
        let session = Session::new((seed, number), around(), streams.clone(), (via, draw.sessions));
        Client::new(session, draw.clone(), Arc::clone(&accounts))
    };
    let nemesis = Nemesis::new(seed, around(), operator.clone(), bites.clone());
    observe(cluster.owners.clone(), nemesis.clone());

    let mut first = client(draw.clients, &[]);
    begin(&cluster, &oracle, &draw, &mut first).await;
    for id in gateways.ids() {
        gateways.start(id).await;
    }
    simulated::spawn(operator.clone().work());
    let until = simulated::elapsed().saturating_add(draw.harm());
    let mut clients: Vec<Client> =
        (0..draw.clients).map(|number| client(number, &gateways.ids())).collect();
    let working = join_all(clients.iter_mut().map(|client| client.work(until)));
    let working = join(working, overload::run(seed, &draw, &gateways, &oracle, &accounts, until));
    let (mut longest_payment, mut longest_return) = (Duration::ZERO, Duration::ZERO);
    let witnessing = witness(&draw, &gateways, |number| client(number, &[]), until);
    let working = join(working, async { longest_payment = witnessing.await });
    let harm = async { longest_return = harm(nemesis, &draw, until).await };
    let reads = try_archive(seed, &cluster, &oracle, &accounts, until);
    if Box::pin(finish(harm, working)).await {
        come_to_rest(&cluster, &oracle, &operator, &mut first, reads).await;
    } else {
        oracle.report_violation("liveness: clients still wait for outcomes".to_owned());
    }

    let (broken, effects) = Box::pin(check(&cluster, &oracle, &operator, &draw, &accounts)).await;
    note_end(&cluster, &trace);
    failpoint::observe(None);
    let ((trace, events), (splits, merges)) = (trace.sum(), cluster.owners.splits_and_merges());
    Report {
        seed,
        draw,
        broken,
        acknowledged: oracle.acknowledged(),
        replayed: oracle.replayed(),
        in_sessions: oracle.in_sessions(),
        given_up: oracle.given_up(),
        reads: u64::try_from(oracle.sights().len()).unwrap_or(u64::MAX),
        leader_changes: cluster.plan.leader_terms.changes(),
        splits,
        merges,
        bites: bites.counts(),
        ends: effects.into_iter().flat_map(|effects| effects.ends).chain(oracle.ends()).collect(),
        trace,
        events,
        elapsed: simulated::elapsed(),
        longest_payment: clients
            .iter()
            .map(|it| it.longest_payment)
            .fold(longest_payment, Ord::max),
        longest_return,
    }
}

/// Reads the cluster at rest. Returns the broken invariants, and the model.
async fn check(
    cluster: &Cluster,
    oracle: &Oracle,
    operator: &Operator,
    draw: &Draw,
    accounts: &[AccountId],
) -> (Vec<String>, Option<Effects>) {
    let all = [accounts, &oracle.spares()].concat();
    let listed = if draw.has_transactions() { &all } else { accounts };
    let (statements, events) = (statements(cluster, listed).await, events(cluster, &all).await);
    let effects = effects(cluster, oracle, accounts).await;
    let view = View {
        cluster,
        oracle,
        keepers: &operator.keepers(),
        accounts,
        effects: effects.as_ref(),
        statements: &statements,
        charged: &charged_orders(cluster, effects.as_ref()).await,
        events: &events,
    };
    (invariants::broken(&view), effects)
}

/// With zones, pays and reads through each gateway. Returns the duration of the slowest payment.
fn witness(
    draw: &Draw,
    gateways: &Gateways,
    client: impl Fn(u64) -> Client,
    until: Duration,
) -> BoxFuture<'static, Duration> {
    let ids = gateways.ids().into_iter().filter(|_| draw.zones.is_some());
    let each = ids.map(|id| {
        // Gateways' ids are far above the clients' numbers.
        let (mut payer, mut reader) = (client(id), client(id.saturating_mul(2)));
        let gateways = gateways.clone();
        async move {
            let paying = payer.pay_through(&gateways, id, until);
            join(paying, reader.read_through(&gateways, id, until)).await;
            payer.longest_payment
        }
    });
    let all: Vec<BoxFuture<'static, Duration>> = each.map(FutureExt::boxed).collect();
    join_all(all).map(|all| all.into_iter().max().unwrap_or_default()).boxed()
}

/// If the run has an archive, starts the store's faults and the reads through it.
fn try_archive(
    seed: u64,
    cluster: &Cluster,
    oracle: &Oracle,
    accounts: &[AccountId],
    until: Duration,
) -> Option<Reads> {
    let ((store, _), reads) =
        (cluster.plan.archive.clone()?, Reads::new(cluster, oracle, accounts));
    simulated::spawn(async move { store.harm(until).await });
    simulated::spawn(reads.clone().work(seed, until));
    Some(reads)
}

/// Injects the run's faults. With zones, returns the longest time that leaders took to come home.
async fn harm(nemesis: Nemesis, draw: &Draw, until: Duration) -> Duration {
    match draw.lasting {
        _ if draw.zones.is_some() => return Box::pin(nemesis.fail_zones(draw)).await,
        Some(lasting) => Box::pin(nemesis.persist(lasting, draw, until)).await,
        None => nemesis.inject_faults(draw, until).await,
    }
    Duration::ZERO
}

/// Forwards the nodes' internal events to the ownership check and the nemesis.
fn observe(owners: Owners, nemesis: Nemesis) {
    failpoint::observe(Some(Box::new(move |observed| match observed {
        Observed::Reached(step) => nemesis.reached(step),
        Observed::Opened(group) => owners.opened(group),
        Observed::Stepped(step) => owners.stepped(step),
    })));
}

/// Builds the model from the clients' outcomes and the bank's records.
async fn effects(cluster: &Cluster, oracle: &Oracle, accounts: &[AccountId]) -> Option<Effects> {
    let known = (&oracle.shares(), &cluster.plan.outside.bank);
    let mut effects = Effects::of(&oracle.promises(), known, accounts, cluster.plan.shards)?;
    for line in credit_lines(cluster, oracle).await? {
        line.check(oracle, &cluster.plan.outside.bank, &mut effects);
    }
    Some(effects)
}

/// Waits until the credit lines are quiescent, and reads them.
async fn credit_lines(cluster: &Cluster, oracle: &Oracle) -> Option<Vec<credit::Statement>> {
    let lines = simulated::timeout(BANK_LIVENESS, credit::statements(cluster, oracle)).await;
    if lines.is_none() {
        oracle.report_violation("liveness: a credit line does not become quiescent".to_owned());
    }
    lines
}

/// Starts all nodes, opens all accounts, and waits until the shards can use the tables.
async fn begin(cluster: &Cluster, oracle: &Oracle, draw: &Draw, first: &mut Client) {
    for id in cluster.ids() {
        if let Err(error) = cluster.start(id).await {
            oracle.report_violation(format!("node {id} does not open a new disk: {error}"));
        }
    }
    if cluster.plan.calendar.skips {
        simulated::spawn(nights::advance_clocks(cluster.clone()));
    }
    if simulated::timeout(LIVENESS, first.open()).await.is_none() {
        oracle.report_violation("liveness: no accounts in a new cluster".to_owned());
    }
    if simulated::timeout(LIVENESS, first_directory_message(cluster)).await.is_none() {
        oracle.report_violation(
            "liveness: a new shard gets no message from the meta group".to_owned(),
        );
    }
    if draw.has_transactions()
        && simulated::timeout(LIVENESS, Box::pin(first.open_traders())).await.is_none()
    {
        oracle.report_violation("liveness: no accounts in dollars and points".to_owned());
    }
}

/// Waits until every shard has had a message from the meta group. Before that, `TABLES_STALE` is a
/// correct answer.
async fn first_directory_message(cluster: &Cluster) {
    let has_heard = |shard| {
        cluster.leader(shard).is_some_and(|(_, replica)| {
            replica.with_ledger(|ledger| ledger.directory().told().0 > 0)
        })
    };
    while !(0..cluster.plan.shards.count()).all(has_heard) {
        simulated::sleep(Duration::from_millis(10)).await;
    }
}

/// Lets the clients work during the fault phase, and for a while after it. Returns whether they
/// finished.
async fn finish(
    harm: impl Future<Output = ()> + Send,
    working: impl Future<Output: Send> + Send,
) -> bool {
    let (healed, told) = tokio::sync::oneshot::channel();
    let harm = async {
        harm.await;
        // The receiver is gone if the clients finished first.
        let _gone = healed.send(());
    };
    let patience = async {
        let _healed = told.await;
        simulated::sleep(LIVENESS).await;
    };
    let working = async {
        tokio::select! {
            biased;
            _all = working => true,
            () = patience => false,
        }
    };
    join(harm, working).await.1
}

/// Repeats every request, stops the webhooks, and waits for quiescence.
async fn come_to_rest(
    cluster: &Cluster,
    oracle: &Oracle,
    operator: &Operator,
    first: &mut Client,
    archive_reads: Option<Reads>,
) {
    if simulated::timeout(LIVENESS, first.ask_again()).await.is_none() {
        oracle.report_violation("liveness: repeated requests get no outcome".to_owned());
    }
    if simulated::timeout(LIVENESS, first.stop_endpoints()).await.is_none() {
        oracle.report_violation("liveness: webhook endpoints cannot be stopped".to_owned());
    }
    // Deliveries in flight still have to be reported.
    simulated::sleep(LAST_EVENTS).await;
    credit_lines(cluster, oracle).await;
    rest(cluster, oracle, operator).await;
    if simulated::timeout(LIVENESS, first.look_for_given_up()).await.is_none() {
        oracle.report_violation("liveness: a request's outcome cannot be read".to_owned());
    }
    if let Some(reads) = archive_reads {
        reads.check_all().await;
    }
    // A leader may have changed meanwhile, and its first entry must reach all replicas.
    rest(cluster, oracle, operator).await;
    look_at_nodes(cluster, oracle);
}

/// Waits until the cluster is quiescent and the operator's plan is complete.
async fn rest(cluster: &Cluster, oracle: &Oracle, operator: &Operator) {
    let resting = async {
        while !operator.is_done() || !invariants::is_at_rest(cluster, &operator.keepers()) {
            simulated::sleep(LOOK_EVERY).await;
        }
    };
    if simulated::timeout(LIVENESS, resting).await.is_none() {
        let is_done = operator.is_done();
        let what = format!("liveness: the cluster does not become quiescent (operator: {is_done})");
        oracle.report_violation(what);
    }
}

/// Reports every node that has stopped itself or panicked.
fn look_at_nodes(cluster: &Cluster, oracle: &Oracle) {
    for id in cluster.ids() {
        let Some(host) = cluster.host(id) else { continue };
        if let Some(reason) = host.stopped() {
            oracle.report_violation(format!("node {id} stopped by itself: {reason}"));
        }
        if host.life.has_panicked() {
            oracle.report_violation(format!("node {id} panicked"));
        }
    }
}

/// Reads each account's statement, oldest first.
async fn statements(
    cluster: &Cluster,
    accounts: &[AccountId],
) -> BTreeMap<AccountId, Vec<Posting>> {
    let mut statements = BTreeMap::new();
    for account in accounts {
        let shard = cluster.plan.shards.shard(account.slot());
        let Some((host, replica)) = cluster.leader(shard) else { continue };
        let account = *account;
        let reading = host.life.live(async move {
            let mut lines: Vec<Posting> = Vec::new();
            loop {
                let before = lines.last().map(|line| line.key);
                let page = replica.postings(account, before, PAGE).await.ok()?;
                let is_last = page.len() < PAGE;
                lines.extend(page);
                if is_last {
                    lines.reverse();
                    return Some(lines);
                }
            }
        });
        let read = simulated::timeout(LIVENESS, reading).await.flatten();
        statements.extend(read.map(|lines| (account, lines)));
    }
    statements
}

/// Reads each account's events, oldest first.
async fn events(
    cluster: &Cluster,
    accounts: &[AccountId],
) -> BTreeMap<AccountId, Vec<(EventPlace, Event)>> {
    let mut events = BTreeMap::new();
    for account in accounts {
        let shard = cluster.plan.shards.shard(account.slot());
        let Some((host, replica)) = cluster.leader(shard) else { continue };
        let account = *account;
        let reading = host.life.live(async move {
            replica
                .events(account, EventPlace::default(), (EventFilter::All, EVENTS_MAX))
                .await
                .ok()
        });
        let read = simulated::timeout(LIVENESS, reading).await.flatten();
        events.extend(read.map(|read| (account, read)));
    }
    events
}

/// Adds the final state of the ledgers to the trace.
fn note_end(cluster: &Cluster, trace: &Trace) {
    for shard in cluster.plan.shards.groups() {
        for (node, replica) in cluster.replicas(shard) {
            let (index, digest) = replica.with_ledger(|ledger| (ledger.index(), ledger.digest()));
            trace.note(format_args!("shard {shard} on node {node}: {digest:032x} at {index}"));
            if replica.group().id().first() == shard {
                trace.note(format_args!("node {node}: {:?}", replica.group().status()));
            }
        }
    }
}

/// Each order that took a fee, as each node has it. A settled charge is dormant, and may be in a volume.
async fn charged_orders(
    cluster: &Cluster,
    effects: Option<&Effects>,
) -> BTreeMap<(OrderId, u64), Order> {
    let mut orders = BTreeMap::new();
    for &id in effects.iter().flat_map(|effects| effects.fees.keys()) {
        for (node, replica) in cluster.replicas(cluster.plan.shards.shard(id.slot())) {
            let read = simulated::timeout(LIVENESS, async move { replica.order(id).await.ok()? });
            orders.extend(read.await.flatten().map(|order| ((id, node), order)));
        }
    }
    orders
}
