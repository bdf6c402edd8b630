//! `report.html`: the run as a page. One file; it asks the network for nothing.

use serde::Serialize;

use super::environment::Environment;
use super::summary::Summary;
use super::tally::{Second, Tally};
use super::watch::Applied;

/// The page; its script draws what stands in the data.
const PAGE: &str = include_str!("page.html");

/// Where the data goes.
const DATA: &str = "\"DATA\"";

/// What the page shows.
#[derive(Serialize)]
struct Data<'a> {
    summary: &'a Summary,
    seconds: &'a [Second],
    /// Parts of all requests, and within how many microseconds they had their final outcome.
    percentiles: Vec<(f64, u64)>,
    applied: &'a [Applied],
    environment: &'a Environment,
}

/// The curve has so many points for each half of the requests that are slower still.
const POINTS_PER_HALF: u32 = 4;

/// Writes the page.
pub(super) fn write(
    summary: &Summary,
    tally: &Tally,
    applied: &[Applied],
    environment: &Environment,
) -> anyhow::Result<String> {
    let (seconds, latency) = (tally.seconds(), &tally.latency);
    let points = latency.iter_quantiles(POINTS_PER_HALF);
    let percentiles = points.map(|at| (at.quantile_iterated_to(), at.value_iterated_to()));
    let percentiles = percentiles.collect();
    let data =
        serde_json::to_string(&Data { summary, seconds, percentiles, applied, environment })?;
    // Within a script, `</` would end it.
    Ok(PAGE.replacen(DATA, &data.replace("</", "<\\/"), 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_holds_its_data_and_asks_nobody() {
        let environment = Environment::gather(std::path::Path::new("."));
        let mut tally = Tally::new(0);
        tally.tick(1_000);
        let page = write(&Summary::default(), &tally, &[], &environment).unwrap();
        assert!(page.contains("\"posted_per_s\":0") && !page.contains(DATA));
        for outside in ["http://", "https://", "src=", "@import", "url("] {
            let allowed = page.replace("http://www.w3.org/2000/svg", "");
            assert!(!allowed.contains(outside), "{outside}");
        }
    }
}
