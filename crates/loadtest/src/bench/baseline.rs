//! `--baseline`: compares a run with an earlier one.
//!
//! Both are read as the JSON of `summary.json`, so a baseline from an earlier release works too.
//! Measures that it lacks are skipped.

use std::path::Path;

use serde::Serialize;
use serde_json::Value;

use super::files::Files;
use app::exit::Failure;

/// The compared measures, as paths in a summary.
const MEASURES: [&str; 9] = [
    "posted_per_s",
    "attempts_per_s",
    "latency_us/p50",
    "latency_us/p90",
    "latency_us/p99",
    "latency_us/p999",
    "latency_us/max",
    "latency_us_calm/p99",
    "pause_max_us",
];

/// Settings that must be equal for a fair comparison.
const SETTINGS: [&str; 15] = [
    "workload",
    "mix",
    "nodes",
    "shards",
    "groups",
    "node_threads",
    "gateway_threads",
    "accounts",
    "batch",
    "connections",
    "inflight",
    "door",
    "keys",
    "rate",
    "hot_percent",
];

#[derive(Clone, Debug)]
pub(super) struct Baseline {
    dir: String,
    summary: Value,
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct Comparison {
    /// The baseline's run directory.
    dir: String,
    measures: Vec<Measure>,
    /// This run's `posted_per_s` divided by the earlier one's, rounded down, such as `0.43`.
    rate_ratio: Option<String>,
    /// Why the numbers may not be comparable.
    caveats: Vec<String>,
}

#[derive(Clone, Debug, Serialize)]
struct Measure {
    name: &'static str,
    before: u64,
    now: u64,
    /// Such as `+2.5 %`. Empty if the baseline's value is 0.
    change: String,
}

impl Baseline {
    pub(super) fn read(dir: &Path) -> Result<Self, Failure> {
        let files = Files::open(dir)?;
        let path = files.dir().join("summary.json");
        let bytes = app::input::read_generated(&path)
            .map(String::into_bytes)
            .map_err(|why| Failure::io(path.display(), &why))?;
        let summary = serde_json::from_slice::<Value>(&bytes).ok();
        let summary =
            summary.filter(|summary| summary.get("workload").is_some()).ok_or_else(|| {
                Failure::usage(format!(
                    "--baseline: {} is not a bench summary; name a finished run's directory",
                    path.display()
                ))
            })?;
        Ok(Self { dir: files.dir().display().to_string(), summary })
    }

    pub(super) fn compare(&self, later: &Value) -> Comparison {
        let measures = MEASURES.into_iter().filter_map(|name| {
            let (before, now) = (at(&self.summary, name)?.as_u64()?, at(later, name)?.as_u64()?);
            Some(Measure { name, before, now, change: change(before, now) })
        });
        let differences = SETTINGS.into_iter().filter_map(|name| {
            let (before, now) = (at(&self.summary, name)?, at(later, name)?);
            (before != now).then(|| format!("{name} changed from {before} to {now}"))
        });
        let mut caveats: Vec<String> = differences.collect();
        let faults =
            |summary: &Value| at(summary, "faults").and_then(Value::as_array).map_or(0, Vec::len);
        let (before, now) = (faults(&self.summary), faults(later));
        if before != now {
            caveats.push(format!("the number of faults changed from {before} to {now}"));
        }
        for (which, summary) in [("the baseline", &self.summary), ("this run", later)] {
            if at(summary, "steered").is_some() {
                caveats.push(format!("{which} was steered by hand"));
            }
        }
        if at(&self.summary, "verdict/ok").and_then(Value::as_bool) != Some(true) {
            caveats.push("the baseline's verdict was not OK".to_owned());
        }
        let rate = |summary| at(summary, "posted_per_s").and_then(Value::as_u64);
        let rates = rate(later).zip(rate(&self.summary));
        let percent = rates.and_then(|(now, before)| now.saturating_mul(100).checked_div(before));
        let rate_ratio = percent.map(|it| format!("{}.{:02}", it / 100, it % 100));
        Comparison { dir: self.dir.clone(), measures: measures.collect(), rate_ratio, caveats }
    }
}

impl Comparison {
    pub(super) fn lines(&self) -> Vec<String> {
        let mut lines = vec![format!("baseline   {}", self.dir)];
        for Measure { name, before, now, change } in &self.measures {
            lines.push(format!("  {name:<20} {before:>10} → {now:>10}  {change:>9}"));
        }
        lines.extend(
            self.rate_ratio.iter().map(|it| format!("  the rate is {it} × the baseline's")),
        );
        lines.extend(self.caveats.iter().map(|caveat| format!("  but {caveat}")));
        lines
    }
}

fn at<'a>(summary: &'a Value, path: &str) -> Option<&'a Value> {
    summary.pointer(&format!("/{path}"))
}

/// The relative change in percent, truncated to one decimal.
fn change(before: u64, now: u64) -> String {
    let Some(tenths) = before.abs_diff(now).saturating_mul(1_000).checked_div(before) else {
        return String::new();
    };
    let sign = if now < before { '-' } else { '+' };
    format!("{sign}{}.{} %", tenths / 10, tenths % 10)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn common_measures_are_compared_and_changed_settings_are_listed() {
        let dir = tempfile::tempdir().unwrap();
        assert!(Baseline::read(dir.path()).is_err());
        let before = json!({
            "workload": "offer", "shards": 1, "posted_per_s": 400, "attempts_per_s": 0, "latency_us": { "p99": 800 },
        });
        std::fs::write(dir.path().join("summary.json"), before.to_string()).unwrap();
        let now = json!({
            "workload": "offer", "shards": 4, "posted_per_s": 410, "attempts_per_s": 5, "latency_us": { "p50": 1, "p99": 600 },
        });
        let compared = Baseline::read(dir.path()).unwrap().compare(&now);
        let changes: Vec<_> =
            compared.measures.iter().map(|it| (it.name, it.change.as_str())).collect();
        assert_eq!(
            changes,
            [("posted_per_s", "+2.5 %"), ("attempts_per_s", ""), ("latency_us/p99", "-25.0 %")]
        );
        assert_eq!(
            compared.caveats,
            ["shards changed from 1 to 4", "the baseline's verdict was not OK"]
        );
        assert_eq!(compared.rate_ratio.as_deref(), Some("1.02"));
        assert_eq!(compared.lines().len(), 7);
        let steered = Baseline::read(dir.path()).unwrap().compare(&json!({ "steered": [{}] }));
        assert_eq!(steered.caveats[0], "this run was steered by hand");
    }
}
