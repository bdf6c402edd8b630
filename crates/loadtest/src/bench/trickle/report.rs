//! The trickle's figures.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::payment::{End, Kind, Payment, Stream};
use crate::bench::summary::Latency;
use crate::bench::tally::Tally;

/// One tenant's payments of one kind: an item of `trickle` in `summary.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::bench) struct Line {
    kind: Kind,
    /// `own` for the load's tenant, or `other`.
    tenant: String,
    offered: u64,
    /// Payments with a call that did not succeed at its first attempt.
    pub(in crate::bench) refused: u64,
    /// The same, by the first error's code.
    errors: BTreeMap<String, u64>,
    /// From the scheduled start to the last answer, with all retries.
    latency_us: Latency,
    /// The same for the payments that were due during `--surge`.
    #[serde(skip_serializing_if = "Option::is_none")]
    latency_us_surge: Option<Latency>,
}

/// Times are in nanoseconds after the start. The warm-up counts in no latency.
pub(in crate::bench) fn lines(
    streams: &[Stream],
    warm_up: u64,
    surge: Option<&Range<u64>>,
) -> Vec<Line> {
    let line = |it: &Stream| Line::of(it.kind, it.shop.is_own, &it.payments, warm_up, surge);
    streams.iter().map(line).collect()
}

/// Gives each second the latency of the slowest payment that was due in it.
pub(in crate::bench) fn note_seconds(streams: &[Stream], tally: &mut Tally) {
    for payment in streams.iter().flat_map(|stream| &stream.payments) {
        if let Some((second, took)) = tally.second_at(payment.start / 1_000_000).zip(took(payment))
        {
            second.trickle_max_us = second.trickle_max_us.max(took);
        }
    }
}

const fn took(payment: &Payment) -> Option<u64> {
    match payment.end {
        End::Done { took_us, .. } => Some(took_us),
        End::Failed(_) | End::NotSent => None,
    }
}

impl Line {
    fn of(
        kind: Kind,
        is_own: bool,
        payments: &[Payment],
        warm_up: u64,
        surge: Option<&Range<u64>>,
    ) -> Self {
        let latency = |span: &Range<u64>| {
            let due = payments.iter().filter(|payment| span.contains(&payment.start));
            Latency::of_few(&due.filter_map(took).collect::<Vec<_>>())
        };
        let mut errors: BTreeMap<String, u64> = BTreeMap::new();
        for code in payments.iter().filter_map(|payment| payment.error.clone()) {
            let count = errors.entry(code).or_default();
            *count = count.saturating_add(1);
        }
        Self {
            kind,
            tenant: if is_own { "own" } else { "other" }.to_owned(),
            offered: payments.len() as u64,
            refused: errors.values().sum(),
            errors,
            latency_us: latency(&(warm_up..u64::MAX)).unwrap_or_default(),
            latency_us_surge: surge.and_then(latency),
        }
    }

    /// The higher of the whole run's p99 and the surge's.
    pub(in crate::bench) fn p99(&self) -> u64 {
        self.latency_us.p99.max(self.latency_us_surge.unwrap_or_default().p99)
    }

    pub(in crate::bench) fn text(&self) -> String {
        let Self { tenant, offered, refused, .. } = self;
        let kind = match self.kind {
            Kind::Checkout => "checkouts",
            Kind::Repayment => "repayments",
        };
        let errors: String = self.errors.iter().map(|(code, n)| format!(", {code} {n}")).collect();
        let (when, latency) =
            self.latency_us_surge.map_or(("", self.latency_us), |surge| ("in the surge ", surge));
        let latency = latency.text();
        format!(
            "{kind:<10} {offered:>12}  {tenant:>5} tenant  {when}{latency}  {refused} refused{errors}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_retried_payment_is_refused_and_a_slow_surge_is_not_diluted() {
        let payment = |n: u32| {
            let took_us = [(0, 9_000), (500, 700)].iter().find(|it| it.0 == n).map_or(5, |it| it.1);
            let error = (n == 0).then(|| "OVERLOADED".to_owned());
            Payment { n, start: n.into(), error, end: End::Done { order: String::new(), took_us } }
        };
        let payments: Vec<_> = (0..1_000).map(payment).collect();
        let line = |warm_up, surge| Line::of(Kind::Checkout, true, &payments, warm_up, surge);
        assert_eq!((line(0, None).latency_us.max, line(1, None).latency_us.max), (9_000, 700));
        assert_eq!((line(1, None).p99(), line(1, Some(&(450..540))).p99()), (5, 700));
        assert!(line(1, None).text().ends_with("1 refused, OVERLOADED 1"));
    }
}
