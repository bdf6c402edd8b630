//! I5: no envelope pays more shares or more money than its terms allow. A directed envelope pays
//! each named receiver its amount, and pays no other account. An expired envelope pays no share,
//! and a share that cannot be credited becomes unclaimed funds.
//!
//! The oracle checks that a receiver always gets the same share, and I6 checks the remaining
//! balance.

use std::collections::BTreeMap;

use ledger::{AccountId, AccountKind, Command, OrderId, Rejection, Shards, Time};
use products::envelope::{self, Split};

use super::View;
use crate::effects::Effects;
use crate::oracle::{Promise, Shares};

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let Some(effects) = view.effects else { return Vec::new() };
    let (promises, given) = (view.oracle.promises(), view.oracle.shares());
    let mut broken = Vec::new();
    for (order, terms) in &effects.envelopes {
        let its = given.iter().filter(|((of, _), _)| of == order);
        let shares: Vec<u64> = its.map(|(_, share)| u64::from(*share)).collect();
        let sum: u64 = shares.iter().sum();
        if shares.len() > usize::from(terms.shares) || sum > terms.total.minor() {
            broken.push(format!("I5: {order} gave {shares:?} of {terms:?}"));
        }
    }
    let claims = promises.iter().flatten();
    broken.extend(claims.filter_map(|promise| misdirected(promise, effects, &given)));
    broken.extend(promises.iter().flatten().filter_map(|it| turned_away(it, effects, &given)));
    broken.extend(too_late(&promises, effects, view.cluster.plan.shards));
    let (waits, expected) = (view.total(|kind| kind == AccountKind::Unclaimed), effects.unclaimed);
    if waits != expected {
        broken.push(format!("I5: unclaimed funds are {waits}, not {expected}"));
    }
    broken
}

/// Finds shares that were paid after the expiry. A repeated claim may succeed at any time, so only
/// the first counts. Each shard has its own log time, so the check covers only envelopes on their
/// sender's shard.
fn too_late(promises: &[Vec<Promise>], effects: &Effects, shards: Shards) -> Vec<String> {
    let mut opened: BTreeMap<(OrderId, AccountId), Time> = BTreeMap::new();
    for Promise { request, outcome, .. } in promises.iter().flatten() {
        if let (Command::Act { order, action }, Some(Ok(posted))) = (&request.command, outcome)
            && effects.brief.contains_key(order)
            && let Some(terms) = effects.envelopes.get(order)
            && shards.shard(terms.sender.slot()) == shards.shard(order.slot())
            && let Some(receiver) = envelope::receiver(action)
        {
            let first = opened.entry((*order, receiver)).or_insert(posted.at);
            *first = posted.at.min(*first);
        }
    }
    let late = opened.iter().filter(|((order, _), at)| effects.brief.get(order) <= Some(at));
    late.map(|((order, to), at)| {
        format!("I5: {order} had expired, and gave {to} a share at {at:?}")
    })
    .collect()
}

/// Checks a claim that was refused as late, which a leader may do without the log.
fn turned_away(promise: &Promise, effects: &Effects, given: &Shares) -> Option<String> {
    let Command::Act { order, action } = &promise.request.command else { return None };
    let why @ (Rejection::EnvelopeEmpty | Rejection::EnvelopeExpired) = promise.outcome?.err()?
    else {
        return None;
    };
    let receiver = envelope::receiver(action)?;
    let claimed = given.keys().filter(|(of, _)| of == order).count();
    let is_empty = claimed == usize::from(effects.envelopes.get(order)?.shares);
    let has_share = given.contains_key(&(*order, receiver));
    (has_share || is_empty != (why == Rejection::EnvelopeEmpty)).then(|| {
        format!(
            "I5: {order} gave {claimed} shares, and {receiver} (has one: {has_share}) got {why:?}"
        )
    })
}

/// Checks the outcome of a claim on a directed envelope. Clients claim only envelopes that are
/// paid.
fn misdirected(promise: &Promise, effects: &Effects, given: &Shares) -> Option<String> {
    let Command::Act { order, action } = &promise.request.command else { return None };
    let Split::Directed(named) = &effects.envelopes.get(order)?.split else { return None };
    let (receiver, outcome) = (envelope::receiver(action)?, promise.outcome?);
    let own = named.iter().find(|share| share.receiver == receiver);
    let expected = own.map(|share| share.amount.minor());
    let share = given.get(&(*order, receiver)).filter(|_| outcome.is_ok());
    let share = share.copied().map(u64::from);
    (share != expected)
        .then(|| format!("I5: {order} gave {receiver} {share:?}, not {expected:?}: {outcome:?}"))
}
