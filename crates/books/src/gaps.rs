//! Finds days that are missing at either end of a shard's chain, where their absence breaks no
//! hash.
//!
//! A date on which a shard was down has no day either, so an export cannot prove that a gap is
//! forged. It can only show that the rest of the cluster was running, or that the chain began
//! before the first day of a supposedly complete export.

use products::BusinessDate;

use crate::hash::Hash;
use crate::verify::ShardSummary;

/// Dates of an export's range for which a shard has no days.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The highest number is the meta group.
    pub shard: usize,
    /// What is missing, as the rest of a sentence that begins with the shard.
    pub problem: String,
    /// False if downtime of the whole cluster would explain it.
    pub is_suspect: bool,
}

/// The gaps of a verified export of the dates `from` to `to`.
#[must_use]
pub fn gaps(shards: &[ShardSummary], from: BusinessDate, to: BusinessDate) -> Vec<Gap> {
    let earliest = shards.iter().filter_map(|shard| Some(shard.first?.0)).min();
    let latest = shards.iter().filter_map(|shard| Some(shard.last?.0)).max();
    let is_from_the_start = from == BusinessDate::default();
    let mut gaps = Vec::new();
    for (shard, summary) in shards.iter().enumerate() {
        let mut add =
            |problem: String, is_suspect: bool| gaps.push(Gap { shard, problem, is_suspect });
        let Some(((first, previous), (last, _))) = summary.first.zip(summary.last) else {
            add("has no days".to_owned(), latest.is_some());
            continue;
        };
        if from < first && previous != Hash::default() {
            let problem = format!("has no day before {first}, although its chain began earlier");
            add(problem, is_from_the_start || earliest < Some(first));
        }
        if last < to {
            add(
                format!("has no day after {last}, although the export runs to {to}"),
                Some(last) < latest,
            );
        }
    }
    gaps
}
