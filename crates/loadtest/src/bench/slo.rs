//! `--slo`: the objectives that a run must meet, such as `p99<=100ms` or `posted_per_s>=150000`.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use super::plan::{Plan, Until};
use super::summary::Summary;
use app::output::duration;

/// The eighth of the run that follows a surge must hold two whole seconds.
const SURGE_RUN_MIN: Duration = Duration::from_secs(24);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Objective {
    measure: Measure,
    comparison: Comparison,
    /// In microseconds for latencies, else a plain number.
    bound: u64,
    text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Measure {
    P50,
    P90,
    P99,
    P999,
    Max,
    CalmP99,
    ViewP99,
    FailoverP99,
    TrickleP99,
    TrickleRefused,
    FeedLagMax,
    Recovery,
    MidnightP99Percent,
    DuringP99Percent,
    IdleBytes,
    PauseMax,
    PostedPerS,
    AttemptsPerS,
    Unknown,
    Unsent,
    Retries,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Comparison {
    AtMost,
    AtLeast,
    Below,
    Above,
}

const MEASURES: &str = "p50, p90, p99, p999, max, calm_p99, view_p99, failover_p99, trickle_p99, trickle_refused, feed_lag_max, recovery, midnight_p99_percent, during_p99_percent, idle_bytes, pause_max, posted_per_s, attempts_per_s, unknown, unsent, retries";

impl Objective {
    pub(super) const fn is_upper_bound(&self) -> bool {
        matches!(self.comparison, Comparison::AtMost | Comparison::Below)
    }

    /// What the run lacks to measure it, where the flags alone tell.
    pub(super) fn lacks(&self, plan: &Plan) -> Option<&'static str> {
        let has_calm_end = !matches!(plan.until, Until::Time(length) if length < SURGE_RUN_MIN);
        let (is_possible, needed) = match self.measure {
            Measure::TrickleP99 | Measure::TrickleRefused => (plan.trickle > 0, "--trickle"),
            Measure::FeedLagMax => (plan.is_eve(), "--preset new-years-eve"),
            Measure::Recovery => {
                (plan.surge.is_some() && has_calm_end, "--surge and a --duration of at least 24s")
            }
            _ => return None,
        };
        (!is_possible).then_some(needed)
    }

    /// A message with the measured value, if the objective was missed. A steered run misses every
    /// objective, because pauses distort its latencies.
    pub(super) fn missed(&self, summary: &Summary) -> Option<String> {
        if !summary.steered.is_empty() {
            return Some(format!("objective {self} cannot be judged: the run was steered by hand"));
        }
        let reached = self.measure.of(summary);
        if reached == 0 && self.measure.is_latency() && !self.measure.may_be_zero() {
            return Some(format!(
                "objective {self} cannot be judged: no such request was answered"
            ));
        }
        let met = match self.comparison {
            Comparison::AtMost => reached <= self.bound,
            Comparison::AtLeast => reached >= self.bound,
            Comparison::Below => reached < self.bound,
            Comparison::Above => reached > self.bound,
        };
        if !met && reached == u64::MAX {
            return Some(format!("objective {self} missed: the run could not measure it"));
        }
        let unit = if self.measure.is_latency() { " µs" } else { "" };
        (!met).then(|| format!("objective {self} missed: measured {reached}{unit}"))
    }
}

impl fmt::Display for Objective {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl FromStr for Objective {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let written = || {
            format!("`{text}` is not an objective; write it as p99<=100ms or posted_per_s>=150000")
        };
        let at = text.find(['<', '>']).ok_or_else(written)?;
        let (name, rest) = text.split_at_checked(at).ok_or_else(written)?;
        let operators = [
            ("<=", Comparison::AtMost),
            (">=", Comparison::AtLeast),
            ("<", Comparison::Below),
            (">", Comparison::Above),
        ];
        let found = operators.iter().find_map(|(sign, comparison)| {
            rest.strip_prefix(sign).map(|bound| (*comparison, bound.trim()))
        });
        let (comparison, bound) = found.ok_or_else(written)?;
        let measure = Measure::named(name.trim())
            .ok_or_else(|| format!("unknown measure `{}`; use one of {MEASURES}", name.trim()))?;
        let bound = if measure.is_latency() {
            micros(bound)?
        } else {
            bound.parse().map_err(|_| written())?
        };
        Ok(Self { measure, comparison, bound, text: text.trim().to_owned() })
    }
}

/// Parses a duration into microseconds. It also accepts `us`, because latencies are often below a
/// millisecond.
fn micros(text: &str) -> Result<u64, String> {
    if let Some(micros) = text.strip_suffix("us") {
        return micros
            .parse()
            .map_err(|_| format!("`{text}` is not a duration; write it as 100ms"));
    }
    Ok(u64::try_from(duration(text)?.as_micros()).unwrap_or(u64::MAX))
}

impl Measure {
    fn named(name: &str) -> Option<Self> {
        Some(match name {
            "p50" => Self::P50,
            "p90" => Self::P90,
            "p99" => Self::P99,
            "p999" => Self::P999,
            "max" => Self::Max,
            "calm_p99" => Self::CalmP99,
            "view_p99" => Self::ViewP99,
            "failover_p99" => Self::FailoverP99,
            "trickle_p99" => Self::TrickleP99,
            "trickle_refused" => Self::TrickleRefused,
            "feed_lag_max" => Self::FeedLagMax,
            "recovery" => Self::Recovery,
            "midnight_p99_percent" => Self::MidnightP99Percent,
            "during_p99_percent" => Self::DuringP99Percent,
            "idle_bytes" => Self::IdleBytes,
            "pause_max" => Self::PauseMax,
            "posted_per_s" => Self::PostedPerS,
            "attempts_per_s" => Self::AttemptsPerS,
            "unknown" => Self::Unknown,
            "unsent" => Self::Unsent,
            "retries" => Self::Retries,
            _ => return None,
        })
    }

    const fn may_be_zero(self) -> bool {
        matches!(self, Self::PauseMax | Self::FeedLagMax | Self::Recovery)
    }

    const fn is_latency(self) -> bool {
        match self {
            Self::P50
            | Self::P90
            | Self::P99
            | Self::P999
            | Self::Max
            | Self::CalmP99
            | Self::ViewP99
            | Self::FailoverP99
            | Self::TrickleP99
            | Self::FeedLagMax
            | Self::Recovery
            | Self::PauseMax => true,
            Self::TrickleRefused
            | Self::MidnightP99Percent
            | Self::DuringP99Percent
            | Self::IdleBytes
            | Self::PostedPerS
            | Self::AttemptsPerS
            | Self::Unknown
            | Self::Unsent
            | Self::Retries => false,
        }
    }

    fn of(self, summary: &Summary) -> u64 {
        match self {
            Self::P50 => summary.latency_us.p50,
            Self::P90 => summary.latency_us.p90,
            Self::P99 => summary.latency_us.p99,
            Self::P999 => summary.latency_us.p999,
            Self::Max => summary.latency_us.max,
            Self::CalmP99 => summary.latency_us_calm.unwrap_or(summary.latency_us).p99,
            Self::ViewP99 => summary.latency_us_views.unwrap_or_default().p99,
            Self::FailoverP99 => summary.failover_us.map_or(u64::MAX, |failover| failover.p99),
            Self::TrickleP99 => summary.trickle.iter().map(|it| it.p99()).max().unwrap_or(u64::MAX),
            Self::TrickleRefused => {
                let refused = summary.trickle.iter().map(|it| it.refused);
                refused.reduce(u64::saturating_add).unwrap_or(u64::MAX)
            }
            Self::FeedLagMax => summary.feed.map_or(u64::MAX, |feed| feed.lag_max_us),
            Self::Recovery => summary.recovery_ms.map_or(u64::MAX, |ms| ms.saturating_mul(1_000)),
            // A run without that phase misses the objective.
            Self::MidnightP99Percent => summary.p99_percent("midnight").unwrap_or(u64::MAX),
            Self::DuringP99Percent => summary.p99_percent("during").unwrap_or(u64::MAX),
            Self::IdleBytes => summary.mass_event.and_then(|it| it.idle_bytes).unwrap_or(u64::MAX),
            Self::PauseMax => summary.pause_max_us,
            Self::PostedPerS => summary.posted_per_s,
            Self::AttemptsPerS => summary.attempts_per_s,
            Self::Unknown => summary.unknown,
            Self::Unsent => summary.unsent,
            Self::Retries => summary.retries,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objectives_are_read_and_compared() {
        let mut summary = Summary::default();
        summary.latency_us.p99 = 100_000;
        summary.posted_per_s = 149_999;
        summary.pause_max_us = 5_000_001;
        let missed = |text: &str| text.parse::<Objective>().unwrap().missed(&summary);
        assert_eq!(missed("p99<=100ms"), None);
        assert_eq!(
            missed("p99 < 100ms").unwrap(),
            "objective p99 < 100ms missed: measured 100000 µs"
        );
        assert!(missed("posted_per_s>=150000").is_some());
        assert_eq!(missed("p99>=99999us"), None);
        assert!(missed("pause_max<=5s").is_some() && missed("pause_max<=5001ms").is_none());
        assert!(missed("midnight_p99_percent<=500").is_some(), "there was none");
        assert!(missed("failover_p99<=500ms").unwrap().ends_with("could not measure it"));
        for absent in ["trickle_p99<=1s", "trickle_refused<=0", "feed_lag_max<=5s", "recovery<=3s"]
        {
            assert!(missed(absent).unwrap().ends_with("could not measure it"), "{absent}");
        }
        assert!(missed("view_p99<=1s").unwrap().contains("cannot be judged"));
        for wrong in
            ["p99", "p99=1s", "p98<1s", "p99<100", "posted_per_s>1s", "p99<=", "unknown<=-1"]
        {
            assert!(wrong.parse::<Objective>().is_err(), "{wrong}");
        }
    }
}
