//! Checks payment codes. A code pays once, whichever merchant collects it, and a valid unused code
//! is never refused. The payer's statement has exactly the acknowledged collections.

use std::collections::{BTreeMap, BTreeSet};

use super::Verdict;
use crate::history::{CODE_EXPIRED, Call, History, Op, gone_for_good};

/// How long a code is certainly valid, in nanoseconds: a minute, less an allowance for clock skew.
const GOOD_NS: u64 = 55_000_000_000;

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict = Verdict::new("codes", "a payment code pays once");
    let mut codes: BTreeMap<&str, Vec<&Op>> = BTreeMap::new();
    let mut paid: BTreeMap<&str, BTreeSet<(&str, i64)>> = BTreeMap::new();
    for op in &history.ops {
        let Call::Collect { code, payer, amount, .. } = &op.call else { continue };
        codes.entry(code).or_default().push(op);
        let line = op.done().map(|done| (done.transfer.as_str(), amount.saturating_neg()));
        paid.entry(payer).or_default().extend(line);
    }
    for (code, calls) in &codes {
        one(code, calls, &mut verdict);
    }
    for (payer, lines) in history.last_statements() {
        let Some(paid) = paid.get(payer) else { continue };
        let gone = gone_for_good(lines);
        let mut gone: Vec<_> =
            gone.iter().map(|line| (line.transfer.as_str(), line.amount)).collect();
        gone.sort_unstable();
        verdict.expect(gone.iter().eq(paid), || {
            let odd = gone.iter().find(|line| !paid.contains(line));
            let odd = odd.or_else(|| paid.iter().find(|line| !gone.contains(line)));
            format!("{payer}: {} lines for {} payments by codes: {odd:?}", gone.len(), paid.len())
        });
    }
    verdict
}

fn one(code: &str, calls: &[&Op], verdict: &mut Verdict) {
    let done = calls.iter().filter(|op| op.done().is_some());
    let keys: BTreeSet<&str> = done.filter_map(|op| op.call.id()).collect();
    verdict.expect(keys.len() <= 1, || format!("{code} has paid {keys:?}"));
    let made = calls.first().map_or(0, |op| op.began);
    for op in calls.iter().filter(|op| op.rejection() == Some(CODE_EXPIRED)) {
        let may_have_used = |other: &&Op| {
            other.call.id() != op.call.id()
                && other.began < op.ended
                && other.rejection() != Some(CODE_EXPIRED)
        };
        let is_old = op.ended.saturating_sub(made) >= GOOD_NS;
        verdict.expect(is_old || calls.iter().any(may_have_used), || {
            format!("line {}: {code} was refused although it was unused", op.index)
        });
    }
}
