//! The live view of `spring-festival`: a few status lines that are redrawn in place.

use ledger::Currency;
use rustix::termios::tcgetwinsize;

use super::load::Load;
use super::summary::Latency;
use super::tally::{Second, per_second};
use super::watch::{Leader, Seen, ms};
use crate::verify::Check;
use app::output::money;

/// Seconds shown in a sparkline.
const CURVE: usize = 30;

const BAR: u64 = 24;

/// The number of recent faults and leader changes that fit one line.
const EVENTS: usize = 3;

const BLOCKS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

#[derive(Debug)]
pub(super) struct Live {
    /// The terminal rows that the last frame took.
    drawn: usize,
    /// The key legend, if there is a keyboard.
    keys: Option<String>,
}

impl Live {
    /// The fault key is offered only if the run started the cluster.
    pub(super) fn new(has_keyboard: bool, has_cluster: bool) -> Self {
        let fault = if has_cluster { "[f] fault  " } else { "" };
        let keys = format!("{fault}[p] pause  [+/-] rate  [q] stop and report");
        Self { drawn: 0, keys: has_keyboard.then_some(keys) }
    }

    /// Renders a frame, preceded by the escape codes that erase the previous one.
    pub(super) fn draw(&mut self, load: &Load, seen: &Seen) -> String {
        let mut lines = lines(load, seen);
        lines.extend(self.keys.as_ref().map(|keys| format!("{keys}{}", pace(load))));
        let up =
            if self.drawn == 0 { String::new() } else { format!("\x1b[{}A\x1b[J", self.drawn) };
        let columns = tcgetwinsize(std::io::stderr()).map_or(0, |size| usize::from(size.ws_col));
        self.drawn = lines.iter().map(|line| rows(line, columns)).sum();
        up + &lines.join("\n")
    }
}

/// The rows that a line takes after wrapping. `columns` is 0 if the width is unknown.
fn rows(line: &str, columns: usize) -> usize {
    if columns == 0 { 1 } else { line.chars().count().div_ceil(columns) }
}

fn lines(load: &Load, seen: &Seen) -> Vec<String> {
    let seconds = load.tally.seconds();
    let last = seconds.last().copied().unwrap_or_default();
    let (length, parts) = load.evening();
    let now = u64::try_from(length.as_millis()).unwrap_or(u64::MAX).min(last.at_ms);
    let end = u64::try_from(length.as_millis()).unwrap_or(u64::MAX).max(1);
    let done = now.saturating_mul(BAR).checked_div(end).unwrap_or(0);
    let bar: String = (0..BAR).map(|at| if at < done { '▓' } else { '░' }).collect();
    let part = parts.iter().rfind(|part| part.begins / 1_000_000 <= last.at_ms);
    let rate = |count| per_second(count, last.length_ms);
    let refused: u64 = load.tally.rejected().values().sum();
    let moved = money(i128::from(load.tally.shared), Currency::CNY);
    let empty = load.tally.rejected().get("ENVELOPE_EMPTY").copied().unwrap_or(0);
    let failed: u64 = load.tally.failed().values().sum();
    vec![
        format!(
            "phase     {bar} {:<10} {} / {}",
            part.map_or("", |part| part.name),
            clock(now),
            clock(end)
        ),
        format!(
            "attempts  {:>10}  {:>8}/s  {}",
            load.tally.attempts,
            rate(last.attempts),
            curve(seconds, |second| second.attempts)
        ),
        format!(
            "shares    {:>10}  {:>8}/s  {}  {moved}",
            load.tally.posted,
            rate(last.posted),
            curve(seconds, |second| second.posted)
        ),
        format!(
            "empty     {empty:>10}  other rejections {}  failed {failed}  open {}",
            refused.saturating_sub(empty),
            load.open()
        ),
        format!("latency   {}", Latency::of(&load.tally.latency).text()),
        format!(
            "  now     p50 {}  p99 {} ms, from each request's scheduled start",
            ms(last.p50_us),
            ms(last.p99_us)
        ),
        format!("raft      {}", raft(seen)),
        format!("faults    {}", faults(seen)),
        format!(
            "checks    books add up {}  envelopes whole {}",
            mark(seen.audits.as_ref()),
            mark(Some(load.envelopes.views()))
        ),
    ]
}

/// The effect of steering on the rate.
fn pace(load: &Load) -> String {
    match load.steering.rate_percent() {
        _ if load.gives_up().is_some() => "  · ending".to_owned(),
        0 => "  · paused".to_owned(),
        100 => String::new(),
        percent => format!("  · {percent} % of the rate"),
    }
}

/// Shard 0's leader, commit index, replica lag and fsync latency. Not available for an existing
/// cluster.
fn raft(seen: &Seen) -> String {
    let Some(Leader { node, term, .. }) = seen.leaders.last() else { return "not seen".to_owned() };
    let commit = seen.replicas.values().flatten().map(|it| it.committed).max().unwrap_or(0);
    let lags = seen.replicas.iter().map(|(node, progress)| match progress {
        Some(progress) => format!("n{node} {}", commit.saturating_sub(progress.applied)),
        None => format!("n{node} down"),
    });
    let lags = lags.collect::<Vec<_>>().join(" · ");
    // Round up, because this is an upper bound.
    let fsync = seen.histograms.fsync_p99_us().map(|us| ms(us.saturating_add(99)));
    let fsync = fsync.map(|bound| format!("  fsync p99 ≤ {bound} ms")).unwrap_or_default();
    format!("leader n{node} (term {term})  commit {commit}  lag {lags}{fsync}")
}

