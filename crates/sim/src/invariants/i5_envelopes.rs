//! I5: no envelope gives more shares or more money than it was made with. A directed one gives whoever is named his amount, and nobody
//! else anything. None gives a share once its time is over, and a share that cannot be taken waits as unclaimed money.
//! (That a receiver always hears of the same share, the clients see to; that the rest is still there, I6.)

use std::collections::BTreeMap;

use ledger::{AccountId, AccountKind, Command, OrderId, Shards, Time};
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
    broken.extend(too_late(&promises, effects, view.cluster.plan.shards));
    let (waits, expected) = (view.total(|kind| kind == AccountKind::Unclaimed), effects.unclaimed);
    if waits != expected {
        broken.push(format!("I5: {waits} waits as unclaimed money, not {expected}"));
    }
    broken
}

/// Who has a share may hear so at any time: it is the first time that counts. Each shard has a log time of its own, so the payment's
/// outcome says when an envelope expires only where the two are on one shard.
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

/// What is wrong with the answer to a claim of a directed envelope. Clients claim only those that are paid.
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
