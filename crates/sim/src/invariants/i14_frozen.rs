//! I14: an account gets no debit or hold between its freeze and its unfreeze, or after it is
//! closed. A closed account is empty. I6 checks that rejected requests moved no money.
//!
//! A transaction counts at the position where it is prepared. Its outcome gives that position only
//! for the coordinator, so clients check the other shards.

use std::collections::BTreeMap;

use ledger::{AccountId, Command, TransactionAction, TransferId};

use super::View;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let Some(effects) = view.effects else { return Vec::new() };
    // Clients do each of these at most once per account. All positions are on the account's shard.
    let [mut frozen, mut thawed, mut closed]: [BTreeMap<AccountId, TransferId>; 3] =
        Default::default();
    let mut debits = Vec::new();
    for promise in view.oracle.promises().into_iter().flatten() {
        let Some(Ok(posted)) = promise.outcome else { continue };
        let (command, place) = (promise.request.command.detached().clone(), posted.transfer);
        if let Command::Freeze { account, .. } = command {
            frozen.insert(account, place);
        } else if let Command::Unfreeze { account, .. } = command {
            thawed.insert(account, place);
        } else if let Command::Close { account } = command {
            closed.insert(account, place);
        } else if let Command::Transfer { debit, .. } | Command::Hold { debit, .. } = command {
            debits.push((debit, place));
        } else if let Command::Transaction { action, .. } = command
            && let TransactionAction::Create { legs, .. } = *action
        {
            let shards = view.cluster.plan.shards;
            let here = legs.iter().filter(|leg| shards.shard(leg.debit.slot()) == place.shard);
            debits.extend(here.map(|leg| (leg.debit, place)));
        }
    }
    let mut broken = Vec::new();
    for (account, place) in debits {
        let is_after = |places: &BTreeMap<AccountId, TransferId>| {
            places.get(&account).is_some_and(|at| *at < place)
        };
        if is_after(&closed) || (is_after(&frozen) && !is_after(&thawed)) {
            broken.push(format!("I14: {account:?} was frozen or closed, and has paid by {place}"));
        }
    }
    for account in closed.keys() {
        let has = effects.balances.get(account).copied().unwrap_or_default();
        if has != 0 {
            broken.push(format!("I14: {account:?} is closed, and has {has}"));
        }
    }
    broken
}
