//! The fast path of the linearizability check: tries the order of the account's final statement.
//!
//! The search is slow when many calls are concurrent, and the statement's order nearly always
//! works. That order is not trusted. Its balances are recomputed here, and every read and rejection
//! must fit into it. If it fits, the history is linearizable. If not, the search decides.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::Named;
use super::search::{Act, Step};
use crate::history::StatementLine;

/// Maps each statement line to a step, oldest first. Returned and unacknowledged transfers have no
/// known id, so such a line gets the oldest unnamed step of its amount. Each step is used at most
/// once. Returns `None` if a line has no step.
pub(super) fn order(lines: &[StatementLine], steps: &[Named<'_>]) -> Option<Vec<usize>> {
    let mut named: BTreeMap<&str, usize> = BTreeMap::new();
    let mut nameless: BTreeMap<i64, VecDeque<usize>> = BTreeMap::new();
    for (place, (step, name)) in steps.iter().enumerate() {
        match (name, step.act) {
            (Some(name), _) => drop(named.insert(name, place)),
            (None, Act::Add(amount)) => nameless.entry(amount).or_default().push_back(place),
            (None, Act::Read(_) | Act::Refuse(_)) => {}
        }
    }
    let mut step = |line: &StatementLine| {
        let told = named.remove(line.transfer.as_str());
        told.or_else(|| nameless.get_mut(&line.amount)?.pop_front())
    };
    // The first line is the opening balance, which is not a step.
    lines.iter().skip(1).map(&mut step).collect()
}

/// The state after a prefix of an order's additions.
#[derive(Clone, Copy)]
struct Level {
    balance: i64,
    /// The earliest time of this state: the latest start among the applied steps.
    from: u64,
    /// The latest time of this state: the earliest end among the remaining steps.
    until: u64,
}

/// Whether this order of additions explains all steps. Steps with an unknown outcome may be left
/// out.
pub(super) fn fits(opening: i64, bounded: bool, steps: &[Step], order: &[usize]) -> bool {
    let Some(levels) = levels(opening, bounded, steps, order) else { return false };
    let placed: BTreeSet<&usize> = order.iter().collect();
    let is_told = |step: &Step| matches!(step.act, Act::Add(_)) && step.ended != u64::MAX;
    let mut all = steps.iter().enumerate();
    let is_whole = all.all(|(place, step)| !is_told(step) || placed.contains(&place));
    is_whole && looks_fit(&levels, steps)
}

/// The levels of an order. `None` if an addition is impossible at its position.
fn levels(opening: i64, bounded: bool, steps: &[Step], order: &[usize]) -> Option<Vec<Level>> {
    let mut level = Level { balance: opening, from: 0, until: u64::MAX };
    let mut levels = vec![level];
    for place in order {
        let step = steps.get(*place)?;
        let Act::Add(amount) = step.act else { return None };
        level.balance = level.balance.checked_add(amount)?;
        level.from = level.from.max(step.began);
        let is_paid = amount >= 0 || level.balance >= 0 || !bounded;
        if !is_paid || level.from > step.ended {
            return None;
        }
        levels.push(level);
    }
    let mut until = u64::MAX;
    for (level, next) in
        levels.iter_mut().rev().zip(std::iter::once(None).chain(order.iter().rev().map(Some)))
    {
        let ended = next.and_then(|place| steps.get(*place)).map_or(u64::MAX, |step| step.ended);
        until = until.min(ended);
        level.until = until;
    }
    Some(levels)
}

/// Whether every read and rejection matches a level, and none matches an earlier level than one
/// that preceded it in real time.
fn looks_fit(levels: &[Level], steps: &[Step]) -> bool {
    let looks = steps.iter().filter(|step| !matches!(step.act, Act::Add(_)));
    let mut looks: Vec<&Step> = looks.filter(|step| step.ended != u64::MAX).collect();
    looks.sort_by_key(|step| step.began);
    // `ended` maps the end time of each placed observation to its level. `floor` is the highest
    // level among those that ended before the current one started.
    let mut ended: BTreeMap<u64, usize> = BTreeMap::new();
    let mut floor = 0;
    for look in looks {
        while let Some(first) = ended.first_entry().filter(|first| *first.key() < look.began) {
            floor = floor.max(first.remove());
        }
        let suits = |level: &Level| {
            let is_seen = match look.act {
                Act::Read(seen) => level.balance == seen,
                Act::Refuse(amount) => level.balance < amount,
                Act::Add(_) => false,
            };
            is_seen && level.from <= look.ended && look.began <= level.until
        };
        let mut found = levels.iter().enumerate().skip(floor);
        let Some((place, _)) = found.find(|(_, level)| suits(level)) else { return false };
        let other = ended.entry(look.ended).or_default();
        *other = place.max(*other);
    }
    true
}

#[cfg(test)]
mod tests {
    use super::super::search::Step;
    use super::*;
    use crate::history::LineKind;

    fn line(transfer: &str, amount: i64) -> StatementLine {
        let (transfer, counter, kind) = (transfer.to_owned(), "b".to_owned(), LineKind::Transfer);
        StatementLine { transfer, leg: 0, amount, balance: 0, counter, kind, at_ms: 0 }
    }

    #[test]
    fn lines_without_a_known_id_are_matched_by_amount() {
        let step = |amount| Step { began: 1, ended: 9, act: Act::Add(amount), index: 1 };
        // An acknowledged transfer, a returned one, and two unacknowledged ones.
        let steps = [
            (step(5), Some("tr_1")),
            (step(-3), None),
            (step(3), None),
            (step(7), None),
            (step(7), None),
        ];
        let back = [line("tr_2", -3), line("tr_2", 3)];
        let lines = |some: &[StatementLine]| [&[line("tr_0", 100), line("tr_1", 5)], some].concat();
        assert_eq!(order(&lines(&back), &steps), Some(vec![0, 1, 2]));
        let untold = [line("tr_7", 7), line("tr_8", 7)];
        assert_eq!(order(&lines(&untold), &steps), Some(vec![0, 3, 4]));
        assert_eq!(order(&lines(&[line("tr_9", 8)]), &steps), None);
        assert_eq!(order(&lines(&[line("tr_1", 5)]), &steps), None, "done twice");
    }
}
