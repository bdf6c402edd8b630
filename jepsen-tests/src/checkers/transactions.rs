//! Checks that a transaction is posted in full or not at all, and that none stays prepared.
//!
//! The traders' last statements must have every leg of each transaction that was acknowledged as
//! posted, and nothing else. Traders open with a zero balance, so each of their currencies sums to
//! zero in every `read-all`.

use std::collections::BTreeMap;

use super::Verdict;
use crate::history::{Answer, Call, End, History, Leg, Op};

/// A key that was acknowledged.
struct Acknowledged<'a> {
    call: &'a Call,
    name: &'a str,
    /// When its first attempt began, and when the first acknowledgement came.
    began: u64,
    ended: u64,
}

type Keys<'a> = BTreeMap<&'a str, Acknowledged<'a>>;

/// A statement's line: the account, the transaction, the amount and the counterparty.
type Line<'a> = (&'a str, &'a str, i64, &'a str);

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict = Verdict::new("transactions", "each is posted whole or not at all");
    if history.meta.traders.is_empty() {
        return verdict;
    }
    let keys = history.keys().into_iter();
    let keys: Keys<'_> = keys.filter_map(|(id, ops)| Some((id, acknowledged(&ops)?))).collect();
    let posted = posted(&keys, &mut verdict);
    if history.phase("final").is_some() {
        compare(history, &posted, &mut verdict);
    }
    pictures(history, &mut verdict);
    freezes(history, &keys, &mut verdict);
    for (id, it) in &keys {
        let Call::CloseAccount { account, .. } = it.call else { continue };
        // Only empty accounts that never pay are closed.
        let is_paid = posted.iter().flat_map(|(_, legs)| *legs).any(|leg| leg.to == *account);
        verdict.expect(!is_paid, || format!("{id} closed {account}, but a transaction paid it"));
    }
    verdict
}

fn acknowledged<'a>(ops: &[&'a Op]) -> Option<Acknowledged<'a>> {
    let op = *ops.iter().filter(|op| op.done().is_some()).min_by_key(|op| op.ended)?;
    let (name, began) = (op.done()?.transfer.as_str(), ops.first()?.began);
    Some(Acknowledged { call: &op.call, name, began, ended: op.ended })
}

/// The transactions that were posted, by name. Also checks that a held transaction ends once, and
/// that no leg is reversed for more than it paid.
fn posted<'a>(keys: &Keys<'a>, verdict: &mut Verdict) -> Vec<(&'a str, &'a [Leg])> {
    let original = |of: &str| {
        let it = keys.get(of)?;
        let Call::Transaction { legs, .. } = it.call else { return None };
        Some((it.name, legs.as_slice()))
    };
    let (mut posted, mut ends) = (Vec::new(), BTreeMap::new());
    let mut reversed: BTreeMap<(&str, usize), i64> = BTreeMap::new();
    for (id, it) in keys {
        match it.call {
            Call::Transaction { legs, ttl_ms: None, .. } => posted.push((it.name, legs.as_slice())),
            Call::PostTransaction { of, .. } | Call::VoidTransaction { of, .. } => {
                let other = ends.insert(of, id);
                verdict.expect(other.is_none(), || format!("{id} and {other:?} both ended {of}"));
                let is_post = matches!(it.call, Call::PostTransaction { .. });
                posted.extend(original(of).filter(|_| is_post));
            }
            Call::ReverseTransaction { of, legs, .. } => {
                let paid = original(of).map(|(_, legs)| legs).unwrap_or_default();
                for (number, leg) in legs.iter().enumerate() {
                    let sum = reversed.entry((of, number)).or_default();
                    *sum = sum.saturating_add(leg.amount);
                    let fits = paid.get(number).is_some_and(|paid| *sum <= paid.amount);
                    verdict.expect(fits, || format!("leg {number} of {of} was reversed for {sum}"));
                }
                posted.push((it.name, legs.as_slice()));
            }
            _ => {}
        }
    }
    posted
}

fn compare(history: &History, posted: &[(&str, &[Leg])], verdict: &mut Verdict) {
    // The expected and the actual count of each line.
    let mut lines: BTreeMap<Line<'_>, (u64, u64)> = BTreeMap::new();
    for &(name, legs) in posted {
        for Leg { from, to, amount } in legs {
            for (account, amount, counter) in
                [(from, amount.saturating_neg(), to), (to, *amount, from)]
            {
                let (expected, _) = lines.entry((account, name, amount, counter)).or_default();
                *expected = expected.saturating_add(1);
            }
        }
    }
    let statements = history.last_statements();
    for account in history.meta.traders.keys() {
        let Some(statement) = statements.get(account.as_str()) else {
            verdict.undecided.push(format!("the statement of {account} was not read at the end"));
            return;
        };
        for line in *statement {
            let line =
                (account.as_str(), line.transfer.as_str(), line.amount, line.counter.as_str());
            let (_, found) = lines.entry(line).or_default();
            *found = found.saturating_add(1);
        }
    }
    for ((account, name, amount, counter), (expected, found)) in lines {
        verdict.expect(expected == found, || {
            format!("{name}: {account} has {amount} with {counter} {found} times, not {expected}")
        });
    }
}

fn pictures(history: &History, verdict: &mut Verdict) {
    let quiet = history.phase("final").unwrap_or(u64::MAX);
    for op in &history.ops {
        let (End::Ok(Answer::ReadAll(picture)), index) = (&op.end, op.index) else { continue };
        let mut sums = picture.traded_under_way.clone();
        for seen in &picture.traders {
            let Some(trader) = history.meta.traders.get(&seen.account) else { continue };
            let sum = sums.entry(trader.currency.clone()).or_default();
            *sum = sum.saturating_add(seen.posted);
            let left = seen.posted.saturating_sub(seen.held).saturating_add(trader.limit);
            verdict.expect(left >= 0, || format!("line {index}: {seen:?} is beyond its limit"));
            verdict.expect(op.began < quiet || seen.held == 0, || {
                format!("line {index}: a transaction is still prepared on {seen:?}")
            });
        }
        for (currency, sum) in sums {
            verdict.expect(sum == 0, || format!("line {index}: {currency} sums to {sum}"));
        }
    }
}

/// No transaction that was sent and answered during a freeze debits the account. One caller freezes
/// and unfreezes each trader in turn.
fn freezes(history: &History, keys: &Keys<'_>, verdict: &mut Verdict) {
    for freeze in keys.values() {
        let Call::Freeze { account, .. } = freeze.call else { continue };
        if !history.meta.traders.contains_key(account) {
            continue;
        }
        let thaw = history.ops.iter().find(|op| {
            op.began > freeze.began
                && matches!(&op.call, Call::Unfreeze { account: it, .. } if it == account)
        });
        let thawed = thaw.map_or(u64::MAX, |op| op.began);
        for (id, it) in keys.iter().filter(|(_, it)| it.began > freeze.ended && it.ended < thawed) {
            if let Call::Transaction { legs, .. } | Call::ReverseTransaction { legs, .. } = it.call
            {
                let pays = legs.iter().any(|leg| leg.from == *account);
                verdict.expect(!pays, || format!("{id} debited {account} while it was frozen"));
            }
        }
    }
}
