//! `report.html`: a run's or a peak search's report, as one self-contained page.

use serde::Serialize;

use super::environment::Environment;
use super::peak::Peak;
use super::plan::Plan;
use super::summary::Summary;
use super::tally::Second;
use super::timings::Timings;
use super::watch::Applied;

/// The pages' templates. Their scripts draw the embedded data.
const RUN: &str = include_str!("page/run.html");
const PEAK: &str = include_str!("page/peak.html");

/// What the pages share, by its placeholder.
const SHARED: [(&str, &str); 2] = [
    ("/* STYLE */\n", include_str!("page/style.css")),
    ("/* CHARTS */\n", include_str!("page/charts.js")),
];

/// The placeholder for the data.
const DATA: &str = "\"DATA\"";

#[derive(Serialize)]
struct Data<'a> {
    summary: &'a Summary,
    seconds: &'a [Second],
    /// Pairs of a quantile and its latency in microseconds.
    percentiles: Vec<(f64, u64)>,
    applied: &'a [Applied],
    environment: &'a Environment,
}

/// Points on the percentile curve for each halving of the remaining tail.
const POINTS_PER_HALF: u32 = 4;

pub(super) fn write(
    summary: &Summary,
    timings: &Timings,
    applied: &[Applied],
    environment: &Environment,
) -> anyhow::Result<String> {
    let (seconds, latency) = (&timings.seconds, timings.all.histogram());
    let points = latency.iter_quantiles(POINTS_PER_HALF);
    let percentiles = points.map(|at| (at.quantile_iterated_to(), at.value_iterated_to()));
    let percentiles = percentiles.collect();
    fill(RUN, &Data { summary, seconds, percentiles, applied, environment })
}

pub(super) fn write_peak(
    peak: &Peak,
    plan: &Plan,
    environment: &Environment,
) -> anyhow::Result<String> {
    let slo: Vec<String> = plan.slo.iter().map(ToString::to_string).collect();
    let data = serde_json::json!({
        "peak": peak,
        "workload": plan.workload,
        "slo": slo,
        "has_envelopes": plan.rush.is_some(),
        "warm_up_s": plan.warm_up.as_secs_f64(),
        "environment": environment,
    });
    fill(PEAK, &data)
}

fn fill(template: &str, data: &impl Serialize) -> anyhow::Result<String> {
    let page =
        SHARED.iter().fold(template.to_owned(), |page, (at, part)| page.replacen(at, part, 1));
    // Escape `</`, which could close the script element.
    Ok(page.replacen(DATA, &serde_json::to_string(data)?.replace("</", "<\\/"), 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_embeds_its_data_and_loads_nothing() {
        let environment = Environment::gather(std::path::Path::new("."));
        let page = write(&Summary::default(), &Timings::default(), &[], &environment).unwrap();
        assert!(page.contains("\"posted_per_s\":0") && !page.contains(DATA));
        for outside in ["http://", "https://", "src=", "@import", "url("] {
            let allowed = page.replace("http://www.w3.org/2000/svg", "");
            assert!(!allowed.contains(outside), "{outside}");
        }
    }
}