/// The most recent faults and leader changes.
fn faults(seen: &Seen) -> String {
    let reigns = seen.leaders.iter().skip(1).map(|it| (it.at_ms, format!("n{} leads", it.node)));
    let mut events: Vec<(u64, String)> = seen.fault_events.iter().cloned().chain(reigns).collect();
    if events.is_empty() {
        return "none so far".to_owned();
    }
    events.sort_by_key(|(at_ms, _)| *at_ms);
    let last = events.iter().skip(events.len().saturating_sub(EVENTS));
    last.map(|(at_ms, what)| format!("{} {what}", clock(*at_ms))).collect::<Vec<_>>().join(" → ")
}

/// A check's status. A check without facts is shown as pending.
fn mark(check: Option<&Check>) -> String {
    match check.filter(|check| check.facts > 0) {
        None => "…".to_owned(),
        Some(Check { facts, violations: 0, .. }) => format!("✓ ({facts})"),
        Some(Check { facts, violations, .. }) => format!("✗ ({violations} of {facts})"),
    }
}

fn clock(ms: u64) -> String {
    format!("{:02}:{:02}", ms / 60_000, ms / 1_000 % 60)
}

/// A sparkline of the last seconds, scaled to their maximum.
fn curve(seconds: &[Second], of: impl Fn(&Second) -> u64) -> String {
    let last = seconds.iter().skip(seconds.len().saturating_sub(CURVE));
    let heights: Vec<u64> = last.map(of).collect();
    let top = heights.iter().copied().max().unwrap_or(0).max(1);
    let block = |height: &u64| {
        let step = height.saturating_mul(7).checked_div(top).unwrap_or(0);
        BLOCKS.get(usize::try_from(step).unwrap_or(0)).copied().unwrap_or(' ')
    };
    heights.iter().map(block).collect()
}

#[cfg(test)]
mod tests {
    use ledger::GroupId;

    use wire::proto::v1;

    use super::*;
    use crate::bench::watch::Progress;

    #[test]
    fn a_leader_kill_is_shown_as_observed() {
        let mut seen = Seen::default();
        assert_eq!([raft(&seen), faults(&seen)], ["not seen", "none so far"]);
        seen.leaders.push(Leader { at_ms: 0, node: 1, term: 1, group: GroupId::single(0) });
        seen.leaders.push(Leader { at_ms: 16_000, node: 2, term: 3, group: GroupId::single(0) });
        seen.fault_events.extend([(15_000, "kill n1".to_owned()), (17_000, "n1 back".to_owned())]);
        let at = |committed, applied| Some(Progress { committed, applied });
        seen.replicas.extend([(1, None), (2, at(90, 90)), (3, at(89, 88))]);
        assert_eq!(raft(&seen), "leader n2 (term 3)  commit 90  lag n1 down · n2 0 · n3 2");
        assert_eq!(faults(&seen), "00:15 kill n1 → 00:16 n2 leads → 00:17 n1 back");
    }

    #[test]
    fn fsync_latency_shows_its_bucket_in_a_line_that_may_wrap() {
        let mut seen = Seen::default();
        seen.leaders.push(Leader { at_ms: 0, node: 1, term: 1, group: GroupId::single(0) });
        seen.histograms.begin();
        let page = [
            "paycore_fsync_duration_seconds_bucket{le=\"0.0001\"} 98",
            "paycore_fsync_duration_seconds_bucket{le=\"0.00025\"} 99",
            "paycore_fsync_duration_seconds_bucket{le=\"+Inf\"} 100",
            "paycore_fsync_duration_seconds_sum 2",
        ];
        seen.histograms.take(7, &page.join("\n"));
        assert!(raft(&seen).ends_with("  fsync p99 ≤ 0.3 ms"), "{}", raft(&seen));
        assert_eq!([0, 3, 4].map(|columns| rows("≤ ms", columns)), [1, 2, 1]);
    }

    #[test]
    fn books_that_did_not_add_up_once_stay_marked() {
        let mut seen = Seen::default();
        assert_eq!(mark(seen.audits.as_ref()), "…");
        let sound = v1::AuditResponse::default();
        seen.audited(&sound);
        assert_eq!(mark(seen.audits.as_ref()), "✓ (1)");
        let discrepancies = vec![v1::AuditDiscrepancy::default()];
        seen.audited(&v1::AuditResponse { discrepancies, ..v1::AuditResponse::default() });
        seen.audited(&sound);
        assert_eq!(mark(seen.audits.as_ref()), "✗ (1 of 3)");
    }

    #[test]
    fn a_sparkline_is_scaled_to_its_values() {
        let second = |attempts| Second { attempts, ..Second::default() };
        let seconds = [second(0), second(50), second(100)];
        assert_eq!(curve(&seconds, |second| second.attempts), "▁▄█");
        assert_eq!(curve(&[], |second| second.attempts), "");
    }
}
