//! The demo's New Year's Eve rush: transfers and red envelopes through the public API, while the user breaks nodes.
//!
//! It sends in rounds, and a round ends only when each of its requests has a final outcome. So between rounds the rush knows what
//! every wallet must hold, and compares that with the cluster.

mod wallets;

use std::time::{Duration, Instant};

use client::{Client, Error, TenantId};
use tokio::sync::watch;
use wire::proto::v1;

use self::wallets::Wallets;

/// The rush has a tenant of its own, so that the user's payments do not touch its wallets.
const TENANT: u32 = 888;

const ROUNDS_PER_SECOND: u32 = 5;
const ROUND: Duration = Duration::from_millis(200);

/// How often the invariants are checked. The load pauses meanwhile.
const CHECK_EVERY: Duration = Duration::from_secs(3);

/// The latest rush, shared between the gateway and the task that sends it.
#[derive(Debug, Default)]
pub(super) struct Rush(watch::Sender<State>);

#[derive(Debug, Default)]
struct State {
    progress: Option<v1::Rush>,
    requests_per_second: u32,
    /// When to stop sending. `None` once the user has stopped it.
    until: Option<Instant>,
}

impl State {
    fn is_running(&self) -> bool {
        self.progress.as_ref().is_some_and(|progress| progress.is_running)
    }

    fn is_sending(&self) -> bool {
        self.until.is_some_and(|until| Instant::now() < until)
    }
}

impl Rush {
    pub(super) fn progress(&self) -> Option<v1::Rush> {
        self.0.borrow().progress.clone()
    }

    pub(super) fn start(&self, requests_per_second: u32, duration: Duration) {
        self.0.send_modify(|state| {
            if !state.is_running() {
                let progress = v1::Rush { is_running: true, tenant: TENANT, ..v1::Rush::default() };
                let until = Instant::now().checked_add(duration);
                *state = State { progress: Some(progress), requests_per_second, until };
            }
        });
    }

    pub(super) fn stop(&self) {
        self.0.send_modify(|state| state.until = None);
    }

    /// Sends each rush that is started. Never returns.
    pub(super) async fn serve(&self, gateway: &str) {
        let mut states = self.0.subscribe();
        while states.wait_for(State::is_running).await.is_ok() {
            let ended = Box::pin(self.run(gateway)).await;
            self.update(|progress| {
                progress.is_running = false;
                progress.error = ended.err().map(|why| why.to_string()).unwrap_or_default();
            });
        }
    }

    async fn run(&self, gateway: &str) -> Result<(), Error> {
        let client = Client::connect_lazy(format!("http://{gateway}"))?;
        let mut wallets = Wallets::open(client.for_tenant(TenantId(TENANT))).await?;
        let size = self.0.borrow().requests_per_second / ROUNDS_PER_SECOND;
        let mut rounds = tokio::time::interval(ROUND);
        rounds.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut checked = Instant::now();
        while self.0.borrow().is_sending() {
            rounds.tick().await;
            self.update(|progress| progress.pending = size.into());
            let posted = wallets.round(size).await?;
            self.update(|progress| {
                let rejected = progress.pending.saturating_sub(posted);
                progress.posted = progress.posted.saturating_add(posted);
                progress.rejected = progress.rejected.saturating_add(rejected);
                progress.pending = 0;
            });
            if checked.elapsed() >= CHECK_EVERY {
                self.check(&wallets).await?;
                checked = Instant::now();
            }
        }
        self.check(&wallets).await
    }

    async fn check(&self, wallets: &Wallets) -> Result<(), Error> {
        let violations = wallets.check().await?;
        self.update(|progress| {
            progress.checks = progress.checks.saturating_add(1);
            let earlier = std::mem::take(&mut progress.invariants);
            for (name, violation) in violations {
                let broken = earlier.iter().find(|it| it.name == name && !it.holds).cloned();
                progress.invariants.push(broken.unwrap_or(v1::RushInvariant {
                    name: name.to_owned(),
                    holds: violation.is_none(),
                    detail: violation.unwrap_or_default(),
                }));
            }
        });
        Ok(())
    }

    fn update(&self, change: impl FnOnce(&mut v1::Rush)) {
        self.0.send_modify(|state| change(state.progress.get_or_insert_default()));
    }
}
