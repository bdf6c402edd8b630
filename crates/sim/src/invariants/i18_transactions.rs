//! I18: a transaction is posted whole or not at all, ends once, and is never reversed for more than
//! it paid. At the end of a run none is prepared, and each currency without opening balances sums
//! to zero.

use std::collections::BTreeMap;

use ledger::{AccountId, JournalKind, TransferId};

use super::View;
use crate::cluster::Cluster;
use crate::effects::Effects;
use crate::traders;

/// A transaction's postings: the account, whether it is credited, and the amount.
type Postings = BTreeMap<TransferId, Vec<(AccountId, bool, u64)>>;

pub(super) fn are_over(cluster: &Cluster) -> bool {
    open(cluster).is_empty()
}

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let mut broken = open(view.cluster);
    for currency in [traders::dollars(), traders::points()] {
        let sum = view.total_in(currency, |kind| !kind.is_system());
        if sum != 0 {
            broken.push(format!("I18: the accounts in {currency} sum to {sum}"));
        }
    }
    let Some(effects) = view.effects else { return broken };
    for (id, it) in &effects.transactions {
        let mut paid = it.legs.iter().zip(&it.reversed);
        let is_exceeded = paid.any(|(leg, reversed)| *reversed > leg.amount.minor());
        if it.ends > 1 || it.legs.is_empty() || is_exceeded {
            broken.push(format!("I18: {id} was {it:?}"));
        }
    }
    broken.extend(compare(view, effects));
    broken
}

fn open(cluster: &Cluster) -> Vec<String> {
    let mut left = Vec::new();
    for shard in cluster.plan.shards.groups() {
        for (node, replica) in cluster.replicas(shard) {
            let count = replica.with_ledger(ledger::Ledger::open_transactions);
            if count > 0 {
                left.push(format!("I18: shard {shard} on node {node}: {count} open transactions"));
            }
        }
    }
    left
}

/// The statements have every leg of each posted transaction, and nothing of any other.
fn compare(view: &View<'_>, effects: &Effects) -> Vec<String> {
    let (mut expected, mut found) = (Postings::new(), Postings::new());
    for (id, it) in effects.transactions.iter().filter(|(_, it)| it.is_posted) {
        let sides = it.legs.iter().flat_map(|leg| {
            [(leg.debit, false, leg.amount.minor()), (leg.credit, true, leg.amount.minor())]
        });
        let read = sides.filter(|(account, ..)| view.statements.contains_key(account));
        expected.insert(*id, read.collect());
    }
    for (account, statement) in view.statements {
        for line in statement {
            let is_reversal =
                line.reverses.is_some_and(|of| effects.transactions.contains_key(&of));
            if let Some(id) = line.part_of
                && (line.kind == JournalKind::Transaction || is_reversal)
            {
                found.entry(id).or_default().push((*account, line.key.is_credit(), line.amount));
                expected.entry(id).or_default();
            }
        }
    }
    let differ = expected.into_iter().filter_map(|(id, mut expected)| {
        let mut found = found.remove(&id).unwrap_or_default();
        expected.sort_unstable();
        found.sort_unstable();
        (found != expected).then(|| format!("I18: {id} has posted {found:?}, not {expected:?}"))
    });
    differ.collect()
}
