//! I4, as clients see it. A hold that no request ended is active until its expiry, with its
//! unposted remainder, and an ended hold reserves nothing. No account ever goes below its limit,
//! and no transaction leaves anything held.
//!
//! Each ledger's own audit checks that an account's held amount matches its holds.

use ledger::HoldState;

use super::View;
use crate::traders;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let mut broken = limits(view);
    for (id, told) in view.effects.iter().flat_map(|effects| &effects.holds) {
        let shard = view.cluster.plan.shards.shard(told.debit.slot());
        for (node, replica) in view.cluster.replicas(shard) {
            let (found, now) = replica.with_ledger(|ledger| (ledger.hold(id), ledger.now()));
            let active = found.filter(|hold| hold.state == HoldState::Active);
            let is_right = match active {
                Some(hold) => !told.has_ended() && Some(hold.remaining) == told.remaining(),
                None => told.has_ended() || told.expires_at <= now,
            };
            if !is_right {
                broken.push(format!("I4: {id} on node {node} is {found:?}, and was {told:?}"));
            }
        }
    }
    broken
}

fn limits(view: &View<'_>) -> Vec<String> {
    let (shards, mut broken) = (view.cluster.plan.shards, Vec::new());
    let traders = traders::all(shards);
    for (account, statement) in view.statements {
        let limit = traders.iter().find(|it| it.id == *account).map_or(0, |it| it.limit);
        let below = statement.iter().find(|line| line.balance.saturating_add(limit.into()) < 0);
        broken.extend(below.map(|line| format!("I4: {line:?} is beyond a limit of {limit}")));
    }
    for id in traders.iter().map(|it| it.id) {
        for (node, replica) in view.cluster.replicas(shards.shard(id.slot())) {
            let found = replica.with_ledger(|ledger| ledger.account(&id));
            let held = found.map(|it| it.held).filter(|held| *held > 0);
            broken.extend(held.map(|held| format!("I4: {id:?} on node {node} still holds {held}")));
        }
    }
    broken
}
