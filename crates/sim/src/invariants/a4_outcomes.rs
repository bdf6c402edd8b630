//! A4: a key's outcome never changes. The clients compare outcomes during the run, and this module
//! collects their findings.
//!
//! Of several requests under one key, exactly one has its own outcome, and the others get
//! `KeyReused`. A request and its denial count as one request, and both get the outcome of
//! whichever came first.

use ledger::Command;

use super::View;
use crate::oracle::Promise;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let mut broken = view.oracle.broken();
    broken.extend(view.cluster.plan.leader_terms.broken());
    for promises in view.oracle.promises() {
        let open = promises.iter().filter(|promise| promise.is_open());
        broken.extend(open.map(|promise| format!("A4: {:?} has no outcome", promise.request.key)));
        let has_own = |promise: &&Promise| {
            !promise.is_refused_its_key() && !promise.is_given_up && !is_denial(promise)
        };
        broken.extend(differ(&promises));
        let owners = promises.iter().filter(has_own).count();
        if owners != 1 && promises.iter().any(|promise| !promise.is_given_up) {
            let key = promises.first().map(|promise| promise.request.key);
            broken.push(format!("A4: {owners} of {} have the key {key:?}", promises.len()));
        }
    }
    broken
}

fn is_denial(promise: &Promise) -> bool {
    matches!(promise.request.command, Command::Deny { .. })
}

/// Reports a denial whose outcome differs from that of the denied request.
fn differ(promises: &[Promise]) -> Option<String> {
    let denial = promises.iter().find(|promise| is_denial(promise))?;
    let denied = promises.iter().find(|promise| !is_denial(promise))?;
    (denial.outcome != denied.outcome).then(|| {
        let (key, first, other) = (denial.request.key, denied.outcome, denial.outcome);
        format!("A4: {key:?} was {first:?}, and for its denial {other:?}")
    })
}
