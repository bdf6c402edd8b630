//! Checks that each account is linearizable: some sequential order of its operations explains every
//! response, and respects real time.
//!
//! The model is a counter. Credits add to it, debits subtract if it suffices, reads return it, and
//! a rejection for insufficient funds shows that it was too low. Calls with the same key are one
//! operation, which takes effect between the first call's start and the first acknowledgement. An
//! operation without an outcome may or may not take effect.

mod guess;
mod search;

use std::collections::{BTreeMap, BTreeSet};

use super::Verdict;
use crate::history::{Answer, Call, End, History, Holds, Op};
use search::{Act, Step, Told};

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict = Verdict::new("linear", "each account is linearizable");
    let statements = history.last_statements();
    let mut accounts: BTreeMap<&str, Vec<Named<'_>>> =
        history.meta.accounts.keys().map(|account| (account.as_str(), Vec::new())).collect();
    let loose = loose(history);
    for (from, named) in steps(history) {
        let refusal = matches!(named.0.act, Act::Refuse(_));
        if !(refusal && loose.contains(from)) {
            accounts.entry(from).or_default().push(named);
        }
    }
    let customers = history.customers();
    accounts.retain(|account, _| !customers.contains_key(account));
    for (account, named) in &mut accounts {
        let opening = history.meta.accounts.get(*account).copied().unwrap_or(0);
        let bounded = !loose.contains(account);
        named.sort_by_key(|(step, _)| (step.began, step.index));
        let steps: Vec<Step> = named.iter().map(|(step, _)| *step).collect();
        verdict.checked = verdict.checked.saturating_add(u64::try_from(steps.len()).unwrap_or(0));
        let lines = statements.get(account).copied().unwrap_or_default();
        let order = guess::order(lines, named);
        if order.is_some_and(|order| guess::fits(opening, bounded, &steps, &order)) {
            continue;
        }
        match search::search(opening, bounded, &steps) {
            Told::Yes => {}
            Told::No { index } => verdict.found(format!(
                "{account}: no order explains the responses up to line {index}: {}",
                line(history, index)
            )),
            Told::Undecided { index } => {
                verdict.undecided.push(format!("{account}: too many orders at line {index}"));
            }
        }
    }
    verdict
}

/// Accounts that may have holds or be frozen. Their balance alone does not decide whether a debit
/// succeeds.
fn loose(history: &History) -> BTreeSet<&str> {
    let mut loose = BTreeSet::new();
    for op in &history.ops {
        if let Call::Hold { from: account, .. }
        | Call::Freeze { account, .. }
        | Call::Unfreeze { account, .. } = &op.call
        {
            loose.insert(account.as_str());
        }
    }
    loose
}

fn line(history: &History, index: u64) -> String {
    let op = history.ops.iter().find(|op| op.index == index);
    op.map_or_else(String::new, |op| {
        format!("{:?} by process {}: {:?}", op.call, op.process, op.end)
    })
}

/// A step, with its transfer id if it was acknowledged.
type Named<'a> = (Step, Option<&'a str>);

/// All writes and reads as steps, each with its account.
fn steps(history: &History) -> Vec<(&str, Named<'_>)> {
    let mut steps = Vec::new();
    for op in &history.ops {
        if let End::Ok(Answer::Read(seen)) = &op.end {
            let act = Act::Read(seen.posted);
            let step = Step { began: op.began, ended: op.ended, act, index: op.index };
            steps.push((seen.account.as_str(), (step, None)));
        }
    }
    let holds = history.holds();
    for ops in history.keys().values() {
        for body in bodies(ops) {
            steps.extend(moved(&body, &holds));
        }
    }
    steps
}

/// Groups a key's calls by request body.
fn bodies<'a>(ops: &[&'a Op]) -> Vec<Vec<&'a Op>> {
    let mut bodies: Vec<Vec<&Op>> = Vec::new();
    for op in ops {
        match bodies.iter_mut().find(|body| body.iter().all(|other| other.call == op.call)) {
            Some(body) => body.push(op),
            None => bodies.push(vec![op]),
        }
    }
    bodies
}

/// The steps of one request body, as far as its callers know them.
fn moved<'a>(body: &[&'a Op], holds: &Holds<'a>) -> Vec<(&'a str, Named<'a>)> {
    let Some(first) = body.first() else { return Vec::new() };
    let Some((from, to, amount)) = first.call.movement(holds) else { return Vec::new() };
    let began = body.iter().map(|op| op.began).min().unwrap_or(0);
    let index = first.index;
    let ended =
        |told: &dyn Fn(&Op) -> bool| body.iter().filter(|op| told(op)).map(|op| op.ended).min();
    let (debit, credit) = (Act::Add(amount.saturating_neg()), Act::Add(amount));
    if let Some(ended) = ended(&|op| op.done().is_some()) {
        let name = body.iter().find_map(|op| op.done()).map(|done| done.transfer.as_str());
        let step = |act| (Step { began, ended, act, index }, name);
        return vec![(from, step(debit)), (to, step(credit))];
    }
    if let Some(ended) = ended(&|op| op.rejection() == Some("insufficient")) {
        return vec![(from, (Step { began, ended, act: Act::Refuse(amount), index }, None))];
    }
    if let Some(ended) = ended(&|op| op.rejection() == Some("returned")) {
        let step = |act| (Step { began, ended, act, index }, None);
        return vec![(from, step(debit)), (from, step(credit))];
    }
    let settled = body.iter().any(|op| op.rejection().is_some());
    let open = body.iter().any(|op| matches!(op.end, End::Info));
    if settled || !open {
        return Vec::new();
    }
    // The outcome is unknown, so it may take effect at any later time, or never.
    let step = |act| (Step { began, ended: u64::MAX, act, index }, None);
    vec![(from, step(debit)), (to, step(credit))]
}
