//! The process's metrics: those that are recorded as events happen, and those that are sampled at
//! each scrape.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use metrics::{Key, Label, Level, Metadata, Recorder};
use metrics_exporter_prometheus::{
    Matcher, PrometheusBuilder, PrometheusHandle, PrometheusRecorder,
};
use tokio::sync::watch;

use super::process;
use super::pulse::{ANSWER_MAX, Reading, Sample};
use super::series;
use app::exit::Failure;

/// How often recorded samples are folded into histogram buckets, even without scrapes. Until then
/// each takes a few bytes.
const KEEP_EVERY: Duration = Duration::from_secs(2);

/// Required by the `metrics` API, and otherwise unused.
const METADATA: Metadata<'static> = Metadata::new("paycore", Level::INFO, None);

/// The metrics of one node or gateway. The demo runs several in one process.
#[derive(Clone)]
pub(crate) struct Metrics {
    recorder: Arc<PrometheusRecorder>,
    page: PrometheusHandle,
    /// The serving thread's last readings.
    said: Arc<Mutex<Vec<Reading>>>,
    started: f64,
    is_scraped: watch::Sender<bool>,
    about: Arc<[(&'static str, String)]>,
}

impl Metrics {
    /// `about` has the labels of the build info. Fails only if a histogram has no buckets.
    pub(crate) fn new(about: &[(&'static str, String)]) -> Result<Self, Failure> {
        let wrong = |why: &dyn std::fmt::Display| Failure::internal(format!("metrics: {why}"));
        let mut builder = PrometheusBuilder::new();
        for buckets in [consensus::meter::BUCKETS, shard::meter::BUCKETS, gateway::meter::BUCKETS] {
            for (name, buckets) in buckets {
                let name = Matcher::Full((*name).to_owned());
                builder =
                    builder.set_buckets_for_metric(name, buckets).map_err(|why| wrong(&why))?;
            }
        }
        let recorder = builder.build_recorder();
        let counted = [consensus::meter::SERIES, shard::meter::SERIES, gateway::meter::SERIES];
        explain(&recorder, counted.into_iter().flatten());
        let page = recorder.handle();
        Ok(Self {
            recorder: Arc::new(recorder),
            page,
            said: Arc::default(),
            started: process::unix_now(),
            is_scraped: watch::Sender::new(false),
            about: about.into(),
        })
    }

    /// The process's labels: cluster, role and number.
    pub(super) fn about(&self) -> &[(&'static str, String)] {
        &self.about
    }

    pub(crate) fn recorder(&self) -> Arc<dyn Recorder + Send + Sync> {
        Arc::clone(&self.recorder) as _
    }

    /// Renders the exposition page. Without a new sample from the serving thread, it repeats the
    /// last one.
    pub(super) fn page(&self, said: Option<(Sample, Duration)>) -> String {
        self.is_scraped.send_replace(true);
        let took = said.as_ref().map_or(ANSWER_MAX, |(_, took)| *took);
        let mut last = self.said.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((Sample { ready, readings }, _)) = said {
            *last = readings;
            last.push(Reading::new(series::READY, process::flag(ready.is_ok())));
        }
        let mut build =
            Reading::new(series::BUILD, 1.0).with("version", &env!("CARGO_PKG_VERSION"));
        build.labels.extend(self.about.iter().cloned());
        // A fresh recorder for each scrape, so that the series of a removed shard disappear.
        let read = PrometheusBuilder::new().build_recorder();
        explain(&read, series::SERIES);
        set(&read, &build);
        set(&read, &Reading::new(series::PULSE, took.as_secs_f64()));
        last.iter().chain(&process::readings(self.started)).for_each(|reading| set(&read, reading));
        // The library's counters are integers, too coarse for seconds. So totals are set as gauges,
        // and retyped here.
        self.page.render() + &read.handle().render().replace("_total gauge\n", "_total counter\n")
    }

    /// Waits for the first scrape after this call. Returns at once if there has never been one.
    pub(crate) fn next_scrape(&self) -> impl Future<Output = ()> {
        let mut is_scraped = self.is_scraped.subscribe();
        async move {
            if *is_scraped.borrow() {
                // It cannot fail: `self` holds the sender.
                let _ = is_scraped.changed().await;
            }
        }
    }

    pub(super) async fn keep(&self) {
        loop {
            tokio::time::sleep(KEEP_EVERY).await;
            self.page.run_upkeep();
        }
    }
}

fn explain<'a>(
    recorder: &PrometheusRecorder,
    series: impl IntoIterator<Item = &'a (&'static str, &'static str)>,
) {
    for (name, help) in series {
        recorder.describe_gauge((*name).into(), None, (*help).into());
    }
}

fn set(recorder: &PrometheusRecorder, reading: &Reading) {
    let labels = reading.labels.iter().map(|(name, value)| Label::new(*name, value.clone()));
    let key = Key::from_parts(reading.name, labels.collect::<Vec<_>>());
    recorder.register_gauge(&key, &METADATA).set(reading.value);
}
