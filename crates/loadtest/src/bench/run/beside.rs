//! Runs what accompanies the load: the trickle and the feed's consumers.

use std::sync::Arc;

use anyhow::Context;
use futures::future::OptionFuture;
use tokio::sync::watch;

use super::{Scene, Stage};
use crate::bench::cluster::Cluster;
use crate::bench::feed::{self, Consumers, Feed};
use crate::bench::gate::GatewayAddress;
use crate::bench::intents::Intents;
use crate::bench::load::{Clock, Load, SharedLoad, nanos};
use crate::bench::plan::{Plan, Until};
use crate::bench::threads::{self, Apart};
use crate::bench::trickle::{self, Pace, Shop, Stream};
use crate::verify::Verdict;

pub(super) struct Running {
    trickle: Option<Apart<Vec<Stream>>>,
    consumers: Option<Consumers>,
    load_runs: watch::Sender<()>,
}

pub(super) struct Beside {
    pub(super) trickle: Vec<Stream>,
    pub(super) feed: Option<feed::Read>,
}

impl Stage<'_> {
    /// Sets up the trickle's two tenants, if the run has one.
    pub(super) async fn open_shops(
        &self,
        operator: &GatewayAddress,
        cluster: Option<&Cluster>,
        intents: Intents,
    ) -> anyhow::Result<Vec<Arc<Shop>>> {
        if self.plan.trickle == 0 {
            return Ok(Vec::new());
        }
        self.screen.say(format_args!("setting up the trickle's customers and merchants …"));
        let for_other = operator.for_tenant(trickle::other_tenant(operator.tenant()));
        let own = cluster.and_then(Cluster::tenant).unwrap_or(operator).clone();
        let other = cluster.and_then(Cluster::other_tenant).unwrap_or(&for_other).clone();
        let shops = tokio::try_join!(
            Box::pin(Shop::open(operator, own, intents, true)),
            Box::pin(Shop::open(&for_other, other, intents, false)),
        );
        let (own, other) = shops.context(
            "setting up the trickle, which needs a password secret, a bank named `sim` and feature level 5; \
             to run without it, pass --trickle 0",
        )?;
        Ok(vec![Arc::new(own), Arc::new(other)])
    }

    /// Divides the feed, if the run reads it.
    pub(super) async fn divide_feed(
        &self,
        gate: &GatewayAddress,
        intents: Intents,
    ) -> anyhow::Result<Option<Feed>> {
        let feed = OptionFuture::from(self.plan.is_eve().then(|| Feed::divide(gate, intents)));
        feed.await.transpose().context("dividing the feed")
    }
}

impl Running {
    pub(super) fn start(
        plan: &Plan,
        shops: Vec<Arc<Shop>>,
        feed: Option<Feed>,
        clock: Clock,
        started_ms: u64,
    ) -> anyhow::Result<Self> {
        let (load_runs, running) = watch::channel(());
        let end = match plan.until {
            Until::Time(length) => nanos(length),
            Until::Count(_) => u64::MAX,
        };
        let pace = Pace { clock, rate: plan.trickle, end, running };
        let trickle = (!shops.is_empty()).then(|| {
            threads::apart("trickle".to_owned(), move || async move {
                Ok(trickle::run(shops, pace).await)
            })
        });
        let consumers = feed.map(|feed| feed.read(clock, started_ms)).transpose()?;
        Ok(Self { trickle: trickle.transpose()?, consumers, load_runs })
    }

    /// Closes the load, and waits for the open payments and the last events.
    pub(super) async fn finish(self, load: SharedLoad) -> anyhow::Result<(Load, Beside)> {
        let mut load = load.into_inner().context("a worker outlived the run")?;
        load.close();
        load.tick();
        let tally = &mut load.tally;
        drop(self.load_runs);
        let trickle = OptionFuture::from(self.trickle.map(Apart::join)).await.transpose()?;
        let trickle = trickle.unwrap_or_default();
        let feed = OptionFuture::from(self.consumers.map(|it| it.finish(tally.posted))).await;
        trickle::note_seconds(&trickle, tally);
        feed.iter().for_each(|read| read.note_seconds(tally));
        Ok((load, Beside { trickle, feed }))
    }
}

impl Beside {
    /// Adds the findings to the verdict, and the trickle's money to what the scene expects.
    pub(super) async fn judge(
        &self,
        load: &Load,
        scene: &mut Scene<'_>,
    ) -> anyhow::Result<Verdict> {
        let mut verdict = Verdict::default();
        if let Some(read) = &self.feed {
            read.judge(load.tally.posted, load.tally.unknown, &mut verdict);
        }
        if self.trickle.is_empty() {
            return Ok(verdict);
        }
        match trickle::judge(&self.trickle, &mut verdict).await? {
            Some(trickle::Judged { by_shard, gap }) => {
                scene.before = scene.before.take().map(|before| before.beside(by_shard));
                scene.gap = scene.gap.zip(gap).map(|(before, more)| before.saturating_add(more));
            }
            None => (scene.before, scene.gap) = (None, None),
        }
        Ok(verdict)
    }
}
