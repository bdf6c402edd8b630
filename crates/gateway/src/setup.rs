//! Assembles a gateway. Production and the simulator both start here, and differ only in the
//! [`Dial`].
//!
//! A gateway has one or more workers. Each has its own [`Api`], router and links. They share all
//! state that a client can observe: the budget, the directory, the keyring with its rate limiters,
//! the pools, the views of envelopes, and the confirmed credentials.

use std::num::NonZeroUsize;
use std::sync::Arc;

use access::{Callbacks, Keyring, PasskeyOrigins, TokenLimits};
use futures::FutureExt;
use futures::future::BoxFuture;
use ledger::Directory;
use tokio::sync::watch;
use wire::card_banks::CardBanks;
use wire::convert::{Banks, ChargeTariff};

use crate::api::Api;
use crate::auth::Access;
use crate::budget::Budget;
use crate::cached::Cached;
use crate::cluster_check::Findings;
use crate::config::GatewayConfig;
use crate::dial::Dial;
use crate::directory::{Follower, SharedDirectory};
use crate::ended_envelopes::EndedEnvelopes;
use crate::keys::Keys;
use crate::leases::Leases;
use crate::link::{self, Link};
use crate::meter::{Meter, Standing, Vitals};
use crate::pair_tags::PairTags;
use crate::reads::{EnvelopeViews, Reads};
use crate::services::buckets::Merchants;
use crate::services::events::Watchers;
use crate::services::passwords::Passwords;
use crate::services::turn::Turns;
use crate::trace::Sampling;
use crate::trial_balance::Reporter;
use crate::write::{KnownPayees, RiskCheck, RiskEngine, Router, Writer};

/// The services' dependencies other than the cluster. By default every caller is the operator, and
/// no external system is called.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The API keys from the key file. Each call is checked against the channel's current keyring.
    pub keys: Option<watch::Receiver<Arc<Keyring>>>,
    pub meter: Arc<Meter>,
    pub sampling: Sampling,
    /// The banks whose cards can be repaid.
    pub banks: Banks,
    /// Asks those banks about cards.
    pub card_banks: Option<Arc<dyn CardBanks>>,
    /// What the comparison with the nodes' settings has found.
    pub findings: Arc<Findings>,
    /// The fee and the sharing cap of new charges.
    pub tariff: ChargeTariff,
    /// Enables webhook endpoints.
    pub callbacks: Option<Callbacks>,
    /// Judges payments before money moves.
    pub risk: Option<Arc<dyn RiskEngine>>,
    /// Enables payment passwords, payment codes and restricted credentials.
    pub passwords: Option<Passwords>,
    /// The origin at which customers reach the HTTP listener. If it is empty, the wallet's addresses are paths alone.
    pub public_url: String,
    /// The other origins whose pages may sign with a passkey.
    pub allowed_origins: Vec<String>,
    /// Whether the gateway takes its time from the cluster's test clock.
    pub has_test_clock: bool,
}

/// A gateway's services before they start.
#[derive(Debug)]
pub struct Setup {
    config: GatewayConfig,
    options: Options,
    budget: Arc<Budget>,
    standing: watch::Sender<Standing>,
    keys: Option<Keys>,
    shared: Shared,
    role: Role,
}

/// The state that all workers share.
#[derive(Clone, Debug)]
struct Shared {
    views: Arc<EnvelopeViews>,
    ended: Arc<EndedEnvelopes>,
    payees: Arc<KnownPayees>,
    directory: Arc<SharedDirectory>,
    watchers: Arc<Watchers>,
    turns: Turns,
    reporter: Arc<Reporter>,
    token_limits: Arc<TokenLimits>,
    leases: Arc<Leases>,
}

/// A worker's place among the gateway's workers.
#[derive(Debug)]
enum Role {
    Only,
    /// The first worker polls the directory for all of them, and combines their standings into the
    /// gateway's.
    First {
        whole: watch::Sender<Standing>,
        parts: Vec<watch::Receiver<Standing>>,
    },
    Further,
}

