//! Sets up, triggers and verifies a mass event.

use std::cell::RefCell;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use app::output::Screen;
use client::Client;
use launcher::Role;
use ledger::Time;

use super::customers::Customers;
use super::report::MassReport;
use super::{lines, memory, scores};
use crate::bench::chaos::InjectedFault;
use crate::bench::cluster::Cluster;
use crate::bench::load::SharedLoad;
use crate::bench::stages;
use crate::verify::{Check, Verdict};

/// The test clock's start time. No deadline falls due for almost three hours.
pub(in crate::bench) const CLOCK_START: &str = "2027-03-01T00:05:00+08:00";

/// How long one call may take, and how long the whole event.
const CALL_MAX: Duration = Duration::from_secs(60);
const EVENT_MAX: Duration = Duration::from_secs(1_800);

const LOOK_EVERY: Duration = Duration::from_secs(1);

/// The cluster counts as idle if it uses less CPU time than this between two samples.
const REST_CPU_MS: u64 = 150;

/// With fewer orders, noise outweighs their effect on a node's memory.
const MEASURABLE: u32 = 100_000;

/// The fault's delay per order. It is well below the time to process one, so that the fault hits
/// during the event.
const FAULT_AFTER_EACH: Duration = Duration::from_micros(5);

/// Metrics, and the label that selects their series.
const AWAKE: (&str, &str) = ("paycore_ledger_open_orders", "place=\"memory\"");
const FAILED_STEPS: (&str, &str) = ("paycore_ledger_failed_steps_total", "");

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::bench) enum MassKind {
    Billing,
    Scoring,
}

/// A mass event as the flags describe it.
#[derive(Clone, Copy, Debug)]
pub(in crate::bench) struct MassPlan {
    pub(in crate::bench) kind: MassKind,
    pub(in crate::bench) due: u32,
    /// The delay between the first transfer and the event.
    pub(in crate::bench) begins: Duration,
}

impl MassPlan {
    /// A time shortly after the event has begun.
    pub(in crate::bench) const fn worst_moment(&self) -> Duration {
        self.begins.saturating_add(FAULT_AFTER_EACH.saturating_mul(self.due))
    }

    fn instant(&self) -> anyhow::Result<Time> {
        let text = match self.kind {
            MassKind::Billing => lines::BILLED_AT,
            MassKind::Scoring => scores::UPDATED_AT,
        };
        Ok(Time(text.parse::<jiff::Timestamp>()?.as_millisecond().try_into()?))
    }
}

#[derive(Debug)]
pub(in crate::bench) struct MassEvent<'a> {
    plan: MassPlan,
    cluster: &'a Cluster,
    customers: Customers,
    /// A node's memory with the wallets alone.
    resident_before: Option<u64>,
    report: RefCell<MassReport>,
}

impl<'a> MassEvent<'a> {
    /// Opens the wallets, and their lines or scores.
    pub(in crate::bench) async fn prepare(
        plan: MassPlan,
        cluster: &'a Cluster,
        screen: Screen,
    ) -> anyhow::Result<Self> {
        let client =
            Client::connect(format!("http://{}", cluster.gateway())).await?.with_timeout(CALL_MAX);
        if plan.kind == MassKind::Scoring {
            scores::waive_verification(&client).await.context("publishing the score table")?;
        }
        screen.say(format_args!("opening {} wallets …", plan.due));
        let began = Instant::now();
        let customers = Customers::open(client, plan.due).await.context("opening the wallets")?;
        let opening = began.elapsed();
        let resident_before = measure(plan, cluster, screen).await?;

        let began = Instant::now();
        match plan.kind {
            MassKind::Billing => {
                screen.say(format_args!("opening their credit lines, and drawing on each …"));
                lines::open(&customers).await?;
            }
            MassKind::Scoring => {
                screen.say(format_args!("opening their scores, and paying from each …"));
                scores::open(&customers).await?;
            }
        }
        let setup = opening.saturating_add(began.elapsed());
        come_to_rest(cluster, setup).await;
        let report = MassReport {
            due: plan.due,
            setup_ms: setup.as_millis().try_into()?,
            ..MassReport::default()
        };
        Ok(Self { plan, cluster, customers, resident_before, report: report.into() })
    }

