//! I14: an account pays nothing, and has nothing held, between the entry that freezes it and the one that thaws it, or after the one that
//! closes it; and a closed one has nothing. (That what was refused has moved no money, I6 sees to.)
//!
//! A transaction counts where it is prepared. Its outcome names that place only for the coordinator, so clients check the other shards.

use std::collections::BTreeMap;

use ledger::{AccountId, Command, TransactionAction, TransferId};

use super::View;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let Some(effects) = view.effects else { return Vec::new() };
    // Clients do each of these once to an account. All places are in the log of its shard.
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
