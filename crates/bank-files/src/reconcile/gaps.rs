//! Notices missing statements.

use std::collections::{BTreeMap, HashMap};

use client::Currency;

use super::chain::{Cut, cuts};
use crate::day::{Day, Days};
use crate::register::{Register, Stretch};

pub(super) struct Gap {
    pub(super) id: String,
    /// From the statement before it to the one after it.
    pub(super) days: Days,
    pub(super) detail: String,
}

pub(super) fn find(register: &Register<'_>, currency: Currency) -> Vec<Gap> {
    let known = &register.known;
    let all =
        known.stretches.values().filter(|it| it.opening.is_some() && it.days.1 >= register.from());
    let mut all: Vec<_> = all.collect();
    all.sort_by_key(|it| (start(it), it.days.1, it.number));
    let mut reached = HashMap::<i128, Vec<_>>::new();
    for it in &all {
        // Its opening balance is one that the account has had only if something leads to it.
        let days = |cut: &Cut| if it.steps.is_empty() { it.days.1.into() } else { cut.days };
        for cut in cuts(it).iter().skip(usize::from(!it.steps.is_empty())) {
            reached.entry(cut.balance).or_default().push((it.id, days(cut)));
        }
    }
    let (mut gaps, mut numbered) = (BTreeMap::new(), BTreeMap::<_, &Stretch>::new());
    let ends: BTreeMap<_, _> = all.iter().map(|it| (it.days.1, *it)).collect();
    for it in all {
        // Its opening balance must be one that the account had between the last statement before it and its first entry.
        let first = it.steps.first().and_then(|it| it.booked).unwrap_or(it.days.0);
        let before = ends.range(..first).next_back().map_or(it, |(_, before)| before);
        let days = Days(before.days.1, start(it));
        let mut same_balance = it.opening.and_then(|it| reached.get(&it)).into_iter().flatten();
        let is_linked = before.id == it.id
            || same_balance.any(|(id, reached)| *id != it.id && reached.meet(days));
        let detail = if is_linked {
            numbered.get(&it.format).and_then(|last| jump_in_number(last, it))
        } else {
            let [closing, opening] =
                [before.closing(), it.opening].map(|it| currency.display(it.unwrap_or_default()));
            Some(format!(
                "{} closed at {closing}, but this statement opens at {opening}",
                before.days.1
            ))
        };
        let id = format!("gap-{}", days.1);
        if let Some(detail) =
            detail.filter(|_| it.days.1 >= register.focus && !known.dismissed.contains(&id))
        {
            gaps.entry(days.1).or_insert(Gap { id, days, detail });
        }
        // Statements of another format may fill the days that one format's numbers skip.
        numbered.retain(|_, last| last.days.1 >= it.days.1);
        numbered.entry(it.format).or_insert(it);
    }
    gaps.into_values().collect()
}

/// The day of its first entry, as far as that is known.
fn start(it: &Stretch) -> Day {
    it.steps.first().and_then(|it| it.booked).unwrap_or(it.days.0.plus(1).min(it.days.1))
}

/// Finds a missing statement whose entries cancel out.
fn jump_in_number(last: &Stretch, it: &Stretch) -> Option<String> {
    let (before, number) = (last.number?, it.number?);
    // A jump by more than the days between is another series of numbers, such as that of monthly statements.
    let days = if last.days.1 < start(it) { last.days.1.distance(start(it)) } else { 0 };
    (2..=u64::from(days))
        .contains(&number.checked_sub(before)?)
        .then(|| format!("statement {number} follows statement {before}"))
}
