//! Puts a gateway's parts together. Production and the simulator both start here, and differ only in the [`Dial`].

use std::sync::Arc;

use access::{Callbacks, Keyring};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::sync::watch;
use wire::card_banks::CardBanks;
use wire::convert::{Banks, ChargeTariff};

use crate::api::Api;
use crate::auth::Access;
use crate::budget::Budget;
use crate::config::GatewayConfig;
use crate::dial::Dial;
use crate::directory::Follower;
use crate::keys::Keys;
use crate::link::{self, Link};
use crate::meter::{Meter, Standing, Vitals};
use crate::reads::Reads;
use crate::risk::{RiskCheck, RiskEngine};
use crate::router::Router;
use crate::services::buckets::Merchants;
use crate::services::passwords::Passwords;
use crate::services::turn::Turns;
use crate::trace::Sampling;

/// What the services are given beside the cluster. By default every caller is the operator, and nothing outside is called.
#[derive(Debug, Default)]
pub struct Options {
    /// The API keys of the key file. Each call is checked against the keyring that is in the channel then.
    pub keys: Option<watch::Receiver<Arc<Keyring>>>,
    /// The gateway's metrics.
    pub meter: Arc<Meter>,
    /// Which calls are traced.
    pub sampling: Sampling,
    /// The banks whose cards can be repaid.
    pub banks: Banks,
    /// Asks those banks about cards.
    pub card_banks: Option<Arc<dyn CardBanks>>,
    /// The fee and the sharing cap of new charges.
    pub tariff: ChargeTariff,
    /// Enables webhook endpoints.
    pub callbacks: Option<Callbacks>,
    /// Judges payments before money moves.
    pub risk: Option<Arc<dyn RiskEngine>>,
    /// Enables payment passwords and payment codes.
    pub passwords: Option<Passwords>,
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
}

impl Setup {
    /// Prepares services for a configuration that has been validated.
    #[must_use]
    pub fn new(config: GatewayConfig, options: Options) -> Self {
        let budget = Budget::new(config.limits.requests_in_flight, config.limits.bytes_in_flight);
        if options.keys.is_some() {
            budget.share_by_tenant();
        }
        Self { config, options, budget, standing: watch::Sender::default() }
    }

    /// The topology and the limits.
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
        let Self { config: GatewayConfig { topology, limits }, options, budget, standing } = self;
        let (shards, meter) = (topology.shards(), options.meter);
        let (known, directory) = watch::channel(Arc::default());
        let (links, meta) =
            link::begin(shards, dial, &directory, limits.frames_in_flight, &meter, spawn);
        let router = Router::new(shards, (links.clone(), meta), budget);
        let router = Arc::new(router.watched(Arc::clone(&meter), options.sampling));

        let replicas = topology.replicas().iter();
        let replicas = replicas.map(|nodes| nodes.keys().copied().collect()).collect();
        let reads = Reads::new(Arc::clone(&router), Arc::clone(dial), replicas, directory.clone());
        let reads = Arc::new(reads);
        let follower = Arc::new(Follower::new(Arc::clone(&reads), Arc::clone(dial), known));
        spawn(Arc::clone(&follower).run().boxed());

        let draining = watch::Sender::new(false);
        spawn(publish(standing, links, draining.subscribe(), follower.is_read()).boxed());
        let keys = options.keys.map(|file| Keys::new(file, directory.clone()));
        let risk = options.risk.map(|engine| RiskCheck {
            engine,
            meter,
            reads: Arc::clone(&reads),
            router: Arc::clone(&router),
        });
        Arc::new(Api {
            access: Access { keys, directory, is_directory_read: follower.is_read() },
            router,
            reads,
            follower,
            draining,
            banks: options.banks,
            card_banks: options.card_banks,
            tariff: options.tariff,
            callbacks: options.callbacks,
            passwords: options.passwords,
            risk,
            has_test_clock: options.has_test_clock,
            watchers: Arc::default(),
            merchants: Merchants::default(),
            turns: Turns::default(),
        })
    }
}

/// Publishes the known leaders, and whether the gateway drains, each time that they change.
async fn publish(
    shown: watch::Sender<Standing>,
    links: Vec<Arc<Link>>,
    mut draining: watch::Receiver<bool>,
    mut is_directory_read: watch::Receiver<bool>,
) {
    let mut leaders: Vec<_> = links.iter().map(|link| link.leader()).collect();
    loop {
        shown.send_replace(Standing {
            leaders: leaders.iter_mut().map(|leader| *leader.borrow_and_update()).collect(),
            draining: *draining.borrow_and_update(),
            is_directory_read: *is_directory_read.borrow_and_update(),
        });
        let changes = leaders.iter_mut().map(|leader| Box::pin(leader.changed()));
        tokio::select! {
            biased;
            _ = futures::future::select_all(changes) => {}
            Ok(()) = is_directory_read.changed() => {}
            changed = draining.changed() => if changed.is_err() { return },
        }
    }
}