impl Role {
    /// Starts the tasks that depend on it. `meta` is the meta group's shard number, if the gateway checks keys.
    fn start(
        self,
        follower: &Arc<Follower>,
        directory: &Cached<Arc<Directory>>,
        meta: Option<u16>,
        spawn: &mut dyn FnMut(BoxFuture<'static, ()>),
    ) {
        if !matches!(self, Self::Further) {
            spawn(Arc::clone(follower).run().boxed());
            if let Some(meta) = meta {
                spawn(Arc::clone(follower).follow_revocations(meta).boxed());
            }
        }
        if !matches!(self, Self::Only) {
            spawn(Arc::clone(follower).follow_others(directory.clone()).boxed());
        }
        if let Self::First { whole, parts } = self {
            spawn(combine(whole, parts).boxed());
        }
    }
}

impl Setup {
    /// Prepares services for a configuration that has been validated.
    #[must_use]
    pub fn new(config: GatewayConfig, options: Options) -> Self {
        let budget = Budget::new(config.limits.requests_in_flight, config.limits.bytes_in_flight);
        if options.keys.is_some() {
            budget.share_by_tenant();
        }
        let shared = Shared {
            views: Arc::new(EnvelopeViews::new(config.topology.shards())),
            ended: Arc::default(),
            payees: Arc::default(),
            directory: Arc::default(),
            watchers: Arc::default(),
            turns: Turns::default(),
            reporter: Arc::default(),
            token_limits: Arc::default(),
            leases: Arc::new(Leases::new(config.topology.shards(), NonZeroUsize::MIN)),
        };
        let keys = options.keys.clone().map(|file| Keys::new(file, shared.directory.subscribe()));
        let standing = watch::Sender::default();
        Self { config, options, budget, standing, keys, shared, role: Role::Only }
    }

    /// Divides the gateway into workers, all of which must be started. [`Self::vitals`] obtained
    /// before the split cover all workers.
    #[must_use]
    pub fn split(mut self, workers: NonZeroUsize) -> Vec<Self> {
        if workers == NonZeroUsize::MIN {
            return vec![self];
        }
        self.options.passwords = self.options.passwords.map(|it| it.for_workers(workers));
        self.shared.leases = Arc::new(Leases::new(self.config.topology.shards(), workers));
        let worker = |_| Self {
            config: self.config.clone(),
            options: self.options.clone(),
            budget: self.budget.for_worker(),
            standing: watch::Sender::default(),
            keys: self.keys.as_ref().map(Keys::for_worker),
            shared: self.shared.clone(),
            role: Role::Further,
        };
        let mut workers: Vec<Self> = (0..workers.get()).map(worker).collect();
        let parts = workers.iter().map(|worker| worker.standing.subscribe()).collect();
        if let Some(first) = workers.first_mut() {
            first.role = Role::First { whole: self.standing, parts };
        }
        workers
    }

    #[must_use]
    pub const fn config(&self) -> &GatewayConfig {
        &self.config
    }

    /// A live view of the gateway's load and readiness.
    #[must_use]
    pub fn vitals(&self) -> Vitals {
        Vitals { budget: Arc::clone(&self.budget), standing: self.standing.subscribe() }
    }