    /// Triggers the event at its time, and keeps the transfers going until it has finished.
    pub(in crate::bench) async fn run(&self, load: &SharedLoad) -> anyhow::Result<()> {
        let clock = load.lock().clock;
        clock.sleep_until(self.plan.begins.as_nanos().try_into()?).await;
        let began_ms = clock.now_ms();
        load.lock().begin_part("during");
        load.lock().is_prolonged = true;
        let advanced = tokio::select! {
            advanced = self.advance() => advanced,
            () = self.watch_memory() => unreachable!("runs until it is dropped"),
        };
        self.report.borrow_mut().took_ms = clock.now_ms().saturating_sub(began_ms);
        load.lock().begin_part("after");
        load.lock().is_prolonged = false;
        advanced
    }

    async fn advance(&self) -> anyhow::Result<()> {
        let (instant, began) = (self.plan.instant()?, Instant::now());
        while let Err(why) = self.customers.client.advance_clock_to(instant).await {
            let may_repeat = why.is_unknown() || why.is_retryable();
            ensure!(may_repeat && began.elapsed() < EVENT_MAX, "advancing the test clock: {why}");
        }
        Ok(())
    }

    async fn watch_memory(&self) {
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            let awake = stages::gauge(self.cluster, Role::Node(1), AWAKE).await.unwrap_or(0);
            let mut report = self.report.borrow_mut();
            report.awake_max = report.awake_max.max(awake);
        }
    }

    /// Adds the event's checks to the verdict, and measures the memory of the orders once they are
    /// idle again.
    pub(in crate::bench) async fn judge(
        &self,
        verdict: &mut Verdict,
        faults: &[InjectedFault],
        screen: Screen,
    ) -> anyhow::Result<MassReport> {
        let checks = match self.plan.kind {
            MassKind::Billing => lines::check(&self.customers).await?,
            MassKind::Scoring => vec![scores::check(&self.customers).await?],
        };
        for check in checks.into_iter().chain([self.check_steps().await]) {
            verdict.add(check, |verdict| &mut verdict.wrong);
        }
        let resident = self.resident_before.zip(measure(self.plan, self.cluster, screen).await?);
        let report = *self.report.borrow();
        let began_ms = u64::try_from(self.plan.begins.as_millis())?;
        let during = began_ms..began_ms.saturating_add(report.took_ms);
        Ok(MassReport {
            faults: faults.iter().filter(|fault| during.contains(&fault.at_ms)).count(),
            resident_bytes: resident.map(Into::into),
            idle_bytes: resident
                .map(|(before, after)| after.saturating_sub(before).div_ceil(report.due.into())),
            ..report
        })
    }

    /// A failed step is postponed by a day, so the clock advance would not have waited for it.
    async fn check_steps(&self) -> Check {
        let mut check = Check::of("no order's deadline step failed on any node");
        for node in self.cluster.nodes().map(Role::Node) {
            let failed = stages::gauge(self.cluster, node, FAILED_STEPS).await;
            check.looked_at(failed.is_some().into());
            if let Some(failed @ 1..) = failed {
                check.broken(|| format!("{failed} steps failed; see {node}'s log"));
            }
        }
        check
    }
}

async fn measure(plan: MassPlan, cluster: &Cluster, screen: Screen) -> anyhow::Result<Option<u64>> {
    if plan.due < MEASURABLE {
        return Ok(None);
    }
    screen.say(format_args!("restarting a node to measure its memory …"));
    memory::resident_bytes(cluster).await.map(Some).context("measuring memory")
}

/// Waits for the setup's spills and merges, which would inflate the latency that the event is compared with.
async fn come_to_rest(cluster: &Cluster, wait_max: Duration) {
    let cpu_ms = || cluster.usage().values().map(|usage| usage.cpu_ms).sum::<u64>();
    for _ in 0..wait_max.as_secs() {
        let before = cpu_ms();
        tokio::time::sleep(LOOK_EVERY).await;
        if cpu_ms().saturating_sub(before) < REST_CPU_MS {
            return;
        }
    }
}
