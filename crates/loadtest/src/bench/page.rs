//! `report.html`: the run's report as one self-contained page.

use serde::Serialize;

use super::environment::Environment;
use super::summary::Summary;
use super::tally::Second;
use super::timings::Timings;
use super::watch::Applied;

/// The page's template. Its script draws the embedded data.
const PAGE: &str = include_str!("page.html");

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
    let data =
        serde_json::to_string(&Data { summary, seconds, percentiles, applied, environment })?;
    // Escape `</`, which could close the script element.
    Ok(PAGE.replacen(DATA, &data.replace("</", "<\\/"), 1))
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