    /// Starts the services. `spawn` must run each task until the gateway ends.
    pub fn start(
        self,
        dial: &Arc<dyn Dial>,
        spawn: &mut dyn FnMut(BoxFuture<'static, ()>),
    ) -> Arc<Api> {
        let Self { config, options, budget, standing, keys, shared, role } = self;
        let GatewayConfig { topology, limits } = config;
        let (shards, meter) = (topology.shards(), options.meter);
        let directory = shared.directory.subscribe();
        let (links, meta) =
            link::begin(shards, dial, &directory, limits.frames_in_flight, &budget, &meter, spawn);
        let first_worker = (!matches!(role, Role::Further)).then(|| directory.clone());
        let directory = Cached::new(directory);
        let router = Router::new(shards, links.clone(), meta, budget, shared.ended);
        let router = router.following(directory.clone()).sharing(shared.payees);
        let router = Arc::new(router.watched(Arc::clone(&meter), options.sampling));

        let reads = Reads::new(
            Arc::clone(&router),
            Arc::clone(dial),
            &topology,
            directory.clone(),
            shared.views,
            PairTags::new(options.passwords.as_ref()),
            Arc::clone(&options.findings),
        );
        let reads = Arc::new(reads);
        let follower =
            Arc::new(Follower::new(Arc::clone(&reads), Arc::clone(dial), shared.directory));
        role.start(&follower, &directory, keys.as_ref().map(|_| shards.meta()), spawn);

        let draining = watch::Sender::new(false);
        let (is_read, is_unsure) = (follower.is_read(), follower.is_unsure());
        spawn(publish(standing, links, draining.subscribe(), is_read, is_unsure).boxed());
        let risk = options.risk.map(|engine| RiskCheck {
            engine,
            meter,
            reads: Arc::clone(&reads),
            router: Arc::clone(&router),
        });
        let writer = Arc::new(Writer::new(Arc::clone(&router), Arc::clone(&reads), risk));
        let api = Arc::new_cyclic(|this| Api {
            access: Access::new(keys, directory, &follower),
            router,
            reads,
            writer,
            follower,
            draining,
            banks: options.banks,
            card_banks: options.card_banks,
            findings: options.findings,
            tariff: options.tariff,
            callbacks: options.callbacks,
            passwords: options.passwords,
            token_limits: shared.token_limits,
            leases: shared.leases,
            origins: PasskeyOrigins::new(&options.public_url, &options.allowed_origins),
            public_url: options.public_url,
            has_test_clock: options.has_test_clock,
            watchers: shared.watchers,
            merchants: Merchants::default(),
            turns: shared.turns,
            reporter: shared.reporter,
            this: this.clone(),
            waiting_steps: crate::services::second_steps::room(),
        });
        if let Some(directory) = first_worker {
            spawn(Arc::clone(&api).complete_earlier_erasures(directory).boxed());
        }
        api
    }
}

/// Publishes the gateway's standing whenever a worker's standing changes.
async fn combine(whole: watch::Sender<Standing>, mut parts: Vec<watch::Receiver<Standing>>) {
    loop {
        let standings = parts.iter_mut().map(|part| part.borrow_and_update().clone());
        whole.send_replace(standings.reduce(|all, next| all.and(&next)).unwrap_or_default());
        let changes: Vec<_> = parts.iter_mut().map(|part| Box::pin(part.changed())).collect();
        if futures::future::select_all(changes).await.0.is_err() {
            return;
        }
    }
}

/// Publishes the known leaders, and whether the gateway drains, each time that they change.
async fn publish(
    shown: watch::Sender<Standing>,
    links: Vec<Arc<Link>>,
    mut draining: watch::Receiver<bool>,
    mut is_directory_read: watch::Receiver<bool>,
    mut misses_revocations: watch::Receiver<bool>,
) {
    let mut leaders: Vec<_> = links.iter().map(|link| link.leader()).collect();
    loop {
        shown.send_replace(Standing {
            leaders: leaders.iter_mut().map(|leader| *leader.borrow_and_update()).collect(),
            draining: *draining.borrow_and_update(),
            is_directory_read: *is_directory_read.borrow_and_update(),
            misses_revocations: *misses_revocations.borrow_and_update(),
        });
        let changes = leaders.iter_mut().map(|leader| Box::pin(leader.changed()));
        tokio::select! {
            biased;
            _ = futures::future::select_all(changes) => {}
            Ok(()) = is_directory_read.changed() => {}
            Ok(()) = misses_revocations.changed() => {}
            changed = draining.changed() => if changed.is_err() { return },
        }
    }
}
