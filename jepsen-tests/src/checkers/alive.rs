//! Liveness: after the last fault, everything finishes within a minute. Every request has an
//! outcome, all gateways read the same state, and no process has exited unexpectedly.

use std::collections::{BTreeMap, BTreeSet};

use super::Verdict;
use crate::history::{Answer, End, History};

/// The time limit, in nanoseconds.
const HEALED_MAX: u64 = 60_000_000_000;

/// The prefix of a phase that records a failure: a process exited unexpectedly, or kept running
/// when it had to stop, or a scaling could not be finished.
pub(crate) const DIED: &str = "died: ";

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict = Verdict::new("alive", "without faults everything finishes within 60 s");
    for (name, _) in &history.phases {
        if let Some(how) = name.strip_prefix(DIED) {
            verdict.found(how.to_owned());
        }
    }
    if history.phase("liveness").is_none() {
        verdict.undecided.push("the run did not reach this phase".to_owned());
        return verdict;
    }
    verdict.expect(history.healed().is_some_and(|took| took <= HEALED_MAX), || {
        format!("not everything was finished 60 s after the last fault: {:?}", history.phases)
    });
    settled(history, &mut verdict);
    agree(history, &mut verdict);
    verdict
}

/// Every request with an unknown outcome must get a final one eventually.
fn settled(history: &History, verdict: &mut Verdict) {
    let mut told: BTreeSet<&str> = BTreeSet::new();
    let mut asked: BTreeSet<&str> = BTreeSet::new();
    for op in &history.ops {
        let Some(id) = op.call.id() else { continue };
        if op.done().is_some() || op.rejection().is_some_and(|code| code != "key_reused") {
            told.insert(id);
        } else if op.end == End::Info {
            asked.insert(id);
        }
    }
    for id in &asked {
        verdict.expect(told.contains(id), || format!("{id}: never got a final outcome"));
    }
}

/// All final reads of an account must agree.
fn agree(history: &History, verdict: &mut Verdict) {
    let from = history.phase("final").unwrap_or(u64::MAX);
    // A hold may expire at any time, which changes its account's version.
    let holding: BTreeSet<&str> = history.ops.iter().filter_map(|op| op.call.holder()).collect();
    let mut seen: BTreeMap<&str, (i64, u64)> = BTreeMap::new();
    for op in history.ops.iter().filter(|op| op.began >= from) {
        if let End::Ok(Answer::Read(account)) = &op.end {
            let counts = !holding.contains(account.account.as_str());
            let now = (account.posted, if counts { account.version } else { 0 });
            let first = *seen.entry(&account.account).or_insert(now);
            verdict.expect(first == now, || {
                let name = &account.account;
                format!("{name}: at the end one gateway reads {first:?}, another {now:?}")
            });
        }
    }
    for account in history.meta.accounts.keys() {
        verdict.expect(seen.contains_key(account.as_str()), || {
            format!("{account}: was not read at the end")
        });
    }
}
