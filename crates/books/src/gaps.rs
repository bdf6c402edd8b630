//! Finds days that are missing at either end of a shard's chain, where their absence breaks no
//! hash.
//!
//! A date on which a shard was down has no day either, so an export cannot prove that a gap is
//! forged. Its reader must decide.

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
}

/// The gaps of a verified export of the dates `from` to `to`.
#[must_use]
pub fn gaps(shards: &[ShardSummary], from: BusinessDate, to: BusinessDate) -> Vec<Gap> {
    let mut gaps = Vec::new();
    for (shard, summary) in shards.iter().enumerate() {
        let mut add = |problem: String| gaps.push(Gap { shard, problem });
        let Some(((first, previous), (last, _))) = summary.first.zip(summary.last) else {
            add("has no days".to_owned());
            continue;
        };
        if from < first && previous != Hash::default() {
            add(format!("has no day before {first}, although its chain began earlier"));
        }
        if last < to {
            add(format!("has no day after {last}, although the export runs to {to}"));
        }
    }
    gaps
}
